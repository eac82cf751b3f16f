/** A server and the four groups' consumers, each in its own process. With one scan, all groups share a consumer. */
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { type ProcessUsage, usageOf } from '../../../test/support/process-usage.js';
import type { ServiceProcess } from '../../../test/support/service-process.js';
import type { Job, Method, Reading, Transfer } from './consumer.js';
import type { Partition } from './partitions.js';
import { timeQuietScans } from './quiet-shard.js';
import { type TopicName, TOPICS } from './topics.js';

/** What it took all groups to read one partition. */
export interface Turn {
  /** In the order of the topic's groups. */
  readonly readings: readonly Reading[];
  /** One for each consumer. */
  readonly transfers: readonly Transfer[];
  /** Empty unless the quiet shard ran. */
  readonly quietTimesMs: readonly number[];
  readonly seconds: number;
  /** How many slices the service ran; NaN for the file server. */
  readonly slices: number;
  readonly server: Cost;
  /** All together. */
  readonly consumers: Cost;
}

interface Cost {
  readonly cpuSeconds: number;
  /** Since the process started. */
  readonly peakMiB: number;
}

export interface Side {
  /** With `quietRecords`, a quiet shard scans that many records again and again meanwhile. */
  read(partition: Partition, quietRecords?: number): Promise<Turn>;
  stop(): Promise<void>;
}

export async function startSide(server: ServiceProcess, topic: TopicName, method: Method): Promise<Side> {
  const { groups } = TOPICS[topic];
  const names = groups.map(({ name }) => name);
  const namesByConsumer = method === 'one scan' ? [names] : names.map((name) => [name]);
  const consumers = namesByConsumer.map((own) => fork(join(import.meta.dirname, 'consumer.js'), [topic, ...own]));
  await Promise.all(consumers.map(answerOf));
  return { read, stop };

  async function read(partition: Partition, quietRecords?: number): Promise<Turn> {
    const job: Job = { address: server.address, method, partition };
    const slicesBefore = await countSlices();
    const [serverCost, consumersCost] = [meter([server.pid]), meter(consumers.map(({ pid }) => pid!))];
    const startedAt = performance.now();
    for (const consumer of consumers) consumer.send(job);
    const load = Promise.all(consumers.map(answerOf)) as Promise<Transfer[]>;
    const quietTimesMs =
      quietRecords === undefined
        ? []
        : await timeQuietScans(server.address, { partition, group: groups[0]!, records: quietRecords }, load);
    const transfers = await load;
    const seconds = (performance.now() - startedAt) / 1000;
    const readings = transfers.flatMap((transfer) => transfer.readings);
    const costs = { server: serverCost(), consumers: consumersCost() };
    return { readings, transfers, quietTimesMs, seconds, ...costs, slices: (await countSlices()) - slicesBefore };
  }

  async function countSlices(): Promise<number> {
    if (method === 'everything') return Number.NaN;
    const metrics = await (await fetch(`${server.address}/metrics`)).text();
    return Number(/^winnow_slice_seconds_count (\d+)$/m.exec(metrics)![1]);
  }

  async function stop(): Promise<void> {
    for (const consumer of consumers) consumer.kill();
    await server.stop();
  }
}

function answerOf(consumer: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const fail = (): void => reject(new Error('A consumer has failed.'));
    consumer.once('exit', fail).once('message', (answer) => {
      consumer.off('exit', fail);
      resolve(answer);
    });
  });
}

/** Returns what tells the processes' cost from now on. */
function meter(pids: readonly number[]): () => Cost {
  const total = (of: keyof ProcessUsage): number => pids.reduce((sum, pid) => sum + usageOf(pid)![of], 0);
  const beforeMs = total('allThreadsMs');
  return () => ({ cpuSeconds: (total('allThreadsMs') - beforeMs) / 1000, peakMiB: total('peakRssBytes') / 2 ** 20 });
}
