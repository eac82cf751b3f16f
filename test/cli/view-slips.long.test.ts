/** What `winnow view …` says to a misspelt name or a missing role, against a mock cluster and a mock registry. */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Winnow } from '../../src/client/winnow.js';
import { newCatalog } from '../support/catalog/catalog.js';
import type { Ended } from '../support/command.js';
import { serviceWith, stopServices } from '../support/http-service.js';
import { LogBroker } from '../support/kafka/log-broker.js';
import { MockRegistry } from '../support/mock-registry.js';
import { runHere } from './run-here.js';

const ROLES = { owner: 'owner:kafka/eu-* owner:kafka/ord*', searcher: 'searcher:kafka/eu-orders' };

let broker: LogBroker;
let registry: MockRegistry;
let removeCatalog: () => Promise<void>;
let [open, guarded] = ['', ''];

const run = (line: string, token?: keyof typeof ROLES): Promise<Ended> =>
  runHere(['view', ...line.split(' '), ...(token ? ['--address', guarded, '--token', token] : ['--address', open])]);

beforeAll(async () => {
  [broker, registry] = [await LogBroker.start(), await new MockRegistry().start()];
  for (const topic of ['orders', 'payroll', 'typed']) broker.add(topic, { partitions: 1 });
  registry.add(1, '"string"', [], 'AVRO', { subject: 'typed-value' });
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const keys = Object.entries(ROLES).map(
    ([key, roles]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${roles}`,
  );
  open = (await serviceWith({ ...broker.env, WINNOW_SCHEMAS_REGISTRY_URL: registry.url }, { catalog })).address;
  guarded = (await serviceWith({ ...broker.env, WINNOW_AUTH_KEYS: keys.join(',') }, { catalog })).address;
  await run('create eu-orders --topic orders --where true');
  await run('create eu-wages --topic payroll --where true');
  await run('create us-orders --topic orders --where true');
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  await registry.stop();
  broker.stop();
});

it.each(['show eu-order', 'delete EU-Orders', 'pause eu_orders', 'preview eu-ordres', 'change eu-order --where true'])(
  'suggests the view that %j means',
  async (line) => {
    const error = expect.stringMatching(/^[^\n]*There is no view "\S+"\. Did you mean eu-orders\?\n$/);
    expect(await run(line)).toEqual({ code: 2, out: '', error });
  },
);

it('leads from a base to its views, and from any other name to the list', async () => {
  expect((await run('show orders')).error).toMatch(/That is a topic\. Name one of its views: eu-orders, us-orders\n$/);
  expect((await run('delete nothing')).error).toMatch(/"nothing"\. "winnow view list" shows the views\.\n$/);
});

it('suggests only views that the caller may see', async () => {
  expect((await run('show orders', 'owner')).error).toMatch(/its views: eu-orders\n$/);
  expect((await run('show eu-order', 'searcher')).error).toMatch(/^[^\n]*Did you mean eu-orders\?\n.*Ask for the role/);
  for (const name of ['eu-wage', 'payroll'])
    expect((await run(`show ${name}`, 'searcher')).error).not.toContain('eu-wages');
});

it('suggests a base, but no view as one, and none to a caller with a key', async () => {
  expect((await run('create eu-new --topic Ordres --where true')).error).toMatch(/Ordres\. Did you mean orders\?\n$/);
  expect((await run('create eu-new --topic eu-wage --where true')).error).not.toContain('Did you mean');
  expect((await run('create eu-new --topic ordres --where true', 'owner')).error).toMatch(/ordres\. Check the name/);
});

it('names only the role that the change needs', async () => {
  const { code, error } = await run('create eu-new --topic orders --where true', 'searcher');
  expect([code, error]).toEqual([2, expect.stringMatching(/^[^\n]*Ask for the role owner:kafka\/eu-new or [^\n]*\n$/)]);
});

it('prints the command for an alias only if the base has a subject', async () => {
  expect((await run('create of-json --topic orders --where true')).out).not.toMatch(/alias|curl/);
  expect((await run('create of-avro --topic typed --where true')).out).toContain('{"alias":"typed-value"}');
  const { filters } = new Winnow({ address: open });
  expect(await filters.check({ view: 'of-json' })).toMatchObject({ registry_url: registry.url, has_subject: false });
  expect(await filters.check({ view: 'of-avro' })).toMatchObject({ has_subject: true });
});
