/**
 * Runs the suite that `TEST_SUITE` names. suites.ts chooses its files, and they are sorted here into projects by what
 * they need from their process:
 *
 *   no-eval     most files; `eval` and `new Function` are forbidden, as they are in the workers
 *   plain       `*.plain.test.ts` and the browser's tests: a library of theirs generates code, such as the HTTP router
 *   walker      the scan tests once more, with the adapter instead of the kernel; not in CI
 *   long        the files with `.long`, `.release` or `.nightly` in their name; they may generate code too
 *   kafka       the files that share a broker, each in its own process
 *   per-client  the files in which real clients read views, without `kafka.fetch_once`; not in CI
 *   alone-N     the files that run many clients at once, one after the other; only in `release`
 *
 * The files of a project share their processes, because loading our modules takes longer than most tests do. So a test
 * must undo what it changes in the process. A file that can't share one runs in a twin, `-isolated` or `-mocking`.
 */
import { statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { defineConfig, type Plugin, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { EARLY_FAILURES, fileTimes } from './setup/reporters.js';
import {
  contains,
  filesIn,
  filesOf,
  filesRepeatedForReleaseTests,
  filesWithoutFetchOnce,
  ROOT,
  runsInCi,
} from './suites.js';
import { replaceAwsVariables } from './support/aws-variables.js';
import { testSize, testSuite } from './support/fuzz-mode.js';

type Options = NonNullable<TestProjectInlineConfiguration['test']>;

/** A mock needs freshly loaded modules, which Vitest must load itself. */
const MOCKS_MODULES = /\bvi\.mock\(/;
/** Memory figures depend on what the process has run before. Such tests are `releaseTest`s, so `npm test` has none. */
const MEASURES_MEMORY = /\bheapGrowth\b|\bmemoryUsage\b/;
const GENERATES_CODE = /\.plain\.test\.ts$|^test\/integration\/console\//;
const SHARES_BROKER = /\bsharedBroker\(/;
const IS_LONG = /\.(long|release|nightly)\.test\.ts$/;
/** These run for minutes, so a new process costs them little, and what they leave behind can't reach another file. */
const RUNS_FOR_MINUTES = /\.(release|nightly)\.test\.ts$|^test\/integration\/.*\.long\.test\.ts$/;
/** At full size, each of these can take ten minutes or more. */
const RUNS_LONGEST = /\/(bench\.nightly|(commands|defaults|mutants|simulation)\.long)\./;
/** At full size these run dozens or hundreds of consumers, whose sessions time out beside another heavy file. */
const RUNS_MANY_CLIENTS = /\/(clients\/defaults\.long|progress\/(differential|rolling-upgrade)\.release)\./;
const SCAN_TESTS =
  /^test\/engine\/scan\/(pages\/)?(continuation|flush|many-filters|pages\.property|preview|slice)(\.slow)?\.test\.ts$/;

/** A file that measures memory runs whole, because its other tests warm the process up. */
const onlyReleaseTestsOf = (testSuite === 'release' ? filesRepeatedForReleaseTests() : [])
  .filter((file) => !contains(file, MEASURES_MEMORY))
  .map((file) => join(ROOT, file));

const PLAIN: Options = {
  pool: 'forks',
  execArgv: ['--expose-gc'],
  testTimeout: testSuite === 'fuzz' ? 3_600_000 : 120_000,
  hookTimeout: 60_000,
  // A busy machine can stall a process for longer than the default of a second.
  expect: { poll: { timeout: 60_000 } },
  server: { deps: { external: [/\/dist\/(src|workers)\//] } },
  provide: { onlyReleaseTestsOf },
  // Some spies record a service's start in `beforeAll`, and the tests after it read those calls.
  clearMocks: false,
  // `releaseTest` needs this. tidy.test.ts forbids `only` in the tests themselves.
  allowOnly: true,
};
const NO_EVAL: Options = { ...PLAIN, execArgv: ['--expose-gc', '--disallow-code-generation-from-strings'] };
const CHECKS_PROCESS = 'test/setup/process-state.ts';

function isBuilt(file: string): boolean {
  const built = statSync(join(ROOT, 'dist', file.replace(/\.ts$/, '.js')), { throwIfNoEntry: false });
  return built !== undefined && built.mtimeMs >= statSync(join(ROOT, file)).mtimeMs;
}

/** These have builds of their own, so tests load the console from source. */
const NOT_COMPILED = /^(workers\/kernel|src\/console)\//;

const isBuildCurrent = [...filesIn('src'), ...filesIn('workers')]
  .filter((file) => /(?<!\.d)\.ts$/.test(file) && !NOT_COMPILED.test(file))
  .every(isBuilt);

/**
 * Lets Node load the product from `dist`, which saves transforming it again for each project. If a source file is newer
 * than the build, all of the product comes from source, so a test never sees old code.
 */
const BUILT_MODULES: Plugin = {
  name: 'built-modules',
  enforce: 'pre',
  resolveId(id, importer) {
    if (!isBuildCurrent || importer === undefined || !/^\..*\.js$/.test(id)) return undefined;
    const file = relative(ROOT, resolve(dirname(importer), id));
    return /^(src|workers)\//.test(file) && !NOT_COMPILED.test(file) ? join(ROOT, 'dist', file) : undefined;
  },
};

/** The examples import the package by its name. They must get the same modules as their tests, not the bundle. */
const CLIENT = join(ROOT, isBuildCurrent ? 'dist/src/client/client.js' : 'src/client/client.ts');

function needsOwnProcess(file: string): boolean {
  return (
    RUNS_FOR_MINUTES.test(file) ||
    contains(file, SHARES_BROKER) ||
    (testSuite !== 'quick' && contains(file, MEASURES_MEMORY))
  );
}

function projectsOf(name: string, files: readonly string[], options: Options): TestProjectInlineConfiguration[] {
  const mocking = files.filter((file) => contains(file, MOCKS_MODULES));
  const isolated = files.filter((file) => !mocking.includes(file) && needsOwnProcess(file));
  const shared = files.filter((file) => !mocking.includes(file) && !isolated.includes(file));
  const built = { root: ROOT, plugins: [BUILT_MODULES], resolve: { alias: { 'winnow/client': CLIENT } } };
  return [
    { ...built, test: { ...options, name, include: shared, isolate: false, setupFiles: CHECKS_PROCESS } },
    { ...built, test: { ...options, name: `${name}-isolated`, include: isolated } },
    { root: ROOT, test: { ...options, name: `${name}-mocking`, include: mocking } },
  ].filter(({ test }) => test.include.length > 0);
}

const isRandom = testSuite === 'nightly' || testSuite === 'fuzz';
const onSharedBroker = filesOf(testSuite).filter((file) => contains(file, SHARES_BROKER));
const alone = testSuite === 'release' ? filesOf(testSuite).filter((file) => RUNS_MANY_CLIENTS.test(file)) : [];
const chosen = filesOf(testSuite).filter((file) => !onSharedBroker.includes(file) && !alone.includes(file));
const long = chosen.filter((file) => IS_LONG.test(file));
const plain = chosen.filter((file) => !long.includes(file) && GENERATES_CODE.test(file));
const noEval = chosen.filter((file) => !long.includes(file) && !plain.includes(file));
const scans = testSize === 'quick' ? [] : filesIn('test/engine/scan').filter((file) => SCAN_TESTS.test(file));
const perClient = filesWithoutFetchOnce(testSuite);
const SHARING_BROKER: Options = { ...PLAIN, globalSetup: 'test/setup/shared-broker.ts' };

/** For a project that repeats whole files with other variables. */
function repeatedWith(env: Record<string, string>): Options {
  return { env, provide: { onlyReleaseTestsOf: [] } };
}

const AT_CI_SIZE = { TEST_SUITE: 'long' };
const WITH_WALKER = repeatedWith({ TEST_ENGINE: 'walker', ...(testSuite === 'release' && AT_CI_SIZE) });
const WITHOUT_FETCH_ONCE = repeatedWith({ TEST_FETCH_ONCE: 'false', ...AT_CI_SIZE });

const projects = [
  ...projectsOf('no-eval', noEval, NO_EVAL),
  ...projectsOf('plain', plain, PLAIN),
  ...projectsOf('walker', scans, { ...NO_EVAL, ...WITH_WALKER }),
  ...projectsOf('long', long, PLAIN),
  ...projectsOf('kafka', onSharedBroker, SHARING_BROKER),
  ...projectsOf('per-client', perClient, { ...SHARING_BROKER, ...WITHOUT_FETCH_ONCE }),
  // A group starts when the one before it has ended. All other projects are in group 0.
  ...alone.flatMap((file, at) => projectsOf(`alone-${at + 1}`, [file], { ...PLAIN, sequence: { groupOrder: at + 1 } })),
];

/**
 * A slow file at the end would leave the other cores idle, so slow files start early. So do the files that CI never
 * runs, because they are the likeliest to fail.
 */
class RiskyAndSlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number => {
      const file = relative(ROOT, moduleId);
      if (testSize === 'full' && RUNS_LONGEST.test(file)) return 0;
      if (!runsInCi(file)) return 1;
      return RUNS_FOR_MINUTES.test(file) ? 2 : 3;
    };
    return (await super.sort(files)).toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}

// The command keeps a code cache. The commands that tests start keep theirs inside the checkout.
process.env['XDG_CACHE_HOME'] = join(ROOT, 'node_modules/.cache');

// No test may read the clusters or tokens of whoever runs it. A test that stores some names a folder of its own.
process.env['XDG_CONFIG_HOME'] = join(ROOT, 'node_modules/.cache/no-configuration');

// Node takes a tenth of a second to load extra certificates, in each of the thousands of commands that tests start.
// Only the installs of the release and nightly suites reach a host that may need them.
if (testSize !== 'full') delete process.env['NODE_EXTRA_CA_CERTS'];

replaceAwsVariables(process.env);

if (isRandom) {
  process.env['TEST_SEED'] ??= String(Date.now() % 2 ** 31);
  console.log(`To repeat this run, set TEST_SEED=${process.env['TEST_SEED']}`);
}

const timesFile = process.env['TEST_TIMES_FILE'];
const reporters = [...(testSuite === 'quick' ? [] : [EARLY_FAILURES]), ...(timesFile ? [fileTimes(timesFile)] : [])];

export default defineConfig({
  root: ROOT,
  test: {
    // Tests with real servers often wait, so one more process keeps the cores busy. `--maxWorkers` overrides it.
    maxWorkers: availableParallelism() + (testSuite === 'quick' || testSuite === 'fuzz' ? 0 : 1),
    // The report lists every slow test. With the default of 300 ms, hundreds of such lines bury the failures.
    slowTestThreshold: 10_000,
    ...(reporters.length > 0 && { reporters: ['default', ...reporters] }),
    sequence: { sequencer: RiskyAndSlowFirst },
    projects,
  },
});
