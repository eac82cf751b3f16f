/** A life's cluster as a real broker. Its consumer is kcat, which joins, reads to the end, commits and leaves in one go. */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import kafkajs from 'kafkajs';
import { eventually } from '../../support/http-service.js';
import type { Cluster, Reading, Subscription } from './cluster.js';
import { HEADER } from './records.js';

const KCAT_MS_MAX = 60_000;
/** The most that a broker allows. On a busy machine, the default of a minute could end within a life. */
const TRANSACTION_MS_MAX = 900_000;

export async function realCluster(address: string): Promise<Cluster> {
  const kafka = new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING, retry: { retries: 12 } });
  const admin = kafka.admin();
  const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
  const producer = kafka.producer({ createPartitioner });
  const transactional = kafka.producer({
    createPartitioner,
    transactionalId: `life-${randomUUID()}`,
    transactionTimeout: TRANSACTION_MS_MAX,
  });
  let transaction: kafkajs.Transaction | undefined;
  const clients = [admin, producer, transactional];
  await Promise.all(clients.map((client) => client.connect()));
  return {
    isMock: false,
    address,
    url: address,
    async createTopic(topic, _view, numPartitions) {
      await admin.createTopics({ topics: [{ topic, numPartitions }], waitForLeaders: false });
      await eventually(() => admin.fetchTopicOffsets(topic).then(Boolean, () => false));
    },
    // The topics stay, because kafkajs fails for good once one that it knows is gone.
    clear: () => undefined,
    async append(topic, records) {
      const sender = records[0]!.state === 'open' ? (transaction ??= await transactional.transaction()) : producer;
      const messages = records.map(({ key, value, partition, header }) => ({
        key,
        value,
        partition,
        headers: { [HEADER]: header },
      }));
      await sender.send({ topic, messages });
    },
    async endTransaction(topic, outcome, ends) {
      await transaction![outcome]();
      transaction = undefined;
      await eventually(async () =>
        (await admin.fetchTopicOffsets(topic)).every(({ partition, high }) => Number(high) === ends[partition]),
      );
    },
    commitDuringAssignment() {
      throw new Error("A real broker can't time a commit.");
    },
    deleteRecords: (topic, partition, before) =>
      admin.deleteTopicRecords({ topic, partitions: [{ partition, offset: String(before) }] }),
    async deleteGroup(group) {
      if ((await admin.listGroups()).groups.some(({ groupId }) => groupId === group)) await admin.deleteGroups([group]);
    },
    setOpen() {
      throw new Error('This broker has no authorizer.');
    },
    join: async (subscription) => ({
      read: () => readWithKcat(subscription),
      reconnect: async () => undefined,
      leave: async () => undefined,
    }),
    stop: async () => void (await Promise.all(clients.map((client) => client.disconnect()))),
  };
}

async function readWithKcat({ address, topic, group, policy }: Subscription): Promise<Reading> {
  const settings = [
    `auto.offset.reset=${policy}`,
    `client.id=${group}`,
    'fetch.wait.max.ms=20',
    'isolation.level=read_committed',
  ];
  const words = ['-b', address, '-e', '-J', ...settings.flatMap((one) => ['-X', one]), '-G', group, topic];
  const { stdout, stderr } = await promisify(execFile)('kcat', words, { timeout: KCAT_MS_MAX, killSignal: 'SIGKILL' });
  const positions: number[] = [];
  for (const [, partition, offset] of stderr.matchAll(/Reached end of topic \S+ \[(\d+)\] at offset (\d+)/g))
    positions[Number(partition)] = Number(offset);
  const lines = stdout.split('\n').filter(Boolean);
  const deliveries = lines.map(
    (line) => JSON.parse(line) as { partition: number; offset: number; payload: string | null; headers?: string[] },
  );
  return {
    deliveries: deliveries.map(({ partition, offset, payload, headers }) => ({
      partition,
      offset,
      value: payload,
      header: headers?.[0] === HEADER ? headers[1] : undefined,
    })),
    positions,
  };
}
