/** For a search with `latest`: the offsets of the keys' latest records that are in one partition. Scans filter only these. */
import { bytesDigest } from '../../core/digest.js';
import { type Problem, Refusal } from '../../core/error-codes.js';

/** In hex digits. 80 bits keep a continuation short, and still tell any two lists apart. */
const DIGEST_LENGTH = 20;

export const RECORDS_REMOVED: Problem = {
  code: 'source_changed',
  detail: 'Compaction or retention removed records while the latest of each key were read. Start a new search.',
};

export class LatestOffsets {
  /** A hash of the offsets, which a continuation token stores in their place. */
  readonly digest: string;
  readonly #offsets: Float64Array;

  /** They must ascend. */
  constructor(offsets: Float64Array = new Float64Array()) {
    this.#offsets = offsets;
    this.digest = bytesDigest('winnow.latest', [bytesOf(offsets)]).slice(0, DIGEST_LENGTH);
  }

  get bytes(): number {
    return this.#offsets.byteLength;
  }

  /** Returns `SearchSpec.onlyOffsets` for a scan that examines at most so many `records`. */
  maskFrom(offset: number, records: number): Uint8Array {
    const first = this.#countBelow(offset);
    return bytesOf(this.#offsets.subarray(first, first + records));
  }

  /**
   * Throws unless a scan of `from`…`to` has `met` all of these offsets in that range. Otherwise a key whose record was
   * deleted meanwhile would be missing silently.
   */
  confirm(from: number, to: number, met: number): void {
    if (met !== this.#countBelow(to) - this.#countBelow(from)) throw new Refusal(RECORDS_REMOVED);
  }

  #countBelow(offset: number): number {
    let low = 0;
    let high = this.#offsets.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#offsets[middle]! < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function bytesOf({ buffer, byteOffset, byteLength }: Float64Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}
