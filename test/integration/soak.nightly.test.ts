/** A two-minute soak of the built service. `npm run soak` runs the ten-minute one. */
import { expect, it } from 'vitest';
import { runBuilt } from '../support/built-program.js';

it('64 scans at once for two minutes leave memory flat, and every page adds up', { timeout: 500_000 }, async () => {
  // The heap is still settling after two minutes, so more growth is allowed than in the ten-minute soak.
  const options = ['--seconds', '120', '--mib', '32', '--growth', '96'];
  const { out, error } = await runBuilt(['dist/bench/server/soak/main.js', ...options], 480_000);
  expect(error).toBe('');
  expect(out).toMatch(/^64 scans at once .* passes complete, \d+ hang-ups, \d+ refused, 0 workers lost: flat\.$/m);
});

it('fails if a client completes no pass', { timeout: 500_000 }, async () => {
  // The soak ends after its samples, long before one slow engine has scanned 64 times 32 MiB.
  const options = ['--seconds', '0', '--mib', '32', '--engine', 'walker', '--workers', '1'];
  await expect(runBuilt(['dist/bench/server/soak/main.js', ...options], 480_000)).rejects.toThrow(
    /This result doesn't count: \d+ of 64 clients completed no pass/,
  );
});

it('memory levels off over 1,000 joins among 4,000 filters', { timeout: 900_000 }, async () => {
  const { out, error } = await runBuilt(['dist/bench/server/soak/joins.js'], 880_000);
  expect(error).toBe('');
  expect(out).toMatch(/^1000 joins among 4000 filters .* 0 workers lost: flat\.$/m);
});
