/**
 * Shares one bounded resource between shards. It decides who gets some now, who waits and who is refused
 * (docs/contract/scan-protocol.md §4). Scan slots, inline bytes and turns on a worker each have a semaphore.
 *
 * A semaphore is only counters, with no timers or promises. Callers pass the time in, and waiters get a callback.
 *
 * Invariants:
 * - A refused or withdrawn request leaves every counter as it was.
 * - A permit gives back what it took exactly once, through `Permit.release`, whatever state it is in.
 * - Shards are served in rotation, and the waiters of one shard by deadline. The shard that was served last goes behind
 *   all others, so no shard is served twice while another waits.
 * - A shard at its own cap is skipped. A waiter that is merely too big for the free units isn't, or it would starve.
 * - A shard without holders or waiters leaves no trace, so shard names can't fill memory.
 */

/** Releases remembered: enough to smooth a burst, few enough to follow a change within a few dozen scans. */
const RELEASES_KEPT = 32;

/**
 * Shortest and longest `Retry-After` in seconds: whole seconds are all the header carries; no deadline exceeds 60 s.
 */
const RETRY_AFTER_S_MIN = 1;
const RETRY_AFTER_S_MAX = 60;

/** Bounds of a semaphore, in its own unit (scans, bytes, turns). */
export interface SemaphoreCaps {
  /** Units in use at once over all shards. */
  readonly units: number;
  /** Holders at once per shard. */
  readonly holdersPerShard: number;
  /** Waiters per shard on top of `holdersPerShard`. A shard that reaches the sum of both is full. */
  readonly queuePerShard: number;
  /** Waiters over all shards. */
  readonly queue: number;
}

/**
 * Why a request was refused; also the label of `admission_refused_total`. `event_loop` comes from load shedding
 * (`loop-delay.ts`), not from a semaphore. `caller_full` stands for any refusal of a caller's counts (`callers.ts`).
 */
export const REFUSAL_REASONS = [
  'shard_full',
  'queue_full',
  'queue_deadline',
  'draining',
  'event_loop',
  'caller_full',
] as const;

export interface SemaphoreRefusal {
  readonly reason: Exclude<(typeof REFUSAL_REASONS)[number], 'caller_full'>;
  /** For `Retry-After`, from the measured drain rate: 1…60. */
  readonly retryAfterS: number;
}

export interface SemaphoreRequest {
  readonly shard: string;
  /** From 1 to the semaphore's `units`. The caller must refuse larger requests, which would wait forever. */
  readonly units: number;
  readonly nowMs: number;
  /** Instant at which waiting ends in a refusal. */
  readonly deadlineAtMs: number;
}

/** Called once when a wait ends, with `null` if the units were granted. */
export type Settle = (refusal: SemaphoreRefusal | null) => void;

/** What a request got. `held`: go on. `waiting`: `settle` will be called unless the permit is released before. */
export type SemaphoreDecision =
  | { readonly state: 'held' | 'waiting'; readonly permit: Permit }
  | { readonly state: 'refused'; readonly refusal: SemaphoreRefusal };

/** A handle on units that were granted or are being waited for. */
export interface Permit {
  /**
   * Gives the units back, or withdraws from the queue. Returns false, and does nothing, from the second call on and
   * after a refusal.
   */
  release(nowMs: number): boolean;
}

interface Entry {
  readonly shard: string;
  readonly units: number;
  readonly deadlineAtMs: number;
  readonly settle: Settle;
  state: 'waiting' | 'held' | 'gone';
}

interface ShardState {
  holders: number;
  /** By deadline, earliest first; equal deadlines in order of arrival. */
  readonly waiting: Entry[];
}

export class FairSemaphore {
  private readonly caps: SemaphoreCaps;
  private readonly drainRate = new DrainRate();
  private readonly shards = new Map<string, ShardState>();
  /** Shards with waiters, next to be served first. */
  private readonly rotation: string[] = [];
  /** The shard that was served last. Shards that start waiting before its next turn go ahead of it. */
  private lastServed: string | undefined;
  private usedUnits = 0;
  private waitingCount = 0;
  private isDraining = false;
  private readonly onWaiting: (waiting: number) => void;

  /** `onWaiting` is called whenever the number of waiters changes. */
  constructor(caps: SemaphoreCaps, onWaiting: (waiting: number) => void = ignore) {
    this.caps = caps;
    this.onWaiting = onWaiting;
  }

  get units(): number {
    return this.caps.units;
  }

  /** Units in use. */
  get used(): number {
    return this.usedUnits;
  }

  /** Waiters over all shards. */
  get waiting(): number {
    return this.waitingCount;
  }

  /** Holders of one shard. */
  holdersOf(shard: string): number {
    return this.shards.get(shard)?.holders ?? 0;
  }

  /** Asks for units. `settle` is called only if the decision is `waiting`, never from inside this call. */
  take(request: SemaphoreRequest, settle: Settle): SemaphoreDecision {
    const { shard, units, nowMs, deadlineAtMs } = request;
    if (this.isDraining) return this.refused('draining', 0, nowMs);
    const state = this.shards.get(shard) ?? { holders: 0, waiting: [] };
    if (state.holders + state.waiting.length >= this.caps.holdersPerShard + this.caps.queuePerShard) {
      return this.refused('shard_full', state.waiting.length, nowMs);
    }
    const entry: Entry = { shard, units, deadlineAtMs, settle, state: 'waiting' };
    const permit: Permit = { release: (atMs) => this.release(entry, atMs) };
    if (this.canServe(state, units) && !this.isSomeoneAhead()) {
      this.shards.set(shard, state);
      this.grant(entry, state);
      return { state: 'held', permit };
    }
    if (this.waitingCount >= this.caps.queue) return this.refused('queue_full', this.waitingCount, nowMs);
    if (deadlineAtMs <= nowMs) return this.refused('queue_deadline', this.waitingCount, nowMs);
    this.shards.set(shard, state);
    this.enqueue(entry, state);
    return { state: 'waiting', permit };
  }

  /** Refuses every waiter whose deadline is `nowMs` or earlier. */
  expire(nowMs: number): void {
    this.refuseWaiting('queue_deadline', nowMs, (entry) => entry.deadlineAtMs <= nowMs);
    // A waiter that left may have been the one that the others were queued behind.
    this.serveWaiting();
  }

  /** Refuses every waiter and everything that asks from now on; holders keep what they have. */
  drain(nowMs: number): void {
    this.isDraining = true;
    this.refuseWaiting('draining', nowMs, () => true);
  }

  private refused(reason: SemaphoreRefusal['reason'], ahead: number, nowMs: number): SemaphoreDecision {
    return { state: 'refused', refusal: { reason, retryAfterS: this.drainRate.retryAfterS(ahead, nowMs) } };
  }

  private canServe(state: ShardState, units: number): boolean {
    return state.holders < this.caps.holdersPerShard && this.usedUnits + units <= this.caps.units;
  }

  /** True if a shard below its own cap is waiting for units. A newcomer must not overtake it. */
  private isSomeoneAhead(): boolean {
    return this.rotation.some((shard) => this.shards.get(shard)!.holders < this.caps.holdersPerShard);
  }

  private grant(entry: Entry, state: ShardState): void {
    entry.state = 'held';
    this.lastServed = entry.shard;
    state.holders += 1;
    this.usedUnits += entry.units;
  }

  private enqueue(entry: Entry, state: ShardState): void {
    if (state.waiting.length === 0) this.joinRotation(entry.shard);
    const place = state.waiting.findIndex((other) => other.deadlineAtMs > entry.deadlineAtMs);
    state.waiting.splice(place < 0 ? state.waiting.length : place, 0, entry);
    this.waitingCount += 1;
    this.onWaiting(this.waitingCount);
  }

  /** Adds a shard at the end of the rotation, but ahead of the shard that has just had its turn. */
  private joinRotation(shard: string): void {
    const isServedBefore = this.rotation.length > 0 && this.rotation.at(-1) === this.lastServed;
    this.rotation.splice(this.rotation.length - (isServedBefore ? 1 : 0), 0, shard);
  }

  private release(entry: Entry, nowMs: number): boolean {
    const was = entry.state;
    if (was === 'gone') return false;
    const state = this.shards.get(entry.shard)!;
    entry.state = 'gone';
    if (was === 'held') {
      state.holders -= 1;
      this.usedUnits -= entry.units;
      this.drainRate.note(nowMs);
    } else this.dequeue(entry, state);
    this.forget(entry.shard, state);
    this.serveWaiting();
    return true;
  }

  private dequeue(entry: Entry, state: ShardState): void {
    state.waiting.splice(state.waiting.indexOf(entry), 1);
    this.waitingCount -= 1;
    this.onWaiting(this.waitingCount);
    if (state.waiting.length === 0) this.rotation.splice(this.rotation.indexOf(entry.shard), 1);
  }

  private forget(shard: string, state: ShardState): void {
    if (state.holders === 0 && state.waiting.length === 0) this.shards.delete(shard);
  }

  /** Hands free units to waiters, shard by shard, until the next in turn does not fit. */
  private serveWaiting(): void {
    const granted: Entry[] = [];
    for (let next = this.nextShard(); next !== undefined; next = this.nextShard()) {
      const state = this.shards.get(next)!;
      const entry = state.waiting[0]!;
      if (!this.canServe(state, entry.units)) break;
      this.dequeue(entry, state);
      this.grant(entry, state);
      // Served: the shard goes to the end of the rotation if it still has waiters.
      if (state.waiting.length > 0) {
        this.rotation.splice(this.rotation.indexOf(next), 1);
        this.rotation.push(next);
      }
      granted.push(entry);
    }
    // Callbacks last: they may come back into the semaphore, which is consistent by now.
    for (const entry of granted) if (entry.state === 'held') entry.settle(null);
  }

  private nextShard(): string | undefined {
    return this.rotation.find((shard) => this.shards.get(shard)!.holders < this.caps.holdersPerShard);
  }

  private refuseWaiting(reason: SemaphoreRefusal['reason'], nowMs: number, isRefused: (entry: Entry) => boolean): void {
    const refused = [...this.shards.values()].flatMap((state) => state.waiting.filter(isRefused));
    for (const entry of refused) {
      const state = this.shards.get(entry.shard)!;
      entry.state = 'gone';
      this.dequeue(entry, state);
      this.forget(entry.shard, state);
    }
    const refusal = { reason, retryAfterS: this.drainRate.retryAfterS(this.waitingCount, nowMs) };
    for (const entry of refused) entry.settle(refusal);
  }
}

function ignore(): void {}

/** Estimates `Retry-After` from the latest release times. It is only a hint, not a reservation. */
class DrainRate {
  private readonly releasedAtMs: number[] = [];

  /** Notes that one holder gave its units back at `nowMs`. */
  note(nowMs: number): void {
    this.releasedAtMs.push(nowMs);
    if (this.releasedAtMs.length > RELEASES_KEPT) this.releasedAtMs.shift();
  }

  /**
   * Estimates the seconds until `ahead + 1` more releases, within 1…60. Returns 1 if nothing has been released yet,
   * since the service has only just become busy.
   */
  retryAfterS(ahead: number, nowMs: number): number {
    const first = this.releasedAtMs[0];
    if (first === undefined) return RETRY_AFTER_S_MIN;
    // Measure up to now, not to the last release. An old rate says little about capacity that is stuck now.
    const spanMs = Math.max(nowMs - first, 1);
    const seconds = Math.ceil((((ahead + 1) / this.releasedAtMs.length) * spanMs) / 1000);
    return Math.min(Math.max(seconds, RETRY_AFTER_S_MIN), RETRY_AFTER_S_MAX);
  }
}
