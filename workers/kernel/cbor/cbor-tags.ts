/**
 * Reads CBOR tags, and the numbers that only lenient reading allows (docs/contract/codecs.md "Lenient CBOR").
 *
 * A bignum or decimal is printed (*spelled*) as a JSON number and then parsed as one, so both codecs round alike. That
 * is done only for numbers that a filter reads.
 */
import {
  argumentAt,
  ARRAY,
  BREAK,
  BYTES,
  contentAt,
  INDEFINITE,
  NEGATIVE,
  pastContent,
  SIMPLE,
  TAG,
  TEXT,
} from './cbor-heads';
import { hasCelRules } from './cbor-tree';
import { putSimple } from './cbor-values';
import { putJsonNumber, readDouble } from '../json/json-numbers';
import { putKind, putNumber, SLOT_DOUBLE, SLOT_NULL } from '../slots';

const BIGNUM: u64 = 2;
const NEGATIVE_BIGNUM: u64 = 3;
const DECIMAL: u64 = 4;
const UUID: u64 = 37;

/** As `CBOR_BIGNUM_BYTES_MAX` in `src/core/limits/limits.ts`. */
const BIGNUM_BYTES_MAX: usize = 128;

/** Scratch space for a number in base 10^9. The largest bignum has 309 digits, and each limb holds nine. */
const LIMBS: usize = memory.data(36 * 4, 4);
const LIMB_BASE: u64 = 1_000_000_000;
/** Room for a mantissa, an exponent, and the eight bytes that the parser reads at once. */
const SPELLED: usize = memory.data(352, 8);
const MINUS: u8 = 0x2d;

/** Returns the end of the head at `p`, or 0 if it is truncated or has no argument. */
export function pastHead(p: usize, end: usize): usize {
  return (load<u8>(p) & 31) >= 28 || contentAt(p) > end ? 0 : contentAt(p);
}

export function isTag(p: usize): bool {
  return (load<u8>(p) & 0xe0) == TAG;
}

/** Skips the tags that don't change a value. Returns the value or the tag of a number, or 0 if it is malformed. */
export function pastTags(start: usize, end: usize): usize {
  let p = start;
  while (isTag(p)) {
    const next = pastHead(p, end);
    if (next == 0 || next == end) return 0;
    const tag = argumentAt(p);
    if (tag >= BIGNUM && tag <= DECIMAL) break;
    if (isReference(tag)) return 0;
    p = next;
  }
  return p;
}

/** True if the valid tags at `tags`…`item` end with that of a UUID, and the item has the short head of 16 bytes. */
export function isUuid(tags: usize, item: usize): bool {
  if (tags == item || <u32>load<u8>(item) != BYTES + 16) return false;
  let last = tags;
  while (contentAt(last) != item) last = contentAt(last);
  return argumentAt(last) == UUID;
}

/**
 * True for tags that refer to other items, which aren't supported. The list is in `src/engine/codec/cbor/decode.ts`
 * too.
 */
function isReference(tag: u64): bool {
  return (
    tag == 6 || tag == 25 || tag == 29 || tag == 51 || tag == 105 || tag == 113 || (tag >= 0xdff9 && tag <= 0xe0ff)
  );
}

/** Returns the end of the bignum or decimal whose tag is at `p`, or 0 if it is malformed. */
export function pastTaggedNumber(p: usize, end: usize): usize {
  if (argumentAt(p) != DECIMAL) return pastInteger(p, end);
  const pair = contentAt(p);
  const isOpen = load<u8>(pair) == ARRAY + INDEFINITE;
  const exponent = isOpen ? pair + 1 : pastHead(pair, end);
  if (exponent == 0 || (load<u8>(pair) & 0xe0) != ARRAY || (!isOpen && argumentAt(pair) != 2)) return 0;
  const mantissa: usize = isTag(exponent) ? 0 : pastInteger(exponent, end);
  if (mantissa == 0) return 0;
  const past = pastInteger(mantissa, end);
  if (past == 0 || isHuge(mantissa)) return 0;
  if (!isOpen) return past;
  return past < end && load<u8>(past) == BREAK ? past + 1 : 0;
}

/** Returns the end of the integer or bignum at `p`, or 0 if it is anything else. */
function pastInteger(p: usize, end: usize): usize {
  const next = pastHead(p, end);
  if (next == 0 || <u32>load<u8>(p) < BYTES) return next;
  if (!isTag(p) || argumentAt(p) - BIGNUM > 1) return 0;
  return <u32>load<u8>(next) - BYTES < TEXT - BYTES ? pastContent(next, end) : 0;
}

/** True if the valid integer at `p` is a bignum with too many bytes after its leading zeros. */
function isHuge(p: usize): bool {
  if (!isTag(p)) return false;
  const first = contentAt(contentAt(p));
  const past = first + <usize>argumentAt(contentAt(p));
  for (let at = first; at + BIGNUM_BYTES_MAX < past; at++) if (load<u8>(at) != 0) return true;
  return false;
}

/** Fills `slot` from a valid bignum, decimal, integer below −2^63, or float that is not finite. */
export function putOddNumber(slot: i32, p: usize): void {
  putKind(slot, SLOT_NULL);
  if (<u32>load<u8>(p) >= SIMPLE) {
    if (hasCelRules()) putSimple(slot, load<u8>(p), p);
    return;
  }
  let past: usize;
  let isScaled = false;
  if (isTag(p) && argumentAt(p) == DECIMAL) {
    const pair = contentAt(p);
    const exponent = load<u8>(pair) == ARRAY + INDEFINITE ? pair + 1 : contentAt(pair);
    past = spellInteger(contentAt(exponent), SPELLED);
    isScaled = <u32>load<u8>(exponent) >= NEGATIVE || argumentAt(exponent) != 0;
    if (isScaled) {
      store<u8>(past, 0x65);
      past = spellInteger(exponent, past + 1);
    }
  } else if (isHuge(p)) return;
  else past = spellInteger(p, SPELLED);
  store<u8>(past, 0);
  // Only up to 20 characters can spell a 64-bit integer.
  if (!isScaled && past - SPELLED <= 20) {
    putJsonNumber(slot, SPELLED);
    return;
  }
  const isNegative = load<u8>(SPELLED) == MINUS;
  const magnitude = readDouble(SPELLED + <usize>isNegative);
  if (magnitude == Infinity) return;
  putKind(slot, SLOT_DOUBLE);
  putNumber(slot, isNegative ? -magnitude : magnitude);
}

/** Writes the valid integer or bignum at `p` in decimal, from `to` on. Returns the end. It must not be huge. */
export function spellInteger(p: usize, to: usize): usize {
  const isBig = isTag(p);
  const isNegative = isBig ? argumentAt(p) == NEGATIVE_BIGNUM : <u32>load<u8>(p) >= NEGATIVE;
  let at = isBig ? contentAt(contentAt(p)) : p + 1;
  const past = isBig ? at + <usize>argumentAt(contentAt(p)) : contentAt(p);
  store<u32>(LIMBS, !isBig && at == past ? <u32>argumentAt(p) : 0);
  let top = LIMBS;
  for (; at + 4 <= past; at += 4) top = shiftAndAdd(top, 32, bswap<u32>(load<u32>(at)));
  for (; at < past; at++) top = shiftAndAdd(top, 8, load<u8>(at));
  // A negative integer is stored as −1 − n.
  if (isNegative) top = shiftAndAdd(top, 0, 1);
  store<u8>(to, MINUS);
  let next = to + <usize>isNegative;
  let digits: usize = 1;
  for (let rest = load<u32>(top); rest >= 10; rest /= 10) digits++;
  for (; top >= LIMBS; top -= 4) {
    let rest = load<u32>(top);
    for (let place = digits; place > 0; place--) {
      store<u8>(next + place - 1, 0x30 + (rest % 10));
      rest /= 10;
    }
    next += digits;
    digits = 9;
  }
  return next;
}

/** Multiplies the limbs up to `top` by 2^`bits` and adds `addend`. Returns the new highest limb. */
function shiftAndAdd(top: usize, bits: u64, addend: u64): usize {
  let carry = addend;
  let limb = LIMBS;
  for (; limb <= top || carry != 0; limb += 4) {
    if (limb <= top) carry += (<u64>load<u32>(limb)) << bits;
    store<u32>(limb, <u32>(carry % LIMB_BASE));
    carry /= LIMB_BASE;
  }
  return limb - 4;
}
