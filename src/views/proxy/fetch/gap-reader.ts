/**
 * Lets one connection skip the gaps that this replica has already found for the filter (docs/contract/kafka-progress.md
 * "Gaps"). After a jump over a gap, the client advances as it does after any rejected records (progress.ts).
 *
 * Invariant: a jump is made only after the broker has answered for the client's own offset and epoch, and after the
 * client's rights and filter were checked. The only error that it replaces is that of an offset below the log's start.
 */
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { readableEnd } from '../../../connectors/kafka/client/fetch-ends.js';
import { FetchedBatches, progressBatch } from '../../../connectors/kafka/client/fetched-batches.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { NO_BYTES } from '../../../connectors/kafka/protocol/fields.js';
import { FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import { type FilteredPartition, type Gap, type Gaps, isGapValid } from '../../status/gaps.js';
import type { FetchCall } from '../exchange.js';
import type { FetchedPartition, FetchRequest, PartitionToServe } from '../fetch-messages.js';
import type { FilteringOptions } from '../fetch-options.js';
import { libraryOf, markerFor } from '../libraries.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import { noCounts } from '../passes/ready-batches.js';
import type { ReadyRecords } from '../view-logs/view-read.js';
import { type OpenRoute, viewOf } from './gate.js';
import type { FilteredSelection, Selection } from './selections.js';
import type { Warnings } from './warnings.js';

/** A partition that the broker has answered. */
export interface Chunk extends PartitionToServe {
  readonly route: OpenRoute;
  readonly fetched: FetchedPartition;
  /** Both are undefined unless the answer comes from a view log. */
  readonly leaderEpoch: number | undefined;
  readonly ready: ReadyRecords | undefined;
}

export interface FetchIteration {
  readonly call: FetchCall;
  readonly request: FetchRequest;
  readonly startedAtMs: number;
}

/** A made-up filter result that rejects all records up to the end of a gap. */
export interface Jump {
  /** The log's offsets, without an error. */
  readonly fetched: FetchedPartition;
  readonly filtered: FilteredRecords;
  /** The leader epoch in which the gap is known to be valid. */
  readonly leaderEpoch: number;
}

export class GapReader {
  readonly #options: FilteringOptions;
  readonly #warnings: Warnings;
  readonly #gaps: Gaps;
  /** By partition: the last offset reported as out of range. It gets no later jump: the client is already resetting. */
  readonly #outOfRangeOffsets = new RecentlyUsed<bigint>(REQUEST_ITEMS_MAX, Infinity);

  constructor(options: FilteringOptions, warnings: Warnings) {
    this.#options = options;
    this.#warnings = warnings;
    this.#gaps = options.proxyState.gaps;
  }

  /** Records the offsets that the filter rejected after its last match as a gap. */
  note(iteration: FetchIteration, chunk: Chunk, selection: FilteredSelection, filtered: FilteredRecords): void {
    const { lastKept, lastOffset, leaderEpoch: epoch } = filtered;
    const [filteredPartition, leaderEpoch] = [
      this.#identifyPartition(iteration, chunk, selection),
      leaderEpochOf(chunk),
    ];
    // Segment files copied from another cluster may have epochs above the current leader's, which can't be verified.
    if (filteredPartition === undefined || (leaderEpoch >= 0 && epoch > leaderEpoch)) return;
    const from = Math.max(Number(chunk.sent.offset), lastKept + 1);
    const hasAborted = chunk.ready ? from < chunk.ready.abortedEnd : chunk.fetched.aborted.length > 0;
    const abortedIn = hasAborted && iteration.request.isCommitted ? Math.max(leaderEpoch, epoch) : Infinity;
    const gap = { from, next: lastOffset + 1, epoch, epochFrom: lastOffset, abortedIn };
    this.#gaps.note(filteredPartition, gap, Number(chunk.fetched.logStart));
  }

  /** Returns a jump if a known gap extends past the chunk's records. PERF: otherwise no promise is allocated. */
  jumpAhead(iteration: FetchIteration, chunk: Chunk, selection: Selection): Promise<Jump | undefined> | undefined {
    const { isCommitted } = iteration.request;
    const { sent, fetched, ready } = chunk;
    const filteredPartition = this.#identifyPartition(iteration, chunk, selection);
    const known = filteredPartition && this.#gaps.at(filteredPartition, isCommitted, Number(sent.offset));
    if (filteredPartition === undefined || known === undefined) return undefined;
    const reach = ready?.reach ?? new FetchedBatches(fetched.records, []).lastOffset + 1;
    if (Math.min(known.next, Number(readableEnd(fetched, isCommitted))) <= reach) return undefined;
    const leaderEpoch = leaderEpochOf(chunk);
    if (verifiedTopicId(iteration, chunk) !== undefined && isGapValid({ leaderEpoch, epochEnd: -1 }, known))
      return Promise.resolve(jumpOver(known, iteration, fetched, leaderEpoch));
    return this.#gaps
      .confirm(filteredPartition, isCommitted, Number(sent.offset))
      .then((found) =>
        found && isOfLeader(chunk, found.log.leaderEpoch)
          ? jumpOver(found.gap, iteration, fetched, found.log.leaderEpoch)
          : undefined,
      );
  }

  /**
   * For a chunk that is out of range. Returns a jump if only rejected records were deleted from its offset on, or if
   * the client's library would answer the error with a reset that Winnow can't undo.
   */
  async jumpIntoLog(iteration: FetchIteration, chunk: Chunk, selection: Selection): Promise<Jump | undefined> {
    const { key, sent } = chunk;
    const filteredPartition =
      this.#outOfRangeOffsets.get(key) === sent.offset
        ? undefined
        : this.#identifyPartition(iteration, chunk, selection);
    const found =
      filteredPartition &&
      (await this.#gaps.confirm(filteredPartition, iteration.request.isCommitted, Number(sent.offset)));
    if (found !== undefined && sent.offset < found.log.start && isOfLeader(chunk, found.log.leaderEpoch)) {
      const { start, end, stableEnd, leaderEpoch } = found.log;
      const offsets = { logStart: BigInt(start), highWatermark: BigInt(end), lastStableOffset: BigInt(stableEnd) };
      const jump = jumpOver(
        found.gap,
        iteration,
        { ...chunk.fetched, ...offsets, error: KAFKA_ERRORS.none },
        leaderEpoch,
      );
      // The broker hasn't checked the client's last epoch for a diverged log.
      const mayHaveDiverged = sent.lastFetchedEpoch >= 0 && sent.lastFetchedEpoch !== found.gap.epoch;
      if (jump !== undefined && !mayHaveDiverged && jump.filtered.lastOffset + 1 >= start) return jump;
    }
    // After an error from a follower, librdkafka resets at the leader, and so on another connection.
    const mayBeFollower = iteration.request.rack !== '' && chunk.leaderEpoch === undefined;
    const { reportsLoss, retriesAtLeader } = libraryOf(iteration.call.software);
    if (selection.is !== 'everything' && (!reportsLoss || (mayBeFollower && !retriesAtLeader)))
      return this.#jumpToLogStart(iteration, chunk, selection);
    this.#outOfRangeOffsets.set(key, sent.offset, 0);
    return undefined;
  }

  /** Returns undefined for an offset beyond the log's end. While the log's start is unknown, the client stays put. */
  async #jumpToLogStart(iteration: FetchIteration, chunk: Chunk, selection: Selection): Promise<Jump | undefined> {
    const { rangesOf, settings } = this.#options;
    const { route, sent } = chunk;
    const from = Number(sent.offset);
    const name = {
      stream: settings.stream,
      topic: viewOf(route)?.topic ?? route.topic,
      isCommitted: iteration.request.isCommitted,
    };
    const found = selection.is === 'filtered' ? await rangesOf(name).catch(asRefusal) : undefined;
    const log = found instanceof Refusal ? found : found?.partitions[sent.index];
    const fetched = { ...chunk.fetched, error: KAFKA_ERRORS.none };
    if (log === undefined || log instanceof Refusal) {
      if (log !== undefined) this.#warnings.problem(iteration.call, route.reader, route.topic, log.problem);
      const filtered = { records: NO_BYTES, lastOffset: from - 1, lastKept: -1, leaderEpoch: -1, counts: noCounts() };
      return { fetched, filtered, leaderEpoch: -1 };
    }
    if (from < 0 || from >= log.start) return undefined;
    this.#warnings.overtaken(iteration.call, route, { partition_id: sent.index, offset: from, log_start: log.start });
    const [logStart, end] = [BigInt(log.start), BigInt(Math.max(log.end, log.start))];
    const gap = { from, next: log.start, epoch: -1, epochFrom: from, abortedIn: Infinity };
    return jumpOver(
      gap,
      iteration,
      { ...fetched, logStart, highWatermark: end, lastStableOffset: end },
      leaderEpochOf(chunk),
    );
  }

  #identifyPartition(iteration: FetchIteration, chunk: Chunk, selection: Selection): FilteredPartition | undefined {
    if (selection.is !== 'filtered') return undefined;
    const { topic, entry } = selection.common;
    const id = verifiedTopicId(iteration, chunk) ?? this.#gaps.idBefore(topic, iteration.startedAtMs);
    return id === undefined ? undefined : { entry, topic, id, partition: chunk.asked.index };
  }
}

/** Builds a jump. It ends no later than the client may read, and only at an offset whose leader epoch is known. */
function jumpOver(
  gap: Readonly<Gap>,
  { call, request }: FetchIteration,
  fetched: FetchedPartition,
  leaderEpoch: number,
): Jump | undefined {
  const lastOffset = Math.min(gap.next, Number(readableEnd(fetched, request.isCommitted))) - 1;
  if (lastOffset < gap.epochFrom) return undefined;
  const marker = markerFor(call, request);
  const records = marker === null ? NO_BYTES : progressBatch(marker, lastOffset, gap.epoch, -1);
  const filtered = { records, lastOffset, lastKept: -1, leaderEpoch: gap.epoch, counts: noCounts() };
  return { fetched, filtered, leaderEpoch };
}

/** The id of the topic that answered, if certain. After a Fetch by name, a view's source topic id is checked anyway. */
function verifiedTopicId({ call }: FetchIteration, { route }: Chunk): string | undefined {
  return viewOf(route)?.base_id ?? (call.version >= FETCH_TOPIC_IDS_FROM ? route.source : undefined);
}

/** The epoch of the leader that has answered, or −1. A broker refuses a Fetch that names another. */
function leaderEpochOf({ leaderEpoch = -1, sent }: Chunk): number {
  return Math.max(leaderEpoch, sent.leaderEpoch);
}

function isOfLeader(chunk: Chunk, leaderEpoch: number): boolean {
  return [-1, leaderEpoch].includes(leaderEpochOf(chunk));
}
