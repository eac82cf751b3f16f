/** What a reader that seeks without pause costs the others. */
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import { RateLimiter } from '../../../../src/views/proxy/rate-limiter.js';
import { Stage } from './stage.js';

const stage = new Stage();

// On a slow machine, allowances would grow again, and positions would be checked again.
beforeEach(() => {
  const stopped = vi.spyOn(PROCESS_CLOCK, 'nowMs').mockReturnValue(PROCESS_CLOCK.nowMs());
  return () => stopped.mockRestore();
});

test.each(['seeks', 'reconnects'])('a reader that %s in a loop waits alone, and gets every record', async (slip) => {
  const base = stage.base();
  base.write('a');
  const view = await base.view('a');
  const [flooder, other] = [await stage.open({ [view]: 0 }), await stage.open({ [view]: 0 })];
  await other.read(1);
  const charge = vi.spyOn(RateLimiter.prototype, 'charge');
  onTestFinished(() => charge.mockRestore());
  for (let count = 0; count < 22; count++) {
    if (slip === 'reconnects') await flooder.disconnect();
    flooder.place.offset = flooder.got.length = 0;
    expect(await flooder.read(1)).toEqual([0]);
  }
  expect(charge.mock.results.map(({ value }) => value > 0).slice(19)).toEqual([false, true, true]);
  charge.mockClear();
  other.place.offset = 0;
  expect(await other.read(2)).toEqual([0, 0]);
  expect(charge.mock.results.map(({ value }): unknown => value)).toEqual([0]);
});

test('a reader that looks at one record costs the broker little of a long backlog', async () => {
  const base = stage.base();
  for (let batch = 0; batch < 300; batch++) base.write('a', { padding: 10_000 });
  const reader = await stage.open({ [await base.view('a')]: 0 });
  while (reader.got.length === 0) await reader.poll();
  expect(base.bytesSent() / base.log().bytes).toBeLessThan(0.2);
  expect(await reader.read(300)).toHaveLength(300);
});
