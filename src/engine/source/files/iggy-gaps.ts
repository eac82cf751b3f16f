/**
 * Reads the files in which Iggy notes a gap in a partition's offsets.
 *
 * From 0.9.0 on, a server that has crashed begins a new segment at a much higher offset, so that it uses none twice.
 * Only an `.anchor` file of the same name tells that gap from a lost segment:
 *
 *    0  "IGGYANCH"                      24  last offset of the segment before, u64
 *    8  first offset after the gap u64  32  XxHash3-64 of the bytes up to here
 *   16  first offset of the segment before, u64
 */
import { hasXxh3 } from '../../segment/checksum.js';
import { readU32, readU53 } from '../../segment/little-endian.js';
import type { FileFolder } from './file-folder.js';
import type { SegmentFile } from './listed-partition.js';
import { fileNameOf, offsetsNamed } from './segment-name.js';

const MAGIC = 'IGGYANCH';
const ANCHOR_BYTES = 40;

/** Sets `followsOffset` of each segment that has a valid anchor. Any other gap stays damage, as it does for the server. */
export function withGaps(
  folder: FileFolder,
  names: readonly string[],
  segments: readonly SegmentFile[],
): SegmentFile[] {
  const anchored = new Set(offsetsNamed(names, 'anchor'));
  return segments.map((segment, at) => {
    const { baseOffset } = segment;
    const bytes = anchored.has(baseOffset) ? folder.read(fileNameOf(baseOffset, 'anchor'), ANCHOR_BYTES) : undefined;
    if (bytes?.length !== ANCHOR_BYTES || new TextDecoder().decode(bytes.subarray(0, 8)) !== MAGIC) return segment;
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    const isInPlace = readU53(view, 8) === baseOffset && readU53(view, 16) === segments[at - 1]?.baseOffset;
    const isValid = isInPlace && hasXxh3(bytes, 0, 32, readU32(bytes, 36), readU32(bytes, 32));
    return isValid ? { ...segment, followsOffset: readU53(view, 24) } : segment;
  });
}

export function isInGap(segments: readonly SegmentFile[], offset: number): boolean {
  return segments.some(({ followsOffset = Infinity, baseOffset }) => followsOffset < offset && offset < baseOffset);
}
