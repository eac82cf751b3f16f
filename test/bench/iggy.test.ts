/** The benchmark of Iggy runs, on tiny data. It throws if its sides select different records. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('reads the same records over the network and from files, for both versions', () => {
  const words = ['dist/bench/iggy/main.js', '--records=2000', '--rounds=1'];
  const out = execFileSync(process.execPath, words, { encoding: 'utf8', stdio: 'pipe' });
  expect(out.match(/: network \d.*, files \d/g)).toHaveLength(4);
}, 180_000);
