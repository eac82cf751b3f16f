/** Partly compiled lists share a bound on their memory, and all of them get done. */
import { expect, it } from 'vitest';
import { COMPILATION_ABANDONED_MS, PROGRAM_IDLE_MS } from '../../../../src/core/limits/compiled-limits.js';
import { Compilations, type CompileCost, type CompileSteps } from '../../../../src/engine/scan/compile/compilations.js';
import { SteppingClock } from '../../../support/scan/scan-harness.js';

const BYTES_MAX = 6400;

function newWorker() {
  const clock = new SteppingClock(0);
  const compilations = new Compilations(clock, BYTES_MAX);
  const started: string[] = [];
  /** Runs one of ten steps, which together take `bytes`. Returns true after the last. */
  function step(key: string, bytes: number): boolean {
    function* compile(cost: CompileCost): CompileSteps<void> {
      started.push(key);
      for (let done = 1; done <= 10; done++) {
        cost.bytes = (bytes * done) / 10;
        yield;
      }
    }
    return compilations.run(key, compile, () => true) !== undefined;
  }
  return { clock, compilations, step, startsOf: (key: string) => started.filter((one) => one === key).length };
}

it('lists that each exceed the memory get done one after the other, and a small list beside them starts only once', () => {
  const { step, startsOf } = newWorker();
  const left = new Set(['a', 'b', 'c', 'small']);
  for (let round = 0; round < 40; round++)
    for (const key of left) if (step(key, key === 'small' ? 50 : 4 * BYTES_MAX)) left.delete(key);
  expect([...left]).toEqual([]);
  expect([startsOf('a'), startsOf('small')]).toEqual([1, 1]);
  expect(startsOf('c')).toBeGreaterThan(1);
});

it('a list gets done although larger lists keep coming', () => {
  const { step, startsOf } = newWorker();
  const larger = [0, 1, 2].map((caller) => ({ caller, version: 0 }));
  let rounds = 0;
  do {
    for (const list of larger) if (step(`${list.caller} ${list.version}`, 8 * BYTES_MAX)) list.version += 1;
  } while (!step('list', 2 * BYTES_MAX) && ++rounds < 100);
  expect(rounds).toBeLessThan(50);
  expect(startsOf('list')).toBeGreaterThan(1);
});

it('an abandoned list gives way to a smaller one that is wanted', () => {
  const { clock, step, startsOf } = newWorker();
  step('abandoned', 100 * BYTES_MAX);
  clock.ms += COMPILATION_ABANDONED_MS + 1;
  for (let steps = 0; steps < 10; steps++) step('wanted', 4 * BYTES_MAX);
  expect([step('wanted', 4 * BYTES_MAX), startsOf('wanted')]).toEqual([true, 1]);
});

it.each([
  [PROGRAM_IDLE_MS, 1],
  [PROGRAM_IDLE_MS + 1, 2],
])('while memory suffices, a list that returns after %i ms has had %i starts', (idleMs, starts) => {
  const { clock, compilations, step, startsOf } = newWorker();
  step('list', 100);
  clock.ms += idleMs;
  compilations.trim();
  step('list', 100);
  expect(startsOf('list')).toBe(starts);
});
