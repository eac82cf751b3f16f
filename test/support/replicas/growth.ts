/**
 * Replicas are added one by one behind round-robin, with `kafka.connection_age`, while groups read. After two ages, each
 * replica's main thread and fetches are counted.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { usageOf } from '../process-usage.js';
import type { ServiceProcess } from '../service-process.js';
import { balanceInTurn, HOSTS } from './haproxy.js';
import { type GroupFigures, whileReading } from './readers.js';
import { type Build, type GroupScene, withStops } from './scene.js';

/** With one more replica each. */
export interface GrowthStep extends GroupFigures {
  /** In cores. */
  readonly busiestMainThread: number;
  readonly newestShare: number;
}

/** For up to `patienceMs`, a count is repeated if the newest replica has had no fetch, as happens on a busy machine. */
export function grow(
  scene: GroupScene,
  build: Build,
  ageMs: number,
  countedMs: number,
  patienceMs = 0,
): Promise<GrowthStep[]> {
  return withStops(async (defer) => {
    // Without a handover, they stop at once in the end.
    const settings = { ...build.settings, WINNOW_KAFKA_CONNECTION_AGE: `${ageMs}ms` };
    const replicas: ServiceProcess[] = [];
    defer(() => Promise.allSettled(replicas.map((replica) => replica.stop())));
    const add = async (host: string) => replicas.push(await scene.startReplica(host, { ...build, settings }));
    await add(HOSTS[0]!);
    defer(balanceInTurn(scene));
    return whileReading(scene, scene.views, async (measure) => {
      const steps: GrowthStep[] = [];
      for (const [at, host] of HOSTS.entries()) {
        let load: Awaited<ReturnType<typeof loadOf>> | undefined;
        const figures = await measure(async () => {
          if (at > 0) await add(host);
          // The first has its share already. It only waits until connections move, as they do for the others.
          await pause(at > 0 ? 2 * ageMs : ageMs);
          const endMs = performance.now() + patienceMs;
          do load = await loadOf(replicas, countedMs);
          while (!(load.newestShare > 0) && performance.now() < endMs);
        });
        steps.push({ ...figures, ...load! });
      }
      return steps;
    });
  });
}

async function loadOf(replicas: readonly ServiceProcess[], countedMs: number) {
  const [before, startMs] = [await Promise.all(replicas.map(totalsOf)), performance.now()];
  await pause(countedMs);
  const after = await Promise.all(replicas.map(totalsOf));
  const grown = (name: 'mainMs' | 'fetches'): number[] => after.map((totals, at) => totals[name] - before[at]![name]);
  return {
    busiestMainThread: Math.max(...grown('mainMs')) / (performance.now() - startMs),
    newestShare: grown('fetches').at(-1)! / grown('fetches').reduce((sum, count) => sum + count),
  };
}

async function totalsOf({ address, pid }: ServiceProcess): Promise<{ mainMs: number; fetches: number }> {
  const metrics = await (await fetch(`${address}/metrics`)).text();
  const fetches = Number(/^winnow_kafka_fetches_total\{kind="Fetch"\} (\d+)/m.exec(metrics)?.[1] ?? 0);
  return { mainMs: usageOf(pid)!.mainThreadMs, fetches };
}
