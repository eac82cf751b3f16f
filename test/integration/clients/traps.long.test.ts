/**
 * A view is a real, empty topic on the broker. These tests take real clients to the places where that shows. Those that
 * need no consumer, such as names and writes straight to the broker, are in ../kafka/views.plain.test.ts.
 */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import kafkajs, { type AclEntry, type Admin, type Kafka } from 'kafkajs';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel } from '../../../src/client/client.js';
import type { Consumer } from '../../support/consumers/driver.js';
import type { ConsumedRecord } from '../../support/consumers/protocol.js';
import { testSize } from '../../support/fuzz-mode.js';
import { KAFKA_VERSION, startKafkaBroker, testedKafkaVersions } from '../../support/kafka/kafka-broker.js';
import { fetchesOnce } from '../../support/kafka/fetch-mode.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { KAFKA_PASSWORD, KAFKA_USER } from '../../support/kafka/kafka-broker-security.js';
import { eventually, isWanted, type Log, Scene, type Topic } from '../proxy/scene.js';
import {
  type Client,
  FRANZ,
  FRANZ_848,
  JAVA,
  JAVA_848,
  KCAT,
  LIBRDKAFKA,
  LIBRDKAFKA_848,
  MIRRORS,
  USUAL_HEARTBEAT,
} from './clients.js';
import { linesOf, Reader } from './reader.js';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, ConfigResourceTypes, ResourcePatternTypes } = kafkajs;

const AUTHORIZER = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found=true',
];
const PATTERN = '..x.x...x...';

let scene: Scene;
/** Connected straight to the broker. */
let admin: Admin;
let groups = 0;

function kafkaAt(address: string): Kafka {
  return new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING, connectionTimeout: 10_000 });
}

function start(client: Client, topics: string, group = `group-${++groups}`, address = scene.address): Reader {
  const reader = new Reader(client, address, topics, group);
  onTestFinished(() => reader.stop('SIGKILL'));
  return reader;
}

async function kcat(address: string, ...parameters: string[]): Promise<string> {
  return (await promisify(execFile)('kcat', ['-b', address, '-m', '60', ...parameters])).stdout;
}

/** Makes a base with records in two partitions, and a view of it. */
async function newView(): Promise<{ base: Topic; view: Topic; log: Log }> {
  const base = await scene.topic(2);
  await scene.write(base, PATTERN);
  return { base, view: await scene.view(base), log: await scene.log(base) };
}

/** Like `newView`, with a group that has read the view to its end and has stopped. */
async function newViewWithCommits(): Promise<{ base: Topic; view: Topic; log: Log; group: string }> {
  const made = await newView();
  const group = `group-${++groups}`;
  await scene.expectRead(group, [scene.open('java', made.view, { group })], made.log);
  await scene.closeConsumers();
  return { ...made, group };
}

/** Forbids a user, or everyone, one operation on a topic. Returns the function that allows it again. */
async function deny(operation: 'READ' | 'ALTER', { name }: Topic, user = '*'): Promise<() => Promise<unknown>> {
  const resource = {
    resourceType: AclResourceTypes.TOPIC,
    resourceName: name,
    resourcePatternType: ResourcePatternTypes.LITERAL,
  };
  const everyone = { ...resource, principal: 'User:*', host: '*' };
  const denial: AclEntry = {
    ...everyone,
    principal: `User:${user}`,
    operation: AclOperationTypes[operation],
    permissionType: AclPermissionTypes.DENY,
  };
  // A topic with any ACL is closed to all who aren't allowed.
  await admin.createAcls({
    acl: [{ ...everyone, operation: AclOperationTypes.ALL, permissionType: AclPermissionTypes.ALLOW }, denial],
  });
  await eventually(async () => expect((await admin.describeAcls(denial)).resources).toHaveLength(1));
  return () => admin.deleteAcls({ filters: [denial] });
}

describe('Kafka 4.4', { timeout: 240_000 }, () => {
  /** A base whose leader has changed, its view of the wanted records, and its view of the others. */
  let orders: Topic;
  let wanted: Topic;
  let others: Topic;
  let ordersLog: Log;

  beforeAll(async () => {
    scene = await Scene.start({ isSecured: true, settings: [...AUTHORIZER, USUAL_HEARTBEAT] });
    orders = await scene.topic(2);
    await scene.write(orders, PATTERN);
    await scene.broker.restart();
    await scene.write(orders, PATTERN);
    await scene.official.committed('nobody');
    ordersLog = await scene.log(orders);
    await scene.listen();
    wanted = await scene.view(orders);
    others = await scene.view(orders, cel`level != "alarm"`);
    admin = kafkaAt(scene.broker.address).admin();
    await admin.connect();
  }, 240_000);
  afterEach(() => scene.closeConsumers());
  afterAll(async () => {
    await admin.disconnect();
    await scene.stop();
  });

  /** Returns what a reader of the base and both views prints, if it starts each at an offset. */
  function linesFrom([inBase, inWanted, inOthers]: readonly number[]): string[] {
    const from = (offset: number | undefined): ConsumedRecord[] =>
      ordersLog.records.filter((one) => one.offset >= offset!);
    return [
      ...linesOf(orders.name, from(inBase)),
      ...linesOf(wanted.name, from(inWanted).filter(isWanted)),
      ...linesOf(
        others.name,
        from(inOthers).filter((record) => !isWanted(record)),
      ),
    ];
  }

  it("has a base whose leader epoch is not that of its views' topics", () => {
    const checkpoint = readFileSync(join(scene.broker.dataFolder, `${orders.name}-0/leader-epoch-checkpoint`), 'utf8');
    expect(checkpoint).toMatch(/\n[1-9] 12\n$/);
  });

  it.each([JAVA_848, LIBRDKAFKA, FRANZ_848, ...(testSize === 'quick' ? [] : [JAVA, LIBRDKAFKA_848, FRANZ])])(
    '$name reads the base and two views in one consumer, each from its own offset',
    async (client) => {
      const [groupId, topics, offsets] = [`group-${++groups}`, [orders, wanted, others], [13, 3, 20]];
      const member = kafkaAt(scene.broker.address).consumer({ groupId, maxWaitTimeInMs: 10 });
      await member.subscribe({ topic: orders.name });
      await member.run({ autoCommit: false, eachMessage: async () => undefined });
      await member.commitOffsets(
        topics.flatMap(({ name, partitions }, at) =>
          partitions.map((partition) => ({ topic: name, partition, offset: `${offsets[at]}` })),
        ),
      );
      await member.disconnect();
      await start(client, topics.map(({ name }) => name).join(), groupId).expectLines(linesFrom(offsets));
    },
  );

  it.each([JAVA, JAVA_848])(
    '$name gets each match twice from a pattern that fits the base and its views',
    async (client) => {
      await start(client, `^(${orders.name}|${wanted.name}|${others.name})$`).expectLines(linesFrom([0, 0, 0]));
    },
  );

  it("a consumer goes on from a commit with the base's epoch, which it checks with OffsetForLeaderEpoch", async () => {
    const group = `group-${++groups}`;
    await scene.expectRead(group, [scene.open('java', wanted, { group })], ordersLog);
    await scene.closeConsumers();
    const { ends } = ordersLog;
    await scene.write(orders, '.x.');
    ordersLog = await scene.log(orders);
    const isNew = (record: ConsumedRecord): boolean => isWanted(record) && record.offset >= ends[record.partition]!;
    await scene.expectRead(group, [scene.open('java', wanted, { group })], ordersLog, isNew);
  });

  it('answers one ListOffsets for the same partition of the base and two views', async () => {
    const time = ordersLog.records[5]!.timestamp;
    const asked = [`${orders.name}:0:-2`, `${wanted.name}:0:-1`, `${others.name}:0:${time}`];
    const answers = await kcat(scene.address, '-Q', ...asked.flatMap((one) => ['-t', one]));
    expect(answers.trim().split('\n').sort()).toEqual(
      [
        `${orders.name} [0] offset 0`,
        `${wanted.name} [0] offset ${ordersLog.ends[0]}`,
        `${others.name} [0] offset ${await scene.official.offsetForTime({ topic: orders.name, time })}`,
      ].sort(),
    );
  });

  it("gives the base's end offset for a view, while the broker gives 0", async () => {
    const endAt = (address: string): Promise<string> => kcat(address, '-Q', '-t', `${wanted.name}:1:-1`);
    expect(await endAt(scene.address)).toBe(`${wanted.name} [1] offset ${ordersLog.ends[1]}\n`);
    expect(await endAt(scene.broker.address)).toBe(`${wanted.name} [1] offset 0\n`);
  });

  it('refuses a write to a view at once, and stores it nowhere', async () => {
    const { base, view, log } = await newView();
    const file = import.meta.filename;
    await expect(kcat(scene.address, '-P', '-t', view.name, file)).rejects.toThrow(/Delivery failed.*Invalid topic/);
    expect(await scene.log(base)).toEqual(log);
    expect((await scene.log(view)).records).toEqual([]);
  });

  it("commits a view's offsets in a transaction", async () => {
    const consumerGroupId = `group-${++groups}`;
    const producer = kafkaAt(scene.address).producer({
      transactionalId: consumerGroupId,
      createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
    });
    await producer.connect();
    onTestFinished(() => producer.disconnect());
    const transaction = await producer.transaction();
    await transaction.sendOffsets({
      consumerGroupId,
      topics: [{ topic: wanted.name, partitions: [{ partition: 1, offset: '9' }] }],
    });
    await transaction.commit();
    await scene.expectCommitted(consumerGroupId, { 1: 9 });
  });

  it('a consumer that goes straight to the broker finds nothing and resets its group, which loses nothing', async () => {
    const { view, log, group } = await newViewWithCommits();
    const reader = start(
      { ...JAVA, settings: ['auto.commit.interval.ms=300'] },
      view.name,
      group,
      scene.broker.address,
    );
    await scene.expectCommitted(group, { 0: 0, 1: 0 });
    await reader.stop();
    await reader.expectLines([]);
    await scene.expectRead(group, [scene.open('java', view, { group })], log);
  });

  it.each(MIRRORS)("$name copies a view's matches, and gives the copy the base's settings", async (client) => {
    const base = await scene.topic(2, { 'retention.ms': 86_400_000_000_000 });
    await scene.write(base, PATTERN);
    const view = await scene.view(base);
    const target = await startKafkaBroker();
    const [copies, targetAdmin] = [KafkaClient.start(target.address), kafkaAt(target.address).admin()];
    onTestFinished(async () => {
      await Promise.all([copies.stop(), targetAdmin.disconnect()]);
      await target.stop();
    });
    start(client, view.name, target.address);
    const [name, { records }] = [`source.${view.name}`, await scene.log(base)];
    // The client would create the topic by asking for it.
    await vi.waitFor(async () => expect(await targetAdmin.listTopics()).toContain(name), { timeout: 180_000 });
    for (const partition of base.partitions) {
      const matches = records.filter((one) => one.partition === partition && isWanted(one));
      await eventually(async () => {
        const copied = (await copies.read({ topic: name, partition })).records;
        expect(copied.map(({ value }) => value)).toEqual(matches.map(({ value }) => value));
      });
    }
    const resources = [{ type: ConfigResourceTypes.TOPIC, name, configNames: ['retention.ms'] }];
    const [copy] = (await targetAdmin.describeConfigs({ resources, includeSynonyms: false })).resources;
    expect(copy!.configEntries).toMatchObject([{ configValue: '86400000000000' }]);
  });

  it('without READ on the base, a consumer gets an error and no record', async () => {
    const { base, view } = await newView();
    await deny('READ', base);
    const reader = start(LIBRDKAFKA, view.name);
    await eventually(() => expect(reader.errors.join()).toContain('TOPIC_AUTHORIZATION_FAILED'));
    expect(reader.lines).toEqual([]);
  });

  it('without READ on the view, a consumer gets the matches but cannot commit', async () => {
    const { view, log } = await newView();
    await deny('READ', view);
    const reader = start(LIBRDKAFKA, view.name, 'denied');
    await reader.expectLines(linesOf(view.name, log.records.filter(isWanted)));
    await reader.stop();
    expect(await scene.official.committed('denied')).toEqual({});
  });

  it('running groups read and commit new partitions of the base, but only once the empty topic has them', async () => {
    const { base, view, log } = await newView();
    const running = [LIBRDKAFKA, LIBRDKAFKA_848].map((client) => {
      // By default, a classic group would notice after five minutes.
      const settings = [...(client.settings ?? []), 'topic.metadata.refresh.interval.ms=300'];
      const group = `group-${++groups}`;
      return { group, reader: start({ ...client, settings }, view.name, group) };
    });
    for (const { reader } of running) await reader.expectLines(linesOf(view.name, log.records.filter(isWanted)));

    const allow = await deny('ALTER', view);
    await scene.official.grow(base.name, 3);
    const grown = { name: base.name, partitions: [0, 1, 2] };
    await scene.log(grown);
    await scene.write(grown, PATTERN);
    expect((await scene.winnow.view(view.name).status()).problems).toMatchObject([{ code: 'topic_too_small' }]);
    expect(await kcat(scene.address, '-L', '-t', view.name)).toContain('with 2 partitions');

    await allow();
    const matches = (await scene.log(grown)).records.filter(isWanted);
    const commits = Object.fromEntries(matches.map(({ partition, offset }) => [partition, offset + 1]));
    for (const { group, reader } of running) {
      await reader.expectLines(linesOf(view.name, matches));
      await reader.stop();
      await scene.expectCommitted(group, commits);
    }
  });

  it('librdkafka loses no match that it had fetched but not delivered when it closed', async () => {
    const base = await scene.topic(1);
    await scene.write(base, PATTERN);
    const { name } = await scene.view(base);
    const options = ['-G', 'one-at-a-time', '-X', 'auto.offset.reset=earliest', '-c', '1', '-e', '-f', '%o'];
    for (const offset of ['2', '4', '8', '']) expect(await kcat(scene.address, ...options, name)).toBe(offset);
  });

  it("keeps a group's offsets when the view or its base is deleted, and loses them with the empty topic", async () => {
    const { base, view, log, group } = await newViewWithCommits();
    await scene.winnow.view(view.name).delete();
    await scene.official.deleteTopic(base.name);
    expect(await scene.official.committed(group)).toEqual(log.ends);
    await scene.winnow.view(view.name).delete({ deleteTopic: true });
    await scene.expectCommitted(group, {});
  });

  it('refuses a share consumer with an error that its program sees', async () => {
    const group = `group-${++groups}`;
    await scene.official.configureGroup(group, 'share.auto.offset.reset', 'earliest');
    const consumer = scene.open('java', wanted, { group, protocol: 'share' });
    await eventually(() => expect(consumer.errors.join()).toContain('Unexpected error code 17'));
    expect(consumer.records).toEqual([]);
  });

  it("with TLS and logins, each reader needs its own READ on the base, and Winnow's login needs none", async () => {
    const [{ address, ca }, certificate] = [scene.broker.secure!, scene.certificate()];
    const url = `kafkas://${KAFKA_USER}:${encodeURIComponent(KAFKA_PASSWORD)}@${address}?sasl=plain&ca=${ca}`;
    for (const user of ['ann', 'eve']) await scene.official.createUser(user, KAFKA_PASSWORD);
    await scene.listen({ WINNOW_KAFKA_BROKER: url, ...certificate.settings });
    onTestFinished(() => scene.listen());
    const [shared, closed] = [await newView(), await newView()];
    await deny('READ', shared.base, 'eve');
    await deny('READ', closed.base, KAFKA_USER);
    const open = (username: string, view: Topic): Consumer => {
      const login = { mechanism: 'SCRAM-SHA-512', username, password: KAFKA_PASSWORD, ca: certificate.ca } as const;
      return scene.open('librdkafka', view, { group: `group-${++groups}`, login });
    };

    const [ann, eve] = [open('ann', shared.view), open('eve', shared.view)];
    await scene.expectReceived([ann], shared.log.records.filter(isWanted));
    await scene.write(shared.base, PATTERN);
    await scene.expectReceived([ann], (await scene.log(shared.base)).records.filter(isWanted));
    await eventually(() => expect(eve.errors.join()).toContain('TOPIC_AUTHORIZATION_FAILED'));
    expect(eve.records).toEqual([]);
    await scene.expectFetchMode();

    await scene.expectReceived([open('eve', closed.view)], closed.log.records.filter(isWanted));
    const { fetching } = await scene.winnow.view(closed.view.name).status();
    expect(fetching).toMatchObject({ mode: fetchesOnce ? 'fallback' : 'off' });
  });

  it("lets Java's admin client log in with SASL, although its client id changes after the login", async () => {
    const { address, ca } = scene.broker.secure!;
    const user = `${KAFKA_USER}:${encodeURIComponent(KAFKA_PASSWORD)}`;
    await scene.listen({ WINNOW_KAFKA_BROKER: `kafkas://${user}@${address}?sasl=plain&ca=${ca}` });
    onTestFinished(() => scene.listen());
    const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
    const login = `${module} required username="${KAFKA_USER}" password="${KAFKA_PASSWORD}";`;
    const client = KafkaClient.start(scene.address, [
      'security.protocol=SASL_PLAINTEXT',
      'sasl.mechanism=PLAIN',
      `sasl.jaas.config=${login}`,
    ]);
    onTestFinished(() => client.stop());
    expect(await client.leaders(wanted.name)).toEqual([1, 1]);
  });
});

for (const version of testedKafkaVersions.filter((one) => one !== KAFKA_VERSION)) {
  it(`Kafka ${version} serves a view`, { timeout: 240_000 }, async () => {
    scene = await Scene.start({ version });
    onTestFinished(() => scene.stop());
    await scene.listen();
    const { view, log } = await newViewWithCommits();
    for (const client of [FRANZ, KCAT])
      await start(client, view.name).expectLines(linesOf(view.name, log.records.filter(isWanted)));
  });
}
