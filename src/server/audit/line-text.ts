/** Line formatting and limits that are shared by the service log and `audit.file`. */
import { safeJson } from '../../core/safe-text.js';

/**
 * The most characters of audit lines that may wait to be written. All tallies in `audit.ts` can be due at once, with up
 * to 4 Mi characters of names. This limit holds a few such bursts, or 40,000 typical lines.
 */
export const AUDIT_BYTES_MAX = 16 * 1024 * 1024;

const LINE_END = 0x0a;

/** Returns one line of JSON with its newline. Control characters are escaped, and passwords in URLs are masked. */
export function lineText(fields: object): string {
  return `${safeJson(JSON.stringify(fields))}\n`;
}

/** Counts newlines. For the bytes that a failed write left unwritten, that is the number of incomplete lines. */
export function lineEndsIn(bytes: Uint8Array): number {
  let count = 0;
  for (let at = bytes.indexOf(LINE_END); at >= 0; at = bytes.indexOf(LINE_END, at + 1)) count += 1;
  return count;
}
