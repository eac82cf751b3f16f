/**
 * Wraps the program of a scan that belongs to a search (`search/`). It rejects the records outside the search's times,
 * offsets or key, inverts the verdicts on the others if asked to, and tracks the timestamps of all records. It does so
 * per run: the lowest and highest time of up to RUN_RECORDS consecutive records. Other scans don't use this wrapper.
 */
import { Histogram } from '../../core/histogram.js';
import type { FrameTable, Prefilter } from '../../core/kernel.js';
import { FAULT, type Outcome, REJECTED, SELECTED, TOO_LARGE, verdictOf } from '../../core/record/verdict.js';
import { latenessOf, type TimeOrder } from '../../core/time-order.js';
import type { Program } from '../filter/compiled/program.js';
import type { LogEntry } from '../filter/compiled/record.js';
import type { FrameFormat } from '../segment/formats.js';
import type { CompiledFilterEntry } from './compile/compile.js';
import { policyFor } from './fault-policy.js';
import { KeyCollector, KeyTest, OffsetMask } from './latest.js';
import { readLineTimestamp } from './lines/line-time.js';
import type { SearchSpec } from './plan/spec.js';
import { type ExaminedTimes, RUN_RECORDS } from './task.js';

type TimeRun = ExaminedTimes['runs'][number];

export class SearchProgram implements Program {
  readonly count = 1;
  /** Always `[0]`, the index of the only filter. */
  readonly candidates = new Int32Array(1);
  readonly #program: Program;
  readonly #isInverted: boolean;
  readonly #readsOnlyTimes: boolean;
  readonly #sinceUs: number;
  readonly #untilUs: number;
  readonly #timePath: SearchSpec['timePath'];
  readonly #histogram: Histogram | undefined;
  readonly #keys: KeyCollector | undefined;
  readonly #key: KeyTest | undefined;
  readonly #mask: OffsetMask | undefined;
  /** True if a rejected record at or after `sinceUs` only has to update its run, so rows can be counted in bulk. */
  readonly #needsOnlyRuns: boolean;
  readonly #order: TimeOrder = { lowestUs: Infinity, highestUs: 0, lateUs: 0, lastOlder: -1, isBrokerTime: false };
  #outside = 0;
  /** How many records of the last `select` (0 or 1) or `skipRejected` were passed on to the filter. */
  #judged = 0;
  readonly #runs: TimeRun[] = [];
  /** The current record. It is noted only once the scan is past it, because a record that stops a page isn't counted. */
  readonly #record = { offset: Infinity, timeUs: 0, matched: 0, isCandidate: false };
  /** The current line's time, from `#timePath`. The runs ignore it, so that lines stay in the order of their offsets. */
  #lineUs = 0;

  constructor(program: Program, spec: SearchSpec, format: FrameFormat) {
    const { isInverted, bucketUs, sinceUs = 0, untilUs = Infinity, readsOnlyTimes, readsOnlyKeys, onlyOffsets } = spec;
    this.#program = program;
    this.#isInverted = isInverted;
    this.#readsOnlyTimes = readsOnlyTimes === true;
    this.#sinceUs = sinceUs;
    this.#untilUs = untilUs;
    this.#timePath = spec.timePath;
    this.#order.isBrokerTime = format === 'iggy';
    this.#histogram = bucketUs === undefined ? undefined : new Histogram(bucketUs);
    this.#keys = readsOnlyKeys === true ? new KeyCollector(format) : undefined;
    this.#key = spec.onlyKey === undefined ? undefined : new KeyTest(spec.onlyKey, format);
    this.#mask = onlyOffsets && new OffsetMask(onlyOffsets);
    this.#needsOnlyRuns =
      bucketUs === undefined && untilUs === Infinity && !this.#readsOnlyTimes && onlyOffsets === undefined;
  }

  /** Returns the filter with policies that stop at no record. */
  entry(entry: CompiledFilterEntry): CompiledFilterEntry {
    const faultPolicy = entry.lowered.faultPolicy === 'drop' ? 'drop' : 'pass';
    const tooLargePolicy = policyFor(entry.lowered, TOO_LARGE) === 'drop' ? 'drop' : 'pass';
    return { ...entry, lowered: { ...entry.lowered, faultPolicy, tooLargePolicy, usesRegistry: false } };
  }

  get work(): number {
    return this.#program.work;
  }

  get evaluatedInSkipping(): number {
    return this.#readsOnlyTimes ? 0 : this.#program.evaluatedInSkipping;
  }

  get ruledOut(): number {
    return Math.min(this.#program.ruledOut, this.#judged);
  }

  get unvalidated(): number {
    return Math.min(this.#program.unvalidated, this.#judged);
  }

  prefilterFor(): Prefilter | null {
    return this.#program.prefilterFor(this.#needsEveryRecord || this.#readsOnlyTimes ? [] : undefined);
  }

  setActive(filter: number, isActive: boolean): void {
    this.#program.setActive(filter, isActive);
  }

  begin(
    bytes: Uint8Array,
    payloadStart: number,
    payloadEnd: number,
    headersStart: number,
    headersEnd: number,
    marks?: number,
    entry?: LogEntry,
  ): void {
    const record = this.#record;
    if (record.offset < entry!.offset) this.#countRecord();
    record.offset = entry!.offset;
    record.timeUs = entry!.timestampHigh * 2 ** 32 + entry!.timestampLow;
    if (this.#timePath !== undefined)
      this.#lineUs = readLineTimestamp(bytes.subarray(payloadStart, payloadEnd), this.#timePath);
    this.#judged = this.#isInside() ? 1 : 0;
    if (this.#judged === 0) return;
    this.#keys?.add(bytes, headersStart, headersEnd, marks ?? 0, record);
    const isOther = this.#key?.holds(bytes, headersStart, headersEnd, marks ?? 0) === false;
    if (this.#keys !== undefined || isOther || this.#mask?.has(record.offset) === false) this.#judged = 0;
    else this.#program.begin(bytes, payloadStart, payloadEnd, headersStart, headersEnd, marks, entry);
  }

  select(): number {
    if (this.#judged === 0) return 0;
    this.#record.isCandidate = this.#program.select() > 0;
    return this.#record.isCandidate || this.#isInverted ? 1 : 0;
  }

  evaluate(): Outcome {
    let outcome = this.#record.isCandidate ? this.#program.evaluate(0) : REJECTED;
    if (this.#isInverted && verdictOf(outcome) !== FAULT)
      outcome = verdictOf(outcome) === SELECTED ? REJECTED : SELECTED;
    if (verdictOf(outcome) === SELECTED) this.#record.matched = 1;
    return outcome;
  }

  skipRejected(frames: FrameTable, bytes: Uint8Array, from: number, end: number): number {
    const count = this.#rejectedRows(frames, bytes, from, end);
    this.#judged = 0;
    if (count === 0) return 0;
    if (this.#record.offset < frames.offsets[from]!) this.#countRecord();
    const outsideBefore = this.#outside;
    for (let row = from; row < from + count;) row = this.#noteRows(frames, row, from + count);
    this.#record.offset = Infinity;
    this.#judged = count - (this.#outside - outsideBefore);
    return count;
  }

  /** Call it once, at the end of the slice. The scan goes on at `nextOffset`. */
  timesBelow(nextOffset: number, work: number, isLogAppendTime: boolean): ExaminedTimes {
    this.#order.isBrokerTime ||= isLogAppendTime;
    if (this.#record.offset < nextOffset) this.#countRecord();
    return {
      runs: this.#runs,
      histogram: this.#histogram?.counts(),
      outside: this.#outside,
      work,
      order: this.#order,
      ...(this.#keys && { keys: this.#keys.finish() }),
      ...(this.#mask && { offsetsMet: this.#mask.foundCount }),
    };
  }

  /** True if it needs the bytes of records that the filter would rule out. */
  get #needsEveryRecord(): boolean {
    return this.#isInverted || this.#keys !== undefined || this.#key !== undefined || this.#timePath !== undefined;
  }

  #rejectedRows(frames: FrameTable, bytes: Uint8Array, from: number, end: number): number {
    if (this.#readsOnlyTimes) return end - from;
    return this.#needsEveryRecord ? 0 : this.#program.skipRejected(frames, bytes, from, end);
  }

  /** True if the current record is in the search's time range. A record without a timestamp counts as inside. */
  #isInside(): boolean {
    const timeUs = this.#record.timeUs + this.#lineUs;
    return !this.#readsOnlyTimes && ((timeUs >= this.#sinceUs && timeUs < this.#untilUs) || timeUs === 0);
  }

  /** Counts as many of the rejected rows `from`…`end` as fit in one run. Returns the row after them. */
  #noteRows({ offsets, timestampHigh, timestampLow }: FrameTable, from: number, end: number): number {
    const run = this.#openRun();
    const past = Math.min(end, from + RUN_RECORDS - run.records);
    let lowestUs = Infinity;
    let highestUs = 0;
    for (let row = from; row < past; row++) {
      const timeUs = timestampHigh[row]! * 2 ** 32 + timestampLow[row]!;
      if (timeUs < lowestUs) lowestUs = timeUs;
      if (timeUs > highestUs) highestUs = timeUs;
    }
    if (this.#needsOnlyRuns && lowestUs >= this.#sinceUs) {
      run.records += past - from;
      run.lowestUs = Math.min(run.lowestUs, lowestUs);
      run.highestUs = Math.max(run.highestUs, highestUs);
      return past;
    }
    for (let row = from; row < past; row++) {
      this.#record.offset = offsets[row]!;
      this.#record.timeUs = timestampHigh[row]! * 2 ** 32 + timestampLow[row]!;
      this.#countRecord();
    }
    return past;
  }

  /** Returns the last run, or a new run if the last is full. The caller must add a record to it. */
  #openRun(): TimeRun {
    const runs = this.#runs;
    if (runs.length === 0 || runs[runs.length - 1]!.records === RUN_RECORDS)
      runs.push({ records: 0, lowestUs: Infinity, highestUs: -Infinity });
    return runs[runs.length - 1]!;
  }

  /** Counts `#record`. PERF: if its time were passed as an argument, V8 would allocate a heap number in every call. */
  #countRecord(): void {
    const { timeUs, matched } = this.#record;
    this.#record.matched = 0;
    this.#mask?.pass(this.#record.offset);
    const run = this.#openRun();
    run.records += 1;
    if (timeUs < run.lowestUs) run.lowestUs = timeUs;
    if (timeUs > run.highestUs) run.highestUs = timeUs;
    if (this.#isInside()) this.#histogram?.add(timeUs + this.#lineUs, 1, matched);
    else this.#outside += 1;
    if (this.#untilUs < Infinity && timeUs > 0) this.#noteOrder();
  }

  #noteOrder(): void {
    const { offset, timeUs } = this.#record;
    const order = this.#order;
    if (timeUs >= order.highestUs) order.highestUs = timeUs;
    else order.lateUs = Math.max(order.lateUs, latenessOf(order.highestUs, timeUs, this.#untilUs));
    if (timeUs < order.lowestUs) order.lowestUs = timeUs;
    if (timeUs < this.#untilUs) order.lastOlder = offset;
  }
}
