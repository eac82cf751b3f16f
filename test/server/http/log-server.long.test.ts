/** Runs examples/log-server.ts against a whole service that admits one scan for each shard. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { logServer, type LogServerOptions } from '../../../examples/log-server.js';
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

let service: TestService;

beforeAll(async () => {
  service = await serviceWith({ WINNOW_ADMISSION_SCANS_PER_SHARD: '1', WINNOW_LIMITS_COUNT: '3' });
});
afterAll(stopServices);

async function logWith(texts: readonly string[], options: Partial<LogServerOptions> = {}) {
  const server = logServer({ address: service.address, shard: 'log-1', ...options }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = server.address() as AddressInfo;
  const append = (body: string) => ask(address, { path: '/records', body });
  const read = async (where: string, from = 0) => {
    const path = `/records?${new URLSearchParams({ where, from: String(from) })}`;
    const { status, headers, text } = await ask(address, { method: 'GET', path });
    return { ...JSON.parse(text), status, retryAfter: headers['retry-after'] };
  };
  for (const text of texts) await append(text);
  return { append, read };
}

/** Takes the shard's slot with a scan whose body doesn't end until the returned function is called. */
async function fillShard(): Promise<() => Promise<void>> {
  const runs = (count: number) => eventually(async () => (await stat(service, 'winnow_scans_running')) === count);
  await runs(0);
  const request = open(service, { headers: { 'winnow-shard': 'log-1' } });
  request.write(scanBody());
  await runs(1);
  return async () => {
    await replyTo(request.end());
    await runs(0);
  };
}

const refusals = () => stat(service, 'winnow_admission_refused_total', { reason: 'shard_full' });

it('serves each match once and in order, while the log grows and every page first gets a 429', async () => {
  // A segment holds ten of these. One has no match, and the others have several pages.
  const texts = Array.from({ length: 40 }, (_, n) => `{"n":${n},"id":9007199254740993,"pad":"${'é'.repeat(3200)}"}`);
  const delaysMs: number[] = [];
  let release: () => Promise<void>;
  const wait = (delayMs: number) => {
    delaysMs.push(delayMs);
    return release();
  };
  const log = await logWith(texts.slice(0, 33), { wait });
  const later = texts.slice(33);
  const before = await refusals();
  const pages = [];
  do {
    release = await fillShard();
    pages.push(await log.read('n < 8 || n > 25', pages.at(-1)?.next));
    expect(pages.at(-1).status).toBe(200);
    if (later.length > 0) await log.append(later.shift()!);
  } while (!pages.at(-1).is_at_end);

  const matches = texts.map((text, offset) => ({ offset, text })).filter(({ offset }) => offset < 8 || offset > 25);
  expect(pages.flatMap(({ records }) => records)).toEqual(matches);
  expect(pages).toContainEqual(expect.objectContaining({ records: [], next: 26, is_at_end: false }));
  expect((await refusals()) - before).toBe(pages.length);
  expect(delaysMs).toHaveLength(pages.length);
});

it('waits for Retry-After, and passes a lasting 429 on, while another shard is served', async () => {
  const delaysMs: number[] = [];
  const log = await logWith(['{}'], { wait: async (delayMs) => void delaysMs.push(delayMs) });
  const other = await logWith(['{}'], { shard: 'log-2' });
  const release = await fillShard();
  const sent = vi.spyOn(globalThis, 'fetch');
  onTestFinished(() => sent.mockRestore());
  const refused = await log.read('true');
  const asked = sent.mock.settledResults.map(({ value }) => value.headers.get('retry-after'));
  expect(refused).toMatchObject({ status: 429, code: 'capacity_exhausted', retryAfter: asked[3] });
  expect(delaysMs).toHaveLength(3);
  for (const [at, delayMs] of delaysMs.entries()) expect(delayMs).toBeGreaterThanOrEqual(asked[at] * 1000);
  expect(await other.read('true')).toMatchObject({ records: [{ offset: 0 }] });
  await release();
  expect(await log.read('true')).toMatchObject({ records: [{ offset: 0 }] });
});

it('gives a reader at the end only what is appended later', async () => {
  const log = await logWith([]);
  for (const offset of [0, 1]) {
    expect(await log.read('true', offset)).toMatchObject({ records: [], next: offset, is_at_end: true });
    await log.append('{}');
    expect(await log.read('true', offset)).toMatchObject({ records: [{ offset }], next: offset + 1 });
  }
});

it('stops at a broken record until the reader skips it, and counts what is left out', async () => {
  const log = await logWith(['{"n":1}', '{"n":', '{"n":"2"}', '{"n":3}']);
  expect(await log.read('n > 0')).toMatchObject({ records: [{ offset: 0 }], next: 1, is_at_end: false });
  expect(await log.read('n > 0', 1)).toMatchObject({ status: 422, detail: expect.stringContaining('read from 2') });
  expect(await log.read('n > 0', 2)).toMatchObject({ records: [{ offset: 3 }], left_out: { type_mismatch: 1 } });
});

it('keeps the offsets after an indented record and an empty one', async () => {
  const log = await logWith(['{\n  "n": 1\n}', '', '{"n":2}']);
  expect(await log.read('n > 0')).toMatchObject({ records: [{ offset: 0 }], next: 1 });
  expect(await log.read('n > 0', 1)).toMatchObject({ status: 422 });
  expect(await log.read('n > 0', 2)).toMatchObject({ records: [{ offset: 2, text: '{"n":2}' }] });
});

it('refuses a wrong filter without a retry, and an offset past the end', async () => {
  const log = await logWith([], { wait: () => Promise.reject(new Error('retried')) });
  expect(await log.read('n >')).toMatchObject({ status: 400, code: 'invalid_request' });
  expect(await log.read('true', 1)).toMatchObject({ status: 400 });
});

it('fails a read while Winnow stays down, and lets one outlast its restart', async () => {
  const first = await serviceWith();
  let meanwhile = async () => undefined;
  const log = await logWith(['{}'], { address: first.address, wait: () => meanwhile() });
  const { next } = await log.read('true');
  await first.close();
  await log.append('{}');
  expect(await log.read('true', next)).toMatchObject({ status: 502 });
  meanwhile = async () => void (await serviceWith({ WINNOW_HTTP_PORT: String(first.port) }));
  expect(await log.read('true', next)).toMatchObject({ records: [{ offset: 1 }], is_at_end: true });
});
