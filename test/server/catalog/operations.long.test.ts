/** Operations happen once and are answered for ever (docs/contract/catalog.md §2). */
import { expect, it } from 'vitest';
import { GROUP, openScene, PAID, refusalOf } from '../../support/catalog/catalog-scene.js';

const REGISTER = { kind: 'register', name: 'paid', description: '', definition: PAID } as const;
const SAME = { operation_id: '340282366920938463463374607431768211455' };

it.each([0, 256])('a retry has the first outcome, whatever happened since (%i outcomes cached)', async (cached) => {
  const scene = await openScene({ outcomes_cached: cached });
  const applied = await scene.apply(REGISTER, SAME);
  const rejected = await scene.apply(REGISTER, { operation_id: '7' });
  expect([applied.status, rejected.status]).toEqual(['applied', 'rejected']);
  await scene.done({ kind: 'drop', filter_id: 1 });
  const { kind, ...members } = REGISTER;
  expect(await scene.apply({ ...members, kind }, SAME)).toEqual(applied);
  expect(await scene.apply(REGISTER, { operation_id: '7' })).toEqual(rejected);
  expect(await scene.catalog.position()).toBe(2);
});

it.each([0, 256])('an id stands for one content and one caller (%i outcomes cached)', async (cached) => {
  const scene = await openScene({ outcomes_cached: cached });
  const outcome = await scene.apply(REGISTER, SAME);
  const conflict = { code: 'conflict', field: '/operation_id' };
  expect(await refusalOf(scene.apply({ ...REGISTER, name: 'other' }, SAME))).toMatchObject(conflict);
  expect(await refusalOf(scene.apply(REGISTER, { ...SAME, caller: 'eve' }))).toMatchObject(conflict);
  expect(await scene.catalog.outcome(SAME.operation_id, 'ann')).toEqual(outcome);
  expect(await refusalOf(scene.catalog.outcome(SAME.operation_id, 'eve'))).toMatchObject({ code: 'not_found' });
});

it.each(['0', '', '01', '-1', '1e3', '340282366920938463463374607431768211456'])('%j is no id', async (id) => {
  const scene = await openScene();
  expect(await refusalOf(scene.apply(REGISTER, { operation_id: id }))).toMatchObject({ code: 'invalid_request' });
});

it('who is not permitted when it is applied changes nothing, and may try again', async () => {
  const scene = await openScene();
  const operation = { operation_id: '1', caller: 'ann', mutation: REGISTER };
  const revoked = (): never => {
    throw new Error('revoked');
  };
  await expect(scene.catalog.apply(operation, revoked)).rejects.toThrow('revoked');
  expect(await scene.catalog.apply(operation, () => undefined)).toMatchObject({ status: 'applied' });
});

it.each([
  ['of one caller', 256, () => 'ann'],
  ['in all', 1024, (index: number) => `caller ${index % 5}`],
])('the mutation past those that may be under way %s is refused, and goes through later', async (_, limit, caller) => {
  const scene = await openScene();
  const ask = (index: number) =>
    scene.apply(
      { kind: 'create_group', group: { ...GROUP, group: String(index) }, source_generation: '' },
      { operation_id: String(index + 1), caller: caller(index) },
    );
  const answers = await Promise.allSettled(Array.from({ length: limit + 1 }, (_none, index) => ask(index)));
  const refused = answers.filter(({ status }) => status === 'rejected');
  const problem = { code: 'capacity_exhausted', limit, given: limit + 1, retryable: true };
  expect(refused).toMatchObject([{ reason: { problem } }]);
  expect(await ask(limit)).toMatchObject({ status: 'applied' });
});
