/**
 * Filters with different limits have different walkers, and in the kernel those write to the same slots. Each filter
 * must still get the oracle's verdict, whichever filters were evaluated before it.
 */
import { describe, expect, it } from 'vitest';
import { avroDecoder } from '../../../../src/engine/codec/avro/decode.js';
import { compileAvro } from '../../../../src/engine/codec/avro/schema.js';
import { decodeCbor } from '../../../../src/engine/codec/cbor/decode.js';
import type { WriterSchema } from '../../../../src/engine/codec/codecs.js';
import { decodeJson } from '../../../../src/engine/codec/json/decode.js';
import { protobufDecoder } from '../../../../src/engine/codec/protobuf/decode.js';
import { compileProtoText } from '../../../../src/engine/codec/protobuf/proto-text.js';
import type { PayloadDecoder } from '../../../../src/engine/codec/value.js';
import type { PayloadWalker } from '../../../../src/engine/codec/walker.js';
import type { PayloadCodec } from '../../../../src/core/codecs.js';
import { PAYLOAD_BYTES_MAX } from '../../../../src/core/limits/limits.js';
import { compileProgram } from '../../../../src/engine/filter/compiled/program.js';
import type { LoweredFilter } from '../../../../src/engine/filter/ir.js';
import { Evaluator } from '../../../../src/engine/filter/reference/evaluate.js';
import { encodeHeaders } from '../../../../src/engine/segment/header-encode.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { storedRecord } from '../../../support/filter/oracle.js';
import { shown } from '../../../support/filter/program.js';
import { cachedRegexEngine } from '../../../support/filter/regex-engine.js';
import { Seeded } from '../../../support/random/seeded.js';
import { beginStaged, gapsFor, stageBatch } from '../../../support/codec/staged-batch.js';
import { WALKER_ENGINES } from '../../../support/codec/walker-engines.js';

const LIMITS = { maxPayloadBytes: PAYLOAD_BYTES_MAX };
const SCHEMA_ID = 7;
const HEADERS = encodeHeaders([{ key: 'agdx.sid', value: { kind: 'u32', value: SCHEMA_ID } }]);

/** They read a slot, the tape, and a value that Protobuf leaves unwritten. */
const CONDITIONS = [
  { 'input.s': { $eq: 'x' } },
  { 'input.l': { $any: { $eq: 'y' } } },
  { 'input.m': { $eq: ['z'] } },
  { 'input.n': { $eq: 0 } },
];

interface Siblings {
  readonly codec: PayloadCodec;
  readonly schema?: WriterSchema;
  readonly decode: PayloadDecoder;
  /** Four sets of limits. */
  readonly limits: readonly Partial<LoweredFilter>[];
  /** Meets all conditions, but its first member exceeds the first two sets of limits. */
  readonly large: Uint8Array;
  /** Is within all limits, and meets no condition. */
  readonly small: Uint8Array;
}

const hex = (text: string): Uint8Array => Buffer.from(text.replaceAll(' ', ''), 'hex');
const DEPTHS = [3, 4, 20, 30].map((depthMax) => ({ depthMax }));
const AVRO = compileAvro(
  JSON.stringify({
    type: 'record',
    name: 'R',
    fields: [
      { name: 'd', type: { type: 'array', items: 'null' } },
      { name: 's', type: 'string' },
      { name: 'l', type: { type: 'array', items: 'string' } },
      { name: 'm', type: { type: 'array', items: 'string' } },
      { name: 'n', type: 'int' },
    ],
  }),
);
const PROTOBUF = compileProtoText(
  'syntax = "proto3"; message M { M d = 1; string s = 2; repeated string l = 3; repeated string m = 4; int32 n = 5; }',
  'M',
);

const CASES: readonly Siblings[] = [
  {
    codec: 'json',
    decode: decodeJson,
    limits: DEPTHS,
    large: Buffer.from('{"d":[[[[[[]]]]]],"s":"\\u0078","l":["\\u0079"],"m":["z"],"n":0}'),
    small: Buffer.from('{"s":"a","l":["b"],"m":["c"],"n":1}'),
  },
  {
    codec: 'cbor',
    decode: decodeCbor,
    limits: DEPTHS,
    large: hex('a5 6164 818181818180 6173 6178 616c 816179 616d 81617a 616e 00'),
    small: hex('a4 6173 6161 616c 816162 616d 816163 616e 01'),
  },
  {
    codec: 'avro',
    schema: AVRO,
    decode: avroDecoder(AVRO),
    // The size limit also limits the number of values, and `large` begins with 100 nulls.
    limits: [32, 64, 256, 512].map((payloadBytesMax) => ({ payloadBytesMax })),
    large: hex('c80100 0278 02027900 02027a00 00'),
    small: hex('00 0261 02026200 02026300 02'),
  },
  {
    codec: 'protobuf',
    schema: PROTOBUF,
    decode: protobufDecoder(PROTOBUF),
    limits: DEPTHS,
    large: hex('0a0a0a080a060a040a020a00 120178 1a0179 22017a'),
    small: hex('120161 1a0162 220163 2801'),
  },
];

describe.each(CASES)('$codec filters with different limits', ({ codec, schema, decode, limits, large, small }) => {
  const filterOptions = { codec, schemaRefs: schema ? [SCHEMA_ID] : [], document: 'input' } as const;
  const filters = limits.flatMap((own) =>
    CONDITIONS.map((condition) => ({ ...loweredIn('iii', JSON.stringify(condition), filterOptions), ...own })),
  );
  const schemas = new Map(schema ? [[SCHEMA_ID, schema]] : []);
  const decoders = schema ? new Map([[SCHEMA_ID, { family: schema.family, decode }]]) : decode;
  const oracleOn = (payload: Uint8Array) =>
    filters.map((filter) =>
      shown(new Evaluator(filter, decoders, cachedRegexEngine).evaluate(storedRecord(HEADERS, payload), LIMITS)),
    );

  it.each(WALKER_ENGINES)('agree with the oracle in any order, in two walks each at most: $name', (engine) => {
    const [onLarge, onSmall] = [oracleOn(large), oracleOn(small)];
    expect(onLarge.map(({ verdict }) => verdict)).toEqual([...Array(8).fill('fault'), ...Array(8).fill('selected')]);
    expect(onSmall.map(({ verdict }) => verdict)).toEqual(Array(16).fill('rejected'));

    let walks = 0;
    const counted = <Walker extends PayloadWalker>(walker: Walker): Walker => {
      const walk = walker.walk.bind(walker);
      walker.walk = (...range) => ((walks += 1), walk(...range));
      return walker;
    };
    const inputs = engine.programInputs(LIMITS);
    const counting: typeof inputs = {
      ...inputs,
      makeWalker: (...given) => counted(inputs.makeWalker(...given)),
      makeSchemaWalker: (...given) => counted(inputs.makeSchemaWalker(...given)),
    };
    // Two programs take turns between records, as the scans of one worker do.
    const programs = [filters, filters.slice(0, 11)].map((some) => compileProgram(some, counting, { schemas }));
    const random = new Seeded(1);
    const records = Array.from({ length: 40 }, () => ({ payload: random.pick([large, small]), headerBlock: HEADERS }));
    const staged = stageBatch(engine, records, gapsFor(random, records));
    for (const [index, { payload }] of records.entries()) {
      const program = random.pick(programs);
      const wanted = payload === large ? onLarge : onSmall;
      const order = Array.from({ length: 40 }, () => random.below(program.count));
      walks = 0;
      beginStaged(program, engine, staged, index);
      expect(order.map((filter) => shown(program.evaluate(filter)))).toEqual(order.map((filter) => wanted[filter]));
      expect(walks).toBeLessThan(2 * limits.length);
    }
  });
});
