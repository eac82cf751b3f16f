/**
 * Answers ShareFetch requests (docs/contract/kafka-progress.md).
 *
 * Only the replica that met an unknown schema can resume the partition by itself, and only until it restarts. Any other
 * replica would have to acquire the record to learn its schema id, and could use up its delivery attempts.
 *
 * Invariants:
 * - An offset stays in the acquired ranges only if the filter evaluated it. The client acknowledges an acquired offset
 *   without a record as a gap, and the broker never delivers it again.
 * - A partition that can't be served is taken out of the broker's session. The broker counts every acquiring as a
 *   delivery, and gives a record up after a few.
 * - Acknowledgments and the session's epoch reach the broker unchanged.
 */
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { NO_BYTES } from '../../../connectors/kafka/protocol/fields.js';
import { BrokenMessage } from '../../../connectors/kafka/protocol/message-reader.js';
import { type Problem, Refusal } from '../../../core/error-codes.js';
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import {
  FILTERED_BYTES_MAX,
  PAUSE_MS,
  PAUSES_KEPT,
  SHARE_CHECK_BYTES_KEPT,
  SHARE_FAULTS_MAX,
} from '../../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { sharedCopyOf } from '../../../core/copy-bytes.js';
import type { FetchFilterRequest } from '../passes/filter-request.js';
import type { FetchCall } from '../exchange.js';
import { problemWait, schemaWait, type Stop, stopOf } from './group-stops.js';
import type { Warnings } from './warnings.js';
import type { SchemaLookup } from '../passes/schema-lookup.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { FilteredSelection, KnownReader, Selection, Selections } from './selections.js';
import { advertise } from '../replies.js';
import { noteDelivered, noteForbidden, recordsIn } from './audited.js';
import { compressionFor } from './compression.js';
import { keyOf, readShareReply, readShareRequest, writeShareReply, writeShareRequest } from '../fetch-messages.js';
import type {
  AcquiredPartition,
  AcquiredRange,
  Answered,
  FetchedPartitionName,
  ShareRequest,
} from '../fetch-messages.js';
import { NO_PROGRESS_MS } from './poll-backoff.js';
import { viewWithId } from './routes.js';
import type { TimedCall } from './timed-call.js';

/** The session as the client believes it to be. The broker's lacks the partitions that are paused. */
interface Session {
  readonly group: string | null;
  readonly member: string | null;
  readonly partitions: Map<string, FetchedPartitionName>;
}

interface Reading {
  readonly call: FetchCall;
  readonly reader: KnownReader;
}

interface Selected {
  readonly topic: string;
  readonly selection: Selection;
}

/** Shown for a stop at an unknown schema that this replica didn't see. Finding its id would use up a delivery. */
const UNKNOWN_SCHEMA_ADVICE =
  'The share group got stuck before this replica started, or on another one. If it stays stuck once the schema is ' +
  'there, run "winnow group reset" with --partition and --to earliest, which leaves the offsets in Kafka alone.';

export class ShareFetches {
  readonly #options: FilteringOptions;
  readonly #selections: Selections;
  readonly #warnings: Warnings;
  readonly #checks: FilterChecks;
  /** By connection. A broker also ends a session with its connection. */
  readonly #sessions = new WeakMap<FetchCall['disconnected'], Session>();

  constructor(options: FilteringOptions, selections: Selections, warnings: Warnings) {
    this.#options = options;
    this.#selections = selections;
    this.#warnings = warnings;
    this.#checks = new FilterChecks(options);
  }

  async answer(call: FetchCall, timed: TimedCall): Promise<Uint8Array[]> {
    const { version } = call;
    const request = readShareRequest(call.body, version);
    const asked = this.#updateSession(request, call);
    if (asked === undefined) {
      await timed.idle(NO_PROGRESS_MS);
      return writeShareReply({ error: KAFKA_ERRORS.shareSessionNotFound }, [], version);
    }
    const reading: Reading = { call, reader: { is: 'group', group: request.group ?? '' } };
    await call.learnTopics(asked.map(({ topic }) => topic));
    const [before, views] = await Promise.all([this.#select(reading, 'ofAsked', asked), this.#viewsIn(call, asked)]);
    for (const id of views) before.delete(id);
    const wanted: FetchedPartitionName[] = [];
    const paused: FetchedPartitionName[] = [];
    for (const one of asked) ((await this.#canServe(reading, one, before.get(one.topic))) ? wanted : paused).push(one);
    const reply = readShareReply(await timed.forward(buildBrokerRequest(request, wanted, paused, version)), version);
    for (const { records } of reply.partitions) this.#options.metrics.fetches.recordFetched('client', records.length);
    if (wanted.length === 0 && paused.length > 0) await timed.idle(request.waitMs);
    // The filter may have changed while the broker waited.
    const filled = reply.partitions.filter(({ acquired }) => acquired.length > 0);
    if (filled.length === 0 && onlyPolls(request)) await timed.idle(NO_PROGRESS_MS);
    const after = await this.#select(reading, 'ofFetched', filled);
    // Reserve the maximum reply memory, because acquired records that are cut from the reply lose a delivery attempt.
    if ([...after.values()].some(({ selection }) => selection.is === 'filtered'))
      await call.reserveMemory(FILTERED_BYTES_MAX);
    const bytesMax = Math.floor(FILTERED_BYTES_MAX / filled.length);
    const partitions = new Map<string, Answered<AcquiredPartition>>();
    for (const one of paused) {
      if (before.has(one.topic)) continue;
      const isView = views.has(one.topic);
      if (!isView) this.#warnings.closed(call, { reason: 'topic_unknown' });
      partitions.set(keyOf(one), { ...one, error: isView ? KAFKA_ERRORS.invalidTopic : KAFKA_ERRORS.unknownTopicId });
    }
    for (const one of reply.partitions) {
      const topic = one.error === KAFKA_ERRORS.topicForbidden ? call.topicNamed(one.topic) : undefined;
      if (topic !== undefined) noteForbidden(call, { reader: reading.reader, topic });
      partitions.set(keyOf(one), await this.#serve(reading, one, after.get(one.topic), bytesMax));
    }
    const endpoints = await advertise(reply.endpoints, call);
    return writeShareReply({ ...reply, endpoints }, [...partitions.values()], version);
  }

  /** Applies a request to its session. Returns undefined if the session wasn't opened on this connection. */
  #updateSession(request: ShareRequest, { disconnected }: FetchCall): FetchedPartitionName[] | undefined {
    const { group, member, epoch } = request;
    if (epoch === 0) this.#sessions.set(disconnected, { group, member, partitions: new Map() });
    const session = this.#sessions.get(disconnected);
    if (session?.group !== group || session.member !== member) return undefined;
    // The last request of a session only acknowledges.
    if (epoch < 0) return [];
    const { partitions } = session;
    for (const { topic, index } of request.partitions) partitions.set(keyOf({ topic, index }), { topic, index });
    for (const one of request.dropped) partitions.delete(keyOf(one));
    if (partitions.size > REQUEST_ITEMS_MAX) throw new BrokenMessage(`a session of ${partitions.size} partitions`);
    return [...partitions.values()];
  }

  /** Returns the topic ids that are views. None can be served: the broker keeps share state by the topic it reads. */
  async #viewsIn(call: FetchCall, partitions: readonly FetchedPartitionName[]): Promise<Set<string>> {
    const { policies, settings } = this.#options;
    const topics = await policies.kafkaTopics(settings.stream).catch((thrown: unknown) => {
      // The group's filter can't be looked up either, so its partitions wait.
      if (thrown instanceof Refusal) return undefined;
      throw thrown;
    });
    const ids = new Set(partitions.map(({ topic }) => topic));
    for (const id of ids) {
      const view = viewWithId(id, call, topics);
      if (view === undefined) ids.delete(id);
      else this.#warnings.closed(call, { reason: 'view_in_share_group', view: view.name });
    }
    return ids;
  }

  /** Returns the selections by topic id. An unknown id is left out. */
  async #select(
    { call, reader }: Reading,
    lookup: keyof Selections,
    partitions: readonly FetchedPartitionName[],
  ): Promise<Map<string, Selected>> {
    const readings = new Map<string, { reader: KnownReader; topic: string }>();
    for (const { topic: id } of partitions) {
      const topic = call.topicNamed(id);
      if (topic !== undefined) readings.set(id, { reader, topic });
    }
    const selections = await this.#selections[lookup]([...readings.values()]);
    return new Map([...readings].map(([id, one]) => [id, { topic: one.topic, selection: selections.get(one)! }]));
  }

  async #canServe(
    { call, reader }: Reading,
    { index }: FetchedPartitionName,
    selected: Selected | undefined,
  ): Promise<boolean> {
    if (selected === undefined) return false;
    const { topic, selection } = selected;
    if (selection.is === 'everything') return true;
    if (selection.is === 'filtered' && this.#isHeld({ call, reader }, selection, index)) return false;
    const problem =
      selection.is === 'problem' ? selection.problem : await this.#checks.check(selection, call.disconnected);
    if (problem !== undefined) this.#warnings.problem(call, reader, topic, problem);
    return problem === undefined;
  }

  /** Returns true if the partition is stuck, or waits for the schema registry. */
  #isHeld(reading: Reading, selection: FilteredSelection, partition: number): boolean {
    const { stops, common } = selection;
    if (stops === undefined) return false;
    const schemaLookup = stops.retrySchemaLookup(partition);
    if (schemaLookup?.problem !== undefined)
      this.#wait(reading, selection, partition, schemaLookup, schemaLookup.problem);
    const stop = stops.stopIn(partition);
    if (stop === undefined) return schemaLookup !== undefined;
    if (stops.hasMet(partition)) stops.noteStop(partition, stop);
    else if (stop.reason === 'unknown_schema')
      stops.noteWait(partition, {
        partition_id: partition,
        offset: stop.offset,
        reason: stop.reason,
        detail: UNKNOWN_SCHEMA_ADVICE,
      });
    this.#warnings.stuck(reading.call, reading.reader, common.topic, partition, stop);
    return true;
  }

  async #serve(
    reading: Reading,
    fetched: AcquiredPartition,
    selected: Selected | undefined,
    bytesMax: number,
  ): Promise<AcquiredPartition> {
    if (selected === undefined || fetched.acquired.length === 0) return emptied(fetched);
    const { topic, selection } = selected;
    reading.call.load?.noteFetch({ reader: reading.reader, topic });
    if (selection.is === 'filtered') return this.#filter(reading, fetched, selection, bytesMax);
    if (selection.is === 'problem') {
      this.#warnings.problem(reading.call, reading.reader, topic, selection.problem);
      return emptied(fetched);
    }
    this.#options.metrics.fetches.recordUnfiltered(fetched.records.length);
    reading.call.load?.noteUnfiltered({ reader: reading.reader, topic }, fetched.records.length);
    noteDelivered(reading.call, { reader: reading.reader, topic }, selection, recordsIn(fetched.records));
    return fetched;
  }

  /**
   * Filters one partition, and continues past faults. A share group has no order to keep, and otherwise good records
   * would lose a delivery attempt for each bad one.
   */
  async #filter(
    reading: Reading,
    fetched: AcquiredPartition,
    selection: FilteredSelection,
    bytesMax: number,
  ): Promise<AcquiredPartition> {
    const { call, reader } = reading;
    const { fetchFilter, metrics, settings } = this.#options;
    const terms = { ...selection.common, bytesMax, compression: compressionFor(call, settings) };
    const { index: partition, records } = fetched;
    const { stops } = selection;
    const source = { reader, topic: terms.topic };
    call.load?.noteFilter(source, terms.entry);
    let acquired = fetched.acquired.toSorted((a, b) => a.first - b.first);
    for (let faults = 0; acquired.length > 0; faults++) {
      const from = acquired[0]!.first;
      const skips = stops?.skipsIn(partition);
      const request: FetchFilterRequest = { ...terms, partition, records, from, acquired, skips };
      const filtered = (await fetchFilter.filter([request], call.disconnected))[0]!;
      if ('problem' in filtered) {
        if (!call.disconnected.aborted) this.#checks.keep(request, filtered.problem);
        this.#warnings.problem(call, reader, request.topic, filtered.problem);
        break;
      }
      const stop = stopOf(filtered);
      const { schemaLookup, unanswered } = filtered;
      if (stop !== undefined && faults === 0) this.#stop(reading, selection, partition, stop);
      // The first obstacle decides when the partition goes on.
      if (schemaLookup !== undefined && faults === 0) stops?.noteSchemaLookup(partition, schemaLookup);
      if (filtered.fault === undefined || faults === SHARE_FAULTS_MAX) {
        metrics.fetches.recordFiltered(stops?.reader.group, partition, filtered);
        call.load?.noteFiltered(source, filtered);
        noteDelivered(call, source, selection, filtered.counts.matched);
        stops?.noteServed(filtered);
        stops?.noteWait(partition, undefined);
        if (unanswered !== undefined) this.#wait(reading, selection, partition, schemaLookup!, unanswered);
        return { ...fetched, records: filtered.records, acquired: clipRanges(acquired, from, filtered.lastOffset) };
      }
      const { offset } = filtered.fault;
      acquired = [...clipRanges(acquired, from, offset - 1), ...clipRanges(acquired, offset + 1, Infinity)];
    }
    return emptied(fetched);
  }

  #stop({ call, reader }: Reading, { stops, common }: FilteredSelection, partition: number, stop: Stop): void {
    stops?.noteStop(partition, stop);
    this.#warnings.stuck(call, reader, common.topic, partition, stop);
  }

  #wait(
    { call, reader }: Reading,
    { stops, common }: FilteredSelection,
    partition: number,
    schemaLookup: SchemaLookup,
    problem: Problem,
  ): void {
    const wait = schemaWait(partition, schemaLookup, problem);
    stops?.noteWait(partition, wait);
    this.#warnings.schemaPending(call, reader, common.topic, wait);
  }
}

/**
 * Lists every wanted partition and forgets every paused one, so it doesn't matter what the broker's session had before.
 * A paused partition with acknowledgments is in both lists. The broker applies them, and then forgets the partition.
 */
function buildBrokerRequest(
  request: ShareRequest,
  wanted: readonly FetchedPartitionName[],
  paused: readonly FetchedPartitionName[],
  version: number,
): Uint8Array {
  const acknowledged = request.partitions.filter(({ acknowledgments }) => acknowledgments.length > 0);
  const partitions = new Map([...wanted, ...acknowledged].map((one) => [keyOf(one), one]));
  const dropped = request.epoch === 0 ? request.dropped : [...request.dropped, ...paused];
  const waitMs = onlyPolls(request) ? Math.max(request.waitMs, NO_PROGRESS_MS) : request.waitMs;
  return writeShareRequest({ ...request, waitMs }, [...partitions.values()], dropped, version);
}

/** True if the request neither acknowledges records nor ends its session, so that only records are waited for. */
function onlyPolls({ epoch, partitions }: ShareRequest): boolean {
  return epoch >= 0 && partitions.every(({ acknowledgments }) => acknowledgments.length === 0);
}

function clipRanges(ranges: readonly AcquiredRange[], first: number, last: number): AcquiredRange[] {
  return ranges
    .map((range) => ({ ...range, first: Math.max(range.first, first), last: Math.min(range.last, last) }))
    .filter((range) => range.first <= range.last);
}

function emptied(fetched: AcquiredPartition): AcquiredPartition {
  return { ...fetched, records: NO_BYTES, acquired: [] };
}

interface FilterCheck {
  readonly request: FetchFilterRequest;
  readonly problem: Problem;
  dueAtMs: number;
}

/**
 * Finds out when a share group's filter runs again, for example once the schema registry is back. It tries a copy of
 * the records on which the filter failed, because acquiring them anew would use up their deliveries.
 */
class FilterChecks {
  readonly #options: FilteringOptions;
  /** One for each group and topic, so that an outage costs one copy however many partitions there are. */
  readonly #checks = new RecentlyUsed<FilterCheck>(PAUSES_KEPT, SHARE_CHECK_BYTES_KEPT);

  constructor(options: FilteringOptions) {
    this.#options = options;
  }

  keep(request: FetchFilterRequest, problem: Problem): void {
    // Copy to shared memory once. Otherwise every retry would make such a copy, and V8 is slow to collect those.
    const records = new Uint8Array(sharedCopyOf(request.records));
    const check = { request: { ...request, records }, problem, dueAtMs: this.#options.clock.nowMs() + PAUSE_MS };
    this.#checks.set(checkKeyOf(request), check, records.length);
  }

  /** Returns why the filter still can't run, if it can't. */
  async check({ common, stops }: FilteredSelection, disconnected: AbortSignal): Promise<Problem | undefined> {
    const { clock, fetchFilter } = this.#options;
    const check = this.#checks.get(checkKeyOf(common));
    if (check === undefined || clock.nowMs() < check.dueAtMs) return check?.problem;
    check.dueAtMs = Infinity;
    const tried = fetchFilter
      .filter([check.request], disconnected)
      .finally(() => (check.dueAtMs = clock.nowMs() + PAUSE_MS));
    const filtered = (await tried)[0]!;
    const { partition, from } = check.request;
    stops?.noteWait(partition, 'problem' in filtered ? problemWait(partition, from, filtered.problem) : undefined);
    if ('problem' in filtered) return filtered.problem;
    this.#checks.delete(checkKeyOf(common));
    return undefined;
  }
}

function checkKeyOf({ topic, entry }: FilteredSelection['common']): string {
  return JSON.stringify([topic, entry.policy]);
}
