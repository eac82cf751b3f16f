/** The JavaScript fallbacks give the same results as the native libraries that they stand in for. */
import { createHash } from 'node:crypto';
import * as nativeCrc from '@node-rs/crc32';
import { xxh3 } from '@node-rs/xxhash';
import * as nativeSnappy from 'snappy';
import { expect, it } from 'vitest';
import { nativeLibrary } from '../../src/engine/segment/native-library.js';
import { crc32, crc32c } from '../../src/engine/segment/portable/crc.js';
import { uncompressSync } from '../../src/engine/segment/portable/snappy.js';
import { xxh64 } from '../../src/engine/segment/portable/xxh3.js';

const NOISE = createHash('shake128', { outputLength: 70_000 }).digest();

function outcomeOf(unpack: (block: Buffer) => Uint8Array | string, block: Buffer): string {
  try {
    return Buffer.from(unpack(block)).toString('hex');
  } catch {
    return 'refused';
  }
}

it('falls back only if the library cannot be loaded', () => {
  expect(nativeLibrary('@node-rs/crc32', { crc32 })().crc32).toBe(nativeCrc.crc32);
  expect(nativeLibrary('./not-installed', { crc32 })().crc32).toBe(crc32);
});

it('computes the same checksums at every length up to two blocks of XxHash3, and beyond', () => {
  for (const length of [...Array(2200).keys(), 65_537]) {
    const bytes = NOISE.subarray(length % 97).subarray(0, length);
    const expected = [nativeCrc.crc32(bytes), nativeCrc.crc32c(bytes), xxh3.xxh64(bytes)];
    expect([crc32(bytes), crc32c(bytes), xxh64(bytes)], `${length} bytes`).toEqual(expected);
  }
});

it('unpacks what Snappy packed', () => {
  for (const bytes of [Buffer.alloc(0), Buffer.alloc(70_000), NOISE, Buffer.from(NOISE.join())]) {
    expect(bytes.equals(uncompressSync(nativeSnappy.compressSync(bytes)))).toBe(true);
  }
});

it('agrees with Snappy on a block with every kind of element, whichever byte is changed or cut off', () => {
  const block = Buffer.from([18, 0x08, 1, 2, 3, 0xf0, 1, 4, 5, 0x05, 2, 0x0e, 7, 0, 0x0f, 9, 0, 0, 0]);
  expect(uncompressSync(block)).toHaveLength(18);
  for (const at of block.keys()) {
    const changed = Array.from({ length: 256 }, (_, byte) => Buffer.from(block.with(at, byte)));
    for (const variant of [block.subarray(0, at + 1), ...changed]) {
      expect(outcomeOf(uncompressSync, variant), variant.toString('hex')).toBe(
        outcomeOf(nativeSnappy.uncompressSync, variant),
      );
    }
  }
});
