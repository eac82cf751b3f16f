/** The numbers, letters and patterns that mean the same in CEL and the other languages. Only those are converted. */
import type { TextKind } from '../../ir.js';

/** From this magnitude on, two integers can round to one double. */
export const ROUNDED_FROM = 2 ** 53;

export const OPPOSITE_ORDER = { lt: 'gte', lte: 'gt', gt: 'lte', gte: 'lt' } as const;

const ESCAPE = String.raw`\\[\\^$.|?*+()[\]{}\-/nrt]`;
const CLASS_ITEM = String.raw`(?:[^\\[\]&~^-]|${ESCAPE})`;
const CLASS = String.raw`\[\^?(?:${CLASS_ITEM}(?:-${CLASS_ITEM})?)+-?\]`;
const COUNT = String.raw`(?:0|[1-9]\d*)`;
const COMMON_TOKEN = new RegExp(
  String.raw`${ESCAPE}|${CLASS}|\{${COUNT}(?:,${COUNT}?)?\}|\(\?:|\((?!\?)|[^\\[{(]`,
  'guy',
);

export const OTHER_PATTERNS =
  'Classes and flags differ: `\\d`, `\\w`, `\\s` and `\\b` are ASCII in CEL and Unicode in `laser`. ' +
  'Use plain classes such as `[0-9]`.';

/** True if the pattern uses only syntax that means the same in RE2 and in Rust's engine. */
export function isCommonRegex(pattern: string): boolean {
  return pattern.replaceAll(COMMON_TOKEN, '') === '';
}

export function globAsRegex(glob: string): string {
  const body = glob.replaceAll(/\\?([\s\S])/gu, (token, character: string) => {
    if (token === '*') return '.*';
    return token === '?' ? '.' : character.replace(/[\\^$.|?*+()[\]{}]/, '\\$&');
  });
  return `(?s)^${body}$`;
}

/**
 * True if the pattern matches the same texts whether all their letters are lowercased or only ASCII ones. Two other
 * letters become ASCII: the Kelvin sign gives `k`, and `İ` gives `i` followed by a combining dot.
 */
export function isLoweredAlike(kind: Exclude<TextKind, 'regex'>, pattern: string): boolean {
  if (/[\P{ASCII}A-Zk]/u.test(pattern)) return false;
  if (kind === 'glob') return !/\?|i\*/.test(pattern);
  return kind === 'equals' || kind === 'suffix' || !pattern.endsWith('i');
}
