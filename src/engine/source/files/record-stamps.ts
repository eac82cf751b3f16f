/**
 * Finds single records in an Iggy partition and returns their stamps: offset, position, fingerprint and time
 * (`core/log-identity.ts`). Stamps show whether the log is still the one that a reader knew.
 *
 * A record is nearly always at its last known position, which costs one short read. Otherwise its file is read from the
 * start. That can take several worker tasks, so the search state is plain data that any worker can continue.
 */
import type { RecordStamp } from '../../../core/log-identity.js';
import { createReader } from '../../segment/formats.js';
import type { Frame } from '../../segment/frame.js';
import { readU32 } from '../../segment/little-endian.js';
import { type CursorMark, startMark } from '../cursor-place.js';
import { CURSOR_DAMAGED, CURSOR_FRAME, CURSOR_SKIPPED } from '../cursor-status.js';
import type { FileFolder } from './file-folder.js';
import type { FrameCursor } from '../frame-cursor.js';
import type { SegmentFile, StampSearch, WantedStamp } from './listed-partition.js';
import { readSegmentHead } from '../segment-head.js';
import { fileNameOf } from './segment-name.js';
import type { SegmentSource } from '../segment-source.js';

/** Records between two checks of the clock. */
const RECORDS_PER_CLOCK_CHECK = 256;

export interface StampFiles {
  readonly folder: FileFolder;
  /** By base offset. */
  readonly segments: readonly SegmentFile[];
  /** True in Iggy's own folder, where checksums are verified and what a crash left is skipped. */
  readonly isGapless: boolean;
}

/** Returns 32 bits of a plain frame's checksum and id, signed. Unpacked frames have an id but no checksum. */
export function fingerprintOf(bytes: Uint8Array, { frameStart }: Frame): number {
  return readU32(bytes, frameStart) ^ readU32(bytes, frameStart + 8) ^ readU32(bytes, frameStart + 20);
}

/** Searches until `isOver` returns true. The search is complete when `done` equals the number of wanted stamps. */
export function searchStamps(
  files: StampFiles,
  cursor: FrameCursor,
  wanted: readonly WantedStamp[],
  earlier: StampSearch | undefined,
  isOver: () => boolean,
): StampSearch {
  const stamps = [...(earlier?.stamps ?? [])];
  let { done = 0, end, pause } = earlier ?? {};
  while (done < wanted.length) {
    const found = findStamp(files, cursor, wanted[done]!, pause, isOver);
    pause = found.pause;
    if (pause !== undefined) break;
    if (found.stamp !== undefined) stamps.push(found.stamp);
    end ??= found.end;
    done += 1;
    if (isOver()) break;
  }
  return { done, stamps, end, pause };
}

/** Empty if the record was deleted, or if damage hides it. */
type Finding = Pick<StampSearch, 'end' | 'pause'> & { readonly stamp?: RecordStamp };

function findStamp(
  { folder, segments, isGapless }: StampFiles,
  cursor: FrameCursor,
  wanted: WantedStamp,
  pause: StampSearch['pause'],
  isOver: () => boolean,
): Finding {
  const { offset } = wanted;
  const file = segments.findLast(({ baseOffset }) => baseOffset <= offset);
  if (file === undefined) return {};
  const name = fileNameOf(file.baseOffset);
  using source = folder.open(name) ?? folder.refuseGone(name);
  const reading = { source, isGapless, offset, baseOffset: file.baseOffset, isLast: file === segments.at(-1) };
  if (pause === undefined && 'position' in wanted && isStillThere(cursor, reading, wanted)) return { stamp: wanted };
  const goesOn = pause !== undefined && source.isKnownAs(pause.file);
  cursor.readAheadBytes = Infinity;
  openAt(cursor, reading, goesOn ? pause.mark : startMark());
  return readUpTo(cursor, reading, isOver);
}

/** An open file, and the offset that is looked for in it. */
interface Reading {
  readonly source: SegmentSource;
  readonly baseOffset: number;
  readonly isLast: boolean;
  readonly isGapless: boolean;
  readonly offset: number;
}

function isStillThere(cursor: FrameCursor, reading: Reading, known: RecordStamp): boolean {
  cursor.readAheadBytes = 0;
  openAt(cursor, reading, { ...startMark(), position: known.position });
  if (cursor.next() !== CURSOR_FRAME) return false;
  const { offset, fingerprint, timestamp } = stampAt(cursor);
  return offset === known.offset && fingerprint === known.fingerprint && timestamp === known.timestamp;
}

function readUpTo(
  cursor: FrameCursor,
  { source, offset, baseOffset, isLast }: Reading,
  isOver: () => boolean,
): Finding {
  for (let steps = 1; ; steps += 1) {
    const status = cursor.next();
    if (status === CURSOR_FRAME) {
      if (cursor.frame.offset === offset) return { stamp: stampAt(cursor) };
      if (cursor.frame.offset > offset) return {};
      if (steps % RECORDS_PER_CLOCK_CHECK !== 0) continue;
    } else if (status !== CURSOR_SKIPPED) {
      return isLast && status !== CURSOR_DAMAGED ? { end: Math.max(cursor.reachedOffset + 1, baseOffset) } : {};
    }
    if (!isOver()) continue;
    const mark = startMark();
    cursor.saveNext(mark);
    return { pause: { file: source.identity, mark } };
  }
}

function openAt(
  cursor: FrameCursor,
  { source, isGapless, isLast, offset, baseOffset }: Reading,
  mark: CursorMark,
): void {
  const { kernel } = cursor;
  const rules = { partitionId: 0, baseOffset: 0, sealed: !isLast, verifyChecksums: isGapless, isGapless, kernel };
  const reader = createReader('iggy', rules, () => readSegmentHead(source));
  const named = isGapless ? { firstOffset: baseOffset } : {};
  cursor.open(
    source,
    reader,
    { lastOffset: Infinity, mayBeTorn: isLast, wantedFrom: offset, isGapless, ...named },
    mark,
  );
}

function stampAt({ bytes, frame, framePosition }: FrameCursor): RecordStamp {
  return {
    offset: frame.offset,
    fingerprint: fingerprintOf(bytes, frame) >>> 0,
    timestamp: frame.timestampHigh * 2 ** 32 + frame.timestampLow,
    position: framePosition,
  };
}
