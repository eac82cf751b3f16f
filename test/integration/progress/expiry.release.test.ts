/**
 * The comparison of `differential.release.test.ts`, for groups that get no match for as long as the broker keeps commits.
 * That is a minute here, and every group must be back well within the next one. So each test has few rows.
 */
import { afterAll, beforeAll, describe, it, onTestFinished } from 'vitest';
import { type PostgresServer, startPostgres } from '../../support/catalog/postgres.js';
import type { Scene } from '../proxy/scene.js';
import { loginOf, rightsToCreate, Stage } from '../private-views/stage.js';
import { expectSameMatches } from './comparison.js';
import { EXPIRY_SETTINGS } from './expiry-clock.js';
import { BROKER_SETTINGS, IDLERS } from './programs.js';
import { startReplicas } from './replicas.js';
import { rowsOf } from './rows.js';

const TIMEOUT_MS = 900_000;

const shares = ['nothing', '0.1%'] as const;
/** Kafka counts the retention of their offsets from each commit, and they make none without a match. */
const EXPIRING = [
  'java-848-by-record',
  'librdkafka-848',
  'streams-1071',
  'java-assign-by-record',
  'java-848-assign-by-record',
  'librdkafka-assign',
] as const;

let stage: Stage;
let scene: Scene;
let postgres: PostgresServer;

beforeAll(async () => {
  const settings = [...BROKER_SETTINGS, ...EXPIRY_SETTINGS];
  [stage, postgres] = await Promise.all([Stage.start({ users: ['ann'], settings }), startPostgres()]);
  scene = stage.scene;
}, TIMEOUT_MS);
afterAll(() => Promise.all([scene.stop(), postgres.stop()]));

describe('a quiet group keeps its commits and misses no match', { timeout: TIMEOUT_MS }, () => {
  it('at a stop', async ({ annotate }) => {
    await scene.listen();
    const rows = [
      ...rowsOf({ shares, interruptions: ['expiry'] }),
      ...rowsOf({ programs: EXPIRING, starts: ['earliest', 'by_duration'], interruptions: ['expiry'] }),
    ];
    await annotate(await expectSameMatches(scene, { rows }));
  });

  it('at a crash, behind two replicas', async ({ annotate }) => {
    await startReplicas(scene, postgres.createDatabase());
    const interruptions = ['expiry-kill'] as const;
    const rows = [
      ...rowsOf({ interruptions }),
      ...rowsOf({ programs: EXPIRING, shares: ['0.1%'], interruptions }),
      ...rowsOf({ programs: ['java-848-transactions', 'java-assign-transactions'], shares, interruptions }),
    ];
    await annotate(await expectSameMatches(scene, { rows }));
  });
});

describe('a quiet assign() consumer that has closed its connection to the coordinator', { timeout: TIMEOUT_MS }, () => {
  const rows = rowsOf({ programs: IDLERS, shares, interruptions: ['expiry', 'expiry-kill'] });
  const login = { mechanism: 'PLAIN', username: 'ann', password: loginOf('ann').secret } as const;

  beforeAll(async () => {
    await stage.grant('winnow', ['Read', 'topic', 'topic-*'], ['Read', 'topic', 'view-*'], ...rightsToCreate('view-*'));
    // Winnow otherwise renews once an hour, which is too seldom for this broker.
    await stage.grant('winnow', ['DescribeConfigs', 'cluster', 'kafka-cluster']);
    await stage.grant('ann', ['Read', 'topic', 'topic-*'], ['Read', 'topic', 'view-*'], ['Read', 'group', 'view-*']);
  }, TIMEOUT_MS);

  it('keeps its commits and misses no match, if Winnow has Read on its group', async ({ annotate }) => {
    const right = ['Read', 'group', 'view-*'] as const;
    await stage.grant('winnow', right);
    onTestFinished(() => stage.revoke('winnow', right));
    await stage.listen();
    await annotate(await expectSameMatches(scene, { rows, login }));
  });

  it('loses its commits but misses no match, if Winnow has no right on its group', async ({ annotate }) => {
    await stage.listen();
    await annotate(await expectSameMatches(scene, { rows, login, losesCommits: true }));
  });
});
