/** The short form of `npm run bench:views -- restart`, with a real HAProxy, broker and clients. */
import { expect, it, vi } from 'vitest';
import { restartBehindHaproxy } from '../../../bench/listener/fan-out/rolling-restart.js';

const GROUPS = 30;

/** Each group has a connection for fetches and one to its coordinator. */
async function expectMovedBack(turn: number, ended: readonly string[]): Promise<void> {
  if (turn > 0) return;
  const ofStandby = (): string[] => ended.filter((line) => /first-(0\/replica-1|1\/replica-0) /.test(line));
  await vi.waitFor(() => expect(ofStandby().length).toBeGreaterThanOrEqual(2 * GROUPS), { timeout: 60_000 });
}

it('groups move to the standby and back without a rebalance or a wrong record', { timeout: 400_000 }, async () => {
  const [figures] = await restartBehindHaproxy({ groups: GROUPS, sides: ['Winnow'], settle: expectMovedBack });
  expect(figures).toMatchObject({ rebalances: 0, missing: 0, repeated: 0, foreign: 0, cut: 0 });
  // All but the last 20 connections have moved at 8 a second.
  expect(figures!.longestStopMs).toBeGreaterThan(2000);
});
