/** A real broker's quota for Winnow's own client. Each test has its own client id, so it slows no other. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { readAddress } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { fetchOwnQuota } from '../../../src/connectors/kafka/client/own-quota.js';
import { until } from '../../views/proxy/relay/stage.js';
import { Consumer } from '../../views/proxy/view-logs/consumer.js';
import { freePorts } from '../../support/free-ports.js';
import { serviceWith, stat } from '../../support/http-service.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { type QuotaEntity, setQuota } from '../../support/kafka/quotas.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';

async function quotaOf(address: string, clientId: string): Promise<number | undefined> {
  const settings = { addresses: [readAddress(address)!], clientId };
  const cluster = new Cluster('test', settings);
  return fetchOwnQuota(settings, (question) => cluster.send(undefined, question)).finally(() => cluster.close());
}

async function limit(address: string, who: QuotaEntity, rate: number): Promise<void> {
  await setQuota(address, who, rate);
  await until(async () => expect(await quotaOf(address, who['client-id']!)).toBe(rate));
}

it('the most specific quota is the one that is found', async () => {
  const { address } = sharedBroker();
  expect(await quotaOf(address, 'ranked')).toBe(Infinity);
  await limit(address, { 'client-id': 'ranked' }, 2e6);
  await limit(address, { user: null, 'client-id': 'ranked' }, 3e6);
  await limit(address, { user: 'ANONYMOUS', 'client-id': 'ranked' }, 1e6);
});

it('the first replay is paced so that the broker throttles nobody', { timeout: 120_000 }, async () => {
  const { address } = sharedBroker();
  const [topic, view] = ['paced-base', 'paced-view'];
  const official = KafkaClient.start(address);
  onTestFinished(() => official.stop());
  await official.createTopic(topic, {}, 1);
  await limit(address, { 'client-id': 'paced' }, 500_000);
  const folder = mkdtempSync(join(tmpdir(), 'winnow-quota-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [port, brokerPort] = await freePorts(2);
  const service = await serviceWith({
    WINNOW_CATALOG_FILE: join(folder, 'catalog.db'),
    WINNOW_KAFKA_BROKER: `kafka://${address}?client_id=paced`,
    WINNOW_KAFKA_LISTEN: `127.0.0.1:${port}`,
    WINNOW_KAFKA_PORTS: `1=${brokerPort}`,
  });
  onTestFinished(() => service.close());
  // The view comes first, because its check would read the records, and only views' fetches are paced.
  await new Winnow({ address: service.address }).view(view).create(topic, cel`n >= 0`);
  // This is twice the burst that the broker allows.
  const records = Array.from({ length: 400 }, (_, n) => ({ value: JSON.stringify({ n, text: 'x'.repeat(25_000) }) }));
  for (const record of records) await official.produce({ topic, partition: 0, records: [record] });
  const live = await Consumer.open(service.kafkaAddress!, { [view]: 400 }, {});
  const replay = await Consumer.open(service.kafkaAddress!, { [view]: 0 }, {});
  while (replay.got.length < 50) await replay.poll();
  await official.produce({ topic, partition: 0, records: records.slice(0, 1) });
  expect(await live.read(1)).toEqual([400]);
  expect(replay.got).toEqual([...replay.got.keys()]);
  expect(await stat(service, 'winnow_kafka_backlog_throttled_seconds_total')).toBeGreaterThan(0);
  expect(await stat(service, 'winnow_broker_throttled_seconds_total')).toBe(0);
});
