/**
 * Reads JSON one level at a time. Each value is kept as its source text, so numbers keep their digits, members keep
 * their order, a repeated name shows each time, and depth costs no stack.
 *
 * The text must be valid JSON, which the service has checked, or the start of it.
 */

/** A name in an object, or an index in a list. */
export type JsonStep = string | number;

export interface Json {
  readonly kind: 'json';
  readonly text: string;
  /** True if `text` is only the start of the value. */
  readonly isCut: boolean;
}

export type JsonType = 'object' | 'list' | 'string' | 'number' | 'keyword';

export function jsonOf(text: string, isCut: boolean = false): Json {
  return { kind: 'json', text: text.trim(), isCut };
}

export function typeOf({ text }: Json): JsonType {
  const first = text.charAt(0);
  if (first === '{') return 'object';
  if (first === '[') return 'list';
  return first === '"' ? 'string' : /[tfn]/.test(first) ? 'keyword' : 'number';
}

/** Yields the members of an object or the elements of a list. It reads only as far as it is asked to. */
export function* childrenOf(parent: Json): Generator<readonly [JsonStep, Json]> {
  const { text } = parent;
  const type = typeOf(parent);
  if (type !== 'object' && type !== 'list') return;
  for (let at = 1, index = 0; at < text.length; index += 1) {
    let step: JsonStep = index;
    if (type === 'object') {
      const colon = endOf(text, at);
      if (text[colon] !== ':') return;
      step = JSON.parse(text.slice(at, colon)) as string;
      at = colon + 1;
    }
    const end = endOf(text, at);
    const child = jsonOf(text.slice(at, end), end === text.length);
    if (child.text !== '') yield [step, child];
    at = end + 1;
  }
}

/** Of the members with one name, the last counts, as it does in a filter. */
export function childOf(parent: Json, step: JsonStep): Json | undefined {
  let found: Json | undefined;
  for (const [name, child] of childrenOf(parent)) {
    if (name === step) found = child;
    if (found !== undefined && typeof step === 'number') break;
  }
  return found;
}

/** Returns where the name or value at `start` ends: at the `,`, `:` or bracket after it, or at the end of the text. */
function endOf(text: string, start: number): number {
  let depth = 0;
  for (let at = start; at < text.length; at += 1) {
    const char = text[at];
    if (char === '"') at = closingQuote(text, at);
    else if (char === '{' || char === '[') depth += 1;
    else if (char === '}' || char === ']') depth -= 1;
    if (depth < 0 || (depth === 0 && (char === ',' || char === ':'))) return at;
  }
  return text.length;
}

export function closingQuote(text: string, opening: number): number {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let before = at - 1;
    while (text[before] === '\\') before -= 1;
    if ((at - before) % 2 === 1) return at;
  }
  return text.length;
}

/** Splits a short text into strings, numbers, keywords, signs and spaces. Joined, they are the text again. */
export function jsonTokensOf(text: string): string[] {
  return text.match(/"(?:[^"\\]|\\.?)*"?|[\w.+-]+|\s+|./gs) ?? [];
}

/** Deeper levels aren't indented further, so that the text stays in proportion to the value. */
const INDENTS_MAX = 16;

/** Puts each member and element of a short text on a line of its own. */
export function indented(text: string): string {
  const tokens = jsonTokensOf(text).filter((token) => token.trim() !== '');
  let depth = 0;
  const pieces = tokens.map((token, at) => {
    const [isAfterOpening, isClosing] = [/^[[{]$/.test(tokens[at - 1] ?? ''), /^[\]}]$/.test(token)];
    depth += Number(isAfterOpening) - Number(isClosing);
    const startsLine = isAfterOpening !== isClosing || tokens[at - 1] === ',';
    return (startsLine ? `\n${'  '.repeat(Math.min(depth, INDENTS_MAX))}` : '') + (token === ':' ? ': ' : token);
  });
  return pieces.join('');
}
