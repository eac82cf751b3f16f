/**
 * Extracts from a filter the texts and values that it looks for, so that they can be highlighted. Only the service
 * evaluates filters: a condition that isn't understood here, or that is negated, just highlights nothing.
 */
import type { FilterDefinition } from '../../client/client.js';
import { BOOL, NUMBER, TEXT } from '../cel/literals.js';
import { splitFilter } from '../cel/parts.js';
import { tokensOf } from '../cel/tokens.js';
import { type Condition, HAS_ELEMENT, ONE_OF, readCondition } from '../conditions/condition.js';
import type { JsonType } from '../../core/json/json-levels.js';
import { pathOf, type ValuePath } from './values.js';

/** A range of a text, in UTF-16 units. `to` is exclusive. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

export interface HighlightRule {
  /** The field to highlight in. If undefined, all values are searched. */
  readonly path?: ValuePath;
  /** True if `path` is that of a list, whose elements are looked at. */
  readonly isElement?: boolean;
  /** Returns the ranges to highlight in a value. A string is passed without its quotes and escapes. */
  readonly findIn: (value: string, type: JsonType) => Span[];
}

/** Limits on the conditions used, since a link can hold any filter and each is tried on every visible value. */
const [PARTS_MAX, PART_LENGTH_MAX] = [50, 2048];

const RELATIONS: Readonly<Record<string, (a: number | bigint, b: number | bigint) => boolean>> = {
  '==': (a, b) => (typeof a === typeof b ? a === b : Number(a) === Number(b)),
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
};

/** By the operator's name, what stands before and after the text in a pattern. */
const ANCHORS: Readonly<Record<string, readonly [string, string]>> = {
  contains: ['', ''],
  'starts with': ['^', ''],
  'ends with': ['', '$'],
};

export function extractHighlightRules(definition: FilterDefinition | undefined): HighlightRule[] {
  if (definition?.dialect !== 'cel' || typeof definition.filter !== 'string') return [];
  const simple: string[] = [];
  let texts = [definition.filter];
  for (let at = 0; at < Math.min(texts.length, PARTS_MAX); at += 1) {
    const text = texts[at]!.trim();
    const parts = splitFilter(text)?.parts ?? [];
    if (parts.length === 0) continue;
    if (parts.length > 1) texts = texts.concat(parts);
    else if (text.startsWith('(') && text.endsWith(')')) texts.push(text.slice(1, -1));
    else if (text.length <= PART_LENGTH_MAX) simple.push(text);
  }
  return simple.flatMap((text) => [...ofSearch(text), ...readCondition(text).flatMap(ofCondition)]);
}

function ofSearch(part: string): HighlightRule[] {
  const tokens = tokensOf(part);
  const shape = tokens.map(({ kind, text }) => (kind === 'string' ? '"' : text)).join('');
  if (shape !== 'search(")' && shape !== 'search(",")') return [];
  const [text, flags] = tokens
    .filter(({ kind }) => kind === 'string')
    .map((token) => TEXT.read(token.text.replace(/^'([^"]*)'$/, '"$1"')));
  if (!text) return [];
  const source = literalPattern(text);
  // To `search`, the Turkish forms of i are the same letter.
  const pattern = flags === 'i' ? new RegExp(source.replaceAll(/[iIİı]/g, '[iİı]'), 'giu') : new RegExp(source, 'gu');
  return [{ findIn: (value, type) => (type === 'keyword' ? [] : spansOf(pattern, value)) }];
}

function ofCondition({ path: pathText, operator, kind, values }: Condition): HighlightRule[] {
  const path = pathOf(pathText);
  if (path === undefined || operator === undefined) return [];
  const anchors = ANCHORS[operator.name];
  if (anchors !== undefined) {
    const pattern = new RegExp(anchors.join(literalPattern(values[0]!)), 'gu');
    return [{ path, findIn: (value, type) => (type === 'string' ? spansOf(pattern, value) : []) }];
  }
  const isElement = operator === HAS_ELEMENT;
  const relates = RELATIONS[isElement || operator === ONE_OF ? '==' : (operator.relation ?? '')];
  if (relates === undefined || ![NUMBER, TEXT, BOOL].includes(kind)) return [];
  const holds = (value: string, type: JsonType): boolean =>
    kind === NUMBER
      ? type === 'number' && values.some((one) => relates(numberOf(value), numberOf(one)))
      : type === (kind === TEXT ? 'string' : 'keyword') && values.includes(value);
  return [{ path, isElement, findIn: (value, type) => (holds(value, type) ? [{ from: 0, to: value.length }] : []) }];
}

/** An integer of 64 bits keeps all its digits. */
function numberOf(text: string): number | bigint {
  return /^-?\d{1,20}$/.test(text) ? BigInt(text) : Number(text);
}

function literalPattern(text: string): string {
  return text.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
}

function spansOf(pattern: RegExp, value: string): Span[] {
  return Array.from(value.matchAll(pattern), ({ index, 0: found }) => ({ from: index, to: index + found.length }));
}
