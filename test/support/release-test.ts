/**
 * Tests that CI leaves to the release suite, although it runs their file. They are slow and can't shrink,
 * or they measure memory, which takes a process of their own.
 *
 * The release suite may run them without the file's other tests, so they must not depend on those.
 */
import { describe, expect, inject, test, type TestOptions } from 'vitest';
import { testSize } from './fuzz-mode.js';

declare module 'vitest' {
  interface ProvidedContext {
    /** The files whose other tests would only repeat what CI has run, as absolute paths. */
    onlyReleaseTestsOf: readonly string[];
  }
}

type Run = () => void | Promise<void>;

/** Like `test`. */
export function releaseTest(name: string, ...given: [Run] | [TestOptions, Run]): void {
  const [options, run] = given.length === 1 ? [{}, given[0]] : given;
  if (testSize !== 'quick') test(name, { ...options, only: runsAlone() }, run);
}

/** Like `describe`. */
export function releaseTests(name: string, define: () => void): void {
  if (testSize !== 'quick') describe(name, { only: runsAlone() }, define);
}

function runsAlone(): boolean {
  return inject('onlyReleaseTestsOf').includes(expect.getState().testPath!);
}
