/** The benchmark of `winnow grep` runs, at a small size. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('the benchmark of grep gets the same count with --fast, without it and from other tools', () => {
  const words = ['dist/bench/search/grep/main.js', '--mb=3', '--rounds=1', '--against=.'];
  const out = execFileSync(process.execPath, words, { encoding: 'utf8', stdio: 'pipe' });
  const counts = new Map([...out.matchAll(/^(.+), 3 MB, .* ([1-9]\d*) matches/gm)].map(([, name, n]) => [name, n]));
  expect([...counts.keys()]).toEqual(
    expect.arrayContaining(['orbit, plain', 'orbit, a range', 'webhooks, plain', 'orders, plain', 'orders']),
  );
  for (const form of ['gzip', 'pipe', '1,000 gzip files'])
    expect(counts.get(`orders, ${form}`)).toBe(counts.get('orders, plain'));
  expect(out).toMatch(/^start-up, .*\| The other build \| \d/ms);
}, 300_000);
