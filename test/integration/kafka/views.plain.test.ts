/**
 * Two replicas with one PostgreSQL catalog manage views on a real broker that has ACLs. Their login may see every topic,
 * and change only those whose names start with `free`. The test itself is the administrator.
 */
import { execFileSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import kafkajs, { type AclEntry, type Admin } from 'kafkajs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { runHere } from '../../cli/run-here.js';
import { postgresDatabases } from '../../support/catalog/databases.js';
import { winnow } from '../../support/command.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { KAFKA_PASSWORD, KAFKA_USER } from '../../support/kafka/kafka-broker-security.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { releaseTest } from '../../support/release-test.js';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, Kafka, Partitioners, ResourcePatternTypes } = kafkajs;
const TAKE_OVER = { overrule: ['topic_exists'] };
const EU = cel`region == "eu"`;
const PATIENT = { timeout: 60_000, interval: 100 };

const databases = postgresDatabases();
let broker: KafkaBroker;
let kafka: kafkajs.Kafka;
let admin: Admin;
let env: Record<string, string>;
let oneAddress: string;
let one: Winnow;
let other: Winnow;

beforeAll(async () => {
  const settings = [
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
    'auto.create.topics.enable=true',
  ];
  broker = await startKafkaBroker({ isSecured: true, settings });
  kafka = new Kafka({ brokers: [broker.address], logLevel: 0 });
  admin = kafka.admin();
  await admin.connect();
  const { LITERAL, PREFIXED } = ResourcePatternTypes;
  const allowed = {
    resourceType: AclResourceTypes.TOPIC,
    principal: `User:${KAFKA_USER}`,
    host: '*',
    permissionType: AclPermissionTypes.ALLOW,
  };
  const seeing = [AclOperationTypes.DESCRIBE, AclOperationTypes.DESCRIBE_CONFIGS];
  await admin.createAcls({
    acl: [
      ...seeing.map((operation) => ({ ...allowed, resourceName: '*', resourcePatternType: LITERAL, operation })),
      {
        ...allowed,
        resourceType: AclResourceTypes.GROUP,
        resourceName: '*',
        resourcePatternType: LITERAL,
        operation: AclOperationTypes.DESCRIBE,
      },
      {
        ...allowed,
        resourceType: AclResourceTypes.GROUP,
        resourceName: 'free',
        resourcePatternType: PREFIXED,
        operation: AclOperationTypes.READ,
      },
      { ...allowed, resourceName: 'free', resourcePatternType: PREFIXED, operation: AclOperationTypes.ALL },
    ],
  });
  await createTopic('orders', 3);
  const { address, ca } = broker.secure!;
  env = {
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_BROKER: `kafkas://${KAFKA_USER}:${encodeURIComponent(KAFKA_PASSWORD)}@${address}?sasl=plain&ca=${ca}`,
    WINNOW_CATALOG_URL: databases.create(),
  };
  oneAddress = (await serviceWith(env)).address;
  one = new Winnow({ address: oneAddress });
  other = new Winnow({ address: (await serviceWith(env)).address });
}, 120_000);
afterAll(async () => {
  await stopServices();
  await admin.disconnect();
  await broker.stop();
});

/** Returns 0 for a missing topic, and doesn't create it. */
async function partitionsOf(name: string): Promise<number> {
  const { topics } = await admin.fetchTopicMetadata();
  return topics.find((topic) => topic.name === name)?.partitions.length ?? 0;
}

async function untilPartitions(name: string, count: number): Promise<void> {
  await vi.waitFor(async () => expect(await partitionsOf(name)).toBe(count), PATIENT);
}

async function createTopic(topic: string, numPartitions: number, more: object = {}): Promise<void> {
  await admin.createTopics({ topics: [{ topic, numPartitions, ...more }], waitForLeaders: false });
  await untilPartitions(topic, numPartitions);
}

async function grow(topic: string, count: number): Promise<void> {
  await admin.createPartitions({ topicPartitions: [{ topic, count }] });
  await untilPartitions(topic, count);
}

async function deleteTopic(topic: string): Promise<void> {
  await admin.deleteTopics({ topics: [topic] });
  await untilPartitions(topic, 0);
}

async function write(topic: string): Promise<void> {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({ topic, messages: [{ value: '{}' }] }).finally(() => producer.disconnect());
}

/** Lets a shell split the command at the end of a message, and does what `kafka-topics` does with those options. */
async function follow(advice: string): Promise<void> {
  const line = /: kafka-topics (.*)$/.exec(advice)![1];
  const args = execFileSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' })
    .trimEnd()
    .split('\n');
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const options = { 'bootstrap-server': text, 'replication-factor': text, topic: text, partitions: text, config: text };
  const { values } = parseArgs({ args, options: { ...options, create: flag, alter: flag, delete: flag } });
  expect(values['bootstrap-server']).toBe(broker.secure!.address);
  if (values.delete) return deleteTopic(values.topic!);
  if (values.alter) return grow(values.topic!, Number(values.partitions));
  const [name, value] = values.config!.split('=');
  const more = { replicationFactor: Number(values['replication-factor']), configEntries: [{ name, value }] };
  return createTopic(values.topic!, Number(values.partitions), more);
}

function adviceOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => expect.unreachable('it was not refused'),
    ({ message }: Error) => message,
  );
}

async function problemsOf(name: string): Promise<string[]> {
  return (await other.view(name).status()).problems.map(({ code }) => code);
}

it('two replicas create one view at once, and the broker refuses writes to its topic', async () => {
  const [first, second] = await Promise.all(
    [one, other].map((replica) => replica.view('free-eu').create('orders', EU)),
  );
  expect(second).toEqual(first);
  expect([await partitionsOf('free-eu'), await problemsOf('free-eu')]).toEqual([3, []]);
  await expect(write('free-eu')).rejects.toMatchObject({ type: 'MESSAGE_TOO_LARGE' });
});

it('a missing base is refused, although the broker creates topics on request', async () => {
  await expect(one.view('free-none').create('free-typo', EU)).rejects.toMatchObject({ code: 'not_found' });
  expect([await partitionsOf('free-typo'), await partitionsOf('free-none')]).toEqual([0, 0]);
});

it('a name that Kafka confuses with another is refused', async () => {
  await createTopic('free.uk', 1);
  await expect(one.view('free_uk').create('orders', EU)).rejects.toThrow(
    /collides with .*free\.uk.* Choose another name/,
  );
});

it('an ordinary empty topic is closed and grown, but is open again if the catalog refuses', async () => {
  for (const topic of ['free-auto', 'free-refused']) await createTopic(topic, 1);
  expect(await one.view('free-auto').create('orders', EU, TAKE_OVER)).toMatchObject({
    warnings: [{ reason: 'topic_closed' }, { reason: 'topic_exists' }],
  });
  expect(await partitionsOf('free-auto')).toBe(3);
  await expect(write('free-auto')).rejects.toMatchObject({ type: 'MESSAGE_TOO_LARGE' });

  const { id } = await one.filters.register({ name: 'archived', ...EU });
  await one.filters.archive(id);
  await expect(one.view('free-refused').create('orders', { filter_id: id, revision: 1 }, TAKE_OVER)).rejects.toThrow(
    'archived',
  );
  await write('free-refused');
  expect(await partitionsOf('free-refused')).toBe(1);
});

releaseTest('a topic is given back only with its groups at 0, and the login moves those that it may', async () => {
  const topic = 'free-retry';
  await createTopic(topic, 1, { configEntries: [{ name: 'max.message.bytes', value: '5000' }] });
  const view = one.view(topic);
  await view.create('orders', EU, TAKE_OVER);
  const commit = (groupId: string, offset: string) =>
    admin.setOffsets({ groupId, topic, partitions: [{ partition: 1, offset }] });
  for (const group of ['free-billing', 'audit']) await commit(group, '500');
  expect(await view.delete()).toMatchObject({ warnings: [{ reason: 'topic_kept' }] });
  expect(await adviceOf(view.delete({ giveBack: true }))).toContain('may not move the group audit');
  await expect(write(topic)).rejects.toMatchObject({ type: 'MESSAGE_TOO_LARGE' });

  await commit('audit', '0');
  const removed = { reason: 'offsets_removed', hint: expect.stringContaining('1:0 (fell from 500)') };
  expect(await other.view(topic).delete({ giveBack: true })).toMatchObject({
    warnings: [{ reason: 'topic_given_back' }, removed, removed],
  });
  await write(topic);
  const [found] = await admin.fetchOffsets({ groupId: 'free-billing', topics: [topic] });
  expect(found!.partitions).toContainEqual(expect.objectContaining({ partition: 1, offset: '0' }));
});

it("a copy of a group's offsets names just the rights that the login lacks, also in a dry run", async () => {
  await createTopic('refunds', 1);
  await one.view('free-moved').create('refunds', EU);
  await admin.setOffsets({ groupId: 'billing', topic: 'refunds', partitions: [{ partition: 0, offset: '0' }] });
  const copy = (...words: string[]) =>
    runHere(['view', 'copy-offsets', 'free-moved', '--address', oneAddress, ...words]);
  const refusal = (rights: string, resource: string) => ({
    code: 2,
    error: expect.stringMatching(
      `needs ${rights}\\. .*: kafka-acls \\S+ \\S+ ${resource} --add --allow-principal User:${KAFKA_USER} --operation Read\\n`,
    ),
  });
  expect(await copy('--group', 'billing', '--dry-run')).toMatchObject(
    refusal('Read on the group billing', '--group=billing'),
  );
  expect(await copy('--group', 'billing', '--to-group', 'free-moved')).toMatchObject({ code: 0 });
  expect(await copy('--group', 'free-moved', '--to-base')).toMatchObject(
    refusal('Read on the topic refunds', '--topic refunds'),
  );
});

it('a topic whose records were all deleted is not adopted', async () => {
  await createTopic('free-used', 1);
  await write('free-used');
  // KafkaJS deletes records only in a topic that its cached metadata has. This call loads it.
  expect(await admin.fetchTopicOffsets('free-used')).toMatchObject([{ high: '1' }]);
  await admin.deleteTopicRecords({ topic: 'free-used', partitions: [{ partition: 0, offset: '-1' }] });
  await expect(one.view('free-used').create('orders', EU)).rejects.toThrow('has held records');
});

it('a login that may change nothing gets commands to create, grow and delete the topic', async () => {
  await createTopic('payments', 2);
  const view = one.view('locked');
  const advice = await adviceOf(view.create('payments', EU));
  expect(advice).toContain('may not create the topic locked');
  await expect(view.status()).rejects.toMatchObject({ code: 'not_found' });
  await follow(advice);
  expect(await view.create('payments', EU)).not.toHaveProperty('warnings');

  await grow('payments', 4);
  const { problems } = await view.status();
  expect(problems).toMatchObject([{ code: 'topic_too_small' }]);
  await follow(problems[0]!.detail);
  expect(await problemsOf('locked')).toEqual([]);

  const deletion = await adviceOf(view.delete({ deleteTopic: true }));
  expect(await view.status()).toMatchObject({ state: 'active' });
  await view.delete();
  await follow(deletion);
  await vi.waitFor(() => expect(view.status()).rejects.toMatchObject({ code: 'not_found' }), PATIENT);
});

it('the empty topic grows with its base without any request, and a new base takes a new topic', async () => {
  await createTopic('events', 1);
  const view = one.view('free-events');
  await view.create('events', EU);
  await grow('events', 3);
  await untilPartitions('free-events', 3);

  await deleteTopic('events');
  expect(await problemsOf('free-events')).toEqual(['base_missing']);
  await createTopic('events', 2);
  expect(await problemsOf('free-events')).toEqual(['base_replaced']);
  await view.delete({ deleteTopic: true });
  await view.create('events', EU);
  expect([await partitionsOf('free-events'), await problemsOf('free-events')]).toEqual([2, []]);
});

releaseTest('apply carries exported views to an empty catalog, and checks their topics first', async () => {
  const file = ['free-a', 'free-b']
    .map((name) => `[views.${name}]\ntopic = "orders"\nfilter = 'to == "${name}"'\nas_table = "none"\n`)
    .join('\n');
  const emptyService = async () => (await serviceWith({ ...env, WINNOW_CATALOG_URL: databases.create() })).address;
  const [first, second] = [await emptyService(), await emptyService()];
  const apply = (address: string, text: string, ...more: string[]) =>
    winnow(['apply', '-', '--address', address, ...more], text);
  const exported = async (address: string) => (await winnow(['export', '--address', address])).out;

  const misspelt = await apply(first, `${file}[views.free-c]\ntopic = "ordres"\nfilter = "a == 1"`);
  expect(misspelt).toMatchObject({ code: 2, error: expect.stringContaining('no topic ordres') });
  expect([await partitionsOf('free-a'), await partitionsOf('ordres')]).toEqual([0, 0]);
  expect(await apply(first, file)).toMatchObject({ code: 0, error: '' });
  const error = expect.stringMatching(/^(\[views\.free-[ab]\] warning +other_winnow\..*\n){2}$/);
  expect(await apply(second, await exported(first), '--overrule', 'other_winnow')).toMatchObject({ code: 0, error });
  expect([await exported(second), (await apply(second, file)).out]).toEqual([file, 'No changes.\n']);
});

it('with a SASL login, a base is fetched once only if the setting is on and the login may read it', async () => {
  const [base, name, reader] = ['invoices', 'free-invoices', { username: 'reader', password: 'secret' }];
  const allowRead = (user: string, resourceType: AclEntry['resourceType'], resourceName: string) => {
    const resource = { resourceType, resourceName, resourcePatternType: ResourcePatternTypes.LITERAL };
    const right = { operation: AclOperationTypes.READ, permissionType: AclPermissionTypes.ALLOW };
    return admin.createAcls({ acl: [{ ...resource, ...right, principal: `User:${user}`, host: '*' }] });
  };
  const official = KafkaClient.start(broker.address);
  await official.createUser(reader.username, reader.password).finally(() => official.stop());
  for (const type of [AclResourceTypes.TOPIC, AclResourceTypes.GROUP]) await allowRead(reader.username, type, '*');
  await createTopic(base, 1);
  await write(base);
  await one.view(name).create(base, cel`true`);
  expect((await one.view(name).status()).fetching).toEqual({ mode: 'off' });

  /** Reads the record through a new replica, as a user that may read the base. */
  const readOnce = async (groupId: string) => {
    const { address, kafkaAddress } = await serviceWith({ ...env, WINNOW_KAFKA_FETCH_ONCE: 'true' });
    const fetching = async () => (await new Winnow({ address }).view(name).status()).fetching!;
    const before = await fetching();
    const sasl = { mechanism: 'scram-sha-256', ...reader } as const;
    const consumer = new Kafka({ brokers: [kafkaAddress!], sasl, logLevel: 0 }).consumer({
      groupId,
      maxWaitTimeInMs: 100,
    });
    await consumer.subscribe({ topic: name, fromBeginning: true });
    await new Promise((resolve) => void consumer.run({ eachMessage: async (record) => resolve(record) }));
    await consumer.disconnect();
    return { before, fetching, checked: async () => (await winnow(['kafka', 'check', '--address', address])).out };
  };
  const warning = 'may not read invoices. Give it Read on that topic';
  const refused = await readOnce('first');
  const fallback = { mode: 'fallback', detail: expect.stringContaining(warning), bytes_fetched: 0, bytes_spared: 0 };
  expect([refused.before, await refused.fetching()]).toEqual([fallback, fallback]);
  expect(await refused.checked()).toContain(warning);

  await allowRead(KAFKA_USER, AclResourceTypes.TOPIC, base);
  await vi.waitFor(async () => expect((await refused.fetching()).detail).toContain('tries again within'), PATIENT);
  const allowed = await readOnce('second');
  const { mode, bytes_fetched } = await allowed.fetching();
  expect([mode, bytes_fetched! > 0]).toEqual(['once', true]);
  expect(await allowed.checked()).not.toContain(warning);
});

it('without the broker, a filter can be changed, and the topics are unknown', async () => {
  await one.view('free-last').create('orders', EU);
  await broker.kill();
  await one.view('free-last').change(cel`region == "uk"`);
  expect(await other.view('free-last').status()).toMatchObject({
    revision: { filter_text: 'region == "uk"' },
    problems: [{ code: 'unknown', detail: expect.stringContaining("can't be reached") }],
  });
});
