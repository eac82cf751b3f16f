/**
 * Many views of one live topic, whose readers join and leave at random. They share passes in every order, and each
 * must get exactly its matches. `TEST_MINUTES` sets how long they do.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import kafkajs from 'kafkajs';
import { expect, it, onTestFinished } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { fuzzSeed, testSize } from '../../support/fuzz-mode.js';
import { endingWithUs } from '../../support/installed.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { Seeded } from '../../support/random/seeded.js';
import { Scene } from './scene.js';

const [VIEWS, MINUTES] = testSize === 'quick' ? [5, 0.05] : [20, 0.4];
const RUN_MS = 60_000 * Number(process.env['TEST_MINUTES'] ?? MINUTES);
const PARTITIONS = 3;

/** Far longer than a reader waits for its next match, even on a busy machine. Its whole time depends on the producer. */
const SILENCE_MS_MAX = 90_000;

/** The number of the view that a record matches. */
function kindOf(partition: number, offset: number): number {
  return (offset * 7 + partition) % VIEWS;
}

/** Reads a view from `from` until every partition has a match at `until` or later, and checks each record. */
async function read(address: string, view: number, from: number, until: number, bytesMax: number): Promise<number> {
  const settings = ['-X', `fetch.message.max.bytes=${bytesMax}`, '-u', '-q', '-f', '%p %o %s\n'];
  const parameters = ['-C', '-b', address, '-m', '60', '-t', `kind-${view}`, '-o', String(from), ...settings];
  const kcat = spawn(...endingWithUs('KILL', 'kcat', parameters));
  const silence = setTimeout(() => kcat.kill(), SILENCE_MS_MAX);
  const next = Array.from({ length: PARTITIONS }, () => from);
  let count = 0;
  try {
    for await (const line of createInterface({ input: kcat.stdout })) {
      const partition = Number(line.split(' ')[0]);
      // Matches of the other partitions must not hide one that has stalled.
      if (next[partition] === Math.min(...next)) silence.refresh();
      let offset = next[partition]!;
      while (kindOf(partition, offset) !== view) offset += 1;
      expect(line).toBe(`${partition} ${offset} ${JSON.stringify({ offset, kind: view })}`);
      next[partition] = offset + 1;
      count += 1;
      if (next.every((one) => one > until)) return count;
    }
    throw new Error(`The reader of view ${view} from ${from} to ${until} got no further than ${next}.`);
  } finally {
    clearTimeout(silence);
    kcat.kill('SIGKILL');
  }
}

it(`each reader of ${VIEWS} views gets exactly its matches`, { timeout: RUN_MS + 300_000 }, async ({ annotate }) => {
  const scene = await Scene.on(sharedBroker());
  onTestFinished(() => scene.stop());
  await scene.listen();
  const { name: topic, partitions } = await scene.topic(PARTITIONS);
  for (let view = 0; view < VIEWS; view++) await scene.winnow.view(`kind-${view}`).create(topic, cel`kind == ${view}`);
  const kafka = new kafkajs.Kafka({ brokers: [scene.broker.address], logLevel: 0, connectionTimeout: 30_000 });
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner, idempotent: true });
  await producer.connect();
  onTestFinished(() => producer.disconnect());

  const random = new Seeded(fuzzSeed(1));
  const run = { end: 0, readers: 0, matches: 0, isOver: false };
  const write = async (): Promise<void> => {
    while (!run.isOver) {
      const offsets = Array.from({ length: 1 + random.below(12) }, (_, at) => run.end + at);
      const messages = partitions.flatMap((partition) =>
        offsets.map((offset) => ({ partition, value: JSON.stringify({ offset, kind: kindOf(partition, offset) }) })),
      );
      await producer.send({ topic, messages });
      run.end += offsets.length;
    }
  };
  const endsAtMs = performance.now() + RUN_MS;
  const comeAndGo = async (view: number): Promise<void> => {
    while (performance.now() < endsAtMs && !run.isOver) {
      const from = Math.max(run.end - random.pick([0, 0, 30, 300, 3000]), 0);
      const bytesMax = random.pick([2 ** 20, 2 ** 20, 2000]);
      const count = await read(scene.address, view, from, run.end + random.pick([100, 1000, 4000]), bytesMax);
      run.readers += 1;
      run.matches += count;
    }
  };
  // Some views have a second reader, at other offsets.
  const readers = Array.from({ length: VIEWS + 5 }, (_, at) => comeAndGo(at % VIEWS));
  await Promise.all([write(), Promise.all(readers).finally(() => (run.isOver = true))]);

  await annotate(`${run.readers} readers got ${run.matches} matches of ${run.end * PARTITIONS} records`);
  expect(run.readers).toBeGreaterThanOrEqual(readers.length);
  await scene.expectFetchMode();
  const metrics = await (await fetch(`${scene.httpAddress}/metrics`)).text();
  expect(metrics).toMatch(/^winnow_kafka_withheld_total\{reason="filter_failed"\} 0$/m);
});
