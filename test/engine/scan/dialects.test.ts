/**
 * Every filter language through everything that takes a filter: scans alone and mixed, continuations, validate, test,
 * preview and diff, with what stands beside the filters (docs/contract/scan-protocol.md §1 "A filter entry", "Continuation").
 */
import { describe, expect, test } from 'vitest';
import { testFilter, validateFilter } from '../../../src/engine/scan/compile/filter-tasks.js';
import { planTest, planValidate } from '../../../src/engine/scan/plan/plan-filter.js';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import type { TestRequest, ValidateRequest } from '../../../src/api/filter-request.js';
import type { Page } from '../../../src/api/page.js';
import { problemFrom } from '../../support/refused.js';
import { newRunner, scan, scanned } from '../../support/scan/scan-harness.js';
import { filterText, requestOf, segmentOf } from '../../support/scan/scan-requests.js';
import { diff, preview } from '../../support/scan/explain-harness.js';
import { digestOf } from '../../support/scan/page-policy.js';

const runner = newRunner();

/** Selects `{"n":1}` in each language; `iii` sees the payload as the document's input. */
const LASER = { filter: filterText() };
const NET = { dialect: 'net', filter: '{"path":"n","value":1}' };
const III = { dialect: 'iii', document: 'input', filter: '{"input.n":{"$eq":1}}' };
const LANGUAGES = [
  ['laser', LASER],
  ['net', NET],
  ['iii', III],
] as const;

const PAYLOADS = ['{"n":1}', '{"n":2}', '{"m":0}', '{"n":1.0}', '{"n":1,"m":[]}'];
const SEGMENT = segmentOf(PAYLOADS);

function entry(filter: object, id = 'f') {
  return { id, ...filter };
}

function offsets(page: Page | undefined): readonly number[] | undefined {
  return page?.offsets;
}

function problemOf(request: object) {
  const result = scan([runner], request);
  if ('problem' in result) return result.problem;
  throw new Error('the scan went through');
}

describe('a scan', () => {
  test.each(LANGUAGES)('in %s answers with a page, and in frames', (dialect, filter) => {
    // The number 1.0 is another than 1 to `net` alone.
    const selected = dialect === 'net' ? [0, 4] : [0, 3, 4];
    const request = requestOf([SEGMENT], { filters: [entry(filter)], reply: 'offsets' });
    for (const encoding of ['json', 'msgpack'] as const) {
      const [page] = scanned([runner], request, { encoding }).pages;
      expect(page).toMatchObject({ policy: { dialect }, examined: 5, offsets: selected, stop: 'end_of_visible' });
      const { begin, pages } = scanned([runner], { ...request, pages: 0, count: 1 }, { encoding, framed: true });
      expect(begin).toMatchObject([{ id: 'f', policy: { dialect, digest: digestOf(page!.policy) } }]);
      expect(pages.flatMap((one) => one.offsets)).toEqual(selected);
    }
  });

  test('takes filters of all languages in one pass, each with its own policy for what breaks', () => {
    const segment = segmentOf([...PAYLOADS.slice(0, 3), '{"n":', ...PAYLOADS.slice(3)]);
    const filters = [
      entry(NET, 'dropped'),
      entry(LASER, 'stopped'),
      entry({ ...III, fault_policy: 'pass' }, 'passed'),
      entry({ ...III, fault_policy: 'drop', filter: '{}' }, 'all'),
    ];
    const { pages } = scanned([runner], requestOf([segment], { filters, reply: 'offsets' }), { framed: true });
    const byId = new Map(pages.map((page) => [page.id, page]));
    expect(byId.get('dropped')).toMatchObject({ offsets: [0, 5], dropped: 1, examined: 6 });
    expect(byId.get('stopped')).toMatchObject({
      offsets: [0],
      stop: 'fault',
      fault: { offset: 3, reason: 'malformed' },
    });
    expect(byId.get('passed')).toMatchObject({
      offsets: [0, 3, 4, 5],
      unevaluated: [{ offset: 3, reason: 'malformed' }],
    });
    expect(byId.get('all')).toMatchObject({ offsets: [0, 1, 2, 4, 5], dropped: 1 });
  });

  test('looks as deep as the language does, and a page says how deep that is', () => {
    const nested = (levels: number): string => `${'['.repeat(levels)}${']'.repeat(levels)}`;
    const segment = segmentOf([nested(64), nested(65), nested(127), nested(128)]);
    const everything = { dialect: 'net', fault_policy: 'pass', filter: '{"$not":{"$or":[]}}' };
    const filters = [entry(everything, 'net'), entry({ ...III, fault_policy: 'pass', filter: '{}' }, 'iii')];
    const { pages } = scanned([runner], requestOf([segment], { filters, reply: 'offsets' }), { framed: true });
    const [deep, plain] = ['net', 'iii'].map((id) => pages.find((page) => page.id === id)!);
    expect(deep).toMatchObject({ matched: 3, unevaluated: [{ offset: 3, reason: 'too_deep' }] });
    expect(deep!.evaluation_limits!.max_depth).toBe(127);
    expect(plain).toMatchObject({ matched: 1, unevaluated_count: 3 });
    expect(plain!.evaluation_limits!.max_depth).toBe(64);
  });

  test('keeps filters apart that differ only in what stands beside them', () => {
    const filters = [
      entry({ ...III, filter: '{"input":{"$exists":true}}' }, 'input'),
      entry({ ...III, document: 'payload', filter: '{"input":{"$exists":true}}' }, 'payload'),
    ];
    const segment = segmentOf(['{"input":1}', '{"n":1}']);
    const { pages } = scanned([runner], requestOf([segment], { filters, reply: 'offsets' }), { framed: true });
    expect(pages.map(({ id, offsets: found }) => [id, found])).toEqual([
      ['input', [0, 1]],
      ['payload', [0]],
    ]);
    // One after the other too: what is kept of the first must not answer for the second.
    for (const [index, found] of [[0, 1], [0]].entries()) {
      const request = requestOf([segment], { filters: [filters[index]], reply: 'offsets' });
      expect(offsets(scanned([runner], request).pages[0])).toEqual(found);
    }
  });

  test('reads headers as metadata, and knows an expected digest', () => {
    const headers = encodeHeaders([{ key: 'unit', value: { kind: 'string', value: 'thruster' } }]);
    const segment = segmentOf(PAYLOADS, (offset) => (offset === 1 ? { headers } : {}));
    const filter = { ...III, filter: '{"metadata.headers.unit":{"$prefix":"thru"}}' };
    const [page] = scanned([runner], requestOf([segment], { filters: [entry(filter)], reply: 'offsets' })).pages;
    expect(offsets(page)).toEqual([1]);
    const expecting = (digest: string) =>
      requestOf([segment], { filters: [entry({ ...filter, expect_digest: digest })], reply: 'offsets' });
    expect(offsets(scanned([runner], expecting(digestOf(page!.policy))).pages[0])).toEqual([1]);
    expect(problemOf(expecting('0'.repeat(64)))).toMatchObject({ code: 'conflict', field: '/filters/0/expect_digest' });
  });
});

test('an iii filter reads Avro by the schemas that stand beside it', () => {
  const sid = (value: number) => encodeHeaders([{ key: 'agdx.sid', value: { kind: 'u32', value } }]);
  const records = [
    { offset: 0, payload: Buffer.from([2]), headers: sid(7) },
    { offset: 1, payload: Buffer.from([4]), headers: sid(7) },
    { offset: 2, payload: Buffer.from([2]), headers: sid(8) },
  ];
  const schema = '{"type":"record","name":"Reading","fields":[{"name":"n","type":"int"}]}';
  const schemas = [7, 8].map((id) => ({ id, source: { kind: 'avro', schema } }));
  const selected = (refs: readonly number[]) => {
    const filters = [entry({ ...III, codec: 'avro', schema_refs: refs })];
    const request = requestOf([encodeIggySegment(records)], { filters, schemas, reply: 'offsets' });
    return offsets(scanned([runner], request).pages[0]);
  };
  expect([selected([7]), selected([7, 8])]).toEqual([[0], [0, 2]]);
});

describe('a refusal', () => {
  const refused = (filter: object) => problemOf(requestOf([SEGMENT], { filters: [entry(LASER, 'g'), entry(filter)] }));

  test('points into the filter of any language, or into its text with a position', () => {
    expect(refused({ dialect: 'net', filter: '{"$or":[{"path":"a"}]}' })).toMatchObject({
      code: 'invalid_request',
      field: expect.stringMatching(/^\/filters\/1\/filter\/\$or\/0/),
    });
    const text = '{"input.n": {"$gt": true}}';
    expect(refused({ dialect: 'iii', filter_text: text })).toMatchObject({
      code: 'invalid_request',
      filter_code: 'INVALID_FILTER',
      field: '/filters/1/filter_text',
      filter_field: '/input.n/$gt',
      position: text.indexOf('true'),
    });
  });

  test('of a schema id that stands for nothing points at it, beside the filter', () => {
    const filter = { ...III, codec: 'avro', schema_refs: [7, 9] };
    const schemas = [{ id: 7, source: { kind: 'avro', schema: '"string"' } }];
    expect(problemOf(requestOf([SEGMENT], { filters: [entry(filter)], schemas }))).toMatchObject({
      code: 'invalid_request',
      field: '/filters/0/schema_refs/1',
      given: 9,
    });
  });
});

describe('a continuation', () => {
  const tokenOf = (filter: object, more: object = {}): string =>
    scanned([runner], requestOf([SEGMENT], { filters: [entry(filter)], count: 1, ...more })).pages[0]!.continuation;
  const resumed = (token: string, filter: object, more: object = {}) =>
    requestOf([SEGMENT], { filters: [entry(filter)], start: { continue: token }, reply: 'offsets', ...more });

  test.each(LANGUAGES)('in %s goes on where the page ended', (dialect, filter) => {
    const [page] = scanned([runner], resumed(tokenOf(filter), filter)).pages;
    expect(offsets(page)).toEqual(dialect === 'net' ? [4] : [3, 4]);
  });

  const avro = (schema: string) => ({ schemas: [{ id: 7, source: { kind: 'avro', schema } }] });
  const III_AVRO = { ...III, codec: 'avro', schema_refs: [7], fault_policy: 'drop' };
  test.each([
    ['of another dialect', III, NET, {}, 'dialect'],
    ['of another dialect, the oldest', NET, LASER, {}, 'dialect'],
    ['of another filter', NET, { ...NET, filter: '{"path":"n","value":2}' }, {}, 'digests'],
    ['under another document', III, { ...III, document: 'payload' }, {}, 'options'],
    ['under another net_compat', NET, { ...NET, net_compat: true }, {}, 'options'],
    ['under another codec', III, { ...III, codec: 'cbor' }, {}, 'options'],
    ['under another fault policy', NET, { ...NET, fault_policy: 'stop' }, {}, 'options'],
    ['under another record policy', III, { ...III, foreign_policy: 'pass' }, {}, 'options'],
    ['under another writer schema', III_AVRO, III_AVRO, avro('"bytes"'), 'options'],
  ])('is not taken by a filter %s', (_, before, after, more, word) => {
    const token = tokenOf(before, before === III_AVRO ? avro('"string"') : {});
    const problem = problemOf(resumed(token, after, more));
    expect(problem).toMatchObject({ code: 'conflict', field: '/start/continue' });
    expect(problem.detail).toContain(word);
  });

  test('is taken by the same filter written otherwise, with the defaults spelled out', () => {
    const net = { ...NET, filter: ' {"value":1, "path":"n"}', codec: 'json', fault_policy: 'drop', net_compat: false };
    expect(offsets(scanned([runner], resumed(tokenOf(NET), net)).pages[0])).toEqual([4]);
  });
});

describe('validate and test', () => {
  const { compiler } = runner;
  const validated = (request: ValidateRequest) => validateFilter(compiler, planValidate(request));
  const tested = (request: Omit<TestRequest, 'record'>, record: object) =>
    testFilter(compiler, planTest({ ...request, record: JSON.stringify(record) }));

  test('say what a filter of any language is and reads', () => {
    expect(validated(LASER)).toMatchObject({ paths: ['n'], reads_headers: false });
    expect(validated(NET)).toMatchObject({ canonical: '{"path":"n","value":1}', paths: ['n'], reads_headers: false });
    expect(validated(III as ValidateRequest)).toMatchObject({ reads_payload: true, cost: { class: 'indexed' } });
  });

  test('judge and explain a record in any language', () => {
    for (const [dialect, filter] of LANGUAGES) {
      const reply = tested(filter as ValidateRequest, { payload_text: '{"n":1}' });
      expect(reply).toMatchObject({
        policy: { dialect },
        explanation: { verdict: 'selected', root: { truth: 'match' } },
      });
      expect(tested(filter as ValidateRequest, { payload_text: '{' }).explanation).toMatchObject({
        verdict: 'fault',
        fault: 'malformed',
      });
    }
  });

  test('limits of the caller hold before those of the filter', () => {
    const deep = { payload_text: `${'['.repeat(100)}${']'.repeat(100)}` };
    expect(tested(NET, deep).explanation.verdict).toBe('rejected');
    expect(tested({ ...NET, limits: { max_depth: 99 } }, deep).explanation.fault).toBe('too_deep');
  });

  test('an id without a schema is a warning here, as inside a filter', () => {
    const request = { ...III, codec: 'avro', schema_refs: [7] } as ValidateRequest;
    expect(validated(request).warnings).toContainEqual(expect.objectContaining({ reason: 'unknown_schema' }));
    expect(problemFrom(() => tested(request, { payload: '' }))).toMatchObject({ field: '/schema_refs/0' });
  });
});

describe('preview and diff', () => {
  const range = { segments: [{ format: 'iggy', bytes: SEGMENT }] };

  test.each(LANGUAGES)('a preview in %s counts what a scan selects, with a funnel', (dialect, filter) => {
    const reply = preview({ ...range, ...filter, explain: true });
    expect(reply).toMatchObject({ policy: { dialect }, examined: 5, matched: dialect === 'net' ? 2 : 3 });
    expect(reply.funnel.root.match).toBe(reply.matched);
  });

  test('a diff compares filters of two languages', () => {
    const reply = diff({ ...range, a: LASER, b: NET });
    expect(reply).toMatchObject({
      policies: { a: { dialect: 'laser' }, b: { dialect: 'net' } },
      only_a: { examples: [3] },
      only_b: { count: 0 },
      both: { examples: [0, 4] },
      neither: { examples: [1, 2] },
    });
    expect(diff({ ...range, a: III, b: LASER })).toMatchObject({ only_a: { count: 0 }, only_b: { count: 0 } });
  });
});
