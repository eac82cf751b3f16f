/** Advice for a number that has more digits than a double holds, and so differs from the decimal with those digits. */
import { DECIMAL_SCALE_MAX } from '../../../../core/record/meaning.js';
import { shown } from '../filter-reader.js';
import { canonicalText } from './canonical.js';
import type { CelNode } from './tree.js';

/** Returns a hint if the double `literal` was rounded. `text` is the whole expression. */
export function roundingHint(text: string, subject: CelNode, operator: string, literal: CelNode): string | undefined {
  if (literal.kind !== 'literal' || typeof literal.value !== 'number') return undefined;
  const { value } = literal;
  const written = exactOf(text.slice(literal.start, literal.end));
  const kept = exactOf(String(value));
  if (written === undefined || (written.units === kept?.units && written.scale === kept.scale)) return undefined;
  const { units, scale } = written;
  const sign = value < 0 ? '-' : '';
  const start = `This number is rounded to ${value}, because it is a double. To compare a decimal with all its digits`;
  const factor = 10n ** BigInt(scale);
  if (units < 2n ** 63n && factor < 2n ** 63n) {
    const product: CelNode = { ...subject, kind: 'call', name: '*', args: [subject, { ...literal, value: factor }] };
    const sides = [shown(canonicalText(scale === 0 ? subject : product)), `${sign}${units}`];
    if (literal.start < subject.start) sides.reverse();
    return `${start}, write \`${sides.join(` ${operator} `)}\`.`;
  }
  const digits = String(units).padStart(scale + 1, '0');
  const number = scale === 0 ? digits : `${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
  const test = `string(${shown(canonicalText(subject))}) ${operator === '!=' ? '!=' : '=='} "${sign}${number}"`;
  return `${start}, test for equality with \`${test}\`, and add zeros up to the decimal's scale.`;
}

/** Reads a number without its sign as `units` / 10^`scale`, with the least scale. Undefined if no decimal is like it. */
function exactOf(text: string): { readonly units: bigint; readonly scale: number } | undefined {
  const [, whole, fraction = '', power = '0'] = /^[-\s]*(\d*)(?:\.(\d+))?(?:e([-+]?\d+))?$/i.exec(text) ?? [];
  if (whole === undefined) return undefined;
  const digits = whole + fraction;
  let length = digits.length;
  while (digits[length - 1] === '0') length--;
  const scale = length === 0 ? 0 : length - whole.length - Number(power);
  if (Math.abs(scale) > DECIMAL_SCALE_MAX || length > 2 * DECIMAL_SCALE_MAX) return undefined;
  return { units: BigInt(digits.slice(0, length) + '0'.repeat(Math.max(0, -scale))), scale: Math.max(0, scale) };
}
