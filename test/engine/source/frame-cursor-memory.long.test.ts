/**
 * Nothing is allocated per frame, whatever the format and wherever the bytes are.
 *
 * A file of its own, so that the engine has not seen the loop in other shapes before.
 */
import { expect, it } from 'vitest';
import { READ_BUFFER_BYTES } from '../../../src/core/limits/limits.js';
import { createReader } from '../../../src/engine/segment/formats.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { encodeNdjson } from '../../support/segment/ndjson-lines.js';
import { startMark, WHOLE_SEGMENT } from '../../../src/engine/source/cursor-place.js';
import { CURSOR_FRAME } from '../../../src/engine/source/cursor-status.js';
import { FrameCursor } from '../../../src/engine/source/frame-cursor.js';
import { inlineSource } from '../../../src/engine/source/inline.js';
import type { SegmentSource } from '../../../src/engine/source/segment-source.js';
import { ReadBuffer } from '../../../src/engine/source/read-buffer.js';
import { newKernel } from '../../support/kernel.js';
import { piecewiseSource } from '../../support/segment/segment-drain.js';
import { NO_HEAD } from '../../support/segment/no-head.js';

const FRAMES = 60_000;
const PASSES = 4;
/** The smallest object takes 16 bytes, so this many per frame is none. */
const BYTES_PER_FRAME_MAX = 2;

const SEGMENTS = {
  iggy: encodeIggySegment(Array.from({ length: FRAMES }, (_, offset) => ({ offset, payload: new Uint8Array(20) }))),
  ndjson: encodeNdjson(Array.from({ length: FRAMES }, () => Uint8Array.of(0x7b, 0x7d))),
};

function readAll(cursor: FrameCursor, format: keyof typeof SEGMENTS, source: SegmentSource): number {
  const options = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: false };
  let frames = 0;
  for (let pass = 0; pass < PASSES; pass += 1) {
    cursor.open(source, createReader(format, options, NO_HEAD), WHOLE_SEGMENT, startMark());
    while (cursor.next() === CURSOR_FRAME) frames += 1;
  }
  return frames;
}

it.each([
  ['iggy', 'a read buffer', undefined],
  ['ndjson', 'a read buffer', undefined],
  ['iggy', "the kernel's read buffer", newKernel()],
] as const)('reading %s in place and through %s allocates nothing per frame', (format, _, kernel) => {
  const cursor = new FrameCursor(new ReadBuffer(READ_BUFFER_BYTES, kernel));
  for (const source of [inlineSource(SEGMENTS[format]), piecewiseSource(SEGMENTS[format])]) {
    // The first rounds run unoptimised, which boxes numbers; the steady state is what counts.
    const grown = Array.from({ length: 8 }, () => {
      globalThis.gc!();
      const before = process.memoryUsage().heapUsed;
      expect(readAll(cursor, format, source)).toBe(FRAMES * PASSES);
      return process.memoryUsage().heapUsed - before;
    });
    expect(Math.min(...grown), source.identity).toBeLessThan(FRAMES * PASSES * BYTES_PER_FRAME_MAX);
  }
});
