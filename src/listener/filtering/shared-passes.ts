/**
 * Lets groups that read the same batches share one pass (docs/contract/kafka-fetches.md).
 *
 * No fetch waits for others to arrive. The first one leads a pass, and the filters of the readers just behind it
 * run in it too, as followers. Their results wait here with a copy of the fetched batches.
 *
 * Invariant: names and offsets only suggest where to look. A reader takes a result only for a batch that the broker
 * sent to it too (`FilterRun.takeShared`). So a wrong guess costs time, but never changes what is delivered.
 */
import type { FetchedBatches } from '../../kafka/client/fetched-batches.js';
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import {
  SHARED_BYTES_MAX,
  SHARED_LAG_BYTES_MAX,
  SHARED_LAG_MS_MAX,
  SHARED_PARTITIONS_MAX,
  SHARED_PASSES_MAX,
  SHARED_READERS_MAX,
  SHARED_RESULT_BYTES,
  SHARED_TOPICS_MAX,
} from '../../core/limits/fetch-filter-limits.js';
import {
  STEP_CELLS,
  STEP_FETCHED_AT,
  STEP_LAST_OFFSET,
  type FetchJob,
  type FetchPassReply,
  type FetchJobResult,
} from '../../scan/fetch/fetch-task.js';
import { discard } from '../discard.js';
import { SharedProgram } from './shared-program.js';
import type { PlannedFilter, PlannedFilters, FetchProgram } from './planned-filters.js';
import type { FilterRun } from './filter-run.js';

/** A group's id. Clients without a group are told apart only by their filter. */
type ReaderId = number | PlannedFilter;

interface Reader {
  readonly filter: PlannedFilter;
  readonly next: number;
  readonly seenAtMs: number;
}

interface Partition {
  /** The one seen last comes last. */
  readonly readers: Map<ReaderId, Reader>;
  readonly running: Set<LedPass>;
  readonly kept: Set<KeptPass>;
}

/** A pass that a worker is running. */
export interface LedPass {
  readonly leader: FilterRun;
  readonly job: FetchJob;
  readonly program: FetchProgram;
  /** The leader's comes first. */
  readonly filters: readonly PlannedFilter[];
  readonly followers: Set<ReaderId>;
  readonly partition: Partition;
  readonly ended: Promise<void>;
}

/** A finished pass. `followers` are those that haven't got past it yet. */
interface KeptPass extends Pick<LedPass, 'filters' | 'followers' | 'partition'> {
  readonly from: number;
  readonly results: readonly FetchJobResult[];
  readonly judged: FetchedBatches;
  readonly bytes: number;
}

export class SharedPasses {
  /** The size of the kept passes. */
  bytes = 0;
  private readonly filters: PlannedFilters;
  private readonly clock: Clock;
  private readonly programs = new RecentlyUsed<SharedProgram>(SHARED_TOPICS_MAX, Infinity);
  private readonly partitions = new RecentlyUsed<Partition>(SHARED_PARTITIONS_MAX, Infinity);
  /** Oldest first. */
  private readonly kept = new Set<KeptPass>();

  constructor(filters: PlannedFilters, clock: Clock) {
    this.filters = filters;
    this.clock = clock;
  }

  /** Gives the run what is kept for it, and notes where it is. Returns a running pass that will bring more. */
  follow(run: FilterRun): LedPass | undefined {
    if (run.request.acquired !== undefined) return undefined;
    const partition = this.partitionOf(run);
    const id = readerOf(run);
    takeKept(run, partition.kept);
    for (const pass of partition.kept)
      if (run.next > pass.judged.lastOffset && pass.followers.delete(id) && pass.followers.size === 0) this.drop(pass);
    const { readers, running } = partition;
    readers.delete(id);
    if (run.end?.fault === undefined)
      readers.set(id, { filter: run.filter, next: run.next, seenAtMs: this.clock.nowMs() });
    if (readers.size > SHARED_READERS_MAX) readers.delete(readers.keys().next().value!);
    if (run.end !== null || run.isAlone) return undefined;
    for (const pass of running) if (pass.followers.has(id) && brings(pass, run.filter, run.next)) return pass;
    return undefined;
  }

  /** Plans the next pass of a run that hasn't ended. The caller must call `release` before `ended` resolves. */
  lead(leader: FilterRun, ended: Promise<void>): LedPass {
    const partition = this.partitionOf(leader);
    const nowMs = this.clock.nowMs();
    const filters = [leader.filter];
    const followers = new Set<ReaderId>();
    for (const [id, { filter }] of expectedAfter(leader, partition, nowMs)) {
      const sharedProgram = this.sharedProgramOf(leader);
      if (!filters.includes(filter)) {
        if (!sharedProgram.admit(leader.filter, nowMs) || !sharedProgram.admit(filter, nowMs)) continue;
        filters.push(filter);
      }
      followers.add(id);
    }
    const { program, numbers } =
      filters.length === 1
        ? { program: leader.filter.alone, numbers: [0] }
        : this.sharedProgramOf(leader).programFor(filters);
    const pass = { leader, job: leader.job(program, numbers), program, filters, followers, partition, ended };
    partition.running.add(pass);
    return pass;
  }

  /** From now on, no run waits for the pass. */
  release(pass: LedPass): void {
    pass.partition.running.delete(pass);
  }

  /** Takes a worker's answer to a pass, before its leader takes it. */
  finish(pass: LedPass, reply: FetchPassReply | { readonly problem: unknown }): void {
    const { leader, filters } = pass;
    const sharedProgram = this.sharedProgramOf(leader);
    if ('problem' in reply) {
      if (filters.length > 1) sharedProgram.pause(this.clock.nowMs());
      else sharedProgram.distrust(leader.filter);
      return;
    }
    sharedProgram.notePass(filters, reply.isSlow);
    if (pass.followers.size > 0) this.keep(pass, reply.results);
  }

  private keep({ leader, job, filters, followers, partition }: LedPass, results: readonly FetchJobResult[]): void {
    const lastAt = Math.max(...results.map((result) => ofLastStep(result, STEP_FETCHED_AT)));
    if (lastAt < 0) return;
    const judged = leader.batches.copy(leader.at, leader.batches.endOf(leader.at + lastAt));
    const bytes = results.reduce(
      (sum, result) =>
        sum + result.bytes.length + result.steps.byteLength + 8 * result.leftOut.length + SHARED_RESULT_BYTES,
      judged.bytes.length,
    );
    const pass = { from: job.from, filters, followers, partition, results, judged, bytes };
    partition.kept.add(pass);
    this.kept.add(pass);
    this.bytes += bytes;
    if (partition.kept.size > SHARED_PASSES_MAX) this.drop(partition.kept.values().next().value!);
    while (this.bytes > SHARED_BYTES_MAX) this.drop(this.kept.values().next().value!);
  }

  private drop(pass: KeptPass): void {
    pass.partition.kept.delete(pass);
    this.kept.delete(pass);
    this.bytes -= pass.bytes;
    discard(pass.judged.bytes);
  }

  private sharedProgramOf({ request }: FilterRun): SharedProgram {
    return found(this.programs, `${request.stream} ${request.topic}`, () => new SharedProgram(this.filters));
  }

  private partitionOf({ request }: FilterRun): Partition {
    const key = `${request.compression} ${request.partition} ${request.stream} ${request.topic}`;
    return found(this.partitions, key, () => ({ readers: new Map(), running: new Set(), kept: new Set() }));
  }
}

/** Passes are kept in the order in which they ended. So a later one can lead the run to the start of an earlier one. */
function takeKept(run: FilterRun, kept: ReadonlySet<KeptPass>): void {
  let from: number;
  do {
    from = run.next;
    for (const pass of kept) {
      const result = run.end === null ? resultAt(pass, run.filter, run.next) : undefined;
      if (result !== undefined) run.takeShared(result, pass.from, pass.judged);
    }
  } while (run.end === null && run.next > from);
}

/** Returns the readers that will probably ask for the leader's batches, and that no other pass serves. */
function expectedAfter(leader: FilterRun, partition: Partition, nowMs: number): [ReaderId, Reader][] {
  const { request, batches, at, next: from } = leader;
  // With skips or acquired ranges, even the same filter would keep other records.
  if (partition.readers.size < 2 || leader.isAlone || request.acquired !== undefined || leader.skips.length > 0)
    return [];
  if (leader.hasDenials) return [];
  // Every turn would copy a huge batch again.
  if (batches.endOf(at) - at > SHARED_LAG_BYTES_MAX) return [];
  const lagBytes = Math.min(Math.max(2 * batches.bytes.length, SHARED_LAG_BYTES_MAX), SHARED_BYTES_MAX / 2);
  const lagMax = (lagBytes / leader.bytesLeft) * (batches.lastOffset + 1 - from);
  return [...partition.readers].filter(([id, { filter, next, seenAtMs }]) => {
    const isNear = next === from || (next < from && from - next <= lagMax && nowMs - seenAtMs <= SHARED_LAG_MS_MAX);
    return isNear && id !== readerOf(leader) && !isServed(partition, filter, from);
  });
}

function isServed({ kept, running }: Partition, filter: PlannedFilter, offset: number): boolean {
  for (const pass of running) if (brings(pass, filter, offset)) return true;
  for (const pass of kept) if (resultAt(pass, filter, offset) !== undefined) return true;
  return false;
}

function brings({ job, leader, filters }: LedPass, filter: PlannedFilter, offset: number): boolean {
  return job.from <= offset && offset <= leader.batches.lastOffset && filters.includes(filter);
}

/** Returns the filter's result, if it covers the offset. */
function resultAt(pass: KeptPass, filter: PlannedFilter, offset: number): FetchJobResult | undefined {
  if (offset < pass.from || offset > pass.judged.lastOffset) return undefined;
  const result = pass.results[pass.filters.indexOf(filter)];
  return result !== undefined && offset <= ofLastStep(result, STEP_LAST_OFFSET) ? result : undefined;
}

function ofLastStep({ steps }: FetchJobResult, cell: number): number {
  return steps.at(cell - STEP_CELLS) ?? -1;
}

function readerOf({ request, filter }: FilterRun): ReaderId {
  return request.entry.policy.group?.group_id ?? filter;
}

function found<T>(cache: RecentlyUsed<T>, key: string, make: () => T): T {
  let value = cache.get(key);
  if (value === undefined) cache.set(key, (value = make()), 0);
  return value;
}
