/** A table that changes at random, and the records that Debezium writes for it. */
import type { Seeded } from './seeded.js';

export const TENANTS = ['acme', 'birch', 'cedar'] as const;
/** So few that keys are used again, also by other tenants. */
const IDS = 12;

export interface Row {
  readonly id: number;
  readonly org: string;
  readonly region: string | null;
  /** Differs in each version of a row. */
  readonly version: number;
  readonly card: string;
}

export interface Feed {
  readonly keyColumns: readonly (keyof Row)[];
  readonly payloads: 'events' | 'events without old rows' | 'rows';
}

export interface FeedRecord {
  readonly key: string;
  readonly value: string | null;
  readonly headers: readonly (readonly [string, string])[];
  /** The old and the new row with this key, whatever the payload tells of them. */
  readonly versions: readonly Row[];
}

export class RandomTable {
  /** By key. */
  readonly rows = new Map<string, Row>();
  /** By offset. */
  readonly records: FeedRecord[] = [];
  readonly #feed: Feed;
  readonly #random: Seeded;

  constructor(feed: Feed, random: Seeded) {
    this.#feed = feed;
    this.#random = random;
  }

  /** Inserts, updates, moves, re-keys or deletes a row, or reads it for a snapshot. It may find nothing to change. */
  change(): void {
    const random = this.#random;
    const [id, org, region] = [random.below(IDS), random.pick(TENANTS), random.pick(['eu', 'eu', 'us', null])];
    const version = this.records.length;
    if (this.rows.size === 0 || random.chance(0.3)) {
      const row = { id, org, region, version, card: `CARD-${version}` };
      if (!this.rows.has(this.#keyOf(row))) this.#write('c', null, row);
      return;
    }
    const old = random.pick([...this.rows.values()]);
    if (random.chance(0.2)) this.#write('d', old, null);
    else if (random.chance(0.1)) this.#write('r', null, old);
    else this.#update(old, { ...old, version, ...random.pick([{}, { region }, { org }, { id }, { id, org, region }]) });
  }

  #update(before: Row, after: Row): void {
    const [oldKey, newKey] = [this.#keyOf(before), this.#keyOf(after)];
    if (oldKey === newKey) this.#write('u', before, after);
    else if (!this.rows.has(newKey)) {
      this.#write('d', before, null, [['__debezium.newkey', newKey]]);
      this.#write('c', null, after, [['__debezium.oldkey', oldKey]]);
    }
  }

  #write(op: string, before: Row | null, after: Row | null, headers: FeedRecord['headers'] = []): void {
    const { payloads } = this.#feed;
    const versions = [before, after].filter((row) => row !== null);
    const key = this.#keyOf(versions[0]!);
    const source = { connector: 'postgresql', db: 'shop', schema: 'public', table: 'orders' };
    const payload = payloads === 'rows' ? after : { before: payloads === 'events' ? before : null, after, source, op };
    this.records.push({ key, value: JSON.stringify(payload), headers, versions });
    if (after !== null) {
      this.rows.set(key, after);
      return;
    }
    this.rows.delete(key);
    // A flattened delete is the JSON `null`, with or without a tombstone.
    if (payloads !== 'rows' || this.#random.chance(0.5)) this.records.push({ key, value: null, headers, versions });
  }

  #keyOf(row: Row): string {
    return JSON.stringify(row, [...this.#feed.keyColumns]);
  }
}
