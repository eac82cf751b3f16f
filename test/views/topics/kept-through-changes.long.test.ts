/** A view keeps its tenant and its `as_table`, and `apply` warns of unfit tables. It runs against a mock cluster. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { entriesIn } from '../../../src/cli/apply/catalog-file.js';
import { sizeFindings } from '../../../src/cli/apply/table-findings.js';
import { Winnow } from '../../../src/client/client.js';
import { SavedFilters } from '../../../src/client/filters.js';
import type { View, ViewDefinition } from '../../../src/client/view.js';
import { tomlValue } from '../../../src/config/toml.js';
import { runHere } from '../../cli/run-here.js';
import { AclBroker } from '../../integration/console/acl-broker.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import type { Ended } from '../../support/command.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

const ACME = 'after.org == "acme"';
const LEAVES = 'belongs to the tenant acme';

const files = newFolder();
let broker: AclBroker;
let registry: MockRegistry;
let removeCatalog: () => Promise<void>;
let winnow: Winnow;
let view: View;
let [address, base, name, tests] = ['', '', '', 0];

beforeAll(async () => {
  [broker, registry] = [await AclBroker.start(), await new MockRegistry().start()];
  broker.acls.push({ user: 'winnow', pattern: 'orders*' });
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const env = { ...broker.env, WINNOW_KAFKA_PRIVATE_BASES: 'orders*', WINNOW_SCHEMAS_REGISTRY_URL: registry.url };
  ({ address } = await serviceWith(env, { catalog }));
  winnow = new Winnow({ address });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  await registry.stop();
  broker.stop();
  removeFolders();
});
beforeEach(() => {
  base = `orders${(tests += 1)}`;
  name = `${base}-acme`;
  view = winnow.view(name);
  broker.add(base, { partitions: 1 });
});

const where = (filter: string, options: Partial<ViewDefinition> = {}): ViewDefinition => ({
  dialect: 'cel',
  filter,
  ...options,
});
const run = (...words: string[]): Promise<Ended> => runHere([...words, '--address', address]);
const form = async (): Promise<unknown> => (await view.status()).revision!.beside['as_table'];

function table(keys: object): string {
  const all = Object.entries({ topic: base, tenant_field: 'after.org', tenants: ['acme'], ...keys });
  return [`[views."${base}-{tenant}"]`, ...all.map(([key, value]) => `${key} = ${tomlValue(value)}`)].join('\n');
}

function apply(keys: object = {}, ...flags: string[]): Promise<Ended> {
  return run('apply', writeUnder(files, 'views.toml', table(keys)), ...flags);
}

describe("a tenant's view", () => {
  it('refuses every filter, revision and option that gets around its tenant, also with widen', async () => {
    const { filter_id, revision } = (await view.create(base, where('true'))).binding!;
    await apply({ as_table: 'none' });
    const saved = await winnow.filters.register({ name: 'large', ...where('after.total > 100') });
    const escapes = [
      where('after.total > 100'),
      where(`${ACME} && after.total > 5 || after.refunded`),
      where('after.org == "birch"'),
      where('after.seller == "acme"'),
      where(ACME, { mismatch_policy: 'pass' }),
      where(ACME, { as_table: 'upsert' }),
      { filter_id: saved.id, revision: 1 },
      { filter_id, revision },
    ];
    for (const filter of escapes) {
      await expect(winnow.filters.check({ view: name, widen: true }, filter)).rejects.toThrow(LEAVES);
      await expect(view.change(filter, { widen: true })).rejects.toThrow(LEAVES);
    }
    expect((await view.change(where(`${ACME} && (a || b)`))).tenant).toEqual({ name: 'acme', condition: ACME });
  });

  it('keeps its tenant through a pause and a deletion, until a command leaves it', async () => {
    await apply({ as_table: 'none' });
    await view.pause();
    await view.delete();
    await expect(view.create(base, where('true'))).rejects.toThrow(LEAVES);
    await view.create(base, where(ACME, { as_table: 'none' }));
    expect((await run('view', 'show', name)).out).toMatch(/tenant +acme: if the view is in a file/);
    expect(await run('view', 'change', name, '--leave-tenant')).toMatchObject({ code: 0 });
    expect((await view.change(where('true'))).tenant).toBeUndefined();
  });

  it('goes on hiding old rows, unless as_table takes over', async () => {
    await apply({ keep: ['*'], hide: ['before.*', 'after.margin'], as_table: 'none' });
    await expect(view.change(where(ACME, { keep: ['*'], hide: [] }), { widen: true })).rejects.toThrow(LEAVES);
    await view.change(where(ACME, { keep: ['*'], hide: ['before.*'] }), { widen: true });
    await view.change(where(ACME, { keep: ['*', 'record.key'], hide: [], as_table: 'debezium' }), { widen: true });
  });

  it('takes another field, or the end of as_table, only from its file', async () => {
    expect(await apply({ as_table: 'debezium', filter: 'record.key.id > 5' })).toMatchObject({ code: 0 });
    await expect(view.change(where(ACME, { as_table: 'none' }))).rejects.toThrow(LEAVES);
    expect((await apply()).error).toContain('has as_table = "debezium"');
    await apply({ as_table: 'none', tenant_field: 'record.key.org' });
    expect([await form(), (await view.status()).tenant?.condition]).toEqual([undefined, 'record.key.org == "acme"']);
  });
});

describe('as_table', () => {
  it('stays through changes that omit it, which say how to rebuild the table', async () => {
    await run('view', 'create', name, '--topic', base, '--where', ACME, '--as-table', 'debezium');
    const change = () => view.change(where('after.total > 1'), { operationId: '7', overrule: ['table_changed'] });
    const { warnings, binding } = await change();
    expect(warnings).toContainEqual(expect.objectContaining({ reason: 'table_changed', level: 'mistake' }));
    expect((await change()).binding).toEqual(binding);
    expect((await run('view', 'change', name, '--where', ACME, '--reset-options', '--yes')).error).toContain(
      'empty the table',
    );
    const saved = await winnow.filters.register({ name: 'acme', ...where(ACME) });
    await expect(view.change({ filter_id: saved.id, revision: 1 }, { overrule: ['table_changed'] })).rejects.toThrow(
      '--as-table none',
    );
    expect(await form()).toBe('debezium');
    expect((await run('apply', writeUnder(files, 'all.toml', (await run('export')).out))).out).toBe('No changes.\n');
    await run('view', 'change', name, '--saved', 'acme', '--as-table', 'none');
    expect(await form()).toBeUndefined();
  });

  it('needs a scope for upsert in a private view, and shows more with a wider one', async () => {
    await view.create(base, where('paid && record.key.org == "acme"', { as_table: 'upsert' }), { private: true });
    await expect(view.change(where('paid'))).rejects.toThrow('would learn every key');
    const { warnings } = await view.change(where('paid && record.key != null'), {
      widen: true,
      overrule: ['table_changed'],
    });
    expect(warnings?.find(({ reason }) => reason === 'shows_more')?.hint).toContain('more keys');
  });

  it('needs the tenant in the key for upsert, whatever else the filter tests', async () => {
    const keys = { as_table: 'upsert', filter: 'record.key != null' };
    expect(await apply(keys)).toMatchObject({ code: 2, error: expect.stringContaining("isn't in the key") });
    expect(await apply({ ...keys, private: true, tenant_field: 'record.key.org' })).toMatchObject({ code: 0 });
  });
});

it('apply reads the catalog again if a filter was deleted meanwhile', async () => {
  await view.create(base, where(ACME, { as_table: 'none' }));
  // The first list of filters lacks the one that the view was just seen to run.
  const list = vi.spyOn(SavedFilters.prototype, 'list').mockResolvedValueOnce([]);
  onTestFinished(() => list.mockRestore());
  expect(await run('export')).toMatchObject({ code: 0, out: expect.stringContaining(name) });
  list.mockResolvedValue([]);
  expect(await run('export')).toMatchObject({ code: 2, error: expect.stringContaining('changed while it was read') });
});

describe('apply warns', () => {
  it('of tenants without private, unless the table says that this is meant', async () => {
    expect((await apply({}, '--dry-run')).error).toContain('tenants_not_private');
    expect((await apply({ private: false }, '--dry-run')).error).not.toContain('tenants_not_private');
  });

  it.each([
    ['org', ['BIRCH', 'BIRCH_LTD'], /an alias.*\n.*tenant BIRCH_LTD\./],
    ['org', ['ACME', 'BIRCH'], /warning .*default value.*\n.*tenant ACME\./],
    ['id', [0, 1], /warning .*default value.*\n.*tenant 0\./],
    ['brand', ['acme', 'birch'], /warning .*default value.*\n.*tenant birch\./],
    ['rough', [1, 123456790], /may round.*\n.*tenant 123456790\./],
    ['exact', [1, 123456790], /note .*as long as that has 64 bits.*\n.*tenant 123456790\./],
    ['exact', [1, 2n ** 53n], /may round.*\n.*tenant 9007199254740992\./],
  ])("if the type of %s gives one of %o another's records", async (tenant_field, tenants, warning) => {
    const orgs = 'enum Org { option allow_alias = true; ACME = 0; BIRCH = 1; BIRCH_LTD = 1; }';
    registry.add(
      1,
      `syntax = "proto2"; ${orgs} message Order { optional Org org = 1; optional int32 id = 2; optional float rough = 3;
        optional double exact = 4; optional string brand = 5 [default = "birch"]; }`,
      [],
      'PROTOBUF',
    );
    broker.log(base).append([Buffer.of(0, 0, 0, 0, 1, 0, 8, 1)]);
    expect((await apply({ tenant_field, tenants }, '--dry-run')).error).toMatch(warning);
  });

  it('and refuses a tenant that would get the records of no tenant, unless it is told to go on', async () => {
    registry.add(2, 'syntax = "proto3"; message Order { optional int32 id = 1; int32 total = 2; }', [], 'PROTOBUF');
    broker.log(base).append([Buffer.of(0, 0, 0, 0, 2, 0, 8, 1), Buffer.of(0, 0, 0, 0, 2, 0, 16, 5)]);
    const withZero = { tenant_field: 'id', tenants: [1, 0] };
    expect(await apply(withZero)).toMatchObject({ code: 2, error: expect.stringContaining('tenant_type') });
    await expect(winnow.view(`${base}-1`).status()).rejects.toMatchObject({ code: 'not_found' });
    expect(await apply({ ...withZero, tenants: [1] })).toMatchObject({ code: 0 });
    expect(await apply(withZero, '--yes')).toMatchObject({ code: 0 });
  });

  it('of more filter text than a replica keeps compiled', () => {
    const [heading, after] = [...entriesIn(table({ filter: `note != "${'x'.repeat(7000)}"` }))][0]!;
    const step = { heading, before: undefined, after, givesFilter: true, run: async () => {} };
    const findings = (length: number) =>
      sizeFindings(
        Array.from({ length }, () => after),
        [step],
      );
    expect([findings(840), findings(980)]).toMatchObject([[], [[heading, { reason: 'filters_too_large' }]]]);
  });
});
