/** A server and the four groups' consumers, each in its own process. */
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { ORBIT_GROUPS } from '../datasets/orbit-filters.js';
import { type ProcessUsage, usageOf } from '../macro/process-usage.js';
import type { ServiceProcess } from '../service-process.js';
import type { Job, Reading } from './consumer.js';
import type { Partition } from './partitions.js';

/** What it took all groups to read one partition. */
export interface Turn {
  /** In the order of `ORBIT_GROUPS`. */
  readonly readings: readonly Reading[];
  readonly seconds: number;
  readonly server: Cost;
  /** All four together. */
  readonly consumers: Cost;
}

interface Cost {
  readonly cpuSeconds: number;
  /** Since the process started. */
  readonly peakMiB: number;
}

export interface Side {
  read(partition: Partition): Promise<Turn>;
  stop(): Promise<void>;
}

export async function startSide(server: ServiceProcess, isOffloaded: boolean): Promise<Side> {
  const consumers = ORBIT_GROUPS.map((_, group) => fork(join(import.meta.dirname, 'consumer.js'), [String(group)]));
  await Promise.all(consumers.map(answerOf));
  return { read, stop };

  async function read(partition: Partition): Promise<Turn> {
    const job: Job = { address: server.address, isOffloaded, partition };
    const [serverCost, consumersCost] = [meter([server.pid]), meter(consumers.map(({ pid }) => pid!))];
    const startedAt = performance.now();
    for (const consumer of consumers) consumer.send(job);
    const readings = (await Promise.all(consumers.map(answerOf))) as Reading[];
    const seconds = (performance.now() - startedAt) / 1000;
    return { readings, seconds, server: serverCost(), consumers: consumersCost() };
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
