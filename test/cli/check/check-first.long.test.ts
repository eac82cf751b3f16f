/** The checks before a change, through every command that gives consumers a filter. Records come from a store. */
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { View } from '../../../src/client/view.js';
import { Winnow } from '../../../src/client/winnow.js';
import { ACTIONS } from '../../../src/core/access/permission.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import type { Ended } from '../../support/command.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { releaseTest } from '../../support/release-test.js';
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
  sparse: ['{"region":"EU","n":1,"gift":null,"box":null}', '{"region":"US","n":2,"gift":null,"box":{"size":1}}'],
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

/** Expects that each of the `refusing` flags changes nothing for this reason, and that `accepting` warns and goes on. */
async function expectOnly(warning: RegExp, words: string[], refusing: string[][], accepting: string[]): Promise<void> {
  const position = await catalog.position();
  const error = expect.stringMatching(warning);
  for (const flags of refusing)
    expect(await run(words[0]!, ...words.slice(1), ...flags)).toMatchObject({ code: 2, out: '', error });
  expect(await catalog.position()).toBe(position);
  expect(await run(words[0]!, ...words.slice(1), ...accepting)).toMatchObject({ code: 0, error });
  expect(await catalog.position()).toBeGreaterThan(position);
}

const expectFinding = (warning: RegExp, ...words: string[]) =>
  expectOnly(warning, words, [[], ['--strict', '--yes'], ['--overrule', 'hash_hidden']], ['--yes']);

const expectWarning = (warning: RegExp, ...words: string[]) => expectOnly(warning, words, [['--strict', '--yes']], []);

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

  it('is overruled by the flag that the refusal prints, and the same filter then needs no flag', async () => {
    const line = `group create shop orders ${name} --where regoin=="EU"`;
    const [flag] = /--overrule [\w,]+/.exec((await run(line)).error)!;
    expect(await run(`${line} ${flag}`)).toMatchObject({ code: 0, error: expect.stringMatching(MEANT) });
    expect(await run(line)).toMatchObject({ code: 0, error: '' });
  });

  it('is refused to a program too, which gets no group until it overrules the finding', async () => {
    const group = new Winnow({ address: service.address, token: 'ops', onWarning() {} })
      .stream('shop')
      .topic('orders')
      .consumerGroup(name);
    const filter = { dialect: 'cel', filter: 'regoin == "EU"' } as const;
    const refusal = { code: 'conflict', overrule: ['no_record_fits'], findings: [{ level: 'mistake' }] };
    await expect(group.create({ filter })).rejects.toMatchObject(refusal);
    await expect(group.create({ filter, overrule: refusal.overrule, strict: true })).rejects.toMatchObject({
      ...refusal,
      overrule: undefined,
    });
    await expect(group.info()).rejects.toMatchObject({ code: 'not_found' });
    expect((await group.create({ filter, overrule: refusal.overrule })).warnings).toMatchObject(refusal.findings);
  });

  it('is found in a saved filter when a group gets it', async () => {
    await expectPass(`filter register ${name} --where regoin=="EU"`);
    await expectPass(`group create shop orders ${name}`);
    const winnow = new Winnow({ address: service.address, token: 'ops' });
    const [{ id }] = await winnow.filters.list({ page_size: 1 });
    await expect(winnow.stream('shop').topic('orders').consumerGroup(name).filter().rebind(id, 1)).rejects.toThrow(
      'regoin',
    );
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
    expect(await expectPass(`group create shop torn ${name} --where region=="EU"`)).toMatch(/can't evaluate 1 of 3/);
    await expectFinding(MEANT, `group configure shop torn ${name} --replace --where regoin=="EU"`);
  });
});

describe('a field that no record has', () => {
  const create = (): string => `group create shop sparse ${name}`;

  it.each([
    'has(payload.a) && payload.a.b == 1',
    'payload.opt != null && payload.opt.a == 1',
    'null == opt || opt.a == 1',
    '!has(opt.a) || opt.a > 1',
    '"opt" in payload && opt == region',
    'has(opt) && opt.exists(one, one.a == 1)',
    'gift != null && gift.price > 1',
    'gift != null && gift > 1',
    'has(box.weight) && box.weight > 1',
  ])('is only a note if the filter treats it as optional: %s', async (cel) => {
    expect(await expectPass(create(), '--where', cel)).toContain('optional_field_absent');
  });

  it.each(['!has(payload.x)', 'has(opt) ? opt.a == 1 : true', '!has(headers.trace) || headers.trace == "a"'])(
    'gets no finding if the filter treats it as optional, and has matches: %s',
    async (cel) => expect(await expectPass(create(), '--where', cel)).toBe(''),
  );

  it.each([
    '!has(regoin)',
    'regoin != null && regoin == "EU"',
    '!has(bxo.weight)',
    '!has(size)',
    'has(opt) && other == 1',
    'box != null && box.weight > 1',
    'gift > 1',
  ])('is a mistake if it has a near namesake, or no guard of its own: %s', async (cel) => {
    await expectFinding(/no_record_fits/, create(), '--where', cel);
  });

  it('is optional in a JSON language only if its presence is tested', async () => {
    const line = (group: string, filter: object): string =>
      `group create shop sparse ${group} ${file(JSON.stringify(filter))} --dialect iii --document input`;
    await expectPass(line(`${name}a`, { 'input.opt': { $exists: false } }));
    await expectFinding(/no_record_fits/, line(`${name}b`, { 'input.opt': { $eq: 1 } }));
    await expectFinding(/no_record_fits/, line(`${name}c`, { 'input.regoin': { $exists: false } }));
  });
});

describe("a view's empty topic", () => {
  it('is a mistake as the topic of a group', async () => {
    await expectPass(`view create ${name} --topic orders --where a==1`);
    const { code, error } = await run(`group create kafka ${name} g --where a==1 --strict`);
    expect([code, error]).toEqual([2, expect.stringMatching(/topic_is_view[^]*found a likely mistake/)]);
    expect(error).not.toMatch(/couldn't/i);
  });

  it('is a mistake as a topic or a base if the catalog has lost the view', async () => {
    broker.add(name, { limit: '1' });
    const lost = /topic_is_view.*this catalog doesn't have/;
    await expectFinding(lost, `group create kafka ${name} g --where a==1`);
    await expectFinding(lost, `view create ${name}b --topic ${name} --where a==1`);
  });
});

describe('a lost view that is created again', () => {
  const create = (base: string): string => `view create ${name} --topic ${name}-${base} --where record.key=="a"`;

  beforeEach(() => {
    broker.add(name, { limit: '1' });
    broker.add(`${name}-right`, { end: 50 });
    broker.commits.set(name, name);
    broker.offsets.set(name, [0, 0, 50]);
  });

  it("looks like another Winnow's on its own base, and has no other finding", async () => {
    const { code, error } = await run(`${create('right')} --overrule other_winnow`);
    expect([code, error.match(/^warning +\w+/gm)]).toEqual([0, ['warning   other_winnow']]);
  });

  it("is a mistake on a base that ends before a group's offset", async () => {
    broker.add(`${name}-short`, { end: 49 });
    const path = file(`[views.${name}]\ntopic = "${name}-short"\nfilter = "a == 1"`);
    expect(await run('apply --strict', path)).toMatchObject({
      code: 2,
      error: expect.stringContaining('base_differs'),
    });
    await expectFinding(/base_differs.* offset 50 of partition 2, where \S+ ends at 49/, create('short'));
  });

  it("is a mistake on a base that ends before a group's floor", async () => {
    broker.add(`${name}-short`, { end: 49 });
    broker.offsets.set(name, [0, 0, -1]);
    broker.metadata.set(name, 'winnow:50');
    await expectFinding(/base_differs.* offset 50 of partition 2, where \S+ ends at 49/, create('short'));
  });

  it('is a mistake on a base with more partitions, and is refused on one with fewer', async () => {
    broker.add(`${name}-wide`, { partitions: 4 });
    broker.add(`${name}-narrow`, { partitions: 2 });
    const error = expect.stringContaining('name the base that the view had');
    expect(await run(create('narrow'))).toMatchObject({ code: 2, error });
    await expectFinding(/base_differs.* partitions are 3 and 4/, create('wide'));
  });

  it('is unchecked if the broker hides the groups', async () => {
    broker.denied.add('ListGroups');
    expect((await run(`${create('right')} --strict`)).error).toMatch(/base_not_checked[^]*Nothing was changed/);
  });
});

it.each([
  ['kafka ordres', /topic_missing\. Kafka has no topic ordres/],
  ['shop ordres', /topic_missing\. Store data has no topic ordres/],
  ['kafak orders', /stream_missing\. .* stream kafak\. The stream of the Kafka listener is kafka/],
])('finds that a group of %s has no topic, even without the right to read records', async (names, warning) => {
  await expectFinding(warning, `group create ${names} ${name} --where a==1`, '--token', 'blind');
});

describe('a compacted topic', () => {
  const UNSTATED = { code: 2, error: expect.stringMatching(/as_table_missing.*compacted.*--as-table upsert/) };

  async function expectUnstated(line: string): Promise<void> {
    const position = await catalog.position();
    expect(await run(line, '--yes')).toMatchObject(UNSTATED);
    expect(await catalog.position()).toBe(position);
    await expectPass(line, '--as-table', 'none');
  }

  it.each(['tier=="gold"', 'record.key=="a"&&tier=="gold"', 'headers.tier=="gold"'])('is found for %s', async (cel) => {
    await expectUnstated(`view create ${name} --topic table --where ${cel}`);
    await expectFinding(/topic_compacted/, `group create kafka table ${name} --where ${cel}`);
    await expectFinding(/topic_compacted/, `filter register ${name} --topic table --where ${cel}`);
  });

  it('is offered upsert, which ends the finding', async () => {
    const line = (view: string): string => `view create ${name}${view} --topic table --where after.tier=="gold"`;
    await expectUnstated(line('a'));
    await expectFinding(/topic_compacted.*min\.compaction\.lag\.ms/, `${line('b')} --as-table debezium`);
    await expectPass(`${line('c')} --as-table upsert`);
  });

  it('may be filtered by its key', async () => {
    await expectPass(`view create ${name} --topic table --where record.key.startsWith("a")`);
    await expectUnstated(`view change ${name} --where tier=="gold"`);
    const entry = file(`[views.${name}-b]\ntopic = "table"\nfilter = "tier == 1"`);
    expect(await run('apply', entry, '--yes')).toMatchObject(UNSTATED);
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
    await expectWarning(/grants: scan stream:shop\/orders store:data\/shop\/orders\/\*\n/, line, '--token', 'team');
  });

  it("refuses if the broker hides the topic's settings", async () => {
    broker.denied.add('DescribeConfigs');
    await expectWarning(/compaction_not_checked.*DescribeConfigs/, `group create kafka orders ${name} --where a==1`);
  });

  releaseTest('refuses if the broker fails, and --prune then keeps the namesake of a new group', async () => {
    await expectPass(`group create shop orders ${name} --where has(region)`);
    const down = await AdminBroker.start();
    const other = await serviceWith({ ...down.env, WINNOW_STORES_DATA: store }, { catalog });
    down.stop();
    const path = file(`[groups.kafka.orders.${name}]`);
    const pruned = await run('apply --prune', path, '--address', other.address);
    expect(pruned).toMatchObject({ code: 2, error: expect.stringContaining("couldn't be checked") });
    await expectWarning(
      /topic_not_checked/,
      `group create kafka orders ${name} --where a==1`,
      '--address',
      other.address,
    );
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
    expect(await typing('', `apply ${file('[groups.shop.ordres.g]')} --dry-run`)).toEqual([2, 0]);
    expect(await typing('', `group create shop orders ${name}b --where has(region)`)).toEqual([0, 0]);
  });
});

describe('apply --prune', () => {
  const entry = (names: string): string => `[groups.${names}.${name}]\nfilter = "has(region)"\n`;
  const exists = async (): Promise<boolean> => (await run(`group show shop orders ${name}`)).code === 0;

  it.each(['shop.ordres', 'shpo.orders'])('keeps a group whose namesake is on %s, until --yes', async (names) => {
    await expectPass('apply', file(entry('shop.orders')));
    const refusal = { code: 2, error: expect.stringMatching(/(topic|stream)_missing/) };
    expect(await run('apply --prune', file(entry(names)))).toMatchObject({ ...refusal, out: '' });
    expect(await exists()).toBe(true);
    expect((await run('apply --prune --yes', file(entry(names)))).code).toBe(0);
    expect(await exists()).toBe(false);
  });

  it.each([
    ['group', (own: string) => `[groups.shop.orders.${own}]`],
    ['view', (own: string) => `[views.${own}]\ntopic = "orders"`],
  ])('finds the misspelt name of a %s by its topic and filter', async (_, heading) => {
    const named = (own: string, filter: string): string => file(`${heading(own)}\nfilter = '${filter}'`);
    await expectPass('apply', named(name, `region != "${name}"`));
    const warning = new RegExp(`name_changed.* deletes \\S+\\.${name}\\]`);
    await expectFinding(warning, 'apply --prune', named(`${name}x`, `region!="${name}"`));
    await expectPass('apply --prune', named(`${name}y`, 'region != "other"'));
  });

  it('moves a group to a topic that exists', async () => {
    await expectPass('apply', file(entry('shop.orders')));
    await expectPass('apply --prune', file(entry('shop.torn')));
    expect(await exists()).toBe(false);
  });
});

it("view create and change don't call a view ok whose filter can't judge records", async () => {
  expect((await run(`view create ${name}a --topic orders --where a==1`)).out).toMatch(/state +ok/);
  // The mock broker has no records, so the findings come from a store.
  const { filters } = new Winnow({ address: service.address, token: 'ops' });
  const found = await filters.check(
    { stream: 'shop', topic: 'avro', group: name },
    { dialect: 'cel', filter: 'a == 1' },
  );
  for (const method of ['create', 'change'] as const) {
    const send = View.prototype[method] as (...given: unknown[]) => Promise<object>;
    const spy = vi.spyOn(View.prototype, method).mockImplementation(async function (this: View, ...given: unknown[]) {
      return { ...(await send.apply(this, given)), warnings: found.findings };
    } as never);
    onTestFinished(() => spy.mockRestore());
  }
  for (const line of [`view create ${name} --topic orders --where a==1`, `view change ${name} --where a==2`])
    expect((await run(line)).out).toMatch(/state +can't evaluate some recent records/);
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
