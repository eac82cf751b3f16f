/** A page of private views asks the broker for their ACLs once. */
import { expect, it, onTestFinished } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { TopicAdmin } from '../../../src/views/topics/topic-admin.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';

const [LITERAL, PREFIXED] = [3, 4];

it('many topics get from one request the ACLs that the broker finds for each', async () => {
  const broker = await AdminBroker.start();
  const settings = readBrokerUrl(`kafka://${broker.env.WINNOW_KAFKA_BROKER}`) as BrokerSettings;
  const cluster = new Cluster('kafka.broker', settings);
  onTestFinished(() => {
    cluster.close();
    broker.stop();
  });
  const admin = new TopicAdmin(cluster, settings, new AbortController().signal);
  const acls = [{ principal: 'User:acme', host: '*', operation: 3, permissionType: 3 }];
  const resources = ['*', 't1', 'other'].flatMap((name) =>
    [LITERAL, PREFIXED].map((patternType) => ({ name, patternType, acls })),
  );
  broker.aclReply = { resources };
  const names = Array.from({ length: 20 }, (_, at) => `t${at}`);
  const together = await Promise.all(names.map((name) => admin.acls(name)));
  expect(broker.asked.filter((name) => name === 'DescribeAcls')).toHaveLength(1);
  expect([0, 1, 10].map((at) => together[at]!.resources.length)).toEqual([1, 3, 2]);
  for (const [at, name] of names.entries()) expect(together[at]).toEqual(await admin.acls(name));
});
