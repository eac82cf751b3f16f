/** When `npm run build` builds, in a small checkout whose two build steps are stand-ins. */
import { execFile, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, it } from 'vitest';

const BUILD = join(import.meta.dirname, '../../src/build/build.js');
const COMPILER = 'node_modules/typescript-7/bin/tsc';
const PLAIN_FILES = ['src/a.ts', 'src/build/main.ts', 'dist/src/a.js', 'dist/bundle/start.cjs', COMPILER];

let folder: string;
const pathOf = (file: string): string => join(folder, file);

/** Every file gets the same time, so that only its content tells a change. */
function write(file: string, text: string): void {
  mkdirSync(dirname(pathOf(file)), { recursive: true });
  writeFileSync(pathOf(file), text);
  utimesSync(pathOf(file), 1, 1);
}

function build(...flags: string[]): string {
  const { status, stdout } = spawnSync(process.execPath, [BUILD, ...flags], { cwd: folder, encoding: 'utf8' });
  return status === 0 ? stdout.trim() || 'skipped' : 'failed';
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'winnow-build-'));
  for (const file of PLAIN_FILES) write(file, '1');
  write('package.json', '{}');
  write('dist/src/build/main.js', "console.log('built', ...process.argv.slice(2));");
  expect(build()).toBe('built');
});
afterEach(() => rmSync(folder, { recursive: true }));

it('does nothing after a change that the build does not read', () => {
  for (const file of ['docs/start.md', 'test/a.test.ts', 'src/python/a.pyc', 'dist/demo/a.log']) write(file, '1');
  expect(build()).toBe('skipped');
});

it.each([
  'src/a.ts',
  'src/console/a.css',
  'test/support/a.ts',
  'package-lock.json',
  'node_modules/.package-lock.json',
  'dist/src/a.js',
  'dist/build.digest',
])('builds once after %s was written', (file) => {
  write(file, '2');
  expect([build(), build()]).toEqual(['built', 'skipped']);
});

it('builds if an output is missing, or has another mode', () => {
  rmSync(pathOf('dist/bundle/start.cjs'));
  expect(build()).toBe('built');
  chmodSync(pathOf('dist/src/a.js'), 0o700);
  expect(build()).toBe('built');
});

it('removes the output of a deleted source', () => {
  rmSync(pathOf('src/a.ts'));
  expect(build()).toBe('built');
  expect(existsSync(pathOf('dist/src/a.js'))).toBe(false);
});

it('builds for other flags', () => {
  expect([build('--debug'), build()]).toEqual(['built --debug', 'built']);
});

it.each(['process.exit(1)', 'process.kill(process.pid)'])('builds again after a step ended with %s', (ending) => {
  write(COMPILER, ending);
  expect(build('--debug')).toBe('failed');
  write(COMPILER, '');
  expect(build()).toBe('built');
});

it('lets only one of several builds at once do the work', async () => {
  write('src/a.ts', '2');
  const start = () => promisify(execFile)(process.execPath, [BUILD], { cwd: folder });
  const ended = await Promise.all([start(), start(), start()]);
  expect(ended.map(({ stdout }) => stdout).join('')).toBe('built\n');
});

it('takes over from a build that was killed', () => {
  write(COMPILER, "process.kill(process.ppid, 'SIGKILL')");
  expect([build('--debug'), existsSync(pathOf('dist/build.lock'))]).toEqual(['failed', true]);
  write(COMPILER, '');
  expect([build(), existsSync(pathOf('dist/build.lock'))]).toEqual(['built', false]);
});

it('builds again if a source was saved during the build', () => {
  write(COMPILER, "require('node:fs').writeFileSync('src/b.ts', '');");
  expect([build('--debug'), build('--debug')]).toEqual(['built --debug', 'built --debug']);
});
