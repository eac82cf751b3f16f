/**
 * Builds an image: the block of 32-bit words that is copied into the WebAssembly kernel to describe schemas and paths.
 * A struct can be reserved first, and filled once the addresses that it points to are known.
 */

const WORDS_FIRST = 1024;

export class ImageWords {
  /** The image's address in the kernel's memory. */
  readonly at: number;
  private words = new Int32Array(WORDS_FIRST);
  private count = 0;

  constructor(at: number) {
    this.at = at;
  }

  get bytes(): Uint8Array {
    return new Uint8Array(this.words.buffer, 0, this.count * 4);
  }

  /** Reserves `count` zeroed words and returns their address, a multiple of eight. */
  reserve(count: number): number {
    const address = this.at + this.count * 4;
    this.count += count + (count % 2);
    if (this.count > this.words.length) {
      const grown = new Int32Array(this.count * 2);
      grown.set(this.words);
      this.words = grown;
    }
    return address;
  }

  put(address: number, words: readonly number[]): void {
    this.words.set(words, (address - this.at) / 4);
  }

  /** Adds a record of `count` words that starts with `words`, and returns its address. */
  add(words: readonly number[], count = words.length): number {
    const address = this.reserve(count);
    this.put(address, words);
    return address;
  }

  addBytes(bytes: Uint8Array): number {
    const address = this.reserve(Math.ceil(bytes.length / 4));
    this.bytes.set(bytes, address - this.at);
    return address;
  }
}
