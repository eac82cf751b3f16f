/** No test is forgotten: every file runs in a suite, and every suite runs in CI or before a release. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { GUARDS } from './guards.js';
import {
  contains,
  filesIn,
  filesOf,
  filesRepeatedForReleaseTests,
  filesWithoutFetchOnce,
  FULL_AT_RELEASE,
  REST_AT_NIGHT,
  ROOT,
} from './suites.js';

const SCRIPTS = {
  quick: 'test',
  integration: 'test:integration',
  long: 'test:long',
  release: 'test:release',
  nightly: 'test:nightly',
} as const;
const SUITES = Object.keys(SCRIPTS) as (keyof typeof SCRIPTS)[];

const ALL = [...new Set(SUITES.flatMap(filesOf))];

const pathOf = (name: string): string => `test/${name}.test.ts`;
const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');

it('runs every file that is named like a test', () => {
  const named = ['test', 'src', 'workers', 'bench', 'examples']
    .flatMap(filesIn)
    .filter((file) => /\.(test|spec)\.\w+$/.test(file));
  expect(named.length).toBeGreaterThan(500);
  expect(named.filter((file) => !ALL.includes(file))).toEqual([]);
});

it('runs every file that keeps some of its tests for a release before a release', () => {
  const released = filesOf('release');
  const keeping = ALL.filter((file) => contains(file, /\/release-test\.js'/));
  expect(keeping.length).toBeGreaterThan(0);
  expect(keeping.filter((file) => !released.includes(file))).toEqual([]);
});

it('lists only files that exist', () => {
  expect([...FULL_AT_RELEASE, ...REST_AT_NIGHT].map(pathOf).filter((file) => !ALL.includes(file))).toEqual([]);
});

it('keeps the quick guards, the conformance cases and a scan over HTTP in npm test', () => {
  const slowFiles = ALL.filter((file) => file.includes('.slow.'));
  expect(slowFiles.filter((file) => GUARDS.map(pathOf).includes(file) || file.includes('conformance'))).toEqual([]);
  const readsCases = /\b(corpus|blockCases|recordCases)[<(]|\/(hidden|two-valued)-cases\.js'/;
  expect(slowFiles.filter((file) => contains(file, readsCases))).toEqual([]);
  expect(filesOf('quick')).toContain(pathOf('server/http/routes/scan.plain'));
});

it('runs all of a file at a release if it loops over the heavy clients', () => {
  const importsList = /\b(CLIENTS|DECODERS|GROUPLESS|MIRRORS)\b[^;]*\/clients\.js';/;
  const looping = ALL.filter((file) => !file.includes('.release.') && contains(file, importsList));
  expect(looping.length).toBeGreaterThan(0);
  expect(FULL_AT_RELEASE.map(pathOf)).toEqual(expect.arrayContaining(looping));
});

it('repeats the tests of clients and clusters without kafka.fetch_once', () => {
  const names = ['clients/defaults.long', 'clients/traps.long', 'proxy/cluster.long', 'proxy/restart.long'];
  expect(filesWithoutFetchOnce('release')).toEqual(
    expect.arrayContaining(names.map((name) => `test/integration/${name}.test.ts`)),
  );
  expect(filesWithoutFetchOnce('nightly')).toContain(pathOf('integration/proxy/server-names.release'));
});

it.each(SUITES)('has a script that runs all of the %s suite', (suite) => {
  const choice = suite === 'quick' ? '' : `TEST_SUITE=${suite} `;
  const script: string = JSON.parse(read('package.json')).scripts[SCRIPTS[suite]];
  expect(script.split(' && ').at(-1)).toBe(`${choice}vitest run --config test/vitest.config.ts`);
});

it('repeats only the release tests of a file, unless its other tests differ at a release', () => {
  const files = filesRepeatedForReleaseTests();
  expect(files).toContain('test/core/value-tape.slow.test.ts');
  expect(files).not.toContain('test/integration/proxy/cluster.long.test.ts');
  expect(files.filter((file) => !contains(file, /\breleaseTests?\(/))).toEqual([]);
});
