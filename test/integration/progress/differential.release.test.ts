/**
 * A group gets every match through Winnow that the same program gets from the source topic, whatever interrupts it.
 * `comparison.ts` has the steps, and `expiry.release.test.ts` has the rows in which offsets expire. No test has more than
 * about 70 rows, so that two cores keep all sessions alive.
 */
import { afterAll, beforeAll, describe, it, onTestFinished } from 'vitest';
import { startPostgres } from '../../support/catalog/postgres.js';
import { Scene } from '../proxy/scene.js';
import { loginOf, rightsToCreate, Stage } from '../private-views/stage.js';
import { expectSameMatches } from './comparison.js';
import { BROKER_SETTINGS, CONSUMERS, hasCommonDefaultId, PROCESSORS } from './programs.js';
import { startReplicas } from './replicas.js';
import { type Row, rowsOf } from './rows.js';

const TIMEOUT_MS = 900_000;

/** A group is at risk if it starts at the end, and has made no commit or only a stale one. */
const shares = ['nothing', '0.1%'] as const;

const SHARED_IDS = { programs: CONSUMERS.filter(hasCommonDefaultId), ids: ['default-id'] } as const;
const SHARED_ID_ROWS = rowsOf({
  ...SHARED_IDS,
  starts: ['latest', 'earliest'],
  interruptions: ['restart', 'retention'],
});

const MATRIX: Readonly<Record<string, readonly Row[]>> = {
  'from latest, at a stop or a crash': rowsOf({ shares, interruptions: ['restart', 'kill'] }),
  'from latest, at a rebalance or after retention': rowsOf({ shares, interruptions: ['rebalance', 'retention'] }),
  'from earliest': rowsOf({ starts: ['earliest'] }),
  'with by_duration': rowsOf({ starts: ['by_duration'], shares }),
  'with many matches': rowsOf({ starts: ['latest', 'earliest'], shares: ['half'], interruptions: ['kill'] }),
  'with a client id that groups of another policy share': SHARED_ID_ROWS,
  'with a client id that groups of the same policy share': rowsOf({ ...SHARED_IDS, shares }),
  'at a switch from the source topic': [
    ...rowsOf({ starts: ['latest', 'earliest', 'by_duration'], interruptions: ['switch'] }),
    ...rowsOf({ ...SHARED_IDS, starts: ['latest', 'earliest'], interruptions: ['switch'] }),
  ],
  // Java's automatic commits show the comparison when Winnow has rejected the records.
  'or gets an error that it has asked for, if no match was deleted': rowsOf({
    starts: ['error'],
    shares,
    interruptions: ['restart', 'retention'],
  }),
  'or processes one twice, with transactions': rowsOf({ programs: PROCESSORS, shares }),
};

describe('with one broker', { timeout: TIMEOUT_MS }, () => {
  let stage: Stage;
  let scene: Scene;

  beforeAll(async () => {
    stage = await Stage.start({ users: ['ann'], settings: BROKER_SETTINGS });
    scene = stage.scene;
  }, TIMEOUT_MS);
  afterAll(() => scene.stop());

  it.for(Object.keys(MATRIX))('no group on a view misses a match %s', async (name, { annotate }) => {
    await scene.listen();
    await annotate(await expectSameMatches(scene, { rows: MATRIX[name]! }));
  });

  it('the comparison notices the loss in each program whose offsets are moved to the end', async ({ annotate }) => {
    await scene.listen();
    await annotate(await expectSameMatches(scene, { rows: rowsOf({ interruptions: ['skip'] }) }));
  });

  it('no group with a filter misses a match', async ({ annotate }) => {
    await scene.listen();
    await annotate(await expectSameMatches(scene, { rows: rowsOf(), through: "group's filter" }));
  });

  it('no group misses a match without kafka.fetch_once', async ({ annotate }) => {
    await scene.listen({ WINNOW_KAFKA_FETCH_ONCE: 'false' });
    await annotate(await expectSameMatches(scene, { rows: rowsOf() }));
  });

  it('no group on a private view misses a match, though it has no right on the source topic', async ({ annotate }) => {
    await stage.grant(
      'winnow',
      ['Read', 'topic', 'topic-*'],
      ['Describe', 'group', 'view-*'],
      ...rightsToCreate('view-*'),
    );
    await stage.grant('ann', ['Read', 'topic', 'view-*'], ['Read', 'group', 'view-*']);
    await stage.listen({ WINNOW_KAFKA_PRIVATE_BASES: 'topic-*' });
    const login = { mechanism: 'PLAIN', username: 'ann', password: loginOf('ann').secret } as const;
    const rows = rowsOf({ interruptions: ['rebalance', 'retention', 'kill', 'switch'] });
    await annotate(await expectSameMatches(scene, { rows, through: 'private view', login }));
  });
});

// Two replicas and PostgreSQL need a core for themselves, so these tests have about half as many rows.
it.for([
  {
    name: 'with three brokers, at a stop or a crash',
    brokers: 3,
    rows: rowsOf({ interruptions: ['restart', 'kill'] }),
  },
  {
    name: 'with three brokers, at a rebalance or after retention',
    brokers: 3,
    rows: rowsOf({ interruptions: ['rebalance', 'retention'] }),
  },
  { name: 'with shared client ids', brokers: 1, rows: SHARED_ID_ROWS },
  {
    name: 'with transactions or a switch',
    brokers: 1,
    rows: [
      ...rowsOf({ programs: PROCESSORS, interruptions: ['restart', 'kill'] }),
      ...rowsOf({ interruptions: ['switch'] }),
    ],
  },
])(
  'no group behind two replicas misses a match, $name',
  { timeout: TIMEOUT_MS },
  async ({ brokers, rows }, { annotate }) => {
    // Each broker coordinates some groups, and leads one partition of each source topic.
    const settings = [...BROKER_SETTINGS, 'offsets.topic.num.partitions=3'];
    const postgres = await startPostgres();
    onTestFinished(() => postgres.stop());
    const scene = await Scene.start({ brokers, settings });
    onTestFinished(() => scene.stop());
    await startReplicas(scene, postgres.createDatabase());
    await annotate(await expectSameMatches(scene, { rows }));
  },
);
