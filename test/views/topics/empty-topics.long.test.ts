/** Every way to read a view's name at the broker says that it is a view, and none says "no match". */
import { createHash } from 'node:crypto';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { winnow } from '../../support/command.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';

/** `main` is a second name of the proxy's broker. The view's permissions are under `kafka`. */
const SCANNING = 'scan stream:main/* broker:main/*';
const KEYS = { operator: `${SCANNING} source:read:*/*/* filter:admin:*/*/*`, reader: SCANNING };
const FILTER = { dialect: 'cel', filter_text: 'true' };
const WITHOUT_BASE = "is a view's empty topic. Read the view at the address of Winnow's Kafka listener";

let broker: AdminBroker;
let service: TestService;
let removeCatalog: () => Promise<void>;

beforeAll(async () => {
  broker = await AdminBroker.start();
  broker.add('orders', { end: 5 });
  broker.add('of-another-catalog', { limit: '0' });
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const keys = Object.entries(KEYS).map(
    ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
  );
  service = await serviceWith(
    { ...broker.env, WINNOW_BROKERS_MAIN: `kafka://${broker.address}`, WINNOW_AUTH_KEYS: keys.join(',') },
    { catalog },
  );
  await new Winnow({ address: service.address, token: 'operator' }).view('large').create('orders', cel`qty > 5`);
});
afterAll(async () => {
  await stopServices();
  broker.stop();
  await removeCatalog();
});
afterEach(() => broker.denied.clear());

const scanOf = (more: object) => ({ v: 1, partition_id: 0, filters: [{ id: 'f', ...FILTER }], ...more });

async function answer(key: keyof typeof KEYS, topic: string, path: string, request: object): Promise<unknown> {
  const body = JSON.stringify({ broker: 'main', source: { stream: 'main', topic }, ...request });
  return JSON.parse((await ask(service, { path, body, headers: { authorization: `Bearer ${key}` } })).text);
}

const refused = (text: string) => ({ code: 'invalid_request', detail: expect.stringContaining(text) });

describe.each([
  ['a scan', '/v1/scan', scanOf({})],
  ['a scan that waits', '/v1/scan', scanOf({ wait_ms: 20_000 })],
  ['a scan from the last record', '/v1/scan', scanOf({ start: 'last' })],
  ['a scan from an offset of the base', '/v1/scan', scanOf({ start: { offset: 3 } })],
  ['a search', '/v1/search', FILTER],
  ['a preview', '/v1/filters/preview', { ...FILTER, partition_id: 0, from_offset: 0 }],
  ['a count of fields', '/v1/fields', {}],
])('%s', (_, path, request) => {
  it('names the base, even if the login may not read the settings of topics', async () => {
    broker.denied.add('DescribeConfigs');
    expect(await answer('operator', 'large', path, request)).toMatchObject(refused('Read its base orders with'));
  });

  it("doesn't name the base to a caller who may not see the view", async () => {
    const reply = await answer('reader', 'large', path, request);
    expect(reply).toMatchObject(refused(WITHOUT_BASE));
    expect(JSON.stringify(reply)).not.toContain('orders');
  });

  it('recognises a view that the catalog lacks', async () => {
    expect(await answer('operator', 'of-another-catalog', path, request)).toMatchObject(refused(WITHOUT_BASE));
  });
});

it.each([
  ['scan', '--where', 'true'],
  ['grep', 'qty > 5'],
  ['grep', '--count', '--since', '1h', 'qty > 5'],
  ['preview', '--where', 'qty > 5'],
  ['fields'],
])('winnow %s %s recognises a view without a service', async (...command) => {
  const ended = await winnow([...command, `kafka://${broker.address}/large`]);
  expect(ended).toMatchObject({ code: 2, error: expect.stringContaining(WITHOUT_BASE) });
});

it('winnow topics names a view as one, and succeeds', async () => {
  const ended = await winnow(['topics', `kafka://${broker.address}`]);
  expect(ended).toMatchObject({ code: 0, error: expect.not.stringContaining('large') });
  expect(ended.out).toMatch(/^large +\d+ +view +-$/m);
});

it('a list calls only the views that its catalog lacks those of another Winnow', async () => {
  const listed = async (token: string, topic: string) =>
    (await new Winnow({ address: service.address, token }).topics({ name: 'main', kind: 'broker' }, { topic }).next())
      .value;
  expect(await listed('operator', 'of-another-catalog')).toMatchObject({
    is_other_view: true,
    problem: { code: 'invalid_request', detail: 'view of another Winnow' },
  });
  for (const token of Object.keys(KEYS)) expect(await listed(token, 'large')).not.toHaveProperty('is_other_view');
});

describe('any other topic', () => {
  const questions = () => broker.asked.filter((name) => name === 'DescribeConfigs');
  const scanned = async (topic: string, more: object = {}) =>
    expect(await answer('reader', topic, '/v1/scan', scanOf(more))).toMatchObject({ stop: 'end_of_visible' });

  it('costs no question once it has shown a record, not even in its empty partitions', async () => {
    broker.asked.length = 0;
    await scanned('orders', { partition_id: 2, start: { offset: 5 } });
    await scanned('orders');
    expect(questions()).toEqual([]);
  });

  it("is read as empty if it is, or if the login can't check it", async () => {
    broker.add('new');
    await scanned('new');
    broker.add('hidden', { limit: '1' });
    broker.denied.add('DescribeConfigs');
    await scanned('hidden');
  });

  it('is recognised as soon as a view has taken it over', async () => {
    broker.add('retry');
    await scanned('retry');
    await new Winnow({ address: service.address, token: 'operator' })
      .view('retry')
      .create('orders', cel`qty > 5`, { overrule: ['topic_exists'] });
    expect(await answer('operator', 'retry', '/v1/scan', scanOf({}))).toMatchObject(refused('is a view'));
  });
});
