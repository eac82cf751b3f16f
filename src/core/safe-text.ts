/**
 * Escapes control characters and masks passwords. This is applied at every output: command line output, the log, error
 * responses and metric labels. So a message may quote its input. Valid JSON stays valid.
 */

/** Characters that move the cursor, start a line or reverse text: C0, DEL, C1, line separators and bidi controls. */
const UNSAFE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** A URL may be percent-encoded (request path), have `~1` for `/` (JSON pointer), or `/` for `//` (resolved path). */
const COLON = '(?::|%3[Aa])';
const USER = String.raw`${COLON}(?:/|%2[Ff]|~1){1,2}(?:(?!${COLON})[^\s/"\\[]){0,256}${COLON}(?!PASSWORD@)`;
/** A quote before an operator or a bracket ends a string. A password that ran past it would hide terms of a filter. */
const IN_STRING = String.raw`(?!"[\s&|,)\]}])`;
const NO_PORT = String.raw`(?!\d{1,5}(?![\w!$*+^-])|PORT\b)`;
/** The bounds keep the search linear. A longer password is masked as one that was cut off. */
const PASSWORD = [
  String.raw`(?:${IN_STRING}\S){1,512}(?=@|%40)`,
  String.raw`${NO_PORT}(?:${IN_STRING}[^@\n]){1,64}(?=@)`,
  // Messages truncate long values, maybe before the `@`. A short value is complete, so there the text after the colon
  // is a wrong port and no password.
  String.raw`${NO_PORT}[^\s"'\\]+(?<=\S{32})`,
].join('|');
/** `USER:PASSWORD@HOST:PORT`, without a scheme. */
const BARE = String.raw`\b(\w{1,64}:)[^\s/"\\]{1,128}(?=@[\w.-]{1,255}:\d)`;
const OPTION = String.raw`[?&]\w{0,32}(?:password|secret|token)=(?!(?:PASSWORD|SECRET)\b)`;
/** Iggy's own clients take `iggy+tcp://TOKEN@HOST`. */
const TOKEN = String.raw`(\biggy[\w+]{0,8}://)[\w+/=-]{1,512}(?=@)`;
const SECRETS = new RegExp(String.raw`(${USER})(?:${PASSWORD})|(${OPTION})[^\s&"'\\]+|${BARE}|${TOKEN}`, 'g');

/** Writes unsafe characters as `\u` escapes, except for those in `kept`. */
export function escaped(text: string, kept = ''): string {
  if (text.search(UNSAFE) < 0) return text;
  return text.replace(UNSAFE, (character) => (kept.includes(character) ? character : escapeOf(character)));
}

export function escapeOf(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Puts `***` in place of the password of each URL. */
export function masked(text: string): string {
  return text.replace(SECRETS, '$1$2$3$4***');
}

/** Escapes and masks compact JSON. Each string is masked on its own, so that no match can span two. */
export function safeJson(json: string): string {
  // PERF: most lines have no secret, and one search costs less than one for each string.
  return escaped(json.search(SECRETS) < 0 ? json : json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, masked), '\n');
}

/**
 * Returns a cell of RFC 4180. A text that a spreadsheet would run as a formula gets a `'` before it, unless it
 * `isVerbatim`, as a number must be. Some spreadsheets also split at `;` or a tab, unless it is in quotes.
 */
export function csvCell(text: string, isVerbatim = false): string {
  const guarded = !isVerbatim && /^(\s*[=+@-]|[\t\r\n])/.test(text) ? `'${text}` : text;
  return /[",;\t\r\n]/.test(guarded) ? `"${guarded.replaceAll('"', '""')}"` : guarded;
}
