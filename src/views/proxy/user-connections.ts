/**
 * Counts each user's open connections, and the refused connections. Until its user is known, a connection counts for
 * its IP address, so that connections which never log in are limited too.
 */
import type { Reader } from '../../server/audit/read.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import type { Clock } from '../../core/clock.js';

type Holder = Pick<Reader, 'caller' | 'address'>;

type Limits = Pick<KafkaProxySettings, 'connections_max' | 'user_connections_max'>;

/** How many users or addresses `largest` names. Enough to tell one greedy user from general overload. */
const HOLDERS_NAMED_MAX = 3;
/** How long the result of `largest` is cached. Refused clients retry at once, and each ranking sorts all users. */
const RANKING_KEPT_MS = 1_000;

/** Above this share of `kafka.connections_max`, many hosts that share one user could soon lock out all other users. */
const CROWDED_SHARE = 0.8;

/** How a connection has logged in. */
interface Login {
  readonly mechanism: string | undefined;
  readonly hasTemporaryKey: boolean;
}

export class UserConnections {
  readonly refusals = { connections_max: 0, user_connections_max: 0, broker_closed: 0, broker_unreachable: 0 };
  readonly limits: Limits;
  readonly #clock: Clock;
  #ranking = { atMs: -Infinity, text: '' };
  /** `kafka.connections_max` bounds both tables. */
  readonly #counts = new Map<string, number>();
  readonly #holders = new Map<object, readonly string[]>();

  constructor(limits: Limits, clock: Clock) {
    this.limits = limits;
    this.#clock = clock;
  }

  get open(): number {
    return this.#holders.size;
  }

  /** Counts a connection that is refused because of `kafka.connections_max`, and returns the reason for the log. */
  refuseAsFull(): string {
    this.refusals.connections_max += 1;
    return 'kafka.connections_max is reached';
  }

  /** Says who holds the most connections. */
  largest(): string {
    const atMs = this.#clock.nowMs();
    if (atMs - this.#ranking.atMs >= RANKING_KEPT_MS) {
      const most = [...this.#counts].toSorted(([, a], [, b]) => b - a).slice(0, HOLDERS_NAMED_MAX);
      this.#ranking = { atMs, text: most.map(([holder, count]) => `${holder} (${count})`).join(', ') };
    }
    return this.#ranking.text;
  }

  /**
   * Counts a connection for this user or address, replacing its earlier assignment. Returns the reason if the
   * connection is refused.
   * - A temporary IAM key changes with each connection and would never reach the limit, so the address counts too.
   * - Many hosts may share the user of an OAUTHBEARER token. So that user is limited per address, and in total only
   *   while connections are scarce (CROWDED_SHARE).
   */
  assign(connection: object, { caller, address }: Holder, login?: Login): string | undefined {
    this.release(connection);
    const holders = caller === null ? [] : [`the user ${caller}`];
    if (caller === null || login?.hasTemporaryKey === true) holders.push(`the address ${address}`);
    else if (login?.mechanism === 'OAUTHBEARER') holders.push(`the user ${caller} at ${address}`);
    const { connections_max, user_connections_max: max } = this.limits;
    const limited = this.open < CROWDED_SHARE * connections_max ? holders.slice(-1) : holders;
    const full = limited.find((holder) => max > 0 && (this.#counts.get(holder) ?? 0) >= max);
    if (full !== undefined) {
      this.refusals.user_connections_max += 1;
      return `${full} has reached kafka.user_connections_max`;
    }
    for (const holder of holders) this.#counts.set(holder, (this.#counts.get(holder) ?? 0) + 1);
    this.#holders.set(connection, holders);
    return undefined;
  }

  release(connection: object): void {
    for (const holder of this.#holders.get(connection) ?? []) {
      const left = this.#counts.get(holder)! - 1;
      if (left === 0) this.#counts.delete(holder);
      else this.#counts.set(holder, left);
    }
    this.#holders.delete(connection);
  }
}
