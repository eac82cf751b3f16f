/**
 * The intermediate representation (IR): the predicate tree that every dialect lowers to and both evaluators run.
 *
 * It has no surface syntax. Differences between the languages are stored in the leaves: each leaf states its result for
 * a missing path, an explicit null, and a value whose type can't be compared.
 *
 * Invariants:
 * - `all` and `any` have at least one child, except in `EVERYTHING` and `NOTHING`.
 * - Children keep their written order. The contract fixes the evaluation order, because the mismatch flag depends on
 *   it.
 * - Integers are exact `bigint`s in −2^63 … 2^64−1, and doubles are finite.
 */
import type { SchemaName } from '../codec/schema-source.js';
import type { CelRules, DecoderLimits, NameRules } from '../codec/walker.js';
import { type CodecName, needsSchema, takesSchemas } from '../../core/codecs.js';
import type { TableForm } from '../../core/options/filter-options.js';
import type { Diagnosis } from '../../core/record/diagnosis.js';
import { binaryIdEnd } from '../../core/record/key-window.js';
import type { Path } from '../../core/record/path.js';
import type { Truth } from '../../core/record/truth.js';
import {
  MALFORMED,
  NO_REASON,
  type Reason,
  SCHEMA_PENDING,
  TOO_DEEP,
  TOO_LARGE,
  UNKNOWN_SCHEMA,
} from '../../core/record/verdict.js';
import type { ExpressionLeaf, TermInput } from './term.js';

export type FaultPolicy = 'stop' | 'pass' | 'drop';
export type RecordPolicy = 'reject' | 'pass';
export type CompareOp = 'eq' | 'ne' | 'lt' | 'lte' | 'gt' | 'gte' | 'in' | 'contains' | 'prefix';
export type TextKind = 'equals' | 'prefix' | 'suffix' | 'contains' | 'glob' | 'regex';
export type TimestampFormat = 'rfc3339' | 'epoch_seconds' | 'epoch_millis' | 'epoch_micros';
export type Coercion = { readonly kind: 'number' } | { readonly kind: 'timestamp'; readonly format: TimestampFormat };

/** A literal without its surface type: 32- and 64-bit integers are one kind here, doubles another. */
export type Scalar =
  | { readonly kind: 'null' }
  | { readonly kind: 'boolean'; readonly value: boolean }
  | { readonly kind: 'integer'; readonly value: bigint }
  | { readonly kind: 'double'; readonly value: number }
  | { readonly kind: 'string'; readonly value: string };

/** An array or object that a value is compared with as a whole; members of an object have distinct keys. */
export type ContainerLiteral =
  | { readonly kind: 'array'; readonly items: readonly Literal[] }
  | { readonly kind: 'object'; readonly members: ReadonlyMap<string, Literal> };

export type Literal = Scalar | ContainerLiteral;

/**
 * How a number is compared with a number literal:
 *
 * | rule | integers and doubles | languages |
 * |---|---|---|
 * | `exact` | equal where the integer is exactly a double, else undecided | `laser` |
 * | `spelled` | never equal: `1` is not `1.0` | `net` |
 * | `doubles` | integers are rounded to doubles first | `iii` |
 */
export type NumberRule = 'exact' | 'spelled' | 'doubles';

/**
 * A path segment that is used as a key in an object and as an index in an array, such as the `0` in `items.0`. `index`
 * is −1 if the segment is not a valid index.
 */
export interface Step {
  readonly key: string;
  readonly index: number;
}

/**
 * Where a leaf gets its value. `written` is the path as the user wrote it, for messages and labels. If it is omitted,
 * they use the text form from docs/contract/laser-filter.md §2.
 */
export type ValueSource =
  | { readonly from: 'payload'; readonly path: Path; readonly written?: string }
  | { readonly from: 'header'; readonly key: string }
  /** Inside the payload value at `path`, after one or more steps that a `Path` can't express. */
  | { readonly from: 'within'; readonly path: Path; readonly steps: readonly Step[]; readonly written: string }
  /** Inside the object `{"headers": {…}}` (docs/contract/iii-filter.md §1). The payload must be valid too. */
  | { readonly from: 'metadata'; readonly steps: readonly Step[]; readonly written: string }
  /** Inside the current array element of the innermost `SomeLeaf`. Only valid in the `where` of such a leaf. */
  | { readonly from: 'element'; readonly steps: readonly Step[]; readonly written: string };

/**
 * The results of a leaf if there is nothing to compare. With `flagsMismatch`, an incomparable value also marks the
 * record as a mismatch (docs/contract/laser-filter.md §3). For a null literal the three truths cover every case:
 * missing, null, and anything else.
 */
export interface Undecided {
  /** The path or header is missing. */
  readonly missing: Truth;
  /** The value is an explicit null. */
  readonly nullValue: Truth;
  /** The value's type cannot be compared with the literal's. */
  readonly incomparable: Truth;
  readonly flagsMismatch: boolean;
  /** The value is NaN and the literal is a number. Unknown if left out. */
  readonly notANumber?: Truth;
}

/** Typed comparison with one literal, or with the items of `in`. Only `eq`, `ne` and `in` take container literals. */
export interface CompareLeaf {
  readonly node: 'compare';
  readonly source: ValueSource;
  readonly op: CompareOp;
  readonly literals: readonly Literal[];
  readonly numbers: NumberRule;
  readonly undecided: Undecided;
  /** As in a `TextLeaf`. */
  readonly byteWork?: number;
}

/** Comparison of decimals or instants; the literals have been checked to parse under the coercion. */
export interface CoerceLeaf {
  readonly node: 'coerce';
  readonly source: ValueSource;
  readonly op: 'eq' | 'ne' | 'lt' | 'lte' | 'gt' | 'gte' | 'in';
  readonly coercion: Coercion;
  readonly literals: readonly Scalar[];
  readonly undecided: Undecided;
}

/** `present` (`wanted` true) or `absent`: an explicit null is present. Always decided. */
export interface PresenceLeaf {
  readonly node: 'presence';
  readonly source: ValueSource;
  readonly wanted: boolean;
  /** True if a Protobuf field without presence counts even at its zero value, which it doesn't for CEL's `has`. */
  readonly countsZero?: true;
}

/** Text match (docs/contract/laser-filter.md §3 "Text matches"). */
export interface TextLeaf {
  readonly node: 'text';
  readonly source: ValueSource;
  readonly kind: TextKind;
  readonly pattern: string;
  readonly caseInsensitive: boolean;
  readonly undecided: Undecided;
  /** If set, each byte of the text costs this much work, so the leaf can fault (`text/text-work.ts`). */
  readonly byteWork?: number;
  /** With `byteWork`: the leaf is charged as a search for this literal would be. */
  readonly chargedLiteral?: string;
}

/**
 * Matches if the value is an array with an element that satisfies `where`, or with any element if `where` is null.
 * Every other value gives no match. `where` is two-valued, and all its leaves read from the element.
 */
export interface SomeLeaf {
  readonly node: 'some';
  readonly source: ValueSource;
  readonly where: Predicate | null;
}

/** Has the same truth for every value, even a missing one. The record is still read, so it can still be a fault. */
export interface ConstantLeaf {
  readonly node: 'constant';
  readonly source: ValueSource;
  readonly truth: Truth;
}

/** A leaf that tests one value. */
export type ValueLeaf = CompareLeaf | CoerceLeaf | PresenceLeaf | TextLeaf | SomeLeaf | ConstantLeaf;

export type Leaf = ValueLeaf | ExpressionLeaf;

/** Everything that a leaf reads. */
export function sourcesOf(leaf: Leaf): readonly (ValueSource | TermInput)[] {
  return leaf.node === 'expression' ? leaf.inputs : [leaf.source];
}

export type Predicate =
  | { readonly node: 'all'; readonly children: readonly Predicate[] }
  | { readonly node: 'any'; readonly children: readonly Predicate[] }
  | { readonly node: 'not'; readonly child: Predicate }
  | Leaf;

/**
 * A validated filter, ready for either evaluator. `digest` is its identity, lower-case hex
 * (docs/contract/laser-filter.md §1).
 */
export interface LoweredFilter {
  readonly digest: string;
  readonly codec: CodecName;
  readonly faultPolicy: FaultPolicy;
  /** Replaces `faultPolicy` for a record that is too large. `net` sets it, because its default policy is `drop`. */
  readonly tooLargePolicy?: FaultPolicy;
  readonly foreignPolicy: RecordPolicy;
  readonly mismatchPolicy: RecordPolicy;
  /** If set, a record that can't match may be rejected without validating its payload. Not part of the digest. */
  readonly validate?: 'candidates';
  /** Set with `validate` if the filter's first condition selects a view's tenant (`engine/other-tenants.ts`). */
  readonly isOfTenant?: true;
  /** Set for a view with `as_table`. The evaluators ignore it: `table/table-judge.ts` gives that view's verdict. */
  readonly asTable?: TableForm;
  readonly table?: TableTerms;
  readonly schemaRefs: readonly number[];
  /** The id of the Avro schema through which the filter sees every payload. */
  readonly readerSchema?: number;
  /**
   * True if a record may refer to its schema in any of the ways in docs/contract/schema-payloads.md, or not at all.
   * `schemaRefs` is then an allow-list, and allows every schema if it is empty. Only `cel` filters set this.
   */
  readonly findsSchemas?: boolean;
  /** True if its writer schemas may come from a schema registry. */
  readonly usesRegistry?: boolean;
  /** The largest payload in bytes that the filter reads, even if the caller allows more. */
  readonly payloadBytesMax: number;
  /** The deepest payload nesting that the filter reads, unless the caller sets its own limit. */
  readonly depthMax: number;
  /** If false, the filter ignores all headers, including the content type. */
  readonly heedsHeaders: boolean;
  /** If true, binary payloads are accepted as common encoders write them. Otherwise `laser`'s stricter rules apply. */
  readonly isLenient?: boolean;
  /** The names of Protobuf map fields that the filter reads as lists of key-value entries instead of as maps. */
  readonly entryLists?: readonly string[];
  /** True if the filter sees Protobuf's presence and defaults, and the keys of maps, as cel-go does. */
  readonly followsCelGo?: boolean;
  /** True if the filter tests the bytes of a `text` payload. A device's frame may begin like gzip or zlib by chance. */
  readonly readsRawBytes?: true;
  readonly root: Predicate;
  /** Each node's range in the filter's text, for a language that is not JSON. Not determined by the digest. */
  readonly spans?: Spans;
}

export type Spans = Pick<ReadonlyMap<Predicate, Span>, 'get' | 'has' | 'values'>;

/** The properties of an `as_table` view that affect its verdicts. They are not part of any digest. */
export interface TableTerms {
  /**
   * When the view was made. An older record may predate a column that the filter tests. A change of the filter doesn't
   * move this time, or a filter that still can't judge a row would pass the row at which the view has been waiting.
   */
  readonly sinceMicros: number;
  readonly isPrivate: boolean;
}

/** A part of a filter as it was written. `start` and `end` count UTF-8 bytes of the filter's text. */
export interface Span {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/**
 * Selects every record without reading its headers or payload, so it never faults. No language can express it. It is
 * only used if the catalog says that a group has no filter.
 */
export const EVERYTHING: LoweredFilter = {
  digest: '',
  codec: 'headers_only',
  faultPolicy: 'stop',
  foreignPolicy: 'reject',
  mismatchPolicy: 'reject',
  schemaRefs: [],
  payloadBytesMax: 0,
  depthMax: 0,
  heedsHeaders: false,
  isLenient: true,
  root: { node: 'all', children: [] },
};

/** Rejects every record without reading it, so it never faults. A sparse scan runs it in place of a refused filter. */
export const NOTHING: LoweredFilter = { ...EVERYTHING, root: { node: 'not', child: EVERYTHING.root } };

/** Returns the ids of all schemas that a filter needs: those of the writers, then that of the reader. */
export function schemaIdsOf({
  schemaRefs,
  readerSchema,
}: Pick<LoweredFilter, 'schemaRefs' | 'readerSchema'>): readonly number[] {
  return readerSchema === undefined ? schemaRefs : [...schemaRefs, readerSchema];
}

/** True if the filter may use any schema of the request, the folder and the registry. */
export function followsSchemas({ findsSchemas, codec, schemaRefs }: LoweredFilter): boolean {
  return findsSchemas === true && takesSchemas(codec) && schemaRefs.length === 0;
}

/** True if the filter parses a payload's schema reference (prefix or header). `json` only skips the prefix. */
export function readsSchemaReference({ codec, findsSchemas }: LoweredFilter): boolean {
  return takesSchemas(codec) || (codec === 'json' && findsSchemas === true);
}

/** True if the filter sees inside compressed or embedded values (docs/contract/typed-values.md). Only `cel` does. */
export function unpacks({ findsSchemas }: LoweredFilter): boolean {
  return findsSchemas === true;
}

/**
 * True if a payload that starts like a compression format should be treated as compressed. `reason` is the result of
 * decoding the stored bytes. A payload that decodes is not compressed, except with `text`, which decodes anything.
 */
export function mayBeCompressed({ codec, readsRawBytes }: LoweredFilter, reason: Reason): boolean {
  return reason === NO_REASON ? codec === 'text' && readsRawBytes !== true : reason !== SCHEMA_PENDING;
}

/** True if the filter validates the whole header block, and false if it needs at most the content type. */
export function judgesHeaders({ root, codec, schemaRefs }: LoweredFilter): boolean {
  return needsSchema(codec) || schemaRefs.length > 0 || readsHeaders(root);
}

/** A record key is decoded like a payload with these settings, whatever the filter's codec. See `keyLimitsFor`. */
export const KEY_RULES: NameRules & Pick<LoweredFilter, 'entryLists'> = {
  codec: 'auto',
  schemaRefs: [],
  isLenient: true,
  findsSchemas: true,
  entryLists: [],
};

/**
 * True if a key that fails to decode with `reason` makes the record a fault. Otherwise the key is just treated as
 * having no fields. That includes a key with schema id 0, since every small 8-byte integer starts with that prefix.
 */
export function isKeyFault(reason: Reason, name: SchemaName | undefined): boolean {
  if (reason === UNKNOWN_SCHEMA) return typeof name === 'string' || (name ?? 0) > 0;
  return reason === SCHEMA_PENDING || reason === TOO_LARGE || reason === TOO_DEEP;
}

/** The fault reason for a compressed key that can't be decompressed. */
export function packedKeyFault({ cause }: Diagnosis): Reason {
  return cause === 'compressed' ? TOO_LARGE : MALFORMED;
}

/**
 * True if a key's schema is unknown, and the key has the size of a long or a UUID, or is a binary id followed by a
 * Kafka Streams window. Such keys often start like a schema prefix by chance, so `search()` treats them as bytes.
 */
export function mayBeBinaryId(reason: Reason, bytes: Uint8Array, start: number, end: number): boolean {
  return reason === UNKNOWN_SCHEMA && (end - start === 8 || end - start === 16 || binaryIdEnd(bytes, start, end) < end);
}

/** The caller's limits on payloads. Without `maxDepth`, the filter's own `depthMax` applies. */
export interface EvaluationLimits {
  readonly maxPayloadBytes: number;
  readonly maxDepth?: number;
  /** A smaller work budget for the reference evaluator, where it only gives advice. */
  readonly workMax?: number;
}

/** Combines the caller's limits with the filter's own. */
export function limitsFor(filter: LoweredFilter, limits: EvaluationLimits): DecoderLimits {
  return {
    maxPayloadBytes: Math.min(limits.maxPayloadBytes, filter.payloadBytesMax),
    maxDepth: limits.maxDepth ?? filter.depthMax,
    ...(readsLeniently(filter) && { isLenient: true }),
    ...(filter.codec === 'auto' && { isLenientJson: true }),
    ...(readsTyped(filter) && { isTyped: true }),
    ...(filter.entryLists && { entryLists: filter.entryLists }),
    ...(celRulesOf(filter) && { celRules: celRulesOf(filter) }),
  };
}

/** In a table, an unset field of a row is a NULL column, which has no default. */
export function celRulesOf(filter: LoweredFilter): CelRules | undefined {
  if (filter.followsCelGo !== true || !readsTyped(filter)) return undefined;
  return filter.asTable === undefined ? 'all' : 'without_defaults';
}

/** True if a JSON key may have an unpaired surrogate or a byte order mark. `NaN` is allowed with every codec. */
function readsKeysLeniently({ codec }: LoweredFilter): boolean {
  return codec === 'auto';
}

/** Filters with the same result see the same values in a key. */
export function keyRulesOf(filter: LoweredFilter): string {
  return `${readsKeysLeniently(filter)} ${celRulesOf({ ...filter, ...KEY_RULES })}`;
}

export function keyLimitsFor(filter: LoweredFilter, limits: EvaluationLimits): DecoderLimits {
  const isLenientJson = readsKeysLeniently(filter);
  return { ...limitsFor({ ...filter, ...KEY_RULES }, limits), isLenientJson, allowsNonFinite: true };
}

/** True if the filter reads a 32-bit float header as its shortest decimal, such as 19.99. Only `cel` does. */
export function readsTypedHeaders({ findsSchemas }: LoweredFilter): boolean {
  return findsSchemas === true;
}

/** True if the filter sees logical types, like timestamps (docs/contract/typed-values.md). JSON and text have none. */
export function readsTyped({ findsSchemas, codec }: LoweredFilter): boolean {
  return findsSchemas === true && (takesSchemas(codec) || codec === 'cbor' || codec === 'msgpack');
}

/** `json` is never lenient, so that filters of all dialects can share one parse of a payload, and cached columns. */
export function readsLeniently({ isLenient, codec }: LoweredFilter): boolean {
  return isLenient === true && codec !== 'json';
}

/**
 * Returns true if the subtree reads the payload. Children that don't are evaluated first
 * (docs/contract/laser-filter.md §3).
 */
export function readsPayload(predicate: Predicate): boolean {
  switch (predicate.node) {
    case 'all':
    case 'any':
      return predicate.children.some(readsPayload);
    case 'not':
      return readsPayload(predicate.child);
    default:
      return sourcesOf(predicate).some(needsPayload);
  }
}

function needsPayload(source: ValueSource | TermInput): boolean {
  if (source.from === 'record') return source.field === 'schema' || source.field === 'schema_id';
  return source.from !== 'header' && source.from !== 'headers' && source.from !== 'key';
}

/** Returns true if some leaf reads a single header or the whole header block. */
export function readsHeaders(predicate: Predicate): boolean {
  let found = false;
  forEachLeaf(predicate, (leaf) => {
    found ||= sourcesOf(leaf).some(({ from }) => ['header', 'headers', 'metadata', 'search'].includes(from));
  });
  return found;
}

/** Calls `visit` on every leaf in written order. A `some` counts as one leaf; its condition is not visited. */
export function forEachLeaf(predicate: Predicate, visit: (leaf: Leaf) => void): void {
  switch (predicate.node) {
    case 'all':
    case 'any':
      for (const child of predicate.children) forEachLeaf(child, visit);
      return;
    case 'not':
      forEachLeaf(predicate.child, visit);
      return;
    default:
      visit(predicate);
  }
}

/** The children in evaluation order: those that read no payload first, each group in written order. */
export function headerFirst(children: readonly Predicate[]): readonly Predicate[] {
  return [...children.filter((child) => !readsPayload(child)), ...children.filter(readsPayload)];
}
