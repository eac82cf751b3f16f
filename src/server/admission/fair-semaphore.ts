/**
 * Shares one bounded resource between shards. It decides who gets some now, who waits and who is refused
 * (docs/contract/scan-protocol.md §4). Scan slots, body memory and turns on a worker each have a semaphore.
 *
 * A semaphore is only counters, with no timers or promises. Callers pass the time in, and waiters get a callback.
 *
 * Invariants:
 * - A refused or withdrawn request leaves every counter as it was.
 * - A permit gives back what it took exactly once, through `Permit.release`, whatever state it is in.
 * - Shards are served in rotation, and the waiters of one shard by deadline. The shard that was served last goes behind
 *   all others, so no shard is served twice while another waits.
 * - A shard at its own cap is skipped. A waiter that is merely too big for the free units isn't, or it would starve.
 * - Only a quiet shard gets the reserve, and it doesn't wait behind others for that.
 * - A shard without holders or waiters leaves no trace, so shard names can't fill memory.
 */

/**
 * A shard is quiet while it holds less than this share of the units. With the defaults that is one scan, or under 8 MiB
 * of request bodies. So a shard with one long stream still gets its next scan at once.
 */
const QUIET_SHARE = 1 / 32;

/**
 * Shortest and longest `Retry-After` in seconds: whole seconds are all the header carries; no deadline exceeds 60 s.
 */
const RETRY_AFTER_S_MIN = 1;
const RETRY_AFTER_S_MAX = 60;

/** Bounds of a semaphore, in its own unit (scans, bytes, turns). */
export interface SemaphoreCaps {
  /** Units in use at once over all shards, beside the reserve. */
  readonly units: number;
  /** Extra units for quiet shards, so that shards which have taken all other units can't lock them out. */
  readonly reserve?: number;
  /** Units in use at once per shard. The default is no limit. */
  readonly unitsPerShard?: number;
  /** Holders at once per shard. */
  readonly holdersPerShard: number;
  /** Waiters per shard on top of `holdersPerShard`. A shard that reaches the sum of both is full. */
  readonly queuePerShard: number;
  /** Waiters over all shards. */
  readonly queue: number;
}

/**
 * Why a request was refused; also the label of `admission_refused_total`. `event_loop` and `memory` come from load
 * shedding (`loop-delay.ts`, `memory-guard.ts`), not from a semaphore. A scan that gets no memory for its pages also
 * counts as `memory`. `caller_full` stands for any refusal of a caller's counts (`callers.ts`).
 */
export const REFUSAL_REASONS = [
  'shard_full',
  'queue_full',
  'queue_deadline',
  'draining',
  'event_loop',
  'memory',
  'caller_full',
] as const;

export interface SemaphoreRefusal {
  readonly reason: Exclude<(typeof REFUSAL_REASONS)[number], 'caller_full'>;
  /** For `Retry-After`, from how long the holders have had their units: 1…60. */
  readonly retryAfterS: number;
}

export interface SemaphoreRequest {
  readonly shard: string;
  /** From 1 to the semaphore's `units`. The caller must refuse larger requests, which would wait forever. */
  readonly units: number;
  readonly nowMs: number;
  /** Instant at which waiting ends in a refusal. */
  readonly deadlineAtMs: number;
  /** True if the request isn't urgent while its shard is busy (`SemaphoreWatchers.isBusy`). Queue order is the same. */
  readonly isDeferrable?: boolean | undefined;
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
  /**
   * Changes the units of a held permit, and does nothing in any other state. It never waits, because holders that wait
   * for each other would deadlock. So the units in use may exceed the total, and later requests then wait for longer.
   */
  resize(units: number, nowMs: number): void;
}

/** What the owner of a semaphore may want to know. */
export interface SemaphoreWatchers {
  /** Called whenever the number of waiters changes. `urgent` leaves out the deferrable requests of busy shards. */
  readonly onWaiting?: (waiting: number, urgent: number) => void;
  /** Asked when a deferrable request begins to wait. By default no shard is busy. */
  readonly isBusy?: (shard: string) => boolean;
  /** True if a shard that holds units must leave the last unit to other shards. */
  readonly isSlow?: (shard: string) => boolean;
  /** Called when a holder gives its units back. */
  readonly onHeld?: (shard: string, heldMs: number) => void;
}

interface Entry {
  readonly shard: string;
  units: number;
  readonly deadlineAtMs: number;
  readonly settle: Settle;
  state: 'waiting' | 'held' | 'gone';
  isUrgent: boolean;
  grantedAtMs: number;
}

/** What one shard holds, or all of them. */
interface Holding {
  holders: number;
  units: number;
  /** The sum over the holders, which gives their mean age. */
  grantedAtMs: number;
}

interface ShardState extends Holding {
  readonly name: string;
  /** By deadline, earliest first; equal deadlines in order of arrival. */
  readonly waiting: Entry[];
}

export class FairSemaphore {
  private readonly caps: SemaphoreCaps;
  private readonly watchers: SemaphoreWatchers;
  private readonly all: Holding = { holders: 0, units: 0, grantedAtMs: 0 };
  private readonly shards = new Map<string, ShardState>();
  /** Shards with waiters, next to be served first. */
  private readonly rotation: string[] = [];
  /** The shard that was served last. Shards that start waiting before its next turn go ahead of it. */
  private lastServed: string | undefined;
  private waitingCount = 0;
  private urgentCount = 0;
  private isDraining = false;
  private isScarce = false;

  constructor(caps: SemaphoreCaps, watchers: SemaphoreWatchers = {}) {
    this.caps = caps;
    this.watchers = watchers;
  }

  get units(): number {
    return this.caps.units;
  }

  get reserve(): number {
    return this.caps.reserve ?? 0;
  }

  /** Units in use. */
  get used(): number {
    return this.all.units;
  }

  /** Waiters over all shards. */
  get waiting(): number {
    return this.waitingCount;
  }

  /** Holders of one shard. */
  holdersOf(shard: string): number {
    return this.shards.get(shard)?.holders ?? 0;
  }

  /** True if the shard holds so little that it may use the reserve. */
  isQuiet(shard: string): boolean {
    return (this.shards.get(shard)?.units ?? 0) < this.caps.units * QUIET_SHARE;
  }

  /** True if permits have grown beyond the units of this shard, or beyond those of all shards and the reserve. */
  isOverdrawn(shard: string): boolean {
    const { units, unitsPerShard = Infinity } = this.caps;
    return this.all.units > units + this.reserve || (this.shards.get(shard)?.units ?? 0) > unitsPerShard;
  }

  /** Returns a held permit of no units, whatever the caps say. Resize it to count what is in use already. */
  overdraw(shard: string, nowMs: number): Permit {
    const state = this.shards.getOrInsertComputed(shard, newShardState);
    const entry = newEntry({ shard, units: 0, deadlineAtMs: nowMs }, () => undefined);
    this.grant(entry, state, nowMs);
    return this.permitOf(entry);
  }

  /** Asks for units. `settle` is called only if the decision is `waiting`, never from inside this call. */
  take(request: SemaphoreRequest, settle: Settle): SemaphoreDecision {
    const { shard, units, nowMs, deadlineAtMs } = request;
    if (this.isDraining) return this.refused('draining', nowMs);
    const state = this.shards.get(shard) ?? newShardState(shard);
    if (state.holders + state.waiting.length >= this.caps.holdersPerShard + this.caps.queuePerShard) {
      const refusal = { reason: 'shard_full', retryAfterS: retryAfterS(state, nowMs) } as const;
      return { state: 'refused', refusal };
    }
    const entry = newEntry(request, settle);
    const permit = this.permitOf(entry);
    if (this.fitsReserve(state, units) || (this.canServe(state, units) && !this.isSomeoneAhead())) {
      this.shards.set(shard, state);
      this.grant(entry, state, nowMs);
      return { state: 'held', permit };
    }
    if (this.waitingCount >= this.caps.queue) return this.refused('queue_full', nowMs);
    if (deadlineAtMs <= nowMs) return this.refused('queue_deadline', nowMs);
    this.shards.set(shard, state);
    if (request.isDeferrable === true && this.watchers.isBusy?.(shard) === true) entry.isUrgent = false;
    this.enqueue(entry, state);
    return { state: 'waiting', permit };
  }

  /** While the resource is scarce, a large request finds only half the units, beside the reserve. Holders keep theirs. */
  setScarce(isScarce: boolean, nowMs: number): void {
    if (isScarce === this.isScarce) return;
    this.isScarce = isScarce;
    this.serveWaiting(nowMs);
  }

  /** Refuses every waiter whose deadline is `nowMs` or earlier. */
  expire(nowMs: number): void {
    this.refuseWaiting('queue_deadline', nowMs, (entry) => entry.deadlineAtMs <= nowMs);
    // A waiter that left may have been the one that the others were queued behind.
    this.serveWaiting(nowMs);
  }

  /** Refuses every waiter and everything that asks from now on; holders keep what they have. */
  drain(nowMs: number): void {
    this.isDraining = true;
    this.refuseWaiting('draining', nowMs, () => true);
  }

  private permitOf(entry: Entry): Permit {
    return {
      release: (atMs) => this.release(entry, atMs),
      resize: (units, atMs) => this.resize(entry, units, atMs),
    };
  }

  private refused(reason: SemaphoreRefusal['reason'], nowMs: number): SemaphoreDecision {
    return { state: 'refused', refusal: this.refusal(reason, nowMs) };
  }

  /** While draining, the retry will go to another process, so `Retry-After` doesn't depend on the holders here. */
  private refusal(reason: SemaphoreRefusal['reason'], nowMs: number): SemaphoreRefusal {
    return { reason, retryAfterS: reason === 'draining' ? RETRY_AFTER_S_MIN : retryAfterS(this.all, nowMs) };
  }

  private fitsShard(state: ShardState, units: number): boolean {
    const { units: total, holdersPerShard, unitsPerShard = Infinity } = this.caps;
    if (state.holders > 0 && state.units + units >= total && this.watchers.isSlow?.(state.name) === true) return false;
    return state.holders < holdersPerShard && state.units + units <= unitsPerShard;
  }

  private canServe(state: ShardState, units: number): boolean {
    return this.fitsShard(state, units) && this.all.units + units <= this.totalFor(units);
  }

  private fitsReserve(state: ShardState, units: number): boolean {
    const { units: total, reserve = 0 } = this.caps;
    const isQuiet = this.fitsShard(state, units) && state.units < total * QUIET_SHARE;
    // Half is kept for shards that hold nothing, so that it lasts for more of them.
    const allowed = state.holders === 0 ? reserve : reserve / 2;
    return reserve > 0 && isQuiet && this.all.units + units <= this.totalFor(units) + allowed;
  }

  private totalFor(units: number): number {
    const { units: total } = this.caps;
    return this.isScarce && units >= total * QUIET_SHARE ? total / 2 : total;
  }

  /** True if a shard below its own cap is waiting for units. A newcomer must not overtake it. */
  private isSomeoneAhead(): boolean {
    return this.rotation.some((shard) => {
      const state = this.shards.get(shard)!;
      return this.fitsShard(state, state.waiting[0]!.units);
    });
  }

  private grant(entry: Entry, state: ShardState, nowMs: number): void {
    entry.state = 'held';
    entry.grantedAtMs = nowMs;
    this.lastServed = entry.shard;
    count(state, entry, 1);
    count(this.all, entry, 1);
  }

  private enqueue(entry: Entry, state: ShardState): void {
    if (state.waiting.length === 0) this.joinRotation(entry.shard);
    const index = state.waiting.findIndex((other) => other.deadlineAtMs > entry.deadlineAtMs);
    state.waiting.splice(index < 0 ? state.waiting.length : index, 0, entry);
    this.countWaiter(entry, 1);
  }

  private countWaiter({ isUrgent }: Entry, by: 1 | -1): void {
    this.waitingCount += by;
    if (isUrgent) this.urgentCount += by;
    this.watchers.onWaiting?.(this.waitingCount, this.urgentCount);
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
      count(state, entry, -1);
      count(this.all, entry, -1);
      this.watchers.onHeld?.(entry.shard, nowMs - entry.grantedAtMs);
    } else this.dequeue(entry, state);
    this.forget(entry.shard, state);
    this.serveWaiting(nowMs);
    return true;
  }

  private resize(entry: Entry, units: number, nowMs: number): void {
    if (entry.state !== 'held') return;
    this.shards.get(entry.shard)!.units += units - entry.units;
    this.all.units += units - entry.units;
    entry.units = units;
    this.serveWaiting(nowMs);
  }

  private dequeue(entry: Entry, state: ShardState): void {
    state.waiting.splice(state.waiting.indexOf(entry), 1);
    this.countWaiter(entry, -1);
    if (state.waiting.length === 0) this.rotation.splice(this.rotation.indexOf(entry.shard), 1);
  }

  private forget(shard: string, state: ShardState): void {
    if (state.holders === 0 && state.waiting.length === 0) this.shards.delete(shard);
  }

  /** Hands free units to waiters, shard by shard, until the next in turn does not fit. */
  private serveWaiting(nowMs: number): void {
    const granted: Entry[] = [];
    for (let next = this.nextShard(); next !== undefined; next = this.nextShard()) {
      const state = this.shards.get(next)!;
      const entry = state.waiting[0]!;
      this.dequeue(entry, state);
      this.grant(entry, state, nowMs);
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

  /** Returns the shard whose turn it is if its first waiter fits, and otherwise one that fits the reserve. */
  private nextShard(): string | undefined {
    let isInTurn = true;
    for (const shard of this.rotation) {
      const state = this.shards.get(shard)!;
      const { units } = state.waiting[0]!;
      if (!this.fitsShard(state, units)) continue;
      if ((isInTurn && this.canServe(state, units)) || this.fitsReserve(state, units)) return shard;
      if (!this.caps.reserve) break;
      isInTurn = false;
    }
    return undefined;
  }

  private refuseWaiting(reason: SemaphoreRefusal['reason'], nowMs: number, isRefused: (entry: Entry) => boolean): void {
    const refused = [...this.shards.values()].flatMap((state) => state.waiting.filter(isRefused));
    for (const entry of refused) {
      const state = this.shards.get(entry.shard)!;
      entry.state = 'gone';
      this.dequeue(entry, state);
      this.forget(entry.shard, state);
    }
    const refusal = this.refusal(reason, nowMs);
    for (const entry of refused) entry.settle(refusal);
  }
}

function newShardState(name: string): ShardState {
  return { name, holders: 0, units: 0, grantedAtMs: 0, waiting: [] };
}

function newEntry({ shard, units, deadlineAtMs }: Omit<SemaphoreRequest, 'nowMs'>, settle: Settle): Entry {
  return { shard, units, deadlineAtMs, settle, state: 'waiting', isUrgent: true, grantedAtMs: 0 };
}

function count(holding: Holding, { units, grantedAtMs }: Entry, by: 1 | -1): void {
  holding.holders += by;
  holding.units += by * units;
  holding.grantedAtMs = holding.holders === 0 ? 0 : holding.grantedAtMs + by * grantedAtMs;
}

/**
 * Estimates the seconds until one of these holders leaves, assuming that each goes on for as long again as it has run.
 * For example, four scans that began 12 s ago give 3 s. Idle time doesn't count. It is a hint, not a reservation.
 */
function retryAfterS({ holders, grantedAtMs }: Holding, nowMs: number): number {
  const waitMs = holders === 0 ? 0 : (nowMs - grantedAtMs / holders) / holders;
  return Math.min(Math.max(Math.round(waitMs / 1000), RETRY_AFTER_S_MIN), RETRY_AFTER_S_MAX);
}
