/**
 * Warns about single leaves of a `laser` filter: patterns that could be simpler, redundant `in` lists, and digits
 * compared as text. The reasons are listed in `warning-reasons.ts`.
 *
 * Every warning states a fact, but only the user knows whether it is a mistake. The rules are therefore narrow, and a
 * filter that is merely unusual gets no warning.
 */
import { CONTENT_TYPE_KEY, SCHEMA_ID_KEY } from '../../../../core/record/header-value.js';
import { ORDINARY_PAYLOAD_BYTES } from '../../../../core/limits/limits.js';
import type { FilterWarning } from '../compiled-filter.js';
import type { RegexEngine } from '../../text/regex.js';
import { subjectBytesMaxOf } from '../../text/pattern-bound.js';
import { GLOB_BACKSLASH } from '../../text/text-glob.js';
import { compileText, TEXT_YES } from '../../text/text.js';
import { scalarOf } from './lower.js';
import { shown } from '../filter-reader.js';
import type { Comparison, LeafNode, ScalarLiteral, TextMatch } from './tree.js';

/** The reserved header keys. Both have integer values (docs/contract/codecs.md §1). */
export const RESERVED_KEYS: readonly string[] = [CONTENT_TYPE_KEY, SCHEMA_ID_KEY];

/** Calls `warn` with each warning about one leaf. */
export function warnOfLeaf(node: LeafNode, regex: RegexEngine, warn: (warning: FilterWarning) => void): void {
  switch (node.node) {
    case 'pred':
    case 'header':
      warnOfDigits(node, warn);
      warnOfItems(node.comparison, warn);
      return;
    case 'pred_as':
      warnOfItems(node.comparison, warn);
      return;
    case 'text':
    case 'header_text':
      warnOfReservedText(node, warn);
      warnOfPattern(node, regex, warn);
      return;
    default:
  }
}

/** Text is ordered character by character, so `"9"` is above `"10"`. A number never matches a text literal. */
function warnOfDigits(
  node: LeafNode & { readonly node: 'pred' | 'header' },
  warn: (warning: FilterWarning) => void,
): void {
  const { op, value } = node.comparison;
  if (node.node === 'header' && RESERVED_KEYS.includes(node.key)) {
    const text = value.kind === 'list' ? value.items.find(({ kind }) => kind === 'string') : value;
    if (text?.kind === 'string') warnOfReserved(node.key, text.spot.pointer, warn);
    return;
  }
  if (value.kind !== 'string' || !/^[+-]?[0-9]+(?:\.[0-9]+)?$/.test(value.value)) return;
  if (op === 'eq' || op === 'ne' || op === 'in') return;
  const compared =
    op === 'contains' || op === 'prefix'
      ? `\`${op}\` looks for these digits in strings; a number in the record never matches.`
      : `\`${op}\` compares strings letter by letter ("9" is above "10"), and a number in the record never matches.`;
  const instead =
    node.node === 'header'
      ? 'If the header is a number, use an `int`, `long` or `double` literal.'
      : 'Use an `int`, `long` or `double` literal, or `pred_as` with `coerce: number` for numbers stored as strings.';
  warn({ pointer: value.spot.pointer, reason: 'number_against_text', hint: `${compared} ${instead}` });
}

function warnOfReserved(key: string, pointer: string, warn: (warning: FilterWarning) => void): void {
  const example = key === CONTENT_TYPE_KEY ? ' (1 is JSON)' : '';
  warn({
    pointer,
    reason: 'number_against_text',
    hint: `The reserved header \`${key}\` holds an integer${example}, which no string matches; use an \`int\` literal.`,
  });
}

function warnOfReservedText(
  node: LeafNode & { readonly node: 'text' | 'header_text' },
  warn: (warning: FilterWarning) => void,
): void {
  if (node.node === 'header_text' && RESERVED_KEYS.includes(node.key)) {
    warnOfReserved(node.key, node.match.patternSpot.pointer, warn);
  }
}

function warnOfItems({ op, value }: Comparison, warn: (warning: FilterWarning) => void): void {
  if (op !== 'in' || value.kind !== 'list') return;
  if (value.items.length === 1) {
    warn({
      pointer: value.spot.pointer,
      reason: 'in_single_item',
      hint: 'This list has only one item. Use `eq` instead.',
    });
  }
  for (const [index, item] of value.items.entries()) {
    const earlier = value.items.slice(0, index).find((other) => isEqual(item, other));
    if (earlier === undefined) continue;
    warn({
      pointer: item.spot.pointer,
      reason: 'in_repeated_item',
      hint: `This item equals the one at ${earlier.spot.pointer}. Remove it.`,
    });
  }
}

/** Returns true if two literals match the same values, as `1` and `1.0` do. */
function isEqual(a: ScalarLiteral, b: ScalarLiteral): boolean {
  const [left, right] = [scalarOf(a), scalarOf(b)];
  if (left.kind === 'null' || right.kind === 'null') return left.kind === right.kind;
  const isNumber = (kind: string): boolean => kind === 'integer' || kind === 'double';
  if (left.kind !== right.kind && !(isNumber(left.kind) && isNumber(right.kind))) return false;
  // `==` between a bigint and a number is exact; between values of one kind it is `===`.
  return left.value == right.value;
}

/** Returns the sentence that tells the user the longest string that this regex can be run on. */
export function longTextHint(pattern: string): string {
  return `A string longer than ${subjectBytesMaxOf(pattern)} bytes is a \`too_large\` fault.`;
}

function warnOfPattern(
  node: LeafNode & { readonly node: 'text' | 'header_text' },
  regex: RegexEngine,
  warn: (warning: FilterWarning) => void,
): void {
  const { match } = node;
  const { kind, pattern, caseInsensitive } = match;
  const say = (reason: FilterWarning['reason'], hint: string): void =>
    warn({ pointer: match.patternSpot.pointer, reason, hint });
  if (kind === 'regex' && subjectBytesMaxOf(pattern) < ORDINARY_PAYLOAD_BYTES) {
    say(
      'shorter_texts',
      `This regex is large. ${longTextHint(pattern)} Shorten the pattern or lower its repeat counts.`,
    );
  }
  if (matchesAnyText(match)) {
    const instead = node.node === 'text' ? ' To test whether the field exists, use `present`.' : '';
    say('matches_any_text', `Every string matches this ${kind} pattern.${instead}`);
    return;
  }
  if (kind === 'glob') {
    const idle = pattern.match(/\\[\s\S]/gu)?.find((pair) => !'*?\\'.includes(pair.slice(1)));
    if (idle !== undefined) {
      say('glob_idle_backslash', `In a glob, \`${idle}\` matches just \`${idle.slice(1)}\`. ${GLOB_BACKSLASH}`);
    }
    if (!/[*?]/.test(pattern.replaceAll(/\\[\s\S]/g, ''))) {
      say(
        'glob_without_wildcards',
        'This glob has no `*` or `?`, so it only matches the exact text. Use kind `equals`.' +
          (/\\[*?]/.test(pattern) ? ` A wildcard after a backslash is plain text. ${GLOB_BACKSLASH}` : ''),
      );
    }
    if (caseInsensitive && !globMatchesItself(pattern, regex)) {
      say(
        'glob_never_its_own_text',
        'This glob does not match its own text. To ignore case, a glob is lowercased letter by letter but a value ' +
          'as a whole, which differs for a final sigma or a dotted capital I. Write the glob in lower case.',
      );
    }
    return;
  }
  if (kind !== 'regex') return;
  const plain = plainRegex(pattern);
  if (plain !== undefined) {
    const folding = caseInsensitive ? ' (it lowercases the text, while a regex folds single letters)' : '';
    say(
      'regex_literal',
      `This regex is plain text. Use kind \`${plain.kind}\` with ${shownText(plain.text)}${folding}.`,
    );
  } else if (pattern.startsWith('.*')) {
    say('regex_leading_any', 'A regex already matches anywhere in the text. Remove the leading `.*`.');
  }
}

function matchesAnyText({ kind, pattern }: TextMatch): boolean {
  switch (kind) {
    case 'equals':
      return false;
    case 'glob':
      return /^\*+$/.test(pattern);
    case 'regex':
      return /^\^?(?:\.\*\??)?$|^\$$/.test(pattern);
    default:
      return pattern === '';
  }
}

function globMatchesItself(pattern: string, regex: RegexEngine): boolean {
  const text = new TextEncoder().encode(pattern.replaceAll(/\\([\s\S])/g, '$1'));
  return compileText('glob', pattern, true, regex).match(text, 0, text.length) === TEXT_YES;
}

/** If the regex is plain text, returns that text and the equivalent match kind. Otherwise returns undefined. */
function plainRegex(pattern: string): { kind: 'equals' | 'prefix' | 'suffix' | 'contains'; text: string } | undefined {
  // Escaped punctuation is a plain character; an escaped letter or digit is not.
  const parts = /^(\^?)((?:[^\\^$.|?*+()[\]{}]|\\[\\^$.|?*+()[\]{}\-/])+)(\$?)$/u.exec(pattern);
  if (parts === null) return undefined;
  const [, start, body, end] = parts;
  const kind = start === '' ? (end === '' ? 'contains' : 'suffix') : end === '' ? 'prefix' : 'equals';
  return { kind, text: body!.replaceAll(/\\(.)/gsu, '$1') };
}

function shownText(text: string): string {
  return `\`${shown(text)}\``;
}
