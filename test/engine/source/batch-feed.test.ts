/**
 * The frame cursor over formats whose records are unpacked: read buffers, marks inside a batch, progress without
 * records.
 */
import { describe, expect, it } from 'vitest';
import { MARK_NULL_PAYLOAD } from '../../../src/core/record/record-marks.js';
import { type CursorOptions, startMark, WHOLE_SEGMENT } from '../../../src/engine/source/cursor-place.js';
import { CURSOR_DAMAGED, CURSOR_FRAME, CURSOR_SKIPPED, CURSOR_TORN } from '../../../src/engine/source/cursor-status.js';
import { FrameCursor } from '../../../src/engine/source/frame-cursor.js';
import { inlineSource } from '../../../src/engine/source/inline.js';
import { ReadBuffer } from '../../../src/engine/source/read-buffer.js';
import { encodeBatches, TestBatchReader } from '../../support/segment/batch-format.js';
import { newKernel } from '../../support/kernel.js';
import { piecewiseSource } from '../../support/segment/segment-drain.js';

const BATCHES = [
  { first: 1, last: 4, records: [1, 2, 4] },
  { first: 5, last: 5, records: [] },
  { first: 6, last: 12, records: [6, 9] },
  { first: 13, last: 20, records: [13, 15, 16] },
];
const SEGMENT = encodeBatches(BATCHES);
const OFFSETS = [1, 2, 4, 6, 9, 13, 15, 16];

function opened(
  bytes: Uint8Array,
  options: Partial<CursorOptions> = {},
  readBufferBytes = 4096,
  reader = new TestBatchReader(),
): FrameCursor {
  const cursor = new FrameCursor(new ReadBuffer(readBufferBytes));
  cursor.open(piecewiseSource(bytes), reader, { ...WHOLE_SEGMENT, ...options }, startMark());
  return cursor;
}

/** What a cursor yields to its end: offsets, and how it ended. */
function rest(cursor: FrameCursor): { offsets: number[]; ending: string } {
  const offsets: number[] = [];
  for (;;) {
    const status = cursor.next();
    if (status === CURSOR_FRAME) offsets.push(cursor.frame.offset);
    else if (status === CURSOR_DAMAGED) return { offsets, ending: `${cursor.fault} at ${cursor.damagePosition}` };
    else if (status === CURSOR_TORN) return { offsets, ending: `torn ${cursor.tornBytes}` };
    else if (status !== CURSOR_SKIPPED) return { offsets, ending: 'end' };
  }
}

describe('records that are unpacked', () => {
  it('come in order through any read buffer, the kernel of a worker or none', () => {
    for (const readBufferBytes of [64, 66, 200, 4096]) {
      expect(rest(opened(SEGMENT, {}, readBufferBytes))).toEqual({ offsets: OFFSETS, ending: 'end' });
    }
    const cursor = new FrameCursor(new ReadBuffer(undefined, newKernel()));
    cursor.open(inlineSource(SEGMENT), new TestBatchReader(), WHOLE_SEGMENT, startMark());
    expect(rest(cursor)).toEqual({ offsets: OFFSETS, ending: 'end' });
  });

  it('go on from a mark between any two of them, in another cursor', () => {
    for (let taken = 0; taken <= OFFSETS.length; taken++) {
      const cursor = opened(SEGMENT, {}, 64);
      for (let seen = 0; seen < taken;) if (cursor.next() === CURSOR_FRAME) seen += 1;
      const mark = startMark();
      cursor.saveNext(mark);
      const next = new FrameCursor(new ReadBuffer());
      next.open(piecewiseSource(SEGMENT), new TestBatchReader(), WHOLE_SEGMENT, mark);
      expect(rest(next).offsets, `after ${taken}`).toEqual(OFFSETS.slice(taken));
    }
  });

  it('are found again at the mark of the record at hand', () => {
    const cursor = opened(SEGMENT);
    while (cursor.frame.offset !== 9) cursor.next();
    const mark = startMark();
    cursor.saveFrame(mark);
    const next = new FrameCursor(new ReadBuffer());
    next.open(piecewiseSource(SEGMENT), new TestBatchReader(), WHOLE_SEGMENT, mark);
    expect(rest(next).offsets).toEqual([9, 13, 15, 16]);
  });

  it('move progress to the last offset that their batch covers', () => {
    const cursor = opened(SEGMENT);
    const passed: number[] = [];
    for (;;) {
      const status = cursor.next();
      if (status === CURSOR_SKIPPED) passed.push(cursor.reachedOffset);
      else if (status !== CURSOR_FRAME) break;
    }
    expect(passed).toEqual([4, 5, 12, 20]);
    expect(cursor.reachedOffset).toBe(20);
  });

  it('stay packed where nobody wants them', () => {
    const reader = new TestBatchReader();
    const cursor = opened(SEGMENT, { wantedFrom: 13 }, 4096, reader);
    expect(rest(cursor).offsets).toEqual([13, 15, 16]);
    expect(reader.unpacked).toEqual([13]);
  });

  it('above the visible end are not looked at, and progress ends there', () => {
    const reader = new TestBatchReader();
    const cursor = opened(SEGMENT, { lastOffset: 9 }, 4096, reader);
    expect(rest(cursor)).toEqual({ offsets: [1, 2, 4, 6, 9], ending: 'end' });
    expect(cursor.reachedOffset).toBe(9);
    expect(reader.unpacked).toEqual([1, 6]);
  });

  it('tell a null payload from an empty one', () => {
    const cursor = opened(encodeBatches([{ first: 98, last: 99, records: [98, 99] }]));
    cursor.next();
    expect(cursor.frame.marks).toBe(0);
    cursor.next();
    expect([cursor.frame.marks, cursor.frame.payloadEnd - cursor.frame.payloadStart]).toEqual([MARK_NULL_PAYLOAD, 0]);
  });
});

describe('batches that do not fit', () => {
  it('are torn at the end of an unsealed segment, and damage elsewhere', () => {
    const cut = SEGMENT.subarray(0, SEGMENT.length - 1);
    expect(rest(opened(cut, { mayBeTorn: true }))).toEqual({ offsets: [1, 2, 4, 6, 9], ending: 'torn 5' });
    expect(rest(opened(cut))).toEqual({ offsets: [1, 2, 4, 6, 9], ending: 'torn at 14' });
  });

  it('are damage where their offsets go back, leave a gap that may not be, or differ from the name of the file', () => {
    const again = encodeBatches([BATCHES[0]!, { first: 4, last: 9, records: [7] }]);
    expect(rest(opened(again)).ending).toBe('order at 6');
    const gap = encodeBatches([
      { first: 1, last: 3, records: [1, 2, 3] },
      { first: 5, last: 5, records: [5] },
    ]);
    expect(rest(opened(gap)).ending).toBe('end');
    expect(rest(opened(gap, { isGapless: true }))).toEqual({ offsets: [1, 2, 3], ending: 'gap at 6' });
    expect(rest(opened(SEGMENT, { firstOffset: 0 })).ending).toBe('end');
    expect(rest(opened(SEGMENT, { firstOffset: 0, isGapless: true })).ending).toBe('name at 0');
    expect(rest(opened(SEGMENT, { firstOffset: 2 })).ending).toBe('name at 0');
  });

  it('are damage where the segment became shorter', () => {
    const cursor = new FrameCursor(new ReadBuffer());
    cursor.open(piecewiseSource(SEGMENT, 8), new TestBatchReader(), WHOLE_SEGMENT, startMark());
    expect(rest(cursor)).toEqual({ offsets: [1, 2, 4], ending: 'shrunk at 6' });
  });
});
