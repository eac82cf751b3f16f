/** The names in `kafka.clients` and `kafka.private_bases`. In both, `*` stands for any text, as in `flink-*`. */

export function isPattern(key: string): boolean {
  return key.includes('*');
}

/**
 * The entry for a client id, as key and filter. The exact id wins, then the pattern with the most characters besides
 * `*`, then the one that is listed first.
 */
export function clientEntry<Filter>(clients: ReadonlyMap<string, Filter>, id: string): [string, Filter] | undefined {
  const rank = (key: string): number => (isPattern(key) ? key.replaceAll('*', '').length : id.length + 1);
  return [...clients].filter(([key]) => matches(key, id)).sort(([a], [b]) => rank(b) - rank(a))[0];
}

export function isListed(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => matches(pattern, name));
}

/** Matches each text between two `*` at its first occurrence in `id`, so no backtracking is needed. */
function matches(key: string, id: string): boolean {
  const [first = '', ...pieces] = key.split('*');
  const last = pieces.pop();
  if (last === undefined || !id.startsWith(first)) return key === id;
  let end = first.length;
  for (const piece of pieces) {
    const at = id.indexOf(piece, end);
    if (at < 0) return false;
    end = at + piece.length;
  }
  return id.slice(end).endsWith(last);
}
