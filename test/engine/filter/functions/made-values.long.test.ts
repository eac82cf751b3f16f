/** All evaluators agree on lists, maps and the extensions over typed values. Other random tests have them over JSON. */
import { describe, expect, it } from 'vitest';
import { Refusal } from '../../../../src/core/error-codes.js';
import { HEADER_MAP_ENTRIES_MAX } from '../../../../src/core/limits/expression-limits.js';
import { agreedVerdict } from '../../../support/filter/function-examples.js';
import { keptMatches } from '../../../support/filter/kept-matches.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { agreedVerdicts, avroSource } from '../../../support/filter/schema-verdicts.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { randomMadeCondition, randomMadeValue } from '../../../support/random/random-made-values.js';
import {
  randomTypedAvro,
  randomTypedProtobuf,
  recordType,
  sized,
  TYPED_AVRO,
  TYPED_FIELDS,
  TYPED_PROTOBUF,
} from '../../../support/random/random-typed.js';
import { debeziumType, WRITTEN } from '../../../support/random/random-written.js';
import { Seeded } from '../../../support/random/seeded.js';
import { releaseTest } from '../../../support/release-test.js';

/** Most conditions read one field, so that a column can answer them, and are true for about half of the results. */
function randomCondition(random: Seeded, fields: readonly string[]): string {
  const names = random.chance(0.6) ? [random.pick(fields)] : fields;
  const name = (): string => random.pick(names);
  const value = (): string => randomMadeValue(random, random.chance(0.2) ? () => randomMadeValue(random, name) : name);
  return random.pick([
    () => randomMadeCondition(random, name),
    () => `bigEndian(string(${value()}).charAt(${random.below(5)})) % 2 == 0`,
    () => `size(string(${value()})) % 2 == 0`,
    () => `${value()} == ${value()}`,
  ])();
}

describe('random filters', FUZZ_SUITE, () => {
  it.each([
    { codec: 'avro', source: TYPED_AVRO, fields: TYPED_FIELDS.avro, randomPayload: randomTypedAvro },
    { codec: 'protobuf', source: TYPED_PROTOBUF, fields: TYPED_FIELDS.protobuf, randomPayload: randomTypedProtobuf },
    { codec: 'avro', ...WRITTEN.avro },
    { codec: 'protobuf', ...WRITTEN.protobuf },
    { codec: 'cbor', ...WRITTEN.cbor },
    { codec: 'msgpack', ...WRITTEN.msgpack },
  ] as const)(
    'kernel, adapter, oracle and columns agree on $codec (%#)',
    ({ codec, source, fields, randomPayload }) => {
      const sources = new Map(source && [[0, source]]);
      const random = new Seeded(fuzzSeed(44));
      let selections = 0;
      for (let round = 0; round < fuzzScale(2000, 50_000); round++) {
        const condition = randomCondition(random, [...fields, 'payload']);
        const payloads = Array.from({ length: 6 }, () => randomPayload(random));
        try {
          const filter = loweredIn('cel', condition, { codec, ...(source && { schemaRefs: [0] }) });
          const records = payloads.map((payload) => [payload.toString('hex'), source && 0] as const);
          const selected = agreedVerdicts([filter], sources, records).map((verdict) => verdict === 'selected');
          const kept = keptMatches(filter, payloads, source);
          expect(kept).toEqual(kept.map((matches, at) => (matches === null ? null : selected[at])));
          selections += selected.filter(Boolean).length;
        } catch (thrown) {
          if (!(thrown instanceof Refusal)) throw new Error(condition, { cause: thrown });
        }
      }
      expect(selections).toBeGreaterThan(fuzzScale(60));
    },
  );
});

it('a column keeps the text of a time that is stored as one', () => {
  const source = avroSource(recordType('R', { at: debeziumType('string', 'ZonedTimestamp') }));
  const filter = loweredIn('cel', 'at.getHours() == 8', { codec: 'avro', schemaRefs: [0] });
  expect(keptMatches(filter, [sized(Buffer.from('2026-01-31T09:00:00+01:00'))], source)).toEqual([true]);
});

releaseTest('the map of all headers has an exact bound', () => {
  const verdicts = [HEADER_MAP_ENTRIES_MAX, HEADER_MAP_ENTRIES_MAX + 1].map((length) => {
    const headers = Object.fromEntries(Array.from({ length }, (_, at) => [at.toString(36), 'a']));
    return agreedVerdict(`size(headers) == ${length}`, { headers });
  });
  expect(verdicts).toEqual(['selected', 'too_large']);
});

describe('too much work', () => {
  const payload = JSON.stringify({ a: Array(300).fill(0), s: 'a'.repeat(100_000), p: 'a{999}'.repeat(9) });

  it.each([
    's.replace("a", s) == ""',
    'a.map(x, s).join(s) == ""',
    `[s]${'.map(x, [x, x, x, x])'.repeat(15)} == []`,
    's.matches(p)',
    's.matches(s)',
    `"a".matches("(?i)" + r"${'(?:\\pL){0}'.repeat(20)}")`,
  ])('in `%s` is a fault', (text) => {
    expect(agreedVerdict(text, { payload })).toBe('too_large');
  });
});
