/**
 * Splits a CEL text into tokens. It takes any text, also one that is half typed: only the service says what is valid.
 */

export interface EditorToken {
  /** `other` is one character that CEL doesn't have. A `name` may be a function, and a `string` may be bytes. */
  readonly kind: 'comment' | 'string' | 'number' | 'keyword' | 'name' | 'operator' | 'other';
  readonly text: string;
  /** In UTF-16 units. `to` is exclusive. */
  readonly from: number;
  readonly to: number;
  /** True for a string without its closing quote. */
  readonly isOpen: boolean;
}

/** The first that matches wins. Of a string, only its prefix and opening quote are here. */
const STARTS: readonly (readonly [EditorToken['kind'] | 'space', RegExp])[] = [
  ['space', /[ \t\n\f\r]+/y],
  ['comment', /\/\/[^\n\r]*/y],
  ['string', /b?r?("""|'''|"|')/iy],
  ['number', /0x[\da-f]+u?|\d*\.\d+(?:e[+-]?\d+)?|\d+(?:e[+-]?\d+|u)?/iy],
  ['keyword', /(?:true|false|null|in)\b/y],
  ['name', /[A-Za-z_]\w*/y],
  ['operator', /&&|\|\||[=!<>]=|[!<>+\-*/%?:.,()[\]{}]/y],
  ['other', /./suy],
];

/** Leaves out white space. A minus sign is a token of its own. */
export function tokensOf(text: string): EditorToken[] {
  const tokens: EditorToken[] = [];
  for (let from = 0; from < text.length;) {
    for (const [kind, start] of STARTS) {
      start.lastIndex = from;
      const match = start.exec(text);
      if (match === null) continue;
      const end = { to: start.lastIndex, isOpen: false };
      const { to, isOpen } = kind === 'string' ? endOfString(text, end.to, match[1]!, /r/i.test(match[0])) : end;
      if (kind !== 'space') tokens.push({ kind, text: text.slice(from, to), from, to, isOpen });
      from = to;
      break;
    }
  }
  return tokens;
}

function endOfString(text: string, from: number, quote: string, isRaw: boolean): Pick<EditorToken, 'to' | 'isOpen'> {
  for (let at = from; at < text.length; at++) {
    if (text.startsWith(quote, at)) return { to: at + quote.length, isOpen: false };
    if (quote.length === 1 && '\n\r'.includes(text[at]!)) return { to: at, isOpen: true };
    if (text[at] === '\\' && !isRaw) at++;
  }
  return { to: text.length, isOpen: true };
}

/** True if the text has the `…` that the visual editor writes for what is unfinished. The service refuses it. */
export function hasGap(text: string): boolean {
  return text.includes('…') && tokensOf(text).some((token) => token.text === '…');
}

/** Turns a position from the service, which counts UTF-8 bytes, into an index of `text`. */
export function indexOfByte(text: string, position: number): number {
  return new TextEncoder().encodeInto(text, new Uint8Array(position)).read;
}
