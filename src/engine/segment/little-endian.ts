/**
 * Unaligned little-endian reads and writes on byte arrays, and a cached DataView for hot loops.
 *
 * Nothing here checks bounds. The caller must have done that.
 */

/** u32 at `at`. */
export function readU32(bytes: Uint8Array, at: number): number {
  // SAFETY: callers have checked that four bytes are available at `at`.
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}

/** u64 at `at`, exact. Allocates; not for the per-record path. */
export function readU64(bytes: Uint8Array, at: number): bigint {
  return (BigInt(readU32(bytes, at + 4)) << 32n) | BigInt(readU32(bytes, at));
}

/** Reads the u64 at `at` as a number, which is exact below 2^53. Meant for record offsets. */
export function readU53(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) * 0x1_0000_0000 + view.getUint32(at, true);
}

/** Writes the low 32 bits of `value` at `at`. */
export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);

/** Caches a DataView of the current byte array. Reading a u32 then takes one load instead of four and three shifts. */
export class ViewOfBytes {
  #bytes: Uint8Array = NO_BYTES;
  #view: DataView = NO_VIEW;

  of(bytes: Uint8Array): DataView {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes;
      this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    }
    return this.#view;
  }
}

/** Reads an unsigned number of `width` bytes. It is exact below 2^53. */
export function readNumber(bytes: Uint8Array, at: number, width: number): number {
  let value = 0;
  for (let index = width - 1; index >= 0; index -= 1) value = value * 256 + bytes[at + index]!;
  return value;
}
