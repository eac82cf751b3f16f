/**
 * Tests that only the release suite runs, although they stand in another suite's file. They are slow and can't shrink,
 * or they measure memory, which takes a process of their own.
 */
import { describe, test, type TestOptions } from 'vitest';
import { testSize } from './fuzz-mode.js';

type Run = () => void | Promise<void>;

/** Like `test`. */
export function releaseTest(name: string, ...given: [Run] | [TestOptions, Run]): void {
  const [options, run] = given.length === 1 ? [{}, given[0]] : given;
  if (testSize !== 'quick') test(name, options, run);
}

/** Like `describe`. */
export function releaseTests(name: string, define: () => void): void {
  if (testSize !== 'quick') describe(name, define);
}
