/**
 * The suite that is running, and the size and the seed of its random tests. `TEST_SUITE` chooses the suite:
 *
 *   quick         `npm test`                   a twentieth of the rounds, with fixed seeds
 *   integration   `npm run test:integration`   the same
 *   long          `npm run test:long`          the same
 *   release       `npm run test:release`       full size, with the same fixed seeds
 *   nightly       `npm run test:nightly`       full size, from a new seed
 *   fuzz          `npm run fuzz`               many more rounds, from a new seed
 *
 * To repeat a failure, set the same suite. If the run printed a seed, also set `TEST_SEED` to it.
 */

const SUITES = ['quick', 'integration', 'long', 'release', 'nightly', 'fuzz'] as const;
export type Suite = (typeof SUITES)[number];

const given = process.env['TEST_SUITE'] ?? 'quick';
const found = SUITES.find((name) => name === given);
if (found === undefined) throw new Error(`TEST_SUITE must be one of ${SUITES.join(', ')}, but it is "${given}".`);

export const testSuite = found;

const SIZES = {
  quick: 'quick',
  integration: 'quick',
  long: 'quick',
  release: 'full',
  nightly: 'full',
  fuzz: 'fuzz',
} as const;

/** How many rounds a random test runs. */
export const testSize = SIZES[testSuite];

/** Options for tests that grow with the size. A timeout can't stop an endless loop; `watchdog.ts` does that. */
export const FUZZ_SUITE = { timeout: { quick: 240_000, full: 1_800_000, fuzz: 3_600_000 }[testSize] };

/** Returns `TEST_SEED` if it is set, and `usual` otherwise. `vitest.config.ts` sets it where a suite takes a new seed. */
export function fuzzSeed(usual: number): number {
  return Number(process.env['TEST_SEED'] ?? usual);
}

/**
 * Returns a count for the current size: `fuzzScale(400, 9000)` is 20 (a twentieth), 400 or 9000. Use it for the number
 * of rounds, and for how often a case must come up in them. A file that uses it or `testSize` runs at all three sizes.
 */
export function fuzzScale(full: number, fuzz = full): number {
  return { quick: Math.ceil(full / 20), full, fuzz }[testSize];
}

/** Returns all cases, but only every `step`th at the quick size. For a test that tries every place or every value. */
export function fuzzSample<Case>(cases: Iterable<Case>, step = 19): Case[] {
  return [...cases].filter((_, index) => testSize !== 'quick' || index % step === 0);
}
