/** `bench:views -- growth`: prints each replica's load while replicas are added behind round-robin. */
import { grow, type GrowthStep } from '../../../test/support/replicas/growth.js';
import { HOSTS } from '../../../test/support/replicas/haproxy.js';
import { openGroupScene, withStops } from '../../../test/support/replicas/scene.js';
import { printHead, printRow, rangeOf, ratiosOf } from '../table.js';
import type { GroupOptions } from './main.js';

const COUNTED_MS = 8_000;

export function measureGrowth({ groups = 300, rounds, seconds = 15, builds }: GroupOptions): Promise<void> {
  return withStops(async (defer) => {
    const scene = await openGroupScene({ groups, partitions: 1, hasRealTopics: false }, defer);
    const runs: GrowthStep[][] = [];
    while (runs.length < rounds) runs.push(await grow(scene, builds[0]!.build!, 1000 * seconds, COUNTED_MS));
    const column = (at: number, name: keyof GrowthStep): number[] => runs.map((steps) => steps[at]![name]);
    const counts = ['longestPauseMs', 'rebalances', 'missing', 'repeated', 'foreign'] as const;
    console.log(`${groups} groups, and an age of ${seconds} s.\n`);
    printHead([
      'Replicas',
      'Busiest main thread, cores',
      "÷ one replica's",
      "The newest one's share of fetches",
      'Longest pause, ms',
      'Rebalances',
      'Missing',
      'Repeated',
      'Foreign',
    ]);
    for (const at of HOSTS.keys()) {
      const busiest = column(at, 'busiestMainThread');
      const load = [rangeOf(busiest, 2), ratiosOf(busiest, column(0, 'busiestMainThread'))];
      const others = counts.map((name) => rangeOf(column(at, name)));
      printRow([String(at + 1), ...load, rangeOf(column(at, 'newestShare'), 2), ...others]);
    }
  });
}
