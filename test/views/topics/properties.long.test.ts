/** Each property of a view against each operation that must keep or restore it. It runs against a mock cluster. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { backupCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import { propertiesOf } from '../../../src/server/catalog/views/definition.js';
import { Winnow } from '../../../src/client/client.js';
import type { View } from '../../../src/client/view.js';
import type { DeliveryOptions } from '../../../src/core/options/view-options.js';
import type { ViewProperties } from '../../../src/api/catalog.js';
import { runHere } from '../../cli/run-here.js';
import { AclBroker } from '../../integration/console/acl-broker.js';
import { ask, framesOfText, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

const NAME = 'acme-orders';
const ACME = 'after.org == "acme"';
const [FILTER, OTHER] = [`${ACME} && after.total > 5`, `${ACME} && after.total > 50`];
const ROWS = [
  { org: 'acme', total: 9, card: '4111', email: 'a@example.com' },
  { org: 'birch', total: 90, card: '5555', email: 'b@example.com' },
  { org: 'acme', total: 99, card: '4242', email: 'c@example.com' },
];

interface Property {
  /** The flags of `view create` that set it. */
  readonly set: readonly string[];
  /** Those of `view change` that change it, if that can be done. */
  readonly change?: readonly string[];
}

/** The compiler asks for a row for each new property. */
const PROPERTIES: Record<keyof ViewProperties | Exclude<keyof DeliveryOptions, 'hash_context'> | 'policies', Property> =
  {
    tenant: { set: ['--tenant-condition', ACME], change: ['--leave-tenant'] },
    private: { set: ['--private'] },
    byte_rate: { set: ['--byte-rate', '1MiB'], change: ['--byte-rate', '5KiB'] },
    keep: {
      set: ['--keep', 'record.key,op,source,before,after'],
      change: ['--keep', 'record.key,op,source,before,after,ts_ms'],
    },
    hide: { set: ['--hide', '*.card'], change: ['--hide', ''] },
    hash: { set: ['--hash', '*.email', '--hash-context', 'acme'], change: ['--hash-context', 'other'] },
    as_table: { set: ['--as-table', 'debezium'], change: ['--as-table', 'none', '--leave-tenant'] },
    policies: { set: ['--fault-policy', 'drop'], change: ['--fault-policy', 'stop'] },
  };

let broker: AclBroker;
let service: TestService;
let file: string;

async function serve(catalogFile = join(newFolder(), 'catalog.db')): Promise<void> {
  await stopServices();
  file = catalogFile;
  service = await serviceWith({
    ...broker.env,
    WINNOW_CATALOG_FILE: file,
    WINNOW_KAFKA_PRIVATE_BASES: 'orders',
    WINNOW_VIEWS_HASH_SECRET: 'only-for-tests-0123456789abcdefghijklmnop',
  });
}

beforeAll(async () => {
  broker = await AclBroker.start();
  broker.acls.push({ user: 'winnow', pattern: 'orders' });
  broker.add('orders', { partitions: 1 });
  const events = ROWS.map((after) => JSON.stringify({ before: null, after, op: 'c', source: {} }));
  broker.log('orders').append(events, { each: { key: '{"id":1}' } });
  await serve();
});
afterEach(async () => {
  broker.commits.clear();
  await view().delete({ deleteTopic: true });
});
afterAll(async () => {
  await stopServices();
  broker.stop();
  removeFolders();
});

const view = (): View => new Winnow({ address: service.address, onWarning() {} }).view(NAME);
const run = (...words: string[]) => runHere([...words, '--address', service.address]);
const fileOf = (text: string): string => writeUnder(newFolder(), 'views.toml', text);
const create = (...flags: string[]) =>
  must('view', 'create', NAME, '--topic', 'orders', '--where', FILTER, '--as-table', 'none', ...flags);

/** Overrules the checks, since these tests are about what a change keeps. */
async function must(...words: string[]): Promise<string> {
  const isChecked = words[0] === 'apply' || ['create', 'change', 'undo'].includes(words[1]!);
  const { code, out, error } = await run(...words, ...(isChecked ? ['--yes', '--widen'] : []));
  expect(code, error).toBe(0);
  return out;
}

/** Returns the view's definition, and the records that it delivers. */
async function state(): Promise<object> {
  const status = await view().status();
  const { filter_text, beside } = status.revision!;
  const place = { broker: 'kafka', source: { stream: 'kafka', topic: NAME } };
  const body = JSON.stringify({ ...place, dialect: 'cel', filter_text: 'true' });
  const frames = framesOfText((await ask(service, { path: '/v1/search', body })).text);
  expect(frames.at(-1)).toMatchObject({ stop: 'end_of_range' });
  const records = frames.filter(({ frame }) => frame === 'record').map(({ payload }) => payload);
  return { filter_text, beside, ...propertiesOf(status), records };
}

/** Each ends with the filter that the view began with. */
const OPERATIONS: Record<string, () => Promise<unknown>> = {
  'a change of filter and its undo': async () => {
    await must('view', 'change', NAME, '--where', OTHER);
    await must('view', 'undo', NAME);
  },
  'export and apply --prune': async () =>
    expect(await must('apply', fileOf(await must('export')), '--prune')).toBe('No changes.\n'),
  'apply --prune, and then the old file': async () => {
    const old = await must('export');
    await must('apply', fileOf('[filters.other]\nfilter = "true"'), '--prune');
    await must('apply', fileOf(old));
  },
  'a deletion and the command that it prints': async () => {
    const [, command] = /as it was: (.*)/.exec(await must('view', 'delete', NAME, '--delete-topic'))!;
    const script = `winnow() { printf '%s\\0' "$@"; }; ${command}`;
    await must(...execFileSync('bash', ['-c', script], { encoding: 'utf8' }).split('\0').slice(0, -1));
  },
  'export and apply on a new catalog': async () => {
    const exported = await must('export');
    await serve();
    await must('apply', fileOf(exported));
    expect(await must('export')).toBe(exported);
  },
  'a backup and its restore': async () => {
    const [backup, restored] = [join(newFolder(), 'backup'), join(newFolder(), 'catalog.db')];
    await backupCatalog({ file, url: '' }, backup);
    await restoreCatalog({ file: restored, url: '' }, backup);
    await serve(restored);
  },
};

const ALL = Object.values(PROPERTIES).flatMap(({ set }) => set);

describe('a view with every property', () => {
  it('keeps all of them through each operation', async () => {
    await create(...ALL);
    const before = await state();
    expect(before).toMatchObject({
      private: true,
      tenant: { name: 'acme' },
      byte_rate: 1 << 20,
      records: { length: 2 },
    });
    for (const [operation, work] of Object.entries(OPERATIONS)) {
      await work();
      expect(await state(), operation).toEqual(before);
    }
  });

  it('gets each one back by undo, and keeps the others', async () => {
    await create(...ALL);
    await must('view', 'change', NAME, '--where', OTHER);
    const before = await state();
    for (const [property, { change }] of Object.entries(PROPERTIES)) {
      if (change === undefined) continue;
      await must('view', 'change', NAME, ...change);
      expect(await state(), property).not.toEqual(before);
      await must('view', 'undo', NAME);
      expect(await state(), property).toEqual(before);
    }
  });

  it("keeps all but its policies through a client's change that repeats the lists, which names those", async () => {
    await create(...ALL);
    const before = await state();
    const { keep, hide, hash, hash_context } = (await view().status()).revision!.beside as Required<DeliveryOptions>;
    const filter = { dialect: 'cel', filter: FILTER, keep, hide, hash, hash_context } as const;
    const resets = async (more = {}) =>
      (await view().change({ ...filter, ...more })).warnings?.filter(({ reason }) => reason === 'option_reset') ?? [];
    expect(await resets()).toMatchObject([{ level: 'note', hint: expect.stringContaining('fault_policy = "drop"') }]);
    expect(await resets({ fault_policy: 'drop' })).toEqual([]);
    expect(await state()).toEqual(before);
  });
});

it('a deletion says that a pause ends with it, and the history then says what became of the view', async () => {
  await create();
  await must('view', 'pause', NAME);
  expect(await must('view', 'delete', NAME)).toContain(`To pause that: winnow view pause ${NAME}`);
  await expect(view().history()).rejects.toThrow('It was deleted, with its history.');
});

it("a client's change names a `validate` that it leaves out", async () => {
  await create('--validate', 'all');
  const { warnings } = await view().change({ dialect: 'cel', filter: OTHER });
  expect(warnings!.find(({ reason }) => reason === 'option_reset')?.hint).toContain('validate = "all"');
});

it('a view that keeps nothing from its readers is made again with its byte rate and policies', async () => {
  await create(...PROPERTIES.byte_rate.set, ...PROPERTIES.policies.set);
  const before = await state();
  await OPERATIONS['a deletion and the command that it prints']!();
  expect(await state()).toEqual(before);
});

describe('the history', () => {
  it('shows a byte rate and a tenant, by the numbers of changes alone', async () => {
    await create('--tenant-condition', ACME);
    await must('view', 'change', NAME, '--byte-rate', '5KiB');
    await must('view', 'change', NAME, '--leave-tenant');
    const text = await must('view', 'history', NAME);
    expect(text).toMatch(/^Change 2.*\n +\+ byte_rate +5120\n[^]*^Change 3.*\n +- tenant_condition +after/m);
    expect(text).not.toContain('revision');
  });
});

describe('what groups have missed', () => {
  beforeEach(() => void broker.commits.set('billing', NAME));

  it('counts from the first change of filter, and is nothing after a byte rate', async () => {
    await create();
    await must('view', 'change', NAME, '--byte-rate', '5KiB');
    expect(await must('view', 'undo', NAME)).toMatch(/^was .*byte_rate=5120$[^]*no group needs a rewind/m);
    expect((await run('view', 'undo', NAME)).error).toContain('already restored');
    await must('view', 'change', NAME, '--where', OTHER);
    expect(await must('view', 'undo', NAME, '--to', '1')).toContain('--group=billing --to-change 4');
  });

  it.each([
    ['debezium', /empty the table/, /view rewind/],
    ['upsert', /view rewind/, /rewind can't/],
  ])('comes back to a table with %s by the way that undo names', async (form, way, other) => {
    await create('--as-table', form);
    await must('view', 'change', NAME, '--where', OTHER);
    const out = await must('view', 'undo', NAME);
    expect([way.test(out), other.test(out)]).toEqual([true, false]);
  });

  it('comes back by the command that apply prints for an earlier filter', async () => {
    await create();
    const right = await must('export');
    expect(await must('apply', fileOf(right.replace('> 5', '> 50')))).not.toContain('rewind');
    expect(await must('apply', fileOf(right), '--dry-run')).not.toContain('rewind');
    const [, command] = /^ +winnow (view rewind .*--to-change 2.*)/m.exec(await must('apply', fileOf(right)))!;
    expect(await runHere(command!.split(' '))).toMatchObject({ code: 0, out: expect.stringContaining('billing') });
  });
});

describe("a tenant's condition", () => {
  const table = (filter: string, more = ''): string =>
    fileOf(`[views.${NAME}]\ntopic = "orders"\nfilter = '${filter}'\n${more}`);
  const LINE = `tenant_condition = '${ACME}'`;

  it.each([
    [`after.total > 5 && ${ACME}`, FILTER],
    ['after.total > 5 && ("acme" == after.org && a)', `${FILTER} && a`],
    ['false', `${ACME} && false`],
  ])('goes first in %s, and apply then finds no difference', async (filter, stored) => {
    await create('--tenant-condition', ACME, '--where', ACME);
    await must('view', 'change', NAME, '--where', filter);
    const status = await view().status();
    expect([status.revision!.filter_text, status.tenant?.name, status.warnings]).toEqual([stored, 'acme', undefined]);
    for (const more of ['', LINE]) expect(await must('apply', table(filter, more))).toMatch(/^No changes/m);
  });

  it.each([
    `after.total > 5 || ${ACME}`,
    `a && (b || ${ACME})`,
    `!(${ACME})`,
    'a && after.org == "birch"',
    'false || a',
  ])('is not found in %s', async (filter) => {
    expect((await run('apply', table(filter, LINE))).error).toContain('must have the form');
    await create('--tenant-condition', ACME);
    expect((await run('view', 'change', NAME, '--where', filter)).error).toContain('belongs to the tenant acme');
  });

  it('is a difference for a view that lacks it, and only --leave-tenant takes it away', async () => {
    await create();
    expect(await must('apply', table(FILTER, LINE))).toContain(`+ ${LINE}`);
    const birch = 'after.org == "birch"';
    expect((await run('apply', table(birch, `tenant_condition = '${birch}'`))).error).toContain('--leave-tenant');
    expect((await run('apply', table(FILTER, 'tenant_condition = "acme"'))).error).toContain('must be FIELD == VALUE');
    expect((await run('view', 'undo', NAME)).error).toContain('add --leave-tenant');
    await must('view', 'undo', NAME, '--leave-tenant');
    expect((await view().status()).tenant).toBeUndefined();
  });
});
