/** Compares our decimal-to-double conversion with JavaScript's, which rounds correctly. */
import { SLOT_DOUBLE } from '../../../src/core/record/slots.js';
import { MALFORMED, NO_REASON } from '../../../src/core/record/verdict.js';
import type { Seeded } from '../random/seeded.js';
import { KERNEL_ENGINE } from './walker-engines.js';

const utf8 = new TextEncoder();
const word = new DataView(new ArrayBuffer(8));
const walker = KERNEL_ENGINE.makeWalker([[]], { maxPayloadBytes: 1 << 20, maxDepth: 1 });

/** Lets the kernel read `text` as a double. Throws an `Error` if it disagrees about the value, or about overflow. */
export function checkDouble(text: string): void {
  const { stage, moveTo } = KERNEL_ENGINE;
  const mayBeInteger = /^-?\d{1,20}$/.test(text);
  const { written } = utf8.encodeInto(`1${text}${mayBeInteger ? '.0' : ''}2`, stage);
  const wanted = Number(text);
  moveTo?.(-1);
  const reason = walker.walk(stage, 1, written - 1);
  if (reason !== (Number.isFinite(wanted) ? NO_REASON : MALFORMED)) throw new Error(`overflow of ${text}`);
  if (reason === MALFORMED) return;
  const { kinds, numbers } = walker.slots;
  if (kinds[0] !== SLOT_DOUBLE || !Object.is(numbers[0], wanted)) throw new Error(`${text} is not ${numbers[0]}`);
}

/** Any finite double. */
export function randomDouble(random: Seeded): number {
  word.setUint32(0, random.below(2 ** 32));
  word.setUint32(4, random.below(2 ** 32));
  const value = word.getFloat64(0);
  return Number.isFinite(value) ? value : 1.5;
}

/** The exact decimal half way between a positive double and the next one above. */
export function midpoint(value: number): { digits: bigint; exponent: number } {
  word.setFloat64(0, value);
  const bits = word.getBigUint64(0);
  const biased = Number(bits >> 52n);
  const mantissa = (bits & ((1n << 52n) - 1n)) | (biased === 0 ? 0n : 1n << 52n);
  const power = Math.max(biased, 1) - 1076;
  const odd = 2n * mantissa + 1n;
  return power >= 0
    ? { digits: odd << BigInt(power), exponent: 0 }
    : { digits: odd * 5n ** BigInt(-power), exponent: power };
}
