/** Writes the low 64 bits of a value, little-endian. */
import { writeU32 } from '../../../src/engine/segment/little-endian.js';

export function writeU64(bytes: Uint8Array, at: number, value: bigint): void {
  writeU32(bytes, at, Number(value & 0xffff_ffffn));
  writeU32(bytes, at + 4, Number((value >> 32n) & 0xffff_ffffn));
}
