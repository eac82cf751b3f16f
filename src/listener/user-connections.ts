/**
 * Counts the open connections of each user, for `kafka.user_connections_max`. A connection counts for its address until
 * its user is known, so one that never logs in is bounded too.
 */
import type { Reader } from '../audit/read.js';

type Holder = Pick<Reader, 'caller' | 'address'>;

export class UserConnections {
  readonly #max: number;
  /** `kafka.connections_max` bounds both tables. */
  readonly #counts = new Map<string, number>();
  readonly #holders = new Map<object, readonly string[]>();

  /** A `max` of 0 sets no limit. */
  constructor(max: number) {
    this.#max = max;
  }

  /**
   * Counts a connection for this user or address, in place of its earlier one. Returns the reason if it is refused. A
   * user that `mayChange` with each connection would never reach the limit, so its address counts too.
   */
  assign(connection: object, { caller, address }: Holder, mayChange = false): string | undefined {
    if (this.#max === 0) return undefined;
    this.release(connection);
    const holders = caller === null ? [] : [`the user ${caller}`];
    if (caller === null || mayChange) holders.push(`the address ${address}`);
    const full = holders.find((holder) => this.#counts.get(holder) === this.#max);
    if (full !== undefined) return `${full} has reached kafka.user_connections_max`;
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
