/**
 * Counts what this replica has sent of each view that has a byte rate (docs/contract/kafka-progress.md "Byte rates").
 *
 * It is a token bucket that allows debt. A reply is sent first and paid off afterwards, at the view's rate, so a batch
 * of any size gets through. A connection's next turn to fetch comes once everything is paid that the view had sent up
 * to that connection's last reply, or up to its first Fetch.
 *
 * Invariants:
 * - Replies to other connections in the meantime don't delay a turn, so no connection starves.
 * - Each connection has at most one unpaid reply. The debt is the view's, and outlasts the connection.
 */
import type { Clock } from '../../core/clock.js';
import { PROXY_GROUPS_KEPT } from '../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';

/** A producer's default batch. A smaller reply would cost as much to fetch and filter. */
const SHARE_BYTES_MIN = 16 * 1024;
/** A status says `throttled` for this long, so that it doesn't flicker between turns. */
const THROTTLE_SHOWN_MS = 10_000;

export class RateAccount {
  readonly #clock: Clock;
  /** By connection: the value of `#paidBytes` at which it may fetch again. */
  readonly #turns = new Map<object, number>();
  /** The connections that have got records. Only these split the rate, since others may not even have Read access. */
  readonly #served = new Set<object>();
  #rate: number;
  #sentBytes = 0;
  /** The bytes that the rate has allowed so far. It exceeds `#sentBytes` by at most one second's worth. */
  #paidBytes = Infinity;
  #paidAtMs: number;
  #throttledAtMs = -Infinity;

  constructor(clock: Clock, rate: number) {
    this.#clock = clock;
    this.#rate = rate;
    this.#paidAtMs = clock.nowMs();
  }

  /** The size of a reply with which all connections have a turn about once a second. */
  shareBytesOf(connection: object): number {
    const sharers = this.#served.has(connection) ? this.#served : this.#turns;
    return Math.min(Math.max(Math.ceil(this.#rate / sharers.size), SHARE_BYTES_MIN), this.#rate);
  }

  get isThrottled(): boolean {
    return this.#clock.nowMs() - this.#throttledAtMs < THROTTLE_SHOWN_MS;
  }

  /** Call it for each Fetch, with the view's present rate in bytes a second. */
  enter(connection: object, rate: number): void {
    this.#pay();
    this.#rate = rate;
    if (!this.#turns.has(connection)) this.#turns.set(connection, this.#sentBytes);
  }

  leave(connection: object): void {
    this.#turns.delete(connection);
    this.#served.delete(connection);
  }

  msUntilTurnOf(connection: object): number {
    this.#pay();
    const owedBytes = (this.#turns.get(connection) ?? 0) - this.#paidBytes;
    return Math.max(Math.ceil((1000 * owedBytes) / this.#rate), 0);
  }

  noteSent(connection: object, bytes: number): void {
    this.#pay();
    this.#sentBytes += bytes;
    if (bytes === 0 || !this.#turns.has(connection)) return;
    this.#turns.set(connection, this.#sentBytes);
    this.#served.add(connection);
  }

  noteThrottled(): void {
    this.#throttledAtMs = this.#clock.nowMs();
  }

  #pay(): void {
    const nowMs = this.#clock.nowMs();
    const earnedBytes = ((nowMs - this.#paidAtMs) * this.#rate) / 1000;
    this.#paidBytes = Math.min(this.#paidBytes + earnedBytes, this.#sentBytes + this.#rate);
    this.#paidAtMs = nowMs;
  }
}

export class ByteRates {
  readonly #clock: Clock;
  readonly #accounts = new RecentlyUsed<RateAccount>(PROXY_GROUPS_KEPT, Infinity);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  accountOf(view: string, rate: number): RateAccount {
    let account = this.#accounts.get(view);
    if (account === undefined) this.#accounts.set(view, (account = new RateAccount(this.#clock, rate)), 0);
    return account;
  }

  isThrottled(view: string): boolean {
    return this.#accounts.get(view)?.isThrottled === true;
  }
}
