/**
 * Writes the canonical text of a `net` filter, from which its digest is computed (docs/contract/net-filter.md §1).
 *
 * The text is compact, `path` comes before `value`, keys inside a value are sorted, and ignored members are dropped.
 * Numbers and strings are written as in `laser`. Nothing is simplified: an equality written without `$eq` stays
 * without it. The filter builder also uses this file in browsers.
 */
import { doubleText, quoted } from '../laser/canonical.js';
import type { Literal } from '../../ir.js';

/** Just enough of a filter to write its text. Both the parser and the builder produce it. */
export type WrittenNet =
  | { readonly node: 'and' | 'or'; readonly children: readonly WrittenNet[] }
  | { readonly node: 'not'; readonly child: WrittenNet }
  | { readonly node: 'eq'; readonly isWrapped: boolean; readonly path: string; readonly value: Literal };

/** Returns the canonical text. Parsing and writing it again gives the same text, also in strict mode. */
export function netText(filter: WrittenNet): string {
  switch (filter.node) {
    case 'and':
    case 'or':
      return `{"$${filter.node}":[${filter.children.map(netText).join(',')}]}`;
    case 'not':
      return `{"$not":${netText(filter.child)}}`;
    case 'eq': {
      const equality = `{"path":${quoted(filter.path)},"value":${valueText(filter.value)}}`;
      return filter.isWrapped ? `{"$eq":${equality}}` : equality;
    }
  }
}

function valueText(literal: Literal): string {
  switch (literal.kind) {
    case 'null':
      return 'null';
    case 'string':
      return quoted(literal.value);
    case 'double':
      return doubleText(literal.value);
    case 'array':
      return `[${literal.items.map(valueText).join(',')}]`;
    case 'object':
      return `{${[...literal.members].map(([key, value]) => `${quoted(key)}:${valueText(value)}`).join(',')}}`;
    default:
      return String(literal.value);
  }
}
