/** Exact decimals in CEL expressions (docs/contract/typed-values.md). Both evaluators use this. */
import { DECIMAL_BYTES_MAX, DECIMAL_SCALE_MAX } from '../../core/record/meaning.js';

/** The number `units` ÷ 10^`scale`. For example, 40.50 has the units 4050 and the scale 2. */
export interface Scaled {
  readonly units: bigint;
  readonly scale: number;
}

export function isScaled(value: unknown): value is Scaled {
  return typeof value === 'object' && value !== null && 'units' in value;
}

/** Returns a decimal whose scale is not negative, or undefined if it is beyond the limits. */
export function scaledOf(units: bigint, scale: number): Scaled | undefined {
  if (Math.abs(scale) > DECIMAL_SCALE_MAX || BigInt.asIntN(8 * DECIMAL_BYTES_MAX, units) !== units) return undefined;
  return scale < 0 ? scaledOf(unitsAt({ units, scale }, 0), 0) : { units, scale };
}

/** Reads a big-endian two's complement integer. An empty array gives 0. */
export function unitsOf(bytes: Uint8Array): bigint {
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x0${Buffer.from(bytes).toString('hex')}`));
}

/** Converts to a decimal. A finite double becomes its shortest round-trip decimal, so `40.58` is exactly 40.58. */
export function asScaled(value: Scaled | bigint | number): Scaled {
  if (typeof value !== 'number') return typeof value === 'bigint' ? { units: value, scale: 0 } : value;
  const [, whole, fraction = '', exponent] = /^(-?\d)(?:\.(\d+))?e(.+)$/.exec(value.toExponential())!;
  return { units: BigInt(whole + fraction), scale: fraction.length - Number(exponent) };
}

/** Returns the units at another scale. Digits that don't fit are cut off. */
export function unitsAt({ units, scale }: Scaled, wanted: number): bigint {
  const factor = 10n ** BigInt(Math.abs(wanted - scale));
  return wanted < scale ? units / factor : units * factor;
}

/** Prints all digits of the scale, as in `40.50`. */
export function scaledText({ units, scale }: Scaled): string {
  const digits = String(units < 0n ? -units : units).padStart(scale + 1, '0');
  return `${units < 0n ? '-' : ''}${scale === 0 ? digits : `${digits.slice(0, -scale)}.${digits.slice(-scale)}`}`;
}
