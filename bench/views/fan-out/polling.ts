/** Consumers of librdkafka that poll a silent topic with `fetch.wait.max.ms=0`, each through its own view. */
import { spawn } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { endingWithUs } from '../../../test/support/installed.js';
import { inTurns } from '../../support/harness.js';
import { usageOf } from '../../../test/support/process-usage.js';
import type { Listener } from '../stage.js';
import { printHead, printRow, rangeOf } from '../table.js';
import type { Side } from './options.js';
import type { Scene } from './scene.js';

export async function measurePolling(scene: Scene): Promise<void> {
  const { sides, viewCounts, rounds, hasLogins, hasTls, replicas } = scene.options;
  if (hasLogins || hasTls || replicas > 1 || sides.some(({ listener }) => listener === undefined))
    throw new Error('polling goes with none of --direct, --private, --replicas and --tls.');
  printHead(['Consumers', 'Side', 'Fetches a second', 'Main thread, %']);
  for (const count of viewCounts) {
    const runsBySide = await inTurns(sides, rounds, (side) => run(scene, side, count));
    for (const [index, runs] of runsBySide.entries()) {
      const cells = [rangeOf(runs.map(({ rate }) => rate)), rangeOf(runs.map(({ percent }) => percent))];
      printRow([String(count), sides[index]!.name, ...cells]);
    }
  }
}

async function run(scene: Scene, side: Side, count: number): Promise<{ rate: number; percent: number }> {
  const opened = await scene.open(side, scene.wishes(side, count));
  const listener = opened.listeners[0]!;
  const words = ['-C', '-q', '-b', listener.address, '-o', 'end', '-X', 'fetch.wait.max.ms=0', '-t'];
  const consumers = opened.wishes.map(({ name }) => spawn(...endingWithUs('KILL', 'kcat', [...words, name])));
  try {
    await setTimeout(scene.options.warmUpMs);
    const before = await totalsOf(listener);
    await setTimeout(scene.options.measuredMs);
    const after = await totalsOf(listener);
    if (consumers.some(({ exitCode }) => exitCode !== null)) throw new Error('A consumer has ended.');
    const ms = after.atMs - before.atMs;
    return {
      rate: (1000 * (after.fetches - before.fetches)) / ms,
      percent: (100 * (after.busyMs - before.busyMs)) / ms,
    };
  } finally {
    for (const consumer of consumers) consumer.kill('SIGKILL');
    await opened.close();
  }
}

async function totalsOf({ service }: Listener): Promise<Record<'fetches' | 'busyMs' | 'atMs', number>> {
  const metrics = await (await fetch(`${service.address}/metrics`)).text();
  const fetches = Number(/^winnow_kafka_fetches_total\{kind="Fetch"\} (\d+)/m.exec(metrics)?.[1]);
  return { fetches, busyMs: usageOf(service.pid)!.mainThreadMs, atMs: performance.now() };
}
