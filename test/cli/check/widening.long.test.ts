/** What the commands and the client do about a change that lets a view show more, against a mock cluster with ACLs. */
import { execFileSync } from 'node:child_process';
import { Readable } from 'node:stream';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { cel, type ServiceError, type View, Winnow } from '../../../src/client/client.js';
import { AclBroker } from '../../integration/console/acl-broker.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import type { Ended } from '../../support/command.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { runHere } from '../run-here.js';

const EU = cel`region == "eu"`;
const LISTS = { keep: ['*'], hide: ['card'], hash: ['email'] };
const [FILTER_LINE, HIDE_LINE, HASH_LINE] = [`filter = '${EU.filter}'`, 'hide = ["card"]', 'hash = ["email"]'];

const files = newFolder();
let broker: AclBroker;
let catalog: Catalog;
let removeCatalog: () => Promise<void>;
/** Two replicas of one catalog. Only `strict` has `views.strict`. */
let lenient: TestService;
let strict: TestService;
let [name, tests] = ['', 0];

beforeAll(async () => {
  broker = await AclBroker.start();
  broker.add('orders', { partitions: 1 });
  broker.acls.push({ user: 'winnow', pattern: 'orders' });
  broker.log('orders').append(['eu', 'us'].map((region) => JSON.stringify({ region, card: 'c-1', email: 'e-1' })));
  ({ catalog, remove: removeCatalog } = await newCatalog());
  const env = { ...broker.env, WINNOW_KAFKA_PRIVATE_BASES: 'orders', WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32) };
  lenient = await serviceWith(env, { catalog });
  strict = await serviceWith({ ...env, WINNOW_VIEWS_STRICT: 'true' }, { catalog });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
  removeFolders();
});
beforeEach(async () => {
  name = `team${(tests += 1)}`;
  for (const pattern of [name, `${name}-new`]) broker.acls.push({ user: 'analyst', pattern });
  await viewAt(lenient).create('orders', { ...EU, ...LISTS }, { private: true });
});
afterEach(async () => {
  vi.restoreAllMocks();
  const winnow = new Winnow({ address: lenient.address });
  for await (const left of winnow.views()) await winnow.view(left.name).delete({ deleteTopic: true });
});

const viewAt = ({ address }: TestService): View => new Winnow({ address }).view(name);
const savedOptions = async (): Promise<object> => (await viewAt(lenient).status()).revision!.beside;
const entry = (...lines: string[]): string[] => {
  const keep = lines.some((line) => line.startsWith('keep')) ? [] : ['keep = ["*"]'];
  return [`[views.${name}]`, 'topic = "orders"', 'private = true', ...keep, ...lines];
};
const applying = (lines: readonly string[]): string => `apply ${writeUnder(files, 'views.toml', lines.join('\n'))}`;

/** The words of `line` are split at spaces. */
function run(line: string, { address } = lenient): Promise<Ended> {
  return runHere([...line.split(' '), '--address', address]);
}

async function expectRefused(line: string, words: RegExp, service = lenient): Promise<string> {
  const position = await catalog.position();
  const { code, error } = await run(line, service);
  expect([code, error]).toEqual([2, expect.stringMatching(words)]);
  expect(await catalog.position()).toBe(position);
  return error;
}

/** From now on, a terminal answers "no" to a question. Returns what it is asked. */
function terminal(): string[] {
  const asked: string[] = [];
  const stdin = Object.assign(Readable.from(['n\n']), { isTTY: true });
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin as never);
  vi.spyOn(process, 'stderr', 'get').mockReturnValue({
    isTTY: true,
    write: (text: string) => asked.push(text),
  } as never);
  return asked;
}

describe('apply', () => {
  it.each([
    ['filter', [HIDE_LINE, HASH_LINE]],
    ['list', [FILTER_LINE, HASH_LINE]],
  ])('takes a lost %s for a mistake, also after the view was pruned', async (_, lines) => {
    const line = applying(entry(...lines));
    await expectRefused(`${line} --yes`, /shows_more[^]*get more, add --widen/);
    await viewAt(lenient).delete();
    await expectRefused(`${line} --yes`, /shows_more[^]*get more, add --widen/);
    expect(await run(`${line} --widen`)).toMatchObject({ code: 0, error: expect.stringContaining('shows_more') });
  });

  it("doesn't ask a terminal about a lost filter, since only --widen allows that", async () => {
    const asked = terminal();
    await expectRefused(applying(entry(HIDE_LINE, HASH_LINE)), /shows_more/);
    expect(asked).toEqual([]);
  });

  it('lets --strict pass a change with --widen, and says in the difference what readers gain', async () => {
    const line = `${applying(entry(FILTER_LINE, 'hide = []', HASH_LINE))} --strict --widen --dry-run`;
    const { code, out, error } = await run(line);
    const [, gain] = /shows_more\. (.*card.*)/.exec(error)!;
    expect([code, out]).toEqual([0, expect.stringContaining(gain!)]);
    expect(JSON.parse((await run(`${line} --json`)).out).note).toContain(gain);
  });

  it('makes no step if the service would refuse a later one, and --widen holds for one run', async () => {
    const withSaved = (...lines: string[]): string => applying([`[filters.${name}]`, FILTER_LINE, ...entry(...lines)]);
    const line = withSaved('filter = "true"', HIDE_LINE, HASH_LINE);
    await expectRefused(line, /Nothing was changed.*add --widen/, strict);
    expect(await run(`${line} --widen`, strict)).toMatchObject({
      code: 0,
      error: expect.stringContaining('shows_more'),
    });
    expect((await run('export')).out).not.toContain('widen');
    await expectRefused(withSaved('filter = "true"', 'hide = []', HASH_LINE), /add --widen/, strict);
    await run(`filter drop ${name}`);
  });

  it('compares a renamed view with the one that it prunes', async () => {
    const line = applying([`[views.${name}-new]`, ...entry(HASH_LINE).slice(1)]);
    await expectRefused(`${line} --prune --strict`, /lacks its filter and hide[^]*get more, add --widen/);
    expect(await run(`${line} --prune --strict --widen`)).toMatchObject({ code: 0 });
  });

  it('refuses an entry that has lost its privacy, also with --widen', async () => {
    const lines = entry(FILTER_LINE, HIDE_LINE, HASH_LINE).filter((line) => line !== 'private = true');
    await expectRefused(`${applying(lines)} --widen`, /Put that line back/);
  });

  it('refuses widen anywhere in the file', async () => {
    for (const lines of [entry(FILTER_LINE, 'widen = true'), ['widen = true'], ['[views]', 'widen = true']])
      await expectRefused(applying(lines), /give --widen to the one run/);
  });

  it('lets the check see an empty keep beside a hash', async () => {
    await expectRefused(
      `${applying(entry(FILTER_LINE, 'keep = []', 'hide = ["card", "region"]', HASH_LINE))} --strict`,
      /keep_missing/,
    );
  });
});

describe('view create', () => {
  it('lets the check see that a view is made again without its filter', async () => {
    await viewAt(lenient).delete();
    const line = `view create ${name} --topic orders --private --keep * --hide card --hash email --strict`;
    await expectRefused(line, /shows_more[^]*get more, add --widen/);
    expect(await run(`${line} --widen`)).toMatchObject({ code: 0 });
  });

  it('lets the check see an empty keep beside a hash, which --widen does not waive', async () => {
    const line = `view create ${name}-new --topic orders --private --keep= --hash email --strict --widen`;
    await expectRefused(line, /nothing_hidden/);
  });
});

describe('with views.strict', () => {
  it("view change doesn't ask in vain, and gives advice that works", async () => {
    const asked = terminal();
    const line = `view change ${name} --where true`;
    for (const flags of ['', ' --yes', ' --strict'])
      expect(await expectRefused(line + flags, /Nothing was changed.*add --widen/, strict)).not.toContain('leave out');
    const error = await expectRefused(`${line} --hide card,crad --widen`, /path_not_found.*views\.strict/, strict);
    expect(error).not.toContain('add --widen');
    expect(await run(`${line} --widen --strict`, strict)).toMatchObject({ code: 0 });
    expect(asked).toEqual([]);
  });

  it("the client's error has the findings, and widen is sent only if it is true", async () => {
    const sent = vi.spyOn(globalThis, 'fetch');
    const [winnow, wider] = [new Winnow({ address: strict.address }), { ...cel`true`, ...LISTS }];
    await winnow.filters.check({ view: name, widen: false }, wider);
    const refusal = (await winnow
      .view(name)
      .change(wider, { widen: false })
      .catch((thrown: unknown) => thrown)) as ServiceError;
    expect(refusal.findings).toContainEqual(expect.objectContaining({ level: 'mistake', reason: 'shows_more' }));
    expect(sent.mock.calls.map(([, init]) => (init!.body as string).includes('widen'))).toEqual([false, false]);
    expect((await winnow.view(name).change(wider, { widen: true })).warnings).toMatchObject([{ reason: 'shows_more' }]);
  });
});

describe('view delete', () => {
  /** Runs the printed command in a shell, where `winnow` only passes on its words, with its input as a file. */
  async function follow(advice: string): Promise<Ended> {
    const [, command] = /as it was: (.*)/.exec(advice)!;
    const input = writeUnder(files, 'input', '');
    const script = `winnow() { cat > ${input}; printf '%s\\0' "$@"; }; ${command}`;
    const words = execFileSync('bash', ['-c', script], { input: '', encoding: 'utf8' }).split('\0').slice(0, -1);
    return runHere([
      'view',
      'create',
      '--address',
      strict.address,
      ...words.slice(2).map((word) => (word === '-' ? input : word)),
    ]);
  }

  it.each([
    { ...cel`region != ${"it's"}`, fault_policy: 'drop', keep: ['region'], hash: ['email'], hash_context: 'team a' },
    { dialect: 'net', filter: '{"path":"region","value":"eu"}', net_compat: true, keep: ['*'], hide: ['card'] },
    EU,
  ] as const)('prints a command that makes the view again as it was: %j', async (filter) => {
    await viewAt(lenient).delete({ deleteTopic: true });
    await viewAt(lenient).create('orders', filter, { private: true, widen: true });
    const { filter_text, beside, dialect } = (await viewAt(lenient).status()).revision!;
    const again = await follow((await run(`view delete ${name}`)).out);
    expect(again.code, again.error).toBe(0);
    const status = await viewAt(lenient).status();
    expect(status).toMatchObject({ private: true, revision: { filter_text, dialect } });
    expect(status.revision!.beside).toEqual(beside);
  });
});

describe('a hash context', () => {
  beforeEach(async () => {
    expect(await run(`view change ${name} --hash-context billing --widen`)).toMatchObject({ code: 0 });
  });

  it('stays through view change, until it is given or the last hash goes', async () => {
    for (const flags of ['--where false', '--hash email,region', '--reset-options']) {
      expect(await run(`view change ${name} ${flags}`)).toMatchObject({ code: 0 });
      expect(await savedOptions()).toMatchObject({ hash_context: 'billing' });
    }
    expect(await run(`view change ${name} --hash-context= --widen`)).toMatchObject({ code: 0 });
    expect(await savedOptions()).not.toHaveProperty('hash_context');
    await viewAt(lenient).change({ ...EU, ...LISTS, hash_context: 'sales' }, { widen: true });
    expect(await savedOptions()).toMatchObject({ hash_context: 'sales' });
    expect(await run(`view change ${name} --hash= --strict --widen`)).toMatchObject({ code: 0 });
    expect(await savedOptions()).not.toHaveProperty('hash_context');
  });

  it('is shown and exported, and apply drops it only if it is written as empty', async () => {
    expect((await run(`view show ${name}`)).out).toMatch(/hash_context +billing\n/);
    const { out } = await run('export');
    expect(out).toContain('hash_context = "billing"');
    expect((await run(applying([out]))).out).toBe('No changes.\n');
    await expectRefused(applying([out.replace(HASH_LINE, '')]), new RegExp(`views.${name}.*leave the context out`));
    await expectRefused(`${applying([out.replace('hash_context = "billing"', '')])} --strict`, /context/);
    expect(await run(`${applying([out.replace('"billing"', '""')])} --strict --widen`)).toMatchObject({ code: 0 });
    expect(await savedOptions()).not.toHaveProperty('hash_context');
  });
});
