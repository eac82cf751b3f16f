/**
 * Parses the paths of `iii` filters: a root followed by dot-separated segments, as in `input.items.0`
 * (docs/contract/iii-filter.md §2).
 *
 * `\.` and `\\` are the only escapes. A segment of digits without leading zeros is an index in an array and a key
 * anywhere else. Every other segment after the root is a plain key, even `@` or `$eq`.
 */
import { III_LIMITS, PATH_INDEX_MAX } from '../../../../core/limits/limits.js';
import { type FilterReader, shown, type JsonLocation, textAt } from '../filter-reader.js';
import type { Step } from '../../ir.js';
import { nearestWord } from '../nearest-word.js';
import { ELEMENT, type IiiPath, type IiiRoot, ROOTS } from './tree.js';

/** Parses a key of a filter as a path. `inElement` is true inside `$any`. */
export function readPath(reader: FilterReader, key: JsonLocation, inElement: boolean): IiiPath {
  const text = textAt(reader, key, 'A path');
  const [first, ...rest] = splitPath(reader, key, text);
  const limit = III_LIMITS.path_segments_max;
  const given = rest.length + 1;
  if (given > limit) {
    reader.refuse(key, `A path may have at most ${limit} segments; this one has ${given}.`, { limit, given });
  }
  const roots: readonly IiiRoot[] = inElement ? [ELEMENT] : ROOTS;
  const root = roots.find((known) => known === first);
  if (root === undefined) return refuseRoot(reader, key, first!, inElement);
  return { text, root, steps: rest.map(stepOf) };
}

/** Splits a path into one or more unescaped segments. Refuses empty segments. */
function splitPath(reader: FilterReader, key: JsonLocation, text: string): string[] {
  const segments: string[] = [];
  let segment = '';
  for (let at = 0; at <= text.length; at += 1) {
    const character = text[at];
    if (character === undefined || character === '.') {
      if (segment === '')
        reader.refuseInside(
          key,
          at,
          'A path must not have empty segments. Remove the extra dot, or escape it as `\\.`.',
        );
      segments.push(segment);
      segment = '';
    } else if (character === '\\') {
      at += 1;
      if (text[at] !== '.' && text[at] !== '\\') {
        reader.refuseInside(key, at - 1, 'A backslash in a path must be followed by a dot or another backslash.');
      }
      segment += text[at];
    } else {
      segment += character;
    }
  }
  return segments;
}

/** Returns the range of segment number `wanted` in the text of a path, as UTF-16 indices. */
export function segmentRange(text: string, wanted: number): { readonly start: number; readonly end: number } {
  let segment = 0;
  let start = 0;
  for (let at = 0; at < text.length; at += 1) {
    if (text[at] === '\\') at += 1;
    else if (text[at] === '.') {
      if (segment === wanted) return { start, end: at };
      segment += 1;
      start = at + 1;
    }
  }
  return { start, end: text.length };
}

function stepOf(segment: string): Step {
  const index = /^(?:0|[1-9][0-9]*)$/.test(segment) ? Number(segment) : -1;
  // No array is that long, so a larger number can only be a key.
  return { key: segment, index: index > PATH_INDEX_MAX ? -1 : index };
}

function refuseRoot(reader: FilterReader, key: JsonLocation, root: string, inElement: boolean): never {
  if (inElement) {
    return reader.refuse(key, `Inside \`$any\` a path must start with \`@\` (the element), not \`${shown(root)}\`.`);
  }
  if (root === ELEMENT) {
    return reader.refuse(key, `\`@\` is only allowed inside \`$any\`. Start the path with one of ${ROOTS.join(', ')}.`);
  }
  const nearest = nearestWord(root, ROOTS);
  const meant = nearest === undefined ? '' : ` Did you mean \`${nearest}\`?`;
  return reader.refuse(key, `A path must start with one of ${ROOTS.join(', ')}, not \`${shown(root)}\`.${meant}`);
}
