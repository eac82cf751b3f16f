/**
 * Adds up who has read what, and writes it as lines (docs/operating/audit.md). A consumer that fetches 100 times a
 * second gets one line within a second of its first fetch, and then one for each `audit.period`.
 *
 * Invariants:
 * - Each record that was noted is counted in exactly one line.
 * - Memory is bounded. A flood of different reads makes lines come early, and loses none.
 */
import { boundedName } from '../../core/bounded-name.js';
import type { Clock, WallClock } from '../../core/clock.js';
import type { Read } from './read.js';

/** A read, with what was delivered since its last line. */
export interface AuditLine extends Read {
  readonly records: number;
  /** The records that only went into figures, such as counts. Absent if there were none. */
  readonly counted?: number;
  /** The time of the first request that this line counts. */
  readonly since: string;
}

export interface AuditOptions {
  readonly periodMs: number;
  readonly clock: Clock;
  readonly wallClock: WallClock;
  write(line: AuditLine): void;
  /** Resolves once the last lines are written. */
  close?(): Promise<void>;
}

interface Tally {
  records: number;
  counted: number;
  /** The time of day of the first note since the last line. Undefined if there was none. */
  sinceMs: number | undefined;
  dueAtMs: number;
}

/** The longest wait for a read's first line. A short search is over by then, and gets only that one. */
const CHECK_MS = 1_000;

/** The longest name that stays whole. Topics, groups and views have at most 255 bytes. */
export const NAME_LENGTH_MAX = 256;

/** Limits the total characters of the keys in `#tallies`. That is about 16,000 typical reads, in under 10 MB. */
export const TALLIED_LENGTH_MAX = 4 * 1024 * 1024;

export class Audit {
  readonly #options: AuditOptions;
  /** By the read as JSON, oldest first. The read itself isn't kept, since a name may be a slice of a large request. */
  readonly #tallies = new Map<string, Tally>();
  /** PERF: building the key is most of the cost of `note`, and the Kafka proxy passes one object for every Fetch. */
  readonly #keys = new WeakMap<Read, string>();
  readonly #timer = setInterval(() => this.writeDue(), CHECK_MS).unref();
  #talliedLength = 0;
  #isClosed = false;

  constructor(options: AuditOptions) {
    this.#options = options;
  }

  /** Call it for each request or page, also if that has no records. */
  note(read: Read, records: number, counted: number = 0): void {
    const key = this.#keys.getOrInsertComputed(read, () => JSON.stringify(withBoundedNames(read)));
    const tally = this.#tallies.get(key) ?? this.#begin(key);
    tally.sinceMs ??= this.#options.wallClock.unixMs();
    tally.records += records;
    tally.counted += counted;
    if (this.#isClosed) this.#end(key, tally);
  }

  writeDue(): void {
    const nowMs = this.#options.clock.nowMs();
    for (const [key, tally] of this.#tallies) {
      if (nowMs < tally.dueAtMs) continue;
      if (tally.sinceMs === undefined) this.#end(key, tally);
      else this.#write(key, tally);
      tally.dueAtMs = nowMs + this.#options.periodMs;
    }
  }

  /** Writes all pending counts. After that, each call of `note` writes a line at once. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#timer);
    for (const [key, tally] of this.#tallies) this.#end(key, tally);
    await this.#options.close?.();
  }

  #begin(key: string): Tally {
    this.#talliedLength += key.length;
    for (const [oldest, tally] of this.#tallies) {
      if (this.#talliedLength <= TALLIED_LENGTH_MAX) break;
      this.#end(oldest, tally);
    }
    const tally: Tally = { records: 0, counted: 0, sinceMs: undefined, dueAtMs: -Infinity };
    this.#tallies.set(key, tally);
    return tally;
  }

  #end(key: string, tally: Tally): void {
    this.#tallies.delete(key);
    this.#talliedLength -= key.length;
    this.#write(key, tally);
  }

  #write(key: string, tally: Tally): void {
    const { records, counted, sinceMs } = tally;
    if (sinceMs === undefined) return;
    tally.records = tally.counted = 0;
    tally.sinceMs = undefined;
    const since = new Date(sinceMs).toISOString();
    this.#options.write({ ...(JSON.parse(key) as Read), records, ...(counted > 0 && { counted }), since });
  }
}

function withBoundedNames(read: Read): Read {
  let bounded = read;
  for (const member in read) {
    const value = read[member as keyof Read];
    if (typeof value !== 'string') continue;
    const name = boundedName(value, NAME_LENGTH_MAX);
    if (name !== value) bounded = { ...bounded, [member]: name };
  }
  return bounded;
}
