/**
 * The tarball's contents, and that they run. It needs no registry: the tarball is unpacked by hand, beside the required
 * dependencies from this checkout. `install.release.test.ts` uses npm itself.
 */
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { itNamesMissingDriverIn, itWorksIn, MANIFEST, PACK_MS_MAX, Project, ROOT, SCAN, succeeds } from './project.js';

const project = new Project();
const installed = (path: string): string => project.path(join('node_modules/winnow', path));
const read = (path: string): string => readFileSync(installed(path), 'utf8');
let packed: Awaited<ReturnType<Project['pack']>>;

function link(target: string, name: string): void {
  const path = project.path(`node_modules/${name}`);
  mkdirSync(dirname(path), { recursive: true });
  symlinkSync(target, path);
}

beforeAll(async () => {
  packed = await project.pack();
  mkdirSync(installed('.'), { recursive: true });
  await succeeds(project.run('tar', ['-xzf', packed.tarball, '-C', installed('.'), '--strip-components=1']));
  // Only a clone can lack the driver, but the message is the same.
  rmSync(installed('node_modules/pg'), { recursive: true });
  chmodSync(installed(MANIFEST.bin.winnow), 0o755);
  link(installed(MANIFEST.bin.winnow), '.bin/winnow');
  for (const name of Object.keys(MANIFEST.dependencies)) {
    if (!MANIFEST.bundleDependencies.includes(name)) link(join(ROOT, 'node_modules', name), name);
  }
}, PACK_MS_MAX);

itWorksIn(project);
itNamesMissingDriverIn(project);

it('holds nothing of the Rust client but its guide', () => {
  const rust = packed.files.map(({ path }) => path).filter((path) => /(^|\/)(rust|cargo|target)\b|\.rs$/i.test(path));
  expect(rust).toEqual(['docs/guides/rust.md']);
});

it('holds no tests, benchmarks or source maps', () => {
  expect(packed.files.filter(({ path }) => /^dist\/(test|bench)\/|\.(map|tsbuildinfo)$/.test(path))).toEqual([]);
});

it('has a console that a browser loads in at most 250 kB', () => {
  const page = packed.files.filter(({ path }) => path.startsWith('dist/bundle/console/'));
  expect(page).toHaveLength(4);
  expect(page.reduce((sum, { size }) => sum + size, 0)).toBeLessThanOrEqual(250_000);
});

it('holds every page that its pages link to', () => {
  const pages = packed.files.map(({ path }) => path).filter((path) => path.endsWith('.md'));
  const linked = pages.flatMap((page) =>
    [...read(page).matchAll(/\]\(([^):#]+\.md)[)#]/g)].map(([, target]) => join(page, '..', target!)),
  );
  expect(linked.length).toBeGreaterThan(0);
  expect(linked.filter((page) => !existsSync(installed(page)))).toEqual([]);
});

it('holds the licence of each bundled library', () => {
  const notices = read('dist/bundle/NOTICES.txt')
    .split(/^={80}\n/m)
    .slice(1);
  const names = notices.map((notice) => notice.split(' ')[0]!);
  expect(names).toEqual(expect.arrayContaining(['@aws-sdk/core', '@aws-sdk/nested-clients', '@smithy/core']));
  expect(names.filter((name) => !/^@(aws|aws-sdk|smithy)\//.test(name))).toEqual([
    '@codemirror/autocomplete',
    '@codemirror/commands',
    '@codemirror/language',
    '@codemirror/state',
    '@codemirror/view',
    '@lezer/common',
    '@marijn/find-cluster-break',
    '@tanstack/virtual-core',
    'bowser',
    'cbor-x',
    'commander',
    'msgpackr',
    'oauth4webapi',
    'preact',
    'smol-toml',
    'style-mod',
    'typebox',
    'w3c-keyname',
  ]);
  for (const notice of notices) expect(notice).toContain('Copyright');
});

it('has a client that imports nothing but its own files, so it loads in a browser', () => {
  const files = new Set(['./client.js']);
  for (const file of files) {
    expect(file).toMatch(/^\.\//);
    for (const [, from] of read(`dist/bundle/${file}`).matchAll(/^import\b.*?["`](.+)["`];$/gm)) files.add(from!);
  }
});

it("has a client that knows the guard's refusals, although each has its own class for them", async () => {
  const policy = { digest: 'another', mode: 'filtered', group_id: 1, policy_generation: 1 };
  const counts = { examined: 0, matched: 0, rejected: 0, unevaluated_count: 0, dropped: 0, unevaluated: [] };
  const page = { partition_id: 0, generation: '', policy, ...counts, stop: 'end_of_visible' };
  project.write(
    'guarded.js',
    `import { Winnow, WinnowError } from 'winnow/client';
    import { openLocalGuard } from 'winnow/guard';
    const winnow = new Winnow({ address: 'http://127.0.0.1', fetch: async () => Response.json(${JSON.stringify(page)}) });
    const group = winnow.stream('s').topic('t', { store: 'data' }).consumerGroup('g');
    const guard = await openLocalGuard({ filter: { dialect: 'cel', filter: 'a == 1' } });
    const error = await group.reader().partition(0).localGuard(guard).build().tryNextPage().catch((thrown) => thrown);
    console.log(error instanceof WinnowError, error.code, error.message);`,
  );
  const { out } = await succeeds(project.run(process.execPath, ['guarded.js']));
  expect(out).toMatch(/^true conflict The local guard cannot evaluate this group/);
});

it('loads no installed library to scan JSON lines', async () => {
  const { error } = await succeeds(project.winnow(SCAN, { NODE_DEBUG: 'module', NODE_DISABLE_COMPILE_CACHE: '1' }));
  const loaded = [...error.matchAll(/load "[^"]*node_modules\/([^/]+)/g)].map(([, name]) => name);
  expect(new Set(loaded)).toEqual(new Set(['winnow']));
  expect(error).toMatch(/load "[^"]*task-runner\.cjs/);
  expect(error).not.toContain('program-service.cjs');
});

it("keeps compiled code in the user's cache folder, and runs without one", async () => {
  await succeeds(project.winnow(SCAN));
  expect(existsSync(project.path('cache/winnow/code'))).toBe(true);
  await succeeds(project.winnow(SCAN, { XDG_CACHE_HOME: project.path('filter.json') }));
  await succeeds(project.winnow(SCAN, { XDG_CACHE_HOME: undefined, HOME: undefined }));
});

it('has a worker that refuses to start if strings can become code', async () => {
  const { code, error } = await project.run(process.execPath, [installed('dist/bundle/scan-worker.cjs')]);
  expect(error).toMatch(/^Error: .*code generation from strings/im);
  expect(code).toBe(1);
});

it('lets no dependency run an install script, so nothing is compiled or downloaded', () => {
  const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8'));
  const withScript = Object.keys(packages)
    .filter((path) => path !== '' && !path.endsWith('/fsevents') && existsSync(join(ROOT, path)))
    .map((path) => JSON.parse(readFileSync(join(ROOT, path, 'package.json'), 'utf8')))
    .filter(({ scripts }) => scripts?.preinstall ?? scripts?.install ?? scripts?.postinstall);
  expect(MANIFEST.allowScripts).toEqual(Object.fromEntries(withScript.map(({ name }) => [name, false])));
});

it('has a lock file that names no registry', () => {
  expect(readFileSync(join(ROOT, 'package-lock.json'), 'utf8').match(/"resolved".*/g)).toBeNull();
});
