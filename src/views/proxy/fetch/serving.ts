/**
 * Turns the partitions that a broker has sent into the partitions that a client gets (docs/contract/kafka-progress.md).
 *
 * A partition that the broker hasn't answered for gets the high watermark −1. If it got the client's own position
 * instead, librdkafka, and so `kcat -e`, would report the end of the partition.
 *
 * Invariants:
 * - The filter is looked up after the broker has replied. So a record that was written after a change of the filter is
 *   never evaluated by the old filter, however long the Fetch waited. `catalog.grace` is the one exception.
 * - Records are served only through a `Selection`, which says whether the reader gets all records or filtered records.
 * - A partition that can't be served is paused: it is left out of requests to the broker for a while. Otherwise the
 *   broker would reply at once with the same records, and the client would spin.
 */
import type { Problem } from '../../../core/error-codes.js';
import { FILTERED_BYTES_MAX, PAUSE_MS, PAUSE_NAME_CHARS_KEPT, PAUSES_KEPT } from '../../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { isBlank, readableEnd } from '../../../connectors/kafka/client/fetch-ends.js';
import { FetchedBatches } from '../../../connectors/kafka/client/fetched-batches.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { NO_BYTES } from '../../../connectors/kafka/protocol/fields.js';
import { FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import type { GraceViews } from '../../../server/run/groups/catalog-grace.js';
import type { Confirmation } from '../../../server/run/groups/policies.js';
import type { FetchFilterRequest, FilteredRecords, FiltersFetches } from '../passes/filter-request.js';
import { problemWait, schemaWait, stopOf, stopWait } from './group-stops.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { FilteredSelection, ReaderOfTopic, Selection, Selections } from './selections.js';
import type { Warnings } from './warnings.js';
import { NONE_ABORTED } from '../view-logs/fetch-cache.js';
import { mayMislead } from '../views/lost-views.js';
import { compressionFor } from './compression.js';
import { Departures } from './departures.js';
import type { Chunk, FetchIteration, GapReader, Jump } from './gap-reader.js';
import type { FetchSizes } from './fetch-sizes.js';
import type { FetchWatch } from './fetch-watch.js';
import type { RequestedPartition, FetchedPartition, PartitionToServe } from '../fetch-messages.js';
import { noteDelivered, noteForbidden, recordsIn } from './audited.js';
import type { PartitionOrder } from './partition-order.js';
import { markerFor } from '../libraries.js';
import type { RejectedRanges } from './progress.js';
import type { FetchLoop } from './fetch-loop.js';
import type { OpenRoute } from './gate.js';

/** One Fetch, with the state that its connection keeps between Fetches. */
export interface Fetching extends FetchIteration {
  /** One catalog check, shared by the lookups of routes and filters. Don't call it before the broker has replied. */
  readonly confirmed: Confirmation;
  readonly watch: FetchWatch;
  readonly loop: FetchLoop;
  readonly order: PartitionOrder;
  readonly rejectedRanges: RejectedRanges;
  readonly gaps: GapReader;
  readonly sizes: FetchSizes;
  /** The topics that have been seen to hold records. */
  readonly filled: Set<string>;
}

export type Served = Map<RequestedPartition, FetchedPartition>;
type Selected = readonly [Chunk, Selection, Jump?];

const NO_TAGS: readonly never[] = [];

export class FetchServing {
  readonly #options: FilteringOptions;
  readonly #selections: Selections;
  readonly #warnings: Warnings;
  readonly #departures: Departures;
  /** When each pause ends, by reader, then by offset and partition. A client that seeks elsewhere is served at once. */
  readonly #pauses = new RecentlyUsed<Map<string, number>>(PAUSES_KEPT, PAUSE_NAME_CHARS_KEPT);

  constructor(options: FilteringOptions, selections: Selections, warnings: Warnings) {
    this.#options = options;
    this.#selections = selections;
    this.#warnings = warnings;
    this.#departures = new Departures(options.clock, warnings);
  }

  /**
   * Returns what the client gets for each partition. A partition that isn't in the result gets neither records nor
   * offsets. `graced` supplies the views' filters while the catalog is unreachable.
   */
  async serve(fetching: Fetching, answered: readonly Chunk[], graced?: GraceViews): Promise<Served> {
    const { request, order, rejectedRanges, gaps, watch } = fetching;
    watch.notePhase('checking topic');
    if (answered.some(({ fetched }) => fetched.records.length > 0)) order.noteRecords();
    const served: Served = new Map();
    const chunks: Chunk[] = [];
    // Only answers from a fetch cache have a `leaderEpoch`. The cache fetches by topic id, so unless such an answer is
    // an error, it can't be from another topic with the same name.
    const areSure = answered.every(
      ({ leaderEpoch, fetched }) => leaderEpoch !== undefined && fetched.error === KAFKA_ERRORS.none,
    );
    const sure = areSure
      ? answered
      : await this.#dropLostViews(fetching, await this.#dropReplacedBases(fetching, answered));
    for (const chunk of sure) {
      const { asked, fetched } = chunk;
      const hasFailed = fetched.error !== KAFKA_ERRORS.none;
      if (hasFailed) rejectedRanges.forget(asked);
      if (fetched.error === KAFKA_ERRORS.topicForbidden) noteForbidden(fetching.call, chunk.route);
      // The error is about the later offset that the proxy asked for. The client's own offset may be in range.
      if (isAhead(chunk) && isOutOfRange(chunk)) continue;
      served.set(asked, withRecords(fetched, NO_BYTES));
      if (hasFailed ? isOutOfRange(chunk) : hasRecords(chunk) || isAhead(chunk)) chunks.push(chunk);
    }
    const routes = chunks.map(({ route }) => route);
    watch.notePhase('catalog');
    const selections = await this.#selections.ofFetched(routes, fetching.confirmed, graced);
    watch.notePhase('filtering');
    const filters = await this.#planFilters(fetching, chunks, selections);
    const nowMs = this.#options.clock.nowMs();
    let selected: Selected[] = [];
    for (const chunk of chunks) {
      const { asked, sent, route, fetched } = chunk;
      const selection = selections.get(route)!;
      const filter = chunk.ready && filters.get(route);
      if (!fetching.loop.confirmFilter(asked, selection)) continue;
      if (isOutOfRange(chunk)) selected.push([chunk, selection]);
      else if (selection.is === 'problem') this.#withhold(fetching, chunk, selection.problem);
      else if (filter !== undefined && 'problem' in filter) this.#withhold(fetching, chunk, filter.problem);
      else if (isAhead(chunk) && !rejectedRanges.confirm(asked, selection, fetched, chunk.leaderEpoch)) continue;
      else if (chunk.ready !== undefined && !(filter !== undefined && chunk.ready.confirm(filter, nowMs))) continue;
      else if (hasRecords(chunk)) selected.push([chunk, selection]);
      else if (!isBlank(fetched) && sent.offset >= readableEnd(fetched, request.isCommitted)) {
        // Nothing more matches, so the partition ends at the client's position.
        served.set(asked, { ...served.get(asked)!, highWatermark: asked.offset, lastStableOffset: asked.offset });
      }
    }
    const jumps = selected.map(([chunk, selection]) =>
      isOutOfRange(chunk) ? gaps.jumpIntoLog(fetching, chunk, selection) : gaps.jumpAhead(fetching, chunk, selection),
    );
    if (jumps.some((jump) => jump !== undefined))
      selected = withJumps(selected, await Promise.all(jumps.map(async (jump) => jump)), served);
    if (selected.length === 0) return served;
    for (const [route, records] of await this.#addRecords(fetching, selected, served))
      noteDelivered(fetching.call, route, selections.get(route)!, records);
    return served;
  }

  /** Returns the current filter of each route that has ready batches. Batches from any other filter aren't served. */
  async #planFilters({ call }: Fetching, chunks: readonly Chunk[], selections: ReadonlyMap<ReaderOfTopic, Selection>) {
    const filters = new Map<OpenRoute, Awaited<ReturnType<FiltersFetches['plan']>>>();
    for (const { route, ready } of chunks) {
      const selection = ready === undefined || filters.has(route) ? undefined : selections.get(route);
      if (selection?.is === 'filtered')
        filters.set(route, await this.#options.fetchFilter.plan(selection.common.entry, call.disconnected));
    }
    return filters;
  }

  /** Pauses a partition for `PAUSE_MS`. The pause applies only to this reader's Fetches at `offset`. */
  pause(fetching: Fetching, { key, sent }: PartitionToServe, offset: number | bigint = sent.offset): void {
    fetching.order.moveToBack(key);
    fetching.loop.noteStopped(key);
    const name = readerKeyOf(fetching);
    const pauses = this.#pauses.get(name) ?? new Map<string, number>();
    pauses.set(`${offset} ${key}`, this.#options.clock.nowMs() + PAUSE_MS);
    this.#pauses.set(name, pauses, name.length + pauses.size * key.length);
  }

  /** Returns a test of whether a partition is paused now, or undefined if none is. */
  createPauseTest(fetching: Pick<Fetching, 'call' | 'request'>): ((wanted: PartitionToServe) => boolean) | undefined {
    const pauses = this.#pauses.size === 0 ? undefined : this.#pauses.get(readerKeyOf(fetching));
    if (pauses === undefined) return undefined;
    const nowMs = this.#options.clock.nowMs();
    for (const [key, endsAtMs] of pauses) if (endsAtMs <= nowMs) pauses.delete(key);
    if (pauses.size === 0) this.#pauses.delete(readerKeyOf(fetching));
    return ({ key, sent }) => pauses.has(`${sent.offset} ${key}`);
  }

  /**
   * Drops and pauses the partitions of views whose base was deleted or recreated. Only errors and answers to a fetch by
   * topic name need the check: a fetch by topic id, such as a fetch cache's, can't return another topic's records.
   * Private views are skipped. Their readers can't look up the base, but Winnow's client does so before it passes on
   * any error.
   */
  async #dropReplacedBases(fetching: Fetching, chunks: readonly Chunk[]): Promise<Chunk[]> {
    const { call } = fetching;
    const replaced = new Map<OpenRoute, boolean>();
    for (const { route, fetched, leaderEpoch } of chunks) {
      const isByName = call.version < FETCH_TOPIC_IDS_FROM && leaderEpoch === undefined;
      const isInDoubt = isByName || fetched.error !== KAFKA_ERRORS.none;
      if (route.reader.is !== 'view' || route.mode === 'shared only' || !isInDoubt || replaced.has(route)) continue;
      replaced.set(route, await call.isBaseReplaced(route.reader.view));
      if (replaced.get(route)) this.#warnings.closed(call, { reason: 'base_replaced', view: route.reader.view.name });
    }
    for (const chunk of chunks) {
      if (!replaced.get(chunk.route)) continue;
      // Don't report a stall: the view is broken, and any records at the broker belong to another topic.
      fetching.watch.expectNoRecords(chunk.asked);
      this.pause(fetching, chunk);
    }
    return chunks.filter(({ route }) => !replaced.get(route));
  }

  /** Drops and pauses the partitions of lost views, whose empty topic exists although the catalog has no such view. */
  async #dropLostViews(fetching: Fetching, chunks: Chunk[]): Promise<Chunk[]> {
    const doubted = chunks.filter(
      ({ route, fetched }) => route.reader.is !== 'view' && !fetching.filled.has(route.source) && mayMislead(fetched),
    );
    if (doubted.length === 0) return chunks;
    const lost = await fetching.call.lostViews([...new Set(doubted.map(({ route }) => route.topic))]);
    const withheld = new Set(doubted.filter(({ route }) => lost.has(route.topic)));
    for (const chunk of withheld) this.pause(fetching, chunk);
    return chunks.filter((chunk) => !withheld.has(chunk));
  }

  /** Puts records into `served`, and returns how many each topic has got. */
  async #addRecords(
    fetching: Fetching,
    selected: readonly Selected[],
    served: Served,
  ): Promise<Map<OpenRoute, number>> {
    const { call, request, order, sizes, watch } = fetching;
    const { fetchFilter, metrics, clock, settings } = this.#options;
    const compression = compressionFor(call, settings);
    const weights = selected.reduce((sum, [chunk]) => sum + weightOf(chunk), 0);
    watch.notePhase('filtered memory');
    const reservedBytes = await reserveReplyBytes(fetching, selected);
    watch.notePhase('filtering');
    const shareOf = (chunk: Chunk): number =>
      Math.max(Math.min(Math.floor(reservedBytes * (weightOf(chunk) / weights)), chunk.asked.bytesMax), 0);
    const filterRequests: FetchFilterRequest[] = [];
    for (const [chunk, selection, jump] of selected) {
      if (selection.is === 'filtered') call.load?.noteFilter(chunk.route, selection.common.entry);
      if (selection.is === 'filtered' && chunk.ready === undefined && jump === undefined)
        filterRequests.push(createFilterRequest(fetching, chunk, selection, shareOf(chunk), compression));
    }
    const marker = markerFor(call, request);
    const startedAtMs = clock.nowMs();
    const results = (
      filterRequests.length === 0 ? [] : await fetchFilter.filter(filterRequests, call.disconnected)
    ).values();
    const tookMs = clock.nowMs() - startedAtMs;
    const iterationMs = clock.nowMs() - fetching.startedAtMs;
    let bytesServed = 0;
    const delivered = new Map<OpenRoute, number>();
    const count = ({ route }: Chunk, records: number): void =>
      void delivered.set(route, (delivered.get(route) ?? 0) + records);
    const add = ({ key, asked }: Chunk, partition: FetchedPartition): boolean => {
      const { length } = partition.records;
      // As with a broker, only the first partition with records may exceed the limits, so that the client advances.
      if (bytesServed > 0 && length > Math.max(Math.min(asked.bytesMax, reservedBytes - bytesServed), 0)) return false;
      order.moveToBack(key);
      bytesServed += length;
      served.set(asked, partition);
      return true;
    };
    for (const [chunk, selection, jump] of selected) {
      const { key, asked, fetched } = chunk;
      if (selection.is !== 'filtered') {
        const records = truncateBatches(Math.min(asked.bytesMax, request.bytesMax), fetched.records);
        if (!add(chunk, { ...fetched, records })) continue;
        metrics.fetches.recordUnfiltered(records.length);
        call.load?.noteUnfiltered(chunk.route, records.length);
        count(chunk, recordsIn(records));
        continue;
      }
      if (jump !== undefined) {
        if (add(chunk, withRecords(fetched, jump.filtered.records)))
          this.#noteProgress(fetching, chunk, selection, jump.filtered, jump.leaderEpoch);
        continue;
      }
      const bytesLeft = Math.min(asked.bytesMax, reservedBytes - bytesServed);
      const filtered = chunk.ready
        ? chunk.ready.take(bytesLeft, bytesServed === 0 || bytesLeft === asked.bytesMax, marker)
        : results.next().value!;
      if (filtered === undefined) continue;
      if ('problem' in filtered) this.#withhold(fetching, chunk, filtered.problem);
      else if (add(chunk, withRecords(fetched, filtered.records))) {
        if (chunk.leaderEpoch === undefined) sizes.note(key, filtered, shareOf(chunk), tookMs, iterationMs);
        this.#noteProgress(fetching, chunk, selection, filtered, chunk.leaderEpoch);
        this.#noteFilterResult(fetching, chunk, selection, filtered);
        count(chunk, filtered.counts.matched);
      }
    }
    return delivered;
  }

  /** Records how far the partition has advanced, whether by a filter pass or by a jump over a known gap. */
  #noteProgress(
    fetching: Fetching,
    chunk: Chunk,
    selection: FilteredSelection,
    filtered: FilteredRecords,
    logEpoch: number | undefined,
  ): void {
    const { call, request, rejectedRanges, loop } = fetching;
    const { asked, sent } = chunk;
    const [from, { lastKept, lastOffset }] = [Number(sent.offset), filtered];
    if (markerFor(call, request) === null) rejectedRanges.note(asked, request, selection, filtered, logEpoch);
    if (lastKept < 0 && lastOffset >= from) loop.notePassed(asked, selection, filtered);
    this.#options.metrics.fetches.recordFiltered(selection.stops?.reader.group, asked.index, filtered);
    call.load?.noteFiltered(chunk.route, filtered);
    selection.stops?.noteProgress(asked.index, lastOffset, from);
    this.#departures.note(fetching, chunk, selection, filtered);
  }

  /** Records a filter pass. Pauses the partition if the pass stopped at a record or has to wait for a schema. */
  #noteFilterResult(fetching: Fetching, chunk: Chunk, selection: FilteredSelection, filtered: FilteredRecords): void {
    const { call, gaps, watch } = fetching;
    const { reader, topic } = chunk.route;
    const { index } = chunk.asked;
    const { stops } = selection;
    const { baseReads } = this.#options.proxyState;
    if (chunk.leaderEpoch !== undefined) baseReads.noteServed(topic, filtered.counts.bytesExamined);
    else if (reader.is === 'view') baseReads.noteClientRead(topic, `view ${reader.view.name}`);
    else if (reader.is === 'group') baseReads.noteClientRead(topic, `group ${reader.group}`);
    gaps.note(fetching, chunk, selection, filtered);
    const wait = filtered.unanswered && schemaWait(index, filtered.schemaLookup!, filtered.unanswered);
    stops?.noteServed(filtered);
    if (stops === undefined) this.#warnings.leftOut(call, reader, topic, filtered.counts.leftOut);
    const stop = stopOf(filtered);
    if (stop !== undefined) {
      stops?.noteStop(index, stop);
      watch.explain(chunk.asked, stopWait(index, stop));
      this.#warnings.stuck(call, reader, topic, index, stop);
    } else if (wait !== undefined) {
      watch.explain(chunk.asked, wait);
      this.#warnings.schemaPending(call, reader, topic, wait);
    } else {
      return;
    }
    this.pause(fetching, chunk, filtered.lastOffset + 1);
  }

  /** Serves no records of the partition because of `problem`: warns, and pauses the partition. */
  #withhold(fetching: Fetching, chunk: Chunk, problem: Problem): void {
    const { route, asked, sent } = chunk;
    if (fetching.call.disconnected.aborted) return;
    if (problem.code === 'revision_disabled') fetching.watch.expectNoRecords(asked);
    else fetching.watch.explain(asked, problemWait(sent.index, Number(sent.offset), problem));
    this.#warnings.problem(fetching.call, route.reader, route.topic, problem);
    this.pause(fetching, chunk);
  }
}

/** Adds the jumps over known gaps, and leaves out the partitions that stay out of range. */
function withJumps(selected: readonly Selected[], jumps: readonly (Jump | undefined)[], served: Served): Selected[] {
  return selected.flatMap(([chunk, selection], at): Selected[] => {
    const jump = jumps[at];
    if (jump === undefined) return isOutOfRange(chunk) ? [] : [[chunk, selection]];
    const fetched = withRecords(jump.fetched, NO_BYTES);
    served.set(chunk.asked, fetched);
    return [[{ ...chunk, fetched }, selection, jump]];
  });
}

/**
 * Returns how many bytes of records the reply may have. If any are filtered, waits until memory for them is reserved.
 */
async function reserveReplyBytes({ call, request }: Fetching, selected: readonly Selected[]): Promise<number> {
  if (selected.every(([, selection]) => selection.is === 'everything')) return request.bytesMax;
  const bytesAsked = selected.reduce(
    (sum, [{ asked, ready }]) => sum + Math.min(Math.max(asked.bytesMax, 0), ready?.bytes ?? Infinity),
    0,
  );
  const bytes = Math.min(request.bytesMax, bytesAsked, FILTERED_BYTES_MAX);
  return Math.min(await call.reserveMemory(bytes), bytes);
}

/**
 * Returns a partition's weight when the reply's bytes are divided among partitions. Records can grow when they are
 * decompressed, so the weight is the size that the broker sent. It is capped at the client's limit for the partition,
 * or a partition with few matches would crowd out the others.
 */
function weightOf({ asked, fetched, ready }: Chunk): number {
  return Math.min(ready?.bytes ?? fetched.records.length, Math.max(asked.bytesMax, 1));
}

/** Cuts whole batches to `bytesMax`, as the broker may have been asked for more. Always keeps the first batch. */
function truncateBatches(bytesMax: number, records: Uint8Array): Uint8Array {
  if (records.length <= bytesMax) return records;
  const batches = new FetchedBatches(records, []);
  let end = 0;
  while (end < batches.bytes.length && (end === 0 || batches.endOf(end) <= bytesMax)) end = batches.endOf(end);
  return end === 0 ? records : records.subarray(0, end);
}

function createFilterRequest(
  { call, request }: Fetching,
  { asked, sent, fetched }: Chunk,
  { common: { stream, topic, entry }, stops }: FilteredSelection,
  bytesMax: number,
  compression: FetchFilterRequest['compression'],
): FetchFilterRequest {
  return {
    partition: asked.index,
    records: fetched.records,
    // An offset beyond 2^53 is rounded here. The broker gets it unchanged, and answers that it is out of range.
    from: Number(sent.offset),
    aborted: request.isCommitted ? fetched.aborted : undefined,
    skips: stops?.skipsIn(asked.index),
    bytesMax,
    compression,
    marker: markerFor(call, request),
    stream,
    topic,
    entry,
  };
}

/**
 * Readers with the same key share their pauses. The key includes the isolation level, because a record of an aborted
 * transaction can stop only read_uncommitted readers.
 */
function readerKeyOf({ call, request }: Pick<Fetching, 'call' | 'request'>): string {
  return JSON.stringify([call.reader(), request.isCommitted]);
}

function isOutOfRange({ fetched }: Chunk): boolean {
  return fetched.error === KAFKA_ERRORS.offsetOutOfRange;
}

function hasRecords({ fetched, ready }: Chunk): boolean {
  return fetched.records.length > 0 || ready !== undefined;
}

/** True if the proxy fetched from a later offset than the client's, to skip records that it knows are rejected. */
function isAhead({ asked, sent }: PartitionToServe): boolean {
  return sent.offset !== asked.offset;
}

/** PERF: a spread here takes a few percent of a small Fetch. */
function withRecords(fetched: FetchedPartition, records: Uint8Array): FetchedPartition {
  const { topic, index, error, highWatermark, lastStableOffset, logStart, preferredReplica, tags = NO_TAGS } = fetched;
  return {
    topic,
    index,
    error,
    highWatermark,
    lastStableOffset,
    logStart,
    aborted: NONE_ABORTED,
    preferredReplica,
    records,
    tags,
  };
}
