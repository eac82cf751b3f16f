/**
 * The index of aborted transactions that lies beside a Kafka segment (docs/contract/logs.md §2).
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readTransactionIndex } from '../../../../src/engine/segment/kafka/transactions.js';

const FOLDER = join(import.meta.dirname, '../../../fixtures/kafka/transactions-open-at-end');
const INDEX = readFileSync(join(FOLDER, '00000000000000000013.txnindex'));
const ABORTED = [
  { producerId: 8n, firstOffset: 4, lastOffset: 14 },
  { producerId: 7n, firstOffset: 19, lastOffset: 37 },
  { producerId: 7n, firstOffset: 41, lastOffset: 43 },
];

/** The index with one of its fields written over, at a position of the second entry. */
function changed(at: number, value: bigint): Uint8Array {
  const bytes = Uint8Array.from(INDEX);
  new DataView(bytes.buffer).setBigInt64(34 + at, value);
  return bytes;
}

describe('a transaction index', () => {
  it('names the aborted transactions of a recorded partition', () => {
    expect(readTransactionIndex(INDEX)).toEqual(ABORTED);
  });

  it('is empty where nothing was aborted', () => {
    expect(readTransactionIndex(new Uint8Array(0))).toEqual([]);
  });

  it('leaves out an entry that is still being written', () => {
    for (let length = 0; length < INDEX.length; length += 1) {
      expect(readTransactionIndex(INDEX.subarray(0, length))).toEqual(ABORTED.slice(0, Math.floor(length / 34)));
    }
  });

  it('is refused whole where an entry has another version or impossible offsets', () => {
    expect(readTransactionIndex(changed(2, 2n ** 62n))?.[1]?.producerId).toBe(2n ** 62n);
    expect(readTransactionIndex(changed(0, 1n << 48n))).toBeUndefined();
    expect(readTransactionIndex(changed(10, -1n))).toBeUndefined();
    expect(readTransactionIndex(changed(10, 37n))).toBeUndefined();
    expect(readTransactionIndex(changed(18, 2n ** 53n))).toBeUndefined();
    expect(readTransactionIndex(new Uint8Array(34))).toBeUndefined();
  });
});
