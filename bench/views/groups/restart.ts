/** `bench:views -- restart`: prints what groups notice of a failover and of a rolling restart. */
import { setTimeout as pause } from 'node:timers/promises';
import type { GroupFigures } from '../../../test/support/replicas/readers.js';
import { restart, STEPS } from '../../../test/support/replicas/restart.js';
import { openGroupScene, withStops } from '../../../test/support/replicas/scene.js';
import { inTurns } from '../../support/harness.js';
import { printHead, printRow, rangeOf, ratiosOf } from '../table.js';
import type { GroupOptions } from './main.js';

export function measureRestarts(options: GroupOptions): Promise<void> {
  const { groups = 300, rounds, seconds = 15, builds, hasControl, isInTurn } = options;
  const sides = hasControl ? [...builds, { name: 'bare relay', build: undefined }] : builds;
  return withStops(async (defer) => {
    const scene = await openGroupScene({ groups, partitions: 1, hasRealTopics: hasControl }, defer);
    const plan = { isInTurn, settle: () => pause(1000 * seconds) };
    const results = await inTurns(sides, rounds, ({ build }) => restart(scene, build, plan));
    const figures = ['longestPauseMs', 'rebalances', 'missing', 'repeated', 'foreign', 'timeouts'] as const;
    for (const step of STEPS) {
      const column = (at: number, name: keyof GroupFigures): number[] => results.at(at)!.map((run) => run[step][name]);
      printHead([
        `${groups} groups, ${step}`,
        'Longest pause, ms',
        'Rebalances',
        'Missing',
        'Repeated',
        'Foreign',
        'Timeouts',
      ]);
      for (const [at, { name }] of sides.entries())
        printRow([name, ...figures.map((figure) => rangeOf(column(at, figure)))]);
      const ratios = ratiosOf(column(0, 'longestPauseMs'), column(-1, 'longestPauseMs'));
      console.log(hasControl ? `\nLongest pause ÷ the control's: ${ratios}\n` : '');
    }
    console.log(`A replica took ${rangeOf(results[0]!.map(({ longestStopMs }) => longestStopMs))} ms to stop.`);
  });
}
