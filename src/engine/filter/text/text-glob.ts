/**
 * Matches globs against UTF-8 bytes (docs/contract/laser-filter.md §3 "Text matches"). `*` matches any text, `?`
 * matches one code point, and `\` makes the next character literal. The whole text must match.
 *
 * A glob is split at its stars. The first part must match at the start of the text and the last at the end. Each part
 * in between takes its leftmost match after the previous one. Parts have a fixed length in characters, so this finds a
 * match if there is one, without backtracking.
 *
 * A text of n bytes and a pattern of m bytes take at most n × ⌈m/32⌉ + m steps. Literal parts use a linear search.
 * Parts with `?` use a bit-parallel search with 32 positions per word, and at most 1 KiB of memory per word.
 *
 * To ignore case, the pattern is lowercased here one character at a time (so a final Σ becomes σ). The caller
 * lowercases the text.
 */
import { refuse } from '../../../core/error-codes.js';
import { isContinuation } from '../../../core/utf8.js';
import { LiteralSearch, LOWER_ASCII, SAME_BYTES } from './text-search.js';

/** The advice of every message about a backslash. */
export const GLOB_BACKSLASH = 'To match a backslash, write `\\\\`, which is `\\\\\\\\` in JSON text.';

/** Represents `?` in a part. All other entries are bytes. */
const ANY = 256;

/** A part of a glob without stars: bytes and {@link ANY}. */
type GlobPart = Uint16Array;

export class Glob {
  readonly #fold: Uint8Array;
  readonly #first: GlobPart;
  /** The part after the last star; undefined without a star. */
  readonly #last: GlobPart | undefined;
  readonly #between: readonly PartSearch[];

  constructor(pattern: string, caseInsensitive: boolean) {
    this.#fold = caseInsensitive ? LOWER_ASCII : SAME_BYTES;
    const parts = cutAtStars(pattern, caseInsensitive);
    this.#first = parts[0]!;
    this.#last = parts.length > 1 ? parts[parts.length - 1] : undefined;
    this.#between = parts
      .slice(1, -1)
      .filter((part) => part.length > 0)
      .map((part) =>
        part.includes(ANY) ? new BitSearch(part, this.#fold) : new LiteralSearch(Uint8Array.from(part), this.#fold),
      );
  }

  test(bytes: Uint8Array, start: number, end: number): boolean {
    let at = this.#endOfPartAt(bytes, start, end);
    const last = this.#last;
    if (last === undefined) return at === end;
    if (at < 0) return false;
    const limit = this.#startOfPartBefore(last, bytes, at, end);
    if (limit < 0) return false;
    for (const search of this.#between) {
      at = search.endOfFirst(bytes, at, limit);
      if (at < 0) return false;
    }
    return true;
  }

  /** The position after the first part if the text starts with it, else −1. */
  #endOfPartAt(bytes: Uint8Array, start: number, end: number): number {
    const part = this.#first;
    let at = start;
    for (let i = 0; i < part.length; i++) {
      if (at === end) return -1;
      if (part[i] === ANY) at = nextCodePoint(bytes, at, end);
      else if (part[i] !== this.#fold[bytes[at++]!]) return -1;
    }
    return at;
  }

  /** The position where `part` starts if `bytes[start, end)` ends with it, else −1. */
  #startOfPartBefore(part: GlobPart, bytes: Uint8Array, start: number, end: number): number {
    let at = end;
    for (let i = part.length - 1; i >= 0; i--) {
      if (at === start) return -1;
      at--;
      if (part[i] === ANY) while (at > start && isContinuation(bytes[at]!)) at--;
      else if (part[i] !== this.#fold[bytes[at]!]) return -1;
    }
    return at;
  }
}

interface PartSearch {
  /** The position after the leftmost occurrence in `bytes[start, end)`, or −1. */
  endOfFirst(bytes: Uint8Array, start: number, end: number): number;
}

/**
 * Shift-And search for a part that contains {@link ANY}. Bit i of the state is set if the first i+1 entries of the
 * part match up to the current byte. The bit of an ANY is set by the first byte of a code point and stays set through
 * its continuation bytes. No character starts with a continuation byte, so matches stay aligned to characters.
 */
class BitSearch implements PartSearch {
  readonly #fold: Uint8Array;
  readonly #words: number;
  /** For each byte, a mask of the entries that it matches. Word w of byte b is at `b * words + w`. */
  readonly #enters: Uint32Array;
  /** A mask of the ANY entries, whose bits stay set on a continuation byte. */
  readonly #stays: Uint32Array;
  readonly #state: Uint32Array;
  readonly #lastBit: number;
  readonly #endsInAny: boolean;

  constructor(part: GlobPart, fold: Uint8Array) {
    this.#fold = fold;
    this.#words = Math.ceil(part.length / 32);
    this.#enters = new Uint32Array(256 * this.#words);
    this.#stays = new Uint32Array(this.#words);
    this.#state = new Uint32Array(this.#words);
    this.#lastBit = 1 << ((part.length - 1) & 31);
    this.#endsInAny = part[part.length - 1] === ANY;
    part.forEach((entry, i) => {
      const word = i >>> 5;
      const bit = 1 << (i & 31);
      if (entry === ANY) this.#stays[word]! |= bit;
      for (let byte = 0; byte < 256; byte++) {
        if (entry === ANY ? !isContinuation(byte) : entry === byte) this.#enters[byte * this.#words + word]! |= bit;
      }
    });
  }

  endOfFirst(bytes: Uint8Array, start: number, end: number): number {
    const state = this.#state.fill(0);
    const words = this.#words;
    const enters = this.#enters;
    const stays = this.#stays;
    for (let at = start; at < end; at++) {
      const byte = this.#fold[bytes[at]!]!;
      const row = byte * words;
      const staying = isContinuation(byte);
      let carry = 1;
      for (let w = 0; w < words; w++) {
        const before = state[w]!;
        const entered = ((before << 1) | carry) & enters[row + w]!;
        state[w] = staying ? entered | (before & stays[w]!) : entered;
        carry = before >>> 31;
      }
      if ((state[words - 1]! & this.#lastBit) !== 0) {
        return this.#endsInAny ? nextCodePoint(bytes, at, end) : at + 1;
      }
    }
    return -1;
  }
}

function cutAtStars(pattern: string, caseInsensitive: boolean): GlobPart[] {
  const encoder = new TextEncoder();
  const parts: number[][] = [[]];
  const characters = [...pattern];
  for (let i = 0; i < characters.length; i++) {
    let character = characters[i]!;
    if (character === '*') {
      parts.push([]);
      continue;
    }
    const part = parts[parts.length - 1]!;
    if (character === '?') {
      part.push(ANY);
      continue;
    }
    if (character === '\\') {
      i++;
      if (i === characters.length)
        refuse('invalid_request', `A glob must not end in a lone backslash. ${GLOB_BACKSLASH}`);
      character = characters[i]!;
    }
    part.push(...encoder.encode(caseInsensitive ? character.toLowerCase() : character));
  }
  return parts.map((part) => Uint16Array.from(part));
}

/** Returns the position after the code point that starts at `at`. */
function nextCodePoint(bytes: Uint8Array, at: number, end: number): number {
  do at++;
  while (at < end && isContinuation(bytes[at]!));
  return at;
}
