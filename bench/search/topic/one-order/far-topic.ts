/** Finds one order in a topic of 48 partitions, from nearby and from far away. The broker has its default socket buffer. */
import { execFile } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { freePorts } from '../../../../test/support/free-ports.js';
import { KafkaClient } from '../../../../test/support/kafka/kafka-broker-client.js';
import { KAFKA_PASSWORD, KAFKA_USER } from '../../../../test/support/kafka/kafka-broker-security.js';
import { type KafkaBroker, startKafkaBroker } from '../../../../test/support/kafka/kafka-broker.js';
import { setQuota } from '../../../../test/support/kafka/quotas.js';
import { orderAt } from '../../../../test/support/datasets/orders.js';
import { chooseTlsCurve } from '../../../../test/support/tls-curve.js';
import { PRODUCER } from '../stage.js';
import { hostOver, type Link } from './far-link.js';
import { buildsOf, isWanted, type Plan, race, type Side } from './race.js';
import { raceViews } from './far-view.js';

/** They take 294 MB. */
const RECORDS = 500_000;
const PARTITIONS = 48;
const QUOTA_BYTES = 10e6;
/** A busy broker must not count as dead, but a restart waits this long. */
const SETTINGS = ['broker.session.timeout.ms=15000'];
const [NEAR, FAR, FARTHER] = [{ ms: 0 }, { ms: 30 }, { ms: 80 }];

export async function raceFarTopic(plan: Plan): Promise<void> {
  chooseTlsCurve(plan.folder);
  const [port] = (await freePorts(1)) as [number];
  const broker = await startKafkaBroker({
    settings: SETTINGS,
    isSecured: true,
    ports: { FAR: { port, protocol: 'PLAINTEXT' } },
  });
  const brokers = [broker];
  try {
    // kcat has nothing like connect_to, so it needs a listener that names the distant address.
    const far = `${hostOver(FAR)}:${port}`;
    await broker.restart([
      `advertised.listeners=PLAINTEXT://${broker.address},SECURE://${broker.secure!.address},FAR://${far}`,
    ]);
    const orders = await writeOrders(plan.folder);
    await fill(broker, 'orders', PARTITIONS, orders);
    await raceOneBroker(plan, broker, far);
    await raceViews(plan, far, NEEDLE);
    for (const [topic, partitions, batching] of [
      ['one partition', 1, PRODUCER],
      ['large batches', PARTITIONS, ['batch.size=600000', 'linger.ms=5000']],
      ['three brokers', PARTITIONS, PRODUCER],
    ] as const) {
      const name = `Far: ${topic}, 30 ms`;
      if (!isWanted(plan, name)) continue;
      for (const node of topic === 'three brokers' ? [2, 3] : [])
        brokers.push(await startKafkaBroker({ settings: SETTINGS, joins: { first: broker, node } }));
      await fill(broker, topic.replace(' ', '-'), partitions, orders, batching);
      await race(plan, name, buildsOf(plan, ['-F', NEEDLE, urlOf(brokers, FAR, topic.replace(' ', '-'))]));
    }
  } finally {
    await Promise.all(brokers.map((one) => one.stop()));
  }
}

/** It is among the last, so that `-m 1` has to read nearly all. */
const NEEDLE = orderAt(RECORDS - 1000).id;
const OLD_NEEDLE = orderAt(1000).id;

async function raceOneBroker(plan: Plan, broker: KafkaBroker, far: string): Promise<void> {
  const over = (link: Link): string => urlOf([broker], link, 'orders');
  const kcat = (address: string): Side => ({
    name: 'kcat, only reading',
    command: ['kcat', '-b', address, '-C', '-t', 'orders', '-q', '-f', '', '-c', String(RECORDS)],
    prints: '',
  });
  const oneId = (link: Link, ...more: string[]): Side[] => buildsOf(plan, ['-F', NEEDLE, over(link), ...more]);
  const byKey = ['true', over(FAR), '--key', NEEDLE];
  await race(plan, 'Far: one id, nearby', [...oneId(NEAR), kcat(broker.address)]);
  await race(plan, 'Far: one id, 30 ms', [...oneId(FAR), kcat(far)]);
  await race(plan, 'Far: one id, 80 ms', oneId(FARTHER));
  await race(plan, 'Far: --key, 30 ms', buildsOf(plan, byKey, [`record.key == "${NEEDLE}"`, over(FAR)]));
  await race(plan, 'Far: --key --latest, 30 ms', buildsOf(plan, [...byKey, '--latest'], null));
  await race(plan, 'Far: -m 1, 30 ms', oneId(FAR, '-m', '1'));
  await race(plan, 'Far: --newest -m 1, 30 ms', buildsOf(plan, ['-F', OLD_NEEDLE, over(FAR), '--newest', '-m', '1']));
  await race(plan, 'Far: 100 Mbit/s, 30 ms', oneId({ ...FAR, isNarrow: true }));
  await race(
    plan,
    'Far: --byte-rate 20MiB, 30 ms',
    buildsOf(plan, ['-F', NEEDLE, over(FAR), '--byte-rate', '20MiB'], null),
  );

  const { address, ca } = broker.secure!;
  const login = `${KAFKA_USER}:${encodeURIComponent(KAFKA_PASSWORD)}`;
  const secure = `kafkas://${login}@${address}/orders?sasl=plain&ca=${ca}&connect_to=${detourOf(address, FAR)}`;
  await race(plan, 'Far: TLS and SASL, 30 ms', buildsOf(plan, ['-F', NEEDLE, secure]));
  await setQuota(broker.address, { 'client-id': 'limited' }, QUOTA_BYTES);
  await race(plan, 'Far: a quota of 10 MB/s, 30 ms', buildsOf(plan, ['-F', NEEDLE, `${over(FAR)}&client_id=limited`]));
}

function urlOf(brokers: readonly KafkaBroker[], link: Link, topic: string): string {
  const detours = brokers.map(({ address }) => detourOf(address, link));
  return `kafka://${brokers[0]!.address}/${topic}?connect_to=${detours.join()}`;
}

function detourOf(address: string, link: Link): string {
  return `${address}=${hostOver(link)}:${address.split(':')[1]}`;
}

async function writeOrders(folder: string): Promise<string> {
  const file = join(folder, 'orders');
  for (let first = 0; first < RECORDS; first += 1000) {
    const orders = Array.from({ length: 1000 }, (_, at) => orderAt(first + at));
    appendFileSync(file, orders.map((order) => `${order.id}\t${JSON.stringify(order)}\n`).join(''));
    // The broker stands still unless this process reads its log.
    await setImmediate();
  }
  return file;
}

async function fill(
  { address }: KafkaBroker,
  topic: string,
  partitions: number,
  file: string,
  batching: readonly string[] = PRODUCER,
): Promise<void> {
  const client = KafkaClient.start(address);
  await client.createTopic(topic, {}, partitions).finally(() => client.stop());
  const settings = [...batching, 'partitioner=murmur2'].flatMap((one) => ['-X', one]);
  await promisify(execFile)('kcat', ['-P', '-b', address, '-t', topic, ...settings, '-K', '\t', '-l', file]);
}
