/** The checks before a change, through every command that gives consumers a filter. Records come from a store. */
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Catalog } from '../../../src/catalog/catalog.js';
import { Winnow } from '../../../src/client/winnow.js';
import { ACTIONS } from '../../../src/core/access/permission.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import type { Ended } from '../../support/command.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { runHere } from '../run-here.js';

const ALL = ACTIONS.map((action) => `${action}:*/*/*`).join(' ');
const GRANTS = { ops: `${ALL} scan stream:*/* store:*/* broker:*/*`, blind: ALL, team: 'filter:admin:shop/orders/*' };
const KEYS = Object.entries(GRANTS).map(
  ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
);

const EU = '{"region":"EU","buyer":{"name":"a"}}';
const TOPICS = {
  orders: [EU, '{"region":"US"}'],
  torn: [EU, '{"region":', EU],
  avro: ['\0\0\0\0\x01\x04EU', '\0\0\0\0\x01\x04US'],
  text: ['EU,1', 'US,2'],
};

const [store, files] = [newFolder(), newFolder()];
let broker: AdminBroker;
let catalog: Catalog;
let removeCatalog: () => Promise<void>;
let service: TestService;
let name: string;
let tests = 0;

beforeAll(async () => {
  for (const [topic, payloads] of Object.entries(TOPICS)) {
    const records = payloads.map((text, offset) => ({ offset, timestamp: 1n, payload: Buffer.from(text) }));
    writeUnder(store, `shop/${topic}/0/${'0'.repeat(20)}.log`, encodeIggySegment(records));
  }
  broker = await AdminBroker.start();
  broker.add('orders');
  broker.add('table', { cleanup: 'compact,delete' });
  ({ catalog, remove: removeCatalog } = await newCatalog());
  const env = { WINNOW_STORES_DATA: store, WINNOW_AUTH_KEYS: KEYS.join(','), WINNOW_KAFKA_CLIENTS: 'board=shown' };
  service = await serviceWith({ ...broker.env, ...env }, { catalog });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
  removeFolders();
});
beforeEach(() => {
  name = `n${(tests += 1)}`;
  broker.denied.clear();
});

/** The words of `line` are split at spaces. */
function run(line: string, ...more: string[]): Promise<Ended> {
  return runHere([...line.split(' '), '--address', service.address, '--token', 'ops', ...more]);
}

const file = (text: string): string => writeUnder(files, 'file', text);

/** Expects that `--strict` refuses for this reason and changes nothing, and that the command otherwise warns and goes on. */
async function expectFinding(warning: string | RegExp, line: string, ...more: string[]): Promise<void> {
  const position = await catalog.position();
  const error = expect.stringMatching(warning);
  expect(await run(line, ...more, '--strict', '--yes')).toMatchObject({ code: 2, out: '', error });
  expect(await catalog.position()).toBe(position);
  expect(await run(line, ...more)).toMatchObject({ code: 0, error });
  expect(await catalog.position()).toBeGreaterThan(position);
}

async function expectPass(line: string, ...more: string[]): Promise<string> {
  const { code, error } = await run(line, ...more, '--strict');
  expect(code, error).toBe(0);
  return error;
}

describe('a misspelt field', () => {
  const MEANT = /no_record_fits\. .*did you mean `region`\?/;

  it('is found by group create, configure and apply', async () => {
    await expectFinding(MEANT, `group create shop orders ${name} --where regoin=="EU"`);
    expect(await expectPass(`group configure shop orders ${name} --replace --where region=="EU"`)).toBe('');
    await expectFinding(MEANT, `group configure shop orders ${name} --replace --where regoin!="US"`);
    await expectFinding(MEANT, 'apply', file(`[groups.shop.orders.${name}]\nfilter = 'reigon == "EU"'`));
  });

  it('is found in a saved filter when a group gets it', async () => {
    await expectPass(`filter register ${name} --where regoin=="EU"`);
    await expectPass(`group create shop orders ${name}`);
    await expectFinding(MEANT, `group configure shop orders ${name} --saved ${name}`);
  });

  it.each([
    ['laser', (path: string) => ({ v: 1, evaluator_version: 1, codec: 'json', expr: { present: path } })],
    ['net', (path: string) => ({ path, value: 'a' })],
    ['iii', (path: string) => ({ [`input.${path}`]: { $eq: 'a' } })],
  ])('is found in a filter in %s', async (dialect, filterOn) => {
    const line = (group: string, path: string): string =>
      `group create shop orders ${group} ${file(JSON.stringify(filterOn(path)))} --dialect ${dialect}${dialect === 'iii' ? ' --document input' : ''}`;
    await expectPass(line(`${name}-right`, 'buyer.name'));
    await expectFinding(/did you mean `buyer\.name`\?/, line(name, 'buyer.nmae'));
  });

  it('is found behind a broken record, which alone stops no change', async () => {
    expect(await expectPass(`group create shop torn ${name} --where region=="EU"`)).toMatch(/can't judge 1 of 3/);
    await expectFinding(MEANT, `group configure shop torn ${name} --replace --where regoin=="EU"`);
  });
});

it.each([
  ['kafka ordres', /topic_missing\. Broker kafka has no topic ordres/],
  ['shop ordres', /topic_missing\. Store data has no topic ordres/],
  ['kafak orders', /stream_missing\. .* stream kafak\. The stream of the Kafka listener is kafka/],
])('finds that a group of %s has no topic, even without the right to read records', async (names, warning) => {
  await expectFinding(warning, `group create ${names} ${name} --where a==1`, '--token', 'blind');
});

describe('a compacted topic', () => {
  it.each(['tier=="gold"', 'record.key=="a"&&tier=="gold"', 'headers.tier=="gold"'])('is found for %s', async (cel) => {
    await expectFinding(/topic_compacted/, `view create ${name} --topic table --where ${cel}`);
    await expectFinding(/topic_compacted/, `group create kafka table ${name} --where ${cel}`);
    await expectFinding(/topic_compacted/, `filter register ${name} --topic table --where ${cel}`);
  });

  it('may be filtered by its key', async () => {
    await expectPass(`view create ${name} --topic table --where record.key.startsWith("a")`);
    await expectFinding(/topic_compacted/, `view change ${name} --where tier=="gold"`);
    await expectFinding(/topic_compacted/, 'apply', file(`[views.${name}]\ntopic = "table"\nfilter = "tier == 1"`));
  });
});

it.each(['stop', 'drop', 'pass'])('finds records that need a registry under the policy %s', async (policy) => {
  const line = `group create shop avro ${name} --where region=="EU" --fault-policy ${policy}`;
  await expectFinding(/registry_missing\. .*2 of 2 .*schemas\.registry_url/, line);
});

it('finds a codec that reads no record', async () => {
  await expectFinding(/records_unreadable.*use the codec text/, `group create shop text ${name} --where a==1`);
});

it("finds a view's name that is someone's topic, and leaves the topic as it is", async () => {
  for (const topic of [name, `${name}b`]) broker.add(topic);
  expect((await run(`view create ${name} --topic orders --where a==1 --strict`)).code).toBe(2);
  expect(broker.topics.get(name)!.limit).toBeNull();
  await expectFinding(/topic_exists/, `view create ${name} --topic orders --where a==1`);
  await expectFinding(/topic_exists/, 'apply', file(`[views.${name}b]\ntopic = "orders"\nfilter = "a == 1"`));
});

describe('--strict', () => {
  it('refuses if the key may not read records, and names the grants', async () => {
    const line = `group create shop orders ${name} --where region=="EU"`;
    await expectFinding(/grants: scan stream:shop\/orders store:data\/shop\/orders\/\*\n/, line, '--token', 'team');
  });

  it("refuses if the broker hides the topic's settings", async () => {
    broker.denied.add('DescribeConfigs');
    await expectFinding(/compaction_not_checked.*DescribeConfigs/, `group create kafka orders ${name} --where a==1`);
  });

  it('refuses if the broker fails, and --prune then keeps the namesake of a new group', async () => {
    await expectPass(`group create shop orders ${name} --where has(region)`);
    const down = await AdminBroker.start();
    const other = await serviceWith({ ...down.env, WINNOW_STORES_DATA: store }, { catalog });
    down.stop();
    const path = file(`[groups.kafka.orders.${name}]`);
    const pruned = await run('apply --prune', path, '--address', other.address);
    expect(pruned).toMatchObject({ code: 2, error: expect.stringContaining("couldn't be checked") });
    await expectFinding(/topic_not_checked/, `group create kafka orders ${name}`, '--address', other.address);
  });

  it('refuses if the service is older than the check', async () => {
    const real = globalThis.fetch;
    const spy = vi
      .spyOn(globalThis, 'fetch')
      .mockImplementation((url, init) => real(String(url).replace('filters/check', 'none'), init));
    onTestFinished(() => spy.mockRestore());
    await expectFinding(/older than this check/, `group create shop orders ${name} --where region=="EU"`);
  });

  it('goes on if there are no records to try, and says so', async () => {
    expect(await expectPass(`view create ${name} --topic orders --where a==1`)).toMatch(/orders has no records yet/);
    expect(await expectPass('filter register shown --where a==1')).toMatch(/kafka\.clients .* wasn't tried/);
  });

  it('changes none of the entries of a file that has one mistake, and a dry run ends alike', async () => {
    const entry = (group: string, field: string): string => `[groups.shop.orders.${group}]\nfilter = "has(${field})"\n`;
    const path = file(entry(`${name}a`, 'region') + entry(`${name}b`, 'regoin'));
    expect(await run('apply --dry-run --strict', path)).toMatchObject({
      code: 2,
      out: expect.stringContaining('2 changes to make'),
    });
    await expectFinding(/^\[groups\.shop\.orders\.\w+b\] warning/, 'apply', path);
  });
});

it('tells a key nothing about a topic on which it may give no filter', async () => {
  const { filters } = new Winnow({ address: service.address, token: 'team' });
  for (const target of [
    { stream: 'kafka', topic: 'table', group: 'g' },
    { view: 'v', topic: 'table' },
    { saved: 'f' },
  ]) {
    const { findings } = await filters.check(target, { dialect: 'cel', filter: 'a == 1' });
    expect(new Set(findings.map(({ level }) => level))).toEqual(new Set(['unchecked']));
    expect(JSON.stringify(findings)).not.toContain('compacted');
  }
});

describe('on a terminal', () => {
  async function typing(typed: string, line: string): Promise<[code: number, questions: number]> {
    const write = vi.fn<() => boolean>();
    const stdin = Object.assign(Readable.from([typed]), { isTTY: true });
    const spies = [
      vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin as never),
      vi.spyOn(process, 'stderr', 'get').mockReturnValue({ isTTY: true, write } as never),
    ];
    try {
      return [(await run(line)).code, write.mock.calls.length];
    } finally {
      for (const spy of spies) spy.mockRestore();
    }
  }

  it('a mistake is made only after a yes', async () => {
    const [line, position] = [`group create shop orders ${name} --where regoin==1`, await catalog.position()];
    for (const typed of ['n\n', '\n', '']) expect(await typing(typed, line)).toEqual([2, 1]);
    expect(await typing('y\n', `${line} --strict`)).toEqual([2, 0]);
    expect(await catalog.position()).toBe(position);
    expect(await typing('y\n', line)).toEqual([0, 1]);
  });

  it('nobody is asked with --yes, in a dry run, or about a good filter', async () => {
    expect(await typing('', `group create shop orders ${name}a --where regoin==1 --yes`)).toEqual([0, 0]);
    expect(await typing('', `apply ${file('[groups.shop.ordres.g]')} --dry-run`)).toEqual([0, 0]);
    expect(await typing('', `group create shop orders ${name}b --where has(region)`)).toEqual([0, 0]);
  });
});

describe('apply --prune', () => {
  const entry = (names: string): string => `[groups.${names}.${name}]\nfilter = "has(region)"\n`;
  const exists = async (): Promise<boolean> => (await run(`group show shop orders ${name}`)).code === 0;

  it.each(['shop.ordres', 'shpo.orders'])('keeps a group whose namesake is on %s, until --yes', async (names) => {
    await expectPass('apply', file(entry('shop.orders')));
    const refusal = { code: 2, error: expect.stringContaining(`would delete [groups.shop.orders.${name}]`) };
    expect(await run('apply --prune', file(entry(names)))).toMatchObject({ ...refusal, out: '' });
    // The misspelt group may also be left from an earlier run.
    expect((await run('apply', file(entry(names)))).code).toBe(0);
    expect(await run('apply --prune', file(entry(names)))).toMatchObject(refusal);
    expect(await exists()).toBe(true);
    expect((await run('apply --prune --yes', file(entry(names)))).code).toBe(0);
    expect(await exists()).toBe(false);
  });

  it('keeps a view whose namesake is a group without a topic', async () => {
    await expectPass(`view create ${name} --topic orders --where a==1`);
    expect((await run('apply --prune', file(entry('kafka.ordres')))).error).toContain(`would delete [views.${name}]`);
  });

  it('moves a group to a topic that exists', async () => {
    await expectPass('apply', file(entry('shop.orders')));
    await expectPass('apply --prune', file(entry('shop.torn')));
    expect(await exists()).toBe(false);
  });
});

it('view create prints the command for an alias only with a registry, and without its password', async () => {
  const line = `view create ${name} --topic orders --where record.key=="a"`;
  expect((await run(line)).out).not.toContain('alias');
  const other = await serviceWith(
    { ...broker.env, WINNOW_SCHEMAS_REGISTRY_URL: `${service.address.replace('//', '//me:hunter2@')}/registry` },
    { catalog },
  );
  const { out, error } = await run(line, '--address', other.address);
  expect(out).toContain(`-d '{"alias":"orders-value"}' ${service.address}/registry/config/${name}-value\n`);
  expect(out + error).not.toContain('hunter2');
});
