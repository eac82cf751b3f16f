/**
 * The texts that `search("…")` looks for (docs/contract/expressions.md). Both evaluators use it.
 *
 * Case is folded one code point at a time, so every case-sensitive match is also a case-insensitive one. Lowercasing
 * whole strings would break that: `Σ` becomes `ς` at the end of a word, and `σ` inside one.
 *
 * The *subject*, which is searched, may be any bytes. Time is linear, and nothing is allocated unless a buffer grows.
 */
import { TERM_MEMORY_BYTES_KEPT } from '../../../core/limits/expression-limits.js';
import { uuidBytes } from '../../../core/record/uuid.js';
import { utf8Length, writeUtf8 } from '../../../core/utf8.js';
import { LiteralSet } from './literal-set.js';
import { LiteralSearch, LOWER_ASCII, SAME_BYTES } from './text-search.js';

type Search = LiteralSearch | LiteralSet;

interface Sought {
  /** At least one, and none is empty. A subject needs only one of them. */
  readonly texts: readonly string[];
  readonly ignoresCase: boolean;
}

const PREPARED = new WeakMap<Sought, SoughtText>();

export class SoughtText {
  /** False if no text can occur in a formatted number, time or duration, so such values needn't be formatted. */
  readonly mayBeInNumber: boolean;
  /** A number needs this many digits in a row to contain a text. 0 if a text may include a point or a sign. */
  readonly digitsMin: number;
  /** If there is one text, and it is an integer of up to 15 digits without a leading zero: its value. Otherwise 0. */
  readonly integer: number;
  readonly #ignoresCase: boolean;
  readonly #search: Search;
  /** No shorter subject can contain a text. Most values are short, so this check skips most searches. */
  readonly #bytesMin: number;
  /** For the texts that are whole UUIDs: a search for their 16 bytes, and one for their lower-case spelling. */
  readonly #uuidBytes: Search | undefined;
  readonly #loweredUuids: Search | undefined;

  /** Cached per input, because preparing a long list of texts takes a tenth of a second. */
  static of(input: Sought): SoughtText {
    if (!PREPARED.has(input)) PREPARED.set(input, new SoughtText(input));
    return PREPARED.get(input)!;
  }

  private constructor({ texts, ignoresCase }: Sought) {
    const literals = texts.map((text) => (ignoresCase ? withoutCase(text) : Buffer.from(text)));
    const lengths = texts.map((text) => (ignoresCase ? Array.from(text).length : Buffer.byteLength(text)));
    this.#ignoresCase = ignoresCase;
    this.#bytesMin = lengths.reduce((least, length) => Math.min(least, length));
    this.#search = searchOf(literals, ignoresCase ? LOWER_ASCII : SAME_BYTES)!;
    const numeric = literals.map(String).filter((literal) => /^[-+.:\det]*[sz]?$/i.test(literal));
    const isInWord = this.isIn(Buffer.from('NaN -Infinity'));
    this.mayBeInNumber = numeric.length > 0 || isInWord;
    this.digitsMin = numeric.reduce(
      (least, one) => Math.min(least, /^\d+$/.test(one) ? one.length : 0),
      isInWord ? 0 : Infinity,
    );
    this.integer = texts.length === 1 && /^[1-9]\d{0,14}$/.test(texts[0]!) ? Number(texts[0]) : 0;
    this.#uuidBytes = searchOf(texts.flatMap((text) => uuidBytes(text) ?? []));
    this.#loweredUuids = searchOf(texts.filter((text) => /[A-F]/.test(text) && uuidBytes(text)).map(withoutCase));
  }

  /** Searches binary data. A text that is a UUID is also found in its 16-byte form. */
  isInBytes(bytes: Uint8Array, start: number = 0, end: number = bytes.length): boolean {
    return this.isIn(bytes, start, end) || this.#uuidBytes?.test(bytes, start, end) === true;
  }

  /** Searches a binary UUID that was formatted in lower case. A text that is a whole UUID matches in either case. */
  isInUuid(bytes: Uint8Array, start: number = 0, end: number = bytes.length): boolean {
    return this.isIn(bytes, start, end) || this.#loweredUuids?.test(bytes, start, end) === true;
  }

  isIn(bytes: Uint8Array, start: number = 0, end: number = bytes.length): boolean {
    if (end - start < this.#bytesMin) return false;
    let at = this.#ignoresCase ? start : end;
    while (at < end && bytes[at]! < 0x80) at += 1;
    if (at === end) return this.#search.test(bytes, start, end);
    const length = fold(bytes, start, end);
    return this.#search.test(folded, 0, length);
  }
}

function searchOf(literals: readonly Uint8Array[], table: Uint8Array = SAME_BYTES): Search | undefined {
  return literals.length > 1 ? new LiteralSet(literals, table) : literals[0] && new LiteralSearch(literals[0], table);
}

function withoutCase(text: string): Buffer {
  const given = Buffer.from(text);
  const length = fold(given, 0, given.length);
  return Buffer.from(folded.subarray(0, length));
}

let folded = new Uint8Array(0);

/** Writes the case-folded text to `folded`, and returns its length. A byte that isn't UTF-8 becomes 0xff. */
function fold(bytes: Uint8Array, start: number, end: number): number {
  // A letter of two bytes may fold to one of three.
  const needed = 2 * (end - start);
  if (needed > folded.length || folded.length > Math.max(4 * needed, TERM_MEMORY_BYTES_KEPT))
    folded = new Uint8Array(2 * needed);
  let to = 0;
  for (let at = start; at < end;) {
    const first = bytes[at]!;
    const length = first < 0x80 ? 1 : utf8Length(bytes, at, end);
    let point = first & (0x7f >> length);
    for (let more = 1; more < length; more++) point = (point << 6) | (bytes[at + more]! & 0x3f);
    if (length > 1) to = writeUtf8(point < FOLDS.length ? (FOLDS[point] ||= foldOf(point)) : point, folded, to);
    else folded[to++] = length < 0 ? 0xff : LOWER_ASCII[first]!;
    at += Math.abs(length);
  }
  return to;
}

/** Caches the folded form of each code point; 0 if not yet computed. Code points from U+20000 on have no case. */
const FOLDS = new Int32Array(0x2_0000);

/** Folds via upper case, so that `ς` and `σ` are equal. A letter never becomes two, so `ß` differs from `ss`. */
function foldOf(point: number): number {
  const letter = String.fromCodePoint(point);
  const upper = letter.toUpperCase();
  return (upper.length === letter.length ? upper : letter).toLowerCase().codePointAt(0)!;
}
