/**
 * Packs integers from 0 to 2^31−1 into as few bits as their range needs. Lengths from 700 to 950 take 8 bits each, and
 * equal values take none.
 */

export interface PackedIntegers {
  readonly count: number;
  /** The smallest value. Each is stored as its distance from this one, lowest bit first. */
  readonly least: number;
  readonly bits: number;
  readonly bytes: Uint8Array;
}

function packIntegers(values: Int32Array): PackedIntegers {
  const count = values.length;
  let least = values[0] ?? 0;
  let most = least;
  for (let index = 1; index < count; index++) {
    least = Math.min(least, values[index]!);
    most = Math.max(most, values[index]!);
  }
  const needed = 32 - Math.clz32(most - least);
  // A value is read as one word from the byte in which it starts, so it must fit beside 7 other bits.
  const bits = needed > 25 ? 32 : needed;
  const bytes = new Uint8Array(packedBytes(count, bits));
  const view = new DataView(bytes.buffer);
  for (let index = 0, bit = 0; index < count; index++, bit += bits) {
    view.setInt32(bit >> 3, bytes[bit >> 3]! | ((values[index]! - least) << (bit & 7)), true);
  }
  return { count, least, bits, bytes };
}

export function unpackIntegers({ count, least, bits, bytes }: PackedIntegers): Int32Array {
  const values = new Int32Array(count);
  if (bits === 0) return values.fill(least);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const mask = (-1 >>> (32 - bits)) | 0;
  for (let index = 0, bit = 0; index < count; index++, bit += bits) {
    values[index] = least + ((view.getInt32(bit >> 3, true) >>> (bit & 7)) & mask);
  }
  return values;
}

/** True if `packed` has at most `countMax` values, and the bytes for them. */
export function isWellFormed({ count, bits, bytes }: PackedIntegers, countMax: number): boolean {
  return count >= 0 && count <= countMax && bits >= 0 && bits <= 32 && bytes.length === packedBytes(count, bits);
}

function packedBytes(count: number, bits: number): number {
  return Math.floor((count * bits) / 8) + 4;
}

/** A list of integers that grows by doubling. */
export class IntegerList {
  count = 0;
  values = new Int32Array(256);

  push(value: number): void {
    if (this.count === this.values.length) {
      const grown = new Int32Array(this.count * 2);
      grown.set(this.values);
      this.values = grown;
    }
    this.values[this.count++] = value;
  }

  pack(): PackedIntegers {
    return packIntegers(this.values.subarray(0, this.count));
  }
}
