/**
 * Searches a record's bytes for the *probes* of one *clause*: byte strings of which a matching record must contain at
 * least one. `src/engine/filter/compiled/prefilter/probes.ts` defines them, and has a simple reference search. This one
 * may answer "yes" more often than that one, but never less often. A *hider* is an encoding that can disguise a probe.
 *
 * A single probe is found by two of its bytes, at 64 positions at a time. Several are found by three bytes each (the
 * Teddy algorithm): tables indexed by the halves of a byte give the buckets of probes that may have it there.
 * `src/engine/filter/compiled/prefilter/image.ts` writes a clause as follows, where a "place" is an offset in a probe:
 *
 *     clause probes u32 | hiders u32 | the places of the two bytes u32 u32, equal if Teddy is used |
 *            Teddy's six tables | for each `\u` escape, whether it may hide a probe u8 × 256 | probes
 *     probe  text × 32 | mask × 32 | length u32 | check u32 | the place of Teddy's bytes u32 | bytes before u8 × 4 |
 *            lowest f64 | highest f64 | the end of the key × 16 | its mask × 16
 *
 * Invariant: up to 128 bytes past the range and 16 before it may be loaded. They can only cause a needless "yes".
 */
import { isSpace } from '../json/json-bitmaps';

const TABLES: usize = 16;
const ESCAPES: usize = 112;
const PROBES: usize = 368;
const PROBE_BYTES: usize = 128;
const BUCKETS: usize = 8;

// Checks of a probe's neighbours. 0 is none.
const AFTER_KEY: u32 = 1;
const BEFORE_NUMBER: u32 = 2;
const AFTER_LENGTH: u32 = 3;

// The hiders, as bits: encodings in which a probe's text may be present without its plain bytes.
const JSON_ESCAPE: u32 = 1;
const TEXT_CHUNKS: u32 = 2;
const BYTE_CHUNKS: u32 = 4;
const TAGGED_UUID: u32 = 8;

const COLON: u8 = 0x3a;

/** How many more hits may fail their check. After that the record is a candidate, so no input makes the search slow. */
let triesLeft: i32 = 0;
/** Teddy's buckets for 32 positions. */
const FOUND: usize = memory.data(32, 16);

/** True if `start`…`end` may contain a probe of the clause. If false, the caller must still check `mayHide`. */
export function mayShow(clause: usize, start: usize, end: usize): bool {
  triesLeft = 64 + <i32>((end - start) >> 4);
  return load<u32>(clause, 8) == load<u32>(clause, 12) ? findAny(clause, start, end) : findOne(clause, start, end);
}

function findOne(clause: usize, start: usize, end: usize): bool {
  const probe = clause + PROBES;
  const firstAt = <usize>load<u32>(clause, 8);
  const secondAt = <usize>load<u32>(clause, 12);
  const first = v128.load_splat<u8>(probe + firstAt);
  const second = v128.load_splat<u8>(probe + secondAt);
  for (let at = start; at < end; at += 64) {
    const one = at + firstAt;
    const other = at + secondAt;
    const a = v128.and(i8x16.eq(v128.load(one), first), i8x16.eq(v128.load(other), second));
    const b = v128.and(i8x16.eq(v128.load(one, 16), first), i8x16.eq(v128.load(other, 16), second));
    const c = v128.and(i8x16.eq(v128.load(one, 32), first), i8x16.eq(v128.load(other, 32), second));
    const d = v128.and(i8x16.eq(v128.load(one, 48), first), i8x16.eq(v128.load(other, 48), second));
    if (!v128.any_true(v128.or(v128.or(a, b), v128.or(c, d)))) continue;
    const low = <u32>(i8x16.bitmask(a) | (i8x16.bitmask(b) << 16));
    const high = <u32>(i8x16.bitmask(c) | (i8x16.bitmask(d) << 16));
    for (let hits = <u64>low | ((<u64>high) << 32); hits != 0; hits &= hits - 1) {
      const found = at + <usize>ctz(hits);
      if (found >= end) return false;
      if (isProbe(probe, found, start, end)) return true;
    }
  }
  return false;
}

function findAny(clause: usize, start: usize, end: usize): bool {
  const probesEnd = clause + PROBES + <usize>load<u32>(clause) * PROBE_BYTES;
  const zero = i8x16.splat(0);
  for (let at = start; at < end; at += 32) {
    const a = inline.always(bucketsAt(clause, at));
    const b = inline.always(bucketsAt(clause, at + 16));
    if (!v128.any_true(v128.or(a, b))) continue;
    v128.store(FOUND, a);
    v128.store(FOUND, b, 16);
    const misses = i8x16.bitmask(i8x16.eq(a, zero)) | (i8x16.bitmask(i8x16.eq(b, zero)) << 16);
    for (let hits = ~misses; hits != 0; hits &= hits - 1) {
      const lane = <usize>ctz(hits);
      if (at + lane >= end) return false;
      for (let buckets = <u32>load<u8>(FOUND + lane); buckets != 0; buckets &= buckets - 1) {
        const first = clause + PROBES + <usize>ctz(buckets) * PROBE_BYTES;
        for (let probe = first; probe < probesEnd; probe += BUCKETS * PROBE_BYTES) {
          const found = at + lane - <usize>load<u32>(probe, 72);
          if (found >= start && isProbe(probe, found, start, end)) return true;
        }
      }
    }
  }
  return false;
}

/** For each of 16 positions, the buckets of the probes whose three bytes may begin there. */
function bucketsAt(clause: usize, at: usize): v128 {
  const first = inline.always(bucketsOf(v128.load(at), clause + TABLES));
  const second = inline.always(bucketsOf(v128.load(at, 1), clause + TABLES + 32));
  const third = inline.always(bucketsOf(v128.load(at, 2), clause + TABLES + 64));
  return v128.and(v128.and(first, second), third);
}

function bucketsOf(bytes: v128, tables: usize): v128 {
  const half = i8x16.splat(15);
  const low = i8x16.swizzle(v128.load(tables), v128.and(bytes, half));
  return v128.and(low, i8x16.swizzle(v128.load(tables, 16), v128.and(i16x8.shr_u(bytes, 4), half)));
}

function isProbe(probe: usize, at: usize, start: usize, end: usize): bool {
  if (--triesLeft < 0) return true;
  const head = v128.and(v128.xor(v128.load(at), v128.load(probe)), v128.load(probe, 32));
  const tail = v128.and(v128.xor(v128.load(at, 16), v128.load(probe, 16)), v128.load(probe, 48));
  if (v128.any_true(v128.or(head, tail))) return false;
  const check = load<u32>(probe, 68);
  if (check == AFTER_KEY) return isAfterKey(probe, at, start);
  if (check == BEFORE_NUMBER) return isBeforeNumber(probe, at + <usize>load<u32>(probe, 64), end);
  if (check != AFTER_LENGTH) return true;
  return v128.any_true(i8x16.eq(v128.load_splat<u32>(probe, 76), v128.load_splat<u8>(at - 1)));
}

function isAfterKey(probe: usize, at: usize, start: usize): bool {
  do at--;
  while (at > start && isSpace(load<u8>(at)));
  if (load<u8>(at) != COLON) return false;
  do at--;
  while (at > start && isSpace(load<u8>(at)));
  return !v128.any_true(v128.and(v128.xor(v128.load(at - 15), v128.load(probe, 96)), v128.load(probe, 112)));
}

/**
 * True if the JSON value after a key may be in the probe's range, going by its integer part. A value of another type
 * counts, as the filter may report a type mismatch. So does a number with an exponent, or with over 15 digits.
 */
function isBeforeNumber(probe: usize, at: usize, end: usize): bool {
  while (at < end && isSpace(load<u8>(at))) at++;
  if (load<u8>(at) != COLON) return false;
  do at++;
  while (at < end && isSpace(load<u8>(at)));
  const isNegative = load<u8>(at) == 0x2d;
  const digits = (at += usize(isNegative));
  let least: i64 = 0;
  for (; at < end && isDigit(at); at++) least = least * 10 + <i64>(load<u8>(at) & 15);
  if (at == digits) return load<u8>(at) != 0x6e;
  if (at - digits > 15) return true;
  let most = least;
  if (load<u8>(at) == 0x2e) {
    most++;
    do at++;
    while (at < end && isDigit(at));
  }
  if ((load<u8>(at) | 0x20) == 0x65) return true;
  const low = <f64>(isNegative ? -most : least);
  const high = <f64>(isNegative ? -least : most);
  return high >= load<f64>(probe, 80) && low <= load<f64>(probe, 88);
}

function isDigit(at: usize): bool {
  return <u32>load<u8>(at) - 0x30 <= 9;
}

/**
 * True if the bytes have one of the clause's hiders: in JSON a `\u` escape for a character of a probe, and in CBOR a
 * text or bytes in chunks, or a UUID with its tag.
 */
export function mayHide(clause: usize, start: usize, end: usize): bool {
  const hiders = load<u32>(clause, 4);
  if (hiders == JSON_ESCAPE) return inline.always(hasPair(clause, start, end, 0x5c, 0x75, -1));
  return (
    ((hiders & TEXT_CHUNKS) != 0 && hasPair(clause, start, end, 0x7f, 0x60, -32)) ||
    ((hiders & BYTE_CHUNKS) != 0 && hasPair(clause, start, end, 0x5f, 0x40, -32)) ||
    ((hiders & TAGGED_UUID) != 0 && hasPair(clause, start, end, 0x25, 0x50, -1))
  );
}

/**
 * True if `byte` is followed by a byte that equals `second` under `mask`. A `\u` escape must be for a probe's
 * character.
 */
function hasPair(clause: usize, start: usize, end: usize, byte: i8, second: i8, mask: i8): bool {
  const isJson = byte == 0x5c;
  const first = i8x16.splat(byte);
  for (let at = start; at < end; at += 64) {
    const front = v128.or(i8x16.eq(v128.load(at), first), i8x16.eq(v128.load(at, 16), first));
    const back = v128.or(i8x16.eq(v128.load(at, 32), first), i8x16.eq(v128.load(at, 48), first));
    if (!v128.any_true(v128.or(front, back))) continue;
    for (let part = at; part < at + 64; part += 16) {
      const next = v128.and(v128.load(part, 1), i8x16.splat(mask));
      const pairs = v128.and(i8x16.eq(v128.load(part), first), i8x16.eq(next, i8x16.splat(second)));
      for (let hits = i8x16.bitmask(pairs); hits != 0; hits &= hits - 1) {
        const found = part + <usize>ctz(hits);
        if (found >= end) return false;
        if (!isJson || load<u8>(clause + escapeIndex(found + 2), ESCAPES) != 0) return true;
      }
    }
  }
  return false;
}

/** ASCII characters have the first 128 cells of the table. All others share the rest. */
function escapeIndex(digits: usize): usize {
  let code: u32 = 0;
  for (let at = digits; at < digits + 4; at++)
    code = (code << 4) | (((load<u8>(at) & 15) + (load<u8>(at) >> 6) * 9) & 15);
  return <usize>(code < 128 ? code : (code & 127) | 128);
}
