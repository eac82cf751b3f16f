/** Searches of a real cluster whose leader is killed. Node 1 is the controller, and the last node leads. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { MAIN, winnow } from '../../support/command.js';
import { testSize } from '../../support/fuzz-mode.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';

const TIMEOUT_MS = 600_000;
const NODES = testSize === 'quick' ? [1, 2] : [1, 2, 3];
/** Together they have 100 MB, which is more than a search fetches ahead of a reader that has stopped. */
const [RECORDS, RECORD_BYTES, RECORDS_AT_ONCE] = [2000, 50_000, 100];
/** Kafka's default, so the cluster notices the death as late as a user's does. */
const settings = ['broker.session.timeout.ms=9000'];
const topic = 'orders';
let brokers: KafkaBroker[];
let client: KafkaClient;

const eventually = (check: () => Promise<void>) => vi.waitFor(check, { timeout: 120_000, interval: 200 });
const numbers = (from: number, length: number): number[] => Array.from({ length }, (_, at) => from + at);

function write(some: readonly number[]): Promise<unknown> {
  const records = some.map((n) => ({ value: JSON.stringify({ n, text: '-'.repeat(RECORD_BYTES) }) }));
  return client.produce({ topic, records });
}

beforeAll(async () => {
  const first = await startKafkaBroker({ settings });
  const others = await Promise.all(
    NODES.slice(1).map((node) => startKafkaBroker({ settings, joins: { first, node } })),
  );
  brokers = [first, ...others];
  client = KafkaClient.start(first.address);
  await client.createTopic(topic);
  await client.move({ topic, nodes: NODES.toReversed() });
  await eventually(async () => {
    expect(await client.inSync(topic)).toEqual([NODES]);
    await client.elect({ topic });
    expect(await client.leaders(topic)).toEqual([NODES.at(-1)]);
  });
  for (let from = 0; from < RECORDS; from += RECORDS_AT_ONCE) await write(numbers(from, RECORDS_AT_ONCE));
}, TIMEOUT_MS);

afterAll(async () => {
  await client.stop();
  for (const broker of brokers.toReversed()) await broker.stop();
}, TIMEOUT_MS);

/** Starts `winnow grep` with the leader as its only address, and stops reading at its first output. */
async function begin(...words: string[]): Promise<() => Promise<object>> {
  const child = spawn(process.execPath, [MAIN, 'grep', ...words, `kafka://${brokers.at(-1)!.address}/${topic}`]);
  onTestFinished(() => void child.kill());
  const closed = once(child, 'close');
  let error = '';
  child.stderr.on('data', (chunk: Buffer) => (error += chunk.toString()));
  await once(child.stdout, 'readable');
  return async () => {
    const found: number[] = [];
    for await (const line of createInterface(child.stdout)) found.push((JSON.parse(line) as { n: number }).n);
    const [code] = await closed;
    // On a busy machine, a broker on loopback can seem distant.
    return { code, found, error: error.replace(/^winnow grep: The broker is far away.*\n/, '') };
  };
}

it('gives each match once to searches that run, follow or begin meanwhile', { timeout: TIMEOUT_MS }, async () => {
  const running = await begin('true');
  const following = await begin(`n >= ${RECORDS - 1}`, '--follow', '--since', '1h', '-m2');
  await brokers.at(-1)!.kill();
  const list = brokers.map(({ address }) => address).toReversed();
  const beginning = winnow(['grep', '-c', `n < ${RECORDS}`, `kafka://${list.join()}/${topic}`]);
  const followed = following();
  expect(await running()).toEqual({ code: 0, found: numbers(0, RECORDS), error: '' });
  expect(await beginning).toEqual({ code: 0, out: `${RECORDS}\n`, error: '' });
  await write([RECORDS]);
  expect(await followed).toMatchObject({ code: 0, found: [RECORDS - 1, RECORDS] });
});
