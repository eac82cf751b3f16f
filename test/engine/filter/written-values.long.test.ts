/** Random filters over bytes, floats, UUIDs and Debezium's types, and lists of them that outgrow the kernel's tape. */
import { describe, expect, it } from 'vitest';
import { Refusal } from '../../../src/core/error-codes.js';
import { keptMatches } from '../../support/filter/kept-matches.js';
import { loweredIn } from '../../support/filter/languages.js';
import { agreedVerdicts, avroSource } from '../../support/filter/schema-verdicts.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { join, long, randomTypedCondition, sized } from '../../support/random/random-typed.js';
import { debeziumType, floatLE, text, WRITTEN, WRITTEN_VOCABULARY } from '../../support/random/random-written.js';
import { Seeded } from '../../support/random/seeded.js';

describe('random filters', FUZZ_SUITE, () => {
  it.each(['avro', 'protobuf', 'cbor', 'msgpack'] as const)(
    'kernel, adapter, oracle and columns agree on %s',
    (codec) => {
      const { source, fields, randomPayload } = WRITTEN[codec];
      const sources = new Map(source && [[0, source]]);
      const random = new Seeded(fuzzSeed(44));
      const counts = { selected: 0, keptSelected: 0 };
      for (let round = 0; round < fuzzScale(2000, 100_000); round++) {
        const condition = randomTypedCondition(random, fields, WRITTEN_VOCABULARY);
        const payloads = Array.from({ length: 8 }, () => randomPayload(random));
        try {
          const filter = loweredIn('cel', condition, { codec, ...(source && { schemaRefs: [0] }) });
          const records = payloads.map((payload) => [payload.toString('hex'), source && 0] as const);
          const selected = agreedVerdicts([filter], sources, records).map((verdict) => verdict === 'selected');
          const kept = keptMatches(filter, payloads, source);
          expect(kept).toEqual(kept.map((matches, at) => (matches === null ? null : selected[at])));
          counts.selected += selected.filter(Boolean).length;
          counts.keptSelected += kept.filter(Boolean).length;
        } catch (thrown) {
          if (!(thrown instanceof Refusal)) throw new Error(condition, { cause: thrown });
        }
      }
      expect(counts.selected).toBeGreaterThan(fuzzScale(1000));
      expect(counts.keptSelected).toBeGreaterThan(fuzzScale(300));
    },
  );
});

it.each([
  ['float', floatLE(0), floatLE(19.99), '19.99'],
  [debeziumType('string', 'ZonedTimestamp'), join(0), sized(text('1970-01-01T00:00:01Z')), 'timestamp(1)'],
])('%j stays typed in a list that is too long for the tape of the kernel', (items, filler, last, literal) => {
  const payload = join(long(200_001), Buffer.alloc(200_000 * filler.length), last, 0);
  const filter = loweredIn('cel', `payload[size(payload) - 1] == ${literal}`, { codec: 'avro', schemaRefs: [0] });
  const sources = new Map([[0, avroSource({ type: 'array', items })]]);
  expect(agreedVerdicts([filter], sources, [[payload.toString('hex'), 0]])).toEqual(['selected']);
});
