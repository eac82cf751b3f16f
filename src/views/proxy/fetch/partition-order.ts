/**
 * Keeps the partitions of one connection from starving each other. A broker fills a reply in the order of the request,
 * and only the first partition with records may exceed the byte limits. The proxy does the same. So the partition that
 * was served longest ago goes first.
 *
 * A broker also answers only one entry per partition, but a client may read a source topic and its views at once. Those
 * at the same offset and epochs share one entry. The others are deferred to a later request, because a connection may
 * hold only one reply of the broker.
 */
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { type RequestedPartition, keyOf } from '../fetch-messages.js';

export interface OrderEntry {
  /** Names the partition as the client does. */
  readonly key: string;
  /** What the broker is to be asked. */
  readonly sent: RequestedPartition;
}

export class PartitionOrder {
  /** The partitions that were served or paused, each with a sequence number that says when. */
  readonly #turns = new Map<string, number>();
  #sequence = 0;
  /** The partitions that the last request left out. The one that has waited longest comes first. */
  #deferred = new Set<string>();
  /** How many requests have deferred partitions since the broker last sent records. */
  #emptyRequests = 0;

  moveToBack(key: string): void {
    // While the catalog is down, even partitions that don't exist are paused.
    if (this.#turns.size === REQUEST_ITEMS_MAX && !this.#turns.has(key)) this.#turns.clear();
    this.#turns.set(key, (this.#sequence += 1));
  }

  noteRecords(): void {
    this.#emptyRequests = 0;
  }

  /** Returns the entries in the order in which to ask for them and to serve them. */
  inOrder<One extends Pick<OrderEntry, 'key'>>(entries: readonly One[]): readonly One[] {
    if (entries.length < 2) return entries;
    return entries
      .map((entry) => ({ entry, servedAt: this.#turns.get(entry.key) ?? 0 }))
      .sort((one, other) => one.servedAt - other.servedAt)
      .map(({ entry }) => entry);
  }

  /**
   * Chooses the entries of the next request to the broker, in order (`taken`). Call it once per request. `mayWait` is
   * false while a deferred entry may have records. Once all came back empty it is true, so the client doesn't spin.
   */
  chooseEntries<One extends OrderEntry>(entries: readonly One[]): { taken: One[]; mayWait: boolean } {
    const positions = new Map<string, Set<string>>();
    const waited = withFirst(this.#deferred, entries);
    this.#deferred = new Set();
    let turns = 1;
    for (const { key, sent } of waited) {
      const position = `${sent.offset} ${sent.leaderEpoch} ${sent.lastFetchedEpoch}`;
      const ofPartition = (positions.get(keyOf(sent)) ?? new Set<string>()).add(position);
      positions.set(keyOf(sent), ofPartition);
      turns = Math.max(turns, ofPartition.size);
      if (ofPartition.values().next().value !== position) this.#deferred.add(key);
    }
    this.#emptyRequests = turns === 1 ? 0 : this.#emptyRequests + 1;
    const taken = this.inOrder(entries).filter(({ key }) => !this.#deferred.has(key));
    return { taken, mayWait: turns === 1 || this.#emptyRequests >= turns };
  }
}

/** Returns the entries that have one of the keys, in the order of the keys, and then the others. */
function withFirst<One extends OrderEntry>(keys: ReadonlySet<string>, entries: readonly One[]): readonly One[] {
  if (keys.size === 0) return entries;
  const byKey = new Map(entries.map((one) => [one.key, one]));
  return [...[...keys].flatMap((key) => byKey.get(key) ?? []), ...entries.filter(({ key }) => !keys.has(key))];
}
