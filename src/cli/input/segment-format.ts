/**
 * Chooses the format of a segment file: the one given with `--format`, or the one detected from its first bytes.
 */
import { refuse } from '../../core/error-codes.js';
import {
  checkSegmentFormat,
  recogniseFormat,
  SEGMENT_FORMATS,
  type SegmentFormatName,
  type StoredFormatName,
} from '../../engine/segment/formats.js';
import { HEAD_BYTES, type SegmentHead } from '../../engine/segment/head.js';
import { describeUnknown, isOfOtherKind } from '../../engine/segment/unknown-file.js';
import { readSegmentHead } from '../../engine/source/segment-head.js';
import type { SegmentSource } from '../../engine/source/segment-source.js';
import { openFile } from '../../engine/source/files/stored-file.js';

/** The files that brokers keep beside a segment. */
const SIDE_FILE = /\d{20}\.(index|timeindex|txnindex|snapshot)$/;

/** `named` is the value of `--format`. Refuses a file that isn't a log. */
export function formatOf(file: string, source: SegmentSource, named: string | undefined): StoredFormatName {
  if (named !== undefined) return checkSegmentFormat(named, '--format');
  if (SIDE_FILE.test(file)) {
    refuse(
      'invalid_request',
      "This file is a broker's index or snapshot. The records are in the .log files beside it.",
    );
  }
  const head = readSegmentHead(source);
  return recogniseFormat(head) ?? refuseUnknown(head);
}

export function refuseUnknown(head: SegmentHead): never {
  // Don't suggest --format for a recognised other kind of file. Read as lines, a compressed file gives "no match".
  const advice = isOfOtherKind(head) ? '' : ' If it is a log, name its format with --format.';
  refuse('invalid_request', `This file is not a log in a known format: ${describeUnknown(head)}${advice}`);
}

/** Returns the partition id stored in the segment, or 0. Only a poll reply stores one. */
export function partitionOf(source: SegmentSource, format: SegmentFormatName): number {
  return SEGMENT_FORMATS[format].partitionOf?.(readSegmentHead(source)) ?? 0;
}

export function headOfFile(file: string): SegmentHead {
  using source = openFile(file);
  return readSegmentHead(source);
}

/** How many leading bytes identify a compression or an encoding. */
export const MAGIC_BYTES = 4;

/** pzstd begins with a skippable frame. The mark of UTF-32 begins like that of UTF-16. */
const WRAPPINGS = [
  ['gzip', /^1f8b08/],
  ['zstd', /^(28b52ffd|5.2a4d18)/],
  ['avro', /^4f626a01/],
  ['utf-16le', /^fffe(?!0000)/],
  ['utf-16be', /^feff/],
] as const;

/** Returns the compression or encoding of a whole file, if it has one that only the commands read. */
export function wrappingOf(head: SegmentHead): (typeof WRAPPINGS)[number][0] | undefined {
  const hex = Buffer.from(head.bytes.subarray(0, MAGIC_BYTES)).toString('hex');
  const [name] = WRAPPINGS.find(([, pattern]) => pattern.test(hex)) ?? [];
  // An Iggy segment begins with a checksum, which may look like anything.
  return name === undefined || recogniseFormat(head) === 'iggy' ? undefined : name;
}

/** Signs of binary data: NULs at three spots in a line, NULs around one byte (UTF-16), or a rare control character. */
// oxlint-disable-next-line no-control-regex
const BINARY = /\0[^\0\n]+\0+[^\0\n]+\0|\0[^\0]\0|[\x01-\x06\x0e-\x1a]/;

/**
 * True for the start of JSON or of lines. Every log format has zeros in several of its first numbers. Lines may have a
 * stray zero, or other control characters such as colours.
 */
export function looksLikeText(bytes: Uint8Array): boolean {
  const text = new TextDecoder().decode(bytes.subarray(bytes[0] === 0x1e ? 1 : 0, HEAD_BYTES));
  if (text.includes('\n') && !(text.includes('\0') && BINARY.test(text))) return true;
  return /^[\s[]*\{\s*"\P{Control}{4}/u.test(text);
}
