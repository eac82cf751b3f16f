/**
 * Measures how far groups and the readers of views are behind (docs/contract/catalog.md §8). It asks the log itself, so
 * the figures don't depend on a consumer being alive or on what this replica has served.
 *
 * One measurement serves one list or scrape. It runs one small scan at a time, and finds each partition's range only
 * once.
 *
 * A broker reports all ranges of a topic at once: one Metadata request, and two ListOffsets requests for each leader. So
 * only `estimated_matches_left` needs a scan for each partition, and only that figure can run out of time.
 */
import type { FaultState, LogSource, Progress, StoredOffset, ViewProgress } from '../catalog/catalog.js';
import type { StoredView } from '../catalog/views/view.js';
import type { Clock } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import { SAMPLE_BYTES, SAMPLE_RECORDS, SAMPLE_SCANS_MAX } from '../../core/limits/status-limits.js';
import { LoopShare } from '../../core/loop-share.js';
import { checkStoredOffset } from '../../core/same-log.js';
import type { FetchMetrics } from '../metrics/fetch-metrics.js';
import type { ResolvedEntry } from '../../engine/scan/plan/plan-resolved.js';
import {
  EVERY_RECORD,
  NO_GROUP,
  type PartitionLocation,
  type QueryFilter,
  type ScanQuery,
} from '../../engine/scan/plan/query.js';
import type { Range } from '../../connectors/remote/remote-log.js';
import type { GroupStatus, Membership, Overtaken, ViewFigures } from '../../api/group-status.js';
import type { PlainPage } from '../../engine/scan/pages/plain-page.js';
import type { RequestContext, Rights } from '../run/run-request.js';
import type { Runner } from '../run/runner.js';
import type { GroupTallies } from './group-tallies.js';
import { type Figures, problemFor, totalsOf } from './lag-figures.js';
import { SharedRanges } from './shared-ranges.js';

/** Lag measurements have their own shard, so they don't use up the slots of a consumer's. */
export const STATUS_SHARD = 'group-status';

export interface LagOptions {
  readonly runner: Runner;
  readonly clock: Clock;
  readonly disconnected: AbortSignal;
  /** The time for one group. Partitions that aren't reached by then get a problem. */
  readonly groupMsMax: number;
  /** If false, records are sampled only where that is the only way to check that a stored offset fits the log. */
  readonly isEstimating?: boolean;
  /** Present with a Kafka proxy. */
  readonly kafka: KafkaLag | undefined;
  readonly tallies: GroupTallies | undefined;
  readonly fetches: Pick<FetchMetrics, 'ofGroup'>;
  isInKafka(progress: Progress): boolean;
  /** Chooses the log of a group that has not read yet. Throws if there is no obvious one. */
  defaultLog(stream: string): LogSource;
  readonly rights?: Rights | undefined;
  readonly callerId?: string | undefined;
  /** Throws unless the caller could read this partition through the group itself. */
  checkAccess?(place: PartitionLocation, group: string): void;
}

/** The partitions of a group's topic, and how to measure one. */
export interface Measurable extends Overtaken {
  readonly ids: Iterable<number>;
  readonly place?: LogSource;
  figuresOf(id: number): Figures | Promise<Figures>;
}

/** Asks the cluster behind the Kafka proxy about its groups. One instance serves one measurement. */
export interface KafkaLag {
  /** Reads the group's commits and the ranges of its topic. */
  loadTopic(progress: Progress): Promise<Measurable>;
  /** Measures the Kafka groups that read the view. */
  measureReaders(view: StoredView): Promise<Pick<ViewFigures, 'groups' | 'groups_problem'>>;
  /** Returns the members of Kafka groups that have just been measured on `topic`, in the order of `groups`. */
  listMembers(stream: string, topic: string, groups: readonly string[]): Promise<Membership[]>;
}

export class LagMeasurement {
  readonly #options: LagOptions;
  readonly #ranges: SharedRanges;
  readonly #share: LoopShare;

  constructor(options: LagOptions) {
    const { runner, disconnected } = options;
    this.#options = options;
    this.#share = new LoopShare(options.clock);
    this.#ranges = new SharedRanges(runner.logs, { ...this.#requestContext(), signal: disconnected });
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
      ...('overtaken' in topic && { overtaken: topic.overtaken }),
      ...faultMembers(worstFault(progress)),
      partitions,
    });
  }

  /** `progress` is the catalog's record of the view's faults, if there is one. */
  async ofView(progress: ViewProgress | undefined, view: StoredView): Promise<ViewFigures> {
    await this.#share.yieldIfDue();
    const readers = await this.#readersOf(view).catch((thrown: unknown) => ({
      groups: [],
      groups_problem: problemFor(thrown).problem,
    }));
    if (progress === undefined) return { stuck: false, partitions: [], ...readers };
    const faults = [...progress.faults].toSorted(([a], [b]) => a - b);
    const partitions = faults.map(([partition_id, faultState]) => ({ partition_id, ...faultMembers(faultState) }));
    return this.#completed(progress, { ...faultMembers(worstFault(progress)), partitions, ...readers });
  }

  /** Returns the members of Kafka groups that have just been measured on `topic`, in the order of `groups`. */
  async kafkaMembers(stream: string, topic: string, groups: readonly string[]): Promise<Membership[]> {
    try {
      return await this.#kafka().listMembers(stream, topic, groups);
    } catch (thrown) {
      return groups.map(() => ({ members_problem: problemFor(thrown).problem }));
    }
  }

  /** Adds the counts that are only in this replica's memory. */
  #completed<Status extends GroupStatus | ViewFigures>({ group }: Pick<Progress, 'group'>, status: Status): Status {
    const { tallies, fetches } = this.#options;
    const listener = fetches.ofGroup(group);
    return { ...(tallies?.withLocalFigures(status, group) ?? status), ...(listener && { listener }) };
  }

  #kafka(): KafkaLag {
    return this.#options.kafka ?? refuseWithoutProxy();
  }

  async #readersOf(view: StoredView): ReturnType<KafkaLag['measureReaders']> {
    return this.#kafka().measureReaders(view);
  }

  async #inKafka(progress: Progress): Promise<Measurable> {
    return this.#kafka().loadTopic(progress);
  }

  async #inLog(progress: Progress): Promise<Measurable> {
    const { clock, groupMsMax, defaultLog, checkAccess, isEstimating = true } = this.#options;
    const endsAtMs = clock.nowMs() + groupMsMax;
    const { stream, topic, group } = progress.group;
    const place = typeof progress.place === 'object' ? progress.place : defaultLog(stream);
    const named = { ...place, source: { stream, topic } };
    const ranges = await this.#ranges.of(named);
    const figuresOf = async (partition_id: number): Promise<Figures> => {
      const partition = { ...named, partition_id };
      const stored = progress.offsets.get(partition_id) ?? null;
      const resumeOffset = (stored?.offset ?? -1) + 1;
      const figures: Figures = {};
      try {
        checkAccess?.(partition, group);
        if (ranges.isScanned && clock.nowMs() > endsAtMs) refuseLate();
        const { start, end, state: log } = await ranges.rangeOf(partition_id, resumeOffset);
        const left = { start: Math.max(start, resumeOffset), end };
        figures.end_offset = end;
        figures.lag = Math.max(end - left.start, 0);
        if (log !== undefined && stored !== null) checkStoredOffset(log, stored, group, '');
        if (log !== undefined && left.start === end) return { ...figures, estimated_matches_left: 0 };
        if (!isEstimating && (stored === null || (log !== undefined && resumeOffset <= end))) return figures;
        if (clock.nowMs() > endsAtMs) refuse('unavailable', 'The matches that are left were not estimated in time.');
        const filter = { group, resolved: entryOf(progress, stored) };
        return { ...figures, ...(await this.#sample(partition, filter, left)) };
      } catch (thrown) {
        const { problem } = problemFor(thrown);
        // Drop the lag if the stored offset is from a replaced log, or is beyond the end and couldn't be verified.
        if (problem.code === 'source_changed' || resumeOffset > (figures.end_offset ?? resumeOffset))
          delete figures.lag;
        return { ...figures, problem };
      }
    };
    return { ids: ranges.ids, place, figuresOf };
  }

  /** Runs the group's filter on its next records. The scan also checks that the stored offset fits the log. */
  async #sample(place: PartitionLocation, filter: QueryFilter, { start, end }: Range): Promise<Figures> {
    const budgets = { count: SAMPLE_RECORDS, max_examined: SAMPLE_RECORDS, max_examined_bytes: SAMPLE_BYTES };
    const lag = Math.max(end - start, 0);
    let next = start;
    let examined = 0;
    let matches = 0;
    for (let scans = 0; scans < SAMPLE_SCANS_MAX; scans++) {
      const page = await this.#scan({ place, filters: [filter], start: { offset: next }, reply: 'count', ...budgets });
      examined += page.examined;
      matches += page.examined - page.rejected - page.dropped;
      if (page.stop === 'end_of_visible') return { estimated_matches_left: Math.min(matches, lag) };
      next = page.next_scan_offset ?? next;
      if (page.stop !== 'fault') break;
      next += 1;
    }
    // Extrapolate by offsets, not by records, because a compacted log has gaps.
    return examined === 0 ? {} : { estimated_matches_left: Math.round((matches * lag) / (next - start)) };
  }

  async #scan(query: ScanQuery): Promise<PlainPage> {
    const { runner, disconnected } = this.#options;
    const page = await runner.readPage({ ...query, isCounted: false }, this.#requestContext(), disconnected);
    return page.stop === 'deadline' || page.stop === 'cancelled' ? refuseLate() : page;
  }

  #requestContext(): RequestContext {
    const { clock, rights, callerId } = this.#options;
    return { shard: STATUS_SHARD, arrivedAtMs: clock.nowMs(), requestId: STATUS_SHARD, rights, callerId };
  }
}

/** Builds the group's filter for a sample. Unlike a read, it accepts a paused revision: a paused group has lag too. */
function entryOf({ revision: definition }: Progress, stored: StoredOffset | null): ResolvedEntry {
  if (definition === null) return { ...EVERY_RECORD.resolved, stored };
  const { filter_id, revision } = definition;
  return { policy: { group: NO_GROUP, revision: { filter_id, revision } }, definition, stored };
}

/** Returns the latest fault. One that still stops the reader comes first. */
function worstFault({ faults }: Pick<Progress, 'faults'>): FaultState | undefined {
  return [...faults.values()].toSorted(
    (a, b) => Number(b.isStuck) - Number(a.isStuck) || b.fault.at_micros - a.fault.at_micros,
  )[0];
}

function faultMembers(faultState: FaultState | undefined): Pick<GroupStatus, 'stuck' | 'last_fault'> {
  return faultState === undefined ? { stuck: false } : { stuck: faultState.isStuck, last_fault: faultState.fault };
}

/** Replicas that share a catalog may listen for different clusters, or for none. */
export function refuseWithoutProxy(): never {
  refuse('unsupported', 'Kafka has these offsets. Ask a replica that runs the Kafka listener for this stream.');
}

function refuseLate(): never {
  refuse('unavailable', 'This partition was not measured in time.');
}
