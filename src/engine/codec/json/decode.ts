/**
 * The reference JSON decoder: simple and slow. It turns a whole payload into a `Value`, or returns why it can't
 * (docs/contract/codecs.md).
 *
 * It is meant to be read next to the contract. Tests compare the fast decoders with it, so it shares no code with them.
 * It checks the size first, then the depth by counting brackets in all bytes. Any other error is `malformed`.
 *
 * Invariants: the depth check runs before parsing and bounds recursion. Faults are returned, never thrown.
 */
import { isUtf8 } from 'node:buffer';
import type { Cause, Diagnosis } from '../../../core/record/diagnosis.js';
import { MALFORMED, TOO_DEEP, TOO_LARGE } from '../../../core/record/verdict.js';
import { HeapBudget } from '../heap-budget.js';
import type { Decoded, Value } from '../value.js';
import type { DecoderLimits } from '../walker.js';

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });
/** Made once, because a stack trace takes longer than decoding a short payload. */
const NOT_JSON = new SyntaxError('not JSON');
const CUT_OFF = 'the JSON is cut off';

interface Mistake {
  readonly what: string;
  readonly cause?: Cause;
  /** Matches the rest of a text that has this mistake because it ends inside a word, a number or an escape. */
  readonly unfinished?: RegExp | undefined;
}

const HALF_A_PAIR: Mistake = {
  what: 'half of a surrogate pair, as when text is cut inside an emoji',
  cause: 'lax_value',
};
const RAW_CONTROL: Mistake = { what: 'a control character in a string must be escaped', cause: 'lax_syntax' };
const UNKNOWN_ESCAPE: Mistake = { what: 'unknown escape; a backslash is written twice', cause: 'lax_syntax' };
const NO_VALUE: Mistake = { what: 'expected a value', unfinished: /^(t|tr|tru|f|fa|fal|fals|n|nu|nul|-)$/ };
const NO_HEX: Mistake = { what: 'expected four hex digits', unfinished: /^[\da-fA-F]{1,3}$/ };
const UNFINISHED_NUMBER = /^(\.|[eE][+-]?)$/;

/** Decodes the payload. Reasons: `too_large`, `too_deep`, `malformed`, looked at in this order. */
export function decodeJson(payload: Uint8Array, limits: DecoderLimits): Decoded {
  if (payload.length > limits.maxPayloadBytes) return { ok: false, reason: TOO_LARGE };
  if (bracketDepth(payload) > limits.maxDepth) return { ok: false, reason: TOO_DEEP };
  const text = utf8.decode(payload);
  if (!isUtf8(payload)) return { ok: false, reason: MALFORMED, ...encodingMistake(payload, text) };
  const parser = new Parser(text, limits);
  try {
    return { ok: true, value: parser.parse() };
  } catch (thrown) {
    if (thrown === NOT_JSON) return { ok: false, reason: MALFORMED, ...parser.mistake };
    throw thrown;
  }
}

/**
 * The deepest count of open brackets outside strings. It never falls below 0, heeds no syntax, and an unterminated
 * string hides the rest.
 */
function bracketDepth(payload: Uint8Array): number {
  let depth = 0;
  let deepest = 0;
  let inString = false;
  for (let i = 0; i < payload.length; i++) {
    const character = String.fromCharCode(payload[i]!);
    if (inString) {
      if (character === '\\') i++;
      else if (character === '"') inString = false;
    } else if (character === '"') {
      inString = true;
    } else if (character === '[' || character === '{') {
      depth++;
      deepest = Math.max(deepest, depth);
    } else if (character === ']' || character === '}') {
      depth = Math.max(depth - 1, 0);
    }
  }
  return deepest;
}

const NUMBER = /-?(?:0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?/y;
const NON_FINITE = /NaN|-?Infinity/y;
const INTEGER_MIN = -(2n ** 63n);
const INTEGER_MAX = 2n ** 64n - 1n;
/** −2^63 and 2^64−1 have 20 characters, so a longer literal can't be an integer in range. */
const INTEGER_CHARACTERS_MAX = 20;

const ESCAPES: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '/': '/',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
};

/** RFC 8259 by recursive descent; throws NOT_JSON. */
class Parser {
  /** What was wrong and where, once NOT_JSON is thrown. */
  mistake: Diagnosis | undefined;
  readonly #text: string;
  readonly #isLenientJson: boolean;
  readonly #allowsNonFinite: boolean;
  readonly #heap = new HeapBudget();
  #at = 0;

  constructor(text: string, { isLenientJson = false, allowsNonFinite = isLenientJson }: DecoderLimits) {
    this.#text = text;
    this.#isLenientJson = isLenientJson;
    this.#allowsNonFinite = allowsNonFinite;
  }

  parse(): Value {
    if (this.#isLenientJson) this.#take('\uFEFF');
    const value = this.#element();
    if (this.#at !== this.#text.length) this.#fail({ what: 'expected nothing after the value' });
    return value;
  }

  #element(): Value {
    this.#skipWhitespace();
    const value = this.#value();
    this.#skipWhitespace();
    return value;
  }

  #value(): Value {
    this.#heap.addValues();
    switch (this.#text[this.#at]) {
      case '{':
        return this.#object();
      case '[':
        return this.#array();
      case '"':
        return this.#string();
      case 't':
        return this.#word('true', true);
      case 'f':
        return this.#word('false', false);
      case 'n':
        return this.#word('null', null);
      default:
        return this.#number();
    }
  }

  #object(): Value {
    this.#heap.addContainers();
    const members = new Map<string, Value>();
    this.#expect('{');
    this.#skipWhitespace();
    if (this.#take('}')) return members;
    do {
      this.#skipWhitespace();
      const key = this.#string();
      this.#skipWhitespace();
      this.#expect(':');
      this.#heap.addValues();
      members.set(key, this.#element());
    } while (this.#take(','));
    this.#expect('}', ', or }', UNFINISHED_NUMBER);
    return members;
  }

  #array(): Value {
    this.#heap.addContainers();
    const items: Value[] = [];
    this.#expect('[');
    this.#skipWhitespace();
    if (this.#take(']')) return items;
    do items.push(this.#element());
    while (this.#take(','));
    this.#expect(']', ', or ]', UNFINISHED_NUMBER);
    return items;
  }

  #string(): string {
    this.#expect('"', 'a key');
    let text = '';
    let from = this.#at;
    while (!this.#take('"')) {
      const character = this.#next();
      if (character < ' ') this.#fail(RAW_CONTROL, this.#at - 1);
      if (character !== '\\') continue;
      // V8 keeps both parts of a concatenated string, so each escape takes memory.
      this.#heap.addValues(2);
      text += this.#text.slice(from, this.#at - 1) + this.#escape();
      from = this.#at;
    }
    return text + this.#text.slice(from, this.#at - 1);
  }

  #escape(): string {
    const start = this.#at - 1;
    const letter = this.#next();
    if (letter !== 'u') {
      const meant = ESCAPES[letter];
      if (meant === undefined) return this.#fail(UNKNOWN_ESCAPE, start);
      return meant;
    }
    const unit = this.#fourHex();
    if (unit < 0xd800 || unit > 0xdfff) return String.fromCharCode(unit);
    const end = this.#at;
    const low = unit < 0xdc00 && this.#take('\\') && this.#take('u') ? this.#fourHex() : 0;
    if (low >= 0xdc00 && low <= 0xdfff) return String.fromCharCode(unit, low);
    this.#at = end;
    return this.#isLenientJson ? '\uFFFD' : this.#fail(HALF_A_PAIR, start);
  }

  #fourHex(): number {
    const digits = this.#text.slice(this.#at, this.#at + 4);
    if (!/^[0-9a-fA-F]{4}$/.test(digits)) this.#fail(NO_HEX);
    this.#at += 4;
    return Number.parseInt(digits, 16);
  }

  #number(): Value {
    NUMBER.lastIndex = this.#at;
    const match = NUMBER.exec(this.#text);
    if (match === null) return this.#nonFinite();
    this.#at = NUMBER.lastIndex;
    const [literal, fraction, exponent] = match;
    const isWhole = fraction === undefined && exponent === undefined && literal !== '-0';
    if (isWhole && literal.length <= INTEGER_CHARACTERS_MAX) {
      const integer = BigInt(literal);
      if (integer >= INTEGER_MIN && integer <= INTEGER_MAX) return integer;
    }
    const double = Number(literal);
    if (!Number.isFinite(double)) this.#fail({ what: 'the number is too large for a double' }, match.index);
    return double;
  }

  #nonFinite(): number {
    NON_FINITE.lastIndex = this.#at;
    const match = this.#allowsNonFinite ? NON_FINITE.exec(this.#text) : null;
    if (match === null) return this.#fail(NO_VALUE);
    this.#at = NON_FINITE.lastIndex;
    return Number(match[0]);
  }

  #word<T extends boolean | null>(word: string, value: T): T {
    if (!this.#text.startsWith(word, this.#at)) this.#fail(NO_VALUE);
    this.#at += word.length;
    return value;
  }

  #skipWhitespace(): void {
    while (this.#take(' ') || this.#take('\t') || this.#take('\n') || this.#take('\r'));
  }

  #take(character: string): boolean {
    if (this.#text[this.#at] !== character) return false;
    this.#at++;
    return true;
  }

  #expect(character: string, wanted = character, unfinished?: RegExp): void {
    if (!this.#take(character)) this.#fail({ what: `expected ${wanted}`, unfinished });
  }

  #fail(mistake: Mistake, at = this.#at): never {
    this.mistake = mistakeAt(this.#text, at, mistake);
    throw NOT_JSON;
  }

  /** The next UTF-16 unit. */
  #next(): string {
    const character = this.#text[this.#at++];
    if (character === undefined) return this.#fail({ what: 'expected a closing quote' });
    return character;
  }
}

/** What people and lax encoders write in place of JSON, by the text at which the parser stopped. */
const LOOK_ALIKES: readonly (readonly [RegExp, string, Cause?])[] = [
  [/^\uFEFF/, 'found a byte order mark'],
  [/^\0+$/, 'found zero bytes'],
  [/^(NaN|-?Infinity)\b/, 'JSON has no NaN or Infinity', 'lax_value'],
  [/^(True|False|None)\b/, 'JSON writes true, false and null', 'lax_syntax'],
  [/^'/, 'JSON needs double quotes', 'lax_syntax'],
  [/^\/[/*]/, 'JSON has no comments', 'lax_syntax'],
];

/** The start of an object or a list. Plain text seldom has one, and then fails long before its end. */
const OPENS_JSON = /^\s*[{[]/;

/** Describes a mistake at the UTF-16 index `at`. It runs only after the parser has failed, and quotes no data. */
function mistakeAt(text: string, at: number, { what, cause, unfinished }: Mistake): Diagnosis {
  const rest = text.slice(at);
  const detail = `byte ${Buffer.byteLength(text.slice(0, at)) + 1}: ${what}`;
  const isAtEnd = rest === '' || unfinished?.test(rest) === true;
  if (isAtEnd && OPENS_JSON.test(text)) return { detail: `${detail}, but ${CUT_OFF}`, cause: 'cut_off' };
  if (rest === '') return { detail: `${detail}, but the payload ends`, cause };
  const [, found, habit] = LOOK_ALIKES.find(([start]) => start.test(rest)) ?? [];
  return found === undefined ? { detail, cause } : { detail: `${detail}, but ${found}`, cause: habit };
}

/** Describes a payload that isn't UTF-8. `text` is the payload with U+FFFD for the invalid bytes. */
function encodingMistake(payload: Uint8Array, text: string): Diagnosis {
  if (payload[0] === 0x1f && payload[1] === 0x8b)
    return { detail: 'byte 1: the payload is compressed with gzip', cause: 'compressed' };
  const repaired = Buffer.from(text);
  let at = 0;
  while (payload[at] === repaired[at]) at += 1;
  // A broken character may begin with the same bytes as U+FFFD.
  while ((repaired[at]! & 0xc0) === 0x80) at -= 1;
  // The decoder puts a single U+FFFD in place of a character that lacks its last bytes.
  const endsInCharacter = at === repaired.length - 3 && payload[at]! >= 0xc2 && payload[at]! <= 0xf4;
  const detail = `byte ${at + 1}: invalid UTF-8`;
  return endsInCharacter && OPENS_JSON.test(text)
    ? { detail: `${detail}, because ${CUT_OFF}`, cause: 'cut_off' }
    : { detail };
}
