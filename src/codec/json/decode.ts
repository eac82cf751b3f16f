/**
 * The obvious JSON decoder. It turns a whole payload into a `Value`, or returns why it can't
 * (docs/contract/codecs.md).
 *
 * It is meant to be read next to the contract. Tests compare the walkers with it, so it shares no code with them. It
 * checks the size first, then the depth by counting brackets in all bytes. Any other error is `malformed`.
 *
 * Invariants: the depth check runs before parsing and bounds recursion. Faults are returned, never thrown.
 */
import { isUtf8 } from 'node:buffer';
import { CUT_OFF_WORDS } from '../../core/record/fault-advice.js';
import { MALFORMED, TOO_DEEP, TOO_LARGE } from '../../core/record/verdict.js';
import { HeapBudget } from '../heap-budget.js';
import type { Decoded, Value } from '../value.js';
import type { DecoderLimits } from '../walker.js';

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });
/** Made once, because a stack trace takes longer than decoding a short payload. */
const NOT_JSON = new SyntaxError('not JSON');
const HALF_A_PAIR = 'half of a surrogate pair, as when text is cut inside an emoji';

/** Decodes the payload. Reasons: `too_large`, `too_deep`, `malformed`, looked at in this order. */
export function decodeJson(payload: Uint8Array, limits: DecoderLimits): Decoded {
  if (payload.length > limits.maxPayloadBytes) return { ok: false, reason: TOO_LARGE };
  if (bracketDepth(payload) > limits.maxDepth) return { ok: false, reason: TOO_DEEP };
  const text = utf8.decode(payload);
  if (!isUtf8(payload)) return { ok: false, reason: MALFORMED, detail: encodingMistake(payload, text) };
  const parser = new Parser(text, limits.allowsNonFinite === true);
  try {
    return { ok: true, value: parser.parse() };
  } catch (thrown) {
    if (thrown === NOT_JSON) return { ok: false, reason: MALFORMED, detail: parser.mistake };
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
  mistake = '';
  readonly #text: string;
  readonly #allowsNonFinite: boolean;
  readonly #heap = new HeapBudget();
  #at = 0;

  constructor(text: string, allowsNonFinite: boolean) {
    this.#text = text;
    this.#allowsNonFinite = allowsNonFinite;
  }

  parse(): Value {
    const value = this.#element();
    if (this.#at !== this.#text.length) this.#fail('expected nothing after the value');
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
    this.#expect('}', ', or }');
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
    this.#expect(']', ', or ]');
    return items;
  }

  #string(): string {
    this.#expect('"', 'a key');
    let text = '';
    let from = this.#at;
    while (!this.#take('"')) {
      const character = this.#next();
      if (character < ' ') this.#fail('a control character in a string must be escaped', this.#at - 1);
      if (character !== '\\') continue;
      // A joined string keeps its parts, so each escape takes memory.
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
      if (meant === undefined) return this.#fail('unknown escape; a backslash is written twice', start);
      return meant;
    }
    const unit = this.#fourHex();
    if (unit >= 0xdc00 && unit <= 0xdfff) this.#fail(HALF_A_PAIR, start);
    if (unit < 0xd800 || unit > 0xdbff) return String.fromCharCode(unit);
    if (!this.#take('\\') || !this.#take('u')) this.#fail(HALF_A_PAIR, start);
    const low = this.#fourHex();
    if (low < 0xdc00 || low > 0xdfff) this.#fail(HALF_A_PAIR, start);
    return String.fromCharCode(unit, low);
  }

  #fourHex(): number {
    const digits = this.#text.slice(this.#at, this.#at + 4);
    if (!/^[0-9a-fA-F]{4}$/.test(digits)) this.#fail('expected four hex digits');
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
    if (!Number.isFinite(double)) this.#fail('the number is too large for a double', match.index);
    return double;
  }

  #nonFinite(): number {
    NON_FINITE.lastIndex = this.#at;
    const match = this.#allowsNonFinite ? NON_FINITE.exec(this.#text) : null;
    if (match === null) return this.#fail('expected a value');
    this.#at = NON_FINITE.lastIndex;
    return Number(match[0]);
  }

  #word<T extends boolean | null>(word: string, value: T): T {
    if (!this.#text.startsWith(word, this.#at)) this.#fail('expected a value');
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

  #expect(character: string, wanted = character): void {
    if (!this.#take(character)) this.#fail(`expected ${wanted}`);
  }

  #fail(what: string, at = this.#at): never {
    this.mistake = mistakeAt(this.#text, at, what);
    throw NOT_JSON;
  }

  /** The next UTF-16 unit. */
  #next(): string {
    const character = this.#text[this.#at++];
    if (character === undefined) return this.#fail('expected a closing quote');
    return character;
  }
}

/** What people and lax encoders write in place of JSON, by the text at which the parser stopped. */
const LOOK_ALIKES: readonly (readonly [RegExp, string])[] = [
  [/^\uFEFF/, 'found a byte order mark'],
  [/^(NaN|-?Infinity)\b/, 'JSON has no NaN or Infinity'],
  [/^(True|False|None)\b/, 'JSON writes true, false and null'],
  [/^'/, 'JSON needs double quotes'],
  [/^\/[/*]/, 'JSON has no comments'],
];

/** The start of an object or a list. Plain text seldom has one, and then fails long before its end. */
const OPENS_JSON = /^\s*[{[]/;

/** The last characters of a text that ends inside a word, a number or an escape, by what the parser expected there. */
const UNFINISHED: readonly (readonly [what: RegExp, rest: RegExp])[] = [
  [/^expected a value/, /^(t|tr|tru|f|fa|fal|fals|n|nu|nul|-)$/],
  [/^expected , or/, /^(\.|[eE][+-]?)$/],
  [/^expected four hex/, /^[\da-fA-F]{1,3}$/],
];

/** Describes a mistake at the UTF-16 index `at`. It runs only after the parser has failed, and quotes no data. */
function mistakeAt(text: string, at: number, what: string): string {
  const rest = text.slice(at);
  const isAtEnd = rest === '' || UNFINISHED.some(([expected, start]) => expected.test(what) && start.test(rest));
  const otherwise = rest === '' ? 'the payload ends' : LOOK_ALIKES.find(([start]) => start.test(rest))?.[1];
  const found = isAtEnd && OPENS_JSON.test(text) ? CUT_OFF_WORDS : otherwise;
  return `byte ${Buffer.byteLength(text.slice(0, at)) + 1}: ${what}${found === undefined ? '' : `, but ${found}`}`;
}

/** Describes a payload that isn't UTF-8. `text` is the payload with U+FFFD for the invalid bytes. */
function encodingMistake(payload: Uint8Array, text: string): string {
  if (payload[0] === 0x1f && payload[1] === 0x8b) return 'byte 1: the payload is compressed with gzip';
  const repaired = Buffer.from(text);
  let at = 0;
  while (payload[at] === repaired[at]) at += 1;
  // A broken character may begin with the same bytes as U+FFFD.
  while ((repaired[at]! & 0xc0) === 0x80) at -= 1;
  // The decoder puts a single U+FFFD in place of a character that lacks its last bytes.
  const endsInCharacter = at === repaired.length - 3 && payload[at]! >= 0xc2 && payload[at]! <= 0xf4;
  return `byte ${at + 1}: invalid UTF-8${endsInCharacter && OPENS_JSON.test(text) ? `, because ${CUT_OFF_WORDS}` : ''}`;
}
