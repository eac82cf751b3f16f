/** Commands on clusters that the user's configuration names, or that a client's file describes. */
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { parseBrokerArgument } from '../../src/cli/input/broker-argument.js';
import { InputList } from '../../src/cli/input/list.js';
import { uiConfigOf } from '../../src/cli/ui/ui-config.js';
import { userFolder } from '../../src/cli/user-folder.js';
import { grantsOfRole } from '../../src/core/access/role.js';
import { winnow } from '../support/command.js';
import { LogBroker } from '../support/kafka/log-broker.js';
import { MockRegistry } from '../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

/** Both clusters have this record, and another schema under its id. */
const AVRO = '\0\0\0\0\x01\x04eu';
const [home, folder] = [newFolder(), newFolder()];
let dev: Awaited<ReturnType<typeof startCluster>>;
let prod: typeof dev;

async function startCluster(field: string) {
  const [broker, registry] = [await LogBroker.start(), await new MockRegistry().start()];
  broker.add('orders', { partitions: 1 });
  broker.log('orders').append([AVRO]);
  registry.add(1, JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: field, type: 'string' }] }));
  return { broker, registry, url: `kafka://${broker.address}` };
}

const run = (words: string, cwd = folder) => winnow(words.split(' '), '', cwd);
const configure = (text: string) => writeUnder(home, 'winnow/config.toml', text);
const having = (text: string): unknown => expect.stringContaining(text);

beforeAll(async () => {
  [dev, prod] = [await startCluster('region'), await startCluster('iban')];
  const login = `security.protocol=SASL_PLAINTEXT
    sasl.mechanism=PLAIN
    sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="me" password="hush";
    schema.registry.url=${prod.registry.url}\n`;
  const whole = `${login}bootstrap.servers=${prod.broker.address}\n`;
  writeUnder(home, 'winnow/prod.properties', whole);
  writeUnder(folder, 'client.properties', whole);
  writeUnder(folder, 'login.properties', login);
  writeUnder(folder, 'orders', '{"from":"file"}\n');
});
beforeEach(() => {
  vi.stubEnv('XDG_CONFIG_HOME', home);
  configure(`\uFEFF[brokers]\r
    dev = "${dev.url}"\r
    prod = "file:prod.properties"
    broken = "kafka://me:hush@${dev.broker.address}"
    [registries]
    dev = "${dev.registry.url}"`);
});
afterEach(() => vi.unstubAllEnvs());
afterAll(async () => {
  for (const { broker, registry } of [dev, prod]) {
    broker.stop();
    await registry.stop();
  }
  removeFolders();
});

it('searches each cluster with its own registry, and prints its name', async () => {
  const out = 'dev/orders:{"region":"eu"}\nprod/orders:{"iban":"eu"}\n';
  expect(await run('grep -H true dev/orders prod')).toMatchObject({ code: 0, out });
});

it('takes names with hyphens and capitals, also in variables, roles and completion', async () => {
  configure(`[brokers]\ndev-eu = ""\nProd = "file:prod.properties"\n"eu.prod" = "${dev.url}"`);
  vi.stubEnv('WINNOW_BROKERS_DEV_EU', dev.url).stubEnv('WINNOW_REGISTRIES_DEV_EU', dev.registry.url);
  const out = 'dev-eu/orders:{"region":"eu"}\nProd/orders:{"iban":"eu"}\n';
  expect(await run('grep -H true dev-eu/orders Prod')).toMatchObject({ code: 0, out });
  expect((await run('completion bash --clusters')).out).toBe('dev-eu\nProd\n');
  expect((await run('topics eu.prod')).error).toContain('so rename eu.prod in');
  expect((await uiConfigOf(['dev-eu'], {}, 'secret')).config.kafka?.stream).toBe('dev-eu');
  expect(grantsOfRole('searcher:shop/orders@Prod-eu')).toContain('broker:Prod-eu/*');
  configure('[brokers]\ndev-eu = ""\nDev_EU = ""');
  expect((await run('topics dev-eu')).error).toContain('could mean dev-eu or Dev_EU');
});

it("--kafka takes a client's file, and says how a service gets the user's clusters", async () => {
  configure('[brokers]\nprod-eu = "file:prod.properties"');
  const check = 'config check --catalog catalog.db --kafka';
  expect(await run(`${check} file:client.properties`)).toMatchObject({ code: 0 });
  const [advice] = /--config [^\s;]+/.exec((await run(`${check} prod-eu`)).error)!;
  expect(await run(`${check} prod-eu ${advice}`)).toMatchObject({ code: 0 });
});

it.each([
  ['topics prod', 'orders'],
  ['fields prod/orders', 'iban'],
  ['scan --where true dev/orders/0', 'region'],
  ['scan --where true dev/orders prod/orders', 'iban'],
  ['topics --command-config client.properties', 'orders'],
  ['grep true orders --command-config client.properties', 'iban'],
  ['grep true --command-config client.properties', 'iban'],
  ['grep true URL/orders --command-config login.properties', 'iban'],
])('%s shows %s', async (words, text) => {
  expect(await run(words.replace('URL', prod.url))).toMatchObject({ code: 0, out: having(text) });
});

it.each([
  ['grep true prdo/orders', 'Did you mean prod?'],
  ['topics live', 'The clusters are dev, prod, broken.'],
  ['fields prod', 'as in prod/TOPIC. To list them, run "winnow topics prod"'],
  ['topics broken', 'brokers.broken: a user needs the option sasl'],
])('%s says: %s', async (words, text) => {
  const { code, error } = await run(words);
  expect([code, error]).toEqual([2, having(text)]);
  expect(error).not.toContain('hush');
});

it('prefers a path that exists, and says so', async () => {
  const cwd = newFolder();
  writeUnder(cwd, 'prod/orders', '{"from":"file"}\n');
  expect(await run('grep true prod/orders', cwd)).toMatchObject({
    out: '{"from":"file"}\n',
    error: having('hides the cluster prod'),
  });
});

it('searches files although the configuration is no TOML', async () => {
  configure('[brokers');
  expect(await run('grep true orders prod/orders')).toMatchObject({
    code: 2,
    out: having('"file"'),
    error: having('not valid TOML at line 1'),
  });
});

it('lets no relative variable lead into the current folder', () => {
  expect(userFolder({ XDG_CONFIG_HOME: '.', HOME: home })).toBe(join(home, '.config/winnow'));
});

it('keeps a URL apart from a cluster that is named like its scheme', () => {
  vi.stubEnv('WINNOW_BROKERS_KAFKA', prod.url);
  expect(Object.keys(new InputList([`${dev.url}/orders`, 'kafka/orders']).brokers)).toEqual(['kafka_', 'kafka']);
});

it("lets --schema-registry override a cluster's own", () => {
  expect(parseBrokerArgument('prod/orders', { schemaRegistry: dev.registry.url })!.registries).toEqual({});
});

it("refuses kafkas:// if the client's file has no TLS", () => {
  expect(() => parseBrokerArgument('kafkas://h/orders', { commandConfig: join(folder, 'login.properties') })).toThrow(
    'asks for TLS',
  );
});

it.each(['kafka://me:hush@h?sasl=plain', 'kafka://h?client_id=me', `kafkas://h?ca=${folder}/orders`])(
  'takes a path after the options of %s',
  (url) => {
    expect(parseBrokerArgument(`${url}/orders/2`)).toMatchObject({
      url: parseBrokerArgument(url)!.url,
      topic: 'orders',
      partition: 2,
    });
  },
);

it('serves the clusters that are given, or else all that are usable', async () => {
  const command = { name: 'winnow ui', defaultInputs: () => [] };
  const { config: one } = await uiConfigOf(['prod'], {}, 'secret', command);
  expect([Object.keys(one.brokers), Object.keys(one.registries), one.kafka?.stream]).toEqual([
    ['prod'],
    ['prod'],
    'prod',
  ]);
  const { config: all } = await uiConfigOf([], {}, 'secret', command);
  expect([Object.keys(all.brokers), all.kafka]).toEqual([['dev', 'prod'], undefined]);
});
