/**
 * Applies a view's filter to a chunk of batches from its base, outside the Kafka proxy. It builds the filtered chunk,
 * finds the first match, or explains one record. It uses the same worker task as a consumer's Fetch. `pending` is the
 * part of the chunk that hasn't been evaluated yet.
 *
 * Invariant: of a record that the view doesn't deliver, the result has at most the offset and reason of a fault.
 */
import type { Clock } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import { BROKER_CHUNK_BYTES, VIEW_FAULTS_MAX } from '../../../core/limits/broker-limits.js';
import { WINDOW_WORK_MAX } from '../../../core/limits/expression-limits.js';
import { DEADLINE_MS_DEFAULT } from '../../../core/limits/limits.js';
import { REASON_NAMES } from '../../../core/record/verdict.js';
import { FetchedBatches, progressBatch } from '../../../connectors/kafka/client/fetched-batches.js';
import {
  type FetchJob,
  type FetchPassReply,
  CHECKPOINT_FETCHED_AT,
  CHECKPOINT_LAST_OFFSET,
} from '../../tasks/fetch/fetch-task.js';
import { type OwnerTerms, SECTION_CELLS, SECTION_LAST_KEPT } from '../../tasks/fetch/fetch-task.js';
import type { FateFinder, RecordFate } from '../../status/record-fate.js';
import type { ResolvedEntry } from '../../../engine/scan/plan/plan-resolved.js';
import type { LogChunk, RecordFault } from '../../../engine/source/log-chunk.js';
import type { FetchedSchemas, MetSchemas } from '../../../server/run/fetched-schemas.js';
import type { FirstMatch, MatchFinder } from '../../status/match-cursor.js';
import { sharedCopyOf } from '../../../core/copy-bytes.js';
import type { CostlyRecords } from '../passes/costly-records.js';
import { type PlannedFilter, PlannedFilters } from '../passes/planned-filters.js';
import { PendingBatches } from '../passes/pending-batches.js';

export interface ViewFilterDeps {
  readonly clock: Clock;
  readonly fetched: FetchedSchemas | undefined;
  readonly costly: CostlyRecords;
  /** Waits for a worker. Throws the job's refusal. */
  runPass(job: FetchJob, signal: AbortSignal): Promise<FetchPassReply>;
}

/** Kafka's value for a leader epoch or a time that isn't known. */
const NONE = -1;

export class ViewFilter implements MatchFinder, FateFinder {
  readonly #entry: ResolvedEntry;
  readonly #base: string;
  readonly #deps: ViewFilterDeps;
  #planned: PlannedFilter | undefined;

  constructor(entry: ResolvedEntry, base: string, deps: ViewFilterDeps) {
    this.#entry = entry;
    this.#base = base;
    this.#deps = deps;
  }

  /** Filters `stored` from the offset `from` on, and may stop early. Throws if the very first batch is damaged. */
  async apply(stored: LogChunk, partition: number, from: number, signal: AbortSignal): Promise<LogChunk> {
    if (stored.bytes.length === 0) return stored;
    const firstOffset = Math.max(from, stored.logStart);
    const output = new ViewBatches(stored, firstOffset);
    const topicSchemas = this.#deps.fetched?.metIn(this.#base);
    while (output.wantsMore && (output.work < WINDOW_WORK_MAX || output.pending.next === firstOffset)) {
      const ownerBytesMax = BROKER_CHUNK_BYTES - output.length;
      const workMax = output.work < WINDOW_WORK_MAX ? WINDOW_WORK_MAX - output.work : undefined;
      await this.#pass(
        output,
        partition,
        { skips: [], ownerBytesMax, isFirst: output.length === 0, listsFaults: true, workMax },
        topicSchemas,
        signal,
      );
    }
    const { next: nextOffset } = output.pending;
    if (output.damage !== undefined && nextOffset === firstOffset)
      refuse('source_corrupt', `The batch at offset ${firstOffset} of ${this.#base} can't be read (${output.damage}).`);
    const { faults, work } = output;
    return { ...stored, bytes: output.finish(), firstOffset, nextOffset, aborted: [], faults, work };
  }

  async firstMatch(
    stored: LogChunk,
    partition: number,
    from: number,
    skips: readonly number[],
    signal: AbortSignal,
  ): Promise<FirstMatch> {
    const output = new ViewBatches(stored, from);
    const topicSchemas = this.#deps.fetched?.metIn(this.#base);
    try {
      // With `ownerBytesMax: 0`, a pass stops before the first record that it would deliver.
      while (output.wantsMore)
        await this.#pass(output, partition, { skips, ownerBytesMax: 0, isFirst: false }, topicSchemas, signal);
    } catch (thrown) {
      // Plan again next time, since a missing schema may be available by then.
      this.#planned = undefined;
      throw thrown;
    }
    const { next, bytesLeft } = output.pending;
    return { next, isWaiting: bytesLeft > 0, hasLeftOut: output.leftOut !== undefined };
  }

  async fateOf(stored: LogChunk, partition: number, offset: number, signal: AbortSignal): Promise<RecordFate> {
    const output = new ViewBatches(stored, offset);
    const topicSchemas = this.#deps.fetched?.metIn(this.#base);
    const terms = { skips: [], ownerBytesMax: BROKER_CHUNK_BYTES, isFirst: true, lastOffset: offset };
    while (output.wantsMore && output.pending.next <= offset)
      await this.#pass(output, partition, terms, topicSchemas, signal);
    const isPassed = output.pending.next > offset;
    return { isDelivered: output.length > 0, stop: isPassed ? undefined : output.stop, leftOut: output.leftOut };
  }

  async #pass(
    output: ViewBatches,
    partition: number,
    owner: OwnerTerms,
    topicSchemas: MetSchemas | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, fetched, costly } = this.#deps;
    this.#planned ??= await new PlannedFilters(fetched).plan(this.#entry, clock.nowMs() + DEADLINE_MS_DEFAULT, signal);
    const { batches, at, next } = output.pending;
    const location = { filter: this.#planned, topic: this.#base, partition, pending: output.pending };
    const probe = costly.probeAt(location);
    const job: FetchJob = {
      ...this.#planned.alone,
      filters: [0],
      owner: { ...owner, probe },
      cachedBytesMax: Infinity,
      answers: topicSchemas?.answers,
      topic: this.#base,
      partition,
      records: batches.bytes.subarray(at),
      from: next,
      acquired: undefined,
      aborted: batches.aborted,
      compression: 'none',
    };
    const reply = await this.#deps.runPass(job, signal).catch((thrown: unknown) => {
      // Don't count an abort as the record's failure: the pass may still be running.
      if (!signal.aborted) costly.noteFailure(location, probe);
      throw thrown;
    });
    output.add(reply);
    await topicSchemas?.fetch(reply.end?.wanted, {
      deadlineAtMs: clock.nowMs() + DEADLINE_MS_DEFAULT,
      signals: [signal],
    });
  }
}

/** The output of the passes over one chunk so far. */
class ViewBatches {
  readonly pending: PendingBatches;
  readonly faults: RecordFault[] = [];
  length = 0;
  work = 0;
  /** The reason of the first record that was left out. */
  leftOut: string | undefined;
  readonly #parts: Uint8Array[] = [];
  #lastKept = -1;
  #end: FetchPassReply['end'] = null;

  constructor({ bytes, aborted }: LogChunk, from: number) {
    this.pending = new PendingBatches(new FetchedBatches(bytes, aborted), from);
  }

  get damage(): string | undefined {
    return this.#end?.damage ?? this.pending.damage;
  }

  get stop(): RecordFate['stop'] {
    return this.damage === undefined ? this.#end?.fault : { reason: 'source_corrupt', detail: this.damage };
  }

  get wantsMore(): boolean {
    const canContinue = this.#end === null || this.#end.wanted !== undefined;
    return (
      canContinue && this.damage === undefined && this.pending.bytesLeft > 0 && this.faults.length < VIEW_FAULTS_MAX
    );
  }

  add({ bytes, cells, starts, end, leftOut, faults = [], work = 0 }: FetchPassReply): void {
    this.work += work;
    if (leftOut.length > 0) this.leftOut ??= REASON_NAMES[leftOut[0]!];
    this.#end = end;
    if (starts[0] === starts[1]) return;
    const step = cells.subarray(starts[1]! - SECTION_CELLS);
    this.pending.pass(step[CHECKPOINT_LAST_OFFSET]!, this.pending.at + step[CHECKPOINT_FETCHED_AT]!);
    this.#lastKept = Math.max(this.#lastKept, step[SECTION_LAST_KEPT]!);
    this.#parts.push(bytes);
    this.length += bytes.length;
    for (const fault of faults) this.faults.push(fault);
  }

  /** Joins the batches, and appends a marker batch that advances the reader past the offsets after the last match. */
  finish(): LogChunk['bytes'] {
    const lastOffset = this.pending.next - 1;
    const markers = this.#lastKept < lastOffset ? [progressBatch('commit', lastOffset, NONE, NONE)] : [];
    return new Uint8Array(sharedCopyOf(Buffer.concat([...this.#parts, ...markers])));
  }
}
