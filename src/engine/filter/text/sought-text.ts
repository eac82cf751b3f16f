/**
 * The texts that `search("…")` looks for (docs/contract/expressions.md). Both evaluators use it.
 *
 * Case is ignored one code point at a time, so whatever is found with case is found without it too. Lowercasing whole
 * texts doesn't give that: `Σ` becomes `ς` at the end of a word, and `σ` inside one.
 *
 * A subject may be any bytes. The time is linear in the subject, and nothing is allocated unless a buffer has to grow.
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
  /** False if no number, time or duration contains a text, so that they needn't be printed. */
  readonly mayBeInNumber: boolean;
  /** A printed number has a text only in a run of at least this many digits. It is 0 if a text may span a point or a sign. */
  readonly digitsMin: number;
  /** The only text as a number, if it is one of up to 15 digits without a leading zero. Otherwise 0. */
  readonly integer: number;
  readonly #ignoresCase: boolean;
  readonly #search: Search;
  /** No shorter subject has a text. Most values are short, so this spares most searches. */
  readonly #bytesMin: number;
  /** For the texts that are whole UUIDs: their 16 bytes, and their lower case if they are written in another. */
  readonly #uuidBytes: Search | undefined;
  readonly #loweredUuids: Search | undefined;

  /** Prepares each input once, because a long list takes a tenth of a second. */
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

  /** For a subject that needn't be a text, and may hold a UUID in 16 bytes. */
  isInBytes(bytes: Uint8Array, start: number = 0, end: number = bytes.length): boolean {
    return this.isIn(bytes, start, end) || this.#uuidBytes?.test(bytes, start, end) === true;
  }

  /** For the text that 16 bytes are printed as. The bytes have no case, so a whole UUID is found in either. */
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

/** Writes the text to `folded` without its case, and returns the length. A byte that isn't UTF-8 becomes 0xff. */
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

/** What each code point that has been met folds to. No later one has a case. */
const FOLDS = new Int32Array(0x2_0000);

/** Goes through the upper case, so that `ς` meets `σ`. A letter never becomes two, so `ß` stays apart from `ss`. */
function foldOf(point: number): number {
  const letter = String.fromCodePoint(point);
  const upper = letter.toUpperCase();
  return (upper.length === letter.length ? upper : letter).toLowerCase().codePointAt(0)!;
}
