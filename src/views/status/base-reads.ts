/**
 * Remembers how this replica's Kafka proxy reads each topic that it filters: once with its own login, or through the
 * connections of its clients (docs/guides/kafka-listener.md "Fetching once"). The status and `winnow kafka check` show
 * it.
 *
 * Invariant: each `note…` method costs only a map lookup or two, because every fetch calls one.
 */
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';

/** Far more topics than one replica filters. The counters of an evicted topic start from 0 again. */
const TOPICS_MAX = 4096;

/** Enough to show that a topic is read several times. With 300 bytes for a name, all take less than 20 MiB. */
const READERS_MAX = 16;

/** A client may choose 32 KiB as its group, but the names of real groups and all names of views are shorter. */
const NAME_CHARS_MAX = 300;

/** A consumer fetches about twice a second, and Kafka's default drops one from its group after 45 s of silence. */
const FORGOTTEN_AFTER_MS = 60_000;

export interface BaseRead {
  readonly topic: string;
  /** The bytes that Winnow's own login has fetched. */
  readonly bytesFetched: number;
  /** What the broker would have sent beyond that, if each reader had fetched for itself. */
  readonly bytesSpared: number;
  /** Why the topic's views use the clients' connections, although `kafka.fetch_once` is on. */
  readonly fallback: string | undefined;
  /** Some of the views and groups that have lately read it through their own connections, sorted. */
  readonly clientReaders: readonly string[];
}

interface Tally {
  bytesFetched: number;
  bytesServed: number;
  fallback: string | undefined;
  /** When each reader last used its own connection. */
  readonly readAtMs: RecentlyUsed<number>;
}

export class BaseReads {
  readonly #clock: Clock;
  readonly #tallies = new RecentlyUsed<Tally>(TOPICS_MAX, Infinity);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Winnow's own login has fetched these bytes. */
  noteFetched(topic: string, bytes: number): void {
    this.#tallyOf(topic).bytesFetched += bytes;
  }

  /** A reader got from shared fetches what would have cost the broker these bytes. */
  noteServed(topic: string, bytes: number): void {
    this.#tallyOf(topic).bytesServed += bytes;
  }

  /** `detail` says why the topic's views use the clients' connections. Undefined ends that. */
  noteFallback(topic: string, detail: string | undefined): void {
    this.#tallyOf(topic).fallback = detail;
  }

  /** `reader`, such as "view eu" or "group billing", has just read the topic through its own connection. */
  noteClientRead(topic: string, reader: string): void {
    this.#tallyOf(topic).readAtMs.set(reader.slice(0, NAME_CHARS_MAX), this.#clock.nowMs(), 0);
  }

  /** A topic that nobody has read has no bytes and no readers. */
  of(topic: string): BaseRead {
    const { bytesFetched, bytesServed, fallback, readAtMs } = this.#tallies.get(topic) ?? newTally();
    const sinceMs = this.#clock.nowMs() - FORGOTTEN_AFTER_MS;
    const clientReaders = readAtMs.keys().filter((reader) => readAtMs.get(reader)! > sinceMs);
    const bytesSpared = Math.max(Math.round(bytesServed - bytesFetched), 0);
    return { topic, bytesFetched, bytesSpared, fallback, clientReaders: clientReaders.toSorted() };
  }

  list(): BaseRead[] {
    return this.#tallies.keys().map((topic) => this.of(topic));
  }

  #tallyOf(topic: string): Tally {
    let tally = this.#tallies.get(topic);
    if (tally === undefined) this.#tallies.set(topic, (tally = newTally()), 0);
    return tally;
  }
}

function newTally(): Tally {
  return { bytesFetched: 0, bytesServed: 0, fallback: undefined, readAtMs: new RecentlyUsed(READERS_MAX, Infinity) };
}
