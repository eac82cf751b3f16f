/** An operation of a life, as a command of fast-check. */
import * as fc from 'fast-check';
import type { Life } from './life.js';

export interface Operation<Given = never> {
  /** How often it comes up beside the others. With 0, only a script of `situations.ts` runs it. */
  readonly weight: number;
  /** The commands that it runs, such as `view undo`. `coverage.test.ts` compares them with the program's. */
  readonly commands: readonly string[];
  /** True if it leaves the view and the offsets alone. No status is then asked for, which saves time. */
  readonly isQuiet?: true;
  readonly given: fc.Arbitrary<Given>;
  applies?(life: Life, given: Given): boolean;
  run(life: Life, given: Given): Promise<unknown>;
}

export type Operations = Readonly<Record<string, Operation<unknown>>>;

/** Infers the type of what the operation is given. */
export function operation<Given>(one: Operation<Given>): Operation<unknown> {
  return one;
}

export const NOTHING = fc.constant({});

/** True one time in `times`. It shrinks to false. */
export function oneIn(times: number): fc.Arbitrary<boolean> {
  return fc.nat(times - 1).map((number) => number === times - 1);
}

/** Gives one of the `rare` values once for `weight` usual ones. */
export function mostly<Value>(usual: fc.Arbitrary<Value>, weight: number, ...rare: Value[]): fc.Arbitrary<Value> {
  return fc.oneof(
    { withCrossShrink: true },
    { arbitrary: usual, weight },
    { arbitrary: fc.constantFrom(...rare), weight: 1 },
  );
}

/** A record without a prototype would print with one more member. */
export function givens<Shape>(model: { [Name in keyof Shape]: fc.Arbitrary<Shape[Name]> }): fc.Arbitrary<Shape> {
  return fc.record(model, { noNullPrototype: true }) as fc.Arbitrary<Shape>;
}
