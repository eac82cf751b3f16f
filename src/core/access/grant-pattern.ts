/** Matches the patterns of grants. Workers need them too, to check where a link in a store leads. */

/** One half of a pattern, split at its wildcards. For example, `a*b` is `['a', 'b']`. */
type Parts = readonly string[];

/** `HEAD/TAIL` of a stream and topic, a store and path, or a broker and topic. */
export interface GrantPattern {
  readonly head: Parts;
  readonly tail: Parts;
}

/** True if one of the patterns matches `head` and `tail`. Each pattern takes time linear in the text. */
export function isGranted(patterns: readonly GrantPattern[], head: string, tail: string): boolean {
  return patterns.some((pattern) => matches(pattern.head, head) && matches(pattern.tail, tail));
}

function matches(parts: Parts, text: string): boolean {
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
