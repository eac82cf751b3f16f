/** The benchmark of views reports "exact" only if that is true. */
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32c } from '@node-rs/crc32';
import { expect, it, onTestFinished } from 'vitest';
import type { Producer } from '../../bench/views/fan-out/producer.js';
import { Receipts } from '../../bench/views/fan-out/receipts.js';
import { slotWish } from '../../bench/views/fan-out/workload.js';

/** Of one partition. The reader wants slots below 300, which are at the offsets 0, 2 and 3. */
const SLOTS = [10, 900, 20, 30];
const valueAt = (offset: number): Buffer => Buffer.from(`value ${offset}`);
const lineAt = (offset: number, value = valueAt(offset)): string => `0 0 ${offset} ${crc32c(value)}\n`;

function receiptsWith(lines: readonly string[]): Receipts {
  const cycle = SLOTS.map((slot, offset) => ({ value: valueAt(offset), headers: {}, change: { source: { slot } } }));
  const topic = { cycle, bases: 1, partitions: 1, rows: 4, offsets: [0, 1, 2, 3], placeOf: (row: number) => row };
  const folder = mkdtempSync(join(tmpdir(), 'winnow-receipts-'));
  const form = { isRewritten: false, hasChecksums: true, isQuiet: false };
  const receipts = new Receipts(join(folder, 'receipts'), topic as unknown as Producer, [slotWish(0)], 0, form);
  onTestFinished(() => {
    receipts.close();
    rmSync(folder, { recursive: true });
  });
  appendFileSync(receipts.path, lines.join(''));
  return receipts;
}

it('counts the records that have not come yet', () => {
  expect(receiptsWith([lineAt(0), lineAt(2), lineAt(3)]).check(() => {})).toBe(0);
  expect(receiptsWith([lineAt(0)]).check(() => {})).toBe(2);
});

it.each([
  ['lost', [lineAt(0), lineAt(3)]],
  ['unwanted', [lineAt(0), lineAt(1), lineAt(2), lineAt(3)]],
  ['repeated', [lineAt(0), lineAt(2), lineAt(3), lineAt(3)]],
  ['changed, with the same length', [lineAt(0), lineAt(2, valueAt(7)), lineAt(3)]],
])('refuses a record that is %s', (_, lines) => {
  expect(() => receiptsWith(lines).check(() => {})).toThrow(/^Expected .*receipt/);
});
