/**
 * Lets readers of the same batches share one pass (docs/contract/kafka-fetches.md).
 *
 * No pass waits for readers to arrive. It runs the filters of those that are expected at its offsets, as followers, and
 * their results wait here. A pass begins either because a reader needs it, who is then its leader, or because a kept
 * log has got new batches.
 *
 * Invariants:
 * - A result belongs to a filter's definition. A reader whose filter has changed leaves all its passes.
 * - Over clients' connections, names and offsets only suggest where to look. A reader takes a result only for a batch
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
  SHARED_PASS_BYTES_MAX,
  SHARED_PASS_SHARE,
  SHARED_READERS_MAX,
  SHARED_SHARE_MIN,
  SHARED_TOPICS_MAX,
} from '../../core/limits/fetch-filter-limits.js';
import type { FetchJob, FetchPassReply } from '../../scan/fetch/fetch-task.js';
import { discard } from '../discard.js';
import type { Arrival, FetchFilterRequest } from './filter-request.js';
import type { FilterRun } from './filter-run.js';
import { PassResults } from './pass-results.js';
import type { PlannedFilter, PlannedFilters } from './planned-filters.js';
import type { Unjudged } from './unjudged.js';
import { Follower, type Followers, type Pass } from './pass.js';
import { SharedProgram } from './shared-program.js';

/** A pass that a worker is to run. */
export interface PlannedPass {
  readonly pass: Pass;
  readonly job: FetchJob;
  readonly compileMs: number;
  readonly filters: readonly PlannedFilter[];
  readonly program: SharedProgram;
  /** Set if followers must compare their batches with these. */
  readonly unjudged: Unjudged | undefined;
}

type PassTerms = Pick<FetchFilterRequest, 'stream' | 'topic' | 'partition' | 'compression' | 'acquired'>;

export class SharedPasses {
  /** The size of the kept passes. */
  bytes = 0;
  readonly bytesMax: number;
  private readonly filters: PlannedFilters;
  private readonly clock: Clock;
  private readonly programs = new RecentlyUsed<SharedProgram>(SHARED_TOPICS_MAX, Infinity);
  /** Those that read over their own connections. A kept log has its own. */
  private readonly partitions = new RecentlyUsed<Followers>(SHARED_PARTITIONS_MAX, Infinity);
  /** Oldest first. */
  private readonly kept = new Set<Pass>();

  constructor(filters: PlannedFilters, clock: Clock, bytesMax: number) {
    this.filters = filters;
    this.clock = clock;
    this.bytesMax = bytesMax;
  }

  /** Gives the run what is kept for it, and notes where it is. Returns a running pass that will bring more. */
  follow(run: FilterRun): Pass | undefined {
    const { acquired, kept } = run.request;
    if (acquired !== undefined) return undefined;
    const followers = this.followersOf(run.request);
    const follower = this.followerOf(run, followers);
    let pass = follower.passAt(run.next);
    while (run.end === null && pass?.results !== undefined) {
      if (!run.takeShared(pass.results, follower.passes.get(pass)!, pass.batches)) break;
      pass = follower.passAt(run.next);
    }
    if (kept !== undefined && run.end === null) {
      // A run that has something ends if the rest is kept for its next fetch, or if more would push out others' results.
      if (run.hasMoved && (pass !== undefined || this.isCrowded())) run.end = {};
      else run.findBatches();
      // The run can use neither this result nor any batches. Without the result, its next Fetch has the batches fetched.
      if (run.end !== null && !run.hasMoved && pass?.results !== undefined) this.leave(follower, pass);
    }
    for (const one of follower.passes.keys()) if (follower.lastOffsetIn(one) < run.next) this.leave(follower, one);
    follower.next = run.next;
    follower.seenAtMs = this.clock.nowMs();
    // Over a client's connection a kept pass holds all that was fetched.
    if (kept !== undefined) follower.share = run.share ?? follower.share;
    if (run.end?.fault !== undefined) this.forget(followers, readerOf(run));
    return run.end === null && !run.isAlone && pass?.results === undefined ? pass : undefined;
  }

  /** Plans the next pass of a run that hasn't ended. The caller must call `release` before `ended` resolves. */
  lead(run: FilterRun, ended: Promise<void>): PlannedPass {
    const { request, unjudged, filter } = run;
    const leader = run.terms();
    // With skips or acquired ranges, even the same filter would keep other records.
    const isSpecial = run.isAlone || run.hasDenials || request.acquired !== undefined || leader.skips.length > 0;
    // Every turn would copy a huge batch again.
    const isHuge =
      request.kept === undefined && unjudged.batches.endOf(unjudged.at) - unjudged.at > SHARED_LAG_BYTES_MAX;
    const expected =
      isSpecial || isHuge
        ? []
        : this.expected(this.followersOf(request), unjudged, request.kept !== undefined, readerOf(run));
    const planned = this.plan(request, unjudged, expected, ended, filter)!;
    return {
      ...planned,
      job: { ...planned.job, leader, answers: run.met?.answers },
      compileMs: planned.compileMs + (run.met?.compileMs ?? 0),
      unjudged: request.kept === undefined ? unjudged : undefined,
    };
  }

  /** The same for batches that no reader has asked for yet. Returns undefined if no filter may run over them. */
  runAhead(arrival: Arrival, ended: Promise<void>): PlannedPass | undefined {
    return this.plan(arrival, arrival.unjudged, this.expected(arrival.followers, arrival.unjudged, true), ended);
  }

  /** Takes a worker's answer to a pass, before its leader takes it. Release the results when that is done. */
  finish({ pass, filters, program, unjudged }: PlannedPass, reply: FetchPassReply): PassResults {
    const results = new PassResults(reply, pass.from);
    const { end } = results;
    results.hold();
    program.notePass(filters, reply.slow, this.clock.nowMs());
    if (pass.followers.size === 0 || end === undefined) return results;
    pass.lastOffset = end.lastOffset;
    pass.batches = unjudged?.batches.copy(unjudged.at, unjudged.batches.endOf(unjudged.at + end.fetchedAt));
    pass.keptAtMs = this.clock.nowMs();
    this.kept.add(pass);
    this.keep(pass, results);
    this.shrinkTo(this.bytesMax);
    while (this.bytes > this.bytesMax) this.drop(this.kept.values().next().value!);
    return results;
  }

  fail({ program, filters }: PlannedPass): void {
    program.noteFailure(filters, this.clock.nowMs());
  }

  /** From now on, no run waits for the pass. */
  release({ pass }: PlannedPass): void {
    if (pass.results === undefined) this.drop(pass);
  }

  /**
   * True if new results fill half the memory. Their readers must then take them before more are made. Otherwise hundreds
   * of readers that are behind would drop each other's results, and filter every record again and again.
   */
  isCrowded(): boolean {
    const half = this.bytesMax / 2;
    this.shrinkTo(half);
    if (this.bytes <= half) return false;
    const sinceMs = this.clock.nowMs() - SHARED_LAG_MS_MAX;
    let newBytes = this.bytes;
    for (const { keptAtMs, bytes } of this.kept) {
      if (keptAtMs >= sinceMs) break;
      newBytes -= bytes;
    }
    return newBytes > half;
  }

  /** Frees what is kept for a reader. */
  forget(followers: Followers, reader: unknown): void {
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
    this.bytes -= pass.bytes;
    pass.bytes =
      results.bytes + (batches?.bytes.length ?? 0) + SHARED_PASS_BYTES + SHARED_FOLLOWER_BYTES * followers.size;
    this.bytes += pass.bytes;
  }

  /** Frees results that their readers have taken. They stay in memory while one reader that lags still needs the pass. */
  private shrinkTo(bytesMax: number): void {
    for (const pass of this.kept) {
      if (this.bytes <= bytesMax) return;
      if (pass.followers.size > pass.keptFor / 2) continue;
      this.keep(pass, pass.results!.only(new Set([...pass.followers].map(({ passes }) => passes.get(pass)!))));
    }
  }

  private plan(
    { stream, topic, partition, compression, acquired }: PassTerms,
    { batches, at, next: from }: Unjudged,
    expected: readonly Follower[],
    ended: Promise<void>,
    leader?: PlannedFilter,
  ): PlannedPass | undefined {
    const nowMs = this.clock.nowMs();
    const shared = found(this.programs, `${stream} ${topic}`, () => new SharedProgram(this.filters));
    const { lastOffset, bytes, aborted } = batches;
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
    };
    const places = new Map(leader && [[leader, 0]]);
    for (const follower of expected) {
      const { filter } = follower;
      if (!places.has(filter)) {
        if ((leader !== undefined && !shared.admit(leader, nowMs)) || !shared.admit(filter, nowMs)) continue;
        places.set(filter, places.size);
      }
      follower.join(pass, places.get(filter)!);
    }
    if (places.size === 0) return undefined;
    const filters = [...places.keys()];
    const { program, numbers } = shared.programFor(filters);
    const job = {
      scanKey: program.scanKey,
      spec: program.spec,
      filters: numbers,
      leader: undefined,
      followersRoom: Math.min(SHARED_PASS_BYTES_MAX, this.bytesMax * SHARED_PASS_SHARE),
      answers: undefined,
      topic,
      partition,
      records: bytes.subarray(at),
      from,
      acquired,
      aborted,
      compression,
    };
    return { pass, job, compileMs: program.compileMs, filters, program: shared, unjudged: undefined };
  }

  /** Returns the readers that will probably ask for these batches, and that no other pass serves. */
  private expected(
    followers: Followers,
    { batches, bytesLeft, next: from }: Unjudged,
    isKept: boolean,
    leader?: unknown,
  ): Follower[] {
    const nowMs = this.clock.nowMs();
    const lagBytes = Math.min(Math.max(2 * batches.bytes.length, SHARED_LAG_BYTES_MAX), this.bytesMax / 2);
    const bytesPerOffset = bytesLeft / (batches.lastOffset + 1 - from);
    let room = this.bytesMax / 2;
    const expected: Follower[] = [];
    for (const [reader, follower] of followers) {
      const { next, latest, seenAtMs, share } = follower;
      if (reader === leader || next > from || (next < from && nowMs - seenAtMs > SHARED_LAG_MS_MAX)) continue;
      // What waits for a reader that lags must fit, so one that wants little may be far behind.
      const waiting = (from - next) * bytesPerOffset * Math.max(share, SHARED_SHARE_MIN);
      // Over clients' connections, all followers need the same copy of the batches.
      const isNear = waiting <= (isKept ? Math.min(lagBytes, room) : lagBytes);
      const goesOn = latest !== undefined && latest.batches === undefined && follower.lastOffsetIn(latest) + 1 === from;
      if (!goesOn && !(isNear && follower.passAt(from) === undefined)) continue;
      expected.push(follower);
      if (isNear) room -= waiting;
    }
    return expected;
  }

  private followerOf(run: FilterRun, followers: Followers): Follower {
    const reader = readerOf(run);
    let follower = followers.get(reader);
    if (follower?.filter === run.filter) return follower;
    this.forget(followers, reader);
    if (followers.size === SHARED_READERS_MAX) this.forget(followers, followers.keys().next().value);
    followers.set(reader, (follower = new Follower(run.filter)));
    return follower;
  }

  private followersOf({ kept, compression, partition, stream, topic }: FetchFilterRequest): Followers {
    return kept?.followers ?? found(this.partitions, `${compression} ${partition} ${stream} ${topic}`, () => new Map());
  }

  private leave(follower: Follower, pass: Pass): void {
    follower.leave(pass);
    if (pass.followers.size === 0) this.drop(pass);
  }

  private drop(pass: Pass): void {
    for (const follower of pass.followers) follower.leave(pass);
    if (!this.kept.delete(pass)) return;
    this.bytes -= pass.bytes;
    pass.results!.release();
    if (pass.batches !== undefined) discard(pass.batches.bytes);
  }
}

/** Over their own connections, clients without a group are told apart only by their filter. */
function readerOf({ request, filter }: FilterRun): unknown {
  return request.kept?.reader ?? request.entry.policy.group?.group_id ?? filter;
}

function found<T>(cache: RecentlyUsed<T>, key: string, make: () => T): T {
  let value = cache.get(key);
  if (value === undefined) cache.set(key, (value = make()), 0);
  return value;
}
