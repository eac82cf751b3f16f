/**
 * Validates the parts of JSON scalars that the bitmaps of `json-bitmaps.ts` can't: words such as `true` and `NaN`, and
 * exponents. Their bytes are called *odd*. That file records the 64-byte blocks that contain them, and they are checked
 * here once the rest is known to be valid. It also records blocks that are all digits, because a number can't overflow
 * without one of those or an exponent.
 *
 * It doesn't check for the end of the payload. The root is a closed container, so a byte follows every scalar.
 */
import { isDigit, isMantissa, readDouble } from './json-numbers';
import { ODDS_AT } from '../layout';

/** If its digit count plus its exponent is at most this, a number is below 10^308. */
const EXPONENT_SAFE_MAX: i32 = 308;

const WORD_TRUE: u32 = 0x65757274;
const WORD_NULL: u32 = 0x6c6c756e;
const WORD_FALS: u32 = 0x736c6166;
const WORD_NAN: u32 = 0x4e614e;
const WORD_INFI: u32 = 0x69666e49;
const WORD_NITY: u32 = 0x7974696e;

/** A note holds a block's address and three bitmaps: odd bytes, starts of scalars, and digits not yet accounted for. */
const NOTE_BYTES: usize = 32;

/** Records a block at `note` if it needs checking. Returns the address for the next note. */
export function noteOdd(note: usize, at: usize, odd: u64, starts: u64, strayDigits: u64, isAllDigits: bool): usize {
  store<u64>(note, at);
  store<u64>(note, odd, 8);
  store<u64>(note, starts, 16);
  store<u64>(note, strayDigits, 24);
  return note + ((<usize>((odd | strayDigits | u64(isAllDigits)) != 0)) << 5);
}

/** True if the blocks of all notes up to `end` are valid. */
export function explainOdds(end: usize, isLenientJson: bool): bool {
  // Everything before this address has been checked.
  let explained: usize = 0;
  for (let note = ODDS_AT; note < end; note += NOTE_BYTES) {
    const at = <usize>load<u64>(note);
    const starts = load<u64>(note, 16);
    let stray = load<u64>(note, 24);
    for (; stray != 0; stray &= stray - 1) if (!isExponent(at + <usize>ctz(stray))) return false;
    let odd = load<u64>(note, 8);
    if (odd == 0 && at >= explained) {
      explained = pastLongMantissa(at);
      if (explained == 0) return false;
    }
    for (; odd != 0; odd &= odd - 1) {
      const p = at + <usize>ctz(odd);
      if (p < explained) continue;
      const isStart = (starts & (odd & (0 - odd))) != 0;
      explained = isStart ? pastWord(p) : pastExponent(p);
      if (explained != 0) continue;
      explained = isLenientJson ? pastNonFinite(p, isStart) : 0;
      if (explained == 0) return false;
    }
  }
  return true;
}

/** Returns the end of the literal at `p`, or 0 if it is misspelled or has trailing characters. */
function pastWord(p: usize): usize {
  const word = load<u32>(p);
  let past = p + 4;
  if (word == WORD_FALS) {
    if (load<u8>(past) != 0x65) return 0;
    past++;
  } else if (word != WORD_TRUE && word != WORD_NULL) return 0;
  return wordEnd(past);
}

/**
 * Like `pastWord`, for `NaN`, `Infinity` and `-Infinity`. A minus before `p` is the start of the scalar,
 * because any other minus is odd and has been refused.
 */
function pastNonFinite(p: usize, isStart: bool): usize {
  const word = load<u32>(p);
  if (isStart && (word & 0xffffff) == WORD_NAN) return wordEnd(p + 3);
  const isInfinity = word == WORD_INFI && load<u32>(p, 4) == WORD_NITY;
  return isInfinity && (isStart || load<u8>(p - 1) == 0x2d) ? wordEnd(p + 8) : 0;
}

/** Returns `past` if a scalar may end there, else 0. */
function wordEnd(past: usize): usize {
  const behind = <u32>load<u8>(past);
  return behind <= 0x20 || behind == 0x2c || behind == 0x5d || behind == 0x7d ? past : 0;
}

/** Returns the end of the exponent whose `e` is at `p`, or 0 if it is invalid or the number overflows. */
function pastExponent(p: usize): usize {
  if ((load<u8>(p) | 0x20) != 0x65 || !isDigit(p - 1)) return 0;
  const sign = load<u8>(p + 1);
  const first = p + (sign == 0x2b || sign == 0x2d ? 2 : 1);
  let past = first;
  let exponent = 0;
  for (; isDigit(past); past++) if (past - first < 3) exponent = exponent * 10 + <i32>load<u8>(past) - 0x30;
  if (past == first) return 0;
  const behind = load<u8>(past);
  if (behind == 0x2e || (behind | 0x20) == 0x65) return 0;
  const begin = mantissaStart(p);
  const isSmall = past - first <= 3 && <i32>(p - begin) + (sign == 0x2d ? 0 : exponent) <= EXPONENT_SAFE_MAX;
  return isSmall || isFinite(readDouble(begin)) ? past : 0;
}

/** Returns the end of the mantissa around `p`, or 0 if it overflows. One with an exponent is checked at its `e`. */
function pastLongMantissa(p: usize): usize {
  let past = p;
  while (isMantissa(past)) past++;
  return (load<u8>(past) | 0x20) == 0x65 || isFinite(readDouble(mantissaStart(p))) ? past : 0;
}

function mantissaStart(p: usize): usize {
  let begin = p;
  while (isMantissa(begin - 1)) begin--;
  return begin;
}

/** True if the digit at `p` follows an `e` and an optional sign. The `e` is checked separately. */
function isExponent(p: usize): bool {
  const before = load<u8>(p - 1);
  if ((before | 0x20) == 0x65) return true;
  return (before == 0x2b || before == 0x2d) && (load<u8>(p - 2) | 0x20) == 0x65;
}
