/**
 * Views in a full deployment: three brokers, and two replicas of Winnow with one PostgreSQL catalog behind a round-robin
 * balancer. Every client logs in by SASL. Node 1 is the controller, so only nodes 2 and 3 are killed.
 *
 * CI has two of the readers, and no unclean election.
 */
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { ServiceProcess } from '../../support/service-process.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { type PostgresServer, startPostgres } from '../../support/catalog/postgres.js';
import type { Consumer, Library } from '../../support/consumers/driver.js';
import type { ConsumedRecord } from '../../support/consumers/protocol.js';
import { testSize } from '../../support/fuzz-mode.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { KAFKA_PASSWORD, KAFKA_USER } from '../../support/kafka/kafka-broker-security.js';
import { releaseTest } from '../../support/release-test.js';
import { startBalancer } from './balancer.js';
import { eventually, isWanted, type Reading, Scene, type Topic } from './scene.js';
import { placeOf, Traffic, type Written } from './traffic.js';

const TIMEOUT_MS = 600_000;
const HOSTS = ['127.0.0.2', '127.0.0.3'] as const;
const NODES = [1, 2, 3];

/**
 * kafkajs 2.2 isn't among them. It restarts itself when its coordinator dies, and its `fetcher.js` can then outlive its
 * runner and loop for ever, without any I/O. `deployment.release.test.ts` has it through a broker's restart and a move.
 */
const READERS = {
  java: ['java', {}],
  'java-848': ['java', { protocol: 'consumer' }],
  librdkafka: ['librdkafka', {}],
  'librdkafka-848': ['librdkafka', { protocol: 'consumer' }],
  // A library whose name the proxy doesn't know gets no progress markers.
  markerless: ['librdkafka', { software: 'unheard-of' }],
} satisfies Record<string, [Library, Reading]>;
type Reader = keyof typeof READERS;

interface Member {
  readonly reader: Reader;
  readonly group: string;
  readonly consumer: Consumer;
}

let scene: Scene;
let postgres: PostgresServer;
/** The scene runs the first replica. */
let second: ServiceProcess;
let startFirst: () => Promise<void>;
let stopBalancer: () => void;
let ca: string;

beforeAll(async () => {
  const replicated = ['default', 'offsets.topic', 'transaction.state.log'].map((of) => `${of}.replication.factor=3`);
  [scene, postgres] = await Promise.all([
    Scene.start({ brokers: 3, isSecured: true, settings: replicated }),
    startPostgres(),
  ]);
  const certificate = scene.certificate();
  ca = certificate.ca;
  const login = `${KAFKA_USER}:${encodeURIComponent(KAFKA_PASSWORD)}`;
  const brokers = scene.brokers.map(({ secure }) => secure!.address).join();
  const shared = {
    ...certificate.settings,
    WINNOW_POOL_WORKERS: '1',
    WINNOW_CATALOG_FILE: '',
    WINNOW_CATALOG_URL: postgres.createDatabase(),
    WINNOW_KAFKA_BROKER: `kafkas://${login}@${brokers}?sasl=plain&ca=${scene.broker.secure!.ca}`,
    WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1',
  };
  const settingsOf = (host: string) => ({ ...shared, WINNOW_KAFKA_LISTEN: `${host}:${scene.ports[0]}` });
  startFirst = () => scene.listen(settingsOf(HOSTS[0]));
  [, second] = await Promise.all([startFirst(), scene.serve(settingsOf(HOSTS[1]))]);
  stopBalancer = await startBalancer(scene.ports, HOSTS);
}, TIMEOUT_MS);

afterEach(() => scene.closeConsumers(), TIMEOUT_MS);

afterAll(async () => {
  stopBalancer();
  await Promise.all([second.stop(), scene.stop()]);
  await postgres.stop();
}, TIMEOUT_MS);

/** All readers have one client id, and their connections are spread over both replicas. */
function open(reader: Reader, view: Topic, group = `${view.name}-${reader}`, more: Reading = {}): Member {
  const [library, reading] = READERS[reader];
  const login = { mechanism: 'PLAIN', username: KAFKA_USER, password: KAFKA_PASSWORD, ca } as const;
  const common = { group, login, clientId: 'shared', isolation: 'read_committed', metadataMs: 1000 } as const;
  return { reader, group, consumer: scene.open(library, view, { ...common, ...reading, ...more }) };
}

function startProducer(): KafkaClient {
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
  return KafkaClient.start(scene.address, [
    'security.protocol=SASL_SSL',
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${ca}`,
    'sasl.mechanism=PLAIN',
    `sasl.jaas.config=${module} required username="${KAFKA_USER}" password="${KAFKA_PASSWORD}";`,
  ]);
}

/** Gives each partition the leader at its index. The copies are on `nodes`. */
async function lead(topic: string, leaders: readonly number[], nodes = NODES): Promise<void> {
  for (const [partition, leader] of leaders.entries()) {
    await scene.official.move({ topic, partition, nodes: [leader, ...nodes.filter((node) => node !== leader)] });
  }
  await eventually(async () => {
    for (const partition of leaders.keys()) await scene.official.elect({ topic, partition });
    expect(await scene.official.leaders(topic)).toEqual(leaders);
  });
  await expectInSync(topic, nodes);
}

function expectInSync(topic: string, nodes: readonly number[]): Promise<void> {
  return eventually(async () => {
    for (const inSync of await scene.official.inSync(topic)) expect(inSync).toEqual(nodes);
  });
}

/** Waits until every member has these records. A crash may cost a commit, so a record may come twice. */
async function expectArrived(members: readonly Member[], records: readonly ConsumedRecord[]): Promise<void> {
  expect(records).not.toEqual([]);
  await eventually(() => {
    const stalls = members.flatMap(({ group, consumer }) => {
      const arrived = new Set(consumer.records.map((record) => `${placeOf(record)} ${record.value}`));
      const missing = records.filter((record) => !arrived.has(`${placeOf(record)} ${record.value}`)).map(placeOf);
      const errors = [...new Set(consumer.errors)].slice(-3);
      return missing.length === 0 ? [] : [`${group} lacks ${missing.slice(0, 10).join()}. ${errors.join(' ')}`];
    });
    expect(stalls).toEqual([]);
  });
}

/**
 * Returns the last record of each key. No broker's cleaner may remove those. Any other may be gone from one broker's copy
 * and still be in another's, so a consumer may or may not get it.
 */
function lasting(records: readonly ConsumedRecord[]): ConsumedRecord[] {
  return [...new Map(records.map((record) => [`${record.partition} ${record.key}`, record])).values()];
}

it('a view loses and adds nothing while the cluster and its filter change', { timeout: TIMEOUT_MS }, async () => {
  const compacted = { 'cleanup.policy': 'compact', 'segment.ms': 3000, 'min.cleanable.dirty.ratio': 0.1 };
  const base = await scene.topic(3, { ...compacted, 'min.insync.replicas': 2 });
  const view = await scene.view(base, { ...cel`kind in ["old", "both"]`, as_table: 'none' });
  const names = testSize === 'quick' ? ['java', 'librdkafka'] : Object.keys(READERS);
  const members = (names as Reader[]).map((reader) => open(reader, view));
  const producer = startProducer();
  onTestFinished(() => producer.stop());
  const traffic = new Traffic(producer, base);

  /** Writes during the event, and waits until all have the last transaction in each partition. */
  async function outlast(event: () => Promise<unknown>): Promise<void> {
    await traffic.during(event);
    const last = [...traffic.committed.values()].filter(
      ({ kind, round }) => kind === 'both' && round === traffic.round - 1,
    );
    await expectArrived(
      members,
      last.map(({ record }) => record),
    );
  }

  await outlast(() => lead(base.name, [1, 2, 3]));
  await outlast(async () => {
    await lead(base.name, [2, 3, 1]);
    // Node 3 becomes the coordinator of the groups and of the transactions, so that its death hits them too.
    for (const topic of ['__consumer_offsets', '__transaction_state']) await lead(topic, [3]);
  });
  await outlast(() => scene.brokers[2]!.kill());
  await outlast(() => scene.killProxy());
  await outlast(async () => {
    await Promise.all([startFirst(), scene.brokers[2]!.restart()]);
    await lead(base.name, [3, 1, 2]);
  });

  const grown = { name: base.name, partitions: [0, 1, 2, 3, 4] };
  await outlast(async () => {
    // This is Java's admin client, whose client id changes after its login.
    await producer.grow(base.name, grown.partitions.length);
    traffic.partitions = grown.partitions;
  });

  // Everyone is past the rounds before `oldUntil`. Those from there to `newFrom` may meet either filter.
  const oldUntil = traffic.round;
  let newFrom = Infinity;
  await outlast(async () => {
    await scene.winnow.view(view.name).change(cel`kind in ["new", "both"]`);
    newFrom = traffic.round;
    await lead(base.name, [1, 2, 3, 1, 2]);
  });

  const log = await eventually(async () => {
    const read = await scene.log(grown, true);
    expect(read.ends, 'ends with the last marker').toEqual((await scene.log(grown)).ends);
    expect(read.records.length, 'records after compaction').toBeLessThan(traffic.committed.size);
    return read;
  });
  const stored = lasting(log.records).map((record) => traffic.committed.get(placeOf(record))!);
  expect(stored).toHaveLength(lasting([...traffic.committed.values()].map(({ record }) => record)).length);

  /** A record of an aborted transaction isn't in `traffic.committed`, so it fails like one that nobody wrote. */
  async function expectRead(readers: Member[], isDue: (one: Written) => boolean, isAllowed = isDue): Promise<void> {
    await expectArrived(
      readers,
      stored.filter(isDue).map(({ record }) => record),
    );
    for (const { group, consumer } of readers) {
      const allowed = consumer.records.map((record) => {
        const written = traffic.committed.get(placeOf(record));
        return written !== undefined && isAllowed(written) ? written.record : undefined;
      });
      expect(consumer.records, group).toEqual(allowed);
    }
  }

  await expectRead(
    members,
    ({ kind, round }) => kind === 'both' || kind === (round < oldUntil ? 'old' : round >= newFrom && 'new'),
    ({ kind, round }) => kind === 'both' || kind === 'new' || (kind === 'old' && round < newFrom),
  );
  // These read the log as compaction has left it, with the new filter alone.
  const late = (['java', 'markerless'] as const).map((reader) => open(reader, view, `${view.name}-${reader}-late`));
  await expectRead(late, ({ kind }) => kind === 'both' || kind === 'new');

  // Without markers, a position stays behind the last match.
  const matches = [...traffic.committed.values()].filter(({ kind }) => kind === 'both' || kind === 'new');
  const behindMatches = Object.fromEntries(matches.map(({ record }) => [record.partition, record.offset + 1]));
  const commits = [...members, ...late].map(({ reader, group }) => ({
    group,
    offsets: reader === 'markerless' ? behindMatches : log.ends,
  }));
  for (const { group, offsets } of commits) await scene.expectCommitted(group, offsets);
  await scene.closeConsumers();

  await traffic.transact('commit');
  await eventually(async () => {
    const { ends } = await scene.log(grown);
    const lags = commits.map(({ group, offsets }) => [
      group,
      grown.partitions.reduce((sum, partition) => sum + ends[partition]! - offsets[partition]!, 0),
    ]);
    for (const address of [scene.httpAddress, second.address]) {
      const { groups, problems, listener } = await new Winnow({ address }).view(view.name).status();
      expect(Object.fromEntries(groups.map(({ group, lag }) => [group, lag]))).toEqual(Object.fromEntries(lags));
      expect(problems).toEqual([]);
      expect(listener?.records_matched, 'records that this replica delivered').toBeGreaterThan(0);
    }
  });
  for (const address of [scene.httpAddress, second.address]) await scene.expectFetchMode(address);
});

releaseTest("a view's readers go back to where a new leader has cut the log", { timeout: TIMEOUT_MS }, async () => {
  const base = await scene.topic(1, { 'unclean.leader.election.enable': 'true' });
  await lead(base.name, [2], [2, 3]);
  const view = await scene.view(base);
  // librdkafka looks for a cut only in a partition that it keeps. After a lost session it takes its commit unchecked.
  const longSession = { sessionMs: 240_000 };
  const members = (['java', 'java-848', 'librdkafka', 'markerless'] as const).map((reader) =>
    open(reader, view, undefined, longSession),
  );
  const wanted: ConsumedRecord[] = [];
  async function writeAndRead(pattern: string): Promise<number[]> {
    // The broker would refuse an idempotent producer whose last batch it has lost.
    await scene.write(base, pattern, { config: { 'enable.idempotence': 'false' } });
    const matches = (await scene.log(base)).records.filter(isWanted);
    wanted.push(...matches);
    await expectArrived(members, matches);
    return matches.map(({ offset }) => offset);
  }

  await writeAndRead('.x.');
  await scene.brokers[2]!.kill();
  await expectInSync(base.name, [2]);
  expect(await writeAndRead('..x......')).toEqual([1, 5]);
  await scene.brokers[1]!.kill();
  await scene.brokers[2]!.restart();
  await expectInSync(base.name, [3]);
  expect(await writeAndRead('x..x....x....x')).toEqual([1, 3, 6, 11, 16]);
  for (const { group, consumer } of members) expect(wanted, group).toEqual(expect.arrayContaining(consumer.records));
});
