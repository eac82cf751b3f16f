/**
 * Recognises a payload that its producer compressed (docs/contract/typed-values.md "Compressed payloads"). It allocates
 * nothing.
 *
 *     payload  [00 id(4) [00]] compressed      a registry's prefix may stay outside, with the index of Protobuf's first message
 *              | 03 05 uuid(16) zlib        AWS Glue's frame
 *              | ext(99)  |  [ext(98), bin…]     MessagePack-CSharp's LZ4: see `engine/segment/msgpack-lz4.ts`
 *
 * Invariant: the prefilter (`workers/kernel/prefilter/compressed.ts`) never rejects such a payload unread.
 */
import { isUtf8 } from '../utf8.js';
import { GLUE_HEAD_BYTES, GLUE_ZLIB, isGlueFrame } from './glue-frame.js';
import { UUID_BYTES } from './uuid.js';

export type Compression = (typeof MARKED)[number][0] | 'zlib' | "MessagePack's LZ4";

/** The formats that begin with magic bytes (a "mark"), in hex. Snappy has them only in the framing of snappy-java. */
const MARKED = [
  ['gzip', '1f8b08'],
  ['zstd', '28b52ffd'],
  ['lz4', '04224d18'],
  ['snappy', '82534e4150505900'],
  ['the stream format of Snappy', 'ff060000734e61507059'],
  ["lz4-java's block stream", '4c5a34426c6f636b'],
  ['xz', 'fd377a585a00'],
  ['zip', '504b0304'],
  ['bzip2', '425a68'],
  ["Glue's zlib", '0305'],
] as const;

/** No two marks begin with the same byte. */
const MARKS = Array.from({ length: 256 }, (_, byte) => {
  const [name, hex] = MARKED.find(([, mark]) => Number.parseInt(mark.slice(0, 2), 16) === byte) ?? [];
  return name && { name, bytes: Buffer.from(hex!, 'hex') };
});

/** Deflate with a window of 32 KiB, and then each level with its check bits. */
const ZLIB_METHOD = 0x78;
const ZLIB_LEVELS: readonly number[] = [0x01, 0x5e, 0x9c, 0xda];

/** A bytes field may hold anything, so Glue's short mark doesn't count there. zlib's is confirmed by decompressing. */
const NOT_IN_FIELDS: Compression = "Glue's zlib";
export const FIELD_MARKS: readonly Uint8Array[] = [
  ...MARKS.flatMap((mark) => (mark && mark.name !== NOT_IN_FIELDS ? [mark.bytes] : [])),
  ...ZLIB_LEVELS.map((level) => Uint8Array.of(ZLIB_METHOD, level)),
];

/** The first two bytes of bzip2's first block, which follows the mark and the level. */
const BZIP2_BLOCK = { at: 4, first: 0x31, second: 0x41 };

const PREFIX_BYTES = 5;
const OPEN_OBJECT = 0x7b;

/** Returns where the compressed bytes of a payload begin, if it has any. */
export function compressedStart(bytes: Uint8Array, start: number, end: number): number {
  if (end - start <= PREFIX_BYTES || bytes[start] !== 0) return start;
  return start + PREFIX_BYTES + Number(bytes[start + PREFIX_BYTES] === 0);
}

/** Returns the format that the payload at `start`…`end` seems to be in. Plain text is in none, however it begins. */
export function compressionOf(bytes: Uint8Array, start: number, end: number): Compression | undefined {
  const from = compressedStart(bytes, start, end);
  if (end - from < 3) return undefined;
  const name = markAt(bytes, from, end);
  if (name !== undefined) return isPlainText(bytes, from, end) ? undefined : name;
  if (isMsgpackLz4(bytes, start, end)) return "MessagePack's LZ4";
  if (from > start || !isSnappyBlock(bytes, start, end)) return undefined;
  // Snappy leaves a short JSON object as it is, behind two bytes that may be printable.
  return bytes[start + 2] === OPEN_OBJECT || !isPlainText(bytes, start, end) ? 'snappy' : undefined;
}

/** True for the extension 99 that fills the payload, and for a list that begins with the extension 98 and a `bin`. */
export function isMsgpackLz4(bytes: Uint8Array, start: number, end: number): boolean {
  const first = bytes[start]!;
  let at = start + (first >> 4 === 9 ? 1 : first === 0xdc ? 3 : first === 0xdd ? 5 : 0);
  const isList = at > start;
  const code = bytes[at++]!;
  let length = code >= 0xd4 && code <= 0xd8 ? 1 << (code - 0xd4) : 0;
  if (code >= 0xc7 && code <= 0xc9)
    for (let left = 1 << (code - 0xc7); left > 0; left--) length = 256 * length + bytes[at++]!;
  if (length === 0 || bytes[at] !== (isList ? 98 : 99)) return false;
  const past = at + 1 + length;
  return isList ? past < end && bytes[past]! >= 0xc4 && bytes[past]! <= 0xc6 : past === end;
}

/** True if a field of bytes begins with one of FIELD_MARKS. A UUID may do so by chance, so it has to be longer. */
export function isCompressedField(bytes: Uint8Array, start: number, end: number): boolean {
  const name = end - start > UUID_BYTES ? markAt(bytes, start, end) : undefined;
  if (name === undefined || name === NOT_IN_FIELDS) return false;
  const { at, first, second } = BZIP2_BLOCK;
  if (name === 'bzip2' && (bytes[start + at] !== first || bytes[start + at + 1] !== second)) return false;
  return !isPlainText(bytes, start, end);
}

/** True for a key in Glue's frame with zlib. A binary key may begin like any frame, so zlib's own mark must follow. */
export function isCompressedKey(bytes: Uint8Array, start: number, end: number): boolean {
  const body = start + GLUE_HEAD_BYTES;
  return isGlueFrame(bytes, start, end - 2) && bytes[start + 1] === GLUE_ZLIB && markAt(bytes, body, end) === 'zlib';
}

function markAt(bytes: Uint8Array, start: number, end: number): Compression | undefined {
  if (bytes[start] === ZLIB_METHOD) return ZLIB_LEVELS.includes(bytes[start + 1]!) ? 'zlib' : undefined;
  const mark = MARKS[bytes[start]!];
  if (mark === undefined || mark.bytes.length > end - start) return undefined;
  for (let at = 1; at < mark.bytes.length; at++) if (bytes[start + at] !== mark.bytes[at]) return undefined;
  return mark.name;
}

/** Raw Snappy has no mark, so check that its elements add up to its length prefix. */
function isSnappyBlock(bytes: Uint8Array, start: number, end: number): boolean {
  let at = start;
  let total = 0;
  for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
    if (at === end || shift > 21) return false;
    byte = bytes[at++]!;
    total |= (byte & 0x7f) << shift;
  }
  let length = 0;
  while (at < end && length < total) {
    const kind = bytes[at]! & 3;
    let count = bytes[at++]! >> 2;
    if (kind !== 0) {
      if (length === 0) return false;
      length += kind === 1 ? (count & 7) + 4 : count + 1;
      at += kind === 3 ? 4 : kind;
      continue;
    }
    if (count >= 60) {
      const width = count - 59;
      if (width > end - at) return false;
      count = 0;
      for (let byteIndex = width - 1; byteIndex >= 0; byteIndex--) count = 256 * count + bytes[at + byteIndex]!;
      at += width;
    }
    length += count + 1;
    at += count + 1;
  }
  return at === end && length === total;
}

/** True for UTF-8 without control characters, other than white space and those from ESC on (for ANSI colours). */
export function isPlainText(bytes: Uint8Array, start: number, end: number): boolean {
  return !hasControlByte(bytes, start, end) && isUtf8(bytes, start, end);
}

/** True for bytes that are no text in UTF-8 or Latin-1, and have no mark of a compression. Brotli is an example. */
export function isUnknownBinary(bytes: Uint8Array, start: number, end: number): boolean {
  return hasControlByte(bytes, start, end) && !isUtf8(bytes, start, end) && !compressionOf(bytes, start, end);
}

function hasControlByte(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at++) {
    const byte = bytes[at]!;
    if (byte < 0x09 || (byte > 0x0d && byte < 0x1b)) return true;
  }
  return false;
}
