/** What the log and the audit's own file share when they write its lines. */
import { safeJson } from '../../core/safe-text.js';

/**
 * The characters of audit lines that may wait to be written. All reads that are added up can be due at once, with up to
 * 4 Mi characters of names (`audit.ts`). This is room for a few such rounds, or for 40,000 usual lines.
 */
export const AUDIT_BYTES_MAX = 16 * 1024 * 1024;

const LINE_END = 0x0a;

/** Returns one line of JSON with its newline. Control characters are escaped, and passwords in URLs are masked. */
export function lineText(fields: object): string {
  return `${safeJson(JSON.stringify(fields))}\n`;
}

/** Counts newlines. In what a failed write has left, that is the number of lines that aren't whole. */
export function lineEndsIn(bytes: Uint8Array): number {
  let count = 0;
  for (let at = bytes.indexOf(LINE_END); at >= 0; at = bytes.indexOf(LINE_END, at + 1)) count += 1;
  return count;
}
