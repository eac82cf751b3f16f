/**
 * Writes a field, an operator and values as one condition in CEL, and reads such a condition.
 *
 * Invariants:
 * - What is unfinished or invalid is written as `…`, which the service refuses. It can't widen a filter.
 * - A text is read as a condition only if writing that condition gives the same tokens.
 */
import {
  BYTES,
  DECIMAL,
  DURATION,
  hintFor,
  type Kind,
  KINDS,
  longComparison,
  NUMBER,
  TEXT,
  TIME,
  TIME_IN_TEXT,
} from '../cel/literals.js';
import { absenceOf } from '../cel/paths.js';
import { tokensOf } from '../cel/tokens.js';

export interface Operator {
  readonly name: string;
  /** The kinds of value that it takes. Without any, it takes no value. */
  readonly kinds: readonly Kind[];
  readonly write: (field: string, value: string) => string;
  /** For a comparison, its sign. */
  readonly relation?: string;
  /** The paths that it works for, if not all. */
  readonly paths?: RegExp;
}

export interface Condition {
  readonly path: string;
  /** Undefined while none is chosen. */
  readonly operator: Operator | undefined;
  readonly kind: Kind;
  /** As typed. Only "is one of" has several. */
  readonly values: readonly string[];
}

const GAP = '…';
const STRING = String.raw`"(?:[^"\\]|\\.)*"`;
const NAME = String.raw`[A-Za-z_]\w*\b(?!\()`;
const STEP = String.raw`\.${NAME}|\[(?:\d+|${STRING})\]`;
const PATH = String.raw`(?:bigEndian|decoded)\(record\.key\)|\b(?!(?:true|false|null|in)\b)${NAME}(?:${STEP})*`;
const LITERAL = String.raw`(?:timestamp|duration)\(${STRING}\)|b?${STRING}|-?\.?\d[\d.]*(?:[eE][+-]?\d+)?|\b(?:true|false)\b|${GAP}`;
const PIECES = new RegExp(`(${LITERAL})|(${PATH})`, 'g');
const WHOLE_PATH = new RegExp(`^(?:${PATH})$`);

const NUMBERS = [NUMBER, DECIMAL, DURATION];
const TIMES = [TIME, TIME_IN_TEXT];

function comparison(name: string, relation: string, kinds: readonly Kind[]): Operator {
  return { name, kinds, relation, write: (field, value) => `${field} ${relation} ${value}` };
}

function textTest(name: string, method: string): Operator {
  return { name, kinds: [TEXT], write: (field, value) => `${field}.${method}(${value})` };
}

export const TEXT_TESTS = [
  textTest('contains', 'contains'),
  textTest('starts with', 'startsWith'),
  textTest('ends with', 'endsWith'),
];
export const IS_EMPTY: Operator = { name: 'is empty', kinds: [], write: (field) => `${field} == ""` };
export const ONE_OF: Operator = {
  name: 'is one of',
  kinds: [TEXT, NUMBER, DECIMAL],
  write: (field, values) => `${field} in [${values}]`,
};
export const HAS_ELEMENT: Operator = {
  name: 'has the element',
  kinds: KINDS.filter((kind) => kind !== BYTES && kind !== TIME_IN_TEXT),
  write: (field, value) => `${value} in ${field}`,
};

export const OPERATORS: readonly Operator[] = [
  comparison('is', '==', KINDS),
  comparison('is not', '!=', KINDS),
  ONE_OF,
  ...TEXT_TESTS,
  comparison('is less than', '<', NUMBERS),
  comparison('is at most', '<=', NUMBERS),
  comparison('is more than', '>', NUMBERS),
  comparison('is at least', '>=', NUMBERS),
  comparison('is before', '<', TIMES),
  comparison('is at or before', '<=', TIMES),
  comparison('is after', '>', TIMES),
  comparison('is at or after', '>=', TIMES),
  HAS_ELEMENT,
  IS_EMPTY,
  // `has` can't test a list element, and its result is unknown for a field inside a missing element.
  { name: 'exists', kinds: [], write: (field) => `has(${field})`, paths: /^(?!payload$).*(?<!\d\]|\))$/ },
  { name: 'is missing', kinds: [], write: absenceOf, paths: /^(?!payload$|.*\[\d+\]|.*\)$)/ },
  { name: 'is null', kinds: [], write: (field) => `${field} == null` },
  { name: 'is not null', kinds: [], write: (field) => `${field} != null` },
];

export const BLANK: Condition = { path: '', operator: OPERATORS[0], kind: TEXT, values: [''] };

/** `problem` says what the condition still needs. */
export function writeCondition({ path, operator, kind, values }: Condition): { text: string; problem?: string } {
  if (!WHOLE_PATH.test(path)) return { text: `${GAP} == ${GAP}`, problem: 'Choose a field.' };
  if (operator === undefined) return { text: `${path} == ${GAP}`, problem: 'Choose an operator.' };
  if (operator.kinds.length === 0) return { text: operator.write(path, '') };
  const literals = values.map(kind.write);
  const field = kind === TIME_IN_TEXT ? `timestamp(${path})` : path;
  const text = operator.write(field, literals.map((literal) => literal ?? GAP).join(', '));
  if (!literals.includes(undefined)) return { text };
  const long = kind === DECIMAL && operator.relation && longComparison(path, operator.relation, values[0]!);
  return long ? { text: long } : { text, problem: `Give ${hintFor(kind, values[literals.indexOf(undefined)]!)}.` };
}

/** Returns each way to read the text. There are several if its values fit several kinds, and none if it isn't simple. */
export function readCondition(text: string): Condition[] {
  const written = normal(text);
  const pieces = [...written.matchAll(PIECES)];
  const path = pieces.findLast((piece) => piece[2])?.[2] ?? '';
  const literals = pieces.flatMap((piece) => piece[1] ?? []);
  const [, sign, whole, zeros, fraction] = /([+-])(\d+)\)\*1(0+)\D+(\d+)$/.exec(written) ?? [];
  const long = fraction && [`${sign === '+' ? '-' : ''}${whole}.${fraction.padStart(zeros!.length, '0')}`];
  return OPERATORS.flatMap((operator) =>
    (operator.kinds.length === 0 ? [TEXT] : operator.kinds).map((kind): Condition => {
      const values = long || literals.map((literal) => (literal === GAP ? '' : kind.read(literal)));
      return { path, operator, kind, values: operator === ONE_OF && values.length > 0 ? values : [values[0] ?? ''] };
    }),
  )
    .filter((condition) => normal(writeCondition(condition).text) === written)
    .slice(0, path === '' ? 1 : undefined);
}

/** Normalises a text for comparison: only the spaces that tokens need, and simple strings in double quotes. */
function normal(text: string): string {
  return tokensOf(text)
    .map(({ kind, text: token }, at, tokens) => {
      const kinds = [kind, tokens[at - 1]?.kind];
      const isApart = at > 0 && (kinds.includes('other') || !kinds.includes('operator'));
      return (isApart ? ' ' : '') + token.replace(/^'([^'"\\]*)'$/, '"$1"');
    })
    .join('');
}
