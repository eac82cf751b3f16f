/** Pads the fractions of times to the precision of their type, so that a CSV column sorts as text and parses alike. */
import { Typed, unwrapped, type Value } from '../../codec/value.js';
import { TIME_KINDS } from '../../../core/record/meaning.js';
import { isNanos } from '../../filter/term-values.js';
import { shownAs, shownText } from '../../filter/typed-values.js';

/** Replaces each time in a value with its text. The result prints like the value, apart from the added zeros. */
export function withPaddedTimes(whole: Value): Value {
  const value = unwrapped(whole);
  const shown = shownAs(value);
  if (Array.isArray(shown)) return shown.map(withPaddedTimes);
  if (shown instanceof Map) return new Map(Array.from(shown, ([key, member]) => [key, withPaddedTimes(member)]));
  const digits = fractionDigitsOf(value);
  const isTime = digits > 0 && (typeof shown === 'string' || isNanos(shown));
  return isTime ? withFraction(shownText(value, shown), digits) : value;
}

/** Returns the digits that the type of a time has for parts of a second, and 0 for any other value. */
function fractionDigitsOf(value: Value): number {
  if (!(value instanceof Typed)) return 0;
  const { kind, scale } = value.meaning;
  return kind === 'Timestamp' ? 9 : TIME_KINDS.includes(kind) ? scale : 0;
}

/** Adds zeros to the seconds of `08:30:05.25` or `2026-01-31T08:30:05Z`, until so many digits follow the point. */
export function withFraction(time: string, digits: number): string {
  return time.replace(/(?:\.(\d+))?(Z?)$/, (_, fraction = '', zone) => `.${fraction.padEnd(digits, '0')}${zone}`);
}
