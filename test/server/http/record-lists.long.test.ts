/** A segment as a list of records gives the same results in both encodings, wherever its body is read. */
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { FrameWriter } from '../../../src/engine/segment/list/frame-writer.js';
import { LISTED_RECORDS_MAX } from '../../../src/core/limits/limits.js';
import { Runner } from '../../../src/server/run/runner.js';
import { decodeMsgpack, encodeMsgpack } from '../../../src/api/msgpack.js';
import { ask, scanBody, serviceWith, stopServices, type TestService } from '../../support/http-service.js';

let service: TestService;
beforeAll(async () => {
  service = await serviceWith();
});
afterEach(() => void vi.restoreAllMocks());
afterAll(stopServices);

const base64 = (content) => Buffer.from(content).toString('base64');
const where = (text, more = {}) => ({ filters: [{ id: 'f', dialect: 'cel', filter_text: text, ...more }] });
const header = (key, kind, value) => ({ key, value: { kind, value } });
const numbered = (count, text = (offset) => `{"n":${offset}}`) =>
  Array.from({ length: count }, (_, offset) => ({ offset, payload_text: text(offset) }));

function asJson(value) {
  return JSON.stringify(value, function (name, member) {
    return this[name] instanceof Uint8Array ? base64(this[name]) : typeof member === 'bigint' ? `${member}` : member;
  });
}

/** Returns the reply as JSON would have it. */
async function post(encoding, request, path = '/v1/scan') {
  const type = `application/${encoding}`;
  const body = Buffer.from(encoding === 'json' ? asJson(request) : encodeMsgpack(request));
  const { status, headers, bytes, text } = await ask(service, {
    path,
    body,
    headers: { 'content-type': type, accept: type },
  });
  return { status, ...JSON.parse(headers['content-type']!.includes('json') ? text : asJson(decodeMsgpack(bytes))) };
}

const scanIn = (encoding, segments, more = {}) =>
  post(encoding, { ...JSON.parse(scanBody()), ...where('true'), count: 1000, segments, ...more });

describe.each([
  ['json', 'the main thread'],
  ['json', 'a worker'],
  ['msgpack', 'the main thread'],
  ['msgpack', 'a worker'],
])('a list in %s, read by %s,', (encoding, reader) => {
  const hidden = { records: [{ offset: 2 ** 52, timestamp: 1, payload: Buffer.alloc(600_000, 0xff) }], last_offset: 0 };
  const scanAll = (segments, more?) => scanIn(encoding, reader === 'a worker' ? [...segments, hidden] : segments, more);
  const scan = (records, more?) => scanAll([{ records }], more);

  it('keeps its offsets among empty, indented and binary payloads, and counts what it leaves out', async () => {
    const payloads = ['{"t":"a"}', '', '{\n  "t": "a"\n}', Buffer.of(0xff, 10, 0), '{"t":"b"}', '{"t":"a"}'];
    const records = payloads.map((payload, at) => ({ offset: 2 ** 32 + 7 * at, payload: Buffer.from(payload) }));
    const page = await scan(records, {
      ...where('t == "a"', { codec: 'json', fault_policy: 'drop' }),
      reply: 'offsets',
    });
    expect(page).toMatchObject({ examined: 6, left_out: { malformed: 2 }, next_scan_offset: 2 ** 32 + 36 });
    expect(page.offsets).toEqual([0, 14, 35].map((delta) => 2 ** 32 + delta));
  });

  it.each([
    [1_800_000_000, 'time_not_in_microseconds'],
    [1_800_000_000_000, 'time_not_in_microseconds'],
    [1_800_000_000_000_000, undefined],
    [1_800_000_000_000_000_000n, 'time_not_in_microseconds'],
  ])('with the time %s has the warning %s', async (timestamp, reason) => {
    const page = await scan([{ offset: 0, timestamp, payload_text: '{"n":1}' }], where('n == 1'));
    expect([page.matched, page.warnings?.[0].reason]).toEqual([1, reason]);
  });

  const ids = ['70410001', '70410002', '70410003'];
  const rawId = (id: string) => ({ headers: [header('id', 'raw', id)] });
  const binary = (id: string) => ({ key: base64([0xff, 0, Number(id.at(-1))]) });

  it.each([
    ['record.key == "70410003"', (key) => ({ key }), 'key_text'],
    ['record.key != "70410003"', (key) => ({ key }), 'key_text'],
    ['record.key in ["70410003", "a"]', (key) => ({ key }), 'key_text'],
    ['record.key.lowerAscii().startsWith("7041")', (key) => ({ key }), 'key_text'],
    ['record.key.matches("3$")', (key) => ({ key: key.repeat(4) }), 'key_text'],
    ['search("70410003")', (key) => ({ key }), 'key_text'],
    ['search("70410003")', (payload) => ({ payload, payload_text: null }), 'payload_text'],
    ['headers.id == "70410003"', rawId, 'kind "string"'],
    ['record.key == "70410003"', (key_text) => ({ key_text }), undefined],
    ['record.key == "704100"', (id) => ({ key: btoa(id.slice(0, 6)) }), undefined],
    ['record.key == "70410003"', rawId, undefined],
    ['record.offset == 1', (key) => ({ key }), undefined],
    ['hex(record.key) == "ff0003"', binary, undefined],
    ['record.key == b"\\xff\\x00\\x03"', binary, undefined],
    ['record.key != null && has(record.key) && size(record.key) == 3', binary, undefined],
    ['search("paid")', binary, undefined],
  ])('names the member for text only where %s would test text as base64: case %#', async (text, memberOf, remedy) => {
    const records = ids.map((id, offset) => ({ offset, payload_text: '{}', ...memberOf(id) }));
    const { examined, warnings = [] } = await scan(records, where(text));
    const hints = warnings.filter(({ reason }) => reason === 'text_read_as_base64').map(({ hint }) => hint);
    expect([examined, hints]).toEqual([3, remedy === undefined ? [] : [expect.stringContaining(remedy)]]);
  });

  const headers = [
    header('text', 'string', 'é'.repeat(200)),
    header('empty', 'string', ''),
    header('raw', 'raw', base64([0xff])),
    header('int', 'int', '-9223372036854775808'),
    header('uint', 'uint', '18446744073709551615'),
    header('float', 'float', 1e20),
    header('bool', 'bool', true),
    { key: 'null', value: null },
  ].map((one) => ({ ...one, key_kind: 2 }));
  const whole = [
    { offset: 1, timestamp: 1_800_000_000_000_123, key: base64('k'), headers, payload: base64('{}') },
    { offset: 2, timestamp: 0, key: '', headers: [{ key: base64([0xfe]), key_kind: 1, value: null }], payload: null },
    { offset: 3, timestamp: 0, key: null, headers: [], payload: '' },
  ];

  it('comes back as it was sent', async () => {
    expect((await scan(whole)).records).toEqual(whole);
  });

  it.each([
    'record.key == "k"',
    'headers.text.endsWith("é") && headers.empty == "" && headers["bool"]',
    'headers["int"] == -9223372036854775808 && headers["uint"] == 18446744073709551615u && headers["float"] > 1e19',
    'record.time == timestamp("2027-01-15T08:00:00.000123Z")',
  ])('shows a filter %s', async (text) => {
    expect(await scan(whole, { ...where(text), reply: 'offsets' })).toMatchObject({ offsets: [1], examined: 3 });
  });

  it('names its codec in the header agdx.ct', async () => {
    const records = [1, 3].map((type) => ({
      offset: type,
      payload_text: '{"a":1}',
      headers: [header('agdx.ct', 'uint', type)],
    }));
    expect(await scan(records, where('a == 1', { codec: 'json' }))).toMatchObject({
      matched: 1,
      left_out: { foreign_codec: 1 },
    });
  });

  it('is paged by continuations, also if the next request lists other records', async () => {
    const first = await scan(numbered(10), { count: 4, reply: 'offsets' });
    const start = { continue: first.continuation };
    expect((await scan(numbered(7, () => '{}').slice(3), { start, reply: 'offsets' })).offsets).toEqual([4, 5, 6]);
  });

  it('may be empty, and is ignored then beside bytes', async () => {
    expect(await scan([])).toMatchObject({ examined: 0, stop: 'end_of_visible' });
    expect(await scanIn(encoding, [{ records: [], aborted: [], bytes: Buffer.from('{}\n') }])).toMatchObject({
      matched: 1,
    });
  });

  it.each([
    [{ offset: 5, payload: '' }, '/offset', 'rising order'],
    [{ offset: 4, payload: '' }, '/offset', 'Offset 4 follows offset 5'],
    [{ offset: 2n ** 53n, payload: '' }, '/offset', 'out of range'],
    [{ offset: 6.5, payload: '' }, '/offset', 'must be an integer'],
    [{ payload: '' }, '/offset', 'must be an integer'],
    [{ offset: 6 }, '', 'needs `payload`'],
    [{ offset: 6, payload: '{"a":1}' }, '/payload', '`payload_text`'],
    [{ offset: 6, payload: { a: 1 } }, '/payload', '`payload_text`'],
    [{ offset: 6, payload: '', payload_text: '' }, '/payload_text', 'both'],
    [{ offset: 6, value: '' }, '/value', 'Unknown member'],
    [{ offset: 6, payload: '', headers: { a: 'b' } }, '/headers', '"kind": "string"'],
    [{ offset: 6, payload: '', headers: [{ key: 'a', value: 'b' }] }, '/headers/0/value', '"kind": "string"'],
    [null, '', 'Expected an object'],
  ])('is refused for the record %o', async (record, field, words) => {
    expect(await scan([{ offset: 5, payload: '' }, record])).toMatchObject({
      status: 400,
      field: `/segments/0/records/1${field}`,
      detail: expect.stringContaining(words),
    });
  });

  it.each([
    [
      'an earlier list has its offsets',
      [{ records: numbered(2) }, { records: numbered(1) }],
      '/segments/1/records/0/offset',
    ],
    ['it has bytes too', [{ records: numbered(1), bytes: '' }], '/segments/0/bytes'],
    ['lines follow it', [{ records: numbered(1) }, { bytes: base64('{}\n') }], '/segments/1'],
    ['it poses as frames', [{ records: { bytes: Buffer.alloc(64) } }], '/segments/0/records'],
    ['bytes pose as it', [{ format: 'list', bytes: Buffer.alloc(64) }], '/segments/0/format'],
  ])('is refused if %s', async (_, segments, field) => {
    expect(await scanAll(segments)).toMatchObject({ status: 400, field });
  });

  it('starts at a time, or says that it has none', async () => {
    const more = { start: { timestamp: 2 }, reply: 'offsets' };
    const timed = numbered(3).map((one) => ({ ...one, timestamp: one.offset + 1 }));
    expect((await scan(timed, more)).offsets).toEqual([1, 2]);
    expect(await scan(numbered(3), more)).toMatchObject({
      status: 400,
      detail: expect.stringContaining('no timestamps'),
    });
  });
});

describe.each(['json', 'msgpack'])('in %s,', (encoding) => {
  it('the most records are scanned without work for each on the main thread, and one more is refused', async () => {
    const write = vi.spyOn(FrameWriter.prototype, 'write');
    const records = numbered(LISTED_RECORDS_MAX + 1);
    const page = await scanIn(encoding, [{ records: records.slice(1) }], {
      ...where('n % 50000 == 0'),
      reply: 'offsets',
    });
    expect(page).toMatchObject({ offsets: [50_000, 100_000], stop: 'end_of_visible' });
    const refusal = await scanIn(encoding, [{ records: records.slice(0, 1) }, { records: records.slice(1) }]);
    expect(refusal).toMatchObject({ status: 413, limit: LISTED_RECORDS_MAX, given: LISTED_RECORDS_MAX + 1 });
    expect(write).not.toHaveBeenCalled();
  });

  it('a list of 200 kB is read by a worker, and a short one is not', async () => {
    const parse = vi.spyOn(Runner.prototype, 'parseBody');
    for (const [tasks, count] of [300, 6000].entries()) {
      const page = await scanIn(encoding, [{ records: numbered(count) }], where('n % 100 == 0'));
      expect(page.matched).toBe(count / 100);
      expect(parse).toHaveBeenCalledTimes(tasks);
    }
  });

  it("lists of many sizes that share the pool's memory each get their own records", async () => {
    const lanes = ['a', 'b', 'c', 'd'].map(async (owner) => {
      for (const bytes of [3000, 20, 700, 100, 2900, 300, 70_000]) {
        const records = numbered(Math.min(1000, Math.floor(2e6 / bytes)), (offset) => `${offset}`.padEnd(bytes, owner));
        const segments = [{ records: records.slice(0, 9) }, { records: records.slice(9) }];
        const page = await scanIn(encoding, segments, { max_reply_bytes: 2 ** 23 });
        expect(page.records).toEqual(
          records.map(({ offset, payload_text: text }) => ({
            offset,
            timestamp: 0,
            key: null,
            headers: [],
            payload: base64(text),
          })),
        );
      }
    });
    await Promise.all(lanes);
  });

  it.each([3, 20_000])('a preview takes a list of %i records', async (count) => {
    const request = { dialect: 'cel', filter_text: 'n == 2', segments: [{ records: numbered(count) }] };
    expect(await post(encoding, request, '/v1/filters/preview')).toMatchObject({ matched: 1 });
  });

  it('a body under the other Content-Type is told so', async () => {
    const body = encoding === 'json' ? scanBody() : Buffer.from(encodeMsgpack(JSON.parse(scanBody())));
    const headers = { 'content-type': encoding === 'json' ? 'application/msgpack' : 'application/json' };
    const { status, text } = await ask(service, { body, headers });
    expect([status, JSON.parse(text).detail]).toEqual([
      400,
      expect.stringContaining(`Send Content-Type: application/${encoding}.`),
    ]);
  });
});

it('a large MessagePack body takes a worker for base64 text, but none for a bin value', async () => {
  const parse = vi.spyOn(Runner.prototype, 'parseBody');
  const lines = Buffer.from(`${'{"n":1}'.padEnd(999)}\n`.repeat(900));
  for (const [tasks, bytes] of [lines, base64(lines)].entries()) {
    expect(await scanIn('msgpack', [{ bytes }], { reply: 'count' })).toMatchObject({ matched: 900 });
    expect(parse).toHaveBeenCalledTimes(tasks);
  }
});

it.each([
  ['cel', 'record.key == "70410003"', { key: '70410003' }, ['text_read_as_base64']],
  ['cel', 'record.key == "70410003"', { key_text: '70410003' }, []],
  [
    'iii',
    '{"metadata.headers.id": {"$eq": "70410003"}}',
    { headers: [header('id', 'raw', '70410003')] },
    ['text_read_as_base64'],
  ],
])('the test of the %s filter %s on %j has the warnings %j', async (dialect, filter_text, record, reasons) => {
  const options = dialect === 'iii' && { document: 'input' };
  const body = JSON.stringify({ dialect, filter_text, ...options, record: { payload_text: '{}', ...record } });
  const headers = { 'content-type': 'application/json' };
  const reply = await fetch(`${service.address}/v1/filters/test`, { method: 'POST', headers, body });
  const { warnings = [] } = await reply.json();
  expect([reply.status, warnings.map(({ reason }) => reason)]).toEqual([200, reasons]);
});
