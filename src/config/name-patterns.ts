/** The names in `kafka.clients` and `kafka.private_bases`. In both, `*` stands for any text, as in `flink-*`. */
import { matchesParts } from '../core/access/grant-pattern.js';

export function isPattern(key: string): boolean {
  return key.includes('*');
}

/**
 * The entry for a client id, as key and filter. The exact id wins, then the pattern with the most characters besides
 * `*`, then the one that is listed first.
 */
export function clientEntry<Filter>(clients: ReadonlyMap<string, Filter>, id: string): [string, Filter] | undefined {
  const rank = (key: string): number => (isPattern(key) ? key.replaceAll('*', '').length : id.length + 1);
  return [...clients].filter(([key]) => matchesParts(key.split('*'), id)).sort(([a], [b]) => rank(b) - rank(a))[0];
}

export function isListed(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => matchesParts(pattern.split('*'), name));
}
