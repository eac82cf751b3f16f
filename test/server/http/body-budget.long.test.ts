/** `admission.inline_bytes_max` decides which request bodies are read, on every route. */
import { once } from 'node:events';
import { afterEach, expect, it } from 'vitest';
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import {
  ask,
  eventually,
  open,
  replyTo,
  scanBody,
  serviceWith,
  stat,
  stopServices,
} from '../../support/http-service.js';

const KIB = 1024;
const held = [];

afterEach(async () => {
  for (const request of held.splice(0)) request.destroy();
  await stopServices();
});

const start = (more = {}) => serviceWith({ WINNOW_ADMISSION_INLINE_BYTES_MAX: '4 MiB', ...more });
const FILTER = { dialect: 'cel', filter_text: 'n == 3' };
const listOf = (kib) => ({
  records: Array.from({ length: kib }, (_, offset) => ({ offset, payload_text: `{"n":${offset}}`.padEnd(990) })),
});
const scanOf = (kib, more = {}) =>
  scanBody({ segments: [listOf(kib)], filters: [{ id: 'f', ...FILTER }], reply: 'offsets', ...more });
const waiting = (service, count) =>
  eventually(async () => (await stat(service, 'winnow_admission_queue_depth')) === count);

/** Sends only the headers. The service asks for the body once it has the memory. */
function announce(service, bytes, { path = '/v1/scan', shard = 'busy', type = 'json' } = {}) {
  const headers = { expect: '100-continue', 'content-length': String(bytes), 'winnow-shard': shard };
  const request = open(service, { path, headers: { ...headers, 'content-type': `application/${type}` } });
  held.push(request);
  request.flushHeaders();
  const upload = {
    request,
    isAsked: false,
    asked: once(request, 'continue').then(() => (upload.isAsked = true), String),
  };
  return upload;
}

function sendChunked(service, body) {
  const request = open(service, { headers: { 'winnow-shard': 'busy' } });
  request.write(body);
  request.end();
  return replyTo(request);
}

async function fillBudget(service) {
  const upload = announce(service, 2048 * KIB);
  await upload.asked;
  return upload.request;
}

it.each([
  ['a JSON list', '/v1/scan', 'json', () => scanOf(100)],
  ['a MessagePack list', '/v1/scan', 'msgpack', () => encodeMsgpack(JSON.parse(scanOf(100)))],
  ['a preview', '/v1/filters/preview', 'json', () => JSON.stringify({ ...FILTER, segments: [listOf(100)] })],
])('%s is not uploaded while the budget is used up, and is served afterwards', async (_, path, type, bodyOf) => {
  const service = await start();
  const holder = await fillBudget(service);
  const body = bodyOf();
  const upload = announce(service, body.length, { path, type });
  await waiting(service, 1);
  expect(upload.isAsked).toBe(false);
  holder.destroy();
  await upload.asked;
  upload.request.end(body);
  expect((await replyTo(upload.request)).status).toBe(200);
});

it('a body counts twice until it is decoded, because of its frames', async () => {
  const service = await start();
  const uploads = [1, 2, 3].map(() => announce(service, 1024 * KIB));
  await waiting(service, 1);
  await eventually(async () => uploads.filter(({ isAsked }) => isAsked).length === 2);
  uploads.find(({ isAsked }) => isAsked).request.destroy();
  await Promise.all(uploads.map(({ asked }) => asked));
  await waiting(service, 0);
});

it("one shard's stalled uploads delay neither another shard's largest body nor its own small ones", async () => {
  const service = await start();
  await fillBudget(service);
  announce(service, 2048 * KIB);
  await waiting(service, 1);
  const large = await ask(service, { headers: { 'winnow-shard': 'quiet' }, body: scanOf(3000) });
  const small = await ask(service, { headers: { 'winnow-shard': 'busy' }, body: scanOf(10) });
  expect([large, small].map(({ text }) => JSON.parse(text).offsets)).toEqual([[3], [3]]);
});

it('a slow chunked body counts for what has arrived, and not as the largest possible body', async () => {
  const service = await start();
  const slow = open(service, { headers: { 'winnow-shard': 'busy' } });
  held.push(slow);
  await new Promise((sent) => slow.write(' '.repeat(300 * KIB), sent));
  const reply = await ask(service, { headers: { 'winnow-shard': 'busy' }, body: scanOf(900) });
  expect(JSON.parse(reply.text).offsets).toEqual([3]);
});

it('only one chunked body at a time grows beyond the budget', async () => {
  const service = await start();
  await announce(service, 1500 * KIB).asked;
  const uploads = [1, 2].map(() => open(service, { headers: { 'winnow-shard': 'busy' } }));
  held.push(...uploads);
  const body = scanOf(1000, { deadline_ms: 60_000 });
  for (const upload of uploads) upload.write(body);
  await waiting(service, 1);
  const replies = await Promise.all(uploads.map((upload) => replyTo(upload.end())));
  expect(replies.map(({ text }) => JSON.parse(text).offsets)).toEqual([[3], [3]]);
});

it('a burst of chunked and announced bodies that exceeds the budget many times is served whole', async () => {
  const service = await start();
  const replies = Array.from({ length: 16 }, (_, at) => scanOf(200 * (at + 1), { deadline_ms: 60_000 })).map(
    (body, at) => (at % 2 ? sendChunked(service, body) : ask(service, { headers: { 'winnow-shard': 'busy' }, body })),
  );
  expect((await Promise.all(replies)).map(({ text }) => JSON.parse(text).offsets)).toEqual(replies.map(() => [3]));
  await fillBudget(service);
});

it.each([
  ['is not JSON', 'x'.repeat(100 * KIB), 400],
  ['has an unknown member', scanOf(100, { nope: 1 }), 400],
  ['has a wrong filter', scanOf(100, { filters: [{ id: 'f', dialect: 'cel', filter_text: '==' }] }), 400],
  ['has more segments than the budget', scanOf(5000), 413],
])('a body that %s gives its share back', async (_, body, status) => {
  const service = await start();
  expect((await ask(service, { headers: { 'winnow-shard': 'busy' }, body })).status).toBe(status);
  // A shard that still held anything would get neither the whole budget nor the whole reserve.
  await fillBudget(service);
});

it('a scan whose deadline passed while it waited gets 429', async () => {
  const service = await start();
  const holder = await fillBudget(service);
  const refused = ask(service, { headers: { 'winnow-shard': 'busy' }, body: scanOf(100, { deadline_ms: 1 }) });
  await waiting(service, 1);
  holder.destroy();
  expect(JSON.parse((await refused).text)).toMatchObject({ status: 429, code: 'capacity_exhausted', retryable: true });
});

it('a request that has waited for half of the request timeout gets 429, and never 408', async () => {
  const service = await start({ WINNOW_HTTP_REQUEST_TIMEOUT: '6s' });
  await fillBudget(service);
  const reply = await replyTo(announce(service, 100 * KIB).request);
  expect(reply.text).toContain('admission.inline_bytes_max');
  expect([reply.status, Number(reply.headers['retry-after']) >= 1]).toEqual([429, true]);
});
