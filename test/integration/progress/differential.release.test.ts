/**
 * A group gets every match through Winnow that the same program gets from the base, whatever interrupts it.
 * `comparison.ts` has the steps.
 */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startPostgres } from '../../support/catalog/postgres.js';
import { startBalancer } from '../listener/balancer.js';
import { Scene } from '../listener/scene.js';
import { loginOf, rightsToCreate, Stage } from '../private-views/stage.js';
import { groupsThatMiss, type Plan } from './comparison.js';
import { BROKER_SETTINGS } from './programs.js';

const TIMEOUT_MS = 900_000;

/** A group is at risk if it starts at the end, and has no commit or a stale one. */
const AT_RISK = { through: 'view', shares: ['nothing', '0.1%'], starts: ['latest'] } as const satisfies Plan;

describe('with one broker', { timeout: TIMEOUT_MS }, () => {
  let stage: Stage;
  let scene: Scene;

  beforeAll(async () => {
    stage = await Stage.start({ users: ['ann'], settings: BROKER_SETTINGS });
    scene = stage.scene;
  }, TIMEOUT_MS);
  afterAll(() => scene.stop());

  it.each(['latest', 'earliest'] as const)('no group on a view misses a match, from %s', async (start) => {
    await scene.listen();
    const plan = { through: 'view', shares: ['nothing', '0.1%', 'half'], starts: [start] } as const;
    expect(await groupsThatMiss(scene, plan)).toEqual([]);
  });

  it('the comparison notices the losses without kafka.keep_place', async () => {
    await scene.listen({ WINNOW_KAFKA_KEEP_PLACE: 'false' });
    const losses = ['nothing rebalance', 'nothing restart', 'nothing retention', '0.1% retention', 'nothing kill'];
    expect(await groupsThatMiss(scene, { ...AT_RISK, programs: ['librdkafka'] })).toEqual(
      expect.arrayContaining(losses.map((loss) => `librdkafka latest ${loss}`)),
    );
  });

  it('no group with a filter misses a match', async () => {
    await scene.listen();
    expect(await groupsThatMiss(scene, { ...AT_RISK, through: "group's filter" })).toEqual([]);
  });

  it('no group misses a match without kafka.fetch_once', async () => {
    await scene.listen({ WINNOW_KAFKA_FETCH_ONCE: 'false' });
    expect(await groupsThatMiss(scene, AT_RISK)).toEqual([]);
  });

  it('no group on a private view misses a match, though it has no right on the base', async () => {
    await stage.grant('winnow', ['Read', 'topic', 'topic-*'], ...rightsToCreate('view-*'));
    await stage.grant('ann', ['Read', 'topic', 'view-*'], ['Read', 'group', 'view-*']);
    await stage.listen({ WINNOW_KAFKA_PRIVATE_BASES: 'topic-*' });
    const login = { mechanism: 'PLAIN', username: 'ann', password: loginOf('ann').secret } as const;
    expect(await groupsThatMiss(scene, { ...AT_RISK, through: 'private view', login })).toEqual([]);
  });
});

it('no group misses a match with three brokers behind two replicas', { timeout: TIMEOUT_MS }, async () => {
  const hosts = ['127.0.0.2', '127.0.0.3'] as const;
  // Each broker coordinates some groups, and leads one partition of each base.
  const settings = [...BROKER_SETTINGS, 'offsets.topic.num.partitions=3'];
  const postgres = await startPostgres();
  onTestFinished(() => postgres.stop());
  const scene = await Scene.start({ brokers: 3, settings });
  onTestFinished(() => scene.stop());
  const shared = {
    WINNOW_POOL_WORKERS: '1',
    WINNOW_CATALOG_FILE: '',
    WINNOW_CATALOG_URL: postgres.createDatabase(),
    WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1',
  };
  const settingsOf = (host: string) => ({ ...shared, WINNOW_KAFKA_LISTEN: `${host}:${scene.ports[0]}` });
  await scene.listen(settingsOf(hosts[0]));
  const second = await scene.serve(settingsOf(hosts[1]));
  onTestFinished(async () => void (await second.stop()));
  onTestFinished(await startBalancer(scene.ports, hosts));
  expect(await groupsThatMiss(scene, AT_RISK)).toEqual([]);
});
