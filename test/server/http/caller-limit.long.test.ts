/** `admission.scans_per_caller`: one caller can't hold what the others need (docs/contract/scan-protocol.md §4). */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import type { ClientRequest, IncomingMessage } from 'node:http';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { SMALL_BODY_BYTES_MAX } from '../../../src/core/limits/service-limits.js';
import { Runner } from '../../../src/server/run/runner.js';
import { Stage } from '../../views/proxy/view-logs/stage.js';
import { ask, eventually, open, replyTo, scanBody, serviceWith, stopServices } from '../../support/http-service.js';
import { allRoutes } from './all-routes.js';

const ALL = 'scan stream:kafka/* stream:s/* broker:kafka/* filter:admin:*/*/* offset:store:*/*/*';
/** A key's name is also its secret. */
const KEYS = { owner: ALL, other: ALL, reader: 'scan stream:kafka/*-a broker:kafka/*-a' };
const WINNOW_AUTH_KEYS = Object.entries(KEYS)
  .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
  .join(',');
const VALIDATE = '/v1/filters/validate';
const FILTER = { dialect: 'cel', filter_text: 'kind == "a"' };

type Port = { readonly port: number };

const as = (key: string, shard = 'default') => ({ authorization: `Bearer ${key}`, 'winnow-shard': shard });
const scanAs = (service: Port, key: string) => ask(service, { headers: as(key), body: scanBody() });
const searchOf = (topic: string, more: object = {}): string =>
  JSON.stringify({ source: { stream: 'kafka', topic }, broker: 'kafka', ...FILTER, ...more });

function begin(service: Port, path: string, headers: Record<string, string>): ClientRequest {
  const request = open(service, { path, headers });
  onTestFinished(() => void request.destroy());
  return request;
}

/** Returns a request that has been asked for its large body, and never sends it. */
async function unfinished(service: Port, path: string, headers: Record<string, string>): Promise<ClientRequest> {
  const large = { expect: '100-continue', 'content-length': String(2 * SMALL_BODY_BYTES_MAX) };
  const request = begin(service, path, { ...headers, ...large });
  await once(request, 'continue');
  return request;
}

describe('with a limit of 2', () => {
  const stage = new Stage({
    kafka: { private_bases: 'topic*' },
    env: () => ({ WINNOW_AUTH_KEYS, WINNOW_ADMISSION_SCANS_PER_CALLER: '2' }),
  });
  const clientOf = (token: string, onRetry?: (error: Error) => void) =>
    new Winnow({ address: stage.service.address, token, ...(onRetry && { onRetry }) });

  async function liveSearch(topic: string, headers: Record<string, string>): Promise<number> {
    const request = begin(stage.service, '/v1/search', headers).end(searchOf(topic, { follow: true }));
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return response.resume().statusCode!;
  }

  /** Waits until what the last test left open has closed. */
  async function untilFree(key: string): Promise<void> {
    const held: ClientRequest[] = [];
    await eventually(async () => {
      const request = begin(stage.service, '/v1/scan', { ...as(key), expect: '100-continue', 'content-length': '9' });
      const isHeld = await new Promise((resolve) =>
        request.on('continue', () => resolve(true)).on('response', () => resolve(false)),
      );
      if (isHeld) held.push(request);
      return held.length === 2;
    });
    await Promise.all(held.map((request) => replyTo(request.end('{"a":123}'))));
  }

  it("16 live searches of a view's key leave the owner its searches, whatever shards they name", async () => {
    const base = stage.base(8);
    base.write('ab');
    const view = `${base.name}-a`;
    await clientOf('owner')
      .view(view)
      .create(base.name, cel`kind == "a"`, { private: true, overrule: ['no_acl'] });
    const statuses: number[] = [];
    for (let at = 0; at < 16; at++) statuses.push(await liveSearch(view, as('reader')));
    expect(statuses).toEqual([200, 200, ...Array<number>(14).fill(429)]);
    expect(await liveSearch(view, as('reader', 'another'))).toBe(429);
    const owners = await ask(stage.service, { path: '/v1/search', headers: as('owner'), body: searchOf(base.name) });
    expect(owners.text).toMatch(/"frame":"record".*"frame":"end"/s);
    // Its open searches don't keep the reader from checking its next filter.
    const checked = await ask(stage.service, { path: VALIDATE, headers: as('reader'), body: JSON.stringify(FILTER) });
    expect(checked.status).toBe(200);
  });

  it('scans and searches count together, and the refusal is retryable and names the setting', async () => {
    await untilFree('other');
    await Promise.all(['/v1/scan', '/v1/search'].map((path) => unfinished(stage.service, path, as('other'))));
    const { status, headers, text } = await scanAs(stage.service, 'other');
    expect([status, headers['retry-after']]).toEqual([429, '1']);
    expect(JSON.parse(text)).toMatchObject({
      code: 'capacity_exhausted',
      retryable: true,
      limit: 2,
      detail: expect.stringContaining('admission.scans_per_caller is 2'),
    });
  });

  it('a place comes back after a reply, a refusal and a lost connection', async () => {
    await untilFree('other');
    const ways = [
      [200, scanBody()],
      [400, '{'],
      [403, scanBody({ source: { stream: 'foreign', topic: 't' } })],
    ] as const;
    for (const [status, body] of [...ways, ...ways, ...ways])
      expect((await ask(stage.service, { headers: as('other'), body })).status).toBe(status);
    for (const path of ['/v1/scan', '/v1/search']) (await unfinished(stage.service, path, as('other'))).destroy();
    await untilFree('other');
  });

  it('the client tries again, and searches once a place is free', async () => {
    const base = stage.base();
    base.write('aba');
    await untilFree('other');
    const held = await Promise.all([1, 2].map(() => unfinished(stage.service, '/v1/scan', as('other'))));
    const told: string[] = [];
    const winnow = clientOf('other', ({ message }) => {
      told.push(message);
      held[0]!.destroy();
    });
    const offsets: number[] = [];
    for await (const { offset } of winnow.search({
      broker: 'kafka',
      source: { stream: 'kafka', topic: base.name },
      filter: cel`kind == "a"`,
    }))
      offsets.push(offset);
    expect(offsets.toSorted((a, b) => a - b)).toEqual([0, 2]);
    expect(told[0]).toContain('admission.scans_per_caller');
  });

  it("the windows of a caller's searches take at most as many slots", async () => {
    const base = stage.base(8);
    for (let partition = 0; partition < 8; partition++) base.write('ab', { partition });
    await untilFree('owner');
    let [running, most] = [0, 0];
    // oxlint-disable-next-line typescript/unbound-method
    const { admit } = Runner.prototype;
    const spy = vi.spyOn(Runner.prototype, 'admit').mockImplementation(async function (this: Runner, ...asked) {
      const slot = (await admit.apply(this, asked))!;
      most = Math.max(most, ++running);
      return { ...slot, release: () => ((running -= 1), slot.release()) };
    });
    onTestFinished(() => spy.mockRestore());
    const search = () => ask(stage.service, { path: '/v1/search', headers: as('owner'), body: searchOf(base.name) });
    for (const { text } of await Promise.all([search(), search()]))
      expect(text.match(/"frame":"record"/g)).toHaveLength(8);
    expect(most).toBe(2);
  });

  it('long polls count, and stop waiting while their key is refused, so that one more consumer gets its turn', async () => {
    const base = stage.base();
    await untilFree('owner');
    stage.skipTime(10_000);
    const source = { stream: 'kafka', topic: base.name };
    const body = scanBody({ source, broker: 'kafka', segments: undefined, start: { offset: 0 }, wait_ms: 30_000 });
    const poll = () => ask(stage.service, { headers: as('owner'), body });
    const polls = [poll(), poll()];
    await base.untilAwaited();
    await eventually(async () => (await scanAs(stage.service, 'owner')).status === 429);
    base.write('a');
    expect((await Promise.all(polls)).map(({ status }) => status)).toEqual([200, 200]);
    const atEnd = await ask(stage.service, { headers: as('owner'), body: body.replace('"offset":0', '"offset":1') });
    expect(JSON.parse(atEnd.text)).toMatchObject({ stop: 'end_of_visible', examined: 0 });
  }, 20_000);

  it('further requests wait behind unfinished uploads, while acknowledgments and other callers go on', async () => {
    const { service } = stage;
    const held = await Promise.all([1, 2].map((shard) => unfinished(service, VALIDATE, as('other', `s${shard}`))));
    const validate = (key: string) => ask(service, { path: VALIDATE, headers: as(key), body: JSON.stringify(FILTER) });
    let isAnswered = false;
    const waiting = validate('other').finally(() => (isAnswered = true));
    expect((await validate('owner')).status).toBe(200);
    for (const { id, method, path, example } of allRoutes()) {
      if (!['acknowledge', 'heartbeat', 'leaveGroup'].includes(id)) continue;
      const { status } = await ask(service, { method, path, headers: as('other'), body: JSON.stringify(example) });
      expect(status, id).not.toBe(429);
    }
    expect(isAnswered).toBe(false);
    held[0]!.destroy();
    expect((await waiting).status).toBe(200);
  });
});

it('without authentication it bounds each address, and a shutdown refuses those who wait', async () => {
  onTestFinished(stopServices);
  const service = await serviceWith({ WINNOW_ADMISSION_SCANS_PER_CALLER: '1' });
  const held = await Promise.all(['/v1/scan', VALIDATE].map((path) => unfinished(service, path, {})));
  const waiting = ask(service, { path: VALIDATE, body: JSON.stringify(FILTER) });
  expect((await ask(service, { headers: { 'winnow-shard': 'another' }, body: scanBody() })).status).toBe(429);
  const headers = { 'content-type': 'application/json' };
  const elsewhere = { method: 'POST', url: '/v1/scan', headers, body: scanBody(), remoteAddress: '192.0.2.7' } as const;
  expect((await service.app.inject(elsewhere)).statusCode).toBe(200);
  const closed = service.close();
  expect((await waiting).status).toBe(503);
  for (const request of held) request.destroy();
  await closed;
});
