/** The short forms of `npm run bench:views -- restart` and `growth`, with a real HAProxy, broker and clients. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { grow } from '../../support/replicas/growth.js';
import { restart } from '../../support/replicas/restart.js';
import { type GroupScene, openGroupScene } from '../../support/replicas/scene.js';

const GROUPS = 30;
/** Each of these reconnects every three seconds, with TLS and a login. All 30 would take more than a core for that. */
const AGING_GROUPS = 15;
const UNHARMED = { rebalances: 0, missing: 0, repeated: 0, foreign: 0 };
const stops: (() => unknown)[] = [];
let scene: GroupScene;

beforeAll(async () => {
  scene = await openGroupScene({ groups: GROUPS, partitions: 1, hasRealTopics: false }, (stop) => stops.unshift(stop));
}, 300_000);
afterAll(async () => {
  for (const stop of stops) await stop();
});

/** Each group has a connection for fetches and one to its coordinator. */
async function expectMovedBack(turn: number, ended: readonly string[]): Promise<void> {
  if (turn > 0) return;
  const ofStandby = (): string[] => ended.filter((line) => /first-(0\/replica-1|1\/replica-0) /.test(line));
  await vi.waitFor(() => expect(ofStandby().length).toBeGreaterThanOrEqual(2 * GROUPS), { timeout: 60_000 });
}

it('groups move to the standby and back without a rebalance or a wrong record', { timeout: 400_000 }, async () => {
  const figures = await restart(scene, {}, { isStandbyLate: true, settle: expectMovedBack });
  expect(figures).toMatchObject({ failover: { missing: 0, foreign: 0 }, rolling: UNHARMED, cut: 0 });
  // All but the last 20 connections have moved at 8 a second.
  expect(figures.longestStopMs).toBeGreaterThan(2000);
});

it('a new replica behind round-robin gets fetches, and no group notices', { timeout: 400_000 }, async () => {
  const aging: GroupScene = {
    ...scene,
    views: scene.views.slice(0, AGING_GROUPS),
    // A busy machine must not end a session, which would count as a rebalance.
    clientSettings: (isDirect) => ({ ...scene.clientSettings(isDirect), 'session.timeout.ms': '300000' }),
  };
  const steps = await grow(aging, {}, 3000, 3000, 90_000);
  expect(steps).toMatchObject([UNHARMED, UNHARMED, UNHARMED]);
  expect(steps.at(-1)!.newestShare).toBeGreaterThan(0);
});
