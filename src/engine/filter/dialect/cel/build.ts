/** Builds a CEL filter from a template, so that a value can never change what the expression means. */
import { refuse } from '../../../../core/error-codes.js';
import { writableDouble, writableInteger, writableText } from '../writable.js';
import { fieldText, literalText } from './canonical.js';

/** A field's name in CEL. It isn't a plain string, which the template would write as a literal in quotes. */
class CelField extends String {}

/**
 * Names a field in a template: `` cel`${celField(['items', 0, 'log.level'])} == ${level}` ``. `owner` is what the path
 * starts at, such as `headers`. `String()` gives the name as text, here `items[0]["log.level"]`.
 */
export function celField(path: readonly (string | number)[], owner?: string): CelField {
  const steps = Array.from(path, (step) => (typeof step === 'number' ? step : writableText(step)));
  return new CelField(fieldText(steps, owner));
}

type Single = CelField | null | boolean | number | bigint | string | Uint8Array | Date;

/** What a template may hold. */
export type ExpressionValue = Single | readonly Single[];

/** A filter for groups, saved filters and the guard. Spread it to add a codec or policies. */
export interface Expression {
  readonly dialect: 'cel';
  readonly filter: string;
}

/** The texts and comments of CEL, closed or not. Raw texts have no escapes. */
export const QUOTED = /\/\/[^\n]*|[rR]("""|'''|"|')[\s\S]*?(?:\1|$)|("""|'''|"|')(?:\\[\s\S]|[^\\])*?(?:\2|$)/g;

/**
 * Writes each value as a literal: `` cel`tenant == ${name} && level in ${[2, 3]}` ``. The rest is taken as it is typed,
 * backslashes included. Refuses (`invalid_request`) a value that can't be written, or that stands inside quotes.
 */
export function cel({ raw }: TemplateStringsArray, ...values: readonly ExpressionValue[]): Expression {
  if (raw === undefined) refuse('invalid_request', 'Use `cel` as the tag of a template, without parentheses.');
  const parts = values.map((value, index) => {
    const before = raw[index]!;
    // A letter or quote just before a text would turn it into another kind of text, with other escapes.
    if (/[\w"']$/.test(before) || (before === '' && index > 0) || !`${before}\0`.replaceAll(QUOTED, '').endsWith('\0'))
      refuse(
        'invalid_request',
        `Value ${index + 1} is inside a string, a comment or a name. Let it stand alone, without quotes.`,
      );
    return before + (Array.isArray(value) ? `[${Array.from(value, literalOf).join(', ')}]` : literalOf(value));
  });
  return { dialect: 'cel', filter: parts.join('') + raw.at(-1)! };
}

function literalOf(value: unknown): string {
  if (value === null || typeof value === 'boolean' || value instanceof CelField) return String(value);
  if (typeof value === 'string') return JSON.stringify(writableText(value));
  if (typeof value === 'bigint') return value >= 2n ** 63n ? `${value}u` : String(value);
  if (typeof value === 'number')
    return String(Number.isInteger(value) ? writableInteger(value) : writableDouble(value));
  if (value instanceof Uint8Array) return literalText(value);
  if (value instanceof Date && !Number.isNaN(value.getTime())) return `timestamp("${value.toISOString()}")`;
  return refuse(
    'invalid_request',
    'A value must be a string, a number, a boolean, null, bytes, a valid Date, or a list of those.',
  );
}
