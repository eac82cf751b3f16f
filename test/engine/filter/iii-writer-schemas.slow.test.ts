/**
 * `iii` and CEL over writer schemas: what filters ask of elements, members and whole values of Avro and Protobuf
 * payloads is answered as the oracle answers it, defaults that no payload writes included.
 */
import { describe, expect, it } from 'vitest';
import { avroDecoder } from '../../../src/engine/codec/avro/decode.js';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { protobufDecoder } from '../../../src/engine/codec/protobuf/decode.js';
import { compileProtoText } from '../../../src/engine/codec/protobuf/proto-text.js';
import { compileProtobuf } from '../../../src/engine/codec/protobuf/schema.js';
import type { PayloadDecoder, Value } from '../../../src/engine/codec/value.js';
import type { WriterSchema } from '../../../src/engine/codec/codecs.js';
import { SELECTED, verdictOf } from '../../../src/core/record/verdict.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import { recordDecodersOf } from '../../../src/engine/filter/reference/record-values.js';
import { unpackPayload } from '../../../src/engine/segment/compressed-payload.js';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { iiiAbout } from '../../support/filter/iii-about-value.js';
import { loweredIn } from '../../support/filter/languages.js';
import { storedRecord } from '../../support/filter/oracle.js';
import { randomAvroDatum, randomAvroSchema } from '../../support/random/random-avro.js';
import { randomExpression } from '../../support/random/random-expressions.js';
import { randomDescriptorSet, randomPayload } from '../../support/random/random-protobuf.js';
import { cachedRegexEngine } from '../../support/filter/regex-engine.js';
import { Seeded } from '../../support/random/seeded.js';
import { beginStaged, gapsFor, stageBatch } from '../../support/codec/staged-batch.js';
import { WALKER_ENGINES } from '../../support/codec/walker-engines.js';

const LIMITS = { maxPayloadBytes: 1 << 20, maxDepth: 64 };
const SCHEMA_ID = 7;
const HEADERS = encodeHeaders([{ key: 'agdx.sid', value: { kind: 'u32', value: SCHEMA_ID } }]);
/** CEL can begin with a map too, but its names are no paths or operators. */
const IS_III = /^\{("input|"\$|\}$)/;
const SEED = fuzzSeed(11);
const SCHEMAS = fuzzScale(150, 3000);

/** Compares all engines with the oracle on every pair; how many were selected, and how many there were. */
function judge(
  schema: WriterSchema,
  decode: PayloadDecoder,
  payloads: readonly Uint8Array[],
  texts: readonly string[],
  random: Seeded,
): { pairs: number; selected: number } {
  const filterOptions = { codec: schema.family, schemaRefs: [SCHEMA_ID] } as const;
  const filters = texts.map((text) =>
    IS_III.test(text)
      ? loweredIn('iii', text, { ...filterOptions, document: 'input' })
      : loweredIn('cel', text, filterOptions),
  );
  const listed = new Map([[SCHEMA_ID, { family: schema.family, decode }]]);
  // A random payload can be a Snappy block by chance, as 01 00 00 is.
  const decoders = { ...recordDecodersOf(listed), unpack: unpackPayload };
  const oracles = filters.map((filter) => new Evaluator(filter, decoders, cachedRegexEngine));
  const records = payloads.map((payload) => ({ payload, headerBlock: HEADERS }));
  const wanted = payloads.map((payload) =>
    oracles.map((oracle) => oracle.evaluate(storedRecord(HEADERS, payload), LIMITS)),
  );
  const gaps = gapsFor(random, records);
  for (const engine of WALKER_ENGINES) {
    const program = compileProgram(filters, engine.programInputs(LIMITS), { schemas: new Map([[SCHEMA_ID, schema]]) });
    const staged = stageBatch(engine, records, gaps);
    for (const [index, payload] of payloads.entries()) {
      beginStaged(program, engine, staged, index);
      for (const [filter, text] of texts.entries()) {
        const [given, right] = [program.evaluate(filter), wanted[index]![filter]];
        if (given === right) continue;
        throw new Error(`${engine.name}: ${text}: ${Buffer.from(payload).toString('hex')}: ${given}, not ${right}`);
      }
    }
  }
  const outcomes = wanted.flat();
  return { pairs: outcomes.length, selected: outcomes.filter((given) => verdictOf(given) === SELECTED).length };
}

/** Filters about the values of the payloads that are valid. */
function textsAbout(random: Seeded, decode: PayloadDecoder, payloads: readonly Uint8Array[]): string[] {
  return payloads.flatMap((payload) => {
    const decoded = decode(payload, LIMITS);
    if (!decoded.ok) return [];
    const { value } = decoded;
    return [iiiAbout(random, value), iiiAbout(random, value), randomExpression(random, pathsInto(random, value))];
  });
}

/** The CEL paths of a value and of one entry on each level below it. */
function pathsInto(random: Seeded, value: Value, path = 'payload'): string[] {
  const entries = value instanceof Map || Array.isArray(value) ? [...value.entries()] : [];
  if (entries.length === 0) return [path];
  const [key, inner] = random.pick(entries);
  return [path, ...pathsInto(random, inner, `${path}[${JSON.stringify(key)}]`)];
}

describe(`engines and oracle, seed ${SEED},`, () => {
  it.each(['avro', 'protobuf'] as const)('agree about random %s payloads', (family) => {
    const seen = { pairs: 0, selected: 0 };
    for (let round = 0; round < SCHEMAS; round++) {
      const random = new Seeded(SEED * 1_000_003 + round);
      const avro = family === 'avro' ? compileAvro(JSON.stringify(randomAvroSchema(random))) : null;
      const schema = avro ?? compileProtobuf(randomDescriptorSet(random, 0), 'r.M0');
      const decode = schema.family === 'avro' ? avroDecoder(schema) : protobufDecoder(schema);
      const style = { chanceLeft: 0.4, chanceFault: 0, levelsMax: 1 };
      const payloads = Array.from({ length: 4 }, () =>
        schema.family === 'avro'
          ? Uint8Array.from(randomAvroDatum(random, schema.root, 6))
          : randomPayload(random, schema.root, style),
      );
      const texts = textsAbout(random, decode, payloads);
      if (texts.length === 0) continue;
      const { pairs, selected } = judge(schema, decode, payloads, texts, random);
      seen.pairs += pairs;
      seen.selected += selected;
    }
    expect(seen.selected / seen.pairs).toBeGreaterThan(0.1);
    expect(seen.selected / seen.pairs).toBeLessThan(0.9);
  });
});

describe('defaults of messages', () => {
  const schema = compileProtoText(
    'syntax = "proto3"; message M { repeated E e = 1; } message E { int32 x = 1; string s = 2; repeated int32 l = 3; }',
    'M',
  );
  const payloads = ['', '0a00', '0a020801 0a00', '0a020801 0a031201 61', '0a04 1a020102'].map((hex) =>
    Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex')),
  );

  it.each([
    ['{"input.e":{"$any":{"@.x":{"$eq":0}}}}', 4],
    ['{"input.e":{"$any":{"@.x":{"$eq":0},"@.s":{"$eq":"a"}}}}', 1],
    ['{"input.e":{"$any":{"$eq":{"x":0,"s":"","l":[]}}}}', 2],
    ['{"input.e":{"$any":{"$eq":{"x":0,"s":""}}}}', 0],
    ['{"input.e":{"$any":{"$eq":{"x":1,"s":"","l":[]}}}}', 2],
    ['{"input.e.1.x":{"$eq":0}}', 2],
    ['{"input.e.0.l.1":{"$eq":2}}', 1],
    ['{"input":{"$eq":{"e":[]}}}', 1],
    ['e.exists(one, one.x == 0 && one.s == "a")', 1],
    ['e.all(one, size(one) == 3 && one.exists_one(name, name == "x"))', 5],
    ['e.exists(one, one.exists(name, one[name] == 1))', 2],
    ['e.exists(one, one != e[0])', 2],
  ])('stand where nothing is written: %s', (text, selected) => {
    expect(judge(schema, protobufDecoder(schema), payloads, [text], new Seeded(1)).selected).toBe(selected);
  });
});
