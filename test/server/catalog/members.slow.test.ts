/** Assignment, leases and fencing in both databases (docs/contract/catalog.md §4). */
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Heartbeat } from '../../../src/server/catalog/catalog.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { MEMBERS_MAX } from '../../../src/core/limits/catalog-limits.js';
import { CatalogScene, GROUP, refusalOf } from '../../support/catalog/catalog-scene.js';
import { testDatabases } from '../../support/catalog/databases.js';

const HOUR_MS = 3_600_000;
const allow = (): void => undefined;

describe.each(testDatabases())('members in %s', (_name, { create, open }) => {
  /** Member `a` uses one replica. The others use a second one, whose clock is two hours ahead. */
  async function stage(length = 2) {
    const database = open(create());
    onTestFinished(() => database.close());
    await migrate(database);
    const time = { steadyMs: 0, wallMs: 10 * HOUR_MS };
    const replicas = [0, 2 * HOUR_MS].map((ahead) =>
      sqlCatalog(database, undefined, () => time.wallMs * 1000, { nowMs: () => time.steadyMs + ahead }),
    );
    const scene = new CatalogScene(replicas[0]!);
    await scene.createGroup();
    const usual = {
      group: GROUP,
      generation: 'g1',
      sequence: 1,
      lease_ms: 1000,
      partitions: Array.from({ length }, (_, id) => id),
    };
    const beat = (member: string, held: number[] = [], more: Partial<Heartbeat> = {}) =>
      replicas[member === 'a' ? 0 : 1]!.heartbeat({ ...usual, member, held, ...more }, allow);
    const ack = async (by: { member?: string }) =>
      scene.catalog.acknowledge({ ...(await scene.page()), partition_id: 1, ...by }, allow);
    return { time, scene, beat, ack };
  }

  it('a partition moves only after its holder released it, and then its acknowledgments are refused', async () => {
    const { beat, ack } = await stage();
    await beat('a');
    await beat('b');
    expect((await beat('a', [0, 1])).partitions).toEqual([0]);
    expect((await beat('b')).partitions).toEqual([]);
    expect(await ack({ member: 'a' })).toEqual({ offset: 10 });
    await beat('a', [0]);
    expect((await beat('b')).partitions).toEqual([1]);
    expect(await refusalOf(ack({ member: 'a' }))).toMatchObject({ code: 'conflict', field: '/member' });
    expect(await ack({})).toEqual({ offset: 10 });
  });

  it('a lease ends on time, whatever the wall clock does', async () => {
    const { time, beat, ack } = await stage();
    await beat('a');
    await beat('b');
    Object.assign(time, { steadyMs: 999, wallMs: 12 * HOUR_MS });
    expect(await beat('b')).toMatchObject({ partitions: [], heartbeat_ms: 1 });
    Object.assign(time, { steadyMs: 1000, wallMs: 8 * HOUR_MS });
    expect((await beat('b')).partitions).toEqual([0, 1]);
    expect(await refusalOf(ack({ member: 'a' }))).toMatchObject({ field: '/member' });
    expect(await beat('a', [0, 1])).toMatchObject({ partitions: [], lost: [0, 1] });
  });

  it('are listed with their partitions until their lease ends, also if no other member is left to notice', async () => {
    const { time, scene, beat } = await stage();
    expect(await scene.catalog.members(GROUP)).toEqual([]);
    await beat('a');
    time.steadyMs = 999;
    expect(await scene.catalog.members(GROUP)).toEqual([{ member_id: 'a', partitions: [0, 1] }]);
    time.steadyMs = 1000;
    expect(await scene.catalog.members(GROUP)).toEqual([]);
  });

  it('shares are even, and a join moves partitions only to the new member', async () => {
    const { beat } = await stage(12);
    const shares = new Map<string, number[]>();
    for (const joining of 'caebd') {
      const before = new Map(shares);
      shares.set(joining, []);
      for (let round = 0; round < 4; round++) {
        for (const [member, held] of shares) shares.set(member, (await beat(member, held)).partitions);
      }
      const sizes = [...shares.values()].map(({ length }) => length);
      expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
      expect([...shares.values()].flat().toSorted((a, b) => a - b)).toEqual([...Array(12).keys()]);
      for (const [member, held] of before) expect(held).toEqual(expect.arrayContaining(shares.get(member)!));
    }
  });

  it('neither a delayed heartbeat nor a failed listing takes partitions away', async () => {
    const { beat } = await stage();
    await beat('a');
    expect(await refusalOf(beat('a', [], { sequence: 0 }))).toMatchObject({ field: '/sequence' });
    expect((await beat('a', [0, 1], { partitions: undefined })).partitions).toEqual([0, 1]);
  });

  it('a full group takes a new member only after one has left', async () => {
    const { scene, beat } = await stage();
    await Promise.all(Array.from({ length: MEMBERS_MAX }, (_, id) => beat(`m${id}`)));
    expect(await refusalOf(beat('a'))).toMatchObject({ code: 'capacity_exhausted' });
    await scene.catalog.leave(GROUP, 'm0', allow);
    expect((await beat('a')).partitions).toEqual([0]);
  });
});
