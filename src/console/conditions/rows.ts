/** Splits a filter at its outermost `&&` or `||`, and joins the parts again. Each part keeps its text. */
import { type Token, tokensOf } from '../editor/cel-tokens.js';

export type Joiner = '&&' | '||';

export interface Parts {
  readonly joiner: Joiner;
  readonly parts: readonly string[];
}

/** The tokens outside all brackets. Undefined if a bracket or a quote has no partner. */
function outerTokens(text: string): Token[] | undefined {
  const outer: Token[] = [];
  let depth = 0;
  for (const token of tokensOf(text)) {
    if (/^[([{]$/.test(token.text)) depth += 1;
    else if (/^[)\]}]$/.test(token.text)) depth -= 1;
    else if (depth === 0) outer.push(token);
    if (depth < 0 || token.isOpen) return undefined;
  }
  return depth === 0 ? outer : undefined;
}

/** Returns undefined if a bracket or a quote has no partner, because it could then swallow another part. */
export function splitFilter(text: string): Parts | undefined {
  const outer = outerTokens(text);
  if (outer === undefined) return undefined;
  const has = (mark: string): boolean => outer.some((token) => token.text === mark);
  const joiner = has('||') && !has('?') ? '||' : '&&';
  const cuts = has('?') ? [] : outer.filter((token) => token.text === joiner);
  const parts = [0, ...cuts.map(({ to }) => to)].map((from, at) => text.slice(from, cuts[at]?.from).trim());
  // A gap stands for an empty part. Left alone, that would select every record.
  return { joiner, parts: text.trim() === '' ? [] : parts.map((part) => part || '… == …') };
}

export function joinFilter({ joiner, parts }: Parts): string {
  const enclosed = (part: string): string => {
    const ended = tokensOf(part).at(-1)?.kind === 'comment' ? `${part}\n` : part;
    // A part has an outer `||` only inside `? :`, and an outer `&&` binds tightly enough.
    return outerTokens(part)!.some(({ text }) => text === '?') ? `(${ended})` : ended;
  };
  return parts.length === 1 ? parts[0]! : parts.map(enclosed).join(` ${joiner} `);
}
