/** A large body is read only with a slot, on every route, and a small one never waits (docs/contract/scan-protocol.md §4). */
import { once } from 'node:events';
import type { ClientRequest } from 'node:http';
import { connect } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SMALL_BODY_BYTES_MAX } from '../../../src/core/limits/service-limits.js';
import { allRoutes } from './all-routes.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import {
  ask,
  open,
  replyTo,
  scanBody,
  serviceWith,
  stopServices,
  type TestService,
} from '../../support/http-service.js';

const PADDING = ' '.repeat(3 * SMALL_BODY_BYTES_MAX);
const VALIDATE = '/v1/filters/validate';
const LARGE_FILTER = `{"dialect":"cel",${PADDING}"filter_text":"a == 1"}`;
const CHUNKED = { 'transfer-encoding': 'chunked' };

let made: Awaited<ReturnType<typeof newCatalog>>;
let service: TestService;

beforeAll(async () => {
  made = await newCatalog();
  const limits = { WINNOW_ADMISSION_SCANS_PER_SHARD: '1', WINNOW_HTTP_JSON_BODY_MAX: '256 KiB' };
  service = await serviceWith(limits, { catalog: made.catalog });
});
afterAll(async () => {
  await stopServices();
  await made.remove();
});

/** Returns a request that has been asked for its large body, and so holds a slot. */
async function holding(path: string, { port }: TestService = service): Promise<ClientRequest> {
  const headers = { expect: '100-continue', 'content-length': String(LARGE_FILTER.length) };
  const request = open({ port }, { path, headers });
  await once(request, 'continue');
  return request;
}

it('no route reads a large body while the slots are taken, whether it is announced or chunked', async () => {
  // A request waits no longer than the longest deadline.
  const limits = { WINNOW_ADMISSION_SCANS_TOTAL: '1', WINNOW_LIMITS_DEADLINE_MS: '1' };
  const full = await serviceWith({ ...limits, WINNOW_ADMISSION_SCANS_PER_SHARD: '1' }, { catalog: made.catalog });
  const held = await Promise.all([VALIDATE, '/v1/scan', '/v1/search'].map((path) => holding(path, full)));
  for (const { method, path } of allRoutes().filter((route) => route.method !== 'GET')) {
    for (const headers of [{ 'content-length': String(PADDING.length) }, CHUNKED]) {
      const request = open(full, { method, path, headers: { ...headers, connection: 'keep-alive' } });
      const { status } = await replyTo(request.end(PADDING));
      // Without a proxy, views are refused before their bodies are read.
      expect([method, path, status]).toEqual([method, path, path.startsWith('/v1/views') ? 501 : 429]);
      request.destroy();
    }
  }
  for (const request of held) request.destroy();
});

it('small requests pass while large ones wait, and those go on when the slot is free', async () => {
  const [upload, scan] = await Promise.all([holding(VALIDATE), holding('/v1/scan')]);
  const waiting = [{}, CHUNKED].map((headers) => replyTo(open(service, { path: VALIDATE, headers }).end(LARGE_FILTER)));
  for (const { id, method, path, example } of allRoutes()) {
    if (id === 'scan' || id === 'streamScan') continue;
    const request = open(service, { method, path, headers: example ? CHUNKED : {} });
    const { status } = await replyTo(request.end(example && JSON.stringify(example)));
    // These two run scans.
    if (!['/v1/index/build', '/v1/search'].includes(path)) expect(status, path).not.toBe(429);
  }
  upload.destroy();
  scan.destroy();
  expect((await Promise.all(waiting)).map(({ status }) => status)).toEqual([200, 200]);
});

it('a chunked body over the limit is refused, and gives its slot back', async () => {
  const request = open(service, { path: VALIDATE, headers: { ...CHUNKED, connection: 'keep-alive' } });
  expect((await replyTo(request.end(PADDING.repeat(4)))).status).toBe(413);
  request.destroy();
  expect((await ask(service, { path: VALIDATE, body: LARGE_FILTER })).status).toBe(200);
});

it.each(['close', 'keep-alive'])('a refused client that said "%s" can send the rest of its body', async (wish) => {
  // More than the system's buffers take.
  const body = Buffer.alloc(16 << 20);
  const socket = connect({ port: service.port, host: '127.0.0.1', allowHalfOpen: true });
  const headers = `Host: a\r\nConnection: ${wish}\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`;
  socket.write(`POST ${VALIDATE} HTTP/1.1\r\n${headers}\r\n\r\n`);
  let reply = '';
  socket.on('data', (bytes) => (reply += bytes.toString()));
  await once(socket, 'end');
  expect(reply).toMatch(/^HTTP\/1.1 413/);
  expect(await once(socket.end(body), 'close')).toEqual([false]);
});

it.each([
  ['whole', 0, 'keep-alive'],
  ['unfinished', 1, 'close'],
])('a refusal whose body is %s, lacking %i bytes, says "Connection: %s"', async (_body, lacking, wanted) => {
  const socket = connect(service.port, '127.0.0.1');
  socket.write(`POST /v1/unknown HTTP/1.1\r\nHost: a\r\nContent-Length: ${2 + lacking}\r\n\r\n{}`);
  const [reply] = await once(socket, 'data');
  socket.destroy();
  expect(String(reply)).toMatch(new RegExp(`^HTTP/1.1 404.*\r\nconnection: ${wanted}\r\n`, 'is'));
});

it.each([
  ['uploads without waiting', 7_000_000],
  ['waits', 0],
])('a client that expects "100 Continue" and %s gets the refusal, and then a clean end', async (_how, sentBytes) => {
  const holder = await holding(VALIDATE);
  const linesBefore = service.lines.length;
  const socket = connect({ port: service.port, host: '127.0.0.1', allowHalfOpen: true });
  const closed = once(socket, 'close');
  socket.write('POST /v1/unknown HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 7000000\r\n\r\n');
  let reply = '';
  await once(
    socket.on('data', (chunk) => (reply += chunk)),
    'end',
  );
  socket.end(Buffer.alloc(sentBytes));
  await closed;
  expect(reply.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 404']);
  await replyTo(holder.end(LARGE_FILTER));
  expect(service.lines.slice(linesBefore).filter(({ route }) => route === 'other')).toHaveLength(1);
});

it('a large scan needs no slot of uploads', async () => {
  const headers = { 'winnow-shard': 'other' };
  const upload = open(service, {
    path: VALIDATE,
    headers: { ...headers, expect: '100-continue', 'content-length': '99999' },
  });
  await once(upload, 'continue');
  expect((await ask(service, { headers, body: scanBody() + PADDING })).status).toBe(200);
  upload.destroy();
});
