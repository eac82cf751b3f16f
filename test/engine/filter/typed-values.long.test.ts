/** What decimals, times, enums, wrappers and NaN mean to `cel` (docs/contract/typed-values.md), in every evaluator. */
import { describe, expect, it } from 'vitest';
import { avroDecoder } from '../../../src/engine/codec/avro/decode.js';
import { compileSchema } from '../../../src/engine/codec/codecs.js';
import { protobufDecoder } from '../../../src/engine/codec/protobuf/decode.js';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { Refusal } from '../../../src/core/error-codes.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { readableJson } from '../../../src/engine/filter/typed-values.js';
import { keptMatches } from '../../support/filter/kept-matches.js';
import { loweredIn } from '../../support/filter/languages.js';
import { DEFAULT_LIMITS } from '../../support/filter/program.js';
import { agreedVerdicts, avroSource } from '../../support/filter/schema-verdicts.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import {
  decimalType,
  double,
  field,
  join,
  jsonList,
  jsonStruct,
  jsonValue,
  long,
  randomTypedAvro,
  randomTypedCondition,
  randomTypedProtobuf,
  recordType,
  sized,
  timeType,
  TYPED_AVRO,
  TYPED_FIELDS,
  TYPED_PROTOBUF,
  units,
} from '../../support/random/random-typed.js';
import { Seeded } from '../../support/random/seeded.js';

const codecOf = ({ kind }: SchemaSource) => (kind === 'avro' ? 'avro' : 'protobuf');
const cel = (text: string, source: SchemaSource, more = {}) =>
  loweredIn('cel', text, { codec: codecOf(source), schemaRefs: [0], ...more });

function verdicts(
  filters: readonly LoweredFilter[],
  payloads: readonly Buffer[],
  ...sources: SchemaSource[]
): string[] {
  return agreedVerdicts(
    filters,
    new Map(sources.entries()),
    payloads.map((payload) => [payload.toString('hex'), 0]),
  );
}

/** Returns the conditions, one on each line, that don't select the payload. */
function notHolding(conditions: string, payload: Buffer, source: SchemaSource, reader?: SchemaSource): string[] {
  const texts = conditions.trim().split(/\s*\n\s*/);
  const filters = texts.map((text) => cel(text, source, reader && { readerSchema: 1 }));
  const found = verdicts(filters, [payload], source, ...(reader ? [reader] : []));
  return texts.filter((_, at) => found[at] !== 'selected');
}

const NEW_YEAR = 'timestamp("2026-01-01T00:00:00Z")';

const AVRO_ORDER = join(
  sized(units(4058n)),
  units(10n ** 19n + 1n, 16),
  long(1_767_225_600_000n),
  long(1_767_229_200_000n),
  long(1_767_225_600_000_000_001n),
  long(20_454),
  double(NaN),
  join(long(3), sized(units(-5n))),
  join(long(2), sized(units(10n)), sized(units(20n)), 0),
  join(long(1), sized(Buffer.from('a')), long(2n ** 63n - 1n), 0),
  join(long(2), long(0), sized(units(405_800n)), long(1), long(405_800), 0),
);

const PROTOBUF_ORDER = join(
  field(1, field(1, units(4050n)), field(3, 2n)),
  field(2, field(1, 1_767_225_600n), field(2, 5n)),
  field(3, field(1, -1n), field(2, -500_000_000n)),
  field(4, 2n),
  field(5, field(1, 'north')),
  field(7, field(1, 1n)),
  field(8, jsonStruct({ color: 'red', gone: null, sizes: [1, 2], inner: { fields: true } })),
  field(9, jsonValue('text')),
  field(10, jsonList(['a', 2])),
  field(11, -Infinity),
  field(12, 7n),
  field(12, 1n),
  field(14, field(6)),
  field(15, field(1, 'south')),
);

describe('Avro values', () => {
  it.each([
    [
      'decimals compare exactly',
      `
      amount > 10 && amount == 40.58 && amount != 40.580000000000005 && amount in [1, 40.58] && amount < 41
      wide > 10 && wide != 10.0 && wide < 10.000000000000002 && either == -0.5
      0.1 in amounts && amounts[0] + amounts[1] == 0.3 && amount * 3 == 121.74 && -amount == -40.58
      wide != 10.000000000000000001 && wide * 1000000000000000000 == 10000000000000000001u
      wide - 10 > 0 && string(wide * wide) == "100.000000000000000020000000000000000001"
      double(amount) == 40.58 && int(amount) == 40 && string(amounts[0]) == "0.10" && string(either) == "-0.5"
      items[0].amount == amount && items.exists_one(i, i.amount == 40.58) && items[1].amount == 405800`,
    ],
    [
      'times compare with times',
      `
      at == ${NEW_YEAR} && day == at && fine > at && timestamp(day) == ${NEW_YEAR} && timestamp(at, "ms") == at
      sent - at == duration("1h") && fine - at == duration("1ns") && at + duration("1h") == sent
      times.a > timestamp("9999-12-31T23:59:59Z") && string(timestamp(fine)) == "2026-01-01T00:00:00.000000001Z"`,
    ],
    [
      'NaN equals nothing',
      `
      ratio != 1 && !(ratio == 1) && !(ratio < 1) && !(ratio >= 1.5) && !(ratio in [1, 2]) && ratio != ratio`,
    ],
    [
      'the plain reading stays',
      `
      at == 1767225600000 && day == 20454 && sent - at == 3600000 && string(at) == "1767225600000" && int(at) == at
      size(amount) == 2 && amount[0] == 15 && hex(amount) == "0fda" && amount.exists(b, b == 218)`,
    ],
  ])('%s', (_what, conditions) => {
    expect(notHolding(conditions, AVRO_ORDER, TYPED_AVRO)).toEqual([]);
  });

  it("keep the writer's meaning under a reader schema, and else take the reader's", () => {
    const writer = recordType('R', { hidden: decimalType(1), amount: decimalType(2), at: 'long' });
    const reader = recordType('R', { amount: decimalType(4), at: timeType('timestamp-millis') });
    const defaults = [
      { name: 'fee', type: decimalType(2), default: 'd' },
      { name: 'day', type: timeType('date'), default: 20_454 },
    ];
    const payload = join(sized(units(1n)), sized(units(4058n)), long(1_767_225_600_000n));
    const conditions = `amount == 40.58 && at == ${NEW_YEAR} && fee == 1 && day == at\n size(payload) == 4`;
    const withDefaults = avroSource({ ...reader, fields: [...reader.fields, ...defaults] });
    expect(notHolding(conditions, payload, avroSource(writer), withDefaults)).toEqual([]);
  });

  it('stay typed in a list that is too long for the tape of the kernel', () => {
    const source = avroSource({ type: 'array', items: timeType('timestamp-nanos') });
    const payload = join(long(200_000), Buffer.alloc(199_999), long(1_767_225_600n * 10n ** 9n), 0);
    expect(notHolding(`payload[size(payload) - 1] == ${NEW_YEAR}`, payload, source)).toEqual([]);
  });

  it('are a mismatch if a decimal is too long to read', () => {
    const source = avroSource(decimalType(0));
    const payloads = [sized(units(11n, 64)), sized(units(11n, 65))];
    expect(verdicts([cel('payload > 10', source)], payloads, source)).toEqual(['selected', 'rejected type_mismatch']);
  });
});

describe('Protobuf values', () => {
  it.each([
    [
      'decimals and times',
      `
      amount == 40.5 && amount > 10 && string(amount) == "40.50"
      at > ${NEW_YEAR} && timestamp(at) - ${NEW_YEAR} == duration("5ns") && took == duration("-1.5s") && at + took < at`,
    ],
    [
      'enums',
      `
      status == "PAID"
      status == "SETTLED"
      status in ["OPEN", "SETTLED"] && status != "OPEN" && !(status != "SETTLED") && status.startsWith("PA")
      string(status) == "PAID" && string(history[0]) == "7" && history[0] != "UNSET" && "OPEN" in history
      items.exists(i, i.status == "UNSET")`,
    ],
    [
      'wrappers',
      `
      region == "north"
      flag && region.matches("^no") && size(region) == 5 && "south" in regions && items[0].count == 0
      count == null
      count != 1 && !has(count) && items.all(i, i.region == null && !has(i.region) && i.count + 1 == 1)`,
    ],
    [
      'JSON',
      `
      meta.color == "red" && meta.fields.color == "red" && meta.sizes[1] == 2 && meta.inner.fields
      meta.gone == null && has(meta.gone) && !has(meta.other) && "color" in meta && size(meta) == 4
      meta.sizes.all(n, n > 0) && meta.exists(key, key == "inner") && meta.inner == json('{"fields": true}')
      any == "text" && list[1] == 2 && "a" in list && items[0].any == null`,
    ],
    ['infinities', 'ratio < -1e308 && ratio == double("-Inf")'],
    [
      'the plain reading stays',
      `
      status == 2
      at.seconds > 0 && amount.scale == 2 && region.value == "north" && status + 1 == 3 && string(int(status)) == "2"
      meta.fields.color.string_value == "red" && meta.fields.gone.null_value == 0 && list.values[0].string_value == "a"
      has(any.string_value) && !has(any.number_value) && !has(note) && "note" in payload && !("count" in payload)`,
    ],
  ])('%s', (_what, conditions) => {
    expect(notHolding(conditions, PROTOBUF_ORDER, TYPED_PROTOBUF)).toEqual([]);
  });

  it('have no fields in an unset wrapper', () => {
    const filters = ['count.value != 1', '!has(count.value)'].map((text) => cel(text, TYPED_PROTOBUF));
    expect(verdicts(filters, [PROTOBUF_ORDER], TYPED_PROTOBUF)).toEqual(['rejected', 'selected']);
  });

  it('stay plain if a message only has a well-known name', () => {
    const text = 'syntax = "proto3"; package google.protobuf; message Timestamp { string seconds = 1; }';
    const source: SchemaSource = { kind: 'proto_text', text, messageType: '' };
    expect(notHolding(`payload != timestamp(0) && seconds == ""`, join(), source)).toEqual([]);
  });
});

describe('the other languages, in one pass with cel', () => {
  it.each([
    ['a decimal as bytes', TYPED_AVRO, { 'input.amount': { $eq: [15, 218] } }, 'amount == 40.58'],
    ['an enum as a number', TYPED_PROTOBUF, { 'input.status': { $ne: 'PAID' } }, 'status == "PAID"'],
    ['a wrapper as an object', TYPED_PROTOBUF, { 'input.region': { $eq: { value: 'north' } } }, 'region == "north"'],
  ])('see %s, and NaN as a fault', (_what, source, input, text) => {
    const options = { codec: codecOf(source), schemaRefs: [0] } as const;
    const iii = loweredIn('iii', JSON.stringify(input), { ...options, document: 'input' });
    const [odd, nonFinite] = source === TYPED_AVRO ? [AVRO_ORDER, NaN] : [PROTOBUF_ORDER, -Infinity];
    const finite = Buffer.from(odd).fill(0, odd.indexOf(double(nonFinite)), odd.indexOf(double(nonFinite)) + 8);
    expect(verdicts([iii, cel(text, source)], [finite, odd], source)).toEqual([
      'selected',
      'selected',
      'fault malformed',
      'selected',
    ]);
  });
});

describe('readable JSON', () => {
  const readable = (source: SchemaSource, payload: Buffer): string => {
    const schema = compileSchema(source);
    const decode = schema.family === 'avro' ? avroDecoder(schema) : protobufDecoder(schema);
    const decoded = decode(payload, { ...DEFAULT_LIMITS, isTyped: true });
    return decoded.ok ? readableJson(decoded.value) : 'a fault';
  };

  it('has exact decimals and times in RFC 3339, and a time beyond the year 9999 as its number', () => {
    expect(readable(TYPED_AVRO, AVRO_ORDER)).toBe(
      '{"amount":40.58,"wide":10.000000000000000001,"at":"2026-01-01T00:00:00Z","sent":"2026-01-01T01:00:00Z",' +
        '"fine":"2026-01-01T00:00:00.000000001Z","day":"2026-01-01T00:00:00Z","ratio":"NaN","either":-0.5,' +
        '"amounts":[0.10,0.20],"times":{"a":9223372036854775807},"items":[{"amount":40.5800},{"amount":405800}]}',
    );
  });

  it('has the names of enums, and what wrappers hold', () => {
    expect(JSON.parse(readable(TYPED_PROTOBUF, PROTOBUF_ORDER))).toMatchObject({
      took: '-1.5s',
      status: 'PAID',
      region: 'north',
      meta: { color: 'red', gone: null, sizes: [1, 2] },
      ratio: '-Infinity',
      history: [7, 'OPEN'],
    });
  });
});

describe('random filters', FUZZ_SUITE, () => {
  it.each([
    ['avro', TYPED_AVRO, randomTypedAvro],
    ['protobuf', TYPED_PROTOBUF, randomTypedProtobuf],
  ] as const)('kernel, adapter, oracle and columns agree on typed %s', (codec, source, randomPayload) => {
    const random = new Seeded(fuzzSeed(25));
    const counts = { selected: 0, keptSelected: 0 };
    for (let round = 0; round < fuzzScale(2000, 100_000); round++) {
      const text = randomTypedCondition(random, TYPED_FIELDS[codec]);
      const payloads = Array.from({ length: 8 }, () => randomPayload(random));
      try {
        const filter = cel(text, source);
        const selected = verdicts([filter], payloads, source).map((verdict) => verdict === 'selected');
        const kept = keptMatches(filter, payloads, source);
        expect(kept).toEqual(kept.map((matches, at) => (matches === null ? null : selected[at])));
        counts.selected += selected.filter(Boolean).length;
        counts.keptSelected += kept.filter(Boolean).length;
      } catch (thrown) {
        if (!(thrown instanceof Refusal)) throw new Error(text, { cause: thrown });
      }
    }
    expect(counts.selected).toBeGreaterThan(fuzzScale(1000));
    expect(counts.keptSelected).toBeGreaterThan(fuzzScale(300));
  });
});
