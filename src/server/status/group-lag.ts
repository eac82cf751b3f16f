/**
 * Measures how far groups and the readers of views are behind (docs/contract/catalog.md §8). It asks the log itself, so
 * the figures don't depend on a consumer being alive or on what this replica has served.
 *
 * One measurement serves one list or scrape. It runs one small scan at a time, and finds each partition's range only
 * once.
 *
 * A broker reports all ranges of a topic at once: one Metadata request, and two ListOffsets requests for each leader. So
 * only `estimated_matches_left` needs a scan for each partition, and only it can be late.
 */
import type { FaultState, LogSource, Progress, StoredOffset, ViewProgress } from '../catalog/catalog.js';
import type { GroupStarts } from '../catalog/groups/start-note.js';
import type { StoredView } from '../catalog/views/view.js';
import type { Clock } from '../../core/clock.js';
import { asRefusal, Refusal, refuse } from '../../core/error-codes.js';
import { SAMPLE_BYTES, SAMPLE_RECORDS, SAMPLE_SCANS_MAX } from '../../core/limits/status-limits.js';
import { LoopShare } from '../../core/loop-share.js';
import { checkStoredOffset } from '../../core/same-log.js';
import type { Cluster } from '../../connectors/kafka/client/cluster.js';
import { KafkaOffsetLookup, type TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';
import type { FetchMetrics } from '../metrics/fetch-metrics.js';
import type { ResolvedEntry } from '../../engine/scan/plan/plan-resolved.js';
import {
  EVERY_RECORD,
  NO_GROUP,
  type PartitionPlace,
  type QueryFilter,
  type ScanQuery,
} from '../../engine/scan/plan/query.js';
import type { Range, TopicRanges } from '../../connectors/remote/remote-log.js';
import type { GroupStatus, Membership, PlaceRisks, ViewFigures, ViewReader } from '../../api/group-status.js';
import type { PlainPage } from '../../engine/scan/pages/plain-page.js';
import type { RequestContext, Rights } from '../run/run-request.js';
import type { Runner } from '../run/runner.js';
import type { GroupTallies } from './group-tallies.js';
import {
  committedFigures,
  type Figures,
  furtherSide,
  type KnownPlaces,
  membershipOf,
  placeFactsOf,
  problemFor,
  totalsOf,
  unreadRange,
} from '../../views/status/kafka-lag.js';
import { knownRanges, type KnownRanges } from './known-ranges.js';
import { KnownStarts } from '../../views/status/known-starts.js';
import { positionsOf } from '../../views/positions/position.js';
import { lacksEvidence, lacksPlace, risksOf } from '../../views/positions/risks.js';
import { SharedRanges } from './shared-ranges.js';

/** Lag measurements have their own shard, so they don't use up the slots of a consumer's. */
export const STATUS_SHARD = 'group-status';

export interface LagOptions {
  readonly runner: Runner;
  readonly clock: Clock;
  readonly disconnected: AbortSignal;
  /** The time for one group. Partitions that aren't reached by then get a problem. */
  readonly groupMsMax: number;
  /** If false, records are sampled only where nothing else can vouch for a stored offset. */
  readonly isEstimating?: boolean;
  /** The cluster behind this replica's Kafka listener, the stream of its groups, and `kafka.keep_place`. */
  readonly kafka: { readonly cluster: Cluster; readonly stream: string; readonly keepsPlace: boolean } | undefined;
  starts(): Pick<GroupStarts, 'ofGroups'>;
  /** Tells the groups that read views. By default the measurement asks for them itself. */
  readonly kafkaGroups?: KafkaOffsetLookup | undefined;
  /** Adds the risk that a Kafka group's offsets expire. */
  withExpiry<Status extends PlaceRisks>(status: Status, topic: string, group: string): Status;
  readonly tallies: GroupTallies | undefined;
  readonly fetches: Pick<FetchMetrics, 'ofGroup'>;
  isInKafka(progress: Progress): boolean;
  /** Chooses the log of a group that has not read yet. Throws if there is no obvious one. */
  defaultPlace(stream: string): LogSource;
  readonly rights?: Rights | undefined;
  readonly callerId?: string | undefined;
  /** Throws unless the caller could read this partition through the group itself. */
  checkAccess?(place: PartitionPlace, group: string): void;
}

/** The partitions of a group's topic, and how to measure one. */
interface Measurable {
  readonly ids: Iterable<number>;
  readonly place?: LogSource;
  readonly risks?: PlaceRisks;
  figuresOf(id: number): Figures | Promise<Figures>;
}

/** The figures of a Kafka group, with each partition of its topic in order. */
type KafkaReader = Pick<ViewReader, 'group' | 'partitions'>;

/** The cluster behind the Kafka listener. */
interface Listener {
  readonly lookup: KafkaOffsetLookup;
  readonly rangesOf: KnownRanges;
  readonly starts: KnownStarts;
  readonly keepsPlace: boolean;
}

const NONE: ReadonlyMap<number, number> = new Map();

export class LagMeasurement {
  readonly #options: LagOptions;
  readonly #ranges: SharedRanges;
  readonly #share: LoopShare;
  #listener: Listener | undefined;

  constructor(options: LagOptions) {
    const { runner, disconnected } = options;
    this.#options = options;
    this.#share = new LoopShare(options.clock);
    this.#ranges = new SharedRanges(runner.logs, { ...this.#asker(), signal: disconnected });
  }

  /** A log that can't be read becomes a `problem` in the result. */
  async measure(progress: Progress): Promise<GroupStatus> {
    const isInKafka = this.#options.isInKafka(progress);
    // The catalog's offsets are those of consumers that read over HTTP.
    const offsets = isInKafka ? new Map<number, StoredOffset>() : progress.offsets;
    await this.#share.yieldIfDue();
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
      ...('risks' in topic && this.#options.withExpiry(topic.risks, progress.group.topic, progress.group.group)),
      ...faultMembers(worstFault(progress)),
      partitions,
    });
  }

  /** `progress` is that of the view's key, if the catalog has one. */
  async ofView(progress: ViewProgress | undefined, view: StoredView): Promise<ViewFigures> {
    await this.#share.yieldIfDue();
    const readers = await this.#readersOf(view).catch((thrown: unknown) => ({
      groups: [],
      groups_problem: problemFor(thrown).problem,
    }));
    if (progress === undefined) return { stuck: false, partitions: [], ...readers };
    const faults = [...progress.faults].toSorted(([a], [b]) => a - b);
    const partitions = faults.map(([partition_id, met]) => ({ partition_id, ...faultMembers(met) }));
    return this.#completed(progress, { ...faultMembers(worstFault(progress)), partitions, ...readers });
  }

  /**
   * Returns, for each Kafka group that has just been measured on `topic`, the offsets of each partition that it has not
   * committed. Without a commit they begin at the log's start. A group is left out if it has no commit or floor at all,
   * or if a partition is unknown.
   */
  async unreadOf(
    stream: string,
    topic: string,
    readers: readonly KafkaReader[],
    view?: string,
  ): Promise<Map<string, Range[]>> {
    const unread = new Map<string, Range[]>();
    for (const { group, partitions } of readers) {
      if (partitions.every(({ lag }) => lag === undefined)) continue;
      const { rangesOf, starts } = this.#listenerOf(stream);
      const whole = await rangesOf({ stream, topic, isCommitted: false }, new Map()).catch(asRefusal);
      if (whole instanceof Refusal) break;
      const seen = positionsOf({
        notes: (await starts.of(group, view ?? topic))?.values(),
      });
      const ranges = partitions.map((one) =>
        unreadRange(one, whole.partitions[one.partition_id], seen(one.partition_id).policy),
      );
      if (ranges.every((range) => range !== undefined)) unread.set(group, ranges);
    }
    return unread;
  }

  /** Returns the commits of all Kafka groups, from which {@link ofView} takes its figures. */
  async kafkaReaders(stream: string): Promise<TopicReaders> {
    return this.#groupsOf(stream).readers();
  }

  /** Returns the Kafka groups whose members have partitions of `topic`, as far as the broker tells. */
  async runningOn(stream: string, topic: string): Promise<string[]> {
    if (this.#options.kafka?.stream !== stream) return [];
    const running = await this.#groupsOf(stream).assignments().catch(asRefusal);
    return running instanceof Refusal ? [] : [...(running.assigned.get(topic)?.keys() ?? [])];
  }

  /** Returns the members of Kafka groups that have just been measured on `topic`, in their order. */
  async kafkaMembers(stream: string, topic: string, groups: readonly string[]): Promise<Membership[]> {
    try {
      return (await this.#groupsOf(stream).describe(groups)).map((one) => membershipOf(one, topic));
    } catch (thrown) {
      return groups.map(() => ({ members_problem: problemFor(thrown).problem }));
    }
  }

  /** Adds what only this replica knows. */
  #completed<Status extends GroupStatus | ViewFigures>({ group }: Pick<Progress, 'group'>, status: Status): Status {
    const { tallies, fetches } = this.#options;
    const listener = fetches.ofGroup(group);
    return { ...(tallies?.completed(status, group) ?? status), ...(listener && { listener }) };
  }

  async #readersOf(view: StoredView): Promise<Pick<ViewFigures, 'groups' | 'groups_problem'>> {
    const listener = this.#listenerOf(view.stream);
    const lookup = this.#groupsOf(view.stream);
    const [readers, running] = await Promise.all([lookup.readers(), lookup.assignments()]);
    const commits = readers.commits.get(view.name);
    const floors = listener.keepsPlace ? readers.floors.get(view.name) : undefined;
    const assigned = running.assigned.get(view.name);
    const groups: ViewReader[] = [];
    const allGroups = (): string[] => [...readers.commits.values()].flatMap((byGroup) => [...byGroup.keys()]);
    for (const group of [...new Set([...(commits?.keys() ?? []), ...(assigned?.keys() ?? [])])].toSorted()) {
      const places = { commits: commits?.get(group)?.() ?? NONE, floors: floors?.get(group)?.() ?? NONE };
      if (places.commits.size + places.floors.size === 0 && !assigned?.has(group)) continue;
      const notes = await listener.starts.of(group, view.name, allGroups);
      const baseCommits = readers.commits.get(view.topic)?.get(group)?.();
      const baseFloors = readers.floors.get(view.topic)?.get(group)?.() ?? NONE;
      const known = { ...places, notes, baseCommits: new Map([...baseFloors, ...(baseCommits ?? NONE)]) };
      const figures = await baseFigures(listener, view, group, known, assigned?.get(group)).catch(
        (thrown: unknown) => ({
          ...problemFor(thrown),
          partitions: [],
        }),
      );
      const readsBase = (baseCommits?.size ?? 0) > 0;
      const onBase = { commits: baseCommits ?? NONE, floors: baseFloors };
      const reader: ViewReader = {
        group,
        ...(readsBase && { reads_base: true, ...furtherSide(places, onBase) }),
        ...figures,
      };
      groups.push(this.#options.withExpiry(reader, view.name, group));
    }
    const refusal = readers.refusal ?? running.refusal;
    return { groups, ...(refusal && { groups_problem: problemFor(refusal).problem }) };
  }

  /** Like Kafka's own tools, this counts up to the high watermark: the broker doesn't know a group's isolation. */
  async #inKafka({ group: { stream, topic, group }, revision }: Progress): Promise<Measurable> {
    const { lookup, rangesOf, starts, keepsPlace } = this.#listenerOf(stream);
    const { commits, floors } = await lookup.places(group, topic);
    const places = { commits, floors: keepsPlace && revision !== null ? floors : NONE };
    const { partitions } = await rangesPast(rangesOf, stream, topic, places);
    const measurable: Measurable = {
      ids: partitions.keys(),
      figuresOf: (id) => committedFigures(partitions[id], places, id),
    };
    if (revision === null) return measurable;
    const known = { ...places, notes: await starts.of(group, topic) };
    const isInDoubt = placeFactsOf(partitions, known, undefined).some((one) => lacksPlace(one) || lacksEvidence(one));
    const assigned = isInDoubt ? (await lookup.assignments()).assigned.get(topic)?.get(group) : undefined;
    return { ...measurable, risks: risksOf(placeFactsOf(partitions, known, assigned), keepsPlace, { group, topic }) };
  }

  async #inLog(progress: Progress): Promise<Measurable> {
    const { clock, groupMsMax, defaultPlace, checkAccess, isEstimating = true } = this.#options;
    const endsAtMs = clock.nowMs() + groupMsMax;
    const { stream, topic, group } = progress.group;
    const place = typeof progress.place === 'object' ? progress.place : defaultPlace(stream);
    const named = { ...place, source: { stream, topic } };
    const ranges = await this.#ranges.of(named);
    const figuresOf = async (partition_id: number): Promise<Figures> => {
      const partition = { ...named, partition_id };
      const stored = progress.offsets.get(partition_id) ?? null;
      const done = (stored?.offset ?? -1) + 1;
      const figures: Figures = {};
      try {
        checkAccess?.(partition, group);
        if (ranges.isScanned && clock.nowMs() > endsAtMs) refuseLate();
        const { start, end, state: log } = await ranges.rangeOf(partition_id, done);
        const left = { start: Math.max(start, done), end };
        figures.end_offset = end;
        figures.lag = Math.max(end - left.start, 0);
        if (log !== undefined && stored !== null) checkStoredOffset(log, stored, group, '');
        if (log !== undefined && left.start === end) return { ...figures, estimated_matches_left: 0 };
        if (!isEstimating && (stored === null || (log !== undefined && done <= end))) return figures;
        if (clock.nowMs() > endsAtMs) refuse('unavailable', 'The matches that are left were not estimated in time.');
        const filter = { group, resolved: entryOf(progress, stored) };
        return { ...figures, ...(await this.#sample(partition, filter, left)) };
      } catch (thrown) {
        const { problem } = problemFor(thrown);
        // An offset of another log says nothing about this one, and only the sample can vouch for one beyond the end.
        if (problem.code === 'source_changed' || done > (figures.end_offset ?? done)) delete figures.lag;
        return { ...figures, problem };
      }
    };
    return { ids: ranges.ids, place, figuresOf };
  }

  #groupsOf(stream: string): KafkaOffsetLookup {
    return this.#options.kafkaGroups ?? this.#listenerOf(stream).lookup;
  }

  /** Replicas that share a catalog may listen for different clusters, or for none. */
  #listenerOf(stream: string): Listener {
    const { kafka, disconnected } = this.#options;
    if (kafka?.stream !== stream)
      refuse('unsupported', 'Kafka has these offsets. Ask a replica that runs the Kafka listener for this stream.');
    const lookup = this.#listener?.lookup ?? new KafkaOffsetLookup(kafka.cluster, disconnected);
    return (this.#listener ??= {
      lookup,
      rangesOf: knownRanges(lookup),
      starts: new KnownStarts(this.#options.starts(), stream),
      keepsPlace: kafka.keepsPlace,
    });
  }

  /** Runs the group's filter on its next records. The scan also checks that the stored offset fits the log. */
  async #sample(place: PartitionPlace, filter: QueryFilter, { start, end }: Range): Promise<Figures> {
    const budgets = { count: SAMPLE_RECORDS, max_examined: SAMPLE_RECORDS, max_examined_bytes: SAMPLE_BYTES };
    const lag = Math.max(end - start, 0);
    let next = start;
    let examined = 0;
    let matches = 0;
    for (let scans = 0; scans < SAMPLE_SCANS_MAX; scans++) {
      const page = await this.#scan({ place, filters: [filter], start: { offset: next }, reply: 'count', budgets });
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

  async #scan(query: ScanQuery): Promise<PlainPage> {
    const { runner, disconnected } = this.#options;
    const page = await runner.readPage({ query, isCounted: false }, this.#asker(), disconnected);
    return page.stop === 'deadline' || page.stop === 'cancelled' ? refuseLate() : page;
  }

  #asker(): RequestContext {
    const { clock, rights, callerId } = this.#options;
    return { shard: STATUS_SHARD, arrivedAtMs: clock.nowMs(), requestId: STATUS_SHARD, rights, callerId };
  }
}

/** Unlike a read, this accepts a paused revision: a paused group falls behind too. */
function entryOf({ revision: definition }: Progress, stored: StoredOffset | null): ResolvedEntry {
  if (definition === null) return { ...EVERY_RECORD.resolved, stored };
  const { filter_id, revision } = definition;
  return { policy: { group: NO_GROUP, revision: { filter_id, revision } }, definition, stored };
}

/** A group commits on the view, at the offsets of the base. */
async function baseFigures(
  { rangesOf, keepsPlace }: Listener,
  view: StoredView,
  group: string,
  places: KnownPlaces,
  assigned: ReadonlySet<number> | undefined,
): Promise<Omit<ViewReader, 'group'>> {
  const { id, partitions: ranges } = await rangesPast(rangesOf, view.stream, view.topic, places);
  if (id !== view.base_id)
    refuse('source_changed', `A broker says that the topic ${view.topic} was deleted and created again.`);
  const partitions = ranges.map((range, at) => ({ partition_id: at, ...committedFigures(range, places, at) }));
  return {
    ...totalsOf(partitions),
    partitions,
    ...risksOf(placeFactsOf(ranges, places, assigned), keepsPlace, { group, topic: view.name }),
  };
}

/** Returns ranges that are no older than the group's commits and floors. */
function rangesPast(rangesOf: KnownRanges, stream: string, topic: string, places: KnownPlaces): Promise<TopicRanges> {
  return rangesOf({ stream, topic, isCommitted: false }, new Map([...places.floors, ...places.commits]));
}

/** Returns the latest fault. One that still stops the reader comes first. */
function worstFault({ faults }: Pick<Progress, 'faults'>): FaultState | undefined {
  return [...faults.values()].toSorted(
    (a, b) => Number(b.isStuck) - Number(a.isStuck) || b.fault.at_micros - a.fault.at_micros,
  )[0];
}

function faultMembers(met: FaultState | undefined): Pick<GroupStatus, 'stuck' | 'last_fault'> {
  return met === undefined ? { stuck: false } : { stuck: met.isStuck, last_fault: met.fault };
}

function refuseLate(): never {
  refuse('unavailable', 'This partition was not measured in time.');
}
