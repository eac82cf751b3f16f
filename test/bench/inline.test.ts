/** `bench:inline` runs its loads of many subscribers at a small size, and prints no figure for wrong matches. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { checkMatches } from '../../bench/server/inline/subscribers.js';
import { describeThreshold } from '../../bench/server/inline/thresholds.js';

const SLOW = { timeout: 400_000 };

function runSmoke(...options: string[]): string {
  const words = ['dist/bench/server/inline/main.js', '--smoke', ...options];
  return execFileSync(process.execPath, words, { encoding: 'utf8', stdio: 'pipe' });
}

it('Winnow, with an API key, and cel-go find the same matches in each load', SLOW, () => {
  const out = runSmoke('--only=filter', '--key');
  for (const side of ['this build', 'cel-go', 'floor']) expect(out.split(` | ${side} | `), side).toHaveLength(1 + 6);
});

it('a Go broker gets the same matches from cel-go and from Winnow', SLOW, () => {
  const out = runSmoke('--thresholds', '--key');
  expect(out.match(/^\| \d+ \| \d+( \| [\d.]+){3} \|$/gm)).toHaveLength(18);
  expect(out.match(/^\| \d+( \| (about|over|at most) \d+){2} \|$/gm)).toHaveLength(3);
});

it('the checksum notices a lost, repeated or misplaced match', () => {
  const [first, second] = [
    { id: 'f0', offsets: [0] },
    { id: 'f19', offsets: [1] },
  ];
  const check =
    (...matches: object[]) =>
    () =>
      checkMatches({ records: 3, filters: 100 }, [Buffer.from(JSON.stringify({ frame: 'end', others: { matches } }))]);
  expect(check(second, first)).not.toThrow();
  for (const wrong of [[], [second], [first, second, second], [first, { ...second, id: 'f20' }]])
    expect(check(...wrong)).toThrow('Expected matches with the checksum');
});

it.each([
  [[4, 2, 0.5], 'about 32'],
  [[0.9, 2, 0.5], 'about 32'],
  [[4, 3, 2], 'over 100'],
  [[0.9, 0.5, 0.1], 'at most 1'],
])('with the ratios %j for 1, 10 and 100 messages, the threshold is %s', (ratios, expected) => {
  expect(describeThreshold(ratios.map((ratio, at) => ({ messages: 10 ** at, ratio })))).toBe(expected);
});
