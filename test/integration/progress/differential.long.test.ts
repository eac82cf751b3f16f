/** The short form of `differential.release.test.ts`: the start and the view with which a group is likeliest to lose. */
import { expect, it, onTestFinished } from 'vitest';
import { Scene } from '../listener/scene.js';
import { groupsThatMiss } from './comparison.js';
import { BROKER_SETTINGS } from './programs.js';

it('a group on a view misses no match that it would get from the base', { timeout: 600_000 }, async () => {
  const scene = await Scene.start({ settings: BROKER_SETTINGS });
  onTestFinished(() => scene.stop());
  await scene.listen();
  expect(await groupsThatMiss(scene, { through: 'view', shares: ['nothing'], starts: ['latest'] })).toEqual([]);
});
