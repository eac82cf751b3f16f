/**
 * Searches bytes for any of many literals in linear time (Aho–Corasick), without allocating. A library would need each
 * subject as a string or as valid UTF-8, and a key or a binary payload is neither.
 *
 * A state is a prefix of some literal, and state 0 is the empty one. All edges are in one hash table, so the set takes
 * at most 29 bytes for each byte of its literals. `fold` maps each searched byte first, such as to its lower case.
 */
export class LiteralSet {
  readonly #fold: Uint8Array;
  readonly #lengthMin: number;
  /** 1 for each byte that some literal has. */
  readonly #isUsed = new Uint8Array(256);
  /** The states, by the hash of their edge. At least half of the slots are free, and hold 0. */
  readonly #slots: Int32Array;
  readonly #hashShift: number;
  /** For each state: the edge that leads to it, as parent × 256 + byte. */
  readonly #edges: Int32Array;
  readonly #lengths: Int32Array;
  /** For each state: its longest proper suffix that is a state too. */
  readonly #shorter: Int32Array;
  readonly #endsInLiteral: Uint8Array;

  /** No literal may be empty, and together they must have less than 8 MiB, so that an edge fits in 31 bits. */
  constructor(literals: readonly Uint8Array[], fold: Uint8Array) {
    const statesMax = literals.reduce((sum, { length }) => sum + length, 1);
    this.#fold = fold;
    this.#lengthMin = literals.reduce((least, { length }) => Math.min(least, length), statesMax);
    this.#hashShift = Math.clz32(statesMax) - 1;
    this.#slots = new Int32Array(2 ** (32 - this.#hashShift));
    this.#edges = new Int32Array(statesMax);
    this.#lengths = new Int32Array(statesMax);
    this.#shorter = new Int32Array(statesMax);
    this.#endsInLiteral = new Uint8Array(statesMax);
    this.#addStates(literals);
  }

  /** Returns true if `bytes[start, end)` contains one of the literals. */
  test(bytes: Uint8Array, start: number, end: number): boolean {
    const fold = this.#fold;
    const lengthMin = this.#lengthMin;
    for (let at = start, state = 0; ;) {
      // Skip ahead: every match that starts between the current prefix's start and `needed` covers the byte there.
      const needed = Math.max(at, at - this.#lengths[state]! + lengthMin - 1);
      if (needed >= end) return false;
      if (this.#isUsed[fold[bytes[needed]!]!] === 0) {
        at = needed + 1;
        state = 0;
      } else {
        state = this.#next(state, fold[bytes[at++]!]!);
        if (this.#endsInLiteral[state] === 1) return true;
      }
    }
  }

  /** Adds the short prefixes first, because a state needs its suffixes. */
  #addStates(literals: readonly Uint8Array[]): void {
    const longestFirst = literals.toSorted((one, other) => other.length - one.length);
    const reached = new Int32Array(literals.length);
    let count = 1;
    for (let length = 1; length <= (longestFirst[0]?.length ?? 0); length++) {
      for (let at = 0; at < longestFirst.length && longestFirst[at]!.length >= length; at++) {
        const parent = reached[at]!;
        const byte = longestFirst[at]![length - 1]!;
        const edge = (parent << 8) | byte;
        const slot = this.#slotOf(edge);
        if (this.#slots[slot] === 0) {
          const shorter = parent === 0 ? 0 : this.#next(this.#shorter[parent]!, byte);
          this.#isUsed[byte] = 1;
          this.#edges[count] = edge;
          this.#lengths[count] = length;
          this.#shorter[count] = shorter;
          this.#endsInLiteral[count] = this.#endsInLiteral[shorter]!;
          this.#slots[slot] = count++;
        }
        reached[at] = this.#slots[slot]!;
        if (longestFirst[at]!.length === length) this.#endsInLiteral[reached[at]!] = 1;
      }
    }
  }

  #next(from: number, byte: number): number {
    for (let state = from; ; state = this.#shorter[state]!) {
      const next = this.#slots[this.#slotOf((state << 8) | byte)]!;
      if (next !== 0 || state === 0) return next;
    }
  }

  /** Returns the slot that has the edge, or the free one where it belongs. */
  #slotOf(edge: number): number {
    const slots = this.#slots;
    let slot = Math.imul(edge, 0x9e37_79b1) >>> this.#hashShift;
    while (slots[slot] !== 0 && this.#edges[slots[slot]!] !== edge) slot = (slot + 1) & (slots.length - 1);
    return slot;
  }
}
