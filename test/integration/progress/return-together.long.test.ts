/**
 * Many groups stop before their first match, so they have only the commits that Winnow made for them. A match arrives in
 * each partition, and all return at once.
 */
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { type PostgresServer, startPostgres } from '../../support/catalog/postgres.js';
import { startDelayingRelay } from '../../support/delaying-relay.js';
import { testSize } from '../../support/fuzz-mode.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { Scene } from '../proxy/scene.js';
import { readToEnd } from './read-to-end.js';
import { startReplicas } from './replicas.js';

const TIMEOUT = { timeout: 900_000 };
const FIRST_STARTS_AT_ONCE = 100;

/** The short form makes up for its few groups with distance. */
const LOADS =
  testSize === 'quick'
    ? [{ groups: 30, roundTripMs: 80, replicas: 2 }]
    : [1, 2].flatMap((replicas) => [
        { groups: 100, roundTripMs: 30, replicas },
        { groups: 500, roundTripMs: 2, replicas },
      ]);
const SQLITE_GROUPS = testSize === 'quick' ? 10 : 500;

let scene: Scene;
let postgres: PostgresServer;

beforeAll(async () => {
  [scene, postgres] = await Promise.all([Scene.on(sharedBroker()), startPostgres()]);
}, 300_000);
afterAll(() => Promise.all([scene.stop(), postgres.stop()]));

it.for(LOADS)(
  '$groups groups skip no match with PostgreSQL $roundTripMs ms away (replicas: $replicas)',
  TIMEOUT,
  async ({ groups, roundTripMs, replicas }, { annotate }) => {
    const relay = await startDelayingRelay({ path: join(postgres.folder, '.s.PGSQL.5432') });
    onTestFinished(() => relay.stop());
    const url = `postgres://winnow@127.0.0.1:${relay.port}${new URL(postgres.createDatabase()).pathname}`;
    if (replicas === 2) await startReplicas(scene, url);
    else await scene.listen({ WINNOW_CATALOG_FILE: '', WINNOW_CATALOG_URL: url });
    const views = await leaveMatches(groups, () => (relay.roundTripMs = roundTripMs));
    await annotate(await expectReturn(views));
  },
);

it(`${SQLITE_GROUPS} groups skip no match with SQLite`, TIMEOUT, async ({ annotate }) => {
  await scene.listen();
  await annotate(await expectReturn(await leaveMatches(SQLITE_GROUPS)));
});

/** Returns a view for each group. Each partition has a match for it from before the group's start, and one from after its stop. */
async function leaveMatches(groups: number, beforeFirstStart?: () => void): Promise<string[]> {
  const { name: topic, partitions } = await scene.topic(3);
  const views = Array.from({ length: groups }, (_, tenant) => `${topic}-${tenant}`);
  const records = views.map((_, tenant) => ({ value: JSON.stringify({ tenant }) }));
  for (const [tenant, name] of views.entries()) await scene.winnow.view(name).create(topic, cel`tenant == ${tenant}`);
  // The broker is shared.
  onTestFinished(async () => {
    await scene.killProxy();
    for (const view of views) await scene.official.deleteTopic(view);
  }, TIMEOUT.timeout);
  for (const partition of partitions) await scene.official.produce({ topic, partition, records });
  beforeFirstStart?.();
  expect((await readToEnd(scene.address, views, { atOnce: FIRST_STARTS_AT_ONCE })).got.flat()).toEqual([]);
  for (const partition of partitions) await scene.official.produce({ topic, partition, records });
  return views;
}

/** Returns a line for the test's report. */
async function expectReturn(views: readonly string[]): Promise<string> {
  const load = loadavg()[0]!.toFixed(1);
  const { got, errors, seconds } = await readToEnd(scene.address, views).catch((cause) => {
    throw new Error(scene.storyOf([]), { cause });
  });
  const due = views.map((_, tenant) => [0, 1, 2].map((partition) => [partition, views.length + tenant]));
  expect(got.flat().length, scene.storyOf([])).toBe(due.flat().length);
  expect({ got, errors }).toEqual({ got: due, errors: [] });
  return `The return took ${seconds.toFixed(1)} s. Before it, the load average was ${load}.`;
}
