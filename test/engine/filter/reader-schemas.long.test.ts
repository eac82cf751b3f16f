/** What a filter sees of Avro records through a reader schema (docs/contract/schema-payloads.md §3). */
import { describe, expect, it } from 'vitest';
import { avroDecoder } from '../../../src/engine/codec/avro/decode.js';
import { resolveAvro } from '../../../src/engine/codec/avro/resolve.js';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { planColumns } from '../../../src/engine/scan/columns/plan.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { iiiAbout } from '../../support/filter/iii-about-value.js';
import { loweredIn } from '../../support/filter/languages.js';
import { randomAvroDatum, randomAvroSchema } from '../../support/random/random-avro.js';
import { agreedVerdicts, avroSource, equalTo } from '../../support/filter/schema-verdicts.js';
import { Seeded } from '../../support/random/seeded.js';

const record = (fields: object[], name = 'R') => ({ type: 'record', name, fields });
const field = (name: string, type: unknown, more = {}) => ({ name, type, ...more });
const added = (type: unknown, value: unknown) => record([field('a', type, { default: value })]);
const choice = (symbols: string[], more = {}) => ({ type: 'enum', name: 'E', symbols, ...more });
const compile = (schema: unknown) => compileAvro(JSON.stringify(schema));
const sourcesOf = (...schemas: unknown[]) => new Map(schemas.map((schema, id) => [id, avroSource(schema)]));

const EMPTY = record([]);
const A_AND_B = record([field('a', 'int'), field('b', 'int')]);
const THROUGH_READER = { schemaRefs: [0], readerSchema: 1 };

describe('a reader schema', () => {
  it.each<[string, unknown, unknown, string, unknown]>([
    ['hides every field', A_AND_B, EMPTY, '0204', {}],
    ['prefers a name to an alias', A_AND_B, record([field('b', 'int', { aliases: ['a'] })]), '0204', { b: 2 }],
    [
      'gives a written field to one reader field',
      A_AND_B,
      record([field('c', 'int', { aliases: ['a'], default: 9 }), field('a', 'int')]),
      '0204',
      { a: 1, c: 9 },
    ],
    ['ignores namespaces', record([], 'old.R'), record([], 'new.R'), '', {}],
    ['keeps a written null', added(['null', 'int'], null), added(['int', 'null'], 5), '00', { a: null }],
    ['prefers the same type to a promotion', 'int', ['float', 'int'], '82808010', 16_777_217],
    ['rounds to a float', 'int', ['null', 'float'], '82808010', 16_777_216],
    ['reads bytes as text', 'bytes', 'string', '0275', 'u'],
    ['reads text as bytes', 'string', 'bytes', '0275', [0x75]],
    ['has a default of bytes', EMPTY, added('bytes', 'ÿa'), '', { a: [255, 97] }],
    ['has a default of a later branch', EMPTY, added(['null', 'string'], 'é'), '', { a: 'é' }],
    ['rounds the default of a float', EMPTY, added('float', 0.1), '', { a: Math.fround(0.1) }],
  ])('%s', (_what, writer, reader, hex, value) => {
    expect(agreedVerdicts([equalTo(value, THROUGH_READER)], sourcesOf(writer, reader), [[hex, 0]])).toEqual([
      'selected',
    ]);
  });

  it('still validates the fields that it hides', () => {
    const sources = sourcesOf(record([field('a', 'string')]), EMPTY);
    expect(agreedVerdicts([equalTo({}, THROUGH_READER)], sources, [['02ff', 0]])).toEqual(['fault malformed']);
  });

  it('has columns of its own, as have strict rules', () => {
    const plain = equalTo(1, { schemaRefs: [0] });
    const filters = [
      plain,
      plain,
      { ...plain, isLenient: false },
      { ...plain, readerSchema: 1 },
      { ...plain, readerSchema: 2 },
    ];
    expect(planColumns(filters, { maxPayloadBytes: 100 }, String)?.columns).toHaveLength(4);
  });

  let doubling: object = record([], 'D0');
  for (let level = 1; level < 30; level++) {
    doubling = record(
      [field('a', doubling, { default: {} }), field('b', `D${level - 1}`, { default: {} })],
      `D${level}`,
    );
  }

  it.each<[string, unknown, unknown, string]>([
    ['a new field without a default', EMPTY, A_AND_B, 'Field "a" of "R" is not written'],
    ['a default of another type', EMPTY, added('int', 2 ** 31), 'a default of its type'],
    ['a narrower number', 'long', 'int', 'The root can hold "long"'],
    ['a missing branch', added(['null', 'int'], null), added('int', 1), 'Field "a" of "R" can hold "null"'],
    ['a missing symbol', choice(['A', 'B']), choice(['A'], { default: 'C' }), 'lacks the symbol "B"'],
    ['another name', EMPTY, record([], 'S'), 'can hold "R"'],
    ['another size', { type: 'fixed', name: 'F', size: 1 }, { type: 'fixed', name: 'F', size: 2 }, 'can hold "F"'],
    ['a default that contains itself', EMPTY, added('R', {}), 'levels deep'],
    ['defaults that double at each level', EMPTY, added(doubling, {}), 'too complex'],
  ])('is refused for %s', (_what, writer, reader, message) => {
    expect(() => resolveAvro(compile(writer), compile(reader))).toThrow(message);
  });
});

const DEFAULTS: readonly (readonly [unknown, unknown])[] = [
  ['string', '衛星'],
  ['long', -(2 ** 53)],
  ['int', 7],
  ['double', -0.5],
  ['boolean', true],
  ['boolean', false],
  ['bytes', 'ab'],
  [['null', 'int'], null],
  [
    { type: 'map', values: { type: 'array', items: ['string', 'int'] } },
    { a: [], b: ['x', 2] },
  ],
];
const WIDER: Readonly<Record<string, string>> = { int: 'float', long: 'double', string: 'bytes', bytes: 'string' };

/** Returns a later version of a schema, with fields dropped, renamed, promoted and added. */
function evolved(random: Seeded, schema: unknown): unknown {
  const text = JSON.stringify(schema);
  const isNeeded = (type: unknown): boolean =>
    [...JSON.stringify(type).matchAll(/"(?:record|enum|fixed)","name":"([^"]+)"/g)].some(
      ([, name]) => text.split(`${name}"`).length > 2,
    );
  return JSON.parse(text, (key, fields: { name: string; type: unknown }[]) => {
    if (key !== 'fields') return fields;
    const kept = fields.filter(({ type }) => isNeeded(type) || random.chance(0.6));
    const changed = kept.map(({ name, type }) =>
      random.chance(0.5)
        ? field(name, type)
        : field(`${name}2`, (typeof type === 'string' && WIDER[type]) || type, { aliases: [name] }),
    );
    const [type, value] = random.pick(DEFAULTS);
    return random.chance(0.7) ? [field('added', type, { default: value }), ...changed] : changed;
  });
}

const SEED = fuzzSeed(23);

it(`engines and oracle agree on filters with different reader schemas in one program, seed ${SEED}`, FUZZ_SUITE, () => {
  const verdicts: string[] = [];
  for (let round = 0; round < fuzzScale(400, 3000); round++) {
    const random = new Seeded(SEED * 1_000_003 + round);
    const first = record([field('x', randomAvroSchema(random)), field('y', 'long')], 'Root');
    const versions = [first, evolved(random, first), evolved(random, first)];
    const writer = compile(first);
    const decoders = versions.map((version) => avroDecoder(resolveAvro(writer, compile(version))));
    const payloads = Array.from({ length: 3 }, () => Buffer.from(randomAvroDatum(random, writer.root, 6)));
    const filters = [...payloads, ...payloads].flatMap((payload) =>
      decoders.map((decode, id) => {
        const decoded = decode(payload, { maxPayloadBytes: 1 << 20, maxDepth: 64 });
        const text = iiiAbout(random, decoded.ok ? decoded.value : null);
        return loweredIn('iii', text, {
          codec: 'avro',
          document: 'input',
          schemaRefs: [0],
          ...(id > 0 && { readerSchema: id }),
        });
      }),
    );
    const records = payloads.map((payload) => [`00 00000000 ${payload.toString('hex')}`] as const);
    const limits = { maxPayloadBytes: random.pick([16, 4096, 4096]), maxDepth: random.pick([2, 64, 64]) };
    verdicts.push(...agreedVerdicts(filters, sourcesOf(...versions), records, limits));
  }
  expect(verdicts.filter((verdict) => verdict === 'selected').length).toBeGreaterThan(verdicts.length / 10);
  expect(verdicts).toEqual(expect.arrayContaining(['rejected', 'fault too_deep', 'fault too_large']));
});
