/**
 * Says which test files belong to which suite. Each file has one home, by its path:
 *
 *   nightly       `*.nightly.test.ts` and test/bench/
 *   release       `*.release.test.ts`
 *   long          `*.long.test.ts` and `*.slow.test.ts`
 *   integration   the rest of test/integration/
 *   quick         every other file
 *
 * A `slow` file takes half a second or more, or mocks a module, and is in the long suite only to keep `npm test` short.
 * Unlike a `long` file, it follows all rules of the quick suite, such as the ban on generated code.
 *
 * A suite also repeats files of other suites, where that tries something new. `REPEATS` lists those.
 * guards.ts lists the files that must stay in the suites that CI runs.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { GUARDS } from './guards.js';
import type { Suite } from './support/fuzz-mode.js';

export const ROOT = resolve(import.meta.dirname, '..');

const GROWS_WITH_TEST_SIZE = /\b(fuzzScale|fuzzSample|testSize)\b/;
const HAS_RELEASE_TESTS = /\breleaseTests?\(/;
const TAKES_NEW_SEED = /\bfuzzSeed\b/;
const RUNS_ON_BOTH_DATABASES = /\btestDatabases\(/;
const RUNS_ON_EACH_KAFKA = /\btestedKafkaVersions\b/;
const READS_VIEWS = /\bscene\.(winnow\.)?view\(|\bFETCH_MODE\b/;

/**
 * The files of CI that the release suite repeats at full size, because they then try something else. A file that would
 * only run more rounds is left to the nightly suite.
 */
export const FULL_AT_RELEASE: readonly string[] = [
  // Other clients
  'integration/clients/defaults.long',
  'integration/clients/joined-batches.long',
  'integration/clients/traps.long',
  'integration/proxy/cluster.long',
  'integration/progress/distant-differential.long',
  // Other clusters, protocols, versions of requests and commands
  'integration/docs/commands.long',
  'integration/kafka/dead-leader.long',
  'integration/life/mistakes.long',
  'integration/private-views/logins.long',
  'integration/private-views/requests.long',
  'integration/private-views/slips.long',
  'integration/tools/differential.long',
  // Other kinds of events, and 1,000 tenants
  'views/drift/no-false-alarm.long',
  // Other settings
  'integration/private-views/hidden-fields.long',
  'views/proxy/view-logs/hidden-fields.long',
  'views/proxy/view-logs/large-records.long',
  // Their `releaseTest`s check what the other tests have covered.
  'engine/filter/differential',
  'engine/filter/two-valued-differential',
];

/** These run some of their brokers or logins at a release, and the others at night. */
export const REST_AT_NIGHT: readonly string[] = [
  'integration/proxy/deployment.release',
  'integration/private-views/clients.release',
];

const REPEATS: Partial<Record<Suite, (file: string) => boolean>> = {
  // On PostgreSQL instead of SQLite.
  integration: (file) => runsInCi(file) && contains(file, RUNS_ON_BOTH_DATABASES),
  release: (file) => isFullAtRelease(file) || contains(file, HAS_RELEASE_TESTS),
  // With all rounds, from a new seed.
  nightly: (file) =>
    isFullAtRelease(file)
      ? contains(file, TAKES_NEW_SEED)
      : contains(file, GROWS_WITH_TEST_SIZE) || REST_AT_NIGHT.includes(nameOf(file)),
  // With many more rounds.
  fuzz: (file) =>
    (contains(file, GROWS_WITH_TEST_SIZE) || contains(file, HAS_RELEASE_TESTS)) &&
    !/^test\/(integration|mutants)\//.test(file),
};

/** Returns the files that a suite runs, as paths from the root. */
export function filesOf(suite: Suite): string[] {
  return filesIn('test')
    .filter((file) => file.endsWith('.test.ts'))
    .filter((file) => homeOf(file) === suite || REPEATS[suite]?.(file));
}

/**
 * Returns the files in which real clients read views, and that a suite repeats without `kafka.fetch_once`. The release
 * suite has the guards, and the nightly suite the others.
 */
export function filesWithoutFetchOnce(suite: Suite): string[] {
  return ['clients', 'kafka', 'proxy']
    .flatMap((folder) => filesIn(`test/integration/${folder}`))
    .filter((file) => file.endsWith('.test.ts') && contains(file, READS_VIEWS))
    .filter((file) => !file.endsWith('/per-client.long.test.ts'))
    .filter((file) => suite === (GUARDS.includes(nameOf(file)) ? 'release' : 'nightly'));
}

/** Returns the files that the release suite repeats only for their `releaseTest`s. */
export function filesRepeatedForReleaseTests(): string[] {
  return filesOf('release').filter((file) => runsInCi(file) && !isFullAtRelease(file));
}

export function homeOf(file: string): Suite {
  if (file.endsWith('.nightly.test.ts') || file.startsWith('test/bench/')) return 'nightly';
  if (file.endsWith('.release.test.ts')) return 'release';
  if (/\.(long|slow|slow\.plain)\.test\.ts$/.test(file)) return 'long';
  return file.startsWith('test/integration/') ? 'integration' : 'quick';
}

/** Returns all that lies in a folder, at any depth. */
export function filesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) => `${folder}/${name}`);
}

export function contains(file: string, pattern: RegExp): boolean {
  return pattern.test(readFileSync(join(ROOT, file), 'utf8'));
}

export function runsInCi(file: string): boolean {
  return ['quick', 'integration', 'long'].includes(homeOf(file));
}

function isFullAtRelease(file: string): boolean {
  return FULL_AT_RELEASE.includes(nameOf(file)) || contains(file, RUNS_ON_EACH_KAFKA);
}

function nameOf(file: string): string {
  return file.slice('test/'.length, -'.test.ts'.length);
}
