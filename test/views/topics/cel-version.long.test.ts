/**
 * A CEL filter that an earlier release saved keeps its records until its owner moves it to `cel_version` 2
 * (docs/contract/catalog.md "The version of a CEL filter"). Here such a filter is a row without a version.
 * cel-version.release.test.ts has the real 0.9.0 write the rows.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import type { CheckReport } from '../../../src/cli/admin/kafka-report.js';
import { openLocalGuard } from '../../../src/guard/guard.js';
import { backupCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import { type CatalogLocation, openDatabase } from '../../../src/server/catalog/open-catalog.js';
import { runHere } from '../../cli/run-here.js';
import { type TestDatabase, testDatabases } from '../../support/catalog/databases.js';
import { type Ended, winnow } from '../../support/command.js';
import { testSize } from '../../support/fuzz-mode.js';
import { serviceWith } from '../../support/http-service.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';
import { Consumer } from '../proxy/view-logs/consumer.js';
import {
  catalogSettings,
  FILTERS,
  fileOf,
  GUARD_SCHEMAS,
  orderClusters,
  ORDERS,
  Replica,
  where,
} from './cel-version-scene.js';

const startCluster = orderClusters();
const CONFLICT = { code: 'conflict' };
const WIDEN = { widen: true };
const TO_2 = { cel_version: 2 };

afterAll(removeFolders);

class Service extends Replica {
  readonly env: Record<string, string>;
  readonly catalog: CatalogLocation;

  private constructor(address: string, env: Record<string, string>, catalog: CatalogLocation) {
    super(address);
    this.env = env;
    this.catalog = catalog;
  }

  static async start(catalog: CatalogLocation, more: Record<string, string> = {}): Promise<Service> {
    const env = { ...(await startCluster(catalog)), ...more, ...catalogSettings(catalog) };
    const service = await serviceWith(env);
    onTestFinished(() => service.close());
    return new Service(service.address, env, catalog);
  }

  /** Leaves the rows as an earlier release writes them, and returns a new service, which has cached nothing. */
  async upgraded(more: Record<string, string> = {}): Promise<Service> {
    const database = (await openDatabase(this.catalog))!;
    for (const table of ['filter_revisions', 'past_views'])
      await database.write((sql) => sql.run(`UPDATE ${table} SET cel_version = NULL`));
    await database.close();
    return Service.start(this.catalog, { ...this.env, ...more });
  }

  run(...words: string[]): Promise<Ended> {
    return runHere([...words, '--address', this.address]);
  }

  async done(...words: string[]): Promise<string> {
    const ended = await this.run(...words);
    expect(ended.code, ended.out + ended.error).toBe(0);
    return ended.out;
  }

  apply(text: string, ...flags: string[]): Promise<string> {
    const file = join(newFolder(), 'filters.toml');
    writeFileSync(file, text);
    return this.done('apply', file, '--yes', ...flags);
  }

  async versionOf(view: string): Promise<unknown> {
    return (await this.winnow.view(view).status()).revision!.cel_version ?? 2;
  }
}

async function upgradedOn(databases: TestDatabase, more: Record<string, string> = {}): Promise<Service> {
  const before = await Service.start(databases.createPlace());
  await before.saveAll();
  return before.upgraded(more);
}

const DATABASES = testDatabases();
/** The tests of how a version is stored cover PostgreSQL in CI. The others are repeated on it only at full size. */
const FOR_RULES = DATABASES.filter(([name]) => name === 'SQLite' || testSize !== 'quick');

describe.each(DATABASES)('the stored version on %s', (_, databases) => {
  it("new filters select cel-go's records", async () => {
    const service = await Service.start(databases.createPlace());
    await service.saveAll();
    await service.expectVersion(2);
    expect(await service.done('export')).not.toContain('cel_version');
    expect(await service.done('kafka', 'check')).not.toContain('cel_version');
  });

  it('old filters keep their records after the upgrade, a restore, the same PUT and the same file', async () => {
    const service = await upgradedOn(databases);
    await service.expectVersion(1);
    const { policy_generation } = await service.winnow.view('cheap').status();
    await service.saveAll();
    for (const { name, text } of FILTERS) {
      await service.winnow.view(name).change(where(` ${text}`));
      await service.group(name).filter().configure(where(text), { replace: true });
    }
    expect(await service.apply(fileOf())).toBe('No changes.\n');
    expect(await service.winnow.view('cheap').status()).toMatchObject({ policy_generation });
    await service.expectVersion(1);

    const [backup, copy] = [join(newFolder(), 'backup.jsonl'), databases.createPlace()];
    await backupCatalog(service.catalog, backup);
    await restoreCatalog(copy, backup);
    await (await Service.start(copy, service.env)).expectVersion(1);
  });

  it('the API moves a filter only with replace, and the next PUT leaves it moved', async () => {
    const service = await upgradedOn(databases);
    for (const { name, text } of FILTERS) {
      const [view, group] = [service.winnow.view(name), service.group(name)];
      await expect(view.create('orders', where(text, TO_2), { private: true })).rejects.toMatchObject(CONFLICT);
      await expect(group.filter().configure(where(text, TO_2))).rejects.toMatchObject(CONFLICT);
      const { policy_generation } = await group.filter().configure(where(text));
      const moved = await group.filter().configure(where(text, { ...TO_2, validate: 'all' }), { replace: true });
      expect(moved).toMatchObject({ binding: { revision: 2 }, policy_generation: policy_generation + 1 });
      await expect(group.filter().rebind(moved.binding!.filter_id, 1)).rejects.toMatchObject(CONFLICT);
      expect(await view.change(where(text, TO_2), WIDEN)).toMatchObject({
        binding: { revision: 2 },
        warnings: expect.arrayContaining([expect.objectContaining({ reason: 'shows_more' })]),
      });
    }
    await service.saveAll();
    await service.expectVersion(2);
  });

  it('a view that is created again keeps the version of the deleted one', async () => {
    const before = await upgradedOn(databases);
    await before.winnow.view('cheap').delete();
    const service = await before.upgraded({ WINNOW_VIEWS_STRICT: 'true' });
    const create = (more?: object, widen = false) =>
      service.winnow.view('cheap').create('orders', where('discount < 5', more), { private: true, widen });
    await expect(create(TO_2)).rejects.toThrow('may show more than before it was deleted');
    for (const [more, offsets] of [
      [{}, [0]],
      [TO_2, [0, 1, 3]],
      [{}, [0, 1, 3]],
    ]) {
      await create(more, more === TO_2);
      expect(await service.offsetsOfView('cheap')).toEqual(offsets);
      await service.winnow.view('cheap').delete();
    }
  });

  it('a restore says that a view of another version may show more', async () => {
    const service = await upgradedOn(databases);
    const backup = join(newFolder(), 'backup.jsonl');
    await backupCatalog(service.catalog, backup);
    await service.winnow.view('coupon').change(where('has(coupon)', TO_2), WIDEN);
    const { file, url } = service.catalog;
    const target = join(newFolder(), 'restored.db');
    const { code, error } = await runHere([
      'catalog',
      'restore',
      backup,
      '--catalog',
      target,
      '--strict',
      '--replaces',
      file + url,
    ]);
    expect(code).toBe(2);
    expect(error.match(/view \S+ may show more after the restore. With cel_version \d/g)).toEqual([
      'view coupon may show more after the restore. With cel_version 1',
    ]);
  });

  it('a shared filter keeps its version through revisions, and apply moves it with its users', async () => {
    const file = (line = '') =>
      `[filters.cheap]\nfilter = 'discount < 5'\n${line}\n[views.shared]\ntopic = "orders"\nsaved = "cheap"`;
    const before = await Service.start(databases.createPlace());
    await before.apply(file());
    const operationId = '77';
    await before.winnow.filters.revise(1, 1, where('discount < 5'), { operationId });
    const service = await before.upgraded();
    const kept = { cel_version: 1 };
    expect(await service.winnow.operation(operationId)).toMatchObject({ result: kept });
    expect(await service.winnow.filters.revise(1, 2, where('discount<5'))).toMatchObject(kept);
    expect(await service.apply(file())).toBe('No changes.\n');
    expect(await service.offsetsOfView('shared')).toEqual([0]);
    await service.apply(file('cel_version = 2'));
    expect(await service.offsetsOfView('shared')).toEqual([0, 1, 3]);
    expect(await service.apply(file())).toBe('No changes.\n');
  });
});

describe.each(FOR_RULES)('the rules of versions on %s', (_, databases) => {
  it('views with one text and both versions share a fetch, and each gets its own records', async () => {
    const service = await upgradedOn(databases, { WINNOW_KAFKA_FETCH_ONCE: 'true' });
    for (const { name, text } of FILTERS) await service.winnow.view(`${name}-2`).create('orders', where(text));
    const positions = Object.fromEntries(FILTERS.flatMap(({ name }) => [name, `${name}-2`].map((view) => [view, 0])));
    const consumer = await Consumer.open((await service.winnow.view('cheap').status()).address!, positions, {});
    while (consumer.places.some(({ offset }) => offset < ORDERS.length)) await consumer.poll();
    expect(consumer.places.map(({ got }) => got)).toEqual(FILTERS.flatMap((filter) => [filter[1], filter[2]]));
  });

  it('an export gives another catalog the same records', async () => {
    const exported = await (await upgradedOn(databases)).done('export');
    const other = await Service.start(databases.createPlace());
    await other.apply(exported);
    await other.expectVersion(1);
  });

  it('a change of only options keeps the version, and another text gets version 2', async () => {
    const service = await upgradedOn(databases);
    const [view, group] = [service.winnow.view('cheap'), service.group('cheap').filter()];
    await view.change(where('discount < 5', { keep: ['*'], hide: ['coupon'] }));
    await service.done('view', 'change', 'cheap', '--validate', 'all', '--byte-rate', '5MiB', '--yes');
    await service.done('view', 'change', 'cheap', '--where', 'discount<5', '--reset-options', '--yes');
    await group.configure(where('discount < 5', { validate: 'candidates' }));
    await group.configure(where('discount < 5', { schema_refs: [1] }), { replace: true });
    await group.release();
    await group.configure(where('discount < 5'));
    await service.expectVersion(1);

    await service.done('view', 'change', 'cheap', '--where', 'discount < 6', '--yes', '--widen');
    await service.done(
      'group',
      'configure',
      'kafka',
      'orders',
      'cheap',
      '--replace',
      '--where',
      'discount < 6',
      '--yes',
    );
    expect(await service.offsetsOfView('cheap')).toEqual([0, 1, 3]);
    expect(await service.offsetsOfGroup('cheap')).toEqual([0, 1, 3]);
  });

  it('apply moves filters, and moves them back', async () => {
    const service = await upgradedOn(databases);
    expect(await service.apply(fileOf('cel_version = 2'), '--widen')).toContain('  - cel_version = 1');
    await service.expectVersion(2);
    for (const line of ['cel_version = 2', '']) expect(await service.apply(fileOf(line))).toBe('No changes.\n');
    await service.apply(fileOf('cel_version = 1'), '--widen');
    await service.expectVersion(1);
  });

  it.each([[[]], [['--keep', '*', '--hide', 'coupon']]])(
    'a strict view with %j moves only with --widen, and undo moves it back and forth',
    async (flags) => {
      const service = await upgradedOn(databases, { WINNOW_VIEWS_STRICT: 'true' });
      await service.done('view', 'change', 'cheap', '--where', 'discount < 5', ...flags, '--yes');
      const steps = [
        [
          ['change', 'cheap', '--cel-version', '2'],
          [0, 1, 3],
        ],
        [['undo', 'cheap'], [0]],
        [
          ['undo', 'cheap', '--to', String(flags.length > 0 ? 3 : 2)],
          [0, 1, 3],
        ],
      ] as const;
      for (const [words, offsets] of steps) {
        const refused = await service.run('view', ...words, '--yes');
        expect(refused).toMatchObject({ code: 2, error: expect.stringContaining('With cel_version') });
        await service.done('view', ...words, '--widen', '--yes');
        expect(await service.offsetsOfView('cheap')).toEqual(offsets);
      }
    },
  );

  it('a strict view is narrowed without widen only if it keeps its version', async () => {
    const view = (await upgradedOn(databases, { WINNOW_VIEWS_STRICT: 'true' })).winnow.view('cheap');
    const narrower = 'discount < 5 && org == "a"';
    await expect(view.change(where(narrower))).rejects.toThrow('To keep that version, give cel_version 1.');
    expect(await view.change(where(narrower, { cel_version: 1 }))).toMatchObject({ binding: { revision: 2 } });
  });

  it("a new tenant gets its table's version, and the plan says so", async () => {
    const table = (tenants: string, filter = 'discount < 5') =>
      `[views."of-{tenant}"]\ntopic = "orders"\nprivate = true\nfilter = '${filter}'\ntenant_field = "org"\ntenants = [${tenants}]`;
    const before = await Service.start(databases.createPlace());
    await before.apply(table('"b"'));
    const service = await before.upgraded();
    expect(await service.apply(table('"a", "b"'))).toMatch(
      /^create \[views.of-a\][^]*\+ cel_version = 1\n[^]*1 change made/,
    );
    expect(await service.offsetsOfView('of-a')).toEqual([0]);
    expect(await service.apply(table('"a", "b"'))).toBe('No changes.\n');
    expect(await service.apply(table('"a", "b", "c"', 'discount < 4'), '--widen')).toContain('- cel_version = 1');
    for (const view of ['of-a', 'of-b', 'of-c']) expect(await service.versionOf(view)).toBe(2);
  });

  it('the local guard accepts the pages of an old filter, unless it is told version 2', async () => {
    const service = await upgradedOn(databases);
    const read = async (filter?: ReturnType<typeof where>) =>
      service.guardedOffsets('coupon', await openLocalGuard({ schemas: GUARD_SCHEMAS, ...(filter && { filter }) }));
    for (const filter of [undefined, where('has(coupon)')]) expect(await read(filter)).toEqual([0, 1, 2, 3]);
    await expect(read(where('has(coupon)', TO_2))).rejects.toThrow('record 1 was delivered');
  });

  it('every reply has the version beside the digest, and none has it in beside', async () => {
    const service = await upgradedOn(databases);
    const [view, group] = [service.winnow.view('cheap'), service.group('cheap').filter()];
    const { revision } = await group.get();
    const revisions = [
      revision,
      (await view.status()).revision,
      (await view.history()).changes.at(-1)!.definition,
      (await service.winnow.filters.revisions(revision.filter_id))[0],
      await group.revise(1, where('discount < 5', { fault_policy: 'drop' })),
    ];
    for (const one of revisions) {
      expect(one).toMatchObject({ cel_version: 1 });
      expect(one!.beside).not.toHaveProperty('cel_version');
    }
  });

  it('commands show, preview and compare an old filter with its version', async () => {
    const service = await upgradedOn(databases);
    const { filter_id } = (await service.winnow.view('cheap').status()).revision!;
    expect(await service.done('view', 'show', 'cheap')).toContain('cel_version=1');
    expect(await service.done('filter', 'show', String(filter_id), '--revision', '1')).toMatch(/^cel_version +1$/m);
    for (const words of [
      ['view', 'preview'],
      ['group', 'preview', 'kafka', 'orders'],
    ])
      expect(JSON.parse(await service.done(...words, 'cheap', '--json'))).toMatchObject({ matched: 1 });
    const moved = await service.done('view', 'change', 'cheap', '--cel-version', '2', '--widen');
    expect(moved).toMatch(/with cel_version=1\n.*0 of the 1 matches in 4 recent records, and adds 2/);
  });

  it('a text with optionals keeps version 1, whether it is sent short, expanded or edited', async () => {
    const text = '!stock.?b.hasValue() && discount < 5';
    const service = await Service.start(databases.createPlace());
    const [view, group] = [service.winnow.view('cheap'), service.group('cheap')];
    await view.create('orders', where(text, { cel_version: 1 }), { private: true });
    await group.create({ filter: where(text, { cel_version: 1 }) });
    const file = `[views.cheap]\ntopic = "orders"\nprivate = true\nfilter = '${text}'\n[groups.kafka.orders.cheap]\nfilter = '${text}'`;
    expect(await service.apply(file)).toBe('No changes.\n');
    await service.done('view', 'change', 'cheap', '--where', text, '--yes');
    expect(await view.change(where(text))).toMatchObject({ binding: { revision: 1 } });
    expect(await group.filter().configure(where(text))).toMatchObject({ binding: { revision: 1 } });
    const guard = await openLocalGuard({ schemas: GUARD_SCHEMAS, filter: where(text) });
    expect(await service.guardedOffsets('cheap', guard)).toEqual([0]);

    const { canonical } = await service.winnow.filters.validate(where(text));
    for (const sent of [canonical, text.replace('5', '6')]) {
      await view.change(where(sent), WIDEN);
      expect(await service.offsetsOfView('cheap')).toEqual([0]);
    }
    await view.change(where(text, TO_2), WIDEN);
    expect(await service.offsetsOfView('cheap')).toEqual([0, 1, 3]);
    expect(await service.apply(file)).toBe('No changes.\n');
  });

  it('a table of tenants with optionals is unchanged, and a new tenant gets the same text', async () => {
    const table = `[views."of-{tenant}"]\ntopic = "orders"\nprivate = true\ntenant_field = "org"\ntenants = ["a"]
filter = '!stock.?b.hasValue() && discount < 5'`;
    const service = await Service.start(databases.createPlace());
    const saved = where('org == "a" && !stock.?b.hasValue() && discount < 5', { cel_version: 1 });
    await service.winnow.view('of-a').create('orders', saved, { private: true, overrule: ['no_acl'] });
    for (const file of [table, `${table}\ncel_version = 1`]) expect(await service.apply(file)).toBe('No changes.\n');
    expect(await service.offsetsOfView('of-a')).toEqual([0]);
    await service.apply(table.replace('["a"]', '["a", "b"]'), '--overrule', 'no_acl');
    const [a, b] = await Promise.all(['of-a', 'of-b'].map((name) => service.winnow.view(name).status()));
    expect(b!.revision).toMatchObject({ filter_text: a!.revision!.filter_text.replace('"a"', '"b"'), cel_version: 1 });
  });

  it('kafka check names the old filters in one short note, and its commands compare the versions', async () => {
    const before = await upgradedOn(databases);
    await before.winnow.view('all').create('orders', where('true'));
    await before.winnow.view('faults').create('orders', { faults_of: 'cheap' });
    await before.winnow.view('other').create('orders', where('org == "a"'));
    const service = await before.upgraded();
    const notes = (await service.done('kafka', 'check')).split('\n').filter((line) => line.includes('cel_version'));
    expect(notes).toEqual([expect.stringMatching(/^note: .*: view cheap, view coupon, .*, group \S+ and 1 more, /)]);
    expect(notes[0]).not.toMatch(/view (all|faults)/);

    const { findings } = JSON.parse(await service.done('kafka', 'check', '--json')) as CheckReport;
    const { readers } = findings.find(({ code }) => code === 'cel_version_1')!;
    expect(readers).toHaveLength(11);
    for (const { name } of FILTERS) {
      expect(readers).toContainEqual({ kind: 'view', name, topic: 'orders' });
      expect(readers).toContainEqual({ kind: 'group', name, stream: 'kafka', topic: 'orders' });
    }

    const difference = { only_a: { count: 2 }, only_b: { count: 0 }, both: { count: 2 } };
    const preview = await service.run('view', 'preview', 'coupon', '--cel-version', '2', '--json');
    expect(JSON.parse(preview.out)).toMatchObject(difference);
    const input = `${service.env['WINNOW_KAFKA_BROKER']!.replace('?', '/orders?')}`;
    const registry = ['--schema-registry', service.env['WINNOW_SCHEMAS_REGISTRY_URL']!];
    const versions = ['--cel-version', '1', '--with-cel-version', '2'];
    const diff = await winnow(['diff', input, '--where', 'has(coupon)', ...versions, ...registry, '--json']);
    expect([diff.code, JSON.parse(diff.out)]).toMatchObject([1, difference]);
  });
});
