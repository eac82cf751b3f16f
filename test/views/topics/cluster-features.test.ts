/** Which features `winnow kafka check` finds on clusters that answer like managed services. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import type { ApiName } from '../../../src/connectors/kafka/protocol/apis.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import { NO_UUID } from '../../../src/connectors/kafka/protocol/fields.js';
import { probeFeatures } from '../../../src/views/topics/cluster-features.js';
import { LogBroker } from '../../support/kafka/log-broker.js';

const IAM = '?sasl=aws-iam&region=eu-west-1';

class ManagedBroker extends LogBroker {
  /** The authorized operations that it reports, whatever it allows. */
  reported: number | undefined;

  protected override operationsOn(...asked: Parameters<LogBroker['operationsOn']>): number | undefined {
    return this.reported ?? super.operationsOn(...asked);
  }
}

let broker: ManagedBroker;

beforeEach(async () => {
  broker = await ManagedBroker.start();
  broker.add('orders', { partitions: 1 });
});
afterEach(() => broker.stop());

/** Returns `WORKS DETAIL` by the feature's name, and the warning. */
async function check(query = '?sasl=plain', bases: string[] = []): Promise<Record<string, string | undefined>> {
  const settings = readBrokerUrl(`kafka://${query === IAM ? '' : 'me:secret@'}${broker.address}${query}`);
  const cluster = new Cluster('kafka.broker', settings as BrokerSettings);
  try {
    const { features, warning } = await probeFeatures(cluster, settings as BrokerSettings, bases);
    const rows = features.map(({ name, works, detail = '' }) => [name, `${works} ${detail}`.trim()]);
    return { ...Object.fromEntries(rows), warning };
  } finally {
    await cluster.close();
  }
}

function offer(newest: Partial<Record<ApiName, number>>): void {
  for (const [name, version] of Object.entries(newest)) broker.newest.set(name as ApiName, version);
}

it('finds every feature on a sound cluster, and neither changes it nor fetches a record', async () => {
  broker.log('orders', 0).append(['{}']);
  const before = structuredClone(broker.topics);
  expect(await check()).toEqual({
    searches: 'yes',
    'topic settings': 'yes',
    views: 'yes',
    'fetching once': 'yes',
    'private views': expect.stringMatching(/^yes .*check that a reader without permissions is refused/),
  });
  expect(broker.topics).toEqual(before);
  expect(broker.bytesSent('orders')).toBe(0);
});

it('believes a broker that reports a missing right, and tests with a base if it has one', async () => {
  broker.add('payments', { partitions: 1 });
  broker.unreadable.add('me payments');
  expect(await check(undefined, ['gone', 'payments'])).toMatchObject({ 'private views': 'yes', warning: undefined });
});

it("finds views but no private ones with MSK Serverless's versions, and doesn't ask for ACLs", async () => {
  offer({ Fetch: 12, Metadata: 11 });
  broker.unknown.add('DescribeLogDirs');
  const tooOld = expect.stringMatching(/^no .*Fetch only up to version 12/);
  expect(await check(IAM)).toMatchObject({ views: 'yes', 'fetching once': tooOld, 'private views': tooOld });
  expect(broker.asked).not.toContain('DescribeAcls');
});

it("finds only searches with Event Hubs' versions", async () => {
  offer({ Metadata: 5, ListOffsets: 2, Fetch: 6, CreateTopics: 2, CreatePartitions: 1, DescribeConfigs: 2 });
  broker.unknown.add('DescribeAcls');
  expect(await check()).toEqual({
    searches: 'yes',
    'topic settings': expect.stringMatching(/^no .*DescribeConfigs/),
    views: expect.stringMatching(/^no The broker doesn't speak Metadata 10, CreateTopics 7/),
    'fetching once': 'no It needs views.',
    'private views': 'no It needs views.',
  });
});

it('finds no views if topics have no ids', async () => {
  broker.alter('orders', { id: NO_UUID });
  expect((await check()).views).toBe('no The broker gives the topic orders no id.');
});

it("finds no private views if the broker doesn't report authorized operations", async () => {
  broker.unreported.add('orders');
  const unreported = "no The broker doesn't report authorized operations.";
  expect(await check(IAM)).toMatchObject({ views: 'yes', 'fetching once': unreported, 'private views': unreported });
});

it('finds none if the broker reports no right at all', async () => {
  broker.reported = 0;
  expect(await check()).toMatchObject({
    'private views': expect.stringMatching(
      /^no .*Describe, Read, DescribeConfigs, Alter on orders, but doesn't report/,
    ),
    warning: undefined,
  });
});

it('warns if the broker reports rights that it refuses', async () => {
  broker.reported = 0xfff;
  broker.unreadable.add('me orders');
  broker.denied.add('CreatePartitions');
  expect(await check()).toMatchObject({
    'private views': expect.stringMatching(/^no /),
    warning: expect.stringMatching(/has Read, Alter on orders, but refuses that.*Use no private views/),
  });
});

it('finds no private views without an authorizer, which IAM does without', async () => {
  broker.aclReply = { error: KAFKA_ERRORS.securityDisabled };
  expect((await check())['private views']).toBe('no The broker has no authorizer.');
  expect((await check(IAM))['private views']).toMatch(/^yes/);
});

it("names the right for a topic's settings in IAM's terms, and says what it couldn't try", async () => {
  broker.denied.add('DescribeConfigs').add('CreateTopics');
  expect(await check(IAM)).toMatchObject({
    'topic settings': expect.stringMatching(/^no .*Give it kafka-cluster:DescribeTopicDynamicConfiguration/),
    views: expect.stringMatching(/^yes .*wasn't tried/),
  });
});

it("doesn't guess without a topic", async () => {
  broker.topics.clear();
  const unknown = expect.stringMatching(/^unknown Winnow's principal sees no topic/);
  expect(await check()).toMatchObject({ searches: 'yes', views: unknown, 'private views': unknown });
});
