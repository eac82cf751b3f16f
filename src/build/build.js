/**
 * `npm run build`: strips the types, and then runs `main.ts` with the same flags. It does nothing if the sources, the
 * libraries and the output are all as the last build left them. To force a build, delete `dist`.
 *
 * With `--package`, it leaves out the tests, benchmarks, examples and source maps.
 *
 * This file is JavaScript because it runs before anything is compiled. Paths are relative to the checkout's root.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

/** It is removed first and written last, so a build that failed or was interrupted leaves none. */
const STAMP = 'dist/build.digest';
/** It has the process id of the build that runs. */
const LOCK = 'dist/build.lock';
const LOCK_POLL_MS = 200;
const PRODUCT = ['src', 'workers'];
const TOOLS = ['test', 'bench', 'examples'];
const COMPILED = [...PRODUCT, ...TOOLS].map((folder) => join('dist', folder));
/** npm lists what it has really installed in the last of these. */
const MANIFESTS = ['tsconfig.json', 'package.json', 'package-lock.json', 'node_modules/.package-lock.json'];

const flags = process.argv.slice(2);
await takeLock();
// The inputs are read first, so that a file saved during the build counts as a change next time.
const inputs = digestOf([
  ...MANIFESTS.filter(existsSync),
  ...filesIn(PRODUCT).filter((file) => !/^src[\\/](python|rust)[\\/]/.test(file)),
  ...filesIn(TOOLS).filter((file) => /(?<!\.test)\.[cm]?tsx?$/.test(file)),
]);

if (!isCurrent()) {
  rmSync(STAMP, { force: true });
  removeOrphans();
  run(
    'node_modules/typescript-7/bin/tsc',
    '-p',
    `src/build/tsconfig.${flags.includes('--package') ? 'package' : 'code'}.json`,
  );
  run('dist/src/build/main.js', ...flags);
  writeFileSync(STAMP, stampOf(flags, digestOfOutput()));
}

/** Two builds at once would delete each other's files. */
async function takeLock() {
  mkdirSync('dist', { recursive: true });
  for (let tries = 0; !tryLock(); tries++) {
    if (tries === 0) console.error(`Waiting for another build. If none runs, delete ${LOCK}.`);
    await pause(LOCK_POLL_MS);
  }
  process.on('exit', () => rmSync(LOCK, { force: true }));
}

function tryLock() {
  try {
    // This throws if the process of an interrupted build is gone.
    if (existsSync(LOCK)) process.kill(Number(readFileSync(LOCK, 'utf8')), 0);
    writeFileSync(LOCK, String(process.pid), { flag: 'wx' });
    return true;
  } catch (thrown) {
    if (thrown.code === 'ESRCH') rmSync(LOCK, { force: true });
    else if (!['EEXIST', 'ENOENT', 'EPERM'].includes(thrown.code)) throw thrown;
    return thrown.code === 'ESRCH' && tryLock();
  }
}

function isCurrent() {
  if (!existsSync(STAMP)) return false;
  return stampOf(flags, digestOfOutput()) === readFileSync(STAMP, 'utf8');
}

function stampOf(given, output) {
  return JSON.stringify({ flags: given.toSorted(), inputs, output });
}

function digestOfOutput() {
  return digestOf(filesIn([...COMPILED, 'dist/bundle']));
}

/** A file's time counts too, because the tests ignore a build that is older than a source. */
function digestOf(files) {
  const hash = createHash('sha256');
  for (const file of files.toSorted()) {
    const { mode, mtimeMs, size } = statSync(file);
    hash.update(JSON.stringify([file, mode, mtimeMs, size])).update(readFileSync(file));
  }
  return hash.digest('hex');
}

/** Otherwise an import of a deleted file would work in this checkout, and fail in a fresh one. */
function removeOrphans() {
  for (const file of filesIn(COMPILED)) {
    const source = relative('dist', file).replace(/\.(js|js\.map|d\.ts)$/, '.ts');
    if (source.endsWith('.ts') && !existsSync(source)) rmSync(file);
  }
}

/** A folder may be missing: the image is built without the tests. */
function filesIn(folders) {
  return folders
    .filter(existsSync)
    .flatMap((folder) => readdirSync(folder, { recursive: true }).map((name) => join(folder, name)))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
}

function run(...words) {
  const { status, error } = spawnSync(process.execPath, words, { stdio: 'inherit' });
  if (error !== undefined) throw error;
  if (status !== 0) process.exit(status ?? 1);
}
