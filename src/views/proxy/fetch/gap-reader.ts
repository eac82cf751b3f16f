/**
 * One connection's use of the replica's gaps (docs/contract/kafka-progress.md "Gaps"). A *jump* stands in for a pass
 * that has rejected everything up to a gap's end, so the client moves on as it always does (progress.ts).
 *
 * Invariant: it comes after the broker has answered for the client's own offset and epoch, and after the checks of its
 * rights and its filter. The only error that it replaces is that of an offset below the log's start.
 */
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { readableEnd } from '../../../connectors/kafka/client/fetch-ends.js';
import { FetchedBatches, progressBatch } from '../../../connectors/kafka/client/fetched-batches.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { NO_BYTES } from '../../../connectors/kafka/protocol/fields.js';
import { FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import { type FilteredPartition, type Gap, type Gaps, holdsIn } from '../../status/gaps.js';
import type { FetchCall } from '../exchange.js';
import type { FetchedPartition, FetchRequest, PartitionToServe } from '../fetch-messages.js';
import { markerFor } from '../libraries.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import { noCounts } from '../passes/ready-batches.js';
import type { ReadyRecords } from '../view-logs/view-read.js';
import { type OpenRoute, viewOf } from './gate.js';
import type { FilteredSelection, Selection } from './selections.js';

/** A partition that the broker has answered. */
export interface Chunk extends PartitionToServe {
  readonly route: OpenRoute;
  readonly fetched: FetchedPartition;
  /** Both are undefined unless the answer is that of a view log. */
  readonly leaderEpoch: number | undefined;
  readonly ready: ReadyRecords | undefined;
}

export interface FetchStep {
  readonly call: FetchCall;
  readonly request: FetchRequest;
  readonly startedAtMs: number;
}

export interface Jump {
  /** The log's offsets, without an error. */
  readonly fetched: FetchedPartition;
  readonly filtered: FilteredRecords;
  /** That of the leader for which the gap holds. */
  readonly leaderEpoch: number;
}

export class GapReader {
  readonly #gaps: Gaps;
  /** By partition: the offset that was last out of range. It stays so, because the client is already resetting. */
  readonly #refused = new RecentlyUsed<bigint>(REQUEST_ITEMS_MAX, Infinity);

  constructor(gaps: Gaps) {
    this.#gaps = gaps;
  }

  /** Remembers what a pass has rejected behind its last match. */
  note(step: FetchStep, chunk: Chunk, selection: FilteredSelection, filtered: FilteredRecords): void {
    const { lastKept, lastOffset, leaderEpoch: epoch } = filtered;
    const [place, leaderEpoch] = [this.#placeOf(step, chunk, selection), leaderEpochOf(chunk)];
    // Files from another cluster may have epochs that no leader can vouch for.
    if (place === undefined || (leaderEpoch >= 0 && epoch > leaderEpoch)) return;
    const from = Math.max(Number(chunk.sent.offset), lastKept + 1);
    const hasAborted = chunk.ready ? from < chunk.ready.abortedEnd : chunk.fetched.aborted.length > 0;
    const abortedIn = hasAborted && step.request.isCommitted ? Math.max(leaderEpoch, epoch) : Infinity;
    const gap = { from, next: lastOffset + 1, epoch, epochFrom: lastOffset, abortedIn };
    this.#gaps.note(place, gap, Number(chunk.fetched.logStart));
  }

  /** For a chunk with records. PERF: it returns no promise unless a gap reaches beyond them. */
  jumpAhead(step: FetchStep, chunk: Chunk, selection: Selection): Promise<Jump | undefined> | undefined {
    const { isCommitted } = step.request;
    const { sent, fetched, ready } = chunk;
    const place = this.#placeOf(step, chunk, selection);
    const known = place && this.#gaps.at(place, isCommitted, Number(sent.offset));
    if (place === undefined || known === undefined) return undefined;
    const reach = ready?.reach ?? new FetchedBatches(fetched.records, []).lastOffset + 1;
    if (Math.min(known.next, Number(readableEnd(fetched, isCommitted))) <= reach) return undefined;
    const leaderEpoch = leaderEpochOf(chunk);
    if (sureIdOf(step, chunk) !== undefined && holdsIn({ leaderEpoch, epochEnd: -1 }, known))
      return Promise.resolve(jumpOver(known, step, fetched, leaderEpoch));
    return this.#gaps
      .confirm(place, isCommitted, Number(sent.offset))
      .then((found) =>
        found && isOfLeader(chunk, found.log.leaderEpoch)
          ? jumpOver(found.gap, step, fetched, found.log.leaderEpoch)
          : undefined,
      );
  }

  /** For a chunk that is out of range. Returns a jump if only rejected records were deleted from its offset on. */
  async jumpIntoLog(step: FetchStep, chunk: Chunk, selection: Selection): Promise<Jump | undefined> {
    const { key, sent } = chunk;
    const place = this.#refused.get(key) === sent.offset ? undefined : this.#placeOf(step, chunk, selection);
    const found = place && (await this.#gaps.confirm(place, step.request.isCommitted, Number(sent.offset)));
    if (found !== undefined && sent.offset < found.log.start && isOfLeader(chunk, found.log.leaderEpoch)) {
      const { start, end, stableEnd, leaderEpoch } = found.log;
      const offsets = { logStart: BigInt(start), highWatermark: BigInt(end), lastStableOffset: BigInt(stableEnd) };
      const jump = jumpOver(found.gap, step, { ...chunk.fetched, ...offsets, error: KAFKA_ERRORS.none }, leaderEpoch);
      // The broker hasn't checked the client's last epoch for a diverged log.
      const mayHaveDiverged = sent.lastFetchedEpoch >= 0 && sent.lastFetchedEpoch !== found.gap.epoch;
      if (jump !== undefined && !mayHaveDiverged && jump.filtered.lastOffset + 1 >= start) return jump;
    }
    this.#refused.set(key, sent.offset, 0);
    return undefined;
  }

  #placeOf(step: FetchStep, chunk: Chunk, selection: Selection): FilteredPartition | undefined {
    if (selection.is !== 'filtered') return undefined;
    const { topic, entry } = selection.common;
    const id = sureIdOf(step, chunk) ?? this.#gaps.idBefore(topic, step.startedAtMs);
    return id === undefined ? undefined : { entry, topic, id, partition: chunk.asked.index };
  }
}

/** It goes no further than the reader may read, and only to an offset whose epoch is known. */
function jumpOver(
  gap: Readonly<Gap>,
  { call, request }: FetchStep,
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

/** The id of the topic that has answered. A view's base is checked after each Fetch by name. */
function sureIdOf({ call }: FetchStep, { route }: Chunk): string | undefined {
  return viewOf(route)?.base_id ?? (call.version >= FETCH_TOPIC_IDS_FROM ? route.source : undefined);
}

/** The epoch of the leader that has answered, or −1. A broker refuses a Fetch that names another. */
function leaderEpochOf({ leaderEpoch = -1, sent }: Chunk): number {
  return Math.max(leaderEpoch, sent.leaderEpoch);
}

function isOfLeader(chunk: Chunk, leaderEpoch: number): boolean {
  return [-1, leaderEpoch].includes(leaderEpochOf(chunk));
}
