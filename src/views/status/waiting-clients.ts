/** Remembers which clients of this replica's Kafka proxy wait for which topics, all for the same reason. */
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';

/** Enough to name the programs that wait. The log has all of them. */
const READERS_MAX = 64;

/** A client that waits is tried again every second, so after this time it is served or gone. */
const FORGOTTEN_AFTER_MS = 5000;

/** A client id may have 32 KiB, but the ids of real programs, and all names of topics, are shorter than this. */
const NAME_CHARS_MAX = 256;

export class WaitingClients {
  readonly #clock: Clock;
  /** When each client last waited. The key is its client id and topic, as JSON. */
  readonly #atMs = new RecentlyUsed<number>(READERS_MAX, Infinity);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(clientId: string, topic: string): void {
    const reader = { client_id: clientId.slice(0, NAME_CHARS_MAX), topic: topic.slice(0, NAME_CHARS_MAX) };
    this.#atMs.set(JSON.stringify(reader), this.#clock.nowMs(), 0);
  }

  list(): { client_id: string; topic: string }[] {
    const sinceMs = this.#clock.nowMs() - FORGOTTEN_AFTER_MS;
    return this.#atMs.keys().flatMap((key) => (this.#atMs.get(key)! > sinceMs ? JSON.parse(key) : []));
  }
}
