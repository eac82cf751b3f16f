/**
 * The code cache. The tests plant code that answers "planted" for a source that says "genuine", so they see whether a
 * file was used.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { cachedDataVersionTag } from 'node:v8';
import { Script } from 'node:vm';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { CodeCache } from '../../../src/server/pool/code-cache.js';
import {
  CODE_FILE_BYTES_MAX,
  CODE_FILES_MAX,
  codeFolderOf,
  writeCodeFile,
} from '../../../src/server/pool/code-file.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

afterAll(removeFolders);
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

const [GENUINE, PLANTED] = ['"genuine"', '"planted"'];

function plant({ source = GENUINE, version = process.version, format = 'unflushed' } = {}) {
  const root = newFolder();
  const [folder, script] = [join(root, 'code'), join(root, 'script.cjs')];
  fs.writeFileSync(script, GENUINE);
  const start = (name = script): unknown => {
    const cache = new CodeCache(folder, root);
    const result = cache.compile(name, Buffer.from(GENUINE)).runInThisContext();
    cache.save('exit');
    return result;
  };
  // V8 remembers a script by its name, so another one makes the file.
  start('another.cjs');
  const file = join(folder, fs.readdirSync(folder)[0]!);
  const code = new Script(PLANTED).createCachedData();
  const node = [process.execPath, version, process.arch, cachedDataVersionTag()].join('\0');
  const digest = createHash('sha256').update(format).update(node).update(source).update(code).digest('hex');
  fs.writeFileSync(file, `${JSON.stringify([[script, digest, code.length]])}\n`);
  fs.appendFileSync(file, code);
  return { folder, file, start };
}

function turnIntoLink(path: string): void {
  fs.renameSync(path, `${path}-real`);
  fs.symlinkSync(`${path}-real`, path);
}

/** Only root could really give a file away. */
function reportOtherOwner(call: 'fstatSync' | 'lstatSync'): void {
  const real = fs[call] as (target: unknown) => fs.Stats;
  vi.spyOn(fs, call).mockImplementation((target: unknown) =>
    Object.assign(real(target), { uid: process.geteuid!() + 1 }),
  );
  syncBuiltinESMExports();
}

it("runs the code in the user's own file, and leaves the file alone", () => {
  const { file, start } = plant();
  const { ino } = fs.statSync(file);
  expect(start()).toBe('planted');
  expect(fs.statSync(file).ino).toBe(ino);
});

it("completes the code of an early save once, at a later command's exit", () => {
  const root = newFolder();
  const [folder, script] = [join(root, 'code'), join(root, 'script.cjs')];
  fs.writeFileSync(script, '');
  // V8 remembers a script that this process has compiled, so each start is a process.
  const program = `
    import { CodeCache } from ${JSON.stringify(pathToFileURL('dist/src/server/pool/code-cache.js'))};
    const [folder, script, when, called] = process.argv.slice(1);
    const cache = new CodeCache(folder, 'installation');
    const functions = cache.compile(script, Buffer.from('[() => [1], () => [2]]')).runInThisContext();
    functions[called]?.();
    cache.save(when);`;
  function sizeAfter(when, called = '') {
    execFileSync(process.execPath, ['--input-type=module', '-e', program, folder, script, when, called]);
    return fs.statSync(join(folder, fs.readdirSync(folder)[0]!)).size;
  }
  const early = sizeAfter('early');
  expect(sizeAfter('early', '0')).toBe(early);
  const complete = sizeAfter('exit', '0');
  expect(complete).toBeGreaterThan(early + 20);
  expect(sizeAfter('exit', '1')).toBe(complete);
});

const SPOILED: Record<string, (cache: ReturnType<typeof plant>) => unknown> = {
  'is missing': ({ folder }) => fs.rmSync(folder, { recursive: true }),
  'is empty': ({ file }) => fs.truncateSync(file),
  'is cut short': ({ file }) => fs.truncateSync(file, fs.statSync(file).size - 9),
  'has a changed byte': ({ file }) =>
    fs.writeFileSync(file, fs.readFileSync(file, 'latin1').replace('planted', 'plantex'), 'latin1'),
  'has a list of another shape': ({ file }) => fs.writeFileSync(file, '[[null,1,-5],7]\n'),
  'is too large': ({ file }) => fs.truncateSync(file, CODE_FILE_BYTES_MAX + 1),
  'is still being written': ({ file }) => fs.renameSync(file, `${file}.1`),
  'is a symbolic link': ({ file }) => turnIntoLink(file),
  'is a hard link': ({ file }) => fs.linkSync(file, `${file}-too`),
  'is a named pipe': ({ file }) => {
    fs.rmSync(file);
    execFileSync('mkfifo', ['-m', '600', file]);
  },
  'others may write': ({ file }) => fs.chmodSync(file, 0o620),
  "is someone else's": () => reportOtherOwner('fstatSync'),
  'is in a linked folder': ({ folder }) => turnIntoLink(folder),
  'is in a folder that others may write': ({ folder }) => fs.chmodSync(folder, 0o703),
  "is in someone else's folder": () => reportOtherOwner('lstatSync'),
};

it.each(Object.entries(SPOILED))('ignores a file that %s', (_, spoil) => {
  const cache = plant();
  spoil(cache);
  expect(cache.start()).toBe('genuine');
});

it.each([
  ['build', { source: PLANTED }],
  ['format, which may lack flushed functions', { format: '' }],
  ['Node', { version: 'v1.0.0' }],
])('replaces the code of another %s', (_, origin) => {
  const { file, start } = plant(origin);
  expect(start()).toBe('genuine');
  expect(fs.readFileSync(file, 'latin1')).toContain('genuine');
});

it('never writes through a link', () => {
  const { file, start } = plant();
  turnIntoLink(file);
  start();
  expect(fs.readFileSync(`${file}-real`, 'latin1')).toContain('planted');
});

it('makes no code for a read-only folder', () => {
  const { file } = plant();
  // A mode wouldn't stop root.
  vi.spyOn(fs, 'openSync').mockImplementation(() => {
    throw new Error('EROFS');
  });
  syncBuiltinESMExports();
  const content = vi.fn<() => Buffer>();
  expect(writeCodeFile(file, content)).toBe(false);
  expect(content).not.toHaveBeenCalled();
});

it('bounds the number and size of its files, and removes no others', () => {
  const { folder } = plant();
  fs.writeFileSync(join(folder, 'notes'), '');
  for (let name = 0; name < 10; name++) writeCodeFile(join(folder, `${name}.code`), () => Buffer.alloc(1));
  expect(writeCodeFile(join(folder, 'a.code'), () => Buffer.alloc(CODE_FILE_BYTES_MAX + 1))).toBe(false);
  expect(fs.readdirSync(folder)).toHaveLength(CODE_FILES_MAX + 1);
  expect(fs.readdirSync(folder)).toEqual(expect.arrayContaining(['9.code', 'notes']));
});

it.each([
  [{ HOME: '/h' }, '/h/.cache/winnow/code'],
  [{ HOME: '/h', XDG_CACHE_HOME: '/x' }, '/x/winnow/code'],
  [{ XDG_CACHE_HOME: '/x', NODE_COMPILE_CACHE: '/n' }, '/n/winnow/code'],
  [{ HOME: '/h', NODE_DISABLE_COMPILE_CACHE: '1' }, undefined],
  [{ XDG_CACHE_HOME: 'here' }, undefined],
  [{ HOME: '/h', XDG_CACHE_HOME: 'here' }, '/h/.cache/winnow/code'],
  [{}, undefined],
])('with %j, its folder is %s', (variables, folder) => {
  expect(codeFolderOf(variables)).toBe(folder);
});
