/** `winnow apply` and `winnow export` against whole services with a mock broker. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { Catalog } from '../../src/server/catalog/catalog.js';
import { SavedFilters } from '../../src/client/filters.js';
import { Winnow } from '../../src/client/winnow.js';
import { ACTIONS } from '../../src/core/access/permission.js';
import { newCatalog } from '../support/catalog/catalog.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../support/fuzz-mode.js';
import { ask, serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { AdminBroker } from '../support/kafka/admin-broker.js';
import { startBystander } from '../support/kafka/bystander.js';
import { releaseTest } from '../support/release-test.js';
import { randomExpression } from '../support/random/random-expressions.js';
import { randomFilter } from '../support/random/random-filter.js';
import { randomIiiFilter } from '../support/random/random-iii-filter.js';
import { randomNetFilter } from '../support/random/random-net.js';
import { Seeded } from '../support/random/seeded.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { runHere } from './run-here.js';

const ALL = ACTIONS.map((action) => `${action}:*/*/*`).join(' ');
const GRANTS = {
  ops: `${ALL} scan stream:kafka/* broker:kafka/*`,
  admin: ALL,
  blind: 'filter:admin:*/*/*',
  advised: 'filter:read:*/*/* scan stream:kafka/orders broker:kafka/orders',
  brokerless: 'filter:read:*/*/* scan stream:kafka/*',
  ci: 'filter:read:*/*/*',
  view: 'filter:read:kafka/v/*',
  team: 'filter:read:s/*/*',
  denied: `${ALL} deny:filter:read:s/t/g`,
};
const KEYS = Object.entries(GRANTS).map(
  ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
);

const WHOLE = String.raw`[filters."eu.v1"]
description = "Two\nlines, \U0000202ebackwards"
filter = 'region == "eu"'

[filters.old]
archived = true
filter = "id == 18446744073709551615u"

[groups.s.t.__proto__]

[groups.s.t."a/b c's"]
generation = "7"
description = "Its own"
filter = '''name == "o'clock"'''
codec = "json"
fault_policy = "drop"
validate = "candidates"

[groups.s.t.behind]
saved = "eu.v1"
filter = 'region == "uk"'

[groups.s.t.follows]
saved = "eu.v1"

[groups.s.t.stays]
saved = "old"

[views.eu-orders]
topic = "orders"
saved = "eu.v1"

[views.large]
topic = "orders"
filter = "total > 9007199254740993"
`;

/** Most groups here are in the stream `s`, which no broker has. */
const overrule = ['stream_missing'];

const folder = newFolder();
let broker: AdminBroker;
let service: TestService;
let winnow: Winnow;
let catalog: Catalog;
let removeCatalog: (() => Promise<void>) | undefined;

async function stop(): Promise<void> {
  await stopServices();
  await removeCatalog?.();
}

/** A new catalog needs a new service, because a service's caches rely on a position that never goes back. */
async function startOver(): Promise<void> {
  await stop();
  for (const name of broker.topics.keys()) if (name !== 'orders') broker.topics.delete(name);
  ({ catalog, remove: removeCatalog } = await newCatalog());
  service = await serviceWith({ ...broker.env, WINNOW_AUTH_KEYS: KEYS.join(',') }, { catalog });
  winnow = new Winnow({ address: service.address, token: 'ops' });
}

beforeAll(async () => {
  broker = await AdminBroker.start();
  broker.add('orders');
  await startOver();
});
// Starting a service takes longer than most tests, so they share one until its catalog has changed.
beforeEach(async () => {
  if ((await catalog.position()) > 0) await startOver();
  service.lines.length = 0;
});
afterAll(async () => {
  await stop();
  broker.stop();
  removeFolders();
});

const run = (verb: string, ...more: string[]) =>
  runHere([verb, '--address', service.address, '--token', 'ops', ...more]);

function apply(text: string, ...more: string[]) {
  writeUnder(folder, 'catalog.toml', text);
  return run('apply', join(folder, 'catalog.toml'), '--overrule', overrule.join(), ...more);
}

async function applied(text: string, ...more: string[]): Promise<string> {
  const { code, out, error } = await apply(text, ...more);
  expect(code, error).toBe(0);
  return out;
}

async function exportText(): Promise<string> {
  const { code, out, error } = await run('export');
  expect(code, error).toBe(0);
  return out;
}

const group = (name: string) => winnow.stream('s').topic('t').consumerGroup(name);
const own = (name: string, filter: string): string => `[groups.s.t.${name}]\nfilter = "${filter}"\n`;
const logged = () => service.lines.filter(({ message }) => /^(catalog changed|offset reset)$/.test(message));

/** Lets `work` run just before the catalog's next change but `skipped`. */
function beforeChange(skipped: number, work: () => Promise<unknown>): void {
  const real = catalog.apply.bind(catalog);
  let count = 0;
  const spy = vi.spyOn(catalog, 'apply').mockImplementation(async (...all) => {
    if (count++ === skipped) await work();
    return real(...all);
  });
  onTestFinished(() => spy.mockRestore());
}

it('exports the file that was applied, and changes nothing the second time, even with a BOM and CRLF', async () => {
  await applied(WHOLE);
  expect(await exportText()).toBe(WHOLE);
  const position = await catalog.position();
  expect(logged()).toHaveLength(position);
  const fromWindows = `\uFEFF${WHOLE.replace(/"(Two)\\n(.*)"/, '"""$1\n$2"""').replaceAll('\n', '\r\n')}`;
  for (const text of [WHOLE, fromWindows]) expect(await applied(text, '--prune', '--exit-code')).toBe('No changes.\n');
  expect(await catalog.position()).toBe(position);
});

it(
  'carries random catalogs in all dialects to an empty one',
  async () => {
    const random = new Seeded(fuzzSeed(29));
    const writers = { cel: randomExpression, laser: randomFilter, net: randomNetFilter, iii: randomIiiFilter };
    const definition = () => {
      const dialect = random.pick(['cel', 'laser', 'net', 'iii'] as const);
      const policy = dialect !== 'laser' && { fault_policy: random.pick(['stop', 'pass', 'drop'] as const) };
      const validate = random.next() < 0.5 && { validate: random.pick(['all', 'candidates'] as const) };
      return { dialect, filter: writers[dialect](random), ...policy, ...validate };
    };
    // Random filters have many mistakes.
    const anyway = { create: true, replace: true, overrule: [...overrule, 'never_true', 'unknown_member'] };
    const odd = () => Array.from({ length: 3 }, () => random.pick([...`a.'"\\ é🛰\n\x7f\u202e/%#`, "'''"])).join('');
    const unlessInvalid = (error: { code: string }) => expect(error.code).toMatch(/invalid_request|unsupported/);
    const selections = async () => {
      const all = [];
      for await (const { group: key } of catalog.progress.groups()) {
        const { digest, options, beside } = (await catalog.progress.of(key))!.revision ?? {};
        all.push(JSON.stringify([key.group, digest, options, beside]));
      }
      return all.sort();
    };
    for (let round = 0; round < fuzzScale(20, 200); round++) {
      await startOver();
      for (let at = 0; at < 4; at++) {
        await group(odd()).filter().configure(definition(), anyway).catch(unlessInvalid);
        await winnow.view(`v${at}`).create('orders', definition(), { overrule: anyway.overrule }).catch(unlessInvalid);
        const saved = await winnow.filters
          .register({ name: `f.${at}`, description: odd(), ...definition() })
          .catch(unlessInvalid);
        if (!saved) continue;
        await group(odd()).filter().configureWith(saved.id, 1, anyway);
        if (at % 2 === 0) await winnow.filters.revise(saved.id, 1, definition()).catch(unlessInvalid);
      }
      const [text, before] = [await exportText(), await selections()];
      await startOver();
      await applied(text, '--yes');
      expect([await exportText(), await selections()]).toEqual([text, before]);
      expect(await applied(text)).toBe('No changes.\n');
    }
  },
  FUZZ_SUITE.timeout,
);

it('takes another spelling of a filter, and a validate that a policy overrides, for no change', async () => {
  const text = `${own('g', 'a==1 // why')}fault_policy = "pass"\nvalidate = "candidates"\n`;
  await applied(text);
  expect(await applied(text)).toBe('No changes.\n');
  await applied(`${own('g', 'a == 1')}codec = "json"\n`);
  expect(await applied(own('g', 'a == 1'))).toContain('- codec = "json"');
  expect(await applied(own('g', 'a == 1'))).toBe('No changes.\n');
});

it.each([
  ['[views.v]\ntopic = "orders"\nfliter = "a"', '[views.v]: fliter is not a known member'],
  ['[views.v]\ntopik = "orders"', '[views.v]: topik is not a known member'],
  ['[views.eu.nominal]\ntopic = "orders"', 'Quote a name that has a dot, as in [views."eu.nominal"]'],
  ['[view.v]', '[view]: The sections are'],
  ['[groups.s.u]\nfilter = "a"', 'has the form [groups.STREAM.TOPIC.GROUP]'],
  ['[groups.s.u]', 'has the form [groups.STREAM.TOPIC.GROUP]'],
  ['[groups.s.t.a]', 'Line 3, column 2'],
  [own('z', 'a = 1'), '[groups.s.t.z]: '],
  [own('".."', 'a == 1'), 'cannot be "." or ".."'],
  [`${own('z', 'a == 1')}schema_refs = [4]`, 'no schema with the id 4'],
  [`${own('z', 'a == 1')}codec = "avro"`, 'needs schemas'],
  ['[groups.s.t.z]\ncodec = "json"', 'codec needs a filter'],
  ['[groups.s.t.z]\nsaved = "nope"', '[groups.s.t.z]: The file has no [filters.nope]'],
  ['[filters."a b"]\nfilter = "a"', 'Invalid filter name'],
  ['[views.v]\ntopic = "orders"', 'needs filter or saved'],
  ['[views.v]\ntopic = "ordres"\nfilter = "a == 1"', '[views.v]: The broker has no topic ordres'],
  ['[views.v]\ntopic = "orders"\nfilter = "a == 1"\n[groups.kafka.v.g]', "can't have [groups.kafka.v.g]"],
])('changes nothing if the file ends with %j', async (end, message) => {
  const ended = await apply(`${own('a', 'a == 1')}${end}`);
  expect(ended).toMatchObject({ code: 2, out: '', error: expect.stringContaining(message) });
  expect(await catalog.position()).toBe(0);
});

it('shows old and new text with --dry-run, to a key that may only read', async () => {
  await applied(own('g', 'a == 1'));
  const text = `${own('g', 'a == 2')}[views.v]\ntopic = "orders"\nfilter = "b == 1"`;
  expect(await apply(text, '--dry-run', '--exit-code', '--token', 'ci')).toEqual({
    code: 1,
    error:
      '[groups.s.t.g] warning   stream_missing. No broker or store of the service has the stream s. ' +
      'The stream of the Kafka listener is kafka.\n' +
      "[views.v] warning   records_not_checked. Couldn't check the filter against recent records of orders. " +
      'That needs these grants: scan stream:kafka/orders broker:kafka/orders\n',
    out:
      'change [groups.s.t.g]\n  - filter = "a == 1"\n  + filter = "a == 2"\n' +
      'create [views.v]\n  + topic = "orders"\n  + filter = "b == 1"\n2 changes to make.\n',
  });
  expect(JSON.parse((await applied(text, '--dry-run', '--json')).split('\n')[0]!)).toEqual({
    heading: '[groups.s.t.g]',
    action: 'change',
    before: { filter: 'a == 1' },
    after: { filter: 'a == 2' },
  });
  expect([await catalog.position(), broker.topics.has('v')]).toEqual([1, false]);
});

it("refuses a group whose topic the proxy's broker lacks, with one check for the groups of a topic", async () => {
  const right = '[groups.kafka.orders.a]\n[groups.kafka.orders.b]\n';
  const [wrong, warning] = [right.replace('orders', 'ordres'), 'Kafka has no topic ordres'];
  const spy = vi.spyOn(SavedFilters.prototype, 'check');
  onTestFinished(() => spy.mockRestore());
  expect(await applied(right)).not.toContain('!');
  expect(spy).toHaveBeenCalledOnce();
  expect((await apply(wrong)).code).toBe(2);
  expect(await applied(wrong, '--overrule', 'topic_missing')).toContain(
    `create [groups.kafka.ordres.a]\n  ! ${warning}`,
  );
  // A key that may not read the topic's records learns this too.
  expect(await apply(wrong, '--prune', '--dry-run', '--token', 'ci')).toMatchObject({
    code: 2,
    error: expect.stringContaining(`[groups.kafka.ordres.a] warning   topic_missing. ${warning}`),
  });
});

it('names the grants that the check of a view against recent records needs', async () => {
  const create = (token: string) =>
    runHere([...'view create v --topic orders --where a==1 --token'.split(' '), token, '--address', service.address]);
  const start =
    "warning   records_not_checked. Couldn't check the filter against recent records of orders. That needs these grants:";
  const grants = 'scan stream:kafka/orders broker:kafka/orders\n';
  expect(await create('admin')).toMatchObject({ code: 0, error: `${start} ${grants}` });
  await winnow.view('v').delete();
  expect(await create('blind')).toMatchObject({ code: 0, error: `${start} ${grants}` });
  const text = '[views.v]\ntopic = "orders"\nfilter = "a == 2"';
  expect(await apply(text, '--dry-run', '--token', 'advised')).toMatchObject({ code: 0, error: '' });
});

it('names WINNOW_TOKEN if the service wants a key and the command has none', async () => {
  expect((await run('export', '--token', '')).error).toMatch(/^winnow export: .* Set WINNOW_TOKEN .*\n$/);
  expect((await run('export', '--token', 'wrong')).error).toContain('Unknown API key');
});

it('creates a group with its filter in one change, and keeps its offsets when a saved filter changes', async () => {
  const text = '[filters.f]\nfilter = "a == 1"\n\n[groups.s.t.g]\nsaved = "f"\n';
  await applied(text);
  expect(logged().map(({ change }) => change)).toEqual(['register', 'configure_group']);
  await group('g').reset(0, 5);
  await applied(text.replace('1', '2'));
  expect((await group('g').filter().get()).revision.filter_text).toBe('a == 2');
  expect([...(await group('g').offsets())]).toEqual([[0, 4]]);
});

it("removes a group's filter only with --prune", async () => {
  await applied(own('g', 'a == 1'));
  expect(await apply('[groups.s.t.g]')).toMatchObject({ code: 2, error: expect.stringContaining('--prune') });
  expect(await applied('[groups.s.t.g]', '--prune')).toContain('gets every record');
  expect(await exportText()).toBe('[groups.s.t.g]\n');
});

it('lists what the file lacks, and prunes all of it but empty topics and groups that only hold offsets', async () => {
  await applied(WHOLE);
  await group('consumer').create({});
  await group('consumer').reset(0, 5);
  const text = own('g', 'a == 1');
  expect((await applied(text)).match(/^leave /gm)).toHaveLength(10);
  expect(await apply('# nothing', '--prune')).toMatchObject({ code: 2, error: expect.stringContaining('is empty') });
  await applied(text, '--prune');
  expect(await exportText()).toBe(`[groups.s.t.consumer]\n\n${text}`);
  expect(broker.topics.has('large')).toBe(true);
  expect((await apply(WHOLE)).error).toContain('stays reserved');
  expect(await applied('[views.large]\ntopic = "orders"\nfilter = "a == 1"')).toContain('create [views.large]');
});

it.each([
  ['--prune', () => apply('[groups.s.t.other]', '--prune', '--strict')],
  [
    'group delete',
    () => runHere(['group', 'delete', 's', 't', 'g', '--strict', '--address', service.address, '--token', 'ops']),
  ],
])("%s with --strict deletes a group's stored offsets only without members, and prints them", async (_, remove) => {
  await applied(`[groups.s.t.other]\n${own('g', 'a == 1')}`);
  await group('g').reset(0, 5);
  const members = vi.spyOn(catalog, 'members').mockResolvedValue([{ member_id: 'm', partitions: [0] }]);
  expect(await remove()).toMatchObject({ code: 2, error: expect.stringContaining('group_runs') });
  members.mockRestore();
  expect(await remove()).toMatchObject({ code: 0, error: expect.stringContaining('partition:offset: 0:5.') });
});

it("refuses before any change what the catalog can't do", async () => {
  await applied(WHOLE);
  broker.add('other');
  const position = await catalog.position();
  for (const [from, to, message] of [
    ['archived = true\n', '', 'archived for good'],
    ['[groups.s.t.__proto__]', '[groups.s.t.new]\nsaved = "old"', 'archived for good'],
    ['"7"', '"8"', 'another generation'],
    ['"orders"', '"other"', 'offsets of orders'],
    ['s.t.__proto__', 'kafka.large.g', 'the same records'],
  ] as const) {
    const text = WHOLE.replace(from, to).replace('Two', 'Three');
    expect(await apply(text)).toMatchObject({ code: 2, error: expect.stringContaining(message) });
  }
  expect(await catalog.position()).toBe(position);
});

it.each(['changes', 'creates'])(
  'stops if someone else %s a group meanwhile, and finishes the next time',
  async (verb) => {
    if (verb === 'changes') await applied(own('b', 'b == 0'));
    const text = [own('a', 'a == 1'), own('b', 'b == 1'), own('c', 'c == 1')].join('\n');
    const filter = { dialect: 'cel', filter: 'b == 2' };
    beforeChange(1, () =>
      verb === 'changes' ? group('b').filter().configure(filter, { replace: true, overrule }) : group('b').create({}),
    );
    expect(await apply(text)).toMatchObject({
      code: 2,
      out: expect.stringMatching(/^create \[groups.s.t.a\]\n.*\n$/),
      error: expect.stringContaining('Stopped at [groups.s.t.b], after 1 of 3 changes'),
    });
    expect(await exportText()).not.toContain('b == 1');
    expect(await applied(text)).toContain('2 changes made');
    expect(await exportText()).toBe(text);
  },
);

it("keeps a view's pause, and tells of pauses", async () => {
  const text = `${own('g', 'a == 1')}[views.v]\ntopic = "orders"\nfilter = "a == 1"`;
  await applied(text);
  await winnow.view('v').pause();
  await group('g').filter().setRevisionEnabled(1, false);
  expect((await run('export')).error.match(/is paused/g)).toHaveLength(2);
  expect(await applied(text)).toBe('No changes.\n');
  expect((await applied(text.replaceAll('1', '2'))).match(/ends that pause/g)).toHaveLength(1);
  expect((await winnow.view('v').status()).state).toBe('paused');
});

it('exports nothing rather than a part, to a narrow key or from a service without the proxy', async () => {
  await applied(WHOLE);
  for (const token of ['team', 'denied'])
    expect(await run('export', '--token', token)).toMatchObject({
      code: 2,
      out: '',
      error: expect.stringContaining('filter:read'),
    });
  const { address } = await serviceWith({}, { catalog });
  expect(await run('export', '--address', address)).toMatchObject({
    code: 2,
    out: '',
    error: expect.stringContaining("doesn't list"),
  });
});

it('goes on if another caller creates a view while it reads the catalog', async () => {
  const { views } = Winnow.prototype;
  const listing = vi.spyOn(Winnow.prototype, 'views').mockImplementationOnce(async function* (this: Winnow) {
    yield* views.call(this);
    await winnow.view('theirs').create('orders', { dialect: 'cel', filter: 'a == 1' });
  });
  onTestFinished(() => listing.mockRestore());
  expect(await applied(own('g', 'a == 1'), '--prune')).toContain('1 change made');
  expect(await exportText()).toContain('[views.theirs]');
});

it('says how far it is while it checks many entries', async () => {
  const { error } = await apply(Array.from({ length: 26 }, (_, at) => own(`g${at}`, 'a == 1')).join(''), '--dry-run');
  expect(error.match(/Checking \d+ of \d+/g)).toEqual(['Checking 1 of 26', 'Checking 26 of 26']);
});

it("tells whether a base exists only to a key that may read the base's filters", async () => {
  const headers = { authorization: 'Bearer view' };
  const { status } = await ask(service, { path: '/v1/views/v/check', headers, body: '{"topic":"orders"}' });
  expect(status).toBe(403);
});

releaseTest('reads more groups than a page holds', async () => {
  const names = Array.from({ length: 201 }, (_, at) => `g${1000 + at}`);
  for (const [at, name] of names.entries()) {
    const mutation = {
      kind: 'create_group',
      group: { stream: 's', topic: 't', group: name },
      source_generation: '',
    } as const;
    await catalog.apply({ operation_id: String(at + 1), caller: 'test', mutation }, () => {});
  }
  expect((await exportText()).match(/g\d+/g)).toEqual(names);
});

it('logs each change once, with its caller and a bounded text, and neither retries nor refusals', async () => {
  const long = {
    dialect: 'cel',
    filter: `a in [${Array.from({ length: 4 }, (_, at) => `"${String(at).repeat(900)}"`)}]`,
  };
  for (const operationId of ['1', '1', '2'])
    await group('g').create({ filter: { dialect: 'cel', filter: 'a == 1' }, operationId, overrule });
  await expect(group('g').filter().configure(long)).rejects.toThrow();
  for (const operationId of ['3', '3']) await group('g').reset(0, 5, { operationId });
  await group('g').delete();
  await winnow.view('v').create('orders', long);
  await winnow.view('v').delete({ deleteTopic: true });
  expect(logged()).toMatchObject([
    { caller: 'ops', change: 'configure_group', group: 'g', filter_text: 'a == 1', catalog_position: 1 },
    { caller: 'ops', change: 'reset_offset', stored_before: null, stored_offset: 4 },
    { caller: 'ops', change: 'delete_group', group: 'g', filter_text: 'a == 1' },
    {
      change: 'put_view',
      view: 'v',
      topic: 'orders',
      filter_text: expect.stringMatching(/^.{2000}$/),
      filter_text_cut: true,
    },
    { caller: 'ops', change: 'delete_view', view: 'v', filter_text_cut: true },
    { caller: 'winnow', change: 'delete_view', view: 'v', forget: true },
  ]);
});

it('group show prints validate', async () => {
  await applied(`${own('g', 'a == 1')}validate = "candidates"`);
  const { out } = await runHere(['group', 'show', 's', 't', 'g', '--address', service.address, '--token', 'ops']);
  expect(out).toMatch(/^validate +candidates$/m);
});

it("never takes a name in the file for a broker's URL", async () => {
  const bystander = await startBystander();
  onTestFinished(bystander.stop);
  for (const url of bystander.urls) {
    for (const start of [
      `[brokers]\nmine = "${url}"`,
      `[views.v]\ntopic = "${url}"`,
      `[groups.s.t.g]\nbroker = "${url}"`,
    ])
      expect((await apply(`${start}\nfilter = "true"\n`)).code).toBe(2);
    await apply(`[groups."${url}".t.g]\nfilter = "true"\n`, '--strict');
  }
  expect(bystander.connections()).toBe(0);
});
