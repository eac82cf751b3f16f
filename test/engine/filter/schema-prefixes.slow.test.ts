/** Payloads that name their schema in a prefix (docs/contract/schema-payloads.md §1, docs/contract/schema-payloads.md §2). */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { SCHEMA_WALKERS_MAX } from '../../../src/core/limits/schema-limits.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { agreedIn } from '../../support/filter/mixed-topic.js';
import { agreedVerdicts, avroSource, equalTo, type SchemaRecord } from '../../support/filter/schema-verdicts.js';
import { Seeded } from '../../support/random/seeded.js';

interface Recorded {
  readonly name: string;
  readonly id: number;
  readonly payload: string;
  readonly value: unknown;
  readonly bare?: boolean;
  readonly avro?: unknown;
  readonly reader?: unknown;
  readonly protobuf?: string;
}

const RECORDED = ['python', 'java']
  .flatMap((name) =>
    readFileSync(new URL(`../../fixtures/schema-payloads/${name}.jsonl`, import.meta.url), 'utf8')
      .trim()
      .split('\n'),
  )
  .map((line) => JSON.parse(line) as Recorded);

const proto = (text: string, messageType: string): SchemaSource => ({ kind: 'proto_text', text, messageType });

describe.each(RECORDED)('a payload of $name', ({ id, payload, value, bare, avro, reader, protobuf }) => {
  const source: SchemaSource = protobuf
    ? { kind: 'protobuf', descriptorSet: Buffer.from(protobuf, 'base64'), messageType: 'shop.Order' }
    : avroSource(avro);
  const sources = new Map([
    [id, source],
    [99, avroSource(reader ?? 'long')],
  ]);
  const filter = equalTo(value, {
    codec: protobuf ? 'protobuf' : 'avro',
    schemaRefs: [id],
    ...(reader ? { readerSchema: 99 } : {}),
  });
  const strict = { ...filter, isLenient: false };

  it('has the value that its encoder reads back', () => {
    expect(agreedVerdicts([filter], sources, [[payload, id], [payload]])).toEqual([
      'selected',
      bare ? 'rejected missing_schema' : 'selected',
    ]);
  });

  it('is read under strict rules only if it is bare', () => {
    expect(agreedVerdicts([strict], sources, [[payload, id], [payload]])).toEqual([
      bare ? 'selected' : 'fault malformed',
      'rejected missing_schema',
    ]);
  });

  it('gets the same verdict from every engine if it is damaged', FUZZ_SUITE, () => {
    const random = new Seeded(fuzzSeed(5));
    const filters = [filter, strict, { ...filter, depthMax: 2 }, equalTo(1, { schemaRefs: [id, 99] })];
    const seen = new Set<string>();
    for (let round = 0; round < fuzzScale(2, 100); round++) {
      const records = Array.from({ length: 50 }, (): SchemaRecord => {
        const bytes = Buffer.from(payload, 'hex');
        bytes[random.below(Math.min(12, bytes.length))] = random.pick([0, 1, 2, 4, 99, 0x80, 0xc3, 0xff]);
        const length = random.chance(0.3) ? random.below(12) : bytes.length;
        return [bytes.toString('hex', 0, length), random.pick([undefined, undefined, id, 99])];
      });
      for (const verdict of agreedVerdicts(filters, sources, records)) seen.add(verdict);
    }
    expect(seen).toContain('fault malformed');
  });
});

describe('the schema of a record', () => {
  const sources = new Map([
    [7, avroSource('string')],
    [8, avroSource({ type: 'fixed', name: 'Seven', size: 7 })],
    [
      9,
      proto(
        `syntax = "proto2";
        message A { optional int32 a = 1; map<string, int32> m = 2; message Inner {} }
        message B { optional int32 b = 1; }
        message C { optional D d = 1; }
        message D { optional group G = 1 {} }`,
        'B',
      ),
    ],
    [10, avroSource({ type: 'array', items: 'null' })],
    [0xffff_fffe, avroSource('string')],
  ]);
  const schemaRefs = [...sources.keys()];

  it('is that of the header if a bare datum only begins like a prefix', () => {
    const filters = [equalTo([0, 0, 0, 0, 7, 2, 0x75], { schemaRefs }), equalTo('u', { schemaRefs })];
    expect(agreedVerdicts(filters, sources, [['00 00000007 0275', 8]])).toEqual(['selected', 'rejected']);
    expect(agreedVerdicts(filters, sources, [['00 00000007 0275']])).toEqual(['rejected', 'selected']);
  });

  it.each<[string, SchemaRecord, string]>([
    ['an id above 2^31', ['00 fffffffe 0275'], 'selected'],
    ['a header whose schema does not fit', ['00 00000007 0275', 10], 'selected'],
    ['a header that is not listed', ['00 00000007 0275', 6], 'rejected schema_not_allowed'],
    ['an unknown id', ['00 00000006 0275'], 'fault unknown_schema'],
    ['an unknown id and a header', ['00 00000006 0275', 7], 'fault malformed'],
    ['an unknown fingerprint', ['c301 0102030405060708 0275'], 'fault unknown_schema'],
    ['the id of a Protobuf schema', ['00 00000009 00'], 'rejected schema_mismatch'],
    ['too few bytes for a prefix', ['00 000007'], 'rejected missing_schema'],
    ['a datum that is cut off', ['00 00000007 02'], 'fault malformed'],
    ['too many values', ['00 0000000a feffff7f 00', 10], 'fault too_large'],
  ])('in Avro with %s', (_what, record, verdict) => {
    expect(agreedVerdicts([equalTo('u', { schemaRefs })], sources, [record])).toEqual([verdict]);
  });

  it.each([
    ['its own message', '02 02 0805', 'selected'],
    ['a padded index', '02 8200 0805', 'selected'],
    ['another message', '00 0805', 'rejected'],
    ['no message', '02 08', 'fault unknown_schema'],
    ['a message that can contain a group', '02 04', 'fault unknown_schema'],
    ['a message next to a map entry', '04 00 00', 'rejected'],
    ['a negative index', '02 01', 'fault malformed'],
    ['too few indexes', '04 02', 'fault malformed'],
    ['too many indexes', `8201 ${'00'.repeat(65)}`, 'fault malformed'],
    ['an index of six bytes', '02 828080808000', 'fault malformed'],
  ])('in Protobuf with a prefix for %s', (_what, rest, verdict) => {
    const filter = equalTo({ b: 5 }, { codec: 'protobuf', schemaRefs });
    expect(agreedVerdicts([filter], sources, [[`00 00000009 ${rest}`]])).toEqual([verdict]);
  });

  it('is found among more messages than a program keeps walkers for', () => {
    const indexes = [...Array(SCHEMA_WALKERS_MAX + 3).keys()];
    const text = `syntax = "proto3"; ${indexes.map((n) => `message M${n} { int32 f${n} = 1; }`).join(' ')}`;
    const named = [...indexes, 1];
    const records = named.map((n) => ({
      payload: `00 00000001 02 ${Buffer.of((n << 1) | 0x80, n >> 6).toString('hex')} 0805`,
    }));
    const filter = equalTo({ f1: 5 }, { codec: 'protobuf', schemaRefs: [1] });
    expect(agreedIn({ folder: new Map([[1, proto(text, 'M0')]]) }, [filter], records).verdicts.flat()).toEqual(
      named.map((n) => (n === 1 ? 'selected' : 'rejected')),
    );
  });
});
