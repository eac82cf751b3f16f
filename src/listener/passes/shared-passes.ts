/**
 * Lets readers that have fetched the same batches over their own connections share one pass
 * (docs/contract/kafka-fetches.md).
 *
 * No pass waits for readers to arrive. It runs the filters of those that are expected at its offsets, as followers, and
 * their results wait here. A pass begins because a reader needs it, who is then its leader.
 *
 * Invariants:
 * - A result belongs to a filter's definition. A reader whose filter has changed leaves all its passes.
 * - Names and offsets only suggest where to look. A reader takes a result only for a batch
 *   that the broker sent to it too (`FilterRun.takeShared`). So a wrong guess never changes what is delivered.
 */
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import {
  SHARED_FOLLOWER_BYTES,
  SHARED_LAG_BYTES_MAX,
  SHARED_LAG_MS_MAX,
  SHARED_PARTITIONS_MAX,
  SHARED_PASS_BYTES,
  SHARED_READERS_MAX,
} from '../../core/limits/fetch-filter-limits.js';
import type { FetchJob, FetchPassReply } from '../../scan/fetch/fetch-task.js';
import { discard } from '../discard.js';
import type { FetchFilterRequest } from './filter-request.js';
import type { FilterRun } from './filter-run.js';
import { PassResults } from './pass-results.js';
import type { PlannedFilter } from './planned-filters.js';
import type { Unjudged } from './unjudged.js';
import { Follower, type Followers, type Pass, type Reader } from './pass.js';
import type { ResultMemory } from './result-memory.js';
import type { ProgramPass, ProgramsByTopic, TopicPrograms } from './topic-programs.js';

/** A pass that a worker is to run. */
export interface PlannedPass extends ProgramPass {
  readonly pass: Pass;
  readonly job: FetchJob;
  readonly compileMs: number;
  readonly programs: TopicPrograms;
  /** Followers must compare their batches with these. */
  readonly unjudged: Unjudged;
}

export class SharedPasses {
  private readonly programs: ProgramsByTopic;
  private readonly memory: ResultMemory;
  private readonly clock: Clock;
  /** A pass ends once its followers' results have this many bytes. */
  private readonly room: number;
  private readonly partitions = new RecentlyUsed<Followers>(SHARED_PARTITIONS_MAX, Infinity);
  /** Oldest first. */
  private readonly kept = new Set<Pass>();

  constructor(programs: ProgramsByTopic, memory: ResultMemory, clock: Clock, room: number) {
    this.programs = programs;
    this.memory = memory;
    this.clock = clock;
    this.room = room;
  }

  /** Gives the run what is kept for it, and notes where it is. Returns a running pass that will bring more. */
  follow(run: FilterRun): Pass | undefined {
    if (run.request.acquired !== undefined) return undefined;
    const followers = this.followersOf(run.request);
    const follower = this.followerOf(run, followers);
    let pass = follower.passAt(run.next);
    while (run.isRunning && pass?.results !== undefined) {
      if (!run.takeShared(pass.results, follower.passes.get(pass)!, pass.batches!)) break;
      pass = follower.passAt(run.next);
    }
    for (const one of follower.passes.keys()) if (follower.lastOffsetIn(one) < run.next) this.leave(follower, one);
    follower.noteAt(run.next, this.clock.nowMs());
    if (run.state.is === 'stopped') this.forget(followers, readerOf(run));
    return run.isRunning && !run.isAlone && pass?.results === undefined ? pass : undefined;
  }

  /** Plans the next pass of a run that hasn't ended. The caller must call `release` before `ended` resolves. */
  lead(run: FilterRun, ended: Promise<void>): PlannedPass {
    const { request, unjudged, filter } = run;
    const followers = this.followersOf(request);
    const leader = run.terms(followers.get(readerOf(run))?.aloneUntil(run.next) ?? Infinity);
    // With skips or acquired ranges, even the same filter would keep other records.
    const isSpecial = run.isAlone || run.hasDenials || request.acquired !== undefined || leader.skips.length > 0;
    // Every turn would copy a huge batch again.
    const isHuge = unjudged.batches.endOf(unjudged.at) - unjudged.at > SHARED_LAG_BYTES_MAX;
    const expected = isSpecial || isHuge ? [] : this.expected(followers, unjudged, readerOf(run));
    const { stream, topic, partition, compression, acquired } = request;
    const { batches, at, next: from } = unjudged;
    const programs = this.programs.of(stream, topic);
    const pass = this.newPass(from, batches.lastOffset, ended);
    const { program: shared, filters } = this.join(pass, filter, expected, programs);
    const { program, numbers } = shared.programFor(filters, this.clock.nowMs());
    const job = {
      scanKey: program.scanKey,
      spec: program.spec,
      filters: numbers,
      leader,
      followersRoom: this.room,
      answers: run.met?.answers,
      topic,
      partition,
      records: batches.bytes.subarray(at),
      from,
      acquired,
      aborted: batches.aborted,
      compression,
    };
    const compileMs = program.compileMs + (run.met?.compileMs ?? 0);
    return { pass, job, compileMs, filters, program: shared, programs, unjudged };
  }

  /** Takes a worker's answer to a pass, before its leader takes it. Release the results when that is done. */
  finish({ pass, filters, program, programs, unjudged }: PlannedPass, reply: FetchPassReply): PassResults {
    const results = new PassResults(reply, pass.from);
    const { end } = results;
    results.hold();
    programs.notePass({ program, filters }, reply.slow, this.clock.nowMs());
    if (pass.followers.size === 0 || end === undefined) return results;
    pass.lastOffset = end.lastOffset;
    pass.batches = unjudged.batches.copy(unjudged.at, unjudged.batches.endOf(unjudged.at + end.fetchedAt));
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
  private forget(followers: Followers, reader: Reader): void {
    const follower = followers.get(reader);
    followers.delete(reader);
    for (const pass of follower?.passes.keys() ?? []) this.leave(follower!, pass);
  }

  private keep(pass: Pass, results: PassResults): void {
    const { batches, followers } = pass;
    results.hold();
    pass.results?.release();
    pass.results = results;
    pass.keptFor = followers.size;
    const bytes = results.bytes + batches!.bytes.length + SHARED_PASS_BYTES + SHARED_FOLLOWER_BYTES * followers.size;
    this.memory.resize(bytes - pass.bytes);
    pass.bytes = bytes;
  }

  /** Frees results that their readers have taken. They stay in memory while one reader that lags still needs the pass. */
  private compact(): void {
    for (const pass of this.kept) {
      if (this.memory.bytes <= this.memory.bytesMax) return;
      if (pass.followers.size > pass.keptFor / 2) continue;
      this.keep(pass, pass.results!.only(new Set([...pass.followers].map(({ passes }) => passes.get(pass)!))));
    }
  }

  private newPass(from: number, lastOffset: number, ended: Promise<void>): Pass {
    const pass: Pass = {
      from,
      lastOffset,
      followers: new Set(),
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

  /** Lets those readers follow whose filters may run with the leader's. */
  private join(pass: Pass, leader: PlannedFilter, expected: readonly Follower[], programs: TopicPrograms): ProgramPass {
    const nowMs = this.clock.nowMs();
    const program = programs.programOf(leader, nowMs);
    const places = new Map([[leader, 0]]);
    for (const follower of expected) {
      const { filter } = follower;
      if (!places.has(filter)) {
        if (programs.programOf(filter, nowMs) !== program) continue;
        places.set(filter, places.size);
      }
      follower.join(pass, places.get(filter)!);
    }
    return { program, filters: [...places.keys()] };
  }

  /** Returns the readers that will probably ask for these batches, and that no other pass serves. */
  private expected(followers: Followers, { batches, bytesLeft, next: from }: Unjudged, leader: Reader): Follower[] {
    const nowMs = this.clock.nowMs();
    const lagBytes = Math.min(Math.max(2 * batches.bytes.length, SHARED_LAG_BYTES_MAX), this.memory.bytesMax / 2);
    const bytesPerOffset = bytesLeft / (batches.lastOffset + 1 - from);
    const expected: Follower[] = [];
    for (const [reader, follower] of followers) {
      const { next, seenAtMs } = follower;
      if (reader === leader || next > from || (next < from && nowMs - seenAtMs > SHARED_LAG_MS_MAX)) continue;
      const isNear = (from - next) * bytesPerOffset <= lagBytes;
      if (isNear && follower.passAt(from) === undefined) expected.push(follower);
    }
    return expected;
  }

  private followerOf(run: FilterRun, followers: Followers): Follower {
    const reader = readerOf(run);
    let follower = followers.get(reader);
    if (follower?.filter === run.filter) return follower;
    this.forget(followers, reader);
    if (followers.size === SHARED_READERS_MAX) this.forget(followers, followers.keys().next().value!);
    followers.set(reader, (follower = new Follower(run.filter)));
    return follower;
  }

  private followersOf({ compression, partition, stream, topic }: FetchFilterRequest): Followers {
    const key = `${compression} ${partition} ${stream} ${topic}`;
    let followers = this.partitions.get(key);
    if (followers === undefined) this.partitions.set(key, (followers = new Map()), 0);
    return followers;
  }

  private leave(follower: Follower, pass: Pass): void {
    follower.leave(pass);
    if (pass.followers.size === 0) this.drop(pass);
  }

  private drop(pass: Pass): void {
    for (const follower of pass.followers) follower.leave(pass);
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
