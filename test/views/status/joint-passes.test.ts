/** Passes that share turns on a worker. */
import { expect, it } from 'vitest';
import { JointPasses } from '../../../src/views/status/joint-passes.js';
import type { FetchJob, FetchPassReply } from '../../../src/views/tasks/fetch/fetch-task.js';

/** Asks for a pass for each letter. A turn gets to three of them, and `x` loses its worker. */
async function runTogether(letters: string): Promise<{ turns: string[]; outcomes: unknown[] }> {
  const turns: string[] = [];
  const passes = new JointPasses(async (jobs) => {
    turns.push(jobs.map(({ topic }) => topic).join(''));
    if (turns.at(-1)!.includes('x')) throw new Error('lost');
    return { passes: jobs.slice(0, 3) as unknown as FetchPassReply[] };
  });
  const { signal } = new AbortController();
  const asked = letters.split('').map((topic) => passes.run({ topic } as FetchJob, signal));
  const settled = await Promise.allSettled(asked);
  return { turns, outcomes: settled.map((one) => ('value' in one ? one.value : one.reason.message)) };
}

it('shares a turn, and takes another for the passes that it did not get to', async () => {
  const outcomes = ['a', 'b', 'c', 'd'].map((topic) => ({ topic }));
  expect(await runTogether('abcd')).toEqual({ turns: ['abcd', 'd'], outcomes });
});

it('fails only the pass that loses its worker', async () => {
  const outcomes = [{ topic: 'a' }, 'lost', { topic: 'b' }];
  expect(await runTogether('axb')).toEqual({ turns: ['axb', 'a', 'x', 'b'], outcomes });
});
