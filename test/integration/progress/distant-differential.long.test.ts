/** The comparison of `differential.long.test.ts`, with the broker and the catalog far from Winnow. */
import { it, onTestFinished } from 'vitest';
import { startDistantPostgres } from '../../support/catalog/distant-postgres.js';
import { startDelayingRelay } from '../../support/delaying-relay.js';
import { freePorts } from '../../support/free-ports.js';
import { testSize } from '../../support/fuzz-mode.js';
import { Scene } from '../proxy/scene.js';
import { expectSameMatches } from './comparison.js';
import { BROKER_SETTINGS } from './programs.js';
import { rowsOf } from './rows.js';

const ROUND_TRIP_MS = 30;

const rows =
  testSize === 'quick'
    ? rowsOf({
        programs: ['java-by-record', 'librdkafka', 'sarama'],
        interruptions: ['restart', 'retention', 'rebalance'],
      })
    : rowsOf();

it(`no group misses a match with the broker and PostgreSQL at ${ROUND_TRIP_MS} ms`, { timeout: 900_000 }, async () => {
  const port = (await freePorts(1))[0]!;
  const relay = await startDelayingRelay({ port });
  onTestFinished(() => relay.stop());
  const postgres = await startDistantPostgres();
  onTestFinished(() => postgres.stop());
  const ports = { DISTANT: { port, protocol: 'PLAINTEXT' } };
  const scene = await Scene.start({ settings: BROKER_SETTINGS, ports, relays: { [port]: relay.port } });
  onTestFinished(() => scene.stop());
  await scene.listen({ WINNOW_KAFKA_BROKER: `localhost:${relay.port}`, ...postgres.newCatalog() });
  relay.roundTripMs = postgres.relay.roundTripMs = ROUND_TRIP_MS;
  await expectSameMatches(scene, { rows });
});
