/**
 * Watches one partition for schema drift, for all filters that decode it in the same way. Each check (a *look*)
 * compares new records with a sample that has the newest records and ever fewer of the earlier ones. The first sample
 * is read from the log alone, so a restart or another replica finds the same drift.
 *
 * Invariant: a drift stays until newer records have the field again, even if retention has deleted the old ones.
 */
import { asRefusal, Refusal } from '../../core/error-codes.js';
import {
  DRIFT_BISECTIONS_MAX,
  DRIFT_QUIET_MS,
  DRIFT_SAMPLE_BYTES_MAX,
  DRIFT_SAMPLE_RECORDS,
  DRIFT_WINDOW_BYTES,
  DRIFT_WINDOW_RECORDS,
} from '../../core/limits/drift-limits.js';
import type { Drift, DriftReply, DriftTask, SampledRecord } from '../tasks/drift/drift-task.js';
import type { Range } from '../../connectors/remote/remote-log.js';

export interface FoundDrift extends Drift {
  readonly fieldKey: string;
  /** The name of the only tenant whose view it concerns. Absent if it concerns all filters with the field. */
  readonly tenant?: string | undefined;
  readonly partition: number;
  /** When this replica first saw the drift, or its first record's timestamp if it began before the watch did. */
  readonly arrivedAtMs: number;
}

/** One field can have a drift for all filters, and one for each tenant. */
export function driftKey(fieldKey: string, tenant?: string): string {
  return tenant === undefined ? fieldKey : `${fieldKey} ${tenant}`;
}

/** What one look needs. */
export interface Look {
  readonly range: Range;
  /** The keys of the fields that `compare` checks, in the order of its verdicts. */
  readonly keys: readonly string[];
  readonly unixMs: number;
  read(from: number): Promise<DriftTask['chunks'][number]>;
  compare(terms: Pick<DriftTask, 'sample' | 'chunks' | 'wasSteady'>): Promise<DriftReply>;
}

/** A first sample also reads at these fractions of the log before its end: 1 is the log's start, 1/2 its middle. */
const EARLIER_SHARES = [1, 1 / 2, 1 / 16];

export class PartitionWatch {
  readonly partition: number;
  /** By {@link driftKey}. */
  drifts: ReadonlyMap<string, FoundDrift> = new Map();
  /** The sequence number of the partition's last look. Partitions with lower numbers go first. */
  turn = 0;
  /** True if the last look found only records that are too large for a sample. */
  isBlind = false;
  #next = 0;
  #keys: readonly string[] = [];
  /** Where the log ended at the first look for these keys. */
  #firstEnd = 0;
  /** The offset of the sample's oldest record. */
  #oldest = Infinity;
  /** By {@link driftKey}: the fields that had no drift at the last look. */
  #fitting = new Set<string>();
  /** By {@link driftKey}, for stored drifts only: since when, and from which offset, no look has found the new form. */
  readonly #quiet = new Map<string, { readonly sinceMs: number; readonly offset: number }>();

  constructor(partition: number) {
    this.partition = partition;
  }

  isDue({ start, end }: Range, keys: readonly string[]): boolean {
    return start < end && (end !== this.#next || keys !== this.#keys);
  }

  /**
   * Returns the offset from which the old format is back, once that has lasted for `DRIFT_QUIET_MS`. The sample must
   * reach back before the drift's `firstOffset`. Otherwise it has only the new format, which would then look normal.
   */
  returnOffset(key: string, firstOffset: number, nowMs: number): number | undefined {
    if (!this.#quiet.has(key) && this.#fitting.has(key) && this.#oldest < firstOffset)
      this.#quiet.set(key, { sinceMs: nowMs, offset: this.#next });
    const quiet = this.#quiet.get(key);
    const isOver = quiet !== undefined && quiet.offset > firstOffset && nowMs - quiet.sinceMs >= DRIFT_QUIET_MS;
    if (quiet !== undefined && quiet.offset <= firstOffset) this.#quiet.delete(key);
    return isOver ? quiet.offset : undefined;
  }

  /** Checks the partition's new records against the sample `kept`. Returns the sample for the next look. */
  async look(look: Look, kept: readonly SampledRecord[] = []): Promise<readonly SampledRecord[]> {
    const { range, keys } = look;
    // A new leader may have truncated the log.
    let sample: readonly SampledRecord[] = kept.filter(({ offset }) => offset < range.end);
    const isFirst = sample.length === 0;
    if (keys !== this.#keys) this.#firstEnd = range.end;
    const newest = Math.max(
      range.start,
      range.end - lookbackOffsets(sample),
      isFirst && !this.isBlind ? 0 : this.#next,
    );
    const chunks = [];
    for (const share of isFirst ? EARLIER_SHARES : []) {
      const from = Math.floor(range.end - share * (range.end - range.start));
      // Ignore a failure: old records may be in slow tiered storage.
      const chunk = from < newest ? await look.read(from).catch(asRefusal) : undefined;
      if (chunk !== undefined && !(chunk instanceof Refusal)) chunks.push(chunk);
    }
    if (newest < range.end) chunks.push(await look.read(newest));
    const compare = async (some: DriftTask['chunks'], wasSteady: boolean): Promise<DriftReply> => {
      const reply = await look.compare({ sample, chunks: some, wasSteady });
      this.#note(look, reply.verdicts);
      sample = this.#thinned([...sample, ...reply.added].sort((a, b) => a.offset - b.offset));
      return reply;
    };
    const known = this.drifts;
    const { next = range.end, isBlind } = await compare(chunks, !isFirst && keys === this.#keys && known.size === 0);
    this.#next = next;
    if (chunks.length > 0) this.isBlind = isBlind;
    this.#keys = keys;
    for (const tried = new Set<number>(); tried.size < DRIFT_BISECTIONS_MAX;) {
      const from = [...this.drifts]
        .flatMap(([key, drift]) => (known.has(key) ? [] : middleBefore(drift, sample)))
        .find((offset) => offset >= range.start && !tried.has(offset));
      if (from === undefined) break;
      tried.add(from);
      await compare([await look.read(from)], false);
    }
    this.#oldest = sample[0]?.offset ?? Infinity;
    return sample;
  }

  #note({ keys, unixMs }: Look, verdicts: DriftReply['verdicts']): void {
    const drifts = new Map([...this.drifts].filter(([, { fieldKey }]) => keys.includes(fieldKey)));
    this.#fitting = new Set();
    for (const [at, fieldKey] of keys.entries()) {
      for (const { tenant, verdict } of verdicts[at]!) {
        const key = driftKey(fieldKey, tenant);
        if (verdict === 'fits') {
          drifts.delete(key);
          this.#fitting.add(key);
        }
        if (typeof verdict !== 'object') continue;
        this.#quiet.delete(key);
        const known = drifts.get(key);
        // Thinning the sample must not make the change seem later.
        const { offsetBefore, offset, timeMs } = known && known.offset < verdict.offset ? known : verdict;
        const arrivedAtMs = Math.min(known?.arrivedAtMs ?? unixMs, (offset < this.#firstEnd && timeMs) || unixMs);
        const { partition } = this;
        drifts.set(key, { ...verdict, fieldKey, tenant, offsetBefore, offset, timeMs, partition, arrivedAtMs });
      }
    }
    this.drifts = drifts;
  }

  /** Drops every second record, but not among the oldest, the newest, and those around a change. */
  #thinned(sample: readonly SampledRecord[]): readonly SampledRecord[] {
    const { length } = sample;
    const isLarge = length > DRIFT_SAMPLE_RECORDS.max || bytesOf(sample) > DRIFT_SAMPLE_BYTES_MAX;
    if (!isLarge || length <= DRIFT_SAMPLE_RECORDS.min) return sample;
    const [drift] = this.drifts.values();
    const reach = Math.floor(length / 8);
    const marks = [0, length - 1 - reach, drift ? sample.findIndex(({ offset }) => offset >= drift.offset) : 0];
    return this.#thinned(sample.filter((_, at) => at % 2 === 0 || marks.some((mark) => Math.abs(at - mark) <= reach)));
  }
}

/** How many offsets before the end a look begins. Fewer for large records, so that one fetch reaches the end. */
function lookbackOffsets(sample: readonly SampledRecord[]): number {
  const fitting = sample.length === 0 ? Infinity : Math.ceil((DRIFT_WINDOW_BYTES * sample.length) / bytesOf(sample));
  return Math.min(Math.max(fitting, DRIFT_SAMPLE_RECORDS.min / 2), DRIFT_WINDOW_RECORDS);
}

/** Bisects for where a drift began: returns an offset in the middle of the sample's widest gap there, if any. */
function middleBefore({ offsetBefore, offset }: Drift, sample: readonly SampledRecord[]): number[] {
  const offsets = sample.map((one) => one.offset).filter((one) => offsetBefore <= one && one <= offset);
  const gaps = offsets.slice(1).map((end, at) => ({ start: offsets[at]! + 1, length: end - offsets[at]! - 1 }));
  const [{ start = 0, length = 0 } = {}] = gaps.sort((a, b) => b.length - a.length);
  return length > 0 ? [start + Math.max(Math.floor((length - DRIFT_WINDOW_RECORDS) / 2), 0)] : [];
}

export function bytesOf(sample: readonly SampledRecord[]): number {
  return sample.reduce((sum, { frame }) => sum + frame.length, 0);
}
