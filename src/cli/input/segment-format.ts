/**
 * Chooses the format of a segment file: the one given with `--format`, or the one detected from its first bytes.
 */
import { refuse } from '../../core/error-codes.js';
import { checkSegmentFormat, recogniseFormat, SEGMENT_FORMATS, type SegmentFormatName } from '../../segment/formats.js';
import type { SegmentHead } from '../../segment/head.js';
import { describeUnknown } from '../../segment/unknown-file.js';
import { headOf } from '../../source/segment-head.js';
import type { SegmentSource } from '../../source/segment-source.js';
import { openFile } from '../../source/files/stored-file.js';

/** The files that brokers keep beside a segment. */
const SIDE_FILE = /\d{20}\.(index|timeindex|txnindex|snapshot)$/;

/** `named` is the value of `--format`. Refuses a file that isn't a log. */
export function formatOf(file: string, source: SegmentSource, named: string | undefined): SegmentFormatName {
  if (named !== undefined) return checkSegmentFormat(named, '--format');
  if (SIDE_FILE.test(file)) {
    refuse(
      'invalid_request',
      "This file is a broker's index or snapshot. The records are in the .log files beside it.",
    );
  }
  const head = headOf(source);
  const format = recogniseFormat(head);
  if (format !== undefined) return format;
  return refuse(
    'invalid_request',
    `This file is not a log in a known format: ${describeUnknown(head)} If it is a log, name its format with --format.`,
  );
}

/** Returns the partition id stored in the segment, or 0. Only a poll reply stores one. */
export function partitionOf(source: SegmentSource, format: SegmentFormatName): number {
  return SEGMENT_FORMATS[format].partitionOf?.(headOf(source)) ?? 0;
}

export function headOfFile(file: string): SegmentHead {
  const source = openFile(file);
  try {
    return headOf(source);
  } finally {
    source.close();
  }
}

/** The bytes that tell a compression. */
export const MAGIC_BYTES = 4;

/** Returns how a whole file is compressed, if it is. pzstd begins with a skippable frame. */
export function compressionOf(head: SegmentHead): 'gzip' | 'zstd' | undefined {
  const hex = Buffer.from(head.bytes.subarray(0, MAGIC_BYTES)).toString('hex');
  // An Iggy segment begins with a checksum, which may look like anything.
  if (!/^(1f8b08|28b52ffd|5.2a4d18)/.test(hex) || recogniseFormat(head) === 'iggy') return undefined;
  return hex.startsWith('1f8b') ? 'gzip' : 'zstd';
}
