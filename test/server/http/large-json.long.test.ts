/** A worker parses a large JSON body. The caller can't tell: white space at the end of a body changes no reply. */
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { pack } from 'msgpackr';
import { readMsgpackBody } from '../../../src/engine/body/msgpack-body.js';
import { JSON_VALUES_MAX } from '../../../src/core/limits/limits.js';
import {
  JSON_BODY_BYTES_MAX,
  SMALL_BODY_BYTES_MAX,
  WORKER_BODY_BYTES_MIN,
  WORKER_SEGMENTS_BYTES_MIN,
} from '../../../src/core/limits/service-limits.js';
import { Runner } from '../../../src/server/run/runner.js';
import {
  ask,
  eventually,
  open,
  replyTo,
  scanBody,
  serviceWith,
  stat,
  stopServices,
  type TestService,
} from '../../support/http-service.js';

const BODY_WORKER = new URL('../../../dist/test/support/body-worker.js', import.meta.url);
const LINES = btoa('{"a":1}\n{"b":1}\n');
const FILTER = { dialect: 'cel', filter_text: 'a == 1' };

const large = (body: string): string => `${body}\n`.padEnd(WORKER_BODY_BYTES_MIN);
const segmentsOf = (...all: unknown[]) => all.map((bytes, at) => ({ format: 'ndjson', bytes, base_offset: 2 * at }));
const scanOf = (...all: unknown[]): string => scanBody({ segments: segmentsOf(...all) });

let service: TestService;

beforeAll(async () => {
  const settings = { WINNOW_POOL_WORKERS: '1', WINNOW_ADMISSION_INLINE_BYTES_MAX: '1 MiB' };
  service = await serviceWith(settings, { workerUrl: BODY_WORKER });
});
afterAll(stopServices);

async function answerTo(body: string | Uint8Array, path = '/v1/scan'): Promise<object> {
  const { status, text } = await ask(service, { path, body });
  return { ...JSON.parse(text), status, request_id: undefined };
}

it.each<[string, string, object, string?]>([
  ['several segments', scanOf(LINES, '', LINES), { status: 200, matched: 2 }],
  ['escapes in base64', scanOf(LINES).replace('"eyJ', '"\\u0065yJ'), { status: 200, matched: 1 }],
  ['unused bits that are set', scanOf(LINES.replace('g==', 'h==')), { status: 200, matched: 1 }],
  ['base64url', scanOf(LINES, `-_-_${LINES}`), { status: 400, field: '/segments/1/bytes' }],
  ['missing padding', scanOf(LINES.slice(0, -2)), { status: 400, field: '/segments/0/bytes' }],
  ['bytes as a list', scanOf([1]), { status: 400, field: '/segments/0/bytes' }],
  ['a fault that counts before bad base64', scanBody({ segments: segmentsOf('?'), v: 2 }), { field: '/v' }],
  [
    'a fault beside good base64',
    scanBody({ segments: [{ bytes: LINES, sealed: 1 }] }),
    { field: '/segments/0/sealed' },
  ],
  ['segments that are no objects', scanBody({ segments: [null, 'a', []] }), { field: '/segments/0' }],
  ['segments that are no list', scanBody({ segments: { bytes: LINES } }), { field: '/segments' }],
  ['too many segments', scanOf(...Array(1025).fill('')), { field: '/segments', given: 1025 }],
  ['a repeated member', scanOf(LINES).replace('"bytes"', '"bytes":"","bytes"'), { field: '/segments/0/bytes' }],
  ['a member __proto__', scanBody().replace('{', '{"__proto__":{},'), { field: '/__proto__' }],
  ['a syntax error', '{"é":?}', { status: 400, position: 6 }],
  ["a member of a worker's reply", '{"slices":1}', { status: 400 }],
  ['null', 'null', { status: 400 }],
  ['a preview', JSON.stringify({ ...FILTER, segments: segmentsOf(LINES) }), { matched: 1 }, '/v1/filters/preview'],
  ['a test', JSON.stringify({ ...FILTER, record: { payload: btoa('{"a":1}') } }), { status: 200 }, '/v1/filters/test'],
])('%s: a large body gets the reply of a small one', async (_what, body, expected, path) => {
  const small = await answerTo(body, path);
  expect(small).toMatchObject(expected);
  expect(await answerTo(large(body), path)).toEqual(small);
});

describe.each([
  ['any body', WORKER_BODY_BYTES_MIN / 2, WORKER_BODY_BYTES_MIN - 1],
  ['what lies beside the segments', WORKER_BODY_BYTES_MIN, WORKER_BODY_BYTES_MIN + SMALL_BODY_BYTES_MAX],
  ['a body of segments', WORKER_SEGMENTS_BYTES_MIN - 1024, WORKER_SEGMENTS_BYTES_MIN - 1],
])("at the main thread's limit for %s", (_limit, base64Length, bytesMax) => {
  // Each line has 1,024 characters of base64.
  const lines = Array.from({ length: base64Length / 1024 }, (_, at) => `{"a":"${`${at}`.padEnd(759, '?>')}"}\n`);
  const text = btoa(lines.join(''));
  const valid = scanBody({ count: 1000, segments: segmentsOf(text) });
  const spoilt = (wrong: string): string =>
    valid.replace(text, text.slice(0, 40_000) + wrong + text.slice(40_000 + wrong.length));
  const served = { status: 200, records: lines.map((line) => ({ payload: btoa(line.trimEnd()) })) };
  const refused = { status: 400, field: '/segments/0/bytes' };

  it('one more byte takes a worker', async () => {
    const parseBody = vi.spyOn(Runner.prototype, 'parseBody');
    onTestFinished(() => parseBody.mockRestore());
    await answerTo(valid.padEnd(bytesMax));
    expect(parseBody).toHaveBeenCalledTimes(0);
    await answerTo(valid.padEnd(bytesMax + 1));
    expect(parseBody).toHaveBeenCalledTimes(1);
  });

  it.each<[string, string, object]>([
    ['a valid segment', valid, served],
    ['an escape in base64', valid.replace('"eyJ', '"\\u0065yJ'), served],
    ['an escape in the name', valid.replace('"bytes"', '"\\u0062ytes"'), served],
    ['white space in base64', spoilt('    '), refused],
    ['early padding', spoilt('QQ=='), refused],
    ['base64url', spoilt('-_'), refused],
    ['a repeated member', valid.replace('"bytes"', '"bytes":"","bytes"'), refused],
    ['bytes outside a segment', valid.replace('{', '{"bytes":"",'), { status: 400, field: '/bytes' }],
    ['a fault beside good base64', valid.replace('"bytes"', '"sealed":1,"bytes"'), { field: '/segments/0/sealed' }],
    ['a syntax error behind the segment', `${valid}?\n`, { status: 400, position: valid.length }],
  ])('%s gets the same reply on both sides', async (_what, body, expected) => {
    const within = await answerTo(body.padEnd(bytesMax));
    expect(within).toMatchObject(expected);
    expect(await answerTo(body.padEnd(bytesMax + 1))).toEqual(within);
  });
});

it('returns the records of a large segment that comes in chunks', async () => {
  const lines = Array.from({ length: 100 }, (_, at) => JSON.stringify({ a: `${at}?>`.repeat(1000) }));
  const sent = open(service, {});
  sent.write(scanOf(btoa(lines.join('\n'))));
  const { records } = JSON.parse((await replyTo(sent.end())).text);
  expect(records.map(({ payload }) => atob(payload))).toEqual(lines);
});

it('refuses numbered members before their sparse arrays fill a heap', async () => {
  const sparse = Array.from({ length: 60_000 }, () => ({ 1000: 0 }));
  const refused = { status: 400, limit: 1024 };
  expect(await answerTo(JSON.stringify({ sparse }))).toMatchObject(refused);
  expect(await answerTo(JSON.stringify({ ...FILTER, record: { sparse } }), '/v1/filters/test')).toMatchObject(refused);
  expect(() => readMsgpackBody(pack({ sparse }))).toThrow('1024 members');
});

it('counts the decoded bytes against the budget of inline bytes', async () => {
  const given = 2 ** 20 + 1;
  expect(await answerTo(scanOf(btoa('\n'.repeat(given))))).toMatchObject({ code: 'too_large', given });
});

it('has the time and the heap for the most values under the longest name', async () => {
  const values = Array(JSON_VALUES_MAX - 2)
    .fill('{}')
    .join();
  const body = `{"${'n'.repeat(JSON_BODY_BYTES_MAX - values.length - 7)}":[${values}]}`;
  expect(await answerTo(body)).toMatchObject({ status: 400, detail: expect.stringContaining('missing the required') });
});

it('answers with a retryable problem if the worker dies, and serves the next request', async () => {
  expect(await answerTo(large('dies'))).toMatchObject({ code: 'backend', retryable: true });
  expect(await answerTo(large(scanOf(LINES)))).toMatchObject({ status: 200, matched: 1 });
  expect(await stat(service, 'winnow_scans_running')).toBe(0);
});

it('keeps the slot of a body that waits for a worker, and drops both when the client leaves', async () => {
  const channel = new BroadcastChannel('held body');
  onTestFinished(() => channel.close());
  const held = answerTo(large('holds'));
  await once(channel, 'message');
  expect(await answerTo('a small body needs no worker')).toMatchObject({ status: 400 });

  const parseBody = vi.spyOn(Runner.prototype, 'parseBody');
  onTestFinished(() => parseBody.mockRestore());
  const waiting = open(service, {}).end(large(scanOf(LINES)));
  await eventually(() => parseBody.mock.calls.length > 0);
  expect(await stat(service, 'winnow_scans_running')).toBe(2);
  waiting.destroy();
  await expect(parseBody.mock.results[0]!.value).rejects.toMatchObject({ problem: { code: 'unavailable' } });
  expect(await stat(service, 'winnow_scans_running')).toBe(1);

  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  channel.postMessage('go on');
  expect(await held).toMatchObject({ status: 400 });
});
