/** The benchmark of warm scans runs, on tiny data. It throws if its sides select different records. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('selects the same orders from lines and from batches, by a header and in every codec', () => {
  const words = ['dist/bench/server/scans/main.js', '--mb=1', '--rounds=1', '--against=.'];
  const out = execFileSync(process.execPath, words, { encoding: 'utf8', stdio: 'pipe' });
  const rows = [...out.matchAll(/^\| orders .*, (?:equality|three times !=|headers only) \| \S+ \| (\w+) /gm)];
  expect(rows.map(([, checksum]) => checksum)).toEqual(Array(8).fill(rows[0]![1]));
}, 300_000);
