/** The views in a catalog of an earlier release deliver what they delivered then, with the same hashes. */
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runHere } from '../../cli/run-here.js';
import { ask, framesOfText, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const ORDERS = [
  { region: 'eu', email: 'a@example.com', card: '4111' },
  { region: 'us', email: 'b@example.com', card: '5555' },
  { region: 'eu', email: 7, card: '4242' },
  { region: 'eu', email: 'é@example.com', card: '4012' },
];
const ROW = { id: 1, region: 'eu' };
const CHANGES = [
  { before: null, after: ROW, op: 'c', source: {} },
  { before: ROW, after: { ...ROW, region: 'us' }, op: 'u', source: {} },
];
const HASHED = [
  { region: 'eu', email: 'e93628de-35b1-8265-8dc1-ecca1695b6a8' },
  { region: 'eu', email: '26af6fee-41b5-8e72-bc52-b890afdb0533' },
];
const HASHED_IN_CONTEXT = [
  { region: 'eu', email: '39ba023e-1a41-8f23-93b2-afd1ce96bcf6' },
  { region: 'eu', email: '9065c83a-2f85-8723-bfdc-9800996383bd' },
];
const VIEWS: [kind: string, name: string, payloads: unknown[]][] = [
  ['an ordinary view', 'eu', [ORDERS[0]!, ORDERS[2]!, ORDERS[3]!]],
  ['a private view', 'team', [ORDERS[1]!]],
  ['a view that hides and hashes', 'analytics', HASHED],
  ['a view of faults', 'unfit', [ORDERS[2]!]],
];
const LATER_VIEWS: typeof VIEWS = [
  ...VIEWS,
  ['a view with a hash context', 'partner', HASHED_IN_CONTEXT],
  ["a tenant's view", 'orders-eu', [{ region: 'eu', email: '36bcff93-602d-80b2-8a55-554fa2d25b36' }]],
  ["another tenant's view", 'orders-us', [{ region: 'us', email: 'b8232191-3d88-8179-a579-ffee8aec55cc' }]],
];
const TABLES: typeof VIEWS = [
  ['a table with deletes', 'table-debezium', [CHANGES[0], { ...CHANGES[1], after: null, op: 'd' }]],
  ['a table with tombstones', 'table-upsert', [CHANGES[0], null]],
];
const BYTE_RATE_HISTORY = [
  { kind: 'create', properties: { private: true } },
  { kind: 'change', properties: { private: true, byte_rate: 5 << 20 }, keeps_filter: true },
];
const HISTORY = [
  { kind: 'create', definition: { filter_text: 'region == "uk"' }, snapshot: { end_offsets: [4], groups: [] } },
  {
    kind: 'change',
    definition: { filter_text: 'region == "eu"' },
    snapshot: { groups: [{ group: 'shipping', offsets: [3] }] },
  },
];
const VIEWS_OF_0_8: typeof VIEWS = [
  ...LATER_VIEWS,
  ...TABLES,
  ['a view that was made with --tenant-condition', 'single-tenant', [ORDERS[1]]],
];
const REPLIES_OF_0_8: [command: string, reply: object][] = [
  ['view show orders-eu', { tenant: { name: 'eu' } }],
  ['view show single-tenant', { tenant: { name: 'us', condition: 'region == "us"' } }],
  ['view show team', { byte_rate: 5 << 20 }],
  ['view history eu', { changes: HISTORY }],
  ['view history team', { changes: BYTE_RATE_HISTORY }],
];
/** In the topic `sales`, the producer renamed `region` and `card` at offset 40. */
const OPEN_DRIFT = { schema_drift: { fields: ['region'], partition_id: 0, offset: 40 } };
const REPAIRED_DRIFT = { field: 'region', ended_by: 'repair', ranges: [{ offset: 39, end_offset: 80 }] };
const REWIND = { group: 'invoices', to_change: 1, since_micros: Date.parse('2026-01-31T08:00Z') * 1000, offsets: [0] };

const VERSION_LINE = /^cel_version = 1\n/gm;
const TENANT_LINE = /^tenant_condition = 'region == "(eu|us)"'\n/gm;

interface Release {
  readonly release: string;
  readonly views: typeof VIEWS;
  readonly applied?: string[];
  readonly replies?: [command: string, reply: object][];
  /** True if its `views.toml` has `tenant_condition`. */
  readonly exportsTenants?: true;
}

const RELEASES: Release[] = [
  { release: '0.4.0', views: VIEWS },
  {
    release: '0.5.0',
    views: [...VIEWS, ['a view with a hash context', 'partner', HASHED_IN_CONTEXT]],
  },
  { release: '0.6.0', views: LATER_VIEWS, applied: ['tenants.toml'] },
  {
    release: '0.7.0',
    views: [...LATER_VIEWS, ...TABLES],
    replies: [
      ['view show orders-eu', { tenant: { name: 'eu' } }],
      ['view show team', { byte_rate: 5 << 20 }],
      ['view history eu', { changes: HISTORY }],
    ],
    applied: ['tenants.toml'],
  },
  {
    release: '0.8.0',
    views: VIEWS_OF_0_8,
    replies: REPLIES_OF_0_8,
    applied: ['tenants.toml'],
    exportsTenants: true,
  },
  {
    release: '0.9.0',
    views: VIEWS_OF_0_8,
    replies: [
      ...REPLIES_OF_0_8,
      ['view show sales-open', OPEN_DRIFT],
      ['view show sales-repaired', { past_drifts: [REPAIRED_DRIFT] }],
      ['view show sales-accepted', { past_drifts: [{ field: 'card', ended_by: 'acceptance' }] }],
      ['view history sales-repaired', { changes: [{ kind: 'create' }, { kind: 'change' }, { rewind: REWIND }] }],
    ],
    applied: ['tenants.toml'],
    exportsTenants: true,
  },
];

describe.each(RELEASES)('release $release', ({ release, views, applied = [], replies = [], exportsTenants }) => {
  const folder = join(import.meta.dirname, `../../fixtures/release-${release}`);
  let broker: LogBroker;
  let service: TestService;

  function textOf(name: string): string {
    return readFileSync(join(folder, name), 'utf8');
  }

  beforeAll(async () => {
    broker = await LogBroker.start();
    for (const line of textOf('catalog-backup.jsonl').match(/^\["views",.*/gm)!) {
      const { name, topic_id, base, base_id } = JSON.parse(line)[1];
      broker.add(name, { id: topic_id, partitions: 1, limit: '1' });
      broker.add(base, { id: base_id, partitions: 1 });
    }
    broker.log('orders').append(ORDERS.map((order) => JSON.stringify(order)));
    if (broker.topics.has('changes'))
      broker.log('changes').append(
        CHANGES.map((change) => JSON.stringify(change)),
        { each: { key: '{"id":1}' } },
      );
    const catalog = join(newFolder(), 'catalog.db');
    copyFileSync(join(folder, 'catalog.db'), catalog);
    service = await serviceWith({
      ...broker.env,
      WINNOW_KAFKA_BROKER: `kafka://service:secret@${broker.address}?sasl=plain`,
      WINNOW_KAFKA_PRIVATE_BASES: 'orders',
      WINNOW_CATALOG_FILE: catalog,
      WINNOW_VIEWS_HASH_SECRET: 'only-for-tests-0123456789abcdefghijklmnop',
      WINNOW_CONTINUATION_KEYS: 'a key of the ninth release',
    });
  });

  afterAll(async () => {
    await stopServices();
    broker.stop();
    removeFolders();
  });

  async function payloadsOf(topic: string, continuation?: string): Promise<unknown[]> {
    const place = { broker: 'kafka', source: { stream: 'kafka', topic } };
    const body = JSON.stringify({ ...place, dialect: 'cel', filter_text: 'true', continuation });
    const frames = framesOfText((await ask(service, { path: '/v1/search', body })).text);
    expect(frames.at(-1)).toMatchObject({ stop: 'end_of_range' });
    return frames.filter(({ frame }) => frame === 'record').map(({ payload }) => payload);
  }

  it.each(views)('%s has the same records', async (_, name, payloads) => {
    expect(await payloadsOf(name)).toEqual(payloads);
  });

  // Continuations are short-lived, so only those of the last release must still be valid.
  if (release === '0.9.0')
    it('a search of a view goes on after its first match', async () => {
      const { view } = JSON.parse(textOf('search-continuations.json'));
      expect(await payloadsOf('analytics', view)).toEqual([HASHED[1]]);
    });

  it.each(replies)('`%s` has what the release stored', async (command, reply) => {
    const { out } = await runHere([...command.split(' '), '--json', '--address', service.address]);
    expect(JSON.parse(out)).toMatchObject(reply);
  });

  it.each(applied)('%s, which it applied, shows no difference', async (name) => {
    const apply = ['apply', join(folder, name), '--dry-run', '--exit-code', '--address', service.address];
    expect(await runHere(apply)).toMatchObject({ code: 0 });
  });

  it.each(applied)('the views of %s get their tenants at the next apply, and keep their filters', async (name) => {
    const run = (...words: string[]) => runHere([...words, '--address', service.address]);
    const shown = async () => JSON.parse((await run('view', 'show', 'orders-eu', '--json')).out);
    const { binding, policy_generation } = await shown();
    expect(await run('apply', join(folder, name), '--exit-code')).toMatchObject({ code: 0 });
    expect(await shown()).toMatchObject({ binding, policy_generation, private: true, tenant: { name: 'eu' } });
  });

  it('the exported file shows no difference, and is exported again with cel_version', async () => {
    const address = ['--address', service.address];
    const apply = ['apply', join(folder, 'views.toml'), '--prune', '--dry-run', '--exit-code'];
    expect(await runHere([...apply, ...address])).toMatchObject({ code: 0 });
    const exported = (await runHere(['export', ...address])).out;
    expect(exported.match(VERSION_LINE)).toHaveLength(exported.match(/^filter = (?!"true")/gm)!.length);
    const out = exported.replaceAll(VERSION_LINE, '');
    expect(exportsTenants ? out : out.replaceAll(TENANT_LINE, '')).toBe(textOf('views.toml'));
    expect(out.match(TENANT_LINE) ?? []).toHaveLength(exportsTenants ? 3 : 2 * applied.length);
  });
});
