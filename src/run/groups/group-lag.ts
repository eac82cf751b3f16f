/**
 * Measures how far groups and the readers of views are behind (docs/contract/catalog.md §8). It asks the log itself, so
 * the figures don't depend on a consumer being alive or on what this replica has served.
 *
 * One measurement serves one list or scrape. It runs one small scan at a time, and finds each partition's range only once.
 */
import type { FaultState, LogPlace, Progress, StoredOffset } from '../../catalog/catalog.js';
import type { ViewObject } from '../../catalog/views/view.js';
import type { Clock } from '../../core/clock.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { SAMPLE_BYTES, SAMPLE_RECORDS, SAMPLE_SCANS_MAX } from '../../core/limits/status-limits.js';
import { checkStoredOffset, type LogState } from '../../core/same-log.js';
import type { Cluster } from '../../kafka/client/cluster.js';
import type { Commits } from '../../kafka/client/questions.js';
import { KafkaOffsetLookup, type TopicReaders } from '../../kafka/client/offset-lookup.js';
import type { FetchMetrics } from '../../metrics/fetch-metrics.js';
import type { ResolvedEntry } from '../../scan/plan/plan-resolved.js';
import type { Range } from '../../source/remote/remote-log.js';
import type { GroupStatus, Membership, ViewFigures, ViewReader } from '../../wire/group-status.js';
import type { PlainPage } from '../../scan/pages/plain-page.js';
import type { ScanRequest } from '../../wire/scan-request.js';
import { remoteTopicOf } from '../broker-log.js';
import type { Rights } from '../run-request.js';
import type { Runner } from '../runner.js';
import { scanPage } from '../scan-page.js';
import { NO_GROUP, type Probe, storedRange, UNFILTERED } from '../stored-range.js';
import type { GroupTallies } from './group-tallies.js';
import { committedFigures, type Figures, membershipOf, problemFor, totalsOf } from './kafka-lag.js';
import { knownRanges, type KnownRanges } from './known-ranges.js';

/** Lag measurements have their own shard, so they don't use up the slots of a consumer's. */
const SHARD = 'group-status';

const NO_PARTITION = 'The topic has no such partition. If it was deleted, reset the group to earliest there.';

export interface LagOptions {
  readonly runner: Runner;
  readonly clock: Clock;
  readonly gone: AbortSignal;
  /** The time for one group. Partitions that aren't reached by then get a problem. */
  readonly groupMsMax: number;
  /** If false, records are sampled only where nothing else can vouch for a stored offset. */
  readonly isEstimating?: boolean;
  /** The cluster behind this replica's Kafka listener, and the stream of its groups. */
  readonly kafka: { readonly cluster: Cluster; readonly stream: string } | undefined;
  readonly tallies: GroupTallies | undefined;
  readonly fetches: Pick<FetchMetrics, 'ofGroup'>;
  isInKafka(progress: Progress): boolean;
  /** Chooses the log of a group that has not read yet. Throws if there is no obvious one. */
  defaultPlace(stream: string): LogPlace;
  readonly rights?: Rights | undefined;
  /** Throws unless the caller could run this scan itself. */
  checkAccess?(request: ScanRequest): void;
}

/** The partitions of a group's topic, and how to measure one. */
interface Measurable {
  readonly ids: Iterable<number>;
  readonly place?: LogPlace;
  figuresOf(id: number): Figures | Promise<Figures>;
}

interface Ranged extends Pick<Measurable, 'ids'> {
  /** What a stored offset must fit. Only some brokers tell that without a scan. */
  readonly log?: LogState | undefined;
  /** `done` is the offset at which the group goes on. */
  rangeOf(this: void, request: ScanRequest, done: number): Range | Promise<Range>;
}

/** The cluster behind the Kafka listener. */
interface Listener {
  readonly lookup: KafkaOffsetLookup;
  readonly rangesOf: KnownRanges;
}

export class LagMeasurement {
  readonly #options: LagOptions;
  readonly #topics = new Map<string, Promise<readonly number[]>>();
  readonly #ranges = new Map<string, Promise<Range>>();
  /** By broker. */
  readonly #known = new Map<string, KnownRanges>();
  #listener: Listener | undefined;

  constructor(options: LagOptions) {
    this.#options = options;
  }

  /** A log that can't be read becomes a `problem` in the result. */
  async measure(progress: Progress): Promise<GroupStatus> {
    const isInKafka = this.#options.isInKafka(progress);
    // The catalog's offsets are those of consumers that read over HTTP.
    const offsets = isInKafka ? new Map<number, StoredOffset>() : progress.offsets;
    await nextTurn();
    const topic = await (isInKafka ? this.#inKafka(progress) : this.#inLog(progress)).catch(problemFor);
    const ids = new Set([...('ids' in topic ? topic.ids : []), ...offsets.keys(), ...progress.faults.keys()]);
    const partitions: GroupStatus['partitions'] = [];
    for (const id of [...ids].toSorted((a, b) => a - b)) {
      const stored = offsets.get(id);
      partitions.push({
        partition_id: id,
        ...(stored === undefined ? {} : { stored_offset: stored.offset }),
        ...('ids' in topic ? await topic.figuresOf(id) : {}),
        ...faultMembers(progress.faults.get(id)),
      });
    }
    return this.#completed(progress, {
      ...progress.group,
      ...('ids' in topic ? totalsOf(partitions) : topic),
      ...('place' in topic && { place: topic.place }),
      ...(isInKafka ? { offsets_in_kafka: true as const } : {}),
      ...faultMembers(worstFault(progress)),
      partitions,
    });
  }

  /** `progress` is that of the view's key, if the catalog has one. */
  async ofView(progress: Progress | undefined, view: ViewObject): Promise<ViewFigures> {
    await nextTurn();
    const readers = await this.#readersOf(view).catch((thrown: unknown) => ({
      groups: [],
      groups_problem: problemFor(thrown).problem,
    }));
    if (progress === undefined) return { stuck: false, partitions: [], ...readers };
    const faults = [...progress.faults].toSorted(([a], [b]) => a - b);
    const partitions = faults.map(([partition_id, met]) => ({ partition_id, ...faultMembers(met) }));
    return this.#completed(progress, { ...faultMembers(worstFault(progress)), partitions, ...readers });
  }

  /** Returns the commits of all Kafka groups, from which {@link ofView} takes its figures. */
  async kafkaReaders(stream: string): Promise<TopicReaders> {
    return this.#listenerOf(stream).lookup.readers();
  }

  /** Returns the members of Kafka groups that have just been measured on `topic`, in their order. */
  async kafkaMembers(stream: string, topic: string, groups: readonly string[]): Promise<Membership[]> {
    try {
      return (await this.#listenerOf(stream).lookup.describe(groups)).map((one) => membershipOf(one, topic));
    } catch (thrown) {
      return groups.map(() => ({ members_problem: problemFor(thrown).problem }));
    }
  }

  /** Adds what only this replica knows. */
  #completed<Status extends GroupStatus | ViewFigures>({ group }: Progress, status: Status): Status {
    const { tallies, fetches } = this.#options;
    const listener = fetches.ofGroup(group);
    return { ...(tallies?.completed(status, group) ?? status), ...(listener && { listener }) };
  }

  async #readersOf(view: ViewObject): Promise<Pick<ViewFigures, 'groups' | 'groups_problem'>> {
    const { lookup, rangesOf } = this.#listenerOf(view.stream);
    const { commits, refusal } = await lookup.readers();
    const groups: ViewReader[] = [];
    for (const [group, read] of [...(commits.get(view.name) ?? [])].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
      const committed = read();
      if (committed.size === 0) continue;
      const partitions = await baseFigures(rangesOf, view, committed).catch(problemFor);
      const figures = Array.isArray(partitions)
        ? { ...totalsOf(partitions), partitions }
        : { ...partitions, partitions: [] };
      groups.push({ group, ...(commits.get(view.topic)?.has(group) === true ? { reads_base: true } : {}), ...figures });
    }
    return { groups, ...(refusal && { groups_problem: problemFor(refusal).problem }) };
  }

  /** Like Kafka's own tools, this counts up to the high watermark: the broker doesn't know a group's isolation. */
  async #inKafka({ group: { stream, topic, group } }: Progress): Promise<Measurable> {
    const { lookup, rangesOf } = this.#listenerOf(stream);
    const commits = await lookup.commits(group, topic);
    const { partitions } = await rangesOf({ stream, topic, isCommitted: false }, commits);
    return { ids: partitions.keys(), figuresOf: (id) => committedFigures(partitions[id], commits, id) };
  }

  async #inLog(progress: Progress): Promise<Measurable> {
    const { clock, groupMsMax, defaultPlace, checkAccess, isEstimating = true } = this.#options;
    const endsAtMs = clock.nowMs() + groupMsMax;
    const { stream, topic, group } = progress.group;
    const place = typeof progress.place === 'object' ? progress.place : defaultPlace(stream);
    const { ids, log, rangeOf } = await ('broker' in place
      ? this.#onBroker(progress, place)
      : this.#inStore(progress, place, endsAtMs));
    const figuresOf = async (partition_id: number): Promise<Figures> => {
      const partition = { source: { stream, topic }, partition_id, ...place };
      const request: ScanRequest = { v: 1, ...partition, filters: [{ id: 'status', group }], reply: 'count' };
      const stored = progress.offsets.get(partition_id) ?? null;
      const done = (stored?.offset ?? -1) + 1;
      const figures: Figures = {};
      try {
        checkAccess?.(request);
        const { start, end } = await rangeOf(request, done);
        const left = { start: Math.max(start, done), end };
        figures.end_offset = end;
        figures.lag = Math.max(end - left.start, 0);
        if (log !== undefined && stored !== null) checkStoredOffset(log, stored, group, '');
        if (log !== undefined && left.start === end) return { ...figures, estimated_matches_left: 0 };
        if (!isEstimating && (stored === null || (log !== undefined && done <= end))) return figures;
        if (clock.nowMs() > endsAtMs) refuse('unavailable', 'The matches that are left were not estimated in time.');
        return { ...figures, ...(await this.#sample(request, entryOf(progress, stored), left)) };
      } catch (thrown) {
        const { problem } = problemFor(thrown);
        // An offset of another log says nothing about this one, and only the sample can vouch for one beyond the end.
        if (problem.code === 'source_changed' || done > (figures.end_offset ?? done)) delete figures.lag;
        return { ...figures, problem };
      }
    };
    return { ids, place, figuresOf };
  }

  /** A broker tells the ranges of all partitions at once. */
  async #onBroker(
    { group: { stream, topic }, offsets }: Progress,
    place: LogPlace & { broker: string },
  ): Promise<Ranged> {
    const remote = this.#options.runner.topics.remoteOf(place.broker, stream);
    const rangesOf = kept(this.#known, place.broker, () => knownRanges(remote.offsetLookup(this.#options.gone)));
    const reached = new Map([...offsets].map(([id, { offset }]) => [id, offset + 1]));
    const { log, partitions } = await rangesOf(remoteTopicOf({ ...place, source: { stream, topic } }), reached);
    const rangeOf: Ranged['rangeOf'] = ({ partition_id }) => {
      const range = partitions[partition_id] ?? refuse('not_found', NO_PARTITION);
      if (range instanceof Refusal) throw range;
      return range;
    };
    return { ids: partitions.keys(), log, rangeOf };
  }

  async #inStore({ group: { stream, topic } }: Progress, log: LogPlace, endsAtMs: number): Promise<Ranged> {
    const { runner, clock, rights } = this.#options;
    const wanted = { stream, topic, log, grants: rights?.stores };
    const ids = await kept(this.#topics, JSON.stringify(wanted), () => runner.topics.list(wanted, SHARD));
    if (ids.length === 0) refuse('not_found', 'No partition of this topic was found.');
    const rangeOf: Ranged['rangeOf'] = async (request, done) => {
      if (clock.nowMs() > endsAtMs) refuseLate();
      const key = JSON.stringify([wanted, request.partition_id]);
      // The group may have read records that arrived after the range was found for another group.
      if (done > ((await this.#ranges.get(key))?.end ?? Infinity)) this.#ranges.delete(key);
      const probe: Probe = (start) => this.#scan({ ...request, start, max_examined: 1, reply: 'offsets' }, UNFILTERED);
      return kept(this.#ranges, key, () => storedRange(probe));
    };
    return { ids, rangeOf };
  }

  /** Replicas that share a catalog may listen for different clusters, or for none. */
  #listenerOf(stream: string): Listener {
    const { kafka, gone } = this.#options;
    if (kafka?.stream !== stream)
      refuse('unsupported', 'Kafka has these offsets. Ask a replica that runs the Kafka listener for this stream.');
    const lookup = this.#listener?.lookup ?? new KafkaOffsetLookup(kafka.cluster, gone);
    return (this.#listener ??= { lookup, rangesOf: knownRanges(lookup) });
  }

  /** Runs the group's filter on its next records. The scan also checks that the stored offset fits the log. */
  async #sample(request: ScanRequest, entry: ResolvedEntry, { start, end }: Range): Promise<Figures> {
    const budgets = { count: SAMPLE_RECORDS, max_examined: SAMPLE_RECORDS, max_examined_bytes: SAMPLE_BYTES };
    const lag = Math.max(end - start, 0);
    let next = start;
    let examined = 0;
    let matches = 0;
    for (let scans = 0; scans < SAMPLE_SCANS_MAX; scans++) {
      const page = await this.#scan({ ...request, ...budgets, start: { offset: next } }, entry);
      examined += page.examined;
      matches += page.examined - page.rejected - page.dropped;
      if (page.stop === 'end_of_visible') return { estimated_matches_left: Math.min(matches, lag) };
      next = page.next_scan_offset ?? next;
      if (page.stop !== 'fault') break;
      next += 1;
    }
    // The share is by offsets, not by records, because a compacted log has gaps.
    return examined === 0 ? {} : { estimated_matches_left: Math.round((matches * lag) / (next - start)) };
  }

  async #scan(request: ScanRequest, entry: ResolvedEntry): Promise<PlainPage> {
    const { runner, clock, gone, rights } = this.#options;
    const asker = { shard: SHARD, arrivedAtMs: clock.nowMs(), requestId: SHARD, rights };
    const page = await scanPage(runner, { request, resolved: new Map([[0, entry]]), isCounted: false }, asker, gone);
    return page.stop === 'deadline' || page.stop === 'cancelled' ? refuseLate() : page;
  }
}

/** Unlike a read, this accepts a paused revision: a paused group falls behind too. */
function entryOf({ revision: definition }: Progress, stored: StoredOffset | null): ResolvedEntry {
  if (definition === null) return { ...UNFILTERED, stored };
  const { filter_id, revision } = definition;
  return { policy: { group: NO_GROUP, revision: { filter_id, revision } }, definition, stored };
}

/** A group commits on the view, at the offsets of the base. */
async function baseFigures(
  rangesOf: KnownRanges,
  view: ViewObject,
  commits: Commits,
): Promise<ViewReader['partitions']> {
  const { id, partitions } = await rangesOf({ stream: view.stream, topic: view.topic, isCommitted: false }, commits);
  if (id !== view.base_id) refuse('source_changed', `The topic ${view.topic} was deleted and created again.`);
  return partitions.map((range, partition_id) => ({ partition_id, ...committedFigures(range, commits, partition_id) }));
}

/** Returns the latest fault. One that still stops the reader comes first. */
function worstFault({ faults }: Progress): FaultState | undefined {
  return [...faults.values()].toSorted(
    (a, b) => Number(b.isStuck) - Number(a.isStuck) || b.fault.at_micros - a.fault.at_micros,
  )[0];
}

function faultMembers(met: FaultState | undefined): Pick<GroupStatus, 'stuck' | 'last_fault'> {
  return met === undefined ? { stuck: false } : { stuck: met.isStuck, last_fault: met.fault };
}

/** An embedded catalog answers on this thread, and thousands of groups may need no scan. */
function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function refuseLate(): never {
  refuse('unavailable', 'This partition was not measured in time.');
}

function kept<Key, T>(known: Map<Key, T>, key: Key, find: () => T): T {
  if (!known.has(key)) known.set(key, find());
  return known.get(key)!;
}
