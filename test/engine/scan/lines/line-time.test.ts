/** Reading only the time of day, after a line with the same date and zone, gives the same time as reading all of it. */
import { expect, it } from 'vitest';
import { parseLineTime, parseTimeText } from '../../../../src/engine/scan/lines/line-time.js';
import { fuzzSeed } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';

const PARTS = [
  ['2026-01-31', '2026-01-31', '2026/01/31', '2024-02-29', '2026-02-29', '2026.01.31', '1969-12-31', '2300-01-01'],
  ['T', 'T', 't', ' ', '_'],
  ['00:00:00', '08:09:10', '23:59:59', '23:59:60', '24:00:00', '8:00:00'],
  ['', '', '.5', ',123', '.000001', '.9999999', '.123456789', '.1234567891', '.'],
  ['', 'Z', 'Z', 'z', ' UTC', '+01', '-08:00', '+0530', ' +01:00', '+24:00', ' CST', '1', ':00', '\n'],
];

it('reads random times, valid or not, as the full parser does', () => {
  const random = new Seeded(fuzzSeed(3));
  const parts = PARTS.map(([first]) => first);
  let valid = 0;
  for (let round = 0; round < 20_000; round++) {
    const changed = random.below(PARTS.length);
    parts[changed] = random.pick(PARTS[changed]!);
    const text = parts.join('');
    const time = parseTimeText(text);
    if (time !== undefined) valid += 1;
    expect(parseLineTime(JSON.stringify(text)), text).toBe(time && Number(time.nanos / 1000n));
  }
  expect(valid).toBeGreaterThan(2000);
});
