/**
 * The kernel's XxHash3 gives what the library gives, for every way that it has of hashing.
 */
import { expect, it } from 'vitest';
import { READ_BUFFER_BYTES } from '../../../../src/core/limits/limits.js';
import { Checksums, xxh3Of } from '../../../../src/engine/segment/checksum.js';
import { newKernel } from '../../../support/kernel.js';
import { Seeded } from '../../../support/random/seeded.js';

const kernel = newKernel();
const { readBuffer } = kernel;
const random = new Seeded(11);
for (let at = 0; at < READ_BUFFER_BYTES; at += 1) readBuffer[at] = random.below(256);

function inKernel(start: number, end: number, hash: bigint): boolean {
  return new Checksums(kernel).match(readBuffer, start, end, Number(hash >> 32n), Number(hash & 0xffff_ffffn));
}

it('is the same at every length up to three blocks of 1,024 bytes, wherever the bytes begin', () => {
  for (let length = 0; length <= 3_200; length += 1) {
    const start = (length * 7) % 61;
    const hash = xxh3Of(readBuffer, start, start + length);
    expect(inKernel(start, start + length, hash), `${length} bytes`).toBe(true);
    expect(inKernel(start, start + length, hash ^ 1n), `${length} bytes`).toBe(false);
    expect(inKernel(start, start + length, hash ^ (1n << 63n)), `${length} bytes`).toBe(false);
  }
});

it('is the same for long input, up to the last byte of the read buffer', () => {
  for (const length of [65_535, 65_536, 65_537, 500_000, READ_BUFFER_BYTES]) {
    const start = READ_BUFFER_BYTES - length;
    expect(inKernel(start, READ_BUFFER_BYTES, xxh3Of(readBuffer, start, READ_BUFFER_BYTES))).toBe(true);
  }
});

it('is the same for bytes of one value, which cancel each other out in a hash that is wrong', () => {
  const other = newKernel();
  for (const byte of [0, 1, 0x80, 0xff]) {
    other.readBuffer.fill(byte, 0, 2_000);
    for (let length = 0; length < 2_000; length += 17) {
      const hash = xxh3Of(other.readBuffer, 0, length);
      const high = Number(hash >> 32n);
      expect(new Checksums(other).match(other.readBuffer, 0, length, high, Number(hash & 0xffff_ffffn))).toBe(true);
    }
  }
});

it('comes from the library for bytes outside the kernel', () => {
  const bytes = readBuffer.slice(0, 700);
  const hash = xxh3Of(bytes, 3, 700);
  const checksums = new Checksums(kernel);
  expect(checksums.match(bytes, 3, 700, Number(hash >> 32n), Number(hash & 0xffff_ffffn))).toBe(true);
  expect(checksums.match(bytes, 4, 700, Number(hash >> 32n), Number(hash & 0xffff_ffffn))).toBe(false);
});
