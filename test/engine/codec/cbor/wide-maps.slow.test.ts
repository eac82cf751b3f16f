/** The kernel reads CBOR maps of any width, and finds their duplicate keys. */
import { describe, expect, it } from 'vitest';
import { MALFORMED, NO_REASON, TOO_DEEP } from '../../../../src/core/record/verdict.js';
import { cborOnKernel } from '../../../support/codec/binary-engines.js';
import { fromHex } from '../../../support/codec/cbor-bytes.js';
import { fuzzScale } from '../../../support/fuzz-mode.js';
import { releaseTest } from '../../../support/release-test.js';
import { cborMap, CborTrial } from '../../../support/random/random-cbor-trial.js';
import { Seeded } from '../../../support/random/seeded.js';

const LIMITS = { maxPayloadBytes: 32 << 20, maxDepth: 127 };

function reasonOf(bytes: Uint8Array, maxDepth = LIMITS.maxDepth) {
  return cborOnKernel([], { ...LIMITS, maxDepth }).walk(bytes, 0, bytes.length);
}

/** Returns a map that has `entry` `count` times. */
function mapOf(count: number, entry: Uint8Array): Buffer {
  const bytes = Buffer.alloc(5 + count * entry.length, 0xba).fill(entry, 5);
  bytes.writeUInt32BE(count, 1);
  return bytes;
}

/** Returns a map with the keys `k0`…`k69` and then `last`, whose value is left to the caller. */
function openMap(last: string): Uint8Array {
  const keys = [...Array.from({ length: 70 }, (_, index) => `k${index}`), last];
  return cborMap(keys.map((key) => Buffer.from(key))).subarray(0, -1);
}

describe('a duplicate key in a wide map', () => {
  it('is found among random keys', () => {
    const random = new Seeded(2);
    const walker = cborOnKernel([], LIMITS);
    let found = 0;
    for (let round = 0; round < fuzzScale(2_000); round++) {
      const keys = Array.from(
        { length: 60 + random.below(40) },
        () => 'k'.repeat(random.below(30)) + random.below(150),
      );
      const isRepeated = new Set(keys).size < keys.length;
      const bytes = cborMap(keys.map((key) => Buffer.from(key)));
      expect(walker.walk(bytes, 0, bytes.length)).toBe(isRepeated ? MALFORMED : NO_REASON);
      if (isRepeated) found++;
    }
    expect(found).toBeGreaterThan(fuzzScale(300));
    expect(found).toBeLessThan(fuzzScale(1_700));
  });

  it('is found however its length is written', () => {
    const before = openMap('k5').subarray(0, -3);
    for (const head of ['62', '7802', '790002', '7a00000002', '7b0000000000000002']) {
      expect(reasonOf(Buffer.concat([before, fromHex(`${head}6b3500`)]))).toBe(MALFORMED);
      expect(reasonOf(Buffer.concat([before, fromHex(`${head}6a3500`)]))).toBe(NO_REASON);
    }
  });

  it('is found at any level, even if a later value is too deep', () => {
    const trial = new CborTrial([['z', 'z', 'k7']], LIMITS);
    for (const repeatedAt of [-1, 0, 60, 125]) {
      const maps = Array.from({ length: 127 }, (_, level) => openMap(level === repeatedAt ? 'k5' : 'z'));
      const bytes = Buffer.concat([...maps, fromHex('00')]);
      expect(trial.check(bytes)).toBe(repeatedAt < 0 ? NO_REASON : MALFORMED);
      expect(reasonOf(bytes, 126)).toBe(repeatedAt < 0 ? TOO_DEEP : MALFORMED);
    }
  });

  it('is found among 100,000 keys that differ only in the middle', () => {
    const entry = fromHex(`7820${'61'.repeat(32)}00`);
    const bytes = mapOf(100_000, entry);
    const spell = (index: number, key: number) => bytes.write(String(key), 5 + index * entry.length + 18);
    for (let index = 0; index < 100_000; index++) spell(index, index);
    expect(reasonOf(bytes)).toBe(NO_REASON);
    spell(99_999, 10_000);
    expect(reasonOf(bytes)).toBe(MALFORMED);
  });

  releaseTest('is found among the most keys that 32 MiB can hold', () => {
    expect(reasonOf(mapOf((16 << 20) - 3, fromHex('6000')))).toBe(MALFORMED);
  });
});
