/** Remembers which clients of this replica's Kafka listener wait because their group is unknown. */
import type { Clock } from '../../core/clock.js';

/** Enough to name the programs that wait. The log has all of them. */
const READERS_MAX = 64;

/** A client that waits is tried again every second, so after this time it is served or gone. */
const FORGOTTEN_AFTER_MS = 5000;

/** A client id may have 32 KiB, but the ids of real programs, and all names of topics, are shorter than this. */
const NAME_CHARS_MAX = 256;

export interface UnknownReader {
  readonly client_id: string;
  readonly topic: string;
}

export class UnknownReaders {
  readonly #clock: Clock;
  /** The one that waited last comes last. */
  readonly #readers = new Map<string, { readonly reader: UnknownReader; readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(clientId: string, topic: string): void {
    const reader = { client_id: clientId.slice(0, NAME_CHARS_MAX), topic: topic.slice(0, NAME_CHARS_MAX) };
    const key = JSON.stringify(reader);
    this.#readers.delete(key);
    this.#readers.set(key, { reader, atMs: this.#clock.nowMs() });
    if (this.#readers.size > READERS_MAX) this.#readers.delete(this.#readers.keys().next().value!);
  }

  list(): UnknownReader[] {
    const sinceMs = this.#clock.nowMs() - FORGOTTEN_AFTER_MS;
    return [...this.#readers.values()].filter(({ atMs }) => atMs > sinceMs).map(({ reader }) => reader);
  }
}
