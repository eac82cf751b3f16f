/**
 * Keeps the partitions of one connection from starving each other. A broker fills a reply in the order of the request,
 * and a client has no reason to change the place of a partition from which it got nothing.
 *
 * A broker also answers only one entry for a partition, but a base and its views are several. Those at the same place
 * share one entry. The others wait for a later request, because a connection may hold only one reply of the broker.
 */
import { type AskedPartition, keyOf } from './messages.js';

interface Entry {
  /** Names the partition as the client does. */
  readonly key: string;
  /** What the broker is to be asked. */
  readonly sent: AskedPartition;
}

export class PartitionTurns {
  /** Since the last reply in which none was paused, the latest last. */
  readonly #paused = new Set<string>();
  #wasAnyPaused = false;
  /** Those that didn't fit in a reply, and those that the last request left out. The longest wait comes first. */
  readonly #passedOver = new Set<string>();
  #deferred = new Set<string>();
  /** How many requests have left some out since the broker last sent records. */
  #emptyTurns = 0;

  notePaused(key: string): void {
    this.#paused.delete(key);
    this.#paused.add(key);
    this.#wasAnyPaused = true;
  }

  notePassedOver(key: string): void {
    this.#passedOver.add(key);
  }

  /**
   * Call it once for each request. Partitions that were paused go last, or their records could fill every reply.
   * `mayWait` is false while one that is left out may have records. Once all have found none, the client must not spin.
   */
  toAsk<One extends Entry>(entries: readonly One[]): { taken: One[]; mayWait: boolean } {
    const places = new Map<string, Set<string>>();
    const waited = split(entries, this.#deferred).flat();
    this.#deferred = new Set();
    let turns = 1;
    for (const { key, sent } of waited) {
      const place = `${sent.offset} ${sent.leaderEpoch} ${sent.lastFetchedEpoch}`;
      const ofPartition = (places.get(keyOf(sent)) ?? new Set<string>()).add(place);
      places.set(keyOf(sent), ofPartition);
      turns = Math.max(turns, ofPartition.size);
      if (ofPartition.values().next().value !== place) this.#deferred.add(key);
    }
    this.#emptyTurns = turns === 1 ? 0 : this.#emptyTurns + 1;
    if (!this.#wasAnyPaused) this.#paused.clear();
    this.#wasAnyPaused = false;
    const [paused, others] = split(entries, this.#paused);
    const taken = [...others, ...paused].filter(({ key }) => !this.#deferred.has(key));
    return { taken, mayWait: turns === 1 || this.#emptyTurns >= turns };
  }

  /** Call it once for each reply. Partitions that didn't fit go first, because only the first may exceed the limits. */
  toServe<One extends Entry>(entries: readonly One[], hasRecords: boolean): One[] {
    const ordered = split(entries, this.#passedOver).flat();
    for (const key of this.#passedOver) if (!this.#deferred.has(key)) this.#passedOver.delete(key);
    if (hasRecords) this.#emptyTurns = 0;
    return ordered;
  }
}

/** Returns the entries that have one of the keys, in the order of the keys, and the others. */
function split<One extends Entry>(entries: readonly One[], keys: ReadonlySet<string>): [One[], readonly One[]] {
  if (keys.size === 0) return [[], entries];
  const byKey = new Map(entries.map((one) => [one.key, one]));
  return [[...keys].flatMap((key) => byKey.get(key) ?? []), entries.filter(({ key }) => !keys.has(key))];
}
