/** CBOR values on tapes: everything in an array or object, as the obvious decoder has it. */
import { describe, expect, it } from 'vitest';
import type { Value } from '../../../../src/engine/codec/value.js';
import type { Path } from '../../../../src/core/record/path.js';
import { SLOT_ARRAY } from '../../../../src/core/record/slots.js';
import { NO_REASON } from '../../../../src/core/record/verdict.js';
import { heapGrowth } from '../../../support/allocation.js';
import { WELL_FORMED_ITEMS } from '../../../support/codec/cbor-bytes.js';
import { cborOnKernel, kernel } from '../../../support/codec/binary-engines.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { releaseTests } from '../../../support/release-test.js';
import { ANY_CBOR, encodeCbor, randomCborValue } from '../../../support/random/random-cbor.js';
import { CborTrial } from '../../../support/random/random-cbor-trial.js';
import { Seeded } from '../../../support/random/seeded.js';
import { RANDOM_PATHS } from '../../../support/codec/walker-comparison.js';

const LIMITS = { maxPayloadBytes: 1 << 20, maxDepth: 127 };

/** What a run over 4,000 payloads may leave: less than one object for each. */
const QUIET_BYTES = 32 * 1024;

function nested(depth: number, wrap: (inner: Value) => Value): Value {
  let value: Value = [];
  for (let level = 0; level < depth; level++) value = wrap(value);
  return value;
}

describe('a value on a tape', () => {
  const trial = new CborTrial(RANDOM_PATHS, LIMITS);

  it('is what the decoder makes of every kind of item', () => {
    const items = WELL_FORMED_ITEMS.map(([, value]) => value);
    expect(trial.check(encodeCbor(items))).toBe(NO_REASON);
    expect(trial.check(encodeCbor(new Map([['a', items]])))).toBe(NO_REASON);
    const all = Buffer.concat([
      Uint8Array.of(0x99, 0, WELL_FORMED_ITEMS.length),
      ...WELL_FORMED_ITEMS.map(([hex]) => Buffer.from(hex, 'hex')),
    ]);
    expect(trial.check(all)).toBe(NO_REASON);
  });

  it('is what the decoder makes of random payloads', () => {
    const random = new Seeded(fuzzSeed(1));
    for (let round = 0; round < fuzzScale(1500); round++) {
      expect(trial.check(encodeCbor(randomCborValue(random, ANY_CBOR), random))).toBe(NO_REASON);
    }
  });

  it('may be as deep and as wide as payloads are', () => {
    for (const wrap of [(inner: Value) => [inner], (inner: Value) => new Map([['a', inner]])]) {
      expect(trial.check(encodeCbor(nested(127, wrap)))).toBe(NO_REASON);
    }
    const keys = Array.from({ length: 5000 }, (_, index) => [`key ${index}`, BigInt(index)] as const);
    expect(trial.check(encodeCbor(new Map<string, Value>(keys)))).toBe(NO_REASON);
    expect(trial.check(encodeCbor(Array.from({ length: 20_000 }, () => [])))).toBe(NO_REASON);
    expect(trial.check(Buffer.concat([Buffer.from('5a00002000', 'hex'), new Uint8Array(8192)]))).toBe(NO_REASON);
  });
});

releaseTests('memory of the kernel', () => {
  it('is not taken by writing the tape, once the tape has grown', () => {
    const random = new Seeded(8);
    const payloads = Array.from({ length: 200 }, () => encodeCbor(randomCborValue(random, ANY_CBOR), random));
    const bytes = Buffer.concat(payloads);
    const paths: Path[] = [[]];
    const walker = cborOnKernel(paths, LIMITS);
    const { tape } = kernel;
    tape.clear();
    tape.beginFor(walker, 0);
    let cells = 0;
    const run = () => {
      for (let round = 0; round < 20; round++) {
        let start = 0;
        for (let at = 0; at < payloads.length; at++) {
          const end = start + payloads[at]!.length;
          walker.walk(bytes, start, end);
          start = end;
          if (walker.slots.kinds[0]! < SLOT_ARRAY) continue;
          tape.clear();
          walker.writeTape(tape, bytes, 0);
          cells += tape.count;
        }
      }
    };
    run();
    expect(heapGrowth(run, QUIET_BYTES)).toBeLessThan(QUIET_BYTES);
    expect(cells).toBeGreaterThan(10_000);
  });
});
