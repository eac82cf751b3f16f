/** Implements `format` from CEL's strings extension. A *clause* is a placeholder, `%[.precision]letter`. */
import { plainOf, unwrapped, type Value } from '../../codec/value.js';
import { compareByCodePoint } from '../../../core/text-order.js';
import { asScaled, type Scaled, scaledText, unitsAt } from '../term-decimals.js';
import { atomText, isNumeric } from '../term-values.js';
import { shownWork } from '../term-work.js';
import { shownAs } from '../typed-values.js';
import { BYTES, TEXT, textFor } from './parameters.js';
import { addSurcharge } from './surcharge.js';

const CLAUSE = /%(?:%|(?:\.(\d+))?(.?))/gs;
const PRECISION_DEFAULT = 6;
/** As in CEL's implementation in Go. A few bytes could otherwise ask for gigabytes of zeros. */
const PRECISION_MAX = 100;

/** Work units (8 ns each) per value. The worst case, rounding the 1,074 digits of the smallest double, takes 16 µs. */
const VALUE_WORK = 2048;
/** Work units per byte of the template. The worst case, nothing but `%%`, takes 60 ns a byte. */
const TEMPLATE_BYTE_WORK = 8;

/** What the filter's budget pays on top: for a clause, a digit of an exact double, and a U+FFFD in bytes. */
const CLAUSE_SURCHARGE = 24;
const DIGIT_SURCHARGE = 4;
const REPAIR_SURCHARGE = 192;

/** The template parameter. A literal is validated by formatting zeros, since every valid clause accepts an integer. */
export const TEMPLATE = textFor(
  (template) => formatted(template, Array<Value>(clauseCount(template)).fill(0n)),
  'There are no widths or flags: to pad `n` to five digits, write `("00000" + string(n)).substring(size(string(n)))`. ' +
    `Write %% for a percent sign. A clause is %s, %d, %f, %e, %x, %X, %o or %b, with a precision of at most ${PRECISION_MAX}`,
);

/** The number of values that a template takes. */
export function clauseCount(template: string): number {
  return Array.from(template.matchAll(CLAUSE)).filter(([clause]) => clause !== '%%').length;
}

/** Returns undefined if a clause has no value, or a value of the wrong type. Surplus values are ignored. */
export function formatted(template: string, values: readonly Value[]): string | undefined {
  let text = '';
  let from = 0;
  let used = 0;
  for (const { 0: clause, 1: precision = PRECISION_DEFAULT, 2: letter, index } of template.matchAll(CLAUSE)) {
    const piece = letter === undefined ? '%' : clauseText(letter, Number(precision), values[used++]);
    if (piece === undefined) return undefined;
    addSurcharge(CLAUSE_SURCHARGE);
    text += template.slice(from, index) + piece;
    from = index + clause.length;
  }
  return text + template.slice(from);
}

/** A double without an exponent has up to 330 digits, so values count four times as much as in `string`. */
export function formatWork(template: string, values: Value[]): number {
  return TEMPLATE_BYTE_WORK * template.length + VALUE_WORK * values.length + 4 * shownWork(values, true);
}

function clauseText(letter: string, precision: number, whole: Value | undefined): string | undefined {
  if (whole === undefined || precision > PRECISION_MAX) return undefined;
  const value = unwrapped(whole);
  const plain = plainOf(value);
  // An enum or a time that is stored as an integer is that integer here.
  const number = typeof plain === 'bigint' ? plain : shownAs(value);
  switch (letter) {
    case 's':
      return valueText(value);
    case 'd':
      return isNumeric(number) ? numberText(number) : undefined;
    case 'f':
    case 'e':
      return isNumeric(number) ? roundedText(number, precision, letter === 'f' ? fixed : scientific) : undefined;
    case 'b':
      return typeof plain === 'bigint' || typeof plain === 'boolean' ? BigInt(plain).toString(2) : undefined;
    case 'o':
      return typeof plain === 'bigint' ? plain.toString(8) : undefined;
    case 'x':
      return hexText(value);
    case 'X':
      return hexText(value)?.toUpperCase();
    default:
      return undefined;
  }
}

function hexText(value: Value): string | undefined {
  const plain = plainOf(value);
  if (typeof plain === 'bigint') return plain.toString(16);
  const bytes = TEXT.read(value) ?? BYTES.read(value);
  return bytes === undefined ? undefined : Buffer.from(bytes).toString('hex');
}

function valueText(whole: Value): string {
  const value = shownAs(whole);
  if (Array.isArray(value) || value instanceof Uint8Array) {
    const bytes = BYTES.read(unwrapped(whole));
    return bytes === undefined ? `[${(value as Value[]).map(valueText).join(', ')}]` : repairedText(bytes);
  }
  if (value instanceof Map) {
    const members = Array.from(value, ([key, member]) => [String(key), valueText(member)] as const);
    members.sort(([a], [b]) => compareByCodePoint(a, b));
    return `{${members.map(([key, member]) => `${key}: ${member}`).join(', ')}}`;
  }
  return value === null ? 'null' : isNumeric(value) ? numberText(value) : atomText(value);
}

/** Decodes UTF-8. Each run of invalid bytes becomes one U+FFFD, but validly encoded U+FFFD are all kept. */
function repairedText(bytes: Uint8Array): string {
  const parts = Buffer.from(bytes).toString('latin1').split('\xef\xbf\xbd');
  addSurcharge(REPAIR_SURCHARGE * parts.length);
  return parts
    .map((part) =>
      Buffer.from(part, 'latin1')
        .toString()
        .replaceAll(/\ufffd+/g, '\ufffd'),
    )
    .join('\ufffd');
}

/** The shortest digits, without an exponent. */
function numberText(number: bigint | number | Scaled): string {
  if (typeof number !== 'number') return atomText(number);
  if (!Number.isFinite(number)) return String(number);
  const shortest = asScaled(Math.abs(number));
  return signOf(number) + fixed(shortest, Math.max(shortest.scale, 0));
}

function roundedText(number: bigint | number | Scaled, precision: number, print: typeof fixed): string {
  if (typeof number === 'number')
    return Number.isFinite(number) ? signOf(number) + print(exactly(Math.abs(number)), precision) : String(number);
  const { units, scale } = asScaled(number);
  return units < 0n ? `-${print({ units: -units, scale }, precision)}` : print({ units, scale }, precision);
}

function signOf(double: number): string {
  return double < 0 || Object.is(double, -0) ? '-' : '';
}

/** Returns the exact decimal value of a double, for rounding: 1.2345 is really 1.23449999…, so it rounds down. */
function exactly(double: number): Scaled {
  let whole = double;
  let scale = 0;
  for (; !Number.isInteger(whole); scale += 16) whole *= 2 ** 16;
  addSurcharge(DIGIT_SURCHARGE * scale);
  return { units: BigInt(whole) * 5n ** BigInt(scale), scale };
}

/** Formats for `%f`. Here and in the two functions below, `number` must not be negative. */
function fixed(number: Scaled, precision: number): string {
  return scaledText({ units: roundedUnits(number, precision), scale: precision });
}

function scientific(number: Scaled, precision: number): string {
  const first = number.units === 0n ? 0 : String(number.units).length - 1 - number.scale;
  const digits = String(roundedUnits(number, precision - first));
  // Rounding 9.99 up gives one more digit.
  const exponent = digits.length > precision + 1 ? first + 1 : first;
  const mantissa = scaledText({ units: BigInt(digits.slice(0, precision + 1)), scale: precision });
  return `${mantissa}e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;
}

/** Rounds to `scale` decimal places, half to even, and returns the unscaled integer: 1.25 at scale 1 gives 12. */
function roundedUnits(number: Scaled, scale: number): bigint {
  if (scale >= number.scale) return unitsAt(number, scale);
  const step = 10n ** BigInt(number.scale - scale);
  const units = number.units / step;
  const twiceRest = 2n * (number.units - units * step);
  return twiceRest > step || (twiceRest === step && units % 2n === 1n) ? units + 1n : units;
}
