/**
 * What the declaration of a CEL function says. The parser, the checker, both evaluators, the costs, the hints, the
 * console's completion and the table in the docs all read it, so a new function is written down once:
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
 * Add it to the list in one of this folder's files, and run `npm run generate`. `parameters.ts` has what it can take.
 *
 * Its bodies are the obvious ones, and allocate. A function that scans use often also gets a fast body, in
 * `../compiled/expression/fast-bodies.ts`.
 */
import type { Value } from '../../codec/value.js';
import type { Atom } from '../term-values.js';
import type { TermValue } from '../typed-values.js';
import type { Types, ValueType } from './value-types.js';

/** What a filter can call by name. */
export type CelFunction = Usage & (Callee | Macro);

/** How a function is written, and what people are told about it. */
interface Usage {
  /** It may have a namespace, as `base64.encode` has. */
  readonly name: string;
  /** How the canonical text calls it: `size(x)`, or `x.lowerAscii()`. A method's target is its first argument. */
  readonly form: 'function' | 'method';
  /** True if the other form is accepted too. */
  readonly isCalledBothWays?: boolean;
  /** What it gives, in a few words. */
  readonly description: string;
  readonly example: Example;
  /**
   * What the console types between the brackets, with `|` for the caret. By default it leaves room for each argument.
   */
  readonly completion?: string;
  /** The refusal for a wrong word (`oneOf` in `parameters.ts`). By default it lists the words. */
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

/** A function of the values of its arguments. */
export interface Callee {
  readonly name: string;
  /** The first overload that takes the values is used. If none does, the call is an error (`../term.ts`). */
  readonly overloads: readonly Overload[];
  readonly cost: Cost;
  /**
   * True if it gives one value in another form. A call on a literal, such as `duration("5m")`, is then worked out when
   * the filter is compiled. A wrong type is refused at the function's name, and otherwise at the argument.
   */
  readonly isConversion?: boolean;
  /** Set if it tests where a text has another one. The prefilter and the kernel can then answer it for a literal. */
  readonly textTest?: 'prefix' | 'suffix' | 'contains';
}

/**
 * It looks like a function, but needs its arguments as they are written: `has(a.b)` must not read `a.b`. It has no
 * body. `../dialect/cel/lower-term.ts` turns it into other terms.
 */
export interface Macro {
  readonly name: string;
  readonly isMacro: true;
  readonly overloads: readonly Signature[];
}

export interface Cost {
  /**
   * The work of each call, besides that of any term (`core/limits/expression-limits.ts`). One unit stands for at most
   * 8 ns, so a body that takes 2 µs on short values has 256.
   */
  readonly work: number;
  /** Its part in a filter's `cost.score`. Comparing two integers has 25, and validating a payload 1,000. */
  readonly score: number;
  /** True if it takes far longer than a comparison on a long value. `validate` then advises to put it last. */
  readonly isHeavy?: boolean;
  /**
   * Promises that a call never faults by itself, and that its result is at most so many times as long as its longest
   * argument, or else `printedBytes` long. Shortcuts can then skip a call on a small record. In doubt, leave it out.
   */
  readonly growth?: number;
  /** The longest text that it makes of a number or a time. */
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

/** What a body may give. An integer has 64 bits, and a text has no lone surrogate. */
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
  /** Set if the argument must be one of these texts, in quotes. Such parameters come last. */
  readonly words?: readonly string[];
  /** The checker refuses a text in quotes that breaks this rule, and tells the user what the rule `says`. */
  readonly literalRule?: { readonly holds: (text: string) => boolean; readonly says: string };
  /** The work that a call takes in addition if this argument is no literal. */
  readonly computedWork?: number;
  /** True if a text or a list of bytes is first turned into bytes. All overloads must agree on that. */
  readonly makesBytes?: boolean;
  /** Set if it takes a list or an object and looks inside. Returns the work of that. */
  readonly entriesWork?: (container: Container) => number;
  /** True if it takes a list or an object, but only counts its entries. */
  readonly onlyCounts?: boolean;
}

type ValuesOf<Takes extends readonly Parameter[]> = {
  [At in keyof Takes]: Takes[At] extends Parameter<infer Taken> ? Taken : never;
};

/**
 * Declares one list of parameters and its body. The body returns undefined for a *mismatch*, and may throw a `Fault`
 * that is `too_large` or `too_deep`.
 *
 * The sizes of the arguments and of the result count as work anyway. A body that may do more than that, or make a far
 * larger result, must say how much in `work`, which is spent before it runs.
 */
export function overload<const Takes extends readonly Parameter[]>(
  takes: Takes,
  gives: ValueType | Types,
  body: (...values: ValuesOf<Takes>) => Result | undefined,
  work?: (...values: ValuesOf<Takes>) => number,
): Overload {
  // SAFETY: `resultOf` in `call.ts` passes only what each parameter has read.
  return { takes, gives: typeof gives === 'string' ? [gives] : gives, body, work } as Overload;
}
