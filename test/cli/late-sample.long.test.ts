/** The commands that sample, on a machine that is slow or was paused. */
import { join } from 'node:path';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { Runner } from '../../src/server/run/runner.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { runHere } from './run-here.js';

const folder = newFolder();
writeUnder(folder, 'lines', '{"n":1}\n{"n":2}\n');

const COMMANDS = [
  { words: ['preview', '--where', 'n == 2'], code: 0 },
  { words: ['diff', '--where', 'n == 2', '--with-where', 'n > 2'], code: 1 },
  { words: ['fields'], code: 0 },
];

afterAll(removeFolders);
afterEach(() => void vi.restoreAllMocks());

/** The clock jumps by so many seconds when the sample opens its file. */
function runLate(words: readonly string[], seconds: number): ReturnType<typeof runHere> {
  const [now, { prepare }] = [performance.now.bind(performance), Runner.prototype];
  vi.spyOn(Runner.prototype, 'prepare').mockImplementation(function (this: Runner, ...given) {
    vi.spyOn(performance, 'now').mockImplementation(() => now() + seconds * 1000);
    return prepare.apply(this, given);
  });
  return runHere([...words, join(folder, 'lines')]);
}

it.each(COMMANDS)('$words.0 gives its usual answer if it takes a minute', async ({ words, code }) => {
  expect(await runLate(words, 60)).toMatchObject({ code, out: expect.stringContaining('to the end') });
});

it.each(COMMANDS)("$words.0 doesn't answer that there is nothing if its time runs out", async ({ words, code }) => {
  const ended = await runLate(words, 600);
  // Only this thread's clock jumps, so a worker may read the whole file before it is told to stop.
  expect(ended).toMatchObject(
    ended.out.includes('examined 2')
      ? { code, error: '' }
      : { code: 2, error: expect.stringContaining('the time ran out') },
  );
});
