/**
 * Filters of `net`, `iii` and `cel` over the dataset `orbit`, as a request writes them.
 */
import type { Dataset } from './dataset.js';
import type { FilterDocument } from './orbit-filters.js';
import { ORBIT_SLOTS } from './orbit.js';
import { Random } from './random.js';

/** A filter and its options in a request. */
export interface FilterEntry {
  readonly dialect: 'net' | 'iii' | 'cel';
  readonly filter_text: string;
  /** The payloads of `orbit` are no observer documents, but what happened: the `input` of one. */
  readonly document?: 'input';
  readonly codec?: string;
  readonly schema_refs?: readonly number[];
  readonly fault_policy: 'drop';
}

/** A filter of any language: a `laser` document, or an entry. */
export type AnyFilter = FilterDocument | FilterEntry;

/** Codes that the events of `busEvents` name, all as often. */
export const EVENT_CODES = ['E-11', 'E-17', 'E-23', 'E-42', 'E-58', 'E-71', 'E-90', 'E-99'] as const;
const EVENT_BYTES = 1000;

/** Events of a bus, 1,000 bytes of JSON each, that name a code at `error.context.code`. */
export function busEvents(seed = 1): Dataset {
  const random = new Random();
  return {
    name: 'bus events',
    record(index) {
      random.place(seed, index);
      const text = (note: string) =>
        `{"level":"${random.pick(['info', 'warn'])}","service":"api","error":{"kind":"timeout",` +
        `"context":{"code":"${random.pick(EVENT_CODES)}","attempt":${index % 9}}},"note":"${note}"}`;
      random.place(seed, index);
      const frame = text('').length;
      random.place(seed, index);
      const payload = Buffer.from(text('retry later '.repeat(90).slice(0, EVENT_BYTES - frame)));
      return { payload, headers: NO_HEADERS, timestamp: BigInt(index) };
    },
  };
}

const NO_HEADERS = new Uint8Array(0);

/** A filter of the observer language over payloads that are `input`. */
export function iiiEntry(filter: object): FilterEntry {
  return { dialect: 'iii', filter_text: JSON.stringify(filter), document: 'input', fault_policy: 'drop' };
}

/** A filter of the bus language. */
export function netEntry(filter: object): FilterEntry {
  return { dialect: 'net', filter_text: JSON.stringify(filter), fault_policy: 'drop' };
}

export function celEntry(expression: string): FilterEntry {
  return { dialect: 'cel', filter_text: expression, fault_policy: 'drop' };
}

/** As many filters as there are tenants, each for its own: the tenant of an `orbit` record is its `source.slot`. */
export function tenantEntries(count: number): FilterEntry[] {
  return Array.from({ length: count }, (_, i) =>
    iiiEntry({ 'input.source.slot': { $eq: Math.floor((i * ORBIT_SLOTS) / count) } }),
  );
}
