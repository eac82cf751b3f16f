/** A broker answers the requests for many views together, so their changes reach the catalog in one burst. */
import { afterAll, expect, it } from 'vitest';
import { sqliteDatabases } from '../../support/catalog/databases.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';

const databases = sqliteDatabases();
afterAll(stopServices);

it('a script without retries creates and deletes 25 views at once', { timeout: 120_000 }, async () => {
  const [broker, topic] = [sharedBroker(), 'at-once'];
  const official = KafkaClient.start(broker.address);
  await official.createTopic(topic).finally(() => official.stop());
  const { address } = await serviceWith({
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_BROKER: broker.address,
    WINNOW_CATALOG_FILE: databases.create(),
  });
  const numbers = Array.from({ length: 25 }, (_, n) => n);
  const statusOf = async (method: string, path: string, body: object): Promise<number> => {
    const headers = { 'content-type': 'application/json' };
    return (await fetch(`${address}/v1/views/${topic}-${path}`, { method, headers, body: JSON.stringify(body) }))
      .status;
  };
  const create = (n: number) => statusOf('PUT', `${n}`, { topic, dialect: 'cel', filter_text: `n == ${n}` });
  const remove = (n: number) => statusOf('DELETE', `${n}?delete_topic=true`, {});
  for (const change of [create, remove]) expect(await Promise.all(numbers.map(change))).toEqual(numbers.map(() => 200));
});
