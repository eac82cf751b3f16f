/** What the routes cost among many views, counted in the catalog's transactions. */
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { EpochGuard } from '../../../src/server/catalog/epochs.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import type { ViewList } from '../../../src/api/views.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { serviceWith, stat, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';

/** More than a page. */
const NAMES = Array.from({ length: 210 }, (_, at) => `t${1000 + at}`);

/** Far fewer than one for each view, with room for the service's periodic work. */
const TRANSACTIONS_MAX = 50;

describe.each(testDatabases())('210 views in %s, each with a group', (_, { createPlace }) => {
  let broker: AdminBroker;
  let service: TestService;
  let winnow: Winnow;

  async function listed(): Promise<unknown[]> {
    const rows = [];
    for await (const { name, revision, groups } of winnow.views())
      rows.push([
        name,
        revision?.filter_text,
        groups.map(({ group, partitions }) => [group, partitions[0]?.stored_offset]),
      ]);
    return rows;
  }

  beforeAll(async () => {
    broker = await AdminBroker.start();
    broker.add('orders', { partitions: 1, end: 1000 });
    const { file, url } = createPlace();
    const settings = { WINNOW_CATALOG_FILE: file, WINNOW_CATALOG_URL: url, WINNOW_KAFKA_MATCH_LAG_RATE: '0' };
    service = await serviceWith({ ...broker.env, ...settings });
    winnow = new Winnow({ address: service.address });
    for (const name of NAMES) await winnow.view(name).create('orders', cel`tenant == ${name}`);
    for (const [at, name] of NAMES.entries()) {
      broker.commits.set(`of-${name}`, name);
      broker.offsets.set(`of-${name}`, [at + 1]);
    }
    // Each view's filter is checked once.
    await listed();
  });
  afterEach(() => void vi.restoreAllMocks());
  afterAll(async () => {
    await stopServices();
    broker.stop();
  });

  it('a list reads a page at a time, also after a change', async () => {
    const transactions = vi.spyOn(EpochGuard.prototype, 'run');
    await winnow.view(NAMES[0]!).pause();
    expect(await listed()).toEqual(NAMES.map((name, at) => [name, `tenant == "${name}"`, [[`of-${name}`, at]]]));
    expect(transactions.mock.calls.length).toBeLessThan(TRANSACTIONS_MAX);
    await winnow.view(NAMES[0]!).resume();
  });

  it("the pages of a list share Kafka's commits, and an old commit of 0 is no fall", async () => {
    const name = NAMES.at(-1)!;
    const page = async (query: string): Promise<ViewList> =>
      (await fetch(`${service.address}/v1/views?${query}`)).json();
    broker.commits.set('new', name);
    broker.offsets.set('new', [0]);
    vi.spyOn(PROCESS_CLOCK, 'nowMs').mockReturnValue(PROCESS_CLOCK.nowMs());
    const { next_after } = await page('page_size=200');
    broker.offsets.set('new', [5]);
    await winnow.view(name).status();
    const lastGroup = async () => (await page(`after=${next_after}`)).views.at(-1)!.groups[0]!;
    const [shared, fresh] = [await lastGroup(), await lastGroup()];
    expect([shared, fresh].map(({ partitions }) => partitions[0]!.stored_offset)).toEqual([undefined, 4]);
    expect(shared).not.toHaveProperty('fell_to_zero');
    broker.commits.delete('new');
  });

  it('a scrape reads a page at a time', async () => {
    const transactions = vi.spyOn(EpochGuard.prototype, 'run');
    await expect.poll(() => stat(service, 'winnow_views', { state: 'ok' }), { timeout: 60_000 }).toBe(NAMES.length);
    expect(transactions.mock.calls.length).toBeLessThan(TRANSACTIONS_MAX);
  });
});
