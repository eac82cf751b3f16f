/**
 * The types for declaring a CEL function. The parser, the type checker, both evaluators, the cost estimate, the hints,
 * the console's completion and the table in the docs all read the declaration, so a new function is written only once:
 *
 *     {
 *       name: 'repeats',
 *       form: 'method',
 *       description: 'whether a text is another one twice',
 *       example: { call: 'name.repeats("ab")', payload: '{"name":"abab"}', gives: 'true' },
 *       cost: { work: 64, score: 60 },
 *       overloads: [overload([TEXT, TEXT], 'a condition', (text, part) => text === part + part)],
 *     }
 *
 * Add it to the list in one of this folder's files, and run `npm run generate`. `parameters.ts` has the parameters.
 *
 * The *body* of an overload is its implementation. Bodies here are straightforward, and may allocate. A function that
 * scans use often also gets an optimized body in `../compiled/expression/fast-bodies.ts`.
 */
import type { Value } from '../../codec/value.js';
import type { Atom } from '../term-values.js';
import type { TermValue } from '../typed-values.js';
import type { Types, ValueType } from './value-types.js';

/** What a filter can call by name. */
export type CelFunction = Usage & (Callee | Macro);

/** The syntax and the user documentation of a function. */
interface Usage {
  /** It may have a namespace, as `base64.encode` has. */
  readonly name: string;
  /** How the canonical text calls it: `size(x)`, or `x.lowerAscii()`. A method's target is its first argument. */
  readonly form: 'function' | 'method';
  /** True if the other form is accepted too. */
  readonly isCalledBothWays?: boolean;
  /** What the function returns, in a few words. */
  readonly description: string;
  readonly example: Example;
  /** What the console's completion inserts in the parentheses; `|` marks the caret. Default: a gap per argument. */
  readonly completion?: string;
  /** The error message for an invalid keyword argument (`oneOf` in `parameters.ts`). Default: a list of valid ones. */
  readonly wrongWord?: string;
}

/** A call that messages and the docs show. A test checks that `call == gives` is true for this record. */
export interface Example {
  readonly call: string;
  /** The result, in CEL. */
  readonly gives: string;
  /** JSON. */
  readonly payload?: string;
  readonly key?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** An ordinary function: its arguments are evaluated before the call, unlike those of a `Macro`. */
export interface Callee {
  readonly name: string;
  /** The first overload that takes the values is used. If none does, the call is an error (`../term.ts`). */
  readonly overloads: readonly Overload[];
  readonly cost: Cost;
  /**
   * True for a conversion. A call on a literal, such as `duration("5m")`, is then evaluated when the filter is
   * compiled. A type error points at the function's name for a conversion, and at the argument for other functions.
   */
  readonly isConversion?: boolean;
  /** Set for `startsWith`, `endsWith` and `contains`. With a literal, the prefilter and the kernel can run them. */
  readonly textTest?: 'prefix' | 'suffix' | 'contains';
}

/**
 * A macro looks like a function, but needs its arguments unevaluated: `has(a.b)` must not read `a.b`. It has no body.
 * `../dialect/cel/lower-term.ts` rewrites it to other expression nodes.
 */
export interface Macro {
  readonly name: string;
  readonly isMacro: true;
  readonly overloads: readonly Signature[];
}

export interface Cost {
  /**
   * The work units that each call costs, on top of what every expression node costs
   * (`core/limits/expression-limits.ts`). A unit is at most 8 ns, so a body that takes 2 µs on short values has 256.
   */
  readonly work: number;
  /** What each call is charged to the filter's budget, besides half of its work. */
  readonly surcharge?: number;
  /** What a call adds to a filter's `cost.score`. Comparing two integers adds 25, and validating a payload 1,000. */
  readonly score: number;
  /** True if it takes far longer than a comparison on a long value. `validate` then advises to put it last. */
  readonly isHeavy?: boolean;
  /**
   * If set, a call never faults by itself, and its result is at most `growth` times as long as its longest argument,
   * or else `printedBytes` long. Optimizations can then skip the call on a small record. In doubt, leave it out.
   */
  readonly growth?: number;
  /** The length of the longest string that the function makes from a number or a time. */
  readonly printedBytes?: number;
}

export interface Signature {
  readonly takes: readonly Parameter[];
  readonly gives: Types;
}

export interface Overload extends Signature {
  readonly body: (...values: unknown[]) => Result | undefined;
  readonly work: ((...values: unknown[]) => number) | undefined;
}

/** What a body may return. An integer must fit in 64 bits, and a string must have no lone surrogate. */
export type Result = Atom | ContainedValue;

/** What the lists and objects that a body makes may hold. */
export type ContainedValue = null | boolean | bigint | number | string | ContainedValue[] | Map<string, ContainedValue>;

export type Container = Value[] | Map<string, Value>;

export interface Parameter<Taken = unknown> {
  /** What the docs call it. */
  readonly name: string;
  /** The checker refuses an argument that can have none of these types. */
  readonly types: Types;
  /** Returns the value as the body gets it, or undefined if this parameter doesn't take it. */
  readonly read: (value: TermValue) => Taken | undefined;
  /** Set for a keyword argument, which must be one of these string literals. Such parameters come last. */
  readonly words?: readonly string[];
  /** The type checker refuses a string literal for which `holds` is false, and adds `says` to the message. */
  readonly literalRule?: { readonly holds: (text: string) => boolean; readonly says: string };
  /** Extra work units for each call if this argument is not a literal. */
  readonly computedWork?: number;
  /** True if a text or a list of bytes is first turned into bytes. All overloads must agree on that. */
  readonly makesBytes?: boolean;
  /** Set if the function reads the entries of a list or an object. Returns the work units for reading them. */
  readonly entriesWork?: (container: Container) => number;
  /** The charge that goes with `entriesWork`. */
  readonly entriesCharge?: (container: Container) => number;
  /** True if it takes a list or an object, but only counts its entries. */
  readonly onlyCounts?: boolean;
}

type ValuesOf<Takes extends readonly Parameter[]> = {
  [At in keyof Takes]: Takes[At] extends Parameter<infer Taken> ? Taken : never;
};

/**
 * Declares one overload: its parameters, result type and body. The body returns undefined for arguments that it can't
 * handle (a *mismatch*), and may throw a `Fault` that is `too_large` or `too_deep`.
 *
 * The sizes of the arguments and of the result are always charged to the record's work budget. If a body may do more
 * work than that, or return a far larger result, `work` must return the amount, which is charged before the body runs.
 * The filter's budget pays only half of it, so a slow body also calls `addSurcharge`.
 */
export function overload<const Takes extends readonly Parameter[]>(
  takes: Takes,
  gives: ValueType | Types,
  body: (...values: ValuesOf<Takes>) => Result | undefined,
  work?: (...values: ValuesOf<Takes>) => number,
): Overload {
  // SAFETY: `applyCall` in `call.ts` passes only what each parameter has read.
  return { takes, gives: typeof gives === 'string' ? [gives] : gives, body, work } as Overload;
}
