/**
 * Makes the probe for a text, number or key that a filter needs: its bytes in one encoding, with a check of the bytes
 * around them. For `mode == "safe"` it is `"safe"` after `"mode":` in JSON, and `safe` after the length 4 in Avro.
 *
 * This file also has a simple search for probes. The kernel's fast search (`workers/kernel/prefilter/clauses.ts`) finds
 * everything that the simple one finds, so a record that the kernel rules out lacks the probes here too.
 */
import type { PayloadCodec } from '../../../../core/codecs.js';
import { FIELD_MARKS } from '../../../../core/record/compression.js';
import { mayBeInUuid, uuidBytes } from '../../../../core/record/uuid.js';
import { SoughtText } from '../../text/sought-text.js';
import { LiteralSearch, LOWER_ASCII } from '../../text/text-search.js';
import type { Wanted, WantedText } from './clauses.js';

export type Encoding = Exclude<PayloadCodec, 'auto'>;

export interface Probe {
  /** In lower case if case is ignored. */
  readonly bytes: Uint8Array;
  readonly ignoresCase?: boolean;
  /** In JSON: the end of the key that comes before, with its quote. */
  readonly afterKey?: Uint8Array;
  /** In JSON: `bytes` is a key, and its value must be in this range, unless it is neither null nor a number. */
  readonly range?: { readonly low: number; readonly high: number };
  /** In binary encodings: up to four values that the last byte of the text's length prefix can have. */
  readonly afterLength?: readonly number[];
  /** In JSON: the characters whose `\u` escapes could hide the probe. */
  readonly characters?: string;
  /** In CBOR: what could hide the probe besides a text in chunks, as a sum of hiders. */
  readonly hiders?: number;
}

// The hiders, as bits.
const JSON_ESCAPE = 1;
const TEXT_CHUNKS = 2;
const BYTE_CHUNKS = 4;
const TAGGED_UUID = 8;

/** The two bytes with which each hider of CBOR begins, and the bits of the second that count. */
const CBOR_HIDERS = [
  { hider: TEXT_CHUNKS, first: 0x7f, second: 0x60, mask: 0xe0 },
  { hider: BYTE_CHUNKS, first: 0x5f, second: 0x40, mask: 0xe0 },
  // However the tag 37 is written, this is its last byte.
  { hider: TAGGED_UUID, first: 0x25, second: 0x50, mask: 0xff },
];

/** Returns the sum of the hiders of these probes. */
export function hidersOf(probes: readonly Probe[], encoding: Encoding): number {
  if (encoding !== 'cbor') return encoding === 'json' ? JSON_ESCAPE : 0;
  return probes.reduce((sum, { hiders = 0 }) => sum | hiders, TEXT_CHUNKS);
}

/** The kernel compares two 16-byte SIMD vectors of a probe, and one of its key. */
const PROBE_BYTES_MAX = 32;
const KEY_BYTES_MAX = 16;

/** U+FFFD and lone surrogates may come from other bytes. In JSON, so may characters with escapes such as `\n`. */
const NOT_IN_BINARY = /[\p{Cs}\ufffd]/u;
// oxlint-disable-next-line no-control-regex
const NOT_IN_JSON = /[\p{Cs}\ufffd"\\/\0-\x1f]/u;
/** If case is ignored, letters outside ASCII have other forms. Some of them fold to i, k and s. */
const NOT_FOLDED_PLAINLY = /[^ -~]|[iks]/i;

const utf8 = new TextEncoder();

/** Returns null if `wanted` has no fixed bytes in this encoding. The caller checks if a schema could hide the text. */
export function probeOf(wanted: Wanted, encoding: Encoding): Probe | null {
  if (encoding !== 'json') return wanted.kind === 'text' ? binaryProbeOf(wanted, encoding) : null;
  const key = wanted.key === undefined || NOT_IN_JSON.test(wanted.key) ? undefined : utf8.encode(`"${wanted.key}"`);
  if (wanted.kind !== 'text') {
    if (key === undefined) return null;
    return {
      bytes: key.slice(-PROBE_BYTES_MAX),
      characters: wanted.key,
      ...(wanted.kind === 'number' && { range: wanted }),
    };
  }
  const { piece, isFirst, isLast, ignoresCase } = longestPiece(wanted, NOT_IN_JSON);
  if (piece === '') return null;
  const isQuoted = wanted.isStart && isFirst;
  const bytes = utf8.encode(`${isQuoted ? '"' : ''}${piece}${wanted.isEnd && isLast ? '"' : ''}`);
  const probe = { bytes: bytes.slice(0, PROBE_BYTES_MAX), ignoresCase };
  if (isQuoted && key) return { ...probe, afterKey: key.slice(-KEY_BYTES_MAX), characters: piece + wanted.key };
  return { ...probe, characters: ignoresCase ? piece + piece.toUpperCase() : piece };
}

/** A search for a whole UUID also finds its 16 bytes in a key, a header, or the bytes of a binary payload. */
export function uuidProbesOf(wanted: Wanted): Probe[] {
  const bytes = wanted.kind === 'text' && wanted.search ? uuidBytes(wanted.text) : undefined;
  return bytes === undefined ? [] : [{ bytes }];
}

/** `search` also looks inside compressed bytes fields, which begin with one of these magic numbers. */
export const COMPRESSION_PROBES: readonly Probe[] = FIELD_MARKS.map((bytes) => ({ bytes }));

function binaryProbeOf(wanted: WantedText, encoding: Exclude<Encoding, 'json'>): Probe | null {
  const { piece, isFirst, isLast, ignoresCase } = longestPiece(wanted, NOT_IN_BINARY);
  if (piece === '' || mayBeMadeUp(wanted, encoding)) return null;
  const bytes = utf8.encode(piece);
  const isWhole = wanted.isStart && wanted.isEnd && isFirst && isLast && encoding !== 'text';
  return {
    bytes: bytes.slice(0, PROBE_BYTES_MAX),
    ignoresCase,
    ...(isWhole && { afterLength: lengthEnds(bytes.length, encoding) }),
    ...(encoding === 'cbor' && {
      hiders: (wanted.search ? BYTE_CHUNKS : 0) | (mayBeInUuid(wanted.text) ? TAGGED_UUID : 0),
    }),
  };
}

/** True if a filter may see the text where the payload has a number. */
function mayBeMadeUp({ text, search }: WantedText, encoding: Exclude<Encoding, 'json'>): boolean {
  if (encoding === 'text') return false;
  if (search && SoughtText.of(search).mayBeInNumber) return true;
  if (!search && (encoding === 'cbor' || encoding === 'msgpack') && 'true false'.includes(text)) return true;
  // Like boolean keys, integer keys become texts. So do MessagePack's times, and its other extensions become `{"type": …, "data": …}`.
  if (encoding === 'cbor') return /^-?\d*$/.test(text);
  return encoding === 'msgpack' && (/^[-:.\dT]*Z?$/.test(text) || 'type data'.includes(text));
}

function longestPiece({ text, search }: WantedText, unusable: RegExp) {
  const ignoresCase = search?.ignoresCase === true;
  const pieces = text.split(unusable).flatMap((part) => (ignoresCase ? part.split(NOT_FOLDED_PLAINLY) : [part]));
  const at = pieces.reduce((best, piece, index) => (piece.length > pieces[best]!.length ? index : best), 0);
  const piece = ignoresCase ? pieces[at]!.toLowerCase() : pieces[at]!;
  return { piece, isFirst: at === 0, isLast: at === pieces.length - 1, ignoresCase };
}

/** A varint may be padded, and then ends in 0. A short length of CBOR or MessagePack may take bytes of its own. */
function lengthEnds(length: number, encoding: Exclude<Encoding, 'json' | 'text'>): number[] {
  if (encoding === 'cbor') return [length & 0xff, (0x60 + length) & 0xff];
  if (encoding === 'msgpack') return [length & 0xff, (0xa0 + length) & 0xff];
  let last = encoding === 'avro' ? 2 * length : length;
  while (last > 0x7f) last >>= 7;
  return [last, 0];
}

const NULL_START = 0x6e;
const LETTER_U = 0x75;
const COLON = 0x3a;
const BACKSLASH = 0x5c;

/** True if `bytes` holds one of the probes, or something that could hide one. */
export function holdsSome(probes: readonly Probe[], encoding: Encoding, bytes: Buffer): boolean {
  return probes.some((probe) => holds(probe, bytes)) || mayHide(probes, encoding, bytes);
}

function holds(probe: Probe, bytes: Buffer): boolean {
  const { afterKey, afterLength, range } = probe;
  // Only a `search` ignores case, and its probe has no neighbours to check.
  if (probe.ignoresCase) return new LiteralSearch(probe.bytes, LOWER_ASCII).test(bytes, 0, bytes.length);
  // After too many false hits, assume that the probe is there. The kernel gives up no later than this loop.
  for (let from = 0, triesLeft = 64 + (bytes.length >> 4); triesLeft >= 0; triesLeft--) {
    const at = bytes.indexOf(probe.bytes, from);
    if (at < 0) return false;
    const past = at + probe.bytes.length;
    if (afterKey ? isAfterKey(afterKey, bytes, at) : range ? isBeforeNumber(range, bytes, past) : true) {
      if (afterLength === undefined || afterLength.includes(bytes[at - 1]!)) return true;
    }
    from = at + 1;
  }
  return true;
}

function isAfterKey(key: Uint8Array, bytes: Buffer, at: number): boolean {
  const colon = skipSpace(bytes, at - 1, -1);
  const past = skipSpace(bytes, colon - 1, -1) + 1;
  return (
    bytes[colon] === COLON && past >= key.length && bytes.compare(key, 0, key.length, past - key.length, past) === 0
  );
}

function isBeforeNumber({ low, high }: NonNullable<Probe['range']>, bytes: Buffer, at: number): boolean {
  const colon = skipSpace(bytes, at, 1);
  const start = skipSpace(bytes, colon + 1, 1);
  if (bytes[colon] !== COLON || start >= bytes.length) return false;
  let end = start;
  while (end < bytes.length && '-+.0123456789eE'.includes(String.fromCharCode(bytes[end]!))) end += 1;
  const token = bytes.toString('latin1', start, end);
  if (!/^-?\d/.test(token)) return bytes[start + Number(token.startsWith('-'))] !== NULL_START && end < bytes.length;
  const value = Number.parseFloat(token);
  return Math.ceil(value) >= low && Math.floor(value) <= high;
}

function skipSpace(bytes: Buffer, at: number, step: number): number {
  while (bytes[at] === 0x20 || bytes[at] === 0x0a || bytes[at] === 0x0d || bytes[at] === 0x09) at += step;
  return at;
}

const HEX_DIGITS = Array.from({ length: 256 }, (_, byte) => Number.parseInt(String.fromCharCode(byte), 16));

function mayHide(probes: readonly Probe[], encoding: Encoding, bytes: Buffer): boolean {
  const hiders = hidersOf(probes, encoding);
  if (hiders !== JSON_ESCAPE) {
    return CBOR_HIDERS.some(
      ({ hider, first, second, mask }) =>
        (hiders & hider) !== 0 &&
        bytes.includes(first) &&
        bytes.some((byte, at) => byte === first && (bytes[at + 1]! & mask) === second),
    );
  }
  if (!bytes.includes(BACKSLASH)) return false;
  const characters = probes.flatMap((probe) => probe.characters?.split('') ?? []);
  const codes = new Set(characters.map((character) => character.charCodeAt(0)));
  for (let at = 0; at < bytes.length; at++)
    if (bytes[at] === BACKSLASH && codes.has(escapedCode(bytes, at))) return true;
  return false;
}

/** Returns NaN unless a `\u` escape begins here. */
function escapedCode(bytes: Buffer, at: number): number {
  let code = bytes[at + 1] === LETTER_U && at + 6 <= bytes.length ? 0 : NaN;
  for (let digit = at + 2; digit < at + 6 && code >= 0; digit++) code = 16 * code + HEX_DIGITS[bytes[digit]!]!;
  return code;
}
