/** What `/readyz` says about the broker and the catalog (docs/operating/deploy.md "Health checks"). */
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { loadConfig } from '../../../src/config/load.js';
import { Refusal } from '../../../src/core/error-codes.js';
import { readinessOf } from '../../../src/server/http/readiness.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';

afterEach(stopServices);

const clock = { atMs: 0, nowMs: () => clock.atMs };

function settingsFor(broker: string, needsBroker = true): Record<string, string> {
  const proxy = { WINNOW_KAFKA_LISTEN: '127.0.0.1:0', WINNOW_KAFKA_BROKER: `kafka://${broker}` };
  return { ...proxy, WINNOW_KAFKA_READY_NEEDS_BROKER: String(needsBroker) };
}

function checkOf(broker: string, needsBroker = true) {
  const settings = loadConfig('', settingsFor(broker, needsBroker)).kafka!;
  const cluster = new Cluster('kafka.broker', settings.broker);
  onTestFinished(() => cluster.close());
  return { cluster, check: readinessOf(() => true, undefined, { cluster, settings }, clock) };
}

async function startBroker(): Promise<AdminBroker> {
  const broker = await AdminBroker.start();
  onTestFinished(() => broker.stop());
  return broker;
}

it('names the broker that is down, but only if the operator asks for that', async () => {
  const broker = await AdminBroker.start();
  broker.stop();
  expect(await checkOf(broker.address, false).check()).toBeUndefined();
  const { catalog, remove } = await newCatalog();
  onTestFinished(remove);
  const service = await serviceWith(settingsFor(broker.address), { catalog });
  const reply = await ask(service, { method: 'GET', path: '/readyz' });
  expect(reply.status).toBe(503);
  expect(JSON.parse(reply.text).detail).toContain('Broker kafka.broker');
  expect((await ask(service, { method: 'GET', path: '/livez' })).status).toBe(200);
});

it('asks the broker once a second on one connection, however many probes come', async () => {
  const broker = await startBroker();
  const { check } = checkOf(broker.address);
  for (let second = 0; second < 2; second++) {
    clock.atMs += 1000;
    await expect.poll(check).toBeUndefined();
    expect(new Set(await Promise.all(Array.from({ length: 50 }, check)))).toEqual(new Set([undefined]));
  }
  expect(broker.asked).toEqual(['ApiVersions', 'Metadata', 'Metadata']);
  broker.stop();
  clock.atMs += 1000;
  await expect.poll(check).toContain(broker.address);
});

it('is ready while one of the addresses answers', async () => {
  const [down, up] = await Promise.all([AdminBroker.start(), startBroker()]);
  down.stop();
  await expect.poll(checkOf(`${down.address},${up.address}`).check).toBeUndefined();
});

it('bears with a slow broker, but not with a silent one', async () => {
  const { check, cluster } = checkOf((await startBroker()).address);
  await expect.poll(check).toBeUndefined();
  cluster.send = () => new Promise(() => {});
  clock.atMs += 1000;
  expect(await check()).toBeUndefined();
  clock.atMs += 3000;
  expect(await check()).toBe("Broker kafka.broker doesn't answer.");
});

it.each([
  ['stays ready while the catalog is down', {}, undefined],
  ['is not ready if the catalog refuses for good', { retryable: false }, 'Why.'],
])('%s', async (_, more, reason) => {
  const position = () => Promise.reject(new Refusal({ code: 'catalog_unavailable', detail: 'Why.', ...more }));
  expect(await readinessOf(() => true, { position }, undefined, clock)()).toBe(reason);
});
