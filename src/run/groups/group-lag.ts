/**
 * Measures how far groups are behind (docs/contract/catalog.md §8). It reads the log itself, so the figures don't
 * depend on a consumer being alive or on what this replica has served.
 *
 * One measurement serves one list or scrape. It runs one small scan at a time, and finds each partition's range only once.
 */
import type { LogPlace, Progress, StoredOffset } from '../../catalog/catalog.js';
import type { Clock } from '../../core/clock.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { OFFSET_MAX } from '../../core/limits/limits.js';
import { SAMPLE_BYTES, SAMPLE_RECORDS, SAMPLE_SCANS_MAX } from '../../core/limits/status-limits.js';
import type { ResolvedEntry } from '../../scan/plan/plan-resolved.js';
import type { GroupStatus, LagProblem, PartitionStatus, ViewFigures } from '../../wire/group-status.js';
import type { Page } from '../../wire/page.js';
import type { ScanRequest } from '../../wire/scan-request.js';
import type { Runner } from '../runner.js';
import { scanPage } from '../scan-page.js';

/** Lag measurements have their own shard, so they don't use up the slots of a consumer's. */
const SHARD = 'group-status';

/** The ids of a measurement's pages, which nobody acknowledges. */
const NO_GROUP = { group_id: 0, policy_generation: 0 };
const UNFILTERED: ResolvedEntry = { policy: { group: NO_GROUP }, definition: null };

export interface LagOptions {
  readonly runner: Runner;
  readonly clock: Clock;
  readonly gone: AbortSignal;
  /** The time for one group. Partitions that aren't reached by then get a problem. */
  readonly groupMsMax: number;
  /** Chooses the log of a group that has not read yet. Throws if there is no obvious one. */
  defaultPlace(stream: string): LogPlace;
  /** Throws unless the caller could run this scan itself. */
  checkAccess?(request: ScanRequest): void;
}

interface Range {
  readonly start: number;
  readonly end: number;
}

type Figures = Pick<PartitionStatus, 'end_offset' | 'lag' | 'estimated_matches_left' | 'problem'>;

export class LagMeasurement {
  readonly #options: LagOptions;
  readonly #topics = new Map<string, Promise<readonly number[]>>();
  readonly #ranges = new Map<string, Promise<Range>>();

  constructor(options: LagOptions) {
    this.#options = options;
  }

  /** A log that can't be read becomes a `problem` in the result. */
  async measure(progress: Progress): Promise<GroupStatus> {
    const { clock, groupMsMax } = this.#options;
    const { group, offsets, faults } = progress;
    // An embedded catalog answers on this thread, and thousands of groups may need no scan.
    await new Promise((resolve) => setImmediate(resolve));
    const endsAtMs = clock.nowMs() + groupMsMax;
    const topic = await this.#topic(progress).catch(problemFor);
    const ids = new Set([...('ids' in topic ? topic.ids : []), ...offsets.keys(), ...faults.keys()]);
    const partitions: PartitionStatus[] = [];
    for (const id of [...ids].toSorted((a, b) => a - b)) {
      const stored = offsets.get(id);
      const met = faults.get(id);
      partitions.push({
        partition_id: id,
        ...(stored === undefined ? {} : { stored_offset: stored.offset }),
        ...('ids' in topic ? await this.#figures(progress, topic.place, id, endsAtMs) : {}),
        stuck: met?.isStuck ?? false,
        ...(met === undefined ? {} : { last_fault: met.fault }),
      });
    }
    const [last] = [...faults.values()].toSorted(
      (a, b) => Number(b.isStuck) - Number(a.isStuck) || b.fault.at_micros - a.fault.at_micros,
    );
    return {
      ...group,
      ...('ids' in topic ? totalsOf(partitions) : topic),
      stuck: last?.isStuck ?? false,
      ...(last === undefined ? {} : { last_fault: last.fault }),
      partitions,
    };
  }

  /** `progress` is that of the view's key, if the catalog has one. */
  async ofView(progress: Progress | undefined, _view: { name: string; topic: string }): Promise<ViewFigures> {
    const partitions = [...(progress?.faults ?? [])].map(([partition_id, { isStuck, fault }]) => ({
      partition_id,
      stuck: isStuck,
      last_fault: fault,
    }));
    return { stuck: partitions.some(({ stuck }) => stuck), partitions, groups: [] };
  }

  async #topic({
    group: { stream, topic },
    place: known,
  }: Progress): Promise<{ place: LogPlace; ids: readonly number[] } | { offsets_in_kafka: true }> {
    const { runner, defaultPlace } = this.#options;
    if (known === 'listener') return { offsets_in_kafka: true };
    const place = known ?? defaultPlace(stream);
    const wanted = { stream, topic, log: place };
    const ids = await kept(this.#topics, JSON.stringify(wanted), () => runner.topics.list(wanted, SHARD));
    if (ids.length === 0) refuse('not_found', 'No partition of this topic was found.');
    return { place, ids };
  }

  async #figures(progress: Progress, place: LogPlace, partition_id: number, endsAtMs: number): Promise<Figures> {
    const { clock, checkAccess } = this.#options;
    const { stream, topic, group } = progress.group;
    const partition = { source: { stream, topic }, partition_id, ...place };
    const request: ScanRequest = { v: 1, ...partition, filters: [{ id: 'status', group }], reply: 'count' };
    const stored = progress.offsets.get(partition_id) ?? null;
    const done = (stored?.offset ?? -1) + 1;
    const figures: Figures = {};
    try {
      checkAccess?.(request);
      if (clock.nowMs() > endsAtMs) refuseLate();
      const key = JSON.stringify(partition);
      // The group may have read records that arrived after the range was found for another group.
      if (done > ((await this.#ranges.get(key))?.end ?? Infinity)) this.#ranges.delete(key);
      const { start, end } = await kept(this.#ranges, key, () => this.#range(request));
      const left = { start: Math.max(start, done), end };
      figures.end_offset = end;
      figures.lag = Math.max(end - left.start, 0);
      return { ...figures, ...(await this.#sample(request, entryOf(progress, stored), left)) };
    } catch (thrown) {
      const { problem } = problemFor(thrown);
      // An offset of another log says nothing about this one.
      if (problem.code === 'source_changed') delete figures.lag;
      return { ...figures, problem };
    }
  }

  async #range(request: ScanRequest): Promise<Range> {
    const first = await this.#scan({ ...request, start: 'first', max_examined: 1 }, UNFILTERED);
    const end = await this.#end(request);
    const noRecord = first.stop === 'corrupt' ? 0 : end;
    return { start: first.next_scan_offset === undefined ? noRecord : first.next_scan_offset - first.examined, end };
  }

  async #end(request: ScanRequest): Promise<number> {
    if (request.store !== undefined) {
      // A start beyond all records opens only the newest file, while `last` also walks through the one before it.
      const { stop, frontier } = await this.#scan({ ...request, start: { offset: OFFSET_MAX } }, UNFILTERED);
      if (stop === 'end_of_visible' && frontier !== undefined) return frontier + 1;
    }
    const last = await this.#scan({ ...request, start: 'last', max_examined: 1 }, UNFILTERED);
    if (last.stop === 'corrupt') {
      refuse('source_corrupt', 'Damage hides the end of the log. Check it with winnow inspect --verify.');
    }
    return last.next_scan_offset ?? (last.frontier ?? -1) + 1;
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

  async #scan(request: ScanRequest, entry: ResolvedEntry): Promise<Page> {
    const { runner, clock, gone } = this.#options;
    const asker = { shard: SHARD, arrivedAtMs: clock.nowMs(), requestId: SHARD };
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

/** A sum is left out unless every partition has its figure. */
function totalsOf(partitions: readonly PartitionStatus[]): Figures {
  const problem = partitions.find((one) => one.problem !== undefined)?.problem;
  const totals: Figures = problem === undefined ? {} : { problem };
  for (const name of ['lag', 'estimated_matches_left'] as const) {
    const total = partitions.reduce((sum, one) => sum + (one[name] ?? NaN), 0);
    if (!Number.isNaN(total)) totals[name] = total;
  }
  return totals;
}

function problemFor(thrown: unknown): { readonly problem: LagProblem } {
  if (!(thrown instanceof Refusal)) throw thrown;
  return { problem: { code: thrown.code, detail: thrown.problem.detail } };
}

function refuseLate(): never {
  refuse('unavailable', 'This partition was not measured in time.');
}

function kept<T>(known: Map<string, T>, key: string, find: () => T): T {
  if (!known.has(key)) known.set(key, find());
  return known.get(key)!;
}
