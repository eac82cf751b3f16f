/**
 * The kernel's CRC-32C against the library's.
 */
import { expect, it } from 'vitest';
import { crc32cOf } from '../../../../src/engine/segment/checksum.js';
import { newKernel } from '../../../support/kernel.js';
import { Seeded } from '../../../support/random/seeded.js';

it('is the same with the kernel, at any length and alignment', () => {
  const kernel = newKernel();
  const random = new Seeded(3);
  const bytes = kernel.packed;
  for (let at = 0; at < bytes.length; at += 1) bytes[at] = random.below(256);
  const lengths = [...Array(32_000).keys(), 300_001, bytes.length - 32];
  const wrong = lengths.filter((length) => {
    const start = random.below(32);
    return crc32cOf(bytes, start, start + length, kernel) !== crc32cOf(bytes, start, start + length);
  });
  expect(wrong).toEqual([]);
});
