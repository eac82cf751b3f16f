/**
 * The reference evaluator: slow, but easy to check against docs/contract/laser-filter.md §3 and
 * docs/contract/codecs.md §1. Explanations use it, and tests use it as the oracle for the fast program.
 *
 * It follows the contract step by step: decode the headers that the filter needs, evaluate the tree with header tests
 * first, decode the payload only when a leaf needs it, then apply the policies. The caller supplies decoders and
 * headers, so this folder knows no codec or segment format.
 *
 * Apart from putting header tests first, children are never reordered, and evaluation stops at the first decisive
 * child. This matters because a mismatch, once flagged, stays flagged. A record that can't be evaluated gives a result,
 * never an exception.
 */
import { decodeJson } from '../../codec/json/decode.js';
import type { PayloadDecoders, RecordDecoders } from '../../codec/schema-decoders.js';
import type { SchemaName } from '../../codec/schema-source.js';
import { childOf, type Decoded, type Value } from '../../codec/value.js';
import type { DecoderLimits, NameRules } from '../../codec/walker.js';
import { contentTypesOf } from '../../core/codecs.js';
import { CAUSE_WORDS } from '../../core/record/fault-advice.js';
import { CONTENT_TYPE_KEY, CONTENT_TYPE_NAMES } from '../../core/record/header-value.js';
import type { HeaderValue } from '../../core/record/header-value.js';
import type { Path } from '../../core/record/path.js';
import { MATCH, negate, NO_MATCH, UNKNOWN } from '../../core/record/truth.js';
import type { Truth } from '../../core/record/truth.js';
import {
  Fault,
  FAULT,
  FOREIGN_CODEC,
  isDataFault,
  MALFORMED,
  MISSING_SCHEMA,
  MISSING_SCHEMA_FAULT,
  NO_REASON,
  outcome,
  REJECTED,
  SELECTED,
  TOO_LARGE,
  TYPE_MISMATCH,
  UNKNOWN_SCHEMA,
} from '../../core/record/verdict.js';
import type { Outcome, Reason } from '../../core/record/verdict.js';
import {
  forEachLeaf,
  headerFirst,
  isKeyFault,
  judgesHeaders,
  KEY_RULES,
  limitsFor,
  readsNames,
  readsPayload,
  sourcesOf,
} from '../ir.js';
import type { EvaluationLimits, Leaf, LoweredFilter, Predicate, ValueSource } from '../ir.js';
import { finderOf } from '../listed-schemas.js';
import { requirementOf } from '../requirement.js';
import type { RegexEngine } from '../text/regex.js';
import { type ExpressionLeaf, loneSearchOf, needsValidPayload, type TermInput } from '../term.js';
import { type Datum, DatumReader } from './decode-by-schema.js';
import { stepInto } from './evaluate-element.js';
import { leafJudge, SUBJECT_TOO_LARGE } from './evaluate-leaf.js';
import type { LeafJudge, Subject } from './evaluate-leaf.js';
import { searchRecord } from './evaluate-search.js';
import { type ExpressionJudge, expressionJudge } from './evaluate-term.js';
import type { TermValue } from '../typed-values.js';
import { type LeafRead, readsBelow, readsOf } from '../term-reads.js';

/** How much of a header block a filter needs (docs/contract/codecs.md §1). */
export type HeaderNeed = 'all' | 'content_type' | 'nothing';

/** A record as input to the evaluator. */
export interface EvaluatedRecord {
  /**
   * Returns the headers that have text keys; the last value of a repeated key wins. For `content_type`, only `agdx.ct`
   * has to be included. Returns undefined if the part of the block that was read is malformed.
   */
  headers(need: Exclude<HeaderNeed, 'nothing'>): ReadonlyMap<string, HeaderValue> | undefined;
  /** The values under text keys, also repeated ones, without the record's key. It defaults to those of `headers`. */
  headerValues?(): readonly HeaderValue[];
  /** Null for a tombstone. Every path is then missing, which is not a fault in any codec. */
  readonly payload: Uint8Array | null;
  /** The record's own data, which only expressions read. Each is left out if the record doesn't have it. */
  readonly key?: Uint8Array | null | undefined;
  readonly offset?: bigint | undefined;
  readonly partition?: number | undefined;
  readonly timeNanos?: bigint | undefined;
}

/** The result of a node if the record can't be evaluated, with the reason. */
export interface Unjudged {
  readonly unjudged: Reason;
}

export function isUnjudged(result: Truth | Unjudged): result is Unjudged {
  return typeof result === 'object';
}

/**
 * Receives the result of each node in evaluation order, children before parents. It is not called for nodes that
 * short-circuiting skipped. `isMismatched` is true if a leaf at or below the node saw a type it can't compare.
 */
export type EvaluationVisitor = (predicate: Predicate, result: Truth | Unjudged, isMismatched: boolean) => void;

/** A filter needs all headers if it tests headers or uses schema ids, and the content type if it reads the payload. */
export function headerNeed(filter: LoweredFilter): HeaderNeed {
  if (!filter.heedsHeaders) return 'nothing';
  if (judgesHeaders(filter)) return 'all';
  return readsPayload(filter.root) ? 'content_type' : 'nothing';
}

/** One filter, ready to judge records. */
export class Evaluator {
  readonly filter: LoweredFilter;
  readonly #decoders: RecordDecoders;
  readonly #requirement: Predicate;
  readonly #judges = new Map<Leaf, LeafJudge>();
  readonly #expressions = new Map<Leaf, ExpressionJudge>();

  /**
   * `decoders` must be for the filter's codec, keyed by schema id if the codec has schemas. A `headers_only` filter
   * never uses them. Throws an `invalid_request` refusal if a pattern doesn't compile.
   */
  constructor(filter: LoweredFilter, decoders: PayloadDecoders, regex: RegexEngine) {
    this.filter = filter;
    this.#decoders = inFull(decoders);
    this.#requirement = requirementOf(filter.root);
    forEachLeaf({ node: 'all', children: [filter.root, this.#requirement] }, (leaf) => {
      if (leaf.node === 'expression') this.#expressions.set(leaf, expressionJudge(leaf, regex));
      else this.#judges.set(leaf, leafJudge(leaf, regex));
    });
  }

  /**
   * Returns the verdict after the filter's policies are applied, with a reason if the contract reports one. `visit` is
   * called for every evaluated node, so not at all if the header block is malformed.
   */
  evaluate(record: EvaluatedRecord, limits: EvaluationLimits, visit?: EvaluationVisitor): Outcome {
    const reading = this.read(record, limits);
    if (reading === undefined) return this.#outcomeOf(MALFORMED);
    const truth = this.#truthOf(this.filter.root, reading, visit);
    if (isUnjudged(truth)) return this.#outcomeOf(truth.unjudged);
    if (truth === UNKNOWN && reading.mismatched) return this.#outcomeOf(TYPE_MISMATCH);
    return outcome(truth === MATCH ? SELECTED : REJECTED, NO_REASON);
  }

  /** Returns a `result` of `evaluate` as scans count it: without a mismatch that `left_out` doesn't count. */
  counted(result: Outcome, record: EvaluatedRecord, limits: EvaluationLimits): Outcome {
    if (result !== outcome(REJECTED, TYPE_MISMATCH)) return result;
    const isMet = this.#truthOf(this.#requirement, this.read(record, limits)!, undefined) === MATCH;
    return isMet ? result : outcome(REJECTED, NO_REASON);
  }

  /** Decodes the headers that the filter needs. Returns undefined if the header block is malformed. */
  read(record: EvaluatedRecord, limits: EvaluationLimits): RecordValues | undefined {
    return readRecord(this.filter, this.#decoders, record, limits);
  }

  /** Evaluates one leaf, and flags any mismatch in `reading`. */
  truthOfLeaf(leaf: Leaf, reading: RecordValues): Truth | Unjudged {
    const truth = this.#truthAsStored(leaf, reading);
    const isFound = truth === MATCH && leaf.node === 'expression' && loneSearchOf(leaf) !== undefined;
    if (isUnjudged(truth) || isFound) return truth;
    return reading.ciphertextIn(readsOf(leaf)) === undefined ? truth : { unjudged: UNKNOWN_SCHEMA };
  }

  #truthAsStored(leaf: Leaf, reading: RecordValues): Truth | Unjudged {
    if (leaf.node === 'expression') return this.#truthOfExpression(leaf, reading);
    const found = reading.find(leaf.source);
    if ('unjudged' in found) return found;
    const judgement = this.#judges.get(leaf)!(found.subject);
    if (judgement === SUBJECT_TOO_LARGE) return { unjudged: TOO_LARGE };
    if (judgement.mismatch) reading.mismatched = true;
    return judgement.truth;
  }

  #truthOfExpression(leaf: ExpressionLeaf, reading: RecordValues): Truth | Unjudged {
    const payload = needsValidPayload(leaf) ? reading.decoded : null;
    if (payload?.ok === false) return { unjudged: payload.reason };
    const inputs: (TermValue | undefined)[] = [];
    // The fault of a search comes after all others.
    for (const input of leaf.inputs.toSorted((a, b) => Number(a.from === 'search') - Number(b.from === 'search'))) {
      const found = reading.findInput(input);
      if ('unjudged' in found) return found;
      inputs[leaf.inputs.indexOf(input)] = found.subject;
    }
    const judgement = this.#expressions.get(leaf)!(inputs);
    if (typeof judgement === 'number') return { unjudged: judgement };
    const lacksStructure = leaf.inputs.some(({ from }) => from === 'key') && reading.keyDatum?.decoded.ok === false;
    if (judgement.mismatch || (judgement.truth === UNKNOWN && lacksStructure)) reading.mismatched = true;
    return judgement.truth;
  }

  #truthOf(predicate: Predicate, reading: RecordValues, visit: EvaluationVisitor | undefined): Truth | Unjudged {
    if (visit === undefined) return this.#truthHere(predicate, reading, visit);
    const wasMismatched = reading.mismatched;
    reading.mismatched = false;
    const result = this.#truthHere(predicate, reading, visit);
    visit(predicate, result, reading.mismatched);
    reading.mismatched ||= wasMismatched;
    return result;
  }

  #truthHere(predicate: Predicate, reading: RecordValues, visit: EvaluationVisitor | undefined): Truth | Unjudged {
    switch (predicate.node) {
      case 'all':
        return this.#group(predicate.children, reading, NO_MATCH, MATCH, visit);
      case 'any':
        return this.#group(predicate.children, reading, MATCH, NO_MATCH, visit);
      case 'not': {
        const truth = this.#truthOf(predicate.child, reading, visit);
        return isUnjudged(truth) ? truth : negate(truth);
      }
      default:
        return this.truthOfLeaf(predicate, reading);
    }
  }

  /**
   * Evaluates children, header tests first, until one is `decisive`. If none is, returns unknown if any child was
   * unknown, and `otherwise` if not.
   */
  #group(
    children: readonly Predicate[],
    reading: RecordValues,
    decisive: Truth,
    otherwise: Truth,
    visit: EvaluationVisitor | undefined,
  ): Truth | Unjudged {
    let result = otherwise;
    for (const child of headerFirst(children)) {
      const truth = this.#truthOf(child, reading, visit);
      if (isUnjudged(truth) || truth === decisive) return truth;
      if (truth === UNKNOWN) result = UNKNOWN;
    }
    return result;
  }

  /** Applies the policies to a record that can't be evaluated (see the table in docs/contract/codecs.md §1). */
  #outcomeOf(reason: Reason): Outcome {
    if (reason === MISSING_SCHEMA_FAULT && this.filter.foreignPolicy === 'pass') return outcome(FAULT, MISSING_SCHEMA);
    if (isDataFault(reason)) return outcome(FAULT, reason);
    const policy = reason === TYPE_MISMATCH ? this.filter.mismatchPolicy : this.filter.foreignPolicy;
    return outcome(policy === 'pass' ? FAULT : REJECTED, reason);
  }
}

/** Like `Evaluator.read`, for callers that judge nothing. */
export function readRecord(
  filter: LoweredFilter,
  decoders: PayloadDecoders,
  record: EvaluatedRecord,
  limits: EvaluationLimits,
): RecordValues | undefined {
  const need = headerNeed(filter);
  const headers = need === 'nothing' ? new Map<string, HeaderValue>() : record.headers(need);
  return headers && new RecordValues(filter, decoders, limitsFor(filter, limits), headers, record);
}

/** The state of one record during evaluation. The payload is decoded on first use, and a mismatch stays flagged. */
export class RecordValues {
  mismatched = false;
  readonly #filter: LoweredFilter;
  readonly #decoders: RecordDecoders;
  readonly #limits: DecoderLimits;
  readonly #headers: ReadonlyMap<string, HeaderValue>;
  readonly #payload: Uint8Array | null;
  readonly #record: EvaluatedRecord;
  #datum: Datum | undefined;
  #keyDatum: Datum | undefined;

  constructor(
    filter: LoweredFilter,
    decoders: PayloadDecoders,
    limits: DecoderLimits,
    headers: ReadonlyMap<string, HeaderValue>,
    record: EvaluatedRecord,
  ) {
    this.#filter = filter;
    this.#decoders = inFull(decoders);
    this.#limits = limits;
    this.#headers = headers;
    this.#payload = record.payload;
    this.#record = record;
  }

  /** Like `find`, for an input of an expression. */
  findInput(input: TermInput): { readonly subject: TermValue | undefined } | Unjudged {
    if (input.from === 'search') {
      try {
        return { subject: searchRecord(input, this, this.#payload, this.#record.key) };
      } catch (thrown) {
        if (thrown instanceof Fault) return { unjudged: thrown.reason };
        throw thrown;
      }
    }
    if (input.from === 'key') {
      const decoded = this.keyDatum?.decoded;
      if (decoded?.ok === true) return { subject: follow(decoded.value, input.keyPath) };
      return this.isKeyFault ? { unjudged: decoded!.reason } : { subject: undefined };
    }
    if (input.from !== 'record') return this.find(input);
    const { key = null, offset, timeNanos, partition } = this.#record;
    switch (input.field) {
      case 'key':
        return { subject: key && headerSubject({ kind: 'raw', value: key }) };
      case 'offset':
        return { subject: offset };
      case 'time':
        return { subject: timeNanos === undefined ? undefined : { kind: 'time', nanos: timeNanos } };
      case 'partition':
        return { subject: partition === undefined ? undefined : BigInt(partition) };
      case 'schema':
        return { subject: this.datum?.writer?.typeName };
      case 'schema_id':
        return this.#schemaId();
    }
  }

  /** Returns the value at a source, or the reason why the payload can't be read. */
  find(source: ValueSource): { readonly subject: Subject } | Unjudged {
    if (source.from === 'header') return { subject: headerSubject(this.#headers.get(source.key)) };
    const payload = this.decoded;
    if (payload?.ok === false) return { unjudged: payload.reason };
    const root = payload?.value;
    switch (source.from) {
      case 'payload':
        return { subject: follow(root, source.path) };
      case 'within':
        return { subject: stepInto(follow(root, source.path), source.steps) };
      case 'metadata':
        return { subject: stepInto(metadataOf(this.#headers), source.steps) };
      case 'element':
        throw new Error('a leaf reads an element outside of `some`');
    }
  }

  /** The whole payload, or null for a tombstone. */
  get decoded(): Decoded | null {
    return this.datum && this.datum.decoded;
  }

  /** The payload and how it was read, or null for a tombstone. */
  get datum(): Datum | null {
    return this.#payload === null ? null : (this.#datum ??= this.#lookIntoPayload(this.#payload));
  }

  /** The key as JSON, Avro or Protobuf, or null if the record has none. */
  get keyDatum(): Datum | null {
    return (this.#keyDatum ??= this.#keyReader?.read()) ?? null;
  }

  get keyNamesSchema(): boolean {
    return this.#keyReader?.namesSchema === true;
  }

  get #keyReader(): DatumReader | null {
    const { key = null } = this.#record;
    return key && this.#readerOf(key, KEY_RULES, limitsFor({ ...this.#filter, ...KEY_RULES }, this.#limits));
  }

  get headerValues(): readonly HeaderValue[] {
    const { key } = this.#record;
    return this.#record.headerValues?.() ?? [...this.#headers.values()].filter(({ value }) => value !== key);
  }

  /** True if a payload that no schema reads is JSON. */
  get mayBeJson(): boolean {
    return this.#filter.codec === 'auto' || this.#filter.codec === 'json';
  }

  /** Returns the first encrypted field among what is read, and the payload or key that has it. */
  ciphertextIn(reads: readonly LeafRead[]): { readonly field: string; readonly datum: Datum } | undefined {
    for (const read of reads) {
      const datum = read.part === 'key' ? this.keyDatum : this.datum;
      const field = datum?.decoded.ok === true ? datum.encrypted?.(read) : undefined;
      if (field !== undefined) return { field, datum: datum! };
    }
    return undefined;
  }

  /** What the decoder finds wrong with the payload or the key, if the filter reads it. */
  get faultDetail(): string | undefined {
    const datum = this.#faulty;
    if (datum === undefined || datum.decoded.ok) return this.#ciphertextDetail;
    const { reason, detail } = datum.decoded;
    if (datum === this.#keyDatum) return detail && `in the key, ${detail}`;
    const mayBeOther = (reason === MALFORMED || reason === MISSING_SCHEMA_FAULT) && datum.name === undefined;
    const advice = mayBeOther ? this.#decoders.advise?.(this.#payload!) : undefined;
    return detail !== undefined && advice !== undefined ? `${detail}; ${advice}` : (detail ?? advice);
  }

  /** The schema that the record names: that of the key if the fault is there. */
  get schema(): SchemaName | undefined {
    return (this.#faulty ?? this.#ciphertext?.datum ?? (readsPayload(this.#filter.root) ? this.datum : null))?.name;
  }

  get #ciphertext(): ReturnType<RecordValues['ciphertextIn']> {
    return this.ciphertextIn(readsBelow(this.#filter.root));
  }

  get #ciphertextDetail(): string | undefined {
    const { field, datum } = this.#ciphertext ?? {};
    const place = datum === this.#keyDatum ? 'in the key, ' : '';
    return datum && `${place}the field ${field} ${CAUSE_WORDS.encrypted} ${datum.name ?? datum.writer?.id}`;
  }

  get #faulty(): Datum | undefined {
    const { root } = this.#filter;
    if (readsPayload(root) && this.decoded?.ok === false) return this.#datum;
    let readsKey = false;
    forEachLeaf(root, (leaf) => (readsKey ||= sourcesOf(leaf).some(({ from }) => from === 'key' || from === 'search')));
    return readsKey && this.isKeyFault ? this.#keyDatum : undefined;
  }

  get isKeyFault(): boolean {
    const datum = this.keyDatum;
    const { hasRegistry } = this.#decoders.ofKeys.options;
    return datum?.decoded.ok === false && isKeyFault(datum.decoded.reason, datum.name, hasRegistry);
  }

  /** JSON is read without its schema, so its GUID may not be known yet. */
  #schemaId(): { readonly subject: bigint | undefined } | Unjudged {
    const { writer, jsonSchema, name } = this.datum ?? {};
    const finder = this.#decoders.ofPayloads;
    const found = writer ?? jsonSchema ?? (typeof name === 'string' ? finder.named(name) : { id: name });
    if (typeof found === 'number') return finder.options.hasRegistry ? { unjudged: found } : { subject: undefined };
    return { subject: found.id === undefined ? undefined : BigInt(found.id) };
  }

  /** Checks the content type, then the size, then the schema. The decoder makes the remaining checks. */
  #lookIntoPayload(payload: Uint8Array): Datum {
    if (this.#isForeign()) return { decoded: { ok: false, reason: FOREIGN_CODEC } };
    if (readsNames(this.#filter)) return this.#readerOf(payload, this.#filter, this.#limits).read();
    return { decoded: this.#decoders.plain(payload, this.#limits), bytes: payload };
  }

  #readerOf(bytes: Uint8Array, rules: NameRules, limits: DecoderLimits): DatumReader {
    const isKey = rules === KEY_RULES;
    const decoders = isKey ? { ...this.#decoders, plain: decodeJson } : this.#decoders;
    return new DatumReader(bytes, {
      rules,
      isKey,
      decoders,
      limits,
      headers: () => this.#record.headers('all'),
    });
  }

  /** True if `agdx.ct` is an integer that names another codec than the filter's. */
  #isForeign(): boolean {
    const contentType = this.#headers.get(CONTENT_TYPE_KEY);
    if (contentType === undefined || (contentType.kind !== 'int' && contentType.kind !== 'uint')) return false;
    const name = CONTENT_TYPE_NAMES.get(Number(contentType.value));
    return name !== undefined && !contentTypesOf(this.#filter.codec).includes(name);
  }
}

function inFull(decoders: PayloadDecoders): RecordDecoders {
  if ('plain' in decoders) return decoders;
  const isPlain = typeof decoders === 'function';
  const finder = finderOf(isPlain ? new Map() : decoders);
  return { plain: isPlain ? decoders : decodeJson, ofPayloads: finder, ofKeys: finder };
}

/** Raw bytes that are valid UTF-8 compare as text; other raw bytes are composite and stay bytes. */
function headerSubject(header: HeaderValue | undefined): Subject {
  if (header?.kind !== 'raw') return header?.value;
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(header.value);
  } catch (thrown) {
    if (thrown instanceof TypeError) return header.value;
    throw thrown;
  }
}

/** Builds the `metadata` object of a record from its headers (docs/contract/iii-filter.md §1). */
function metadataOf(headers: ReadonlyMap<string, HeaderValue>): Value {
  const values = [...headers].map(([key, header]): [string, Value] => {
    const value = headerSubject(header);
    if (value instanceof Uint8Array) return [key, Array.from(value, BigInt)];
    return [key, Number.isNaN(value) ? null : value!];
  });
  return new Map([['headers', new Map(values)]]);
}

/** Walks a path; a step that does not fit the value makes the field missing. */
function follow(payload: Value | undefined, path: Path): Value | undefined {
  return path.reduce<Value | undefined>(childOf, payload);
}
