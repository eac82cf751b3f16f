/**
 * Describes each reason why a stored record (frame) or batch is invalid, in one sentence. Used in error messages,
 * `winnow inspect` and logs.
 */
import { FRAME_BYTES_MAX, OFFSET_MAX } from '../../core/limits/limits.js';
import type { FrameFault } from './frame.js';

const DESCRIPTIONS: Readonly<Record<FrameFault, string>> = {
  '': 'No fault.',
  length: `The frame announces more than ${FRAME_BYTES_MAX} bytes, or a length that does not fit its content.`,
  reserved: 'The reserved field of the frame is not zero.',
  offset: `The offset of the frame is above ${OFFSET_MAX}, negative, or does not fit its records.`,
  checksum: 'The checksum of the frame does not match its bytes.',
  prefix: 'The segment is shorter than its prefix.',
  partition: 'The segment belongs to another partition.',
  count: 'The number of frames differs from the one announced.',
  order: 'The offset of the frame is not above the one before it.',
  overlap: 'The offsets of the batch reach into the next batch, the next file or past the high watermark.',
  torn: 'The segment ends inside a frame.',
  shrunk: 'The segment is shorter than when it was opened.',
  gap: 'An offset is missing before the frame.',
  name: 'The first offset of the file does not match its name.',
  version: 'The batch was written by a newer version of the broker.',
  codec: 'The batch is compressed with an unknown codec.',
  compressed: 'The batch cannot be decompressed.',
  unpacked_size: 'The batch decompresses to more bytes than allowed.',
};

export function describeFrameFault(fault: FrameFault): string {
  return DESCRIPTIONS[fault];
}
