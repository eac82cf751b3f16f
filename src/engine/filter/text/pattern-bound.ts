/**
 * Bounds the text that a `regex` is matched against (docs/contract/laser-filter.md §3 "Text matches"). The bound
 * depends only on the pattern, so every evaluator agrees on it.
 */
import { REGEX_SUBJECT_BYTES_FLOOR, REGEX_WORK_MAX } from '../../../core/limits/limits.js';
import { UNCHARGED_STEPS_MAX } from '../../../core/limits/regex-limits.js';
import { forEachLeaf, type Predicate, type TextLeaf } from '../ir.js';
import { regexSteps } from './pattern-size.js';
import { forEachTerm } from '../term.js';
import { QUICK_STEPS_MAX } from '../work-budget.js';

/** Returns the longest text, in UTF-8 bytes, that a validated pattern may be run on. */
export function subjectBytesMaxOf(pattern: string): number {
  const bytes = Math.floor(REGEX_WORK_MAX / regexSteps(pattern));
  return bytes > REGEX_SUBJECT_BYTES_FLOOR ? bytes : REGEX_SUBJECT_BYTES_FLOOR;
}

/** Returns the longest text that every regex of a filter may be run on, or `REGEX_SUBJECT_BYTES_FLOOR` without any. */
export function commonSubjectBytesMax(root: Predicate): number {
  const bounds = regexesOf(root).map(({ pattern }) => subjectBytesMaxOf(pattern));
  return bounds.length === 0 ? REGEX_SUBJECT_BYTES_FLOOR : Math.min(...bounds);
}

/** Returns the longest text on which a validated pattern can't fault, if the filter's other conditions are quick too. */
export function quickSubjectBytesOf(pattern: string): number {
  return Math.floor(QUICK_STEPS_MAX / regexSteps(pattern)) - 1;
}

/** Returns the longest text that all regexes of a filter can read once each without a fault. */
export function faultlessSubjectBytes(root: Predicate): number {
  const steps = regexesOf(root).reduce((sum, { pattern }) => sum + regexSteps(pattern), 0);
  return Math.min(REGEX_SUBJECT_BYTES_FLOOR, Math.floor(UNCHARGED_STEPS_MAX / steps) - 1);
}

type Regex = Pick<TextLeaf, 'pattern' | 'caseInsensitive'>;

/** Lists the regexes of a filter, including those inside expressions. */
export function regexesOf(root: Predicate): readonly Regex[] {
  const regexes: Regex[] = [];
  forEachLeaf(root, (leaf) => {
    if (leaf.node === 'text' && leaf.kind === 'regex') regexes.push(leaf);
    if (leaf.node !== 'expression') return;
    forEachTerm(leaf.term, (term) => {
      if (term.term === 'matches') regexes.push({ pattern: term.pattern, caseInsensitive: false });
    });
  });
  return regexes;
}
