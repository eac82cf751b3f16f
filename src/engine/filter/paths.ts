/**
 * Parses and prints payload paths such as `items[0].sku` (docs/contract/laser-filter.md §2).
 *
 * Keys are separated by `.`, and elements are written `[n]`. A backslash escapes `.`, `[`, `]` or a backslash, and
 * nothing else. Digits between dots are a key. Each path has one text form, so `pathText(parsePath(text)) === text` for
 * every accepted text.
 */
import { PATH_BYTES_MAX, PATH_INDEX_MAX, PATH_SEGMENTS_MAX } from '../../core/limits/limits.js';
import type { Path } from '../../core/record/path.js';
import { refuseIn, type RefuseAt } from '../../core/text-place.js';

/**
 * Parses a path. Errors go to `refuseAt`; by default their `position` is relative to `text`.
 *
 * Refused (`invalid_request`): an empty path or key, an unescaped `]` in a key, an unterminated bracket or escape, an
 * escape of anything else, `[]`, `[01]` and other non-numbers, an index over 2^32−1, anything but `.` or `[` after an
 * element; more than 256 bytes or 16 segments (with `limit` and `given`).
 */
export function parsePath(text: string, refuseAt: RefuseAt = refuseIn(text)): Path {
  const bytes = Buffer.byteLength(text);
  if (bytes > PATH_BYTES_MAX) {
    refuseAt(0, `A path may have at most ${PATH_BYTES_MAX} bytes; this one has ${bytes}.`, {
      limit: PATH_BYTES_MAX,
      given: bytes,
    });
  }
  if (text === '') refuseAt(0, 'A path must not be empty. Name a field, such as `order.id`.');
  const path: (string | number)[] = [];
  let at = 0;
  while (at < text.length) {
    if (path.length > 0 && text[at] === '.') at = readKey(text, at + 1, path, refuseAt);
    else if (text[at] === '[') at = readIndex(text, at, path, refuseAt);
    else if (path.length === 0) at = readKey(text, at, path, refuseAt);
    else refuseAt(at, 'Expected `.` or `[` after an index in a path, as in `items[0].sku`.');
  }
  if (path.length > PATH_SEGMENTS_MAX) {
    refuseAt(0, `A path may have at most ${PATH_SEGMENTS_MAX} segments; this one has ${path.length}.`, {
      limit: PATH_SEGMENTS_MAX,
      given: path.length,
    });
  }
  return path;
}

/** Prints a path. The empty path (the whole payload) has no text form and gives an empty string. */
export function pathText(path: Path): string {
  let text = '';
  for (const step of path) {
    if (typeof step === 'number') text += `[${step}]`;
    else text += `${text === '' ? '' : '.'}${step.replaceAll(/[.[\]\\]/g, '\\$&')}`;
  }
  return text;
}

/** Reads a key that starts at `start`; returns where it ends. */
function readKey(text: string, start: number, path: (string | number)[], refuseAt: RefuseAt): number {
  let key = '';
  let at = start;
  for (; at < text.length && text[at] !== '.' && text[at] !== '['; at += 1) {
    if (text[at] === ']') refuseAt(at, 'A `]` in a key of a path has to be escaped as `\\]`.');
    if (text[at] === '\\') {
      at += 1;
      const escaped = text[at];
      if (escaped === undefined)
        return refuseAt(at - 1, 'A path must not end in an unfinished escape. Write `\\\\` for a backslash.');
      if (!'.[]\\'.includes(escaped)) refuseAt(at - 1, 'In a path only `.`, `[`, `]` and `\\` can be escaped.');
    }
    key += text[at];
  }
  if (at === start) refuseAt(start, 'A key in a path must not be empty. Remove the extra dot, or escape it as `\\.`.');
  path.push(key);
  return at;
}

/** Reads an `[n]` that starts at `open`; returns where it ends. */
function readIndex(text: string, open: number, path: (string | number)[], refuseAt: RefuseAt): number {
  const close = text.indexOf(']', open);
  if (close === -1) return refuseAt(open, 'A `[` in a path has to be closed by `]`.');
  const digits = text.slice(open + 1, close);
  if (!/^(?:0|[1-9][0-9]*)$/.test(digits)) {
    refuseAt(open + 1, 'An index in a path must be digits without a sign or leading zeros, as in `items[0]`.');
  }
  const index = Number(digits);
  if (index > PATH_INDEX_MAX) {
    refuseAt(open + 1, `An index in a path must be at most ${PATH_INDEX_MAX}, not ${digits}.`, {
      limit: PATH_INDEX_MAX,
      given: digits,
    });
  }
  path.push(index);
  return close + 1;
}
