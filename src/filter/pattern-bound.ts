/**
 * Bounds the text that a `regex` is matched against (docs/contract/laser-filter.md §3 "Text matches"). The bound
 * depends only on the pattern, so every evaluator agrees on it.
 */
import { REGEX_SUBJECT_BYTES_FLOOR, REGEX_WORK_MAX } from '../core/limits.js';
import { forEachLeaf, type Predicate } from './ir.js';
import { regexSteps } from './pattern-size.js';
import { forEachTerm } from './term.js';

/** Returns the longest text, in UTF-8 bytes, that a validated pattern reads. */
export function subjectBytesMaxOf(pattern: string): number {
  const bytes = Math.floor(REGEX_WORK_MAX / regexSteps(pattern));
  return bytes > REGEX_SUBJECT_BYTES_FLOOR ? bytes : REGEX_SUBJECT_BYTES_FLOOR;
}

/** Returns the longest text that all regexes of a filter read, or the floor if it has none. */
export function commonSubjectBytesMax(root: Predicate): number {
  const bounds: number[] = [];
  forEachLeaf(root, (leaf) => {
    if (leaf.node === 'text' && leaf.kind === 'regex') bounds.push(subjectBytesMaxOf(leaf.pattern));
    if (leaf.node !== 'expression') return;
    forEachTerm(leaf.term, (term) => {
      if (term.term === 'matches') bounds.push(subjectBytesMaxOf(term.pattern));
    });
  });
  return bounds.length === 0 ? REGEX_SUBJECT_BYTES_FLOOR : Math.min(...bounds);
}
