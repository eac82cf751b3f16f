/**
 * What the translations from jq and SQL share: a reader of the pasted text, and the conditions that they build.
 *
 * A condition has three outcomes in each language: true, false, and an error in jq, NULL in SQL or unknown in CEL. The
 * third outcome doesn't occur for the same records, so CEL's `!` can't translate `not`. A `Condition` therefore has one
 * CEL test for the records where the other tool says true, and another for those where it says false.
 */
import { literalText } from '../canonical.js';

/** A longer filter can't be checked by eye. The limit also stops nested conditions from doubling without end. */
const OFFER_LENGTH_MAX = 1000;

/** People write two or three levels of brackets. */
const BRACKETS_MAX = 16;

export type Literal = null | boolean | number | string;
export type Relation = '==' | '!=' | '<' | '<=' | '>' | '>=';

/** A test in CEL. With `joint`, it is made of `parts`. */
export type Test = string | { readonly joint: '&&' | '||'; readonly parts: readonly Test[]; readonly text: string };

export interface Condition {
  readonly ifTrue: Test;
  readonly ifFalse: Test;
}

/** Thrown for a text that has no exact translation. The message may say why, as a sentence for the user. */
export class NoTranslation extends Error {}

export const OPPOSITE = { '==': '!=', '!=': '==', '<': '>=', '<=': '>', '>': '<=', '>=': '<' } as const;

export const testText = (test: Test): string => (typeof test === 'string' ? test : test.text);
export const anyOf = (...tests: readonly Test[]): Test => join('||', tests);
export const allOf = (...tests: readonly Test[]): Test => join('&&', tests);

/** Leaves out repeated tests, constants and needless brackets. */
function join(joint: '&&' | '||', tests: readonly Test[]): Test {
  const [neutral, decisive] = joint === '&&' ? ['true', 'false'] : ['false', 'true'];
  const flat = tests.flatMap((test) => (typeof test !== 'string' && test.joint === joint ? test.parts : [test]));
  const parts = [...new Map(flat.map((test) => [testText(test), test])).values()].filter((test) => test !== neutral);
  if (parts.includes(decisive)) return decisive;
  if (parts.length <= 1) return parts[0] ?? neutral;
  const text = parts.map((test) => (typeof test === 'string' ? test : `(${test.text})`)).join(` ${joint} `);
  if (text.length > OFFER_LENGTH_MAX) throw new NoTranslation('The same filter in CEL is too long to show.');
  return { joint, parts, text };
}

export function negate<Given extends Condition>(condition: Given): Given {
  return { ...condition, ifTrue: condition.ifFalse, ifFalse: condition.ifTrue };
}

/** `order` is negative if the left operand is the smaller one, and 0 if both are equal. */
export function holds(relation: Relation, order: number): boolean {
  if (order === 0) return relation.endsWith('=') && relation !== '!=';
  return relation === '!=' || relation.startsWith(order < 0 ? '<' : '>');
}

export function writeLiteral(value: Literal): string {
  return typeof value === 'string' ? literalText(value) : String(value);
}

export function isAmong(field: string, values: readonly Literal[]): Condition {
  const items = [...new Set(values.map(writeLiteral))];
  const test = items.length === 1 ? `${field} == ${items[0]}` : `${field} in [${items.join(', ')}]`;
  return { ifTrue: test, ifFalse: items.length === 1 ? `${field} != ${items[0]}` : `!(${test})` };
}

/** One value of each type that `<` in CEL may refuse to compare with a number or a string. */
const SAMPLES: readonly (readonly [unknown, readonly string[]])[] = [
  [0, ['int', 'uint', 'double']],
  ['', ['string']],
  [[], ['list']],
  [{}, ['map']],
];

/**
 * jq and SQLite order values of different types, and CEL doesn't. Returns the test for a field that has another type
 * than `literal`, and that `isSelected` accepts. For example, `.a > 1` in jq also selects every string, list and object.
 */
export function hasOtherType(field: string, literal: Literal, isSelected: (sample: unknown) => boolean): Test {
  const types = SAMPLES.flatMap(([one, names]) => (typeof one !== typeof literal && isSelected(one) ? names : []));
  const booleans = [false, true].filter(isSelected);
  if (booleans.length === 2) types.unshift('bool');
  return anyOf(
    booleans.length === 1 ? `${field} == ${booleans[0]}` : 'false',
    types.length > 0 ? isAmong(`type(${field})`, types).ifTrue : 'false',
  );
}

/** Reads a text from left to right. Patterns are sticky, and white space before them is skipped. */
export class Reader {
  private readonly text: string;
  private at = 0;
  private depth = 0;

  constructor(text: string) {
    this.text = text;
  }

  take(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.text.length - this.text.slice(this.at).trimStart().length;
    const found = pattern.exec(this.text);
    if (found !== null) this.at = pattern.lastIndex;
    return found?.[0];
  }

  expect(pattern: RegExp): string {
    const found = this.take(pattern);
    if (found === undefined) throw new NoTranslation();
    return found;
  }

  /** Reads `(`, then whatever `read` reads, then `)`. */
  inBrackets<Read>(read: () => Read): Read {
    this.expect(/\(/y);
    if (++this.depth > BRACKETS_MAX) throw new NoTranslation('It has too many levels of brackets to translate.');
    const inner = read();
    this.depth--;
    this.expect(/\)/y);
    return inner;
  }

  list<Item>(separator: RegExp, read: () => Item): Item[] {
    const items = [read()];
    while (this.take(separator) !== undefined) items.push(read());
    return items;
  }

  /** Reads `null`, `true`, `false` or a number. A number of over 15 digits is left unread, because a double rounds it. */
  constant(): Literal | undefined {
    const word = this.take(/(?:null|true|false)\b|-?(?![\d.]{16})\d+(?:\.\d+)?(?![\w.])/iy)?.toLowerCase();
    if (word === undefined) return undefined;
    return /\d/.test(word) ? Number(word) : word === 'null' ? null : word === 'true';
  }
}
