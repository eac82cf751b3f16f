/** Parses and matches grant patterns such as `shop/orders*`. Workers use them to check the targets of symlinks. */
import { unlessThrown } from '../unless-thrown.js';

/** One half of a pattern, split at its wildcards. For example, `a*b` is `['a', 'b']`. */
type Parts = readonly string[];

/** `HEAD/TAIL` of a stream and topic, a store and path, or a broker and topic. */
export interface GrantPattern {
  readonly head: Parts;
  readonly tail: Parts;
}

/**
 * Parses `HEAD/TAIL`, split at the first `/`. Returns `undefined` if the text is invalid. In each half, `*` matches
 * zero or more characters, including `/`. Special characters are written as `%XX`.
 */
export function readPattern(text: string): GrantPattern | undefined {
  const at = text.indexOf('/');
  if (at <= 0 || at === text.length - 1) return undefined;
  const halves = [text.slice(0, at), text.slice(at + 1)];
  const [head, tail] = halves.map((half) => unlessThrown(() => half.split('*').map(decodeURIComponent)));
  return head && tail && { head, tail };
}

/** The opposite of {@link readPattern}. */
export function patternText({ head, tail }: GrantPattern): string {
  return `${partsText(head)}/${partsText(tail).replaceAll('%2F', '/')}`;
}

export function partsText(parts: Parts): string {
  return parts.map(escapedName).join('*');
}

/** True for `*`. */
export function matchesAll(parts: Parts): boolean {
  return parts.every((part) => part === '');
}

/** Writes the characters that have a meaning in a grant as `%XX`. */
export function escapedName(name: string): string {
  return name.replaceAll(/[%/*,\s]/g, (one) => (one === '*' ? '%2A' : encodeURIComponent(one)));
}

/** True if one of the patterns matches `head` and `tail`. Each pattern takes time linear in the text. */
export function isGranted(patterns: readonly GrantPattern[], head: string, tail: string): boolean {
  return patterns.some((pattern) => matchesParts(pattern.head, head) && matchesParts(pattern.tail, tail));
}

/** True if `text` has these parts in their order, with any text between them. It never backtracks. */
export function matchesParts(parts: Parts, text: string): boolean {
  const first = parts[0]!;
  if (parts.length === 1) return text === first;
  const last = parts.at(-1)!;
  if (!text.startsWith(first) || !text.endsWith(last) || text.length < first.length + last.length) return false;
  let at = first.length;
  for (const part of parts.slice(1, -1)) {
    const found = text.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return at <= text.length - last.length;
}

/** True if one of the patterns matches `head`, with whatever tail. */
export function isHeadGranted(patterns: readonly GrantPattern[], head: string): boolean {
  return patterns.some((pattern) => matchesParts(pattern.head, head));
}
