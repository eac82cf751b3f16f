/** How the built command starts: what it loads, its threads and its code cache. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, it } from 'vitest';
import { usableProcessors } from '../../src/server/pool/processors.js';
import { MAIN } from '../support/command.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';

afterAll(removeFolders);

const cwd = newFolder();
writeFileSync(join(cwd, 'few.ndjson'), '{"a":1}\n{"a":2}\n');
writeFileSync(
  join(cwd, 'watch.cjs'),
  `let workers = 0, compilers, localeCalls = 0;
  Number.prototype.toLocaleString = function () { localeCalls++; return String(this); };
  process.on('worker', () => workers++);
  const write = process.stdout.write.bind(process.stdout);
  process.stdout.write = (...given) => {
    const kinds = [() => {}, async () => {}, function* () {}, async function* () {}];
    compilers ??= [eval, Function, ...kinds.map((kind) => kind.constructor)].filter((compile) => {
      try { return compile('1'); } catch { return false; }
    }).length;
    return write(...given);
  };
  if (require('node:worker_threads').isMainThread) process.on('exit', () => {
    console.error(JSON.stringify({ workers, compilers, localeCalls, loaded: [Object.keys(require.cache), process.moduleLoadList].join() }));
  });`,
);

const GREP = ['grep', 'a == 2', 'few.ndjson'];
const FOUND = { out: '{"a":2}\n' };
const UNCACHED = { NODE_DISABLE_COMPILE_CACHE: '1' };

async function watch(words: readonly string[], env: NodeJS.ProcessEnv) {
  const { stdout, stderr } = await promisify(execFile)(process.execPath, ['-r', './watch.cjs', MAIN, ...words], {
    cwd,
    env,
    maxBuffer: Infinity,
  });
  return { out: stdout, ...JSON.parse(stderr) };
}

it('searches a few lines on its own thread, which makes no code out of strings', async () => {
  const run = await watch(GREP, UNCACHED);
  expect(run).toMatchObject({ ...FOUND, workers: 0, compilers: 0 });
  expect(run.loaded).toMatch(/dialects\.cjs.*task-runner/);
  expect(run.loaded).not.toMatch(/piscina|NativeModule tls|(brokers|fetch-filter|rewriter|saved-members)\.cjs/);
});

it("loads no locale data, no schemas of the API and no code of topics or views for a file's lines", async () => {
  // With so many lines, hints are made from a sample, whose size they name.
  writeFileSync(join(cwd, 'some.ndjson'), `${'{"a":1}\n'.repeat(2000)}{"a":2}\n`);
  const run = await watch(['grep', 'a == 2', 'some.ndjson'], UNCACHED);
  expect(run).toMatchObject({ ...FOUND, localeCalls: 0 });
  expect(run.loaded).not.toMatch(/scan-request\.cjs|\/(search|schema-registry|trial|compare-sample)\.cjs/);
});

it.each(['--version', '--help'])('loads no engine for %s', async (flag) => {
  expect((await watch([flag], UNCACHED)).loaded).not.toMatch(/dialects\.cjs|task-runner|piscina/);
});

it.each([[GREP], [['--help']], [['mcp', '--help']]])("loads none of the assistant's tools for %j", async (words) => {
  expect((await watch(words, UNCACHED)).loaded).not.toMatch(/modelcontextprotocol|\/zod\/|(mcp-run|tool-server)\.cjs/);
});

it('starts no worker for a higher payload limit', async () => {
  expect(await watch(GREP, { WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '32 MiB' })).toMatchObject({ ...FOUND, workers: 0 });
});

it('prints each match once and in order while a worker joins', async () => {
  const lines = Array.from({ length: 700_000 }, (_, a) => `{"a":${a},"b":"${'x'.repeat(180)}"}\n`);
  writeFileSync(join(cwd, 'many.ndjson'), lines.join(''));
  const run = await watch(['grep', 'string(a).endsWith("00")', 'many.ndjson'], { XDG_CACHE_HOME: newFolder() });
  expect(run.out).toBe(lines.filter((_, a) => a > 0 && a % 100 === 0).join(''));
  expect(run.workers > 0).toBe(usableProcessors() > 1);
});

it('prints each line of a compressed file unchanged while workers and the output share its buffers', async () => {
  const text = Array.from({ length: 200_000 }, (_, a) => `{"a":${a},"b":"${'x'.repeat(180)}"}\n`).join('');
  writeFileSync(join(cwd, 'many.gz'), gzipSync(text, { level: 1 }));
  for (const env of [{}, { WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '8 MiB' }])
    expect((await watch(['grep', 'a >= 0', 'many.gz'], env)).out === text).toBe(true);
});

it('saves no cache that lacks the bytecode which V8 has flushed during a command', async () => {
  // V8 flushes bytecode after some full collections, and large buffers cause those. A forced `gc()` doesn't count.
  writeFileSync(
    join(cwd, 'collect.cjs'),
    `if (process.env.COLLECTS) process.on('exit', () => {
      for (let kept = [], n = 0; n < 200; n++) kept[n % 4] = new ArrayBuffer(2 ** 26);
    });`,
  );
  async function cacheBytesAfter(...runs: readonly NodeJS.ProcessEnv[]): Promise<number> {
    const XDG_CACHE_HOME = newFolder();
    for (const env of runs)
      await promisify(execFile)(process.execPath, ['-r', './collect.cjs', MAIN, ...GREP], {
        cwd,
        env: { ...env, XDG_CACHE_HOME },
      });
    const folder = join(XDG_CACHE_HOME, 'winnow/code');
    return statSync(join(folder, readdirSync(folder)[0]!)).size;
  }
  const usual = await cacheBytesAfter({});
  expect(await cacheBytesAfter({ COLLECTS: '1' }, {})).toBeGreaterThan(0.8 * usual);
});

it('has one whole cache after parallel starts, and mends it after damage', async () => {
  const env = { XDG_CACHE_HOME: newFolder() };
  const folder = join(env.XDG_CACHE_HOME, 'winnow/code');
  expect(await Promise.all([1, 2, 3].map(() => watch(GREP, env)))).toMatchObject([FOUND, FOUND, FOUND]);
  expect(readdirSync(folder)).toHaveLength(1);
  const file = join(folder, readdirSync(folder)[0]!);
  const { ino } = statSync(file);
  expect(await watch(GREP, env)).toMatchObject(FOUND);
  expect(statSync(file).ino).toBe(ino);
  const damaged = readFileSync(file).map((byte, at) => (at > 100_000 && at % 997 === 0 ? ~byte : byte));
  writeFileSync(file, damaged);
  expect(await watch(GREP, env)).toMatchObject(FOUND);
  // A start may replace the file twice, and the file system may then give it its old inode again.
  expect(readFileSync(file).equals(damaged)).toBe(false);
});
