/**
 * The local guard over pages of real scans (docs/contract/catalog.md §7 "Local guard"): it agrees with each, whatever the language and codec of
 * the filter, and finds whatever was changed on the way.
 */
import { describe, expect, it } from 'vitest';
import { parsePage, type ScanPage } from '../../src/client/page.js';
import { FilterGuard, type GuardedFilter, type GuardOptions } from '../../src/guard/filter-guard.js';
import { encodeHeaders, type HeaderInput } from '../../src/engine/segment/header-encode.js';
import { encodeIggySegment } from '../support/segment/iggy-frames.js';
import type { SchemaInput } from '../../src/api/scan-request.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { engineKernel } from '../support/kernel.js';
import { cachedRegexEngine } from '../support/filter/regex-engine.js';
import { newRunner, scanned } from '../support/scan/scan-harness.js';
import { requestOf } from '../support/scan/scan-requests.js';

const runner = newRunner();

/** `message Plot { int32 row = 1; }` as a FileDescriptorSet. */
const PLOTS = Buffer.from(
  '0a290a0a706c6f742e70726f746f22130a04506c6f74120b0a03726f77180120012805620670726f746f33',
  'hex',
);
const SCHEMAS: SchemaInput[] = [
  {
    id: 7,
    source: { kind: 'avro', schema: '{"type":"record","name":"Plot","fields":[{"name":"row","type":"int"}]}' },
  },
  { id: 8, source: { kind: 'protobuf', descriptor_set: PLOTS.toString('base64'), message_type: 'Plot' } },
];

const ROW_IS_1 = { pred: { field: 'row', op: 'eq', value: { kind: 'int', value: 1 } } };
const unitIs = (value: string) => ({ header: { key: 'unit', op: 'eq', value: { kind: 'string', value } } });
const PASS = { fault_policy: 'pass', foreign_policy: 'pass', mismatch_policy: 'pass' } as const;

function laser(codec: string, more: object = {}): GuardedFilter {
  return { filter: { v: 1, evaluator_version: 1, expr: ROW_IS_1, codec, ...PASS, ...more } };
}

interface Case {
  readonly name: string;
  readonly filter: GuardedFilter;
  /** `row` is 1 in the first and 2 in the other. */
  readonly payloads: readonly [string | number[], string | number[]];
  /** The schema that the records name. */
  readonly schemaId?: number;
}

const JSON_ROWS = ['{"row":1}', '{"row":2}'] as const;
const OVER_JSON: Case = { name: 'laser over JSON', filter: laser('json'), payloads: JSON_ROWS };
const OVER_AVRO: Case = {
  name: 'laser over Avro',
  filter: laser('avro', { schema_refs: [7] }),
  payloads: [[2], [4]],
  schemaId: 7,
};
const CASES: readonly Case[] = [
  OVER_JSON,
  {
    name: 'laser over CBOR',
    filter: laser('cbor'),
    payloads: [
      [0xa1, 0x63, 0x72, 0x6f, 0x77, 1],
      [0xa1, 0x63, 0x72, 0x6f, 0x77, 2],
    ],
  },
  OVER_AVRO,
  {
    name: 'laser over Protobuf',
    filter: laser('protobuf', { schema_refs: [8] }),
    payloads: [
      [8, 1],
      [8, 2],
    ],
    schemaId: 8,
  },
  { name: 'laser over headers', filter: laser('headers_only', { expr: unitIs('a') }), payloads: ['', ''] },
  { name: 'net', filter: { dialect: 'net', filter: '{"path":"row","value":1}', ...PASS }, payloads: JSON_ROWS },
  {
    name: 'iii with headers',
    filter: {
      dialect: 'iii',
      document: 'input',
      filter: '{"input.row":{"$eq":1},"metadata.headers.unit":{"$eq":"a"}}',
      ...PASS,
    },
    payloads: JSON_ROWS,
  },
  {
    name: 'iii over Avro',
    filter: {
      dialect: 'iii',
      document: 'input',
      codec: 'avro',
      schema_refs: [7],
      filter: '{"input.row":{"$eq":1}}',
      ...PASS,
    },
    payloads: [[2], [4]],
    schemaId: 7,
  },
];

/** Headers of every kind, so that each has to survive the way over a reply. */
const OTHERS: readonly HeaderInput[] = [
  { key: 'i', value: { kind: 'i64', value: -(2n ** 63n) } },
  { key: 'u', value: { kind: 'u64', value: 2n ** 64n - 1n } },
  { key: 'f', value: { kind: 'f32', value: -0 } },
  { key: 'r', value: { kind: 'raw', value: Uint8Array.of(255) } },
  { key: 'w', value: { kind: 'u128', value: 1n } },
  { key: 'b', value: { kind: 'bool', value: true } },
  { key: Uint8Array.of(1, 2), value: { kind: 'string', value: 'of no filter' } },
];

function segmentOf({ payloads: [match, other], schemaId }: Case): Uint8Array {
  const sid: HeaderInput[] =
    schemaId === undefined ? [] : [{ key: 'agdx.sid', value: { kind: 'u32', value: schemaId } }];
  const headers = (unit: string, more: readonly HeaderInput[] = []) =>
    encodeHeaders([{ key: 'unit', value: { kind: 'string', value: unit } }, ...OTHERS, ...sid, ...more]);
  const bytes = (payload: string | number[]) => Buffer.from(payload as string);
  const records = [
    { payload: bytes(match), headers: headers('a') },
    { payload: bytes(other), headers: headers('b') },
    // Unreadable in every codec, of another codec, and with headers that break off.
    { payload: Buffer.from([0xff, 0xff]), headers: headers('a') },
    { payload: bytes(match), headers: headers('a', [{ key: 'agdx.ct', value: { kind: 'u8', value: 4 } }]) },
    { payload: bytes(match), headers: headers('a').subarray(0, -1) },
    { payload: bytes(match), headers: headers('a') },
  ];
  return encodeIggySegment(records.map((record, offset) => ({ offset, ...record })));
}

function pageBy({ filter, ...beside }: GuardedFilter, segment: Uint8Array | object): ScanPage {
  const filter_text = typeof filter === 'string' ? filter : JSON.stringify(filter);
  const request = requestOf([segment], { filters: [{ id: 'f', filter_text, ...beside }], schemas: SCHEMAS });
  const [page] = scanned([runner], request, { encoding: 'json' }).pages;
  return parsePage(page!, { partitionId: 0, generation: 'g' });
}

function guardOf(options: GuardOptions): FilterGuard {
  return new FilterGuard(cachedRegexEngine, { schemas: SCHEMAS, ...options }, engineKernel());
}

const NOT_ASKED = () => Promise.reject(new Error('nobody has to ask for the revision'));

it('refuses a saved filter with an option of a later release', async () => {
  const saved = { dialect: 'cel', filter_text: 'true', beside: { codec: 'json', sample_rate: 2 } };
  await expect(guardOf({}).judgeOf({ mode: 'filtered' }, async () => saved)).rejects.toMatchObject({
    problem: { code: 'unsupported', detail: expect.stringContaining('"sample_rate"') },
  });
});

describe.each(CASES)('a page of $name', (one) => {
  const { filter } = one;
  const page = pageBy(filter, segmentOf(one));

  it('is what the guard finds too, unevaluated records included', async () => {
    const judge = await guardOf({ filter }).judgeOf(page.policy, NOT_ASKED);
    expect(page.records.length).toBeGreaterThanOrEqual(3);
    expect(page.records.some(({ unevaluated }) => unevaluated !== undefined)).toBe(true);
    expect(judge.faultOf(page)).toBeUndefined();
  });

  it('is refused with a record that the filter does not select, or that it says otherwise of', async () => {
    const judge = await guardOf({ filter }).judgeOf(page.policy, NOT_ASKED);
    const everything = pageBy(
      {
        filter: {
          v: 1,
          evaluator_version: 1,
          expr: { any: [unitIs('a'), unitIs('b')] },
          codec: 'headers_only',
          ...PASS,
        },
      },
      segmentOf(one),
    );
    const extra = everything.records.find(({ offset }) => offset === 1)!;
    const withExtra = { ...page, records: [page.records[0]!, extra] };
    expect(judge.faultOf(withExtra)).toBe('record 1 was delivered, but the filter does not select it');
    const [matched] = page.records;
    const misjudged = { ...page, records: [{ ...matched!, unevaluated: 'malformed' }] };
    expect(judge.faultOf(misjudged)).toBe(
      'record 0 matches the filter, but the page says it was not evaluated (malformed)',
    );
    const broken = page.records.find(({ unevaluated }) => unevaluated !== undefined)!;
    const unsaid = { ...page, records: [{ ...broken, unevaluated: undefined }] };
    expect(judge.faultOf(unsaid)).toMatch(/cannot be evaluated \(\w+\), but the page says that it matched$/);
  });
});

describe('a guard', () => {
  const { filter } = OVER_JSON;
  const page = pageBy(filter, segmentOf(OVER_JSON));

  it('judges under the limits that the page says', async () => {
    const judge = await guardOf({ filter }).judgeOf(page.policy, NOT_ASKED);
    const limits = { max_payload_bytes: 4, max_depth: 64, regex_subject_bytes_max: 65_536 };
    const records = [{ ...page.records[0]!, unevaluated: 'too_large' }];
    expect(judge.faultOf({ records, evaluationLimits: limits })).toBeUndefined();
    expect(judge.faultOf({ records, evaluationLimits: undefined })).toMatch(/matches the filter, but/);
    for (const other of [{ max_depth: 1_000_000 }, { regex_subject_bytes_max: 1 }]) {
      expect(judge.faultOf({ records, evaluationLimits: { ...limits, ...other } })).toMatch(/does not support/);
    }
  });

  it('delivers no record that its filter would have stopped at', async () => {
    const stopping = laser('json', { fault_policy: 'stop' });
    const { policy } = pageBy(stopping, segmentOf(OVER_JSON));
    const judge = await guardOf({ filter: stopping }).judgeOf(policy, NOT_ASKED);
    const broken = page.records.filter(({ unevaluated }) => unevaluated === 'malformed');
    expect(judge.faultOf({ ...page, records: broken })).toMatch(/the filter does not select it/);
  });

  it('refuses pages of another filter, and what it cannot run', async () => {
    const refusalOf = (options: GuardOptions, policy: object = page.policy) =>
      guardOf(options)
        .judgeOf(policy, NOT_ASKED)
        .then(
          () => 'none',
          ({ problem }) => problem.code,
        );
    expect(await refusalOf({ filter: laser('cbor') })).toBe('conflict');
    expect(await refusalOf({ filter }, { mode: 'unfiltered' })).toBe('conflict');
    expect(await refusalOf({ filter: { dialect: 'net', codec: 'avro', filter: '{}' } })).toBe('invalid_request');
    const { policy } = pageBy(OVER_AVRO.filter, segmentOf(OVER_AVRO));
    expect(await refusalOf({ filter: OVER_AVRO.filter, schemas: [] }, policy)).toBe('invalid_request');
  });

  it('takes every record of a group without a filter, and none as unevaluated', async () => {
    const judge = await guardOf({}).judgeOf({ mode: 'unfiltered' }, NOT_ASKED);
    const records = page.records.map((record) => ({ ...record, unevaluated: undefined }));
    expect(judge.faultOf({ ...page, records })).toBeUndefined();
    expect(judge.faultOf(page)).toMatch(/matches the filter, but/);
  });
});

describe('a page of a Kafka log', () => {
  const SAME_ROW = { any: [ROW_IS_1, { not: { present: 'row' } }] };
  const keyIs = (value: string) => ({ header: { key: 'kafka.key', op: 'eq', value: { kind: 'string', value } } });
  const segment = kafkaBatch({
    records: [
      { key: 'a', value: '{"row":1}', headers: [['agdx.ct', '1']] },
      { key: 'a', value: null, headers: [['long', 'x'.repeat(300)]] },
      { key: 'a', value: null, headers: [['agdx.ct', '5']] },
      { key: 'a', value: '', headers: [['', null]] },
      { key: 'b', value: null },
      { key: null, value: null, headers: [['kafka.key', 'a']] },
      { key: 'a', value: '{"row":2}', headers: [['kafka.key', 'b']] },
    ],
  });

  it.each([
    ['the value', laser('json', { expr: SAME_ROW }), [0, 1, 2, 3, 4, 5]],
    ['the key', laser('headers_only', { expr: keyIs('a') }), [0, 1, 2, 3, 5, 6]],
    ['both', laser('json', { expr: { all: [keyIs('a'), SAME_ROW] } }), [0, 1, 2, 3, 5]],
    ['the value in Avro', laser('avro', { expr: SAME_ROW, schema_refs: [7] }), [0, 1, 2, 3, 4, 5, 6]],
    [
      'headers and value of one document',
      {
        dialect: 'iii',
        document: 'input',
        filter: String.raw`{"metadata.headers.kafka\\.key":{"$eq":"a"}}`,
        ...PASS,
      } as const,
      [0, 1, 2, 3, 5, 6],
    ],
  ])('is what the guard finds too, by %s', async (_name, filter, offsets) => {
    const page = pageBy(filter, { format: 'kafka', bytes: segment });
    expect(page.offsets).toEqual(offsets);
    const judge = await guardOf({ filter }).judgeOf(page.policy, NOT_ASKED);
    expect(judge.faultOf(page)).toBeUndefined();
  });

  it('is refused with another key, or an empty value for a null one', async () => {
    const filter = laser('json', { expr: { all: [keyIs('a'), SAME_ROW] } });
    const page = pageBy(filter, { format: 'kafka', bytes: segment });
    const judge = await guardOf({ filter }).judgeOf(page.policy, NOT_ASKED);
    const faultOf = (change: object) => judge.faultOf({ ...page, records: [{ ...page.records[1]!, ...change }] });
    expect(faultOf({})).toBeUndefined();
    expect(faultOf({ key: Buffer.from('b') })).toBe('record 1 was delivered, but the filter does not select it');
    expect(faultOf({ isTombstone: false })).toMatch(/cannot be evaluated \(malformed\)/);
  });
});

it('says how to wrap a filter that is given bare', () => {
  expect(() => new FilterGuard(cachedRegexEngine, { filter: laser('json').filter as GuardedFilter })).toThrow(
    '{ filter: { filter:',
  );
});

describe('long texts under a regex', () => {
  const bound = 128 * 1024;
  const filter = laser('json', { expr: { text: { field: 's', kind: 'regex', pattern: 'x{508}' } } });
  const textOf = (length: number): string => JSON.stringify({ s: 'x'.repeat(508).padEnd(length, 'y') });
  const pageOver = (...payloads: string[]): ScanPage =>
    pageBy(filter, encodeIggySegment(payloads.map((payload, offset) => ({ offset, payload: Buffer.from(payload) }))));
  const page = pageOver(textOf(bound), textOf(bound + 1));

  it('are tested up to the bound that the page reports, and the guard agrees', async () => {
    expect(page.records.map(({ unevaluated }) => unevaluated)).toEqual([undefined, 'too_large']);
    expect(page.evaluationLimits!.regex_subject_bytes_max).toBe(bound);
    expect((await guardOf({ filter }).judgeOf(page.policy, NOT_ASKED)).faultOf(page)).toBeUndefined();
  });

  it("can't be too large below that bound", async () => {
    const judge = await guardOf({ filter }).judgeOf(page.policy, NOT_ASKED);
    const records = [{ ...page.records[0]!, unevaluated: 'too_large' }];
    expect(judge.faultOf({ ...page, records })).toMatch(/matches the filter, but/);
  });
});
