/**
 * Stores strings that appear in a schema but not in its payloads, such as field names. They are concatenated in UTF-8,
 * so a slot or tape cell can refer to one by its range, and `PayloadWalker.unescape` can copy it out.
 *
 * The table's size depends on the schemas, not on the payloads.
 */

const BYTES_FIRST = 256;

const encoder = new TextEncoder();

export class NameTable {
  /** The output of `copy`. The array is replaced when a text doesn't fit in it. */
  copied: Uint8Array = new Uint8Array(0);
  /** Bytes in use; also where the next name starts, and where the last one ends. */
  length: number;
  /** All names, concatenated. The array is replaced when the table grows. */
  bytes: Uint8Array;

  /** Begins with `bytes`, which may hold names already. */
  constructor(bytes: Uint8Array = new Uint8Array(0)) {
    this.length = bytes.length;
    this.bytes = bytes;
  }

  add(name: string): void {
    const encoded = encoder.encode(name);
    const start = this.length;
    this.length += encoded.length;
    if (this.length > this.bytes.length) {
      const grown = new Uint8Array(Math.max(BYTES_FIRST, this.length * 2));
      grown.set(this.bytes);
      this.bytes = grown;
    }
    this.bytes.set(encoded, start);
  }

  /** Adds `names` and returns their positions: name `i` is at `places[i]`…`places[i + 1]`. */
  addAll(names: readonly string[]): Int32Array {
    const places = new Int32Array(names.length + 1);
    places[0] = this.length;
    for (const [index, name] of names.entries()) {
      this.add(name);
      places[index + 1] = this.length;
    }
    return places;
  }

  /** Puts the text at `start`…`end`, of this table or of `from`, into `copied` and returns its length in bytes. */
  copy(start: number, end: number, from = this.bytes): number {
    const length = end - start;
    if (length > this.copied.length) this.copied = new Uint8Array(length);
    const { copied } = this;
    for (let at = 0; at < length; at++) copied[at] = from[start + at]!;
    return length;
  }
}
