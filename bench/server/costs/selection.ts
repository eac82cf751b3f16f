/**
 * Which orders a filter must select, by plain JavaScript, and the check that an output has exactly those. The checksum
 * is the sum of the payloads' CRC-32, because partitions arrive in any order.
 */
import { crc32 } from '@node-rs/crc32';
import { orderAt } from '../../../test/support/datasets/orders.js';

export interface Selection {
  readonly count: number;
  readonly checksum: number;
}

/** The orders whose `total` is in `[from, to)`. No search for text can rule one out, so every payload is parsed. */
export interface Share {
  readonly from: number;
  readonly to: number;
}

/** Totals are spread evenly from 1 to 900. */
const TOTAL_PER_PERCENT = 9;
/** Finds a payload in lines as well as in binary frames. */
const ORDER = /\{"id":"[\da-f-]{36}".*?"note":"[a-z ]*"\}/g;

const totals: number[] = [];

/** Shares of one size and different `place` have no order in common. */
export function shareOf(percent: number, place = 0): Share {
  const width = percent * TOTAL_PER_PERCENT;
  return { from: 1 + place * width, to: 1 + (place + 1) * width };
}

/** Each `variant` is another filter that selects the same orders, because totals are whole cents. */
export function celOf({ from, to }: Share, variant = 0): string {
  return `total >= ${from.toFixed(1)} && total < ${(to - variant / 1e6).toFixed(6)}`;
}

/** The share's orders among the first `records`. */
export function selectShare({ from, to }: Share, records: number): Selection {
  while (totals.length < records) totals.push(orderAt(totals.length).total);
  return selectOrders(totals.slice(0, records).flatMap((total, index) => (total >= from && total < to ? index : [])));
}

export function selectOrders(indexes: readonly number[]): Selection {
  const checksum = indexes.reduce((sum, index) => (sum + crc32(JSON.stringify(orderAt(index)))) >>> 0, 0);
  return { count: indexes.length, checksum };
}

export function repeated({ count, checksum }: Selection, times: number): Selection {
  return { count: count * times, checksum: Math.imul(checksum, times) >>> 0 };
}

/** Throws unless the outputs together have exactly the expected orders. */
export function expectOrders(outputs: readonly (string | Buffer)[], expected: Selection): void {
  const found = { count: 0, checksum: 0 };
  for (const output of outputs) {
    for (const [payload] of output.toString().matchAll(ORDER)) {
      found.count += 1;
      found.checksum = (found.checksum + crc32(payload)) >>> 0;
    }
  }
  if (found.count !== expected.count || found.checksum !== expected.checksum)
    throw new Error(`Expected the orders ${JSON.stringify(expected)}, but received ${JSON.stringify(found)}.`);
}
