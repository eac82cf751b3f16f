/** The codec `text`: the payload is one string, and the walker reads it as the obvious decoder does. */
import { describe, expect, it } from 'vitest';
import { decodeText } from '../../../src/engine/codec/text/decode.js';
import { TextWalker } from '../../../src/engine/codec/text/walker.js';
import { SLOT_MISSING, SLOT_STRING } from '../../../src/core/record/slots.js';
import { NO_REASON, TOO_LARGE } from '../../../src/core/record/verdict.js';
import { heapGrowth } from '../../support/allocation.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';

const LIMITS = { maxPayloadBytes: 64, maxDepth: 0 };
const SEED = fuzzSeed(37);

describe('a text payload', () => {
  const walker = new TextWalker([[], ['a'], [0]], LIMITS);

  /** The bytes that filters see. The payload stands between bytes that would complete a cut-off character. */
  function walked(payload: Uint8Array): Buffer {
    const bytes = Buffer.from([0xe2, ...payload, 0x80, 0x80]);
    expect(walker.walk(bytes, 1, 1 + payload.length)).toBe(NO_REASON);
    const { kinds, starts, ends } = walker.slots;
    if (kinds[0] === SLOT_STRING) return bytes.subarray(starts[0], ends[0]);
    const length = walker.unescape(bytes, starts[0]!, ends[0]!);
    return Buffer.from(walker.unescaped.subarray(0, length));
  }

  it.each([
    ['', ''],
    ['225c6e220a', '"\\n"\n'],
    ['efbbbf61', '\uFEFFa'],
    ['c3a9f09f9a80', 'é🚀'],
    ['61e962', 'a\uFFFDb'],
    ['61f09f9a', 'a\uFFFD'],
    ['c080', '\uFFFD\uFFFD'],
    ['eda080', '\uFFFD\uFFFD\uFFFD'],
  ])('%j is the string %j', (hex, value) => {
    const payload = Buffer.from(hex, 'hex');
    expect(decodeText(payload, LIMITS)).toEqual({ ok: true, value });
    expect(walked(payload)).toEqual(Buffer.from(value));
  });

  it(`is repaired as TextDecoder repairs random bytes, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    const edges = [0, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5];
    for (let round = 0; round < fuzzScale(3000); round++) {
      const payload = Uint8Array.from({ length: random.below(9) }, () => random.pick(edges));
      expect(walked(payload).toString('hex')).toBe(Buffer.from(new TextDecoder().decode(payload)).toString('hex'));
    }
  });

  it('has no fields, even if it looks like JSON', () => {
    walked(Buffer.from('{"a":1}'));
    expect([...walker.slots.kinds]).toEqual([SLOT_STRING, SLOT_MISSING, SLOT_MISSING]);
    const ofField = new TextWalker([['a']], LIMITS);
    ofField.walk(Buffer.from('{"a":1}'), 0, 7);
    expect(ofField.slots.kinds[0]).toBe(SLOT_MISSING);
  });

  it('is a fault only if it is too large', () => {
    const bytes = new Uint8Array(65).fill(0xff);
    expect([walker.walk(bytes, 0, 64), walker.walk(bytes, 0, 65)]).toEqual([NO_REASON, TOO_LARGE]);
    expect(decodeText(bytes, LIMITS)).toEqual({ ok: false, reason: TOO_LARGE });
  });

  it('is walked and repaired without allocating', () => {
    const bytes = Buffer.from('GET /caf\xe9 503', 'latin1');
    const growth = heapGrowth(() => {
      for (let round = 0; round < 20_000; round++) {
        walker.walk(bytes, 0, bytes.length);
        walker.unescape(bytes, 0, bytes.length);
      }
    });
    expect(growth).toBeLessThan(16 * 1024);
  });
});
