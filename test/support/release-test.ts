/**
 * Tests that only the release suite runs, although they stand in another suite's file. They are slow and can't shrink,
 * or they measure memory, which takes a process of their own.
 */
import { describe, test } from 'vitest';
import { testSize } from './fuzz-mode.js';

/** Like `test`. */
export function releaseTest(name: string, run: () => void | Promise<void>): void {
  if (testSize !== 'quick') test(name, run);
}

/** Like `describe`. */
export function releaseTests(name: string, define: () => void): void {
  if (testSize !== 'quick') describe(name, define);
}
