/** For a test that is slow and can't shrink, such as one that fills a limit of 64 MiB. It stays beside its relatives. */
import { test } from 'vitest';
import { testSize } from './fuzz-mode.js';

/** Defines a test that `npm test` leaves to the long suite. */
export function longTest(name: string, run: () => void | Promise<void>): void {
  if (testSize !== 'quick') test(name, run);
}
