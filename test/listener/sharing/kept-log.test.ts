/** How a kept log joins the loop's small pieces for a reader's own pass, and how long it keeps them. */
import { expect, test } from 'vitest';
import { type AbortedFrom, FetchedBatches, progressBatch } from '../../../src/kafka/client/fetched-batches.js';
import type { AskedPartition } from '../../../src/listener/fetch-messages.js';
import type { Base } from '../../../src/listener/view-logs/base.js';
import { BatchMemory } from '../../../src/listener/view-logs/batch-memory.js';
import { KeptLog, type Piece } from '../../../src/listener/view-logs/kept-log.js';
import { BATCHES_KEPT_MS, BLOCK_BYTES_MIN, JOINED_BYTES_MAX } from '../../../src/listener/view-logs/limits.js';
import { Place } from '../../../src/listener/view-logs/fetch-position.js';
import * as layout from '../../../src/segment/kafka/layout.js';

const PRODUCER = 7n;

/** The header of a transactional batch with one record, or of a marker. */
function batchAt(offset: number, { isMarker = false, size = 100 } = {}): Buffer {
  const batch = Buffer.alloc(size);
  batch.set(progressBatch('commit', offset, 0, 0).subarray(0, layout.RECORDS_AT));
  batch.writeInt32BE(size - layout.LENGTH_COUNTS_FROM, layout.LENGTH_AT);
  batch.writeInt16BE(layout.TRANSACTIONAL_BIT | (isMarker ? layout.CONTROL_BIT : 0), layout.BATCH_ATTRIBUTES_AT);
  batch.writeBigInt64BE(PRODUCER, layout.PRODUCER_ID_AT);
  return batch;
}

function kept(blocks = 256) {
  const [log, memory] = [new KeptLog(0, 0, 'committed'), new BatchMemory(blocks * BLOCK_BYTES_MIN)];
  const add = (from: number, batch = batchAt(from), aborted: AbortedFrom[] = []): Piece => {
    const block = memory.allocate(batch.length, 0);
    block.bytes.set(batch);
    const piece = {
      from,
      next: from + 1,
      batches: new FetchedBatches(block.bytes, aborted),
      block,
      isFiltering: false,
    };
    log.add(piece);
    block.onDrop = () => log.remove(piece);
    memory.release(block);
    return piece;
  };
  return { log, memory, add, hold: (offset: number, end = Infinity) => log.hold(log.pieceAt(offset)!, end, memory) };
}

function visibleIn({ batches }: Piece): number[] {
  const offsets: number[] = [];
  for (let at = 0; at < batches.bytes.length; at = batches.endOf(at))
    if (batches.hasRecords(at)) offsets.push(batches.firstOffsetOf(at));
  return offsets;
}

test('small pieces are joined once for all readers, and outlive the blocks that they came in', () => {
  const { log, add, hold } = kept(4);
  for (const offset of [0, 1, 2]) add(offset);
  const joined = hold(0);
  expect(visibleIn(joined)).toEqual([0, 1, 2]);
  for (const offset of [3, 4, 5]) add(offset).isFiltering = true;
  expect(hold(1)).toBe(joined);
  expect([0, 2, 3, 5].map((offset) => log.pieceAt(offset)?.from)).toEqual([0, 0, 3, 5]);
});

test("no piece is joined that lies behind the end of the reader's answer", () => {
  const { add, hold } = kept(8);
  for (const offset of [0, 1, 2]) add(offset);
  expect(visibleIn(hold(0, 2))).toEqual([0, 1]);
});

test('a joined piece leaves the log with its block, even if the ring had no place for it', () => {
  const { log, memory, add, hold } = kept(2);
  for (const offset of [0, 1]) add(offset);
  const joined = hold(0);
  expect(visibleIn(joined)).toEqual([0, 1]);
  memory.release(joined.block);
  expect(log.pieceAt(0)).toBeUndefined();
  memory.dropOlder(Infinity);
  expect(memory.bytes).toBe(0);
});

test('an aborted transaction that spans pieces stays hidden, and the next one of its producer does not', () => {
  const { add, hold } = kept();
  const aborted = [{ producerId: PRODUCER, firstOffset: 0 }];
  add(0, batchAt(0), aborted);
  add(1, batchAt(1), aborted);
  add(2, batchAt(2, { isMarker: true }), aborted);
  add(3);
  expect(visibleIn(hold(0))).toEqual([3]);
});

test.each<[string, (add: ReturnType<typeof kept>['add']) => unknown]>([
  ['lies behind a gap', (add) => add(3)],
  ['is still being filtered', (add) => (add(2).isFiltering = true)],
  ['repeats a batch', (add) => add(2, batchAt(1))],
  ['ends in a broken batch', (add) => add(2, Buffer.concat([batchAt(2), Buffer.alloc(100)]))],
  ['is large', (add) => add(2, batchAt(2, { size: JOINED_BYTES_MAX }))],
])('a piece that %s is not joined', (_, addThird) => {
  const { add, hold } = kept();
  for (const offset of [0, 1]) add(offset);
  addThird(add);
  expect(hold(0)).toMatchObject({ from: 0, next: 2, batches: { lastOffset: 1 } });
});

test('a piece is not copied again for a few more bytes', () => {
  const { add, hold } = kept();
  const first = add(0, batchAt(0, { size: 1000 }));
  add(1);
  expect(hold(0)).toBe(first);
});

test('the batches ahead of a slow reader are kept for two minutes, and those behind it for ten seconds', () => {
  const { log, memory, add } = kept();
  const offsets = [0, 1, 2].map((offset) => add(offset).from);
  const asked = { offset: 1n, bytesMax: 1000 } as AskedPartition;
  const place = new Place({} as Base, asked, true, 'none');
  const keptAt = (seconds: number): number[] => {
    place.begin(asked);
    place.advance(log, 1, seconds * 1000);
    memory.dropOlder(seconds * 1000 - BATCHES_KEPT_MS);
    return offsets.filter((offset) => log.pieceAt(offset) !== undefined);
  };
  expect([10, 11, 120, 121].map(keptAt)).toEqual([[0, 1, 2], [1, 2], [1, 2], []]);
});
