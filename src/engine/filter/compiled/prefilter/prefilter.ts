/**
 * Decides what the kernel's prefilter searches for in a pass over records, and whether that pays off
 * (docs/internals/architecture.md). The prefilter skips ("rules out") records that lack bytes which every match needs.
 *
 * It learns from the records that the kernel lets through. Their payload formats are approved one by one, and a sample
 * of their payloads shows which clauses (`clauses.ts`) and bytes are rare. A periodic review turns the prefilter off
 * ("at rest") if it rules out too few records, and on ("awake") only if the filters read enough payloads. This state
 * may outlive a scan, since it changes no result.
 *
 * A format is never approved if its schema could hide the wanted text, as an enum does. The same goes for the schemas
 * of keys, in which only `search` looks. With `validate: "all"`, the kernel rules out only valid records. It can't
 * validate Avro or Protobuf for that if an expression or a pattern could fault, or if a path may lead into an `Any`.
 * With `candidates`, it rules out a record whose first bytes fit the codec, and validates a datum without a prefix.
 *
 * The prefilter may search only for what a match requires. Negations are unsafe, and so is a plain search for a
 * number's digits, or for `"op":"u"`, which a space would break. Escapes can hide a string too.
 */
import type { Kernel, Prefilter, SchemaValidator } from '../../../../core/kernel.js';
import { SoughtText } from '../../text/sought-text.js';
import type { FamilySchema } from '../deps.js';
import type { Walk } from '../payload-values.js';
import { COUNT_MASK, type ProgramRecord } from '../record.js';
import { isBareDatum, type PayloadFormat } from './payload-format.js';
import type { FilterProbes } from './filter-probes.js';
import {
  type ApprovedFormat,
  clauseImage,
  KEY_PREFIX_BYTES_MAX,
  PREFIX_BYTES_MAX,
  type PrefilterHead,
  prefilterImage,
} from './image.js';
import { joinClauses } from './clauses.js';
import { FORMATS_MAX, KEY_PREFIXES_MAX, PROBES_MAX } from './limits.js';
import { holdsSome, type Probe } from './probes.js';

/** Records before the first review, so that a short scan pays nothing; then between reviews while on and off. */
const FIRST_RECORDS = 64;
const AWAKE_RECORDS = 4096;
const RESTING_RECORDS = 65_536;
/**
 * A subset of a program's filters may run together only once, as when readers catch up with each other. Learning costs
 * about as much as evaluating this many records per filter, so a subset's first review waits that long.
 */
const PART_RECORDS_PER_FILTER = 256;
/** Records let through between two checks for a new payload format. After a new one, the next record is checked too. */
const LOOK_EVERY = 128;
/** A sample of payloads is complete when it reaches either limit. */
const SAMPLE_RECORDS = 24;
const SAMPLE_BYTES = 16 * 1024;

/**
 * The prefilter stays on if it rules out the share `ruledOut` of the records. It is turned on if the filters read the
 * payloads of the share `read`. Searching a payload costs a tenth of validating it, but validating is three quarters of
 * evaluating a filter, so `validate: "all"` needs higher shares.
 */
const SHARES_MIN = { candidates: { ruledOut: 0.2, read: 0.25 }, all: { ruledOut: 0.5, read: 0.9 } };

/** The payloads of one encoding or schema: first a sample of them, then the clauses that were chosen with it. */
interface Plan {
  sample: Buffer[];
  clauses?: Uint8Array[];
}

export class PassPrefilter implements Prefilter {
  image: Uint8Array | null = null;
  validator: SchemaValidator | undefined;
  /** True if the records that it rules out were validated. */
  readonly validates: boolean;
  private readonly filters: readonly FilterProbes[];
  private readonly record: ProgramRecord;
  private readonly kernel: Kernel;
  private readonly approved = new Map<string, ApprovedFormat>();
  private readonly keyPrefixes = new Map<string, Uint8Array>();
  private plans = new WeakMap<object, Plan>();
  private head: PrefilterHead | undefined;
  private isAwake = false;
  /** Since the last review. */
  private records = 0;
  private ruledOut = 0;
  private readsBefore: number;
  private reviewAt: number;
  private untilLook = 0;

  /** `isWhole` is true if these are all filters of their program. */
  constructor(filters: readonly FilterProbes[], record: ProgramRecord, kernel: Kernel, isWhole: boolean) {
    this.reviewAt = isWhole ? FIRST_RECORDS : PART_RECORDS_PER_FILTER * filters.length;
    this.filters = filters;
    this.record = record;
    this.kernel = kernel;
    this.validates = filters.some(({ validates }) => validates);
    this.readsBefore = record.payloadReads;
  }

  /** Counts records that the pass is done with. */
  passed(records: number, ruledOut: number): void {
    this.ruledOut += ruledOut;
    if ((this.records += records) >= this.reviewAt) this.review();
  }

  /**
   * True if the pass may skip records without calling `letThrough` for each. Not while the prefilter is on, because it
   * learns from them. Nor if it doesn't validate: the record at which it turns on then affects the `unvalidated` count.
   */
  get isIdle(): boolean {
    return this.validates && !this.isAwake;
  }

  /** Call it for a current record that wasn't ruled out. */
  letThrough(): void {
    if (this.isAwake && --this.untilLook < 0) this.untilLook = this.look() ? 0 : LOOK_EVERY;
    this.passed(1, 0);
  }

  private review(): void {
    const { ruledOut, read } = SHARES_MIN[this.validates ? 'all' : 'candidates'];
    const reads = (this.record.payloadReads - this.readsBefore) & COUNT_MASK;
    this.isAwake = this.isAwake ? this.ruledOut >= ruledOut * this.records : reads >= read * this.records;
    this.reviewAt = this.isAwake ? AWAKE_RECORDS : RESTING_RECORDS;
    this.records = this.ruledOut = 0;
    this.readsBefore = this.record.payloadReads;
    if (this.isAwake) return;
    this.image = null;
    this.validator = undefined;
    this.approved.clear();
    this.keyPrefixes.clear();
    this.plans = new WeakMap();
  }

  /** Learns from the current record. Returns true if it wants to see the next one too. */
  private look(): boolean {
    const { record, approved } = this;
    const { bytes, payloadStart, payloadEnd } = record;
    this.lookAtKey();
    const formats = this.formats();
    const names = formats && this.names();
    if (!names || approved.size === FORMATS_MAX) return false;
    const [{ encoding, schema, datumStart }] = formats as [PayloadFormat];
    const prefix = bytes.slice(payloadStart, datumStart);
    const key = `${names.join()} ${prefix.join()}`;
    if (approved.has(key) || prefix.length > PREFIX_BYTES_MAX) return false;
    const choices = this.filters.map((filter, at) => filter.clausesIn(formats[at]!));
    if (choices.some((clauses) => clauses.length === 0)) return false;
    const validates = this.validates || isBareDatum(formats[0]!, payloadStart);
    const walk = validates && schema !== undefined ? this.validatingWalk(schema) : undefined;
    if (validates && encoding !== 'json' && walk === undefined) return false;
    const plan = this.plans.getOrInsertComputed(schema ?? this, () => ({ sample: [] }));
    if (plan.clauses === undefined) {
      plan.sample.push(Buffer.from(bytes.subarray(payloadStart, Math.min(payloadEnd, payloadStart + SAMPLE_BYTES))));
      const sampled = plan.sample.reduce((sum, { length }) => sum + length, 0);
      if (plan.sample.length < SAMPLE_RECORDS && sampled < SAMPLE_BYTES) return true;
      plan.clauses = chooseClauses(choices, formats[0]!, plan.sample);
      plan.sample = [];
    }
    if (plan.clauses.length === 0) return false;
    const allows = formats[0]!.allows.map((_, byte) => formats.every((format) => format.allows[byte]));
    approved.set(key, { names, prefix, allows, clauses: plan.clauses, encoding, schema: walk?.schema });
    this.validator ??= walk?.walker.validator;
    this.writeImage();
    return true;
  }

  /** Approves the current key's prefix for a raw search. Not with `validate: "all"`: the kernel validates no keys. */
  private lookAtKey(): void {
    const { keyPrefixes } = this;
    if (this.validates || keyPrefixes.size === KEY_PREFIXES_MAX) return;
    const prefixes = this.filters.filter(({ searches }) => searches.length > 0).map((one) => one.plainKeyPrefix());
    const [prefix] = prefixes;
    if (prefix === undefined || prefixes.includes(undefined) || prefix.length > KEY_PREFIX_BYTES_MAX) return;
    if (keyPrefixes.has(prefix.join())) return;
    keyPrefixes.set(prefix.join(), prefix);
    if (this.approved.size > 0) this.writeImage();
  }

  private writeImage(): void {
    this.head ??= headOf(this.filters, this.validates);
    this.image = prefilterImage(this.head, [...this.approved.values()], [...this.keyPrefixes.values()]);
  }

  /**
   * Returns the walk (traversal of a payload) with which the kernel can validate this schema for all filters. The
   * kernel holds only one walker's tables, so the first walker with a complete sample is used until the prefilter is
   * off.
   */
  private validatingWalk(schema: FamilySchema): Walk | undefined {
    const [walk, ...others] = this.filters.map((filter) => filter.validatingWalk(schema));
    if (walk?.walker.validator === undefined || others.some((other) => other !== walk)) return undefined;
    return this.validator === undefined || this.validator === walk.walker.validator ? walk : undefined;
  }

  /** Returns the record's payload format for each filter, or null unless all read it in the same way. */
  private formats(): PayloadFormat[] | null {
    const formats = this.filters.map((filter) => filter.format());
    const [first] = formats;
    const isSame = (other: PayloadFormat | null): other is PayloadFormat =>
      other !== null &&
      other.encoding === first!.encoding &&
      other.schema === first!.schema &&
      other.datumStart === first!.datumStart;
    return first && formats.every(isSame) ? formats : null;
  }

  /** Returns the headers that name the record's codec or schema, as the kernel reads them. Null if it can't. */
  private names(): Uint8Array | null {
    const { exports, readBuffer, buffer } = this.kernel;
    const { bytes, headersStart, headersEnd } = this.record;
    const length =
      bytes === readBuffer
        ? exports.readNames(readBuffer.byteOffset + headersStart, readBuffer.byteOffset + headersEnd, 0)
        : -1;
    return length < 0 ? null : new Uint8Array(buffer, exports.NAMES_AT.value, length).slice();
  }
}

/** Joins the rarest clause of every filter into the first clause, and their next rarest into the second. */
function chooseClauses(
  choices: readonly Probe[][][],
  { encoding }: PayloadFormat,
  sample: readonly Buffer[],
): Uint8Array[] {
  const ranked = choices.map((clauses) => {
    if (clauses.length === 1) return clauses;
    const hits = new Map(
      clauses.map((clause) => [clause, sample.filter((one) => holdsSome(clause, encoding, one)).length]),
    );
    return clauses.toSorted((one, other) => hits.get(one)! - hits.get(other)! || one.length - other.length);
  });
  const clauses = joinClauses(ranked).map(distinct);
  return clauses
    .filter((clause) => clause.length <= PROBES_MAX)
    .map((clause) => clauseImage(clause, encoding, Buffer.concat(sample)));
}

function distinct(probes: readonly Probe[]): Probe[] {
  return [...new Map(probes.map((probe) => [JSON.stringify(probe), probe])).values()];
}

function headOf(filters: readonly FilterProbes[], validates: boolean): PrefilterHead {
  const leastOf = (member: 'depthMax' | 'payloadBytesMax' | 'headerBytesMax'): number =>
    Math.min(...filters.map((filter) => filter[member]));
  const searches = filters.flatMap((filter) => filter.searches);
  const numbers = searches.filter((search) => SoughtText.of(search).mayBeInNumber);
  const inHeaders = distinct(filters.flatMap((filter) => filter.inHeaders));
  return {
    depthMax: validates ? leastOf('depthMax') : 0,
    payloadBytesMax: leastOf('payloadBytesMax'),
    headerBytesMax: leastOf('headerBytesMax'),
    headerClause: searches.length === 0 ? undefined : clauseImage(inHeaders, 'json', new Uint8Array(0)),
    numberLengthMin: numbers
      .flatMap(({ texts }) => texts)
      .reduce((least, { length }) => Math.min(least, length), 2 ** 30),
  };
}
