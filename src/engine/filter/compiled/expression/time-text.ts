/** Reads times and durations from texts into operands, by the rules of `term-times.ts`, without allocating. */
import { CONVERTED_TEXT_MAX } from '../../../../core/limits/expression-limits.js';
import { daysInMonth, daysSinceEpoch } from '../../coerce-instant.js';
import { digitsEnd } from './number-text.js';
import { DURATION, IS_MISMATCH, NANOS_PER_SECOND, Operand, orderOf, TIME } from './operand.js';
import { ABOVE, BELOW } from '../../compare.js';
import { RANGES } from '../../term-times.js';

const SPACE = 0x20;
const PLUS = 0x2b;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const COLON = 0x3a;
const LOWER_S = 0x73;
const LOWER_T = 0x74;
const LOWER_Z = 0x7a;
const FRACTION_DIGITS = 9;

const TIME_RANGE = RANGES.time.map((nanos) => new Operand().setConstant({ kind: 'time', nanos }));
const DURATION_RANGE = RANGES.duration.map((nanos) => new Operand().setConstant({ kind: 'duration', nanos }));

/** Normalizes `out` as a time or duration. Returns a mismatch if it is out of range. */
export function checkedNanos(kind: number, out: Operand): Operand {
  return isBeyondRange(out.normalizeNanos(kind)) ? IS_MISMATCH : out;
}

/** True for a time or duration outside CEL's range. */
export function isBeyondRange(value: Operand): boolean {
  if (value.kind !== TIME && value.kind !== DURATION) return false;
  const range = value.kind === TIME ? TIME_RANGE : DURATION_RANGE;
  return orderOf(value, range[0]!) === BELOW || orderOf(value, range[1]!) === ABOVE;
}

/** With `mayLackZone`, a text without a zone is in UTC. */
export function readTime({ bytes, start, end }: Operand, out: Operand, mayLackZone: boolean = false): Operand {
  const clockEnd = start + 'YYYY-MM-DDThh:mm:ss'.length;
  if (clockEnd > end || bytes[start + 4] !== MINUS || bytes[start + 7] !== MINUS) return IS_MISMATCH;
  if (bytes[start + 10] !== SPACE && (bytes[start + 10]! | 0x20) !== LOWER_T) return IS_MISMATCH;
  if (bytes[start + 13] !== COLON || bytes[start + 16] !== COLON) return IS_MISMATCH;
  const year = field(bytes, start, 4, 9999);
  const month = field(bytes, start + 5, 2, 12);
  const day = month < 1 ? -1 : field(bytes, start + 8, 2, daysInMonth(year, month));
  const minutes = minutesOf(bytes, start + 11, start + 14);
  const second = field(bytes, start + 17, 2, 59);
  const zoneStart = clockEnd < end && bytes[clockEnd] === POINT ? digitsEnd(bytes, clockEnd + 1, end) : clockEnd;
  const zone = mayLackZone && zoneStart === end ? 0 : zoneMinutes(bytes, zoneStart, end);
  if (zoneStart === clockEnd + 1 || zoneStart > clockEnd + 1 + FRACTION_DIGITS) return IS_MISMATCH;
  if (year < 0 || day < 1 || minutes < 0 || second < 0 || zone < 0) return IS_MISMATCH;
  const utcMinutes = bytes[zoneStart] === MINUS ? minutes + zone : minutes - zone;
  out.number = daysSinceEpoch(year, month, day) * 86_400 + utcMinutes * 60 + second;
  out.rest = billionths(bytes, clockEnd + 1, zoneStart);
  return checkedNanos(TIME, out);
}

/** Returns how far the zone is from UTC in either direction, or −1. */
function zoneMinutes(bytes: Uint8Array, at: number, end: number): number {
  if (end - at === 1) return (bytes[at]! | 0x20) === LOWER_Z ? 0 : -1;
  const hasShape = end - at === 5 || (end - at === 6 && bytes[at + 3] === COLON);
  return hasShape && (bytes[at] === PLUS || bytes[at] === MINUS) ? minutesOf(bytes, at + 1, end - 2) : -1;
}

function minutesOf(bytes: Uint8Array, hourAt: number, minuteAt: number): number {
  const hour = field(bytes, hourAt, 2, 23);
  const minute = field(bytes, minuteAt, 2, 59);
  return hour < 0 || minute < 0 ? -1 : hour * 60 + minute;
}

/** Returns the number in `length` digits, or −1 if they aren't digits or it is above `max`. */
function field(bytes: Uint8Array, start: number, length: number, max: number): number {
  let value = 0;
  for (let at = start; at < start + length; at++) {
    const digit = bytes[at]! - ZERO;
    value = value * 10 + digit;
    if (digit < 0 || digit > 9 || value > max) return -1;
  }
  return value;
}

/** Reads the digits after a point. */
function billionths(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let at = start; at < start + FRACTION_DIGITS; at++) value = value * 10 + (at < end ? bytes[at]! - ZERO : 0);
  return value;
}

/** By a unit's first letter: the seconds in `h`, `m` and `s`, and how many of `ms`, `us` and `ns` make a second. */
const UNIT_SECONDS = byLetter({ h: 3600, m: 60, s: 1 });
const UNITS_PER_SECOND = byLetter({ m: 1000, u: 1_000_000, n: NANOS_PER_SECOND });

function byLetter(values: Readonly<Record<string, number>>): Int32Array {
  return Int32Array.from({ length: 256 }, (_, byte) => values[String.fromCharCode(byte)] ?? 0);
}

/** Returns null for a text that only `parseDuration` can judge: one with over nine digits in a row, or with `µs`. */
export function readDuration({ bytes, start, end }: Operand, out: Operand): Operand | null {
  if (end - start > CONVERTED_TEXT_MAX) return null;
  const sign = bytes[start] === MINUS ? -1 : 1;
  let at = sign < 0 || bytes[start] === PLUS ? start + 1 : start;
  out.number = out.rest = 0;
  if (at === end - 1 && bytes[at] === ZERO) return out.normalizeNanos(DURATION);
  do {
    const point = digitsEnd(bytes, at, end);
    const unit = point < end && bytes[point] === POINT ? digitsEnd(bytes, point + 1, end) : point;
    if (unit >= end || (point === at && unit <= point + 1)) return IS_MISMATCH;
    const letter = bytes[unit]!;
    const whole = field(bytes, at, point - at, NANOS_PER_SECOND);
    if (whole < 0 || unit > point + 1 + FRACTION_DIGITS || letter >= 0x80) return null;
    const fraction = billionths(bytes, point + 1, unit);
    const perSecond = unit + 1 < end && bytes[unit + 1] === LOWER_S ? UNITS_PER_SECOND[letter]! : 0;
    if (perSecond > 0) {
      out.rest += sign * (whole * (NANOS_PER_SECOND / perSecond) + Math.floor(fraction / perSecond));
    } else if (UNIT_SECONDS[letter]! > 0) {
      out.number += sign * whole * UNIT_SECONDS[letter]!;
      out.rest += sign * fraction * UNIT_SECONDS[letter]!;
    } else return IS_MISMATCH;
    out.normalizeNanos(DURATION);
    at = unit + (perSecond > 0 ? 2 : 1);
  } while (at < end);
  return checkedNanos(DURATION, out);
}
