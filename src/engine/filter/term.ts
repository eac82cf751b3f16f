/**
 * *Terms* are the nodes of the CEL expression inside an `expression` leaf (docs/contract/expressions.md). They express
 * what the other leaves can't, such as `before.state != after.state` or `items.exists(i, i.price * i.qty > 100)`.
 *
 * A term gives a value or an error. The values are those of payloads (null, boolean, integer in −2^63 … 2^64−1, double,
 * text, list, object), and also NaN and the infinities, bytes, times and durations. The lists and objects that a term
 * makes may hold all of these, and the keys of such an object may also be integers and booleans.
 *
 * There are two errors, and both make the leaf unknown:
 * - *absent*: a field, element or header is missing, or an operation that takes no null got one in any operand.
 * - *mismatch*: every other failure, such as a wrong type, a text that is no number, or an overflow. A leaf whose
 *   result is this error flags the record as a mismatch.
 *
 * Unless a term says otherwise, it evaluates its operands in the order they are declared here, and stops at the first
 * that gives an error, which is then its result. Where a condition is needed, null is *absent* and any other value that
 * is not a boolean is a *mismatch*.
 *
 * A fault is not an error: even `||` can't ignore it. `core/limits/expression-limits.ts` says how work is counted.
 * `term-values.ts` has the rules for values that are not containers, and `functions/` declares the functions.
 */
import type { Path } from '../../core/record/path.js';
import type { Call } from './functions/call.js';
import type { Arithmetic, Constant, Relation } from './term-values.js';

/**
 * The record's own data. `key` is text if it is UTF-8, bytes if not, and null if the record has none. `offset` is an
 * integer and `time` is a time. `schema` is the full name of the payload's type, and `schema_id` the id of its schema.
 * All but the key are missing if the record doesn't have them. If a text key has a Kafka Streams window suffix, only
 * `stored_key` includes the suffix. `size` is the payload's bytes before decompression, and 0 for a tombstone.
 */
export type RecordField =
  | 'key'
  | 'stored_key'
  | 'offset'
  | 'time'
  | 'topic'
  | 'partition'
  | 'size'
  | 'schema'
  | 'schema_id';

/** What an expression reads from the record. The empty path is the whole payload. */
export type TermInput =
  /** With `isBytes`, the codec `text` gives the payload's own bytes, and doesn't replace those that aren't UTF-8. */
  | { readonly from: 'payload'; readonly path: Path; readonly written?: string; readonly isBytes?: true }
  | { readonly from: 'header'; readonly key: string }
  /** An object with the last value of each header. The record's key is not among them. */
  | { readonly from: 'headers' }
  | { readonly from: 'record'; readonly field: RecordField }
  /** A value inside a key that holds JSON, Avro or Protobuf. The empty path is the whole decoded key. */
  | { readonly from: 'key'; readonly keyPath: Path }
  | SearchInput;

/**
 * `search("…")`: whether the headers, the payload or the key have one of the texts. It is the only input that
 * takes a payload that doesn't decode.
 */
export interface SearchInput {
  readonly from: 'search';
  /** At least one, and none is empty. */
  readonly texts: readonly string[];
  readonly ignoresCase: boolean;
  /** In version 1, a search skips the Protobuf fields that the schema doesn't declare. */
  readonly isVersion1?: true;
  /** Always empty, because a search reads the whole payload. */
  readonly path: readonly [];
  /** The work limit per record. Like each expression leaf, each search has its own share of `FILTER_WORK_MAX`. */
  readonly workMax: number;
  /** Set if the filter has many searches. Each that runs is then charged this for each byte of the payload. */
  readonly byteWork?: number;
}

export type Quantifier = 'exists' | 'all' | 'exists_one';
export type Collector = 'filter' | 'map';

export type Term =
  | { readonly term: 'constant'; readonly value: Constant }
  /** The leaf's input with this index. *Absent* if it is missing. */
  | { readonly term: 'input'; readonly index: number }
  /** Whether the leaf's input with this index is there. Never an error. */
  | { readonly term: 'present'; readonly index: number }
  /** The current element of an enclosing `quantify` or `collect`. */
  | { readonly term: 'variable'; readonly level: number }
  /** A key in an object, or a whole number (`1` or `1.0`) in a list. Every other pair of values is *absent*. */
  | { readonly term: 'member'; readonly of: Term; readonly key: Term }
  /**
   * Whether a value is an object with this key, or a Protobuf message in which this field is set. In version 1, it is
   * *absent* if the value is an unset Protobuf wrapper.
   */
  | { readonly term: 'has'; readonly of: Term; readonly key: string; readonly isVersion1?: true }
  /**
   * The bytes of a text, or of a list of integers from 0 to 255, which is how payloads hold bytes. Every other value
   * stays as it is.
   */
  | { readonly term: 'bytes'; readonly of: Term }
  /** A list or map literal. For a map, `items` alternates keys and values, and a repeated key is a *mismatch*. */
  | { readonly term: 'list' | 'map'; readonly items: readonly Term[] }
  /** `+` that concatenates two lists, or bytes with bytes. For all other values it adds, like `arithmetic`. */
  | { readonly term: 'join'; readonly left: Term; readonly right: Term }
  /** Calls a function from `functions/`. `args` excludes keyword arguments, like "ms" in `timestamp(at, "ms")`. */
  | ({ readonly term: 'call'; readonly args: readonly Term[] } & Call)
  | { readonly term: 'arithmetic'; readonly op: Arithmetic; readonly left: Term; readonly right: Term }
  /**
   * `eq` and `ne` take all values: different types are unequal, numbers compare by exact value, containers deeply. The
   * others take two numbers, texts, booleans, bytes, times or durations. With NaN only `ne` is true.
   */
  | { readonly term: 'relation'; readonly op: Relation; readonly left: Term; readonly right: Term }
  /** Whether `item` equals an element of a list, or a key of an object. In version 1, it is an error to look for null or a container among keys. */
  | { readonly term: 'in'; readonly item: Term; readonly of: Term; readonly isVersion1?: true }
  /** Whether `item` equals one of `among`. All of them are evaluated, so an error in any is the result. */
  | { readonly term: 'among'; readonly item: Term; readonly among: readonly Term[] }
  /** Takes a text. The pattern is in the regex engine's syntax; a text over its bound is a `too_large` fault. */
  | { readonly term: 'matches'; readonly of: Term; readonly pattern: string }
  /** Takes two texts, of which the second is a pattern in RE2's syntax (`text/computed-pattern.ts`). */
  | { readonly term: 'matches_computed'; readonly of: Term; readonly pattern: Term }
  | { readonly term: 'not'; readonly of: Term }
  /**
   * Evaluates conditions in written order until one decides (false for `and`, true for `or`). If none does, an error
   * among them is the result, and a mismatch wins over *absent*.
   */
  | { readonly term: 'and' | 'or'; readonly operands: readonly Term[] }
  /** Evaluates the condition, then only the chosen branch, which may give any value. */
  | { readonly term: 'choose'; readonly condition: Term; readonly ifTrue: Term; readonly ifFalse: Term }
  /**
   * Tests the elements of a list or the keys of an object, in order. `exists` works like `or` and `all` like `and`.
   * `exists_one` absorbs no error and stops only at a mismatch, so the order of keys can't change its result.
   * `level` counts the `where`s around this term, and names its variable.
   */
  | {
      readonly term: 'quantify';
      readonly quantifier: Quantifier;
      readonly level: number;
      readonly of: Term;
      readonly where: Term;
    }
  /**
   * Goes over the same elements as `quantify`, and gives a list. `filter` keeps the elements for which `where` is true,
   * and `map` the values of `where`. The first error is the result.
   */
  | {
      readonly term: 'collect';
      readonly collector: Collector;
      readonly level: number;
      readonly of: Term;
      readonly where: Term;
    };

export type TermOf<Name extends Term['term']> = Term & { readonly term: Name };

/**
 * A condition over any number of inputs, which are distinct. If one of them is a field, the payload is read
 * before the term is evaluated, so a bad payload is a fault whichever branch the term would take.
 */
export interface ExpressionLeaf {
  readonly node: 'expression';
  readonly inputs: readonly TermInput[];
  readonly term: Term;
  /** The most work on one record: this leaf's share of `FILTER_WORK_MAX`. */
  readonly workMax: number;
  /** The condition as canonical CEL. Two leaves with the same text mean the same. */
  readonly text: string;
}

/** True if the leaf is a fault for every payload that doesn't decode. */
export function needsValidPayload({ inputs }: ExpressionLeaf): boolean {
  return inputs.some(({ from, ...rest }) => from === 'payload' || ('field' in rest && rest.field.startsWith('schema')));
}

/** Returns the search if that is all that the leaf does. */
export function loneSearchOf({ term, inputs: [input] }: ExpressionLeaf): SearchInput | undefined {
  return term.term === 'input' && input?.from === 'search' ? input : undefined;
}

/** The terms directly below a term, in evaluation order. */
export function operandsOf(term: Term): readonly Term[] {
  switch (term.term) {
    case 'constant':
    case 'input':
    case 'present':
    case 'variable':
      return [];
    case 'member':
      return [term.of, term.key];
    case 'list':
    case 'map':
      return term.items;
    case 'matches_computed':
      return [term.of, term.pattern];
    case 'join':
    case 'arithmetic':
    case 'relation':
      return [term.left, term.right];
    case 'in':
      return [term.item, term.of];
    case 'among':
      return [term.item, ...term.among];
    case 'call':
      return term.args;
    case 'and':
    case 'or':
      return term.operands;
    case 'choose':
      return [term.condition, term.ifTrue, term.ifFalse];
    case 'quantify':
    case 'collect':
      return [term.of, term.where];
    default:
      return [term.of];
  }
}

/** Returns a copy of the term with other operands. */
export function mapOperands(term: Term, map: (operand: Term) => Term): Term {
  const operands = new Set<unknown>(operandsOf(term));
  if (operands.size === 0) return term;
  const mapped = (member: unknown): unknown => (operands.has(member) ? map(member as Term) : member);
  const members = Object.entries(term).map(([name, member]) => [
    name,
    Array.isArray(member) ? member.map(mapped) : mapped(member),
  ]);
  return Object.fromEntries(members) as Term;
}

/** True if the term builds a new list or map, whose entries may not occur in the record. */
export function makesEntries(term: Term): boolean {
  if (term.term !== 'call') return ['list', 'map', 'join', 'collect'].includes(term.term);
  return term.overloads.every(({ gives }) => gives.every((type) => type === 'a list or an object'));
}

/** Calls `visit` on a term and on every term below it, parents first. */
export function forEachTerm(term: Term, visit: (term: Term) => void): void {
  visit(term);
  for (const operand of operandsOf(term)) forEachTerm(operand, visit);
}
