/**
 * Points at a place in a user's text for a refusal, both as a UTF-8 byte offset and as a caret under the character
 * (docs/contract/scan-protocol.md §3).
 *
 * All indices passed in are UTF-16 indices. A call takes time linear in the text, so use these only for errors.
 */

import { refuse, type ErrorCode, type Problem } from './error-codes.js';

/** What a refusal may carry besides its code and detail. */
export type ProblemExtras = Omit<Problem, 'code' | 'detail'>;

/**
 * Throws `invalid_request` for the character at a UTF-16 index. A parser is handed one of these by its caller, which
 * knows where the parsed text lies in the user's input and translates the index.
 */
export type RefuseAt = (index: number, detail: string, more?: ProblemExtras) => never;

/** The plain {@link RefuseAt}: `position` and caret refer to `text` itself. */
export function refuseIn(text: string, code: ErrorCode = 'invalid_request'): RefuseAt {
  return (index, detail, more) =>
    refuse(code, `${detail}\n${caretLines(text, index)}`, { ...more, position: byteOffset(text, index) });
}

/** Code points shown on either side of the caret, so that a fault in a body of megabytes stays readable. */
const SHOWN_AROUND = 40;

/** UTF-8 byte offset of a UTF-16 index. An index past the end counts as the end. */
export function byteOffset(text: string, index: number): number {
  return Buffer.byteLength(text.slice(0, index), 'utf8');
}

/**
 * Returns two lines: the text around `index`, and a caret under that character. Control characters are shown as spaces,
 * so the caret stays aligned. At the end of the text the caret is one past the last character.
 */
export function caretLines(text: string, index: number): string {
  const before = toPrintableCodePoints(
    text
      .slice(Math.max(0, index - 2 * SHOWN_AROUND), index)
      .split('\n')
      .at(-1) ?? '',
  ).slice(-SHOWN_AROUND);
  const after = toPrintableCodePoints(text.slice(index, index + 2 * SHOWN_AROUND).split('\n')[0] ?? '').slice(
    0,
    SHOWN_AROUND,
  );
  return `${before.join('')}${after.join('')}\n${' '.repeat(before.length)}^`;
}

/** Splits text into code points for display. Control characters and halves of surrogate pairs become spaces. */
function toPrintableCodePoints(text: string): string[] {
  return Array.from(text, (point) => (/[\p{Cc}\p{Cs}\u2028\u2029]/u.test(point) ? ' ' : point));
}
