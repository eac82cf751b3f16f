/**
 * Two service processes on one PostgreSQL catalog (docs/contract/catalog.md §3): what one has changed, the other reads under at once,
 * although each keeps the policies that it was told.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ServiceProcess } from '../../support/service-process.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { type PostgresServer, startPostgres } from '../../support/catalog/postgres.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';

/** Compiled, because it starts the program that lies beside it. */
const { startService } = (await import(
  '../../../dist/test/support/service-process.js' as string
)) as typeof import('../../support/service-process.js');

const GROUP = '/v1/groups/s/t/g';
const FILTER = { v: 1, evaluator_version: 1, expr: { present: 'a' }, codec: 'json' };

let folder: string;
let postgres: PostgresServer;
let services: readonly ServiceProcess[];

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'winnow-two-'));
  mkdirSync(join(folder, 's/t/0'), { recursive: true });
  const records = ['{"a":1}', '{"b":1}', '{"a":2}', '{"b":2}'].map((text, offset) => {
    return { offset, payload: Buffer.from(text) };
  });
  writeFileSync(join(folder, 's/t/0/00000000000000000000.log'), encodeIggySegment(records));
  postgres = await startPostgres();
  const settings = {
    ...TEST_SETTINGS,
    WINNOW_STORES_DATA: folder,
    WINNOW_POOL_ENGINE: 'walker',
    WINNOW_CATALOG_URL: postgres.createDatabase(),
  };
  services = await Promise.all([startService(settings), startService(settings)]);
});
afterAll(async () => {
  await Promise.all((services ?? []).map((service) => service.stop()));
  await postgres?.stop();
  rmSync(folder, { recursive: true });
});

/** What the test looks at in the outcome of a change. */
interface Changed {
  readonly catalog_position: number;
  readonly result: { readonly binding: { readonly filter_id: number; readonly revision: number } };
}

async function call({ address }: ServiceProcess, method: string, path: string, body: object): Promise<unknown> {
  const headers = { 'content-type': 'application/json', accept: 'application/json' };
  return (await fetch(address + path, { method, headers, body: JSON.stringify(body) })).json();
}

async function change(service: ServiceProcess, method: string, path: string, body: object = {}): Promise<Changed> {
  const outcome = await call(service, method, path, body);
  expect(outcome).toMatchObject({ status: 'applied' });
  return outcome as Changed;
}

function read(service: ServiceProcess, more: object = {}) {
  const source = { stream: 's', topic: 't' };
  const filters = [{ id: 'f', group: 'g' }];
  const request = { v: 1, source, partition_id: 0, store: 'data', filters, reply: 'offsets', ...more };
  return call(service, 'POST', '/v1/scan', request);
}

it('a change through either is what the other reads under, with its position and without', async () => {
  const [first, second] = services as [ServiceProcess, ServiceProcess];
  const whole = { offsets: [0, 1, 2, 3], policy: { mode: 'unfiltered' } };
  const filtered = { offsets: [0, 2], policy: { mode: 'filtered' } };
  const paused = { code: 'revision_disabled' };
  await change(first, 'PUT', GROUP);
  for (let round = 0; round < 4; round++) {
    const [writer, reader] = round % 2 === 0 ? [first, second] : [second, first];
    /** Both have kept what was true until now. */
    const expectNow = async ({ catalog_position: position }: Changed, now: object) => {
      expect(await read(reader)).toMatchObject(now);
      expect(await read(reader, { min_catalog_position: position })).toMatchObject(now);
      expect(await read(writer)).toMatchObject(now);
    };
    const configured = await change(writer, 'PUT', `${GROUP}/filter`, { filter: FILTER });
    await expectNow(configured, filtered);
    const { filter_id, revision } = configured.result.binding;
    const state = `/v1/filters/${filter_id}/revisions/${revision}/state`;
    await expectNow(await change(writer, 'PUT', state, { enabled: false }), paused);
    await expectNow(await change(writer, 'PUT', state, { enabled: true }), filtered);
    await expectNow(await change(writer, 'DELETE', `${GROUP}/filter?release=true`), whole);
  }
  // What they had kept was at hand all the time, and is used where nothing has changed.
  for (const { address } of services) {
    const metrics = await (await fetch(`${address}/metrics`)).text();
    expect(metrics).toMatch(/^winnow_policies_total\{mode="filtered",from="cache"\} [1-9]/m);
    expect(metrics).toMatch(/^winnow_policies_total\{mode="unfiltered",from="cache"\} [1-9]/m);
  }
});

it('neither reads by what it has kept once the catalog is gone', async () => {
  const before = await Promise.all(services.map((service) => read(service)));
  expect(before).toMatchObject([{ policy: { mode: 'unfiltered' } }, { policy: { mode: 'unfiltered' } }]);
  await postgres.stop();
  const after = await Promise.all(services.map((service) => read(service)));
  const refused = { code: 'catalog_unavailable', retryable: true };
  expect(after).toMatchObject([refused, refused]);
});
