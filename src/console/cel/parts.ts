/** Splits a filter at its outermost `&&` or `||`, and joins the parts again. Each part keeps its text. */
import { type EditorToken, tokensOf } from './tokens.js';

interface Parts {
  readonly joiner: '&&' | '||';
  readonly parts: readonly string[];
}

/** The token by which `a ? b : c` is recognised. A `?` may also belong to an optional field, as in `user.?name`. */
const CONDITIONAL = ':';

/** The tokens outside all brackets. Undefined if a bracket has no partner. */
function outerTokens(text: string): EditorToken[] | undefined {
  const outer: EditorToken[] = [];
  let depth = 0;
  for (const token of tokensOf(text)) {
    if (/^[([{]$/.test(token.text)) depth += 1;
    else if (/^[)\]}]$/.test(token.text)) depth -= 1;
    else if (depth === 0) outer.push(token);
    if (depth < 0) return undefined;
  }
  return depth === 0 ? outer : undefined;
}

/** Returns undefined if a bracket or a quote has no partner, because it could then swallow another part. */
export function splitFilter(text: string): Parts | undefined {
  const outer = outerTokens(text);
  if (outer === undefined || tokensOf(text).some(({ isOpen }) => isOpen)) return undefined;
  const has = (mark: string): boolean => outer.some((token) => token.text === mark);
  const joiner = has('||') && !has(CONDITIONAL) ? '||' : '&&';
  const cuts = has(CONDITIONAL) ? [] : outer.filter((token) => token.text === joiner);
  const parts = [0, ...cuts.map(({ to }) => to)].map((from, at) => text.slice(from, cuts[at]?.from).trim());
  // An empty part becomes a placeholder that the service rejects. An empty filter would select every record.
  return { joiner, parts: text.trim() === '' ? [] : parts.map((part) => part || '… == …') };
}

export function joinFilter({ joiner, parts }: Parts): string {
  // Only a part with `? :` needs brackets. Any other part has at most an outer `&&`, which binds tightly enough.
  return parts.length === 1 ? parts[0]! : parts.map((part) => operandOf(part, [CONDITIONAL])).join(` ${joiner} `);
}

/** Writes `a && b || c` as `(a && b) || c`. */
export function withBracketedBranches(text: string): string {
  const split = splitFilter(text);
  if (split?.joiner !== '||') return text;
  return joinFilter({ joiner: '||', parts: split.parts.map((part) => operandOf(part, ['&&'])) });
}

/** Takes away one pair of brackets around the whole text. `(a) && (b)` has no such pair. */
export function withoutBrackets(text: string): string {
  const inner = text.slice(1, -1);
  return text.startsWith('(') && text.endsWith(')') && outerTokens(inner) !== undefined ? inner : text;
}

/** Makes an expression safe to stand beside an operator that binds more tightly than those in `looser`. */
export function operandOf(expression: string, looser: readonly string[] = ['||', CONDITIONAL]): string {
  const ended = expression.trim() + (tokensOf(expression).at(-1)?.kind === 'comment' ? '\n' : '');
  // Don't bracket an unbalanced text: `a) || (b` would become valid, and its `||` would escape a following `&&`.
  return outerTokens(expression)?.some(({ text }) => looser.includes(text)) ? `(${ended})` : ended;
}
