/**
 * The kernel against the plain decoder on damaged payloads: cut at every byte, and with every byte changed.
 */
import { describe, expect, it } from 'vitest';
import { decodeJson } from '../../../src/engine/codec/json/decode.js';
import { MALFORMED, NO_REASON, TOO_DEEP } from '../../../src/core/record/verdict.js';
import { FUZZ_SUITE, fuzzSample, fuzzScale, fuzzSeed, testSize } from '../../support/fuzz-mode.js';
import { corpusPayloads, datasetPayloads, pathsWithin, shortPayloads } from '../../support/codec/payload-corpus.js';
import { releaseTest } from '../../support/release-test.js';
import { Seeded } from '../../support/random/seeded.js';
import { RANDOM_PATHS } from '../../support/codec/walker-comparison.js';
import { KERNEL_ENGINE } from '../../support/codec/walker-engines.js';
import { WalkerTrial } from '../../support/codec/walker-trial.js';

const LIMITS = { maxPayloadBytes: 1 << 20, maxDepth: 64 };
const CUT_WHOLLY_BYTES_MAX = 4096;
const SAMPLED_CUTS = fuzzScale(500);
/** The corpora supply about 320 of these, and the rest are random. */
const CHANGED_PAYLOADS = 340 + fuzzScale(160);
const CHANGED_BYTES_MAX = 256;
const CHANGED_WHOLLY_BYTES_MAX = { quick: 16, full: 64, fuzz: Infinity }[testSize];
const SEED = fuzzSeed(41);

/** Bytes that mean something to JSON or begin, continue or break a character of UTF-8. */
const TELLING_BYTES: ReadonlySet<number> = new Set(
  [...'\u0000\t\u001f "\\/+-.,:019eEu[]{}tfn\u007f\u0080\u00bf\u00c0\u00c3\u00e0\u00ed\u00f0\u00f4\u00f5\u00ff'].map(
    (character) => character.charCodeAt(0),
  ),
);

/** A trial of what `payload` holds, or of what random documents hold where it cannot be read. */
function trialOf(payload: Uint8Array): WalkerTrial {
  const decoded = decodeJson(payload, LIMITS);
  return new WalkerTrial(decoded.ok ? pathsWithin(decoded.value, 6) : RANDOM_PATHS, LIMITS, [KERNEL_ENGINE]);
}

/** Cuts `payload` before every byte. */
function cutEverywhere(payload: Uint8Array): void {
  const trial = trialOf(payload);
  for (let length = payload.length; length >= 0; length--) trial.check(payload.subarray(0, length));
}

describe('a payload cut short', FUZZ_SUITE, () => {
  it('gives the same reason and slots at every byte of every corpus payload up to 4 KiB', () => {
    const payloads = corpusPayloads().filter(({ length }) => length <= CUT_WHOLLY_BYTES_MAX);
    expect(payloads.length).toBeGreaterThan(300);
    for (const payload of payloads) cutEverywhere(payload);
  });

  releaseTest('gives the same reason and slots at every byte of dataset payloads up to 4 KiB', () => {
    const payloads = datasetPayloads(fuzzScale(40, 400), fuzzScale(60, 329));
    const short = payloads.filter(({ length }) => length <= CUT_WHOLLY_BYTES_MAX);
    expect(short.length).toBeGreaterThan(fuzzScale(40));
    for (const payload of short) cutEverywhere(payload);
  });

  it(`gives the same reason and slots at ${SAMPLED_CUTS} bytes of longer ones, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    const payloads = [...corpusPayloads(), ...datasetPayloads(0, fuzzScale(40, 329))];
    const long = payloads.filter(({ length }) => length > CUT_WHOLLY_BYTES_MAX);
    expect(long.length).toBeGreaterThan(fuzzScale(10));
    for (const payload of long) {
      const trial = trialOf(payload);
      for (let cut = 0; cut < SAMPLED_CUTS; cut++) {
        const shortened = payload.subarray(0, random.below(payload.length + 1));
        trial.check(shortened);
      }
    }
  });
});

describe('a payload with one byte changed', FUZZ_SUITE, () => {
  // In longer payloads, only every eighth of the byte values without a special meaning is tried.
  it(`gives the same reason and slots for every byte of ${CHANGED_PAYLOADS} payloads, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    const payloads = shortPayloads(random, CHANGED_PAYLOADS, 70, CHANGED_BYTES_MAX);
    expect(payloads).toHaveLength(CHANGED_PAYLOADS);
    const seen = new Map<number, number>();
    for (const payload of fuzzSample(payloads)) {
      const trial = trialOf(payload);
      const isSparse = payload.length > CHANGED_WHOLLY_BYTES_MAX;
      for (let at = 0; at < payload.length; at++) {
        trial.place(payload);
        for (let byte = 0; byte < 256; byte++) {
          if (byte === payload[at] || (isSparse && byte % 8 !== at % 8 && !TELLING_BYTES.has(byte))) continue;
          trial.setByte(at, byte);
          const reason = trial.checkPlaced();
          seen.set(reason, (seen.get(reason) ?? 0) + 1);
        }
      }
    }
    for (const reason of [NO_REASON, MALFORMED]) expect(seen.get(reason)).toBeGreaterThan(fuzzScale(100_000));
  });

  releaseTest(`gives the same reason and slots for random bytes of dataset payloads, seed ${SEED}`, () => {
    const random = new Seeded(SEED + 1);
    const tight = { maxPayloadBytes: 1 << 20, maxDepth: 3 };
    const seen = new Set<number>();
    for (const payload of datasetPayloads(fuzzScale(30, 300), fuzzScale(30, 329))) {
      const trials = [trialOf(payload), new WalkerTrial(RANDOM_PATHS, tight, [KERNEL_ENGINE])];
      for (let change = 0; change < fuzzScale(60, 600); change++) {
        const changed = payload.slice();
        changed[random.below(changed.length)] = random.below(256);
        const trial = random.pick(trials);
        seen.add(trial.check(changed));
      }
    }
    expect([...seen].sort()).toEqual([NO_REASON, MALFORMED, TOO_DEEP]);
  });
});
