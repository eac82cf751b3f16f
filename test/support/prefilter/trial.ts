/**
 * Compares scans and fetch passes with the oracle, on random filters and logs.
 *
 * With `all`, everything must be as the oracle says. With `candidates`, the same records must be delivered, and only
 * the payload's faults and mismatches may go uncounted. Which faults stop a filter, or are dropped, may depend on
 * nothing but that filter and the log.
 */
import { isDeepStrictEqual } from 'node:util';
import type { PayloadCodec } from '../../../src/core/codecs.js';
import { Refusal } from '../../../src/core/error-codes.js';
import { FAULT, NO_REASON, type Outcome, REASON_NAMES } from '../../../src/core/record/verdict.js';
import { reasonOf, REJECTED, SELECTED, verdictOf } from '../../../src/core/record/verdict.js';
import type { LoweredFilter, Predicate } from '../../../src/engine/filter/ir.js';
import { policyFor } from '../../../src/engine/scan/fault-policy.js';
import { newKernel } from '../kernel.js';
import { Seeded } from '../random/seeded.js';
import { WIDE_BOUNDS } from '../scan/scan-harness.js';
import { randomTheme } from './documents.js';
import { randomFilter } from './filters.js';
import { randomLog } from './logs.js';
import { base64Of, countLeftOut, type FilterEntry, type LogRecord, noResult, type PassResult } from './passes.js';
import { PAYLOAD_BYTES_MAX, segmentOf, TrialWorker } from './passes.js';

/** Sums over the filters of all trials. */
export interface Spread {
  examined: number;
  delivered: number;
  leftOut: number;
  stops: number;
  /** With `candidates`. */
  ruledOut: number;
}

/** Returns the oracle's outcome of one node of a filter. */
type JudgePart = (part: Predicate, record: LogRecord) => Outcome;

const kernel = newKernel();

/**
 * Runs one trial for each seed from `firstSeed` on, until `isEnough`. Throws an `Error` that names the seed, the filter
 * and a record.
 */
export function runPrefilterTrials(
  codec: PayloadCodec,
  firstSeed: number,
  isEnough: (spread: Spread) => boolean,
): Spread {
  const spread = { examined: 0, delivered: 0, leftOut: 0, stops: 0, ruledOut: 0 };
  for (let seed = firstSeed; !isEnough(spread); seed++) runTrial(codec, seed, spread);
  return spread;
}

function runTrial(codec: PayloadCodec, seed: number, spread: Spread): void {
  const random = new Seeded(seed);
  const theme = randomTheme(random);
  const log = randomLog(random, theme, codec);
  const { world, format, records } = log;
  const segment = segmentOf(format, records, random.pick([7, 100, 400]));
  const sifting = new TrialWorker(world, kernel);
  const plain = new TrialWorker(world, undefined);
  const filters: FilterEntry[] = [];
  for (const count = random.pick([1, 2, 3, 8]); filters.length < count;) {
    const filter = randomFilter(random, theme, codec, log);
    if (isAccepted(plain, filter)) filters.push(filter);
  }
  const judgedWith = (maxPayloadBytes: number): Judged[] =>
    filters.map((one) => {
      const limits = { maxPayloadBytes };
      const judgePart: JudgePart = (part, record) => plain.judge(one, format, [record], limits, part)[1][0]!;
      return new Judged(...plain.judge(one, format, records, limits), records, maxPayloadBytes, judgePart);
    });
  const scanned = judgedWith(PAYLOAD_BYTES_MAX);
  const firstFast = new Map<Judged, PassResult>();

  /** Runs the filters with these indexes in one pass, each with its `validate`. */
  const check = (worker: TrialWorker, way: 'scan' | 'fetch', pass: readonly (readonly [number, string])[]) => {
    const entries = pass.map(([index, validate]) => ({ ...filters[index], validate }));
    const bounds = { ...WIDE_BOUNDS, recordsMax: random.pick([37, 300, 4096]) };
    return worker[way](entries, segment, bounds).map((result, at) => {
      const [index, validate] = pass[at]!;
      const isFast = validate === 'candidates';
      const judged = scanned[index]!;
      if (isFast && !firstFast.has(judged)) firstFast.set(judged, result);
      const problem = isFast ? judged.flawOfFast(result, firstFast.get(judged)!) : judged.flawOf(result);
      if (problem === undefined) return result;
      const where = `${way} of ${format} ${worker === plain ? 'without' : 'with'} the kernel`;
      const others = entries.length > 1 ? `\nall filters: ${JSON.stringify(entries)}` : '';
      const schemas = Object.keys(world).join(' and ') || 'none';
      throw new Error(
        `${codec}, seed ${seed}, ${where}, schemas: ${schemas}\n${JSON.stringify(entries[at])}\n${problem}${others}`,
      );
    });
  };

  const ways = format === 'kafka' ? (['scan', 'fetch'] as const) : (['scan'] as const);
  const together = (validate: () => string) => filters.map((_, index) => [index, validate()] as const);
  for (const index of filters.keys()) {
    const [exact] = check(sifting, random.pick(ways), [[index, 'all']]);
    const [fast] = check(sifting, random.pick(ways), [[index, 'candidates']]);
    spread.examined += fast!.examined;
    spread.ruledOut += fast!.unvalidated;
    spread.delivered += exact!.delivered.length;
    spread.leftOut += Object.values(exact!.leftOut).reduce((sum, count) => sum + count, 0);
    if (fast!.fault !== undefined) spread.stops += 1;
  }
  for (const way of ways) {
    check(
      sifting,
      way,
      together(() => 'candidates'),
    );
    if (filters.length > 1)
      check(
        sifting,
        way,
        together(() => random.pick(['all', 'all', 'candidates'])),
      );
  }
  // Without the kernel a pass is slow, and it has only the faults to add.
  const faulting = together(() => 'candidates').filter(([index]) => scanned[index]!.hasFaults);
  if (faulting.length > 0) check(plain, random.pick(ways), faulting);
}

function isAccepted(worker: TrialWorker, filter: FilterEntry): boolean {
  try {
    worker.compiled([filter]);
    return true;
  } catch (thrown) {
    if (thrown instanceof Refusal) return false;
    throw thrown;
  }
}

/** The oracle's outcomes for one filter, and what follows from them. */
class Judged {
  readonly hasFaults: boolean;
  /** The first offset at which the filter stops with `all`, or the length of the log. */
  private readonly firstStop: number;
  private readonly filter: LoweredFilter;
  private readonly outcomes: readonly Outcome[];
  private readonly records: readonly LogRecord[];
  private readonly payloadBytesMax: number;
  private readonly judgePart: JudgePart;

  constructor(
    filter: LoweredFilter,
    outcomes: readonly Outcome[],
    records: readonly LogRecord[],
    payloadBytesMax: number,
    judgePart: JudgePart,
  ) {
    this.filter = filter;
    this.outcomes = outcomes;
    this.records = records;
    this.payloadBytesMax = payloadBytesMax;
    this.judgePart = judgePart;
    this.hasFaults = outcomes.some((outcome) => verdictOf(outcome) === FAULT);
    this.firstStop = [...records.keys()].find((offset) => this.policyAt(offset) === 'stop') ?? records.length;
  }

  /** Says how a result of `all` differs from the oracle's. */
  flawOf(result: PassResult): string | undefined {
    const wanted = this.resultUpTo(this.firstStop);
    return this.firstDifference(result, wanted) ?? differing(result, wanted);
  }

  /** The same for `candidates`. `other` is the same filter's result in another pass. */
  flawOfFast(result: PassResult, other: PassResult): string | undefined {
    const stop = other.fault;
    if (!isDeepStrictEqual(result.fault, stop)) {
      const offset = Math.min(result.fault?.offset ?? Infinity, stop?.offset ?? Infinity);
      return `stops at ${JSON.stringify(result.fault)}, but otherwise at ${JSON.stringify(stop)}: ${this.shown(offset)}`;
    }
    if (result.dropped !== other.dropped) return `drops ${result.dropped} faults, but otherwise ${other.dropped}`;
    const end = stop?.offset ?? this.records.length;
    if (stop !== undefined && this.policyAt(end) !== 'stop') return `stops at ${this.shown(end)}`;
    for (let offset = this.firstStop; offset < end; offset++) {
      if (this.policyAt(offset) === 'stop' && this.isEvident(offset)) return `goes past ${this.shown(offset)}`;
    }
    const wanted = this.resultUpTo(end);
    const difference = this.firstDifference(result, wanted);
    if (difference !== undefined) return difference;
    // The result may lack those of the oracle's reasons that aren't evident, if it says that it didn't validate.
    const least = noResult();
    for (let offset = 0; offset < end; offset++) if (this.isEvident(offset)) countLeftOut(least, this.reasonAt(offset));
    let unseen = 0;
    for (const reason of Object.keys({ ...wanted.leftOut, ...result.leftOut })) {
      const [low = 0, count = 0, high = 0] = [least, result, wanted].map(({ leftOut }) => leftOut[reason]);
      unseen += count < Math.min(low, high) || count > high ? Infinity : high - count;
    }
    if (unseen > result.unvalidated) return `leaves out other records: ${differing(result, wanted)}`;
    const open = { leftOut: {}, dropped: 0, unvalidated: 0 };
    return differing({ ...result, ...open }, { ...wanted, ...open });
  }

  /** True if the record's reason shows without decoding its payload or key, or if a packed value may hide a match. */
  private isEvident(offset: number): boolean {
    const { payload, key, hasBrokenHeaders = false, isDisguised = false } = this.records[offset]!;
    const reason = this.reasonAt(offset);
    if (reason === 'malformed') return isDisguised || (hasBrokenHeaders && this.filter.heedsHeaders);
    if (reason === 'too_large') return (payload?.length ?? 0) > this.payloadBytesMax;
    if (reason === 'unknown_schema') return key === undefined;
    if (reason === 'packed') return this.mayMatch(this.filter.root, this.records[offset]!);
    return reason !== 'too_deep' && reason !== 'type_mismatch';
  }

  /**
   * False if the record can't match, whatever its packed values hold. The oracle still calls such a record packed if the
   * condition that rules it out is unknown, as with a missing field or one of another type.
   */
  private mayMatch(node: Predicate, record: LogRecord): boolean {
    if (node.node === 'all') return node.children.every((child) => this.mayMatch(child, record));
    if (node.node === 'any') return node.children.some((child) => this.mayMatch(child, record));
    const outcome = this.judgePart(node, record);
    return verdictOf(outcome) !== REJECTED || !['none', 'type_mismatch'].includes(REASON_NAMES[reasonOf(outcome)]);
  }

  /** What the filter gives if it stops at `end`, and drops every fault before that which it doesn't pass. */
  private resultUpTo(end: number): PassResult {
    const result = { ...noResult(), examined: end };
    for (const [offset, outcome] of this.outcomes.slice(0, end).entries()) {
      const policy = this.policyAt(offset);
      if (verdictOf(outcome) === SELECTED || policy === 'pass')
        result.delivered.push([offset, base64Of(this.records[offset]!.payload)]);
      else if (reasonOf(outcome) !== NO_REASON) countLeftOut(result, this.reasonAt(offset));
      if (policy !== undefined) result[policy === 'pass' ? 'unevaluated' : 'dropped'] += 1;
    }
    return end < this.records.length ? { ...result, fault: { offset: end, reason: this.reasonAt(end) } } : result;
  }

  private firstDifference({ delivered }: PassResult, { delivered: wanted }: PassResult): string | undefined {
    for (let at = 0; at < Math.max(delivered.length, wanted.length); at++) {
      const [given = Infinity, payload] = delivered[at] ?? [];
      const [offset = Infinity, original] = wanted[at] ?? [];
      if (given !== offset) return `${given > offset ? 'loses' : 'invents'} ${this.shown(Math.min(given, offset))}`;
      if (payload !== original) return `delivers other bytes for ${this.shown(offset)}`;
    }
    return undefined;
  }

  private policyAt(offset: number): string | undefined {
    const outcome = this.outcomes[offset]!;
    return verdictOf(outcome) === FAULT ? policyFor(this.filter, reasonOf(outcome)) : undefined;
  }

  private reasonAt(offset: number): string {
    return REASON_NAMES[reasonOf(this.outcomes[offset]!)];
  }

  private shown(offset: number): string {
    const record = JSON.stringify(this.records[offset], function (this: Record<string, unknown>, name, value: unknown) {
      return this[name] instanceof Uint8Array ? Buffer.from(this[name]).toString('latin1') : value;
    });
    return `offset ${offset} (reason: ${this.reasonAt(offset)}) ${record}`;
  }
}

function differing(result: PassResult, wanted: PassResult): string | undefined {
  const [given, expected] = [result, wanted].map((counts) => ({ ...counts, delivered: undefined }));
  return isDeepStrictEqual(given, expected) ? undefined : `${JSON.stringify(given)}, not ${JSON.stringify(expected)}`;
}
