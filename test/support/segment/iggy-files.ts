/**
 * Reads the files of one Iggy partition in order, under the broker's rules as a scan does, and returns what was
 * visible.
 */
import type { Kernel } from '../../../src/core/kernel.js';
import { createReader } from '../../../src/engine/segment/formats.js';
import { type CursorMark, startMark } from '../../../src/engine/source/cursor-place.js';
import { CURSOR_DAMAGED, CURSOR_FRAME, CURSOR_SKIPPED, CURSOR_TORN } from '../../../src/engine/source/cursor-status.js';
import { FrameCursor } from '../../../src/engine/source/frame-cursor.js';
import { inlineSource } from '../../../src/engine/source/inline.js';
import { readSegmentHead } from '../../../src/engine/source/segment-head.js';
import type { SegmentSource } from '../../../src/engine/source/segment-source.js';
import { ReadBuffer } from '../../../src/engine/source/read-buffer.js';
import { latin1 } from './iggy-drain.js';

export interface IggyFile {
  /** As its name says it. */
  readonly baseOffset: number;
  readonly bytes: Uint8Array;
}

export interface VisibleRecords {
  readonly offsets: number[];
  /** Each as a plain frame without its checksum, in Latin-1 text. */
  readonly records: string[];
  /** Of pieces that a crash left behind. */
  readonly skippedBytes: number;
  /** `end`, `torn <bytes>` or `<fault> in <base offset> at <position>`. */
  readonly ending: string;
}

export interface ReadOptions {
  readonly kernel?: Kernel | undefined;
  /** Default false: the last file is the one that the broker writes to. */
  readonly isLastSealed?: boolean;
  /** Default: as an inline segment. */
  readonly open?: (bytes: Uint8Array) => SegmentSource;
}

export function readIggyFiles(files: readonly IggyFile[], options: ReadOptions = {}): VisibleRecords {
  const { kernel, isLastSealed = false, open = inlineSource } = options;
  const cursor = new FrameCursor(new ReadBuffer(undefined, kernel));
  const offsets: number[] = [];
  const records: string[] = [];
  let mark: CursorMark = startMark();
  let skippedBytes = 0;
  for (const [index, { baseOffset, bytes }] of files.entries()) {
    const sealed = index < files.length - 1 || isLastSealed;
    const source = open(bytes);
    const rules = { partitionId: 0, baseOffset: 0, sealed, verifyChecksums: true, isGapless: true, kernel };
    const reader = createReader('iggy', rules, () => readSegmentHead(source));
    const visibility = { lastOffset: Infinity, mayBeTorn: !sealed, isGapless: true, firstOffset: baseOffset };
    cursor.open(source, reader, visibility, mark);
    let status = cursor.next();
    for (; status === CURSOR_FRAME || status === CURSOR_SKIPPED; status = cursor.next()) {
      if (status !== CURSOR_FRAME) continue;
      offsets.push(cursor.frame.offset);
      records.push(latin1(cursor.bytes.subarray(cursor.frame.frameStart + 8, cursor.frame.frameEnd)));
    }
    skippedBytes += cursor.skippedBytes;
    if (status === CURSOR_TORN) return { offsets, records, skippedBytes, ending: `torn ${cursor.tornBytes}` };
    if (status === CURSOR_DAMAGED) {
      return { offsets, records, skippedBytes, ending: `${cursor.fault} in ${baseOffset} at ${cursor.damagePosition}` };
    }
    mark = { ...startMark(), previousOffset: cursor.reachedOffset };
  }
  return { offsets, records, skippedBytes, ending: 'end' };
}
