/** The codec `msgpack`: payloads that Python wrote, and bytes that no encoder would write. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { decodeJson } from '../../../src/engine/codec/json/decode.js';
import { decodeMsgpackPayload } from '../../../src/engine/codec/msgpack/decode.js';
import type { Value } from '../../../src/engine/codec/value.js';
import { REASON_NAMES } from '../../../src/core/record/verdict.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';

const LIMITS = { maxPayloadBytes: 1 << 20, maxDepth: 64, isLenientJson: true };
const SEED = fuzzSeed(41);

const RECORDED = readFileSync(new URL('../../fixtures/msgpack/python.tsv', import.meta.url), 'utf8')
  .trimEnd()
  .split('\n')
  .map((line) => line.split('\t') as [name: string, hex: string, json: string]);

/** Returns the value, or the reason and the detail. */
function decode(hex: string, limits = LIMITS): Value {
  const decoded = decodeMsgpackPayload(Buffer.from(hex.replaceAll(' ', ''), 'hex'), limits);
  return decoded.ok ? decoded.value : `${REASON_NAMES[decoded.reason]}: ${decoded.detail}`;
}

describe("what Python's msgpack writes", () => {
  it.each(RECORDED)('%s has the values of its JSON', (_name, hex, json) => {
    expect({ ok: true, value: decode(hex) }).toEqual(decodeJson(Buffer.from(json), LIMITS));
  });

  it('is malformed if it is cut off anywhere', () => {
    for (const [, hex] of RECORDED) {
      for (let end = 0; end < hex.length; end += 2) expect(decode(hex.slice(0, end))).toMatch(/^malformed: .* ends/);
    }
  });

  it(`is a value or a fault after random damage, never an exception, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    const outcomes = new Set<string>();
    for (let round = 0; round < fuzzScale(3000); round++) {
      const payload = Buffer.from(random.pick(RECORDED)[1], 'hex');
      payload[random.below(Math.min(payload.length, 20))] = random.below(256);
      const decoded = decodeMsgpackPayload(payload, LIMITS);
      outcomes.add(decoded.ok ? 'value' : REASON_NAMES[decoded.reason]);
    }
    expect(outcomes).toEqual(new Set(['value', 'malformed']));
  });
});

describe('other bytes', () => {
  it('may write a length wider than it needs', () => {
    const hex = 'dd00000004 db00000001 61 c600000001 07 df00000000 c900000000 05';
    const extension = new Map<string, Value>().set('type', 5n).set('data', []);
    expect(decode(hex)).toEqual(['a', [7n], new Map(), extension]);
  });

  it('give a repeated key its last value, and 1 and "1" are the same key', () => {
    expect(decode('83 01 01 a131 02 c40131 03')).toEqual(new Map([['1', 3n]]));
  });

  it('stay an extension if a timestamp has a billion nanoseconds or an unknown length', () => {
    for (const hex of ['d7ff ee6b2800 00000000', 'd5ff 0000']) expect(decode(hex)).toBeInstanceOf(Map);
  });

  it.each([
    ['01 02', 'byte 2: bytes after the value'],
    ['91 c1', 'byte 2: no value starts with c1'],
    ['91 a1ff', 'byte 2: a string or key that is not UTF-8'],
    ['81 c401ff 01', 'byte 2: a string or key that is not UTF-8'],
    ...['c0', 'c3', '90', 'ca3f800000', 'd40500'].map((key) => [
      `81 ${key} 01`,
      'byte 2: a key that is not a string, an integer or a boolean',
    ]),
    ...['c6', 'c9', 'db', 'dd', 'df'].map((head) => [
      `${head} ffffffff 0101`,
      'byte 1: the payload ends inside this value',
    ]),
  ])('%s are malformed: %s', (hex, detail) => {
    expect(decode(hex)).toBe(`malformed: ${detail}`);
  });

  it('may be as deep and as large as the limits, and no more', () => {
    expect(decode(`${'91'.repeat(64)}01`)).toBeInstanceOf(Array);
    expect(decode(`${'91'.repeat(65)}01`)).toBe('too_deep: byte 66: nested deeper than 64 levels');
    expect(decode('8101'.repeat(500_000))).toMatch(/^too_deep/);
    expect(decode('9101', { ...LIMITS, maxPayloadBytes: 2 })).toEqual([1n]);
    expect(decode('9101', { ...LIMITS, maxPayloadBytes: 1 })).toMatch(/^too_large/);
  });
});
