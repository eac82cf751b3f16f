/**
 * Says which test files belong to which suite. Each file has one home, by its path:
 *
 *   release       `*.release.test.ts` and test/bench/
 *   long          `*.long.test.ts`
 *   integration   the rest of test/integration/
 *   quick         every other file
 *
 * A suite also repeats files of other suites, where that tries something new. `REPEATS` lists those.
 * guards.ts lists the files that must stay in the suites that CI runs.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Suite } from './support/fuzz-mode.js';

export const ROOT = resolve(import.meta.dirname, '..');

const GROWS_WITH_TEST_SIZE = /\b(fuzzScale|fuzzSample|testSize)\b/;
const HAS_RELEASE_TESTS = /\breleaseTests?\(/;
const TAKES_NEW_SEED = /\bfuzzSeed\b/;
const RUNS_ON_BOTH_DATABASES = /\btestDatabases\(/;
const RUNS_ON_EACH_KAFKA = /\btestedKafkaVersions\b/;
const READS_VIEWS = /\bscene\.(winnow\.)?view\(|\bFETCH_MODE\b/;

const REPEATS: Partial<Record<Suite, (file: string) => boolean>> = {
  // On PostgreSQL instead of SQLite.
  integration: (file) => homeOf(file) !== 'release' && contains(file, RUNS_ON_BOTH_DATABASES),
  // With all rounds, on the older broker, and with the heavy Kafka clients.
  release: (file) => growsAtRelease(file) || contains(file, HAS_RELEASE_TESTS),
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

/** Returns the files in which real clients read views. The release suite repeats them without `kafka.fetch_once`. */
export function filesThatReadViews(): string[] {
  return ['clients', 'kafka', 'listener']
    .flatMap((folder) => filesIn(`test/integration/${folder}`))
    .filter((file) => file.endsWith('.test.ts') && contains(file, READS_VIEWS));
}

/** Returns the files that the release suite repeats only for their `releaseTest`s. Their other tests are as in CI. */
export function filesRepeatedForReleaseTests(): string[] {
  return filesOf('release').filter(
    (file) =>
      homeOf(file) !== 'release' &&
      !growsAtRelease(file) &&
      ![TAKES_NEW_SEED, RUNS_ON_BOTH_DATABASES].some((pattern) => contains(file, pattern)),
  );
}

export function homeOf(file: string): Suite {
  if (file.endsWith('.release.test.ts') || file.startsWith('test/bench/')) return 'release';
  if (file.endsWith('.long.test.ts')) return 'long';
  return file.startsWith('test/integration/') ? 'integration' : 'quick';
}

/** Returns all that lies in a folder, at any depth. */
export function filesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) => `${folder}/${name}`);
}

export function contains(file: string, pattern: RegExp): boolean {
  return pattern.test(readFileSync(join(ROOT, file), 'utf8'));
}

function growsAtRelease(file: string): boolean {
  return (
    contains(file, GROWS_WITH_TEST_SIZE) ||
    contains(file, RUNS_ON_EACH_KAFKA) ||
    file.startsWith('test/integration/clients/')
  );
}
