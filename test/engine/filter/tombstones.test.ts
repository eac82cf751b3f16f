/**
 * Records without a payload, as Kafka has them (docs/contract/logs.md §5): every path is missing, `present` is false, and nothing of
 * it is a fault, in every language, codec and engine, whatever the headers say of the payload that isn't there.
 */
import { describe, expect, it } from 'vitest';
import { PAYLOAD_BYTES_MAX } from '../../../src/core/limits/limits.js';
import { MARK_NULL_PAYLOAD, MARK_ODD_HEADERS } from '../../../src/core/record/record-marks.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import { encodeHeaders, type HeaderInput } from '../../../src/engine/segment/header-encode.js';
import { loweredIn } from '../../support/filter/languages.js';
import { storedRecord } from '../../support/filter/oracle.js';
import { shown } from '../../support/filter/program.js';
import { cachedRegexEngine } from '../../support/filter/regex-engine.js';
import { compiledSchemas, decodersOf, type Sources } from '../../support/filter/schemas.js';
import { Seeded } from '../../support/random/seeded.js';
import { beginStaged, gapsFor, type RecordBytes, stageBatch } from '../../support/codec/staged-batch.js';
import { WALKER_ENGINES } from '../../support/codec/walker-engines.js';

const LIMITS = { maxPayloadBytes: PAYLOAD_BYTES_MAX };

/** `message Plot { int32 row = 1; }` as a FileDescriptorSet. */
const PLOTS = Buffer.from(
  '0a290a0a706c6f742e70726f746f22130a04506c6f74120b0a03726f77180120012805620670726f746f33',
  'hex',
);
const SOURCES: Sources = new Map([
  [7, { kind: 'avro', schema: '{"type":"record","name":"Plot","fields":[{"name":"row","type":"int"}]}' }],
  [8, { kind: 'protobuf', descriptorSet: PLOTS, messageType: 'Plot' }],
]);
const SCHEMA_REFS: Readonly<Record<string, readonly number[]>> = { avro: [7], protobuf: [8] };

const ROW_IS_1 = { pred: { field: 'row', op: 'eq', value: { kind: 'int', value: 1 } } };

/** By language: filters, and whether they select a record in which every path is missing. */
const FILTERS: Readonly<Record<string, readonly (readonly [filter: object, isSelected: boolean])[]>> = {
  laser: [
    [{ present: 'row' }, false],
    [{ not: { present: 'row' } }, true],
    [ROW_IS_1, false],
    [{ not: ROW_IS_1 }, false],
    [{ any: [ROW_IS_1, { not: { present: 'row' } }] }, true],
    [{ text: { field: 'row', kind: 'regex', pattern: '.*' } }, false],
    [{ pred: { field: 'row', op: 'in', value: { kind: 'list', value: [{ kind: 'int', value: 1 }] } } }, false],
  ],
  net: [
    [{ path: 'row', value: 1 }, false],
    [{ path: 'row', value: null }, false],
    [{ path: '', value: null }, false],
    [{ $not: { path: 'row', value: 1 } }, true],
  ],
  iii: [
    [{ 'input.row': { $exists: true } }, false],
    [{ 'input.row': { $exists: false } }, true],
    [{ input: { $exists: false } }, true],
    [{ 'input.row': { $eq: null } }, false],
    [{ 'input.row': { $ne: 1 } }, true],
    [{ 'input.row': { $any: {} } }, false],
  ],
};

const CODECS: readonly (readonly [language: string, codec: string])[] = [
  ...['json', 'cbor', 'avro', 'protobuf'].flatMap((codec) => [['laser', codec] as const, ['iii', codec] as const]),
  ['net', 'json'],
];

/** Every policy that would show a fault, a foreign payload or a mismatch. */
const SHOWING = { faultPolicy: 'stop', foreignPolicy: 'pass', mismatchPolicy: 'pass' } as const;

function compiled(language: string, codec: string, filter: object): LoweredFilter {
  const schemaRefs = SCHEMA_REFS[codec] ?? [];
  if (language !== 'laser') {
    const document = language === 'iii' ? 'input' : 'payload';
    return loweredIn(language, JSON.stringify(filter), { ...SHOWING, codec: codec as 'json', schemaRefs, document });
  }
  const document = { v: 1, evaluator_version: 1, expr: filter, codec, foreign_policy: 'pass', mismatch_policy: 'pass' };
  return loweredIn(
    language,
    JSON.stringify({ ...document, ...(schemaRefs.length > 0 && { schema_refs: schemaRefs }) }),
  );
}

const tombstone = (headers: readonly HeaderInput[]): RecordBytes => ({
  payload: new Uint8Array(0),
  headerBlock: encodeHeaders(headers, true),
  marks: MARK_NULL_PAYLOAD | MARK_ODD_HEADERS,
});

const RECORDS: readonly RecordBytes[] = [
  tombstone([]),
  tombstone([{ key: 'agdx.ct', value: { kind: 'u8', value: 4 } }]),
  tombstone([{ key: 'agdx.sid', value: { kind: 'u32', value: 99 } }]),
  tombstone([
    { key: 'agdx.ct', value: { kind: 'null', value: null } },
    { key: '', value: { kind: 'raw', value: new Uint8Array(0) } },
    { key: 'long', value: { kind: 'raw', value: new Uint8Array(300).fill(0x61) } },
  ]),
];

describe.each(CODECS)('a record without a payload, in %s over %s,', (language, codec) => {
  const filters = FILTERS[language]!.map(([filter]) => compiled(language, codec, filter));
  const wanted = FILTERS[language]!.map(([, isSelected]) => ({
    verdict: isSelected ? 'selected' : 'rejected',
    reason: null,
  }));

  it('has no values for the plain evaluator', () => {
    const oracles = filters.map((filter) => new Evaluator(filter, decodersOf(filter, SOURCES), cachedRegexEngine));
    for (const { payload, headerBlock, marks } of RECORDS) {
      const record = storedRecord(headerBlock, payload, marks);
      expect(oracles.map((oracle) => shown(oracle.evaluate(record, LIMITS)))).toEqual(wanted);
    }
  });

  it.each(WALKER_ENGINES)('has none for the program over the $name', (engine) => {
    const program = compileProgram(filters, engine.programInputs(LIMITS), { schemas: compiledSchemas(SOURCES) });
    const staged = stageBatch(engine, RECORDS, gapsFor(new Seeded(1), RECORDS));
    for (const index of RECORDS.keys()) {
      beginStaged(program, engine, staged, index);
      expect(filters.map((_, filter) => shown(program.evaluate(filter)))).toEqual(wanted);
    }
  });
});

describe.each(['json', 'cbor'])('an empty payload in %s', (codec) => {
  const filter = compiled('laser', codec, { not: { present: 'row' } });
  const record: RecordBytes = { payload: new Uint8Array(0), headerBlock: new Uint8Array(0) };
  const malformed = { verdict: 'fault', reason: 'malformed' };

  it('is malformed, unlike one that is not there', () => {
    const oracle = new Evaluator(filter, decodersOf(filter, SOURCES), cachedRegexEngine);
    expect(shown(oracle.evaluate(storedRecord(record.headerBlock, record.payload), LIMITS))).toEqual(malformed);
    for (const engine of WALKER_ENGINES) {
      const program = compileProgram([filter], engine.programInputs(LIMITS));
      beginStaged(program, engine, stageBatch(engine, [record], [new Uint8Array(0)]), 0);
      expect(shown(program.evaluate(0))).toEqual(malformed);
    }
  });
});
