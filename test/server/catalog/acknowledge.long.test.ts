/** Stored offsets, their fences and the identity of their log (docs/contract/catalog.md §4, docs/contract/logs.md §3). */
import { describe, expect, it } from 'vitest';
import type { Acknowledgment, ResetGroup, ResetTarget } from '../../../src/server/catalog/catalog.js';
import { type CatalogScene, GROUP, OPEN, openScene, PAID, refusalOf } from '../../support/catalog/catalog-scene.js';

async function boundScene(): Promise<{ readonly scene: CatalogScene; readonly page: Acknowledgment }> {
  const scene = await openScene();
  await scene.createGroup();
  await scene.done({ kind: 'configure_group', group: GROUP, use: { definition: PAID } });
  return { scene, page: await scene.page() };
}

it('an offset never goes back, and is stored once however often it comes', async () => {
  const { scene, page } = await boundScene();
  const stored: number[] = [];
  for (const offset of [5, 9, 9, 3]) {
    stored.push((await scene.catalog.acknowledge({ ...page, offset }, () => undefined)).offset);
  }
  expect(stored).toEqual([5, 9, 9, 9]);
  expect(await scene.catalog.offsets(GROUP)).toEqual(new Map([[0, 9]]));
});

it('the offset 0 is not the same as none', async () => {
  const { scene, page } = await boundScene();
  await scene.catalog.acknowledge({ ...page, partition_id: 7, offset: 0 }, () => undefined);
  expect(await scene.catalog.offsets(GROUP)).toEqual(new Map([[7, 0]]));
  const stored = { offset: 0, log_identity: null };
  expect([await scene.catalog.offset(GROUP, 7), await scene.catalog.offset(GROUP, 0)]).toEqual([stored, null]);
});

it.each<[string, Partial<Acknowledgment>, string, string?]>([
  ['of a group that nobody created', { group: { ...GROUP, group: 'none' } }, 'not_found'],
  ['of another generation of the source', { generation: 'g0', group_id: 99, policy_generation: 99 }, 'source_changed'],
  ['of another group of the same name', { group_id: 99, policy_generation: 99 }, 'conflict'],
  ['of a diagnostic read', { mode: 'diagnostic' }, 'conflict', '/mode'],
  ['of an earlier policy', { policy_generation: 1 }, 'conflict', '/policy_generation'],
  ['that was read without the filter', { mode: 'unfiltered' }, 'conflict', '/mode'],
  ['of another digest', { digest: OPEN.digest }, 'conflict', '/digest'],
  ['of no partition', { partition_id: -1 }, 'invalid_request', '/partition_id'],
  ['at no offset', { offset: 0.5 }, 'invalid_request', '/offset'],
])('a page %s is refused', async (_, difference, code, field) => {
  const { scene, page } = await boundScene();
  const problem = await refusalOf(scene.catalog.acknowledge({ ...page, ...difference }, () => undefined));
  expect(problem).toMatchObject({ code, ...(field === undefined ? {} : { field }) });
  expect(await scene.catalog.offsets(GROUP)).toEqual(new Map());
});

it('a digest is the same in either case, as wherever else a request names one', async () => {
  const { scene, page } = await boundScene();
  const digest = PAID.digest.toUpperCase();
  await scene.catalog.acknowledge({ ...page, digest }, () => undefined);
  expect(await scene.catalog.offset(GROUP, page.partition_id)).toMatchObject({ offset: page.offset });
});

it('a page that was read before a release is refused after it, also once the same filter is back', async () => {
  const { scene, page } = await boundScene();
  await scene.done({ kind: 'release', group: GROUP });
  expect(await refusalOf(scene.catalog.acknowledge(page, () => undefined))).toMatchObject({ code: 'conflict' });
  await scene.done({ kind: 'configure_group', group: GROUP, use: { definition: PAID } });
  expect(await refusalOf(scene.catalog.acknowledge(page, () => undefined))).toMatchObject({ code: 'conflict' });
});

it('who is no longer permitted stores nothing', async () => {
  const { scene, page } = await boundScene();
  const revoked = (): never => {
    throw new Error('revoked');
  };
  await expect(scene.catalog.acknowledge(page, revoked)).rejects.toThrow('revoked');
  expect(await scene.catalog.offsets(GROUP)).toEqual(new Map());
});

describe('the identity of the log', () => {
  const store = async (scene: CatalogScene, page: Acknowledgment, offset: number, log_identity?: string) => {
    const sent = { ...page, offset, ...(log_identity === undefined ? {} : { log_identity }) };
    await scene.catalog.acknowledge(sent, () => undefined);
    return scene.catalog.offset(GROUP, 0);
  };

  it.each(['kafka=topic-a', 'iggy@5=c0ffee-17'])('%s outlives acknowledgments that bring none', async (identity) => {
    const { scene, page } = await boundScene();
    expect(await store(scene, page, 5, identity)).toEqual({ offset: 5, log_identity: identity });
    expect(await store(scene, page, 9)).toEqual({ offset: 9, log_identity: identity });
  });

  it('is replaced by that of a later page of the same log', async () => {
    const { scene, page } = await boundScene();
    await store(scene, page, 5, 'iggy@5=c0ffee-17');
    expect(await store(scene, page, 9, 'iggy@9=beef-18')).toEqual({ offset: 9, log_identity: 'iggy@9=beef-18' });
  });

  it.each([
    ['another topic of the name', 'kafka=topic-a', 'kafka=topic-b'],
    ['another record at the same offset', 'iggy@5=c0ffee-17', 'iggy@5=beef-99'],
    ['another broker', 'iggy@5=c0ffee-17', 'kafka=topic-a'],
  ])('refuses a page of %s', async (_, known, other) => {
    const { scene, page } = await boundScene();
    await store(scene, page, 5, known);
    const problem = await refusalOf(store(scene, page, 9, other));
    expect(problem).toMatchObject({ code: 'source_changed', field: '/log_identity' });
    expect(problem.detail).toContain(known);
    expect(problem.detail).toContain(other);
    expect(await scene.catalog.offset(GROUP, 0)).toEqual({ offset: 5, log_identity: known });
  });

  it('is taken on from a read, unless the offset or the identity has changed since', async () => {
    const { scene, page } = await boundScene();
    const stored = (await store(scene, page, 5))!;
    const adopt = (log_identity: string): Promise<void> =>
      scene.catalog.adoptIdentity({ group: GROUP, partition_id: 0, stored, log_identity });
    await adopt('iggy@5=c0ffee-17');
    expect(await scene.catalog.offset(GROUP, 0)).toEqual({ offset: 5, log_identity: 'iggy@5=c0ffee-17' });
    await adopt('iggy@5=beef-18');
    expect(await scene.catalog.offset(GROUP, 0)).toEqual({ offset: 5, log_identity: 'iggy@5=c0ffee-17' });
  });

  it.each(['x'.repeat(129), 'no place', 'kafka=\0'])('is none of %j', async (identity) => {
    const { scene, page } = await boundScene();
    expect(await refusalOf(store(scene, page, 5, identity))).toMatchObject({
      code: 'invalid_request',
      field: '/log_identity',
    });
  });
});

describe('a reset', () => {
  const reset = (to: ResetTarget) => ({ kind: 'reset_offset', group: GROUP, partition_id: 0, to }) as const;

  it.each<[ResetTarget, number | undefined]>([
    ['earliest', undefined],
    [{ offset: 0 }, undefined],
    [{ offset: 3 }, 2],
    [{ offset: 70 }, 69],
  ])('to %j lets the group read on there and forgets the old log', async (to, offset) => {
    const { scene, page } = await boundScene();
    await scene.catalog.acknowledge({ ...page, log_identity: 'kafka=topic-a' }, () => undefined);
    const { reset: done, policy_generation } = (await scene.done(reset(to))) as ResetGroup;
    expect(done).toEqual({
      partition_id: 0,
      stored_before: 10,
      ...(offset === undefined ? {} : { stored_offset: offset }),
    });
    expect(policy_generation).toBe(page.policy_generation + 1);
    const stored = offset === undefined ? null : { offset, log_identity: null };
    expect(await scene.catalog.offset(GROUP, 0)).toEqual(stored);
  });

  it('to what only the log can tell goes where the log was looked at, once', async () => {
    const { scene } = await boundScene();
    const operation = { operation_id: '77', located: { offset: 41, log_identity: 'kafka=topic-a' } };
    const outcome = await scene.apply(reset('latest'), operation);
    expect(await scene.catalog.offset(GROUP, 0)).toEqual(operation.located);
    // The log has grown until the retry.
    const later = { ...operation, located: { offset: 50, log_identity: 'kafka=topic-a' } };
    expect(await scene.apply(reset('latest'), later)).toEqual(outcome);
    expect(await scene.catalog.offset(GROUP, 0)).toEqual(operation.located);
    expect(await refusalOf(scene.apply(reset('earliest'), operation))).toMatchObject({ code: 'conflict' });
  });

  it('keeps out every page that was read before it, also where it changes no offset', async () => {
    const { scene, page } = await boundScene();
    await scene.catalog.acknowledge(page, () => undefined);
    await scene.done(reset({ offset: page.offset + 1 }));
    const late = { ...page, offset: 99 };
    expect(await refusalOf(scene.catalog.acknowledge(late, () => undefined))).toMatchObject({ code: 'conflict' });
    await scene.catalog.acknowledge({ ...(await scene.page()), offset: 12 }, () => undefined);
    expect(await scene.catalog.offset(GROUP, 0)).toMatchObject({ offset: 12 });
  });
});
