/** A command that lacks a right at the broker names it in the cluster's own terms. */
import { expect, it, onTestFinished } from 'vitest';
import { winnow } from '../../support/command.js';
import { LogBroker } from '../../support/kafka/log-broker.js';

it.each([
  ['me:secret@', 'sasl=plain', 'Grant its Kafka user Read access'],
  ['', 'sasl=aws-iam&region=eu-west-1', 'Grant its role kafka-cluster:DescribeTopic and kafka-cluster:ReadData'],
])('grep with %j and %s says: %s', async (user, query, advice) => {
  const broker = await LogBroker.start();
  onTestFinished(() => broker.stop());
  broker.add('orders', { partitions: 1 });
  broker.log('orders', 0).append(['{"a":1}']);
  broker.unreadable.add('me orders').add('undefined orders');
  const url = `kafka://${user}${broker.address}/orders?${query}`;
  const result = await winnow(['grep', 'a == 1', url]);
  expect(result).toMatchObject({ code: 2, error: expect.stringContaining(advice) });
});
