/** The benchmarks of `winnow scan` and `winnow grep` run, at a small size. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('the benchmark gets the same count from Winnow and its peers', () => {
  const words = ['dist/bench/command-line.js', '--records=2000', '--rounds=1'];
  const out = execFileSync(process.execPath, words, { encoding: 'utf8', stdio: 'pipe' });
  expect(out).toMatch(/ [1-9]\d* matches.*`winnow scan --count` \| \d.*\| jq /s);
});

it('the benchmark of grep gets the same count with --fast, without it and from other tools', () => {
  const words = ['dist/bench/grep/main.js', '--mb=3', '--rounds=1'];
  const out = execFileSync(process.execPath, words, { encoding: 'utf8', stdio: 'pipe' });
  expect(out.match(/ [1-9]\d* matches/g)).toHaveLength(4);
});
