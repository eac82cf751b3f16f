/** What callers see of `memory.max`. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, expect, it } from 'vitest';
import { ask, eventually, open, scanBody, serviceWith, stat, stopServices } from '../../support/http-service.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-memory-'));
/** As base64, three replies with this record leave less than 16 MiB of a shard's 64. */
const PAYLOAD = '{"a":1}'.padEnd(15 * 2 ** 20);
writeFileSync(join(folder, 'large.ndjson'), `${PAYLOAD}\n`);

afterEach(stopServices);
afterAll(() => rmSync(folder, { recursive: true }));

const inShard = (shard: string) => ({ headers: { 'winnow-shard': shard } });

it.each([
  ['streams', '/v1/scan/stream'],
  ['single pages', '/v1/scan'],
])('unread %s make their own shard wait, and arrive whole once they are read', async (_what, path) => {
  const service = await serviceWith({
    WINNOW_MEMORY_MAX: '1 GiB',
    WINNOW_STORES_DATA: folder,
    WINNOW_HTTP_REPLY_TIMEOUT: '10m',
  });
  const body = scanBody({ segments: [{ format: 'ndjson', store: 'data', path: 'large.ndjson' }] });
  const unread: IncomingMessage[] = [];
  while (unread.length < 3)
    unread.push((await once(open(service, { ...inShard('slow'), path }).end(body), 'response'))[0]);
  const scan = (shard: string, more = {}) =>
    ask(service, { ...inShard(shard), body: scanBody({ max_reply_bytes: 8 * 2 ** 20, ...more }) });

  const refused = await scan('slow', { deadline_ms: 50 });
  expect([refused.status, refused.text]).toEqual([429, expect.stringContaining('unread pages')]);
  expect(await stat(service, 'winnow_admission_refused_total', { reason: 'memory' })).toBe(1);
  expect((await scan('other')).status).toBe(200);

  const waiting = scan('slow');
  await eventually(async () => (await stat(service, 'winnow_admission_queue_depth')) === 1);
  expect((await text(unread.pop()!)).includes(btoa(PAYLOAD))).toBe(true);
  expect((await waiting).status).toBe(200);
  for (const reply of unread) reply.destroy();
});

it('at the limit, a shard that already runs a scan gets 429, and an idle shard is served', async () => {
  // The service runs in this process.
  const ballast = Buffer.alloc(256 * 2 ** 20, 1);
  const service = await serviceWith({ WINNOW_MEMORY_MAX: String(ballast.length) });
  const upload = open(service, { headers: { 'winnow-shard': 'busy', expect: '100-continue', 'content-length': '9' } });
  upload.on('error', () => undefined).flushHeaders();
  await once(upload, 'continue');
  await eventually(async () => {
    const reply = await ask(service, { ...inShard('busy'), body: scanBody() });
    return reply.status === 429 && reply.text.includes('memory.max') && reply.headers['retry-after'] === '1';
  });
  expect((await ask(service, { ...inShard('idle'), body: scanBody() })).status).toBe(200);
  upload.destroy();
  ballast.fill(0, 0, 1);
});
