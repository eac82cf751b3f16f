/** CBOR as encoders write it (docs/contract/codecs.md "Lenient CBOR"), in the decoder and in both walkers. */
import { readFileSync } from 'node:fs';
import { encode, Encoder } from 'cbor-x';
import { describe, expect, it } from 'vitest';
import { decodeCbor } from '../../../../src/engine/codec/cbor/decode.js';
import { decodeJson } from '../../../../src/engine/codec/json/decode.js';
import { MALFORMED, NO_REASON, TOO_DEEP } from '../../../../src/core/record/verdict.js';
import { fromHex } from '../../../support/codec/cbor-bytes.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { pathsInOrder, pathsWithin } from '../../../support/codec/payload-corpus.js';
import { ANY_CBOR, breakCbor, encodeCbor, randomCborValue } from '../../../support/random/random-cbor.js';
import { CborTrial } from '../../../support/random/random-cbor-trial.js';
import { randomLenientCbor } from '../../../support/random/random-lenient-cbor.js';
import { Seeded } from '../../../support/random/seeded.js';

const STRICT = { maxPayloadBytes: 1 << 20, maxDepth: 127 };
const LENIENT = { ...STRICT, isLenient: true };
const STEPS = ['a', 'b', '1', '-3', 0, 2];
const PATHS = pathsInOrder([[], ...STEPS.flatMap((step) => [[step], ...STEPS.map((next) => [step, next])])]);
const SEED = fuzzSeed(18);
const trial = new CborTrial(PATHS, LENIENT);

function expectLikeJson(payload: Uint8Array, json: string): void {
  const wanted = decodeJson(Buffer.from(json), STRICT);
  if (!wanted.ok) throw new Error(`${json} is not JSON`);
  expect(decodeCbor(payload, LENIENT)).toEqual(wanted);
  expect(new CborTrial(pathsInOrder([[], ...pathsWithin(wanted.value, 6)]), LENIENT).check(payload)).toBe(NO_REASON);
}

describe('lenient CBOR', FUZZ_SUITE, () => {
  it.each([
    ['9f019fffbfffff', '[1,[],{}]'],
    ['7f61616062c3a9ff', '"aé"'],
    ['5f41ff4042c2ffff', '[255,194,255]'],
    ['a3010122023bffffffffffffffff03', '{"1":1,"-3":2,"-18446744073709551616":3}'],
    ['a26161a16162016161a0', '{"a":{}}'],
    ['a20101613102', '{"1":2}'],
    ['d9d9f7c11a514b67b0', '1363896240'],
    ['c248ffffffffffffffff', '18446744073709551615'],
    ['c249010000000000000000', '18446744073709551616'],
    ['c3487fffffffffffffff', '-9223372036854775808'],
    ['3b8000000000000000', '-9223372036854775809'],
    ['c340', '-1'],
    [`c258c8${'00'.repeat(199)}07`, '7'],
    [`c25880${'ff'.repeat(128)}`, 'null'],
    [`c25881${'01'.repeat(129)}`, 'null'],
    ['c48221196ab3', '273.15'],
    ['c49f0005ff', '5'],
    ['c4821bffffffffffffffff01', 'null'],
    ['c4823bffffffffffffffff01', '0.0'],
    ['f97e00', 'null'],
  ])('reads what the strict rules refuse: %#', (hex, json) => {
    expectLikeJson(fromHex(hex), json);
    expectLikeJson(fromHex(`82${hex}01`), `[${json},1]`);
    expect(new CborTrial(PATHS, STRICT).check(fromHex(hex))).toBe(MALFORMED);
  });

  it.each([
    ['a break out of place', 'ff 81ff bf01ff 9fc1ff 9fffff'],
    ['no break', '9f 9f01 bf0101 7f6161'],
    ['a wrong chunk', '7f4161ff 7f7fffff 7f61c361a9ff 5f01ff'],
    ['a wrong key', 'a1416101 a1f601 a1c10101 a18001 a11f01'],
    ['a wrong bignum', 'c201 c26161 c25fff c25bffffffffffffffff'],
    ['a wrong decimal', `c401 c4810101 c483010101 c49f010101ff c482c24001 c48201f6 c48201c25881${'01'.repeat(129)}`],
    ['a reference', 'c600 d81900 d81d00 d83380 d86980 d87180 d9dff980 d9e0ff80'],
    ['a reserved head', '1f 3f df00 dc00 f0 f820'],
  ])('refuses %s', (_, items) => {
    for (const hex of items.split(' ')) expect(trial.check(fromHex(hex)), hex).toBe(MALFORMED);
  });

  it('bounds nesting, to which tags add nothing', () => {
    const nested = (depth: number): Uint8Array => fromHex(`${'c19f'.repeat(depth)}00${'ff'.repeat(depth)}`);
    expect([127, 128, 100_000].map((depth) => trial.check(nested(depth)))).toEqual([NO_REASON, TOO_DEEP, TOO_DEEP]);
    expectLikeJson(fromHex(`${'c1'.repeat(50_000)}00`), '0');
  });

  it('writes a value that is longer than the tape', () => {
    const payload = fromHex(`9f${`bf015f54${'ff'.repeat(20)}4101ffff`.repeat(3000)}ff`);
    expect(new CborTrial([[]], LENIENT).check(payload)).toBe(NO_REASON);
  });

  it(`gives the same values as strict reading where that succeeds, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    for (let round = 0; round < fuzzScale(1000); round++) {
      const payload = encodeCbor(randomCborValue(random, ANY_CBOR), random);
      expect(decodeCbor(payload, LENIENT)).toEqual(decodeCbor(payload, STRICT));
      expect(trial.check(payload)).toBe(NO_REASON);
    }
  });

  it(`is the same to all readers, whole, cut and damaged, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    const shallow = new CborTrial(PATHS, { ...LENIENT, maxDepth: 2 });
    const seen = new Set<number>();
    for (let round = 0; round < fuzzScale(3000); round++) {
      const payload = fromHex(randomLenientCbor(random));
      expect(trial.check(payload)).toBe(NO_REASON);
      const cut = payload.subarray(0, random.below(payload.length));
      expect(trial.check(cut)).toBe(MALFORMED);
      seen.add(shallow.check(cut));
      for (const reader of [trial, shallow]) seen.add(reader.check(breakCbor(random, payload)));
    }
    expect(seen).toEqual(new Set([NO_REASON, MALFORMED, TOO_DEEP]));
  });
});

describe('what Jackson wrote', () => {
  const lines = readFileSync('test/fixtures/cbor/jackson.tsv', 'utf8').trim().split('\n');
  const rows = lines.map((line) => line.split('\t') as [name: string, hex: string, json: string]);
  const unlikeItsJson: Record<string, string> = { 'not finite': '[null,null]', 'a negative big integer': '-6' };

  it.each(rows.filter(([name]) => name !== 'string references'))('is read: %s', (name, hex, json) => {
    expectLikeJson(fromHex(hex), unlikeItsJson[name] ?? json);
  });

  it('is malformed with string references', () => {
    expect(trial.check(fromHex(rows.find(([name]) => name === 'string references')![1]))).toBe(MALFORMED);
  });
});

describe('what cbor-x writes', () => {
  it('is read with dates, sets, maps, big integers and bytes', () => {
    const value = [new Date(1500), new Set([1]), new Map([[7, NaN]]), -(10n ** 30n), Uint8Array.of(9)];
    expectLikeJson(encode(value), '[1.5,[1],{"7":null},-1e30,[9]]');
  });

  it.each(['useRecords', 'pack', 'bundleStrings', 'structuredClone'])('is malformed, not misread, with %s', (name) => {
    const alarm = { kind: 'a long alarm' };
    const payload = new Encoder({ useRecords: false, [name]: true }).encode([alarm, alarm, alarm]);
    expect(trial.check(payload)).toBe(MALFORMED);
  });
});
