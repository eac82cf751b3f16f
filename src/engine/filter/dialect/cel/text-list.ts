/**
 * Reads `search(["a", "b"])` as the whole expression of a search (docs/contract/expressions.md). The list is read as
 * JSON, because CEL's parser would take seconds for it. So the limits on an expression's text don't apply.
 */
import { isWellFormed } from '../../../../core/json/json-node.js';
import { SEARCH_TEXTS_MAX } from '../../../../core/limits/expression-limits.js';
import type { RefuseAt } from '../../../../core/text-place.js';
import { tryParseJson } from '../../../../core/json/is-json.js';
import { type CelNode, refuseOver } from './tree.js';

/** Returns undefined for any other expression. */
export function parseTextList(text: string, refuseAt: RefuseAt): CelNode | undefined {
  const [, list, flag] = /^search\((\[.*\])(, ?"i")?\)$/s.exec(text) ?? [];
  const texts = list === undefined ? undefined : textsIn(list);
  if (texts === undefined) return undefined;
  refuseOver(refuseAt, 0, texts.length, SEARCH_TEXTS_MAX, 'texts to search for');
  const span = { at: 0, start: 0, end: text.length };
  const literal = (value: string): CelNode => ({ kind: 'literal', value, ...span });
  const args: CelNode[] = [{ kind: 'list', items: texts.map(literal), ...span }];
  return { kind: 'call', name: 'search', args: flag === undefined ? args : [...args, literal('i')], ...span };
}

function textsIn(list: string): string[] | undefined {
  const items = tryParseJson(list) as unknown[] | undefined;
  return items?.every((item): item is string => typeof item === 'string' && isWellFormed(item)) ? items : undefined;
}
