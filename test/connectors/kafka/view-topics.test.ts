/** Tells the empty topics of views from other topics, against a mock cluster of two nodes. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { areViewTopics } from '../../../src/connectors/kafka/client/view-topics.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';

let broker: AdminBroker;
let cluster: Cluster;

beforeEach(async () => {
  broker = await AdminBroker.start(2);
  cluster = new Cluster('test', readBrokerUrl(`kafka://${broker.address}`) as BrokerSettings);
  broker.add('view', { limit: '1' });
});
afterEach(async () => {
  await cluster.close();
  broker.stop();
});

const answersFor = async (...names: string[]) => Object.fromEntries(await areViewTopics(cluster, names));
const requests = () => broker.asked.filter((name) => name !== 'ApiVersions');

it('says yes only to topics that refuse writes and have never held a record, in three requests', async () => {
  broker.add('older-view', { limit: '0' });
  broker.add('frozen', { limit: '1', end: 4 });
  broker.add('small', { limit: '61' });
  broker.add('empty');
  expect(await answersFor('view', 'older-view', 'frozen', 'small', 'empty', 'missing', 'view')).toEqual({
    view: 'yes',
    'older-view': 'yes',
    frozen: 'no',
    small: 'no',
    empty: 'no',
    missing: 'no',
  });
  expect(requests()).toEqual(['DescribeConfigs', 'Metadata', 'ListOffsets']);
});

it('takes one request if all topics accept writes', async () => {
  broker.add('empty');
  await answersFor('empty', 'missing');
  expect(requests()).toEqual(['DescribeConfigs']);
});

it('tells a login that may not ask from a broker that is down', async () => {
  broker.denied.add('DescribeConfigs');
  expect(await answersFor('view')).toEqual({ view: 'cannot_ask' });
  broker.stop();
  expect(await answersFor('view')).toEqual({ view: 'no_answer' });
});

it("keeps what it has learnt if it can't find out whether a topic is empty", async () => {
  broker.add('empty');
  broker.onRequest = (request) => void (request === 'ListOffsets' && broker.stop());
  expect(await answersFor('view', 'empty')).toEqual({ view: 'no_answer', empty: 'no' });
});
