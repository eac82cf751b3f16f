/** A page in a used shared buffer has the same bytes as one in new memory. */
import { describe, expect, it } from 'vitest';
import { orbitDataset } from '../../../support/datasets/orbit.js';
import { selectivityFilter } from '../../../support/datasets/orbit-filters.js';
import { segmentBytes } from '../../../support/datasets/write.js';
import { isShared, PageMemory } from '../../../../src/core/page-memory.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import {
  newRunner,
  planOf,
  runPlan,
  type ScanOptions,
  type ScanResult,
  WIDE_BOUNDS,
} from '../../../support/scan/scan-harness.js';

const HOLDER = 1;
const OTHER = 2;
const pageMemory = new PageMemory();
const runners = [newRunner({ pageMemory }), newRunner({ pageMemory })];

const ndjson = segmentBytes(orbitDataset(), 'ndjson', 600);
const lines = Buffer.from(ndjson).toString().trimEnd().split('\n');
const SEGMENTS = {
  iggy: segmentBytes(orbitDataset(), 'iggy', 600),
  ndjson,
  kafka: kafkaBatch({ baseOffset: 0, records: lines.map((line) => ({ value: Buffer.from(line) })) }),
};

/** Scans with and without shared buffers. Returns how many pages were shared. */
function compare(segment: object, reply: string, encoding: 'json' | 'msgpack'): number {
  const filters = [100, 50].map((share) => ({
    id: `f${share}`,
    filter_text: JSON.stringify({ ...selectivityFilter(share), fault_policy: 'pass' }),
  }));
  const request = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, segments: [segment], filters };
  const bounds = { ...WIDE_BOUNDS, recordsMax: 70 };
  const options: ScanOptions = { encoding, framed: true, bounds, pickRunner: (slice) => slice % 2 };
  const plan = planOf({ ...request, reply, count: 500, pages: 0 }, options);
  const own = (runPlan(runners, plan, options) as ScanResult).bytes;
  const shared = (runPlan(runners, plan, { ...options, pageHolder: HOLDER }) as ScanResult).bytes;
  expect(own.some(isShared)).toBe(false);
  expect(Buffer.concat(shared).equals(Buffer.concat(own))).toBe(true);
  for (const page of shared.filter(isShared)) pageMemory.free(HOLDER, pageMemory.around(page).fill(0xaa));
  return shared.filter(isShared).length;
}

describe.each(['msgpack', 'json'] as const)('in %s', (encoding) => {
  it.each(Object.keys(SEGMENTS) as (keyof typeof SEGMENTS)[])(
    '%s pages are the same, and leave no buffer held',
    (format) => {
      const segment = { format, bytes: SEGMENTS[format] };
      expect(compare(segment, 'records', encoding)).toBeGreaterThan(2);
      compare(segment, 'headers', encoding);
      expect(pageMemory.heldCount).toBe(0);
    },
  );
});

it('a page moves if its unevaluated records do not fit in front', () => {
  const bytes = Buffer.from(`{${'x'.repeat(100)}\n`.repeat(600));
  expect(compare({ format: 'ndjson', bytes }, 'records', 'msgpack')).toBeGreaterThan(0);
  expect(pageMemory.heldCount).toBe(0);
});

it('pages get ordinary memory while all buffers are held', () => {
  while (pageMemory.take(OTHER, 1) !== null);
  expect(compare({ format: 'iggy', bytes: SEGMENTS.iggy }, 'records', 'msgpack')).toBe(0);
  pageMemory.freeAll(OTHER);
});

it('a lent buffer outlives its run, and a second giving back does not free the next page', () => {
  const memory = new PageMemory();
  const giveBack = memory.lend(HOLDER, memory.take(HOLDER, 1)!);
  memory.freeAll(HOLDER);
  expect(memory.heldCount).toBe(1);
  giveBack();
  memory.lend(OTHER, memory.take(OTHER, 1)!);
  giveBack();
  expect(memory.heldCount).toBe(1);
});
