/** `winnow apply` of tables with `tenants`, against a mock cluster with ACLs and a service with `views.strict`. */
import { createHash } from 'node:crypto';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Catalog } from '../../src/server/catalog/catalog.js';
import { cel, ServiceError, Winnow } from '../../src/client/client.js';
import { Connection } from '../../src/client/connection.js';
import { SavedFilters } from '../../src/client/filters.js';
import { View } from '../../src/client/view.js';
import { tomlValue } from '../../src/config/toml.js';
import { PROCESS_CLOCK } from '../../src/core/clock.js';
import type { ProblemDocument } from '../../src/api/problem.js';
import { SAMPLE_HEADER } from '../../src/api/tenant-sample.js';
import { AclBroker } from '../integration/console/acl-broker.js';
import { newCatalog } from '../support/catalog/catalog.js';
import type { Ended } from '../support/command.js';
import { serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { runHere } from './run-here.js';

const THREE = ['acme', 'birch', 'cedar'];
const MANY = [...THREE, ...Array.from({ length: 27 }, (_, at) => `t${at}`)];

/** A key's name is also its secret. */
const WINNOW_AUTH_KEYS = Object.entries({ owner: 'owner:kafka/* filter:read:*/*/*', planner: 'filter:read:*/*/*' })
  .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
  .join(',');

const files = newFolder();
let broker: AclBroker;
let catalog: Catalog;
let removeCatalog: () => Promise<void>;
let strict: TestService;
let lenient: TestService;
let winnow: Winnow;
let [base, tests] = ['', 0];

beforeAll(async () => {
  broker = await AclBroker.start();
  ({ catalog, remove: removeCatalog } = await newCatalog());
  const views = { WINNOW_KAFKA_PRIVATE_BASES: 'orders*', WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32) };
  const env = { ...broker.env, ...views, WINNOW_AUTH_KEYS };
  lenient = await serviceWith(env, { catalog });
  strict = await serviceWith({ ...env, WINNOW_VIEWS_STRICT: 'true' }, { catalog });
  winnow = new Winnow({ address: strict.address, token: 'owner' });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
  removeFolders();
});
beforeEach(() => {
  base = `orders${(tests += 1)}`;
  broker.add(base, { partitions: 2 });
  broker.acls.splice(0, Infinity, { user: 'winnow', pattern: 'orders*' });
  for (const tenant of THREE) write(tenant);
});
afterEach(async () => {
  vi.restoreAllMocks();
  for await (const left of winnow.views()) await winnow.view(left.name).delete({ deleteTopic: true });
});

function write(id: unknown, more = {}, partition = 0): void {
  const each = { key: String(id), headers: [['org', String(id)] as const] };
  broker
    .log(base, partition)
    .append([JSON.stringify({ org: { id }, total: 9, email: 'e@example.com', ...more })], { each });
}

function table(keys: object = {}, name = '{tenant}'): string {
  const keep = 'hide' in keys || 'hash' in keys ? ['*', 'record.key'] : undefined;
  const all = Object.entries({ topic: base, private: true, tenant_field: 'org.id', tenants: THREE, keep, ...keys });
  const lines = all.flatMap(([key, value]) => (value === undefined ? [] : `${key} = ${tomlValue(value)}\n`));
  return `[views."${base}-${name}"]\n${lines.join('')}`;
}

function run(...words: string[]): Promise<Ended> {
  return runHere([words[0]!, '--address', strict.address, '--token', 'owner', ...words.slice(1)]);
}

const apply = (text: string, ...flags: string[]): Promise<Ended> =>
  run('apply', writeUnder(files, 'views.toml', text), ...flags);

async function applied(text: string, ...flags: string[]): Promise<Ended> {
  const ended = await apply(text, '--strict', ...flags);
  expect(ended.code, ended.error).toBe(0);
  return ended;
}

/** Returns what it has printed to standard error. */
async function refused(text: string, ...flags: string[]): Promise<string> {
  const [position, topics] = [await catalog.position(), broker.topics.size];
  const { code, error } = await apply(text, ...flags);
  expect([code, await catalog.position(), broker.topics.size], error).toEqual([2, position, topics]);
  return error;
}

describe('apply', () => {
  it('creates plain views, so that neither the file nor the export has a difference', async () => {
    const text = table({ filter: 'total > 5 || total < 0', hash: ['email'], description: 'For {tenant}' });
    expect((await applied(text)).out).toContain(`create [views.${base}-cedar]: like [views.${base}-acme]\n`);
    const { out } = await run('export');
    expect(out).toMatch(
      /"For birch"\nfilter = 'org.id == "birch" && \(total > 5 \|\| total < 0\)'\n.*\n.*\nhash_context = "birch"/,
    );
    for (const same of [text, out]) expect((await applied(same, '--prune')).out).toBe('No changes.\n');
  });

  it('finds nothing wrong with a test of the key that it has put after the tenant', async () => {
    await applied(table());
    const text = table({ filter: 'record.key.matches("^[a-c]")' });
    expect((await applied(text)).error).toBe('');
    expect((await applied(`\uFEFF${text.replaceAll('\n', '\r\n')}`)).out).toBe('No changes.\n');
  });

  it("refuses a tenant in Canal's list of rows, until all must agree", async () => {
    const keys = { tenant_field: 'data[0].org', as_table: 'none', hide: ['old.*'] };
    write('acme', { data: [{ org: 'acme' }, { org: 'acme' }], old: [{ paid: false }] });
    expect((await applied(table(keys), '--dry-run')).error).toMatch(/note +other_elements/);
    write('acme', { isDdl: false, table: 'users', type: 'INSERT', data: [{ org: 'birch' }, { org: 'acme' }] });
    const [, filter] = /add `&& (.*?)`/.exec(await refused(table(keys)))!;
    expect((await applied(table({ ...keys, filter }))).error).not.toContain('other_elements');
  });

  it("finds a hidden column in Maxwell's old rows, and keeps a tenant from showing those again", async () => {
    write('acme', { database: 'shop', table: 'users', type: 'insert', ts: 5, data: { org: 'acme', pin: 'a' } });
    const keys = { tenant_field: 'data.org', as_table: 'none', hide: ['data.pin'] };
    expect(await refused(table(keys))).toMatch(/still_visible.*`old\.pin`/);
    await applied(table({ ...keys, hide: ['data.pin', 'old.*'] }));
    const flags = ['--address', strict.address, '--token', 'owner', '--hide', 'data.pin,old.pin', '--widen'];
    expect((await runHere(['view', 'change', `${base}-acme`, ...flags])).error).toContain('It hides old rows');
  });

  it('names each reason for which the check passed a record over', async () => {
    write('acme', { pad: 'x'.repeat(2 ** 24) });
    broker.log(base, 0).append(['{"org":']);
    expect((await applied(table())).error).toMatch(
      /note +some_records_unreadable.* 2 of 5 .*too_large.*; 1 of them malformed\)/,
    );
  });

  it('prints a literal ACL for each new tenant, but only objects with --json', async () => {
    const json = (await applied(table({ tenants: ['birch'] }), '--json')).out;
    expect(JSON.parse(json)).toMatchObject({ action: 'create', after: { filter: 'org.id == "birch"' } });
    const { out } = await applied(table({ tenants: ['birch', 'acme', 'acme-east'] }));
    expect(out.match(/(?<=--topic )\S+(?=.*User:READER)/g)).toEqual([`${base}-acme`, `${base}-acme-east`]);
    expect(out).not.toContain('prefixed');
  });

  it('prints a finding once, names its tenants, and shows progress', async () => {
    await applied(table({ tenants: MANY, filter: 'total > 5' }));
    const wider = table({ tenants: MANY, filter: 'total > 1' });
    const error = await refused(wider);
    expect(error.match(/warning +shows_more/g)).toHaveLength(1);
    expect(error).toMatch(/For the tenant acme, and likewise for birch, cedar, .* and 20 more\./);
    const widened = await applied(wider, '--widen');
    expect(widened.error.match(/note +shows_more/g)).toHaveLength(1);
    expect(widened.out.match(/may show more/g)).toHaveLength(1);
    expect(widened.error.match(/\w+(?= 26 of 30)/g)).toEqual(['Checking', 'Changing']);
  });

  it('does the rest when it is run again after an interruption', async () => {
    broker.onRequest = () => broker.topics.has(`${base}-acme`) && broker.denied.add('CreateTopics');
    expect(await apply(table())).toMatchObject({ code: 2, error: expect.stringContaining('after 1 of 3 changes') });
    broker.onRequest = () => {};
    broker.denied.clear();
    expect((await applied(table())).out).toContain('2 changes made.');
  });

  it("refuses a name that collides with one of the broker's topics before any change", async () => {
    broker.add(`${base}-z_eu`);
    expect(await refused(table({ tenants: ['acme', 'z.eu'] }))).toMatch(/for "z.eu": .*Collides with orders\d+-z_eu/);
  });

  it("changes nothing if a tenant's name can't be checked", async () => {
    const busy = new ServiceError({ code: 'unavailable', detail: 'The broker is down.' } as ProblemDocument);
    vi.spyOn(View.prototype, 'check').mockResolvedValueOnce({ stream: 'kafka' }).mockRejectedValue(busy);
    expect(await refused(table(), '--address', lenient.address)).toMatch(/for "acme": Couldn't check the view's name/);
  });

  it('refuses a lost line `filter` without --widen, also in a table that replaces another', async () => {
    await applied(table({ filter: 'total > 5' }));
    const flags = ['--address', lenient.address, '--yes'];
    expect(await refused(table(), ...flags)).toMatch(/shows_more[^]*add --widen/);
    expect((await refused(table({}, 'new-{tenant}'), ...flags, '--prune')).match(/lacks its filter/g)).toHaveLength(1);
    await applied(table(), ...flags, '--widen');
  });

  it('changes nothing for a mistake in its last entry, until that finding is overruled', async () => {
    await applied(table());
    const misspelt = table({ tenant_field: undefined, tenants: undefined, filter: 'totl > 5' }, 'z');
    const text = table({ tenants: ['acme', 'new'] }) + misspelt;
    const flags = ['--address', lenient.address];
    expect(await refused(text, ...flags, '--overrule', 'topic_missing')).toContain('--overrule no_record_fits');
    expect(await refused(text, ...flags, '--yes', '--strict')).toContain('leave out --strict');
    expect(await refused(text, '--yes')).toContain('views.strict');
    expect((await apply(text, ...flags, '--overrule', 'no_record_fits')).out).toContain('4 changes made');
    expect((await apply(text.replace('totl > 5', 'totl > 5 && total > 1'), ...flags, '--yes')).out).toContain(
      '1 change made',
    );
  });

  it('names the ACLs of a removed tenant that outlast --prune', async () => {
    broker.acls.push({ user: 'birch', pattern: `${base}-birch` });
    await applied(table());
    broker.acls.push({ user: 'audit', pattern: `${base}-*` });
    await winnow.view(`${base}-large`).create(base, cel`total == 9`);
    const fewer = table({ tenants: ['acme', 'cedar'] });
    expect((await applied(fewer, '--prune')).out).toMatch(
      /These ACLs remain.*allow User:birch Read on orders\d+-birch.*Those with \* also apply to other topics/,
    );
  });

  it('notes private views with the same filter, whether one exists or both are new', async () => {
    const copy = (name: string): string =>
      table({ tenant_field: undefined, tenants: undefined, filter: "org.id=='birch'" }, name);
    const named = new RegExp(`-(?:copy|later)\\] note +same_filter.*${base}-birch`, 'g');
    expect((await applied(table() + copy('copy'))).error.match(named)).toHaveLength(1);
    expect((await applied(table() + copy('later'))).error.match(named)).toHaveLength(1);
  });
});

describe('a tenant that leaves the list', () => {
  const fewer = (): string => table({ tenants: ['acme', 'cedar'] });
  const birch = (): View => winnow.view(`${base}-birch`);
  const stateOf = async (view: View): Promise<string> => (await view.status()).state;

  beforeEach(() => applied(table()));

  it('has its view paused, and no other view of the topic', async () => {
    const other = winnow.view(`${base}-large`);
    await other.create(base, cel`total == 9`);
    expect((await apply(fewer(), '--dry-run', '--exit-code')).code).toBe(1);
    expect(await stateOf(birch())).toBe('active');
    expect((await applied(fewer())).out).toMatch(/^pause \[views\.\S+-birch\]\n.*\nleave .*large.*\n1 change made/);
    expect([await stateOf(birch()), await stateOf(other)]).toEqual(['paused', 'active']);
    expect((await applied(fewer(), '--exit-code')).out).toContain('No changes.');
    expect(
      (await runHere(['view', 'show', `${base}-birch`, '--address', strict.address, '--token', 'owner'])).out,
    ).toContain('Its tenant has left the list');
  });

  it('reads again once it is listed again, with the changes that it has missed, but not through an export', async () => {
    await applied(fewer());
    await applied((await run('export')).out);
    expect(await stateOf(birch())).toBe('paused');
    expect((await applied(table())).out).toMatch(/^resume \[views\.\S+-birch\]\n/);
    expect(await stateOf(birch())).toBe('active');
    for (const keys of [{ byte_rate: 2048 }, { filter: 'total > 5' }]) {
      await applied(fewer());
      await applied(table(keys));
      expect(await stateOf(birch())).toBe('active');
      expect((await applied(table(keys))).out).toBe('No changes.\n');
    }
  });

  it.each(['before', 'after'])('stays paused if an operator has paused its view %s it left', async (when) => {
    if (when === 'after') await applied(fewer());
    await birch().pause();
    await applied(fewer());
    await applied(table({ filter: 'total > 5' }));
    expect(await stateOf(birch())).toBe('paused');
  });
});

describe('the sample of all tenants', () => {
  it.each(['org.id', 'headers.org', 'record.key'])(
    'by %s costs the broker what that of one does',
    async (tenant_field) => {
      const readsOf = async (tenants: readonly string[], name: string): Promise<number> => {
        broker.fetches.length = 0;
        await applied(table({ tenant_field, tenants, hash: ['email'], filter: 'total > 5 || payload == null' }, name));
        return broker.fetches.length;
      };
      const ofOne = await readsOf(['acme'], 'one-{tenant}');
      expect(ofOne).toBeGreaterThan(0);
      expect(await readsOf([...THREE, 'new'], '{tenant}')).toBe(ofOne);
    },
  );

  it("doesn't ask for the base's settings for each tenant, although the plan and each change are checked", async () => {
    await applied(table({ tenants: MANY }));
    let lookups = 0;
    broker.onRequest = (api) => void (lookups += Number(api === 'DescribeConfigs'));
    await applied(table({ tenants: MANY, filter: 'total > 5' }));
    broker.onRequest = () => {};
    expect(lookups).toBeLessThan(MANY.length);
  });

  it.each([
    [{ tenant_field: 'org.idd' }, /no_record_fits.*org\.id`/g],
    [{ filter: 'totl > 5' }, /no_record_fits.*`total`/g],
    [{ filter: 'headers.orgg.matches("^[a-c]")' }, /no_record_fits.*headers\.org`/g],
    [{ tenants: [1, 2] }, /no_record_fits.*compared with a number/g],
    [{ tenants: ['acme', 'bIRCH', 'new'] }, /no_record_fits.*"birch".*\n {2}For the tenant bIRCH\./g],
  ])('finds the mistake in %o once', async (keys, words) => {
    expect((await refused(table(keys))).match(words)).toHaveLength(1);
  });

  it("finds a leak in the last tenant's records, and each run takes a new sample", async () => {
    await applied(table({ hide: ['email'] }), '--dry-run');
    write('cedar', { contact: 'e@example.com' });
    expect(await refused(table({ hide: ['email'] }))).toMatch(/still_visible.*contact/);
  });

  it('finds the one tenant that would lose most of its matches', async () => {
    write('dune', { email: { at: 'home' } });
    const text = table({ tenants: [...THREE, 'dune'], hash: ['email'], fault_policy: 'drop' });
    expect(await refused(text)).toMatch(/warning +not_rewritable.*\n {2}For the tenant dune\./);
  });

  it("lets tenants join although one of another's records can't be rewritten, but not if most can't", async () => {
    write('birch', { note: 'User{email=x}' });
    write('birch', { note: '{"email":"x"}' });
    const hide = ['**.email', 'note.email'];
    expect(await refused(table({ hide }))).toMatch(/warning +not_rewritable.*\n {2}For the tenant birch\./);
    expect(await refused(table({ tenants: ['new'], hash: ['total'] }))).toMatch(/warning +not_rewritable/);
    const { error } = await applied(table({ tenants: ['acme', 'new'], hide }));
    expect(error).toMatch(/note +not_rewritable.*only other tenants.*\n {2}For the tenant new\./);
  });

  it("doesn't stand in for the check of a value that is too long to be counted", async () => {
    const id = 'z'.repeat(250);
    write(id, { email: { at: 'home' } });
    const sampling = new Connection({ address: strict.address, token: 'owner', headers: { [SAMPLE_HEADER]: 'one' } });
    const filter = { ...cel`org.id == ${id}`, keep: ['*'], hash: ['email'], fault_policy: 'drop' as const };
    const creation = new View(sampling, `${base}-z`).create(base, filter, { private: true });
    await expect(creation).rejects.toThrow(/not_rewritable/);
  });

  it('notes the partitions in which a tenant has no match, and passes over values of another type', async () => {
    for (let round = 0; round < 40; round += 1) {
      write(1);
      for (const partition of [0, 1]) write(2, {}, partition);
    }
    const { error } = await applied(table({ tenants: [1, 2] }));
    expect(error).toMatch(/^.*idle_partitions\. None of the 40 .* partition 1\..*\n {2}For the tenant 1\.\n$/);
  });

  it('serves no other filter, no caller who may not read the base, and nobody after ten minutes', async () => {
    const sampling = (token: string): Connection =>
      new Connection({ address: strict.address, token, headers: { [SAMPLE_HEADER]: 'one' } });
    const target = { view: `${base}-acme`, topic: base, private: true };
    const filter = { ...cel`org.id == "acme"`, keep: ['*', 'record.key'], hide: ['email'] };
    const reasonsFor = async (token: string): Promise<string[]> =>
      (await new SavedFilters(sampling(token)).check(target, filter)).findings.map(({ reason }) => reason);
    expect(await reasonsFor('owner')).toEqual([]);
    expect(await reasonsFor('planner')).toEqual(['records_not_checked']);
    const misspelt = new View(sampling('owner'), target.view).create(
      base,
      { ...filter, hide: ['emial'] },
      { private: true },
    );
    await expect(misspelt).rejects.toThrow(/path_not_found/);
    write('acme', { contact: 'e@example.com' });
    expect(await reasonsFor('owner')).toEqual([]);
    const nowMs = PROCESS_CLOCK.nowMs.bind(PROCESS_CLOCK);
    vi.spyOn(PROCESS_CLOCK, 'nowMs').mockImplementation(() => nowMs() + 600_000);
    expect(await reasonsFor('owner')).toEqual(['still_visible']);
  });
});

describe('a byte rate', () => {
  const statusOf = (tenant: string) => winnow.view(`${base}-${tenant}`).status();

  it('goes to each view of a table, is exported, and changes without a revision', async () => {
    await applied(table({ byte_rate: '1 MiB' }));
    const { binding, byte_rate } = await statusOf('cedar');
    expect(byte_rate).toBe(2 ** 20);
    expect((await applied((await run('export')).out)).out).toBe('No changes.\n');
    expect((await applied(table({ byte_rate: 5_000_000 }))).out).toContain('+ byte_rate = 5000000');
    expect(await statusOf('cedar')).toMatchObject({
      binding,
      byte_rate: 5_000_000,
      private: true,
      tenant: { name: 'cedar' },
    });
    await applied(table());
    expect(await statusOf('cedar')).not.toHaveProperty('byte_rate');
    for (const wrong of [-1, '1 MB', true])
      expect(await refused(table({ byte_rate: wrong }))).toContain("byte_rate can't be read as a size");
    for (const wrong of [0, 5])
      expect(await refused(table({ byte_rate: wrong }))).toContain('byte_rate must be at least 1024');
  });

  it('is set by the run that tells a view its tenant', async () => {
    await winnow.view(`${base}-acme`).create(base, cel`org.id == "acme"`, { private: true });
    await applied(table({ byte_rate: 2048 }));
    expect(await statusOf('acme')).toMatchObject({ byte_rate: 2048, tenant: { name: 'acme' } });
  });

  it('is set by `winnow view`, and outlasts a change of filter but not a deletion', async () => {
    const name = `${base}-own`;
    const view = async (...words: string[]): Promise<string> => {
      const { code, out, error } = await runHere(['view', ...words, '--address', lenient.address, '--token', 'owner']);
      expect(code, error).toBe(0);
      return out;
    };
    const create = ['create', name, '--topic', base, '--where', 'total > 1'];
    expect(await view(...create, '--byte-rate', '2KiB')).toContain('2,048 bytes a second');
    await view('change', name, '--where', 'total > 2');
    expect(await view('list')).toContain('at most 2,048 B/s');
    expect(await view('change', name, '--byte-rate', 'none')).not.toContain('byte rate');
    await view('change', name, '--byte-rate', '4096', '--hide', 'email');
    expect(await statusOf('own')).toMatchObject({
      byte_rate: 4096,
      revision: { revision: 3, beside: { hide: ['email'] } },
    });
    await expect(winnow.view(name).setByteRate(0)).rejects.toThrow('1024');
    await view('delete', name);
    expect(await view(...create, '--hide', 'email', '--widen')).not.toContain('byte rate');
  });
});
