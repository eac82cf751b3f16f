/**
 * Lets readers that have fetched the same batches over their own connections share one pass.
 *
 * A pass starts as soon as its owner needs it. It also runs the filters of the readers that are expected to fetch the
 * same offsets. Their results are cached here.
 *
 * Invariants:
 * - A result belongs to a filter's definition. A reader whose filter has changed leaves all its passes.
 * - Names and offsets only suggest where to look. A reader takes a result only for a batch
 *   that the broker sent to it too (`FilterRun.takeShared`). So a wrong guess never changes what is delivered.
 */
import type { Clock } from '../../../core/clock.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import {
  SHARED_SHARER_BYTES,
  SHARED_LAG_BYTES_MAX,
  SHARED_LAG_MS_MAX,
  SHARED_PARTITIONS_MAX,
  SHARED_PASS_BYTES,
  SHARED_READERS_MAX,
} from '../../../core/limits/fetch-filter-limits.js';
import type { FetchJob, FetchPassReply } from '../../tasks/fetch/fetch-task.js';
import { discard } from '../discard.js';
import type { FetchFilterRequest } from './filter-request.js';
import type { FilterRun } from './filter-run.js';
import { PassResults } from './pass-results.js';
import type { PlannedFilter } from './planned-filters.js';
import type { PendingBatches } from './pending-batches.js';
import { Sharer, type Sharers, type Pass, type Reader } from './pass.js';
import type { ResultMemory } from './result-memory.js';
import type { ProgramPass, ProgramsByTopic, TopicPrograms } from './topic-programs.js';

/** A pass that a worker is to run. */
export interface PlannedPass extends ProgramPass {
  readonly pass: Pass;
  readonly job: FetchJob;
  readonly programs: TopicPrograms;
  /** Sharers must compare their batches with these. */
  readonly pending: PendingBatches;
}

export class SharedPasses {
  private readonly programs: ProgramsByTopic;
  private readonly memory: ResultMemory;
  private readonly clock: Clock;
  /** A pass ends once its sharers' results have this many bytes. */
  private readonly resultBytesMax: number;
  private readonly partitions = new RecentlyUsed<Sharers>(SHARED_PARTITIONS_MAX, Infinity);
  /** Oldest first. */
  private readonly kept = new Set<Pass>();

  constructor(programs: ProgramsByTopic, memory: ResultMemory, clock: Clock, resultBytesMax: number) {
    this.programs = programs;
    this.memory = memory;
    this.clock = clock;
    this.resultBytesMax = resultBytesMax;
  }

  /** Gives the run its cached results, and records its offset. Returns a running pass that will bring more, if any. */
  share(run: FilterRun): Pass | undefined {
    if (run.request.acquired !== undefined) return undefined;
    const sharers = this.sharersOf(run.request);
    const sharer = this.sharerOf(run, sharers);
    let pass = sharer.passAt(run.next);
    while (run.isRunning && pass?.results !== undefined) {
      if (!run.takeShared(pass.results, sharer.passes.get(pass)!, pass.batches!)) break;
      pass = sharer.passAt(run.next);
    }
    for (const one of sharer.passes.keys()) if (sharer.lastOffsetIn(one) < run.next) this.leave(sharer, one);
    sharer.noteAt(run.next, this.clock.nowMs());
    if (run.state.is === 'stopped') this.forget(sharers, readerOf(run));
    return run.isRunning && !run.isAlone && pass?.results === undefined ? pass : undefined;
  }

  /** Plans the next pass of a run that hasn't ended. The caller must call `release` before `ended` resolves. */
  own(run: FilterRun, ended: Promise<void>): PlannedPass {
    const { request, pending, filter } = run;
    const sharers = this.sharersOf(request);
    const owner = run.terms(sharers.get(readerOf(run))?.aloneUntil(run.next) ?? Infinity);
    // With skips or acquired ranges, even the same filter would keep other records.
    const isSpecial = run.isAlone || run.hasDenials || request.acquired !== undefined || owner.skips.length > 0;
    // Every task would copy a huge batch again.
    const isHuge = pending.batches.endOf(pending.at) - pending.at > SHARED_LAG_BYTES_MAX;
    const expected = isSpecial || isHuge ? [] : this.expected(sharers, pending, readerOf(run));
    const { stream, topic, partition, compression, acquired } = request;
    const { batches, at, next: from } = pending;
    const programs = this.programs.of(stream, topic);
    const pass = this.newPass(from, batches.lastOffset, ended);
    const { program: shared, filters } = this.join(pass, filter, expected, programs);
    const { program, numbers } = shared.programFor(filters, this.clock.nowMs());
    const job = {
      scanKey: program.scanKey,
      spec: program.spec,
      filters: numbers,
      owner,
      cachedBytesMax: this.resultBytesMax,
      answers: run.met?.answers,
      topic,
      partition,
      records: batches.bytes.subarray(at),
      from,
      acquired,
      aborted: batches.aborted,
      compression,
    };
    return { pass, job, filters, program: shared, programs, pending };
  }

  /** Takes a worker's answer to a pass, before its owner takes it. Release the results when that is done. */
  finish({ pass, filters, program, programs, pending }: PlannedPass, reply: FetchPassReply): PassResults {
    const results = new PassResults(reply, pass.from);
    const { end } = results;
    results.hold();
    programs.notePass({ program, filters }, reply.slow, this.clock.nowMs());
    if (pass.sharers.size === 0 || end === undefined) return results;
    pass.lastOffset = end.lastOffset;
    pass.batches = pending.batches.copy(pending.at, pending.batches.endOf(pending.at + end.fetchedAt));
    pass.keptAtMs = this.clock.nowMs();
    this.kept.add(pass);
    this.memory.add(pass);
    this.keep(pass, results);
    this.compact();
    this.memory.shrink();
    return results;
  }

  fail(planned: PlannedPass): void {
    planned.programs.noteFailure(planned, this.clock.nowMs());
  }

  /** From now on, no run waits for the pass. */
  release({ pass }: PlannedPass): void {
    if (pass.results === undefined) this.drop(pass);
  }

  /** Frees what is kept for a reader. */
  private forget(sharers: Sharers, reader: Reader): void {
    const sharer = sharers.get(reader);
    sharers.delete(reader);
    for (const pass of sharer?.passes.keys() ?? []) this.leave(sharer!, pass);
  }

  private keep(pass: Pass, results: PassResults): void {
    const { batches, sharers } = pass;
    results.hold();
    pass.results?.release();
    pass.results = results;
    pass.keptFor = sharers.size;
    const bytes = results.bytes + batches!.bytes.length + SHARED_PASS_BYTES + SHARED_SHARER_BYTES * sharers.size;
    this.memory.resize(bytes - pass.bytes);
    pass.bytes = bytes;
  }

  /**
   * Frees results that their readers have taken. They stay in memory while one reader that lags still needs the pass.
   */
  private compact(): void {
    for (const pass of this.kept) {
      if (this.memory.bytes <= this.memory.bytesMax) return;
      if (pass.sharers.size > pass.keptFor / 2) continue;
      this.keep(pass, pass.results!.only(new Set([...pass.sharers].map(({ passes }) => passes.get(pass)!))));
    }
  }

  private newPass(from: number, lastOffset: number, ended: Promise<void>): Pass {
    const pass: Pass = {
      from,
      lastOffset,
      sharers: new Set(),
      ended,
      results: undefined,
      batches: undefined,
      bytes: 0,
      keptFor: 0,
      keptAtMs: Infinity,
      drop: () => this.drop(pass),
    };
    return pass;
  }

  /** Adds the expected readers to the pass, if their filters are in the same program as the owner's. */
  private join(pass: Pass, owner: PlannedFilter, expected: readonly Sharer[], programs: TopicPrograms): ProgramPass {
    const nowMs = this.clock.nowMs();
    const program = programs.programOf(owner, nowMs);
    const places = new Map([[owner, 0]]);
    for (const sharer of expected) {
      const { filter } = sharer;
      if (!places.has(filter)) {
        if (programs.programOf(filter, nowMs) !== program) continue;
        places.set(filter, places.size);
      }
      sharer.join(pass, places.get(filter)!);
    }
    return { program, filters: [...places.keys()] };
  }

  /** Returns the readers that will probably ask for these batches, and that no other pass serves. */
  private expected(sharers: Sharers, { batches, bytesLeft, next: from }: PendingBatches, owner: Reader): Sharer[] {
    const nowMs = this.clock.nowMs();
    const lagBytes = Math.min(Math.max(2 * batches.bytes.length, SHARED_LAG_BYTES_MAX), this.memory.bytesMax / 2);
    const bytesPerOffset = bytesLeft / (batches.lastOffset + 1 - from);
    const expected: Sharer[] = [];
    for (const [reader, sharer] of sharers) {
      const { next, seenAtMs } = sharer;
      if (reader === owner || next > from || (next < from && nowMs - seenAtMs > SHARED_LAG_MS_MAX)) continue;
      const isNear = (from - next) * bytesPerOffset <= lagBytes;
      if (isNear && sharer.passAt(from) === undefined) expected.push(sharer);
    }
    return expected;
  }

  private sharerOf(run: FilterRun, sharers: Sharers): Sharer {
    const reader = readerOf(run);
    let sharer = sharers.get(reader);
    if (sharer?.filter === run.filter) return sharer;
    this.forget(sharers, reader);
    if (sharers.size === SHARED_READERS_MAX) this.forget(sharers, sharers.keys().next().value!);
    sharers.set(reader, (sharer = new Sharer(run.filter)));
    return sharer;
  }

  private sharersOf({ compression, partition, stream, topic }: FetchFilterRequest): Sharers {
    const key = `${compression} ${partition} ${stream} ${topic}`;
    let sharers = this.partitions.get(key);
    if (sharers === undefined) this.partitions.set(key, (sharers = new Map()), 0);
    return sharers;
  }

  private leave(sharer: Sharer, pass: Pass): void {
    sharer.leave(pass);
    if (pass.sharers.size === 0) this.drop(pass);
  }

  private drop(pass: Pass): void {
    for (const sharer of pass.sharers) sharer.leave(pass);
    if (!this.kept.delete(pass)) return;
    this.memory.remove(pass);
    pass.results!.release();
    discard(pass.batches!.bytes);
  }
}

/** Clients without a group are told apart only by their filter. */
function readerOf({ request, filter }: FilterRun): Reader {
  return request.entry.policy.group?.group_id ?? filter;
}
