/** `NaN`, `Infinity` and `-Infinity` in JSON: doubles where they are allowed, and malformed elsewhere, in every engine. */
import { describe, expect, it } from 'vitest';
import { decodeJson } from '../../../../src/engine/codec/json/decode.js';
import { MALFORMED, NO_REASON } from '../../../../src/core/record/verdict.js';
import { AROUND } from '../../../support/codec/json-texts.js';
import { RANDOM_PATHS } from '../../../support/codec/walker-comparison.js';
import { WalkerTrial } from '../../../support/codec/walker-trial.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';

const STRICT = { maxPayloadBytes: 1 << 20, maxDepth: 64 };
const ALLOWING = { ...STRICT, isLenientJson: true };
const SEED = fuzzSeed(31);

const WORDS = ['NaN', 'Infinity', '-Infinity'];
const NEAR_MISSES =
  `nan Na NaNN NaN1 NaN.0 -NaN +Infinity --Infinity Infinit InfinitY Infinit_ Infinityy Infinitye1 infinity
  Inf 1Infinity 1-Infinity 1e-Infinity 1e5-Infinity -1Infinity NaN-Infinity trueNaN -true -e1 y 1y _ 1e999`.split(
    /\s+/,
  );

describe('NaN and the infinities in JSON', () => {
  const strict = new WalkerTrial(RANDOM_PATHS, STRICT);
  const allowing = new WalkerTrial(RANDOM_PATHS, ALLOWING);

  /** The text in every kind of place, and across the end of a block of 64 bytes. */
  function placed(text: string): Uint8Array[] {
    const padded = Array.from({ length: 16 }, (_, more) => `{"a":[${' '.repeat(44 + more)}${text} ,1]}`);
    return [...AROUND.map((around) => around(text)), ...padded].map((payload) => new TextEncoder().encode(payload));
  }

  it('are doubles where they are allowed, and stay text in a string', () => {
    const decoded = decodeJson(Buffer.from('[NaN, Infinity, -Infinity, "NaN"]'), ALLOWING);
    expect(decoded).toEqual({ ok: true, value: [NaN, Infinity, -Infinity, 'NaN'] });
  });

  it.each(WORDS)('%s is read only where it is allowed, in slots and on tapes', (word) => {
    for (const payload of placed(word)) {
      expect([allowing.check(payload), strict.check(payload)]).toEqual([NO_REASON, MALFORMED]);
    }
  });

  it.each(NEAR_MISSES)('%s stays malformed', (text) => {
    for (const payload of placed(text)) expect(allowing.check(payload)).toBe(MALFORMED);
  });

  it(`are judged alike by all engines among random tokens, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    const tokens = [...WORDS, ...WORDS, ...',,,,,,-.1e y[]{}:"', '"a":', 'null'];
    let valid = 0;
    for (let round = 0; round < fuzzScale(20_000, 400_000); round++) {
      const items = Array.from({ length: 1 + random.below(5) }, () => random.pick(tokens));
      const payload = new TextEncoder().encode(`[${' '.repeat(random.below(64))}${items.join('')}]`);
      strict.check(payload);
      if (allowing.check(payload) === NO_REASON) valid++;
    }
    expect(valid).toBeGreaterThan(fuzzScale(500));
  });
});
