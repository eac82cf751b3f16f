/**
 * Searches bytes for a literal in linear time (Knuth–Morris–Pratt). It makes at most three comparisons per byte of the
 * subject, so crafted input can't make it slow.
 *
 * Each byte of the subject is mapped through a fold table first. The literal must already be folded by the same table.
 */

/** Fold table that leaves every byte as it is. */
export const SAME_BYTES = Uint8Array.from({ length: 256 }, (_, byte) => byte);

/** Fold table that lowers `A` … `Z` and leaves every other byte as it is. */
export const LOWER_ASCII = SAME_BYTES.map((byte) => (byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte));

export class LiteralSearch {
  readonly #literal: Uint8Array;
  readonly #fold: Uint8Array;
  /** For each length of a partial match: how much of it survives when the next byte does not fit. */
  readonly #shorter: Int32Array;
  /** One bit for each byte that the literal has. */
  readonly #has = new Int32Array(8);
  /** The work of the last search: 1 for each byte that it looked at, and 1 more for each one within a partial match. */
  work = 0;

  constructor(literal: Uint8Array, fold: Uint8Array) {
    this.#literal = literal;
    this.#fold = fold;
    this.#shorter = new Int32Array(literal.length + 1);
    for (const byte of literal) this.#has[byte >> 5]! |= 1 << byte;
    for (let i = 1, matched = 0; i < literal.length; i++) {
      while (matched > 0 && literal[i] !== literal[matched]) matched = this.#shorter[matched]!;
      if (literal[i] === literal[matched]) matched++;
      this.#shorter[i + 1] = matched;
    }
  }

  /** Returns true if `bytes[start, end)` contains the literal. An empty literal is always found. */
  test(bytes: Uint8Array, start: number, end: number): boolean {
    return this.endOfFirst(bytes, start, end) >= 0;
  }

  /** The position after the leftmost occurrence in `bytes[start, end)`, or −1. */
  endOfFirst(bytes: Uint8Array, start: number, end: number): number {
    const literal = this.#literal;
    const fold = this.#fold;
    const shorter = this.#shorter;
    const has = this.#has;
    const length = literal.length;
    this.work = 0;
    if (length === 0) return start;
    const first = literal[0]!;
    let matched = 0;
    let work = 0;
    let i = start;
    for (; i < end && matched < length; i++) {
      work += 1;
      const byte = fold[bytes[i]!]!;
      if (matched === 0) {
        if (i + length > end) break;
        // No occurrence can cover a byte that the literal lacks.
        const last = fold[bytes[i + length - 1]!]!;
        if ((has[last >> 5]! & (1 << last)) === 0) {
          i += length - 1;
          continue;
        }
        if (byte !== first) continue;
      } else {
        work += 1;
        while (matched > 0 && byte !== literal[matched]) matched = shorter[matched]!;
        if (byte !== literal[matched]) continue;
      }
      matched += 1;
    }
    this.work = work;
    return matched === length ? i : -1;
  }
}
