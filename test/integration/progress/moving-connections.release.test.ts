/** The comparison of `differential.release.test.ts` behind round-robin, while `kafka.connection_age` moves connections. */
import { expect, it, onTestFinished } from 'vitest';
import { startPostgres } from '../../support/catalog/postgres.js';
import { Scene } from '../proxy/scene.js';
import { expectSameMatches } from './comparison.js';
import { BROKER_SETTINGS } from './programs.js';
import { startReplicas } from './replicas.js';
import { rowsOf } from './rows.js';

it('no group misses a match while its connections move', { timeout: 900_000 }, async ({ annotate }) => {
  const postgres = await startPostgres();
  onTestFinished(() => postgres.stop());
  // Some libraries fetch on their coordinator's connection, which stays. So they need a second broker.
  const scene = await Scene.start({ brokers: 2, settings: BROKER_SETTINGS });
  onTestFinished(() => scene.stop());
  let moved = 0;
  await startReplicas(scene, postgres.createDatabase(), { WINNOW_KAFKA_CONNECTION_AGE: '8s' }, (client, server) =>
    server.on('end', () => (moved += Number(!client.readableEnded && !client.destroyed))),
  );
  const rows = rowsOf({ interruptions: ['rebalance', 'restart', 'kill'] });
  await annotate(await expectSameMatches(scene, { rows }));
  await annotate(`Winnow closed ${moved} connections.`);
  expect(moved).toBeGreaterThan(rows.length);
});
