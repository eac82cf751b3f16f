/**
 * Two steps behind the shipped HAProxy files, which are measured apart. In the *failover*, the only replica stops, and
 * two cold ones take over. In the *rolling restart*, those two are restarted in turn. The control has bare TCP relays.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { balanceByBroker, balanceInTurn, HOSTS } from './haproxy.js';
import { type GroupFigures, whileReading } from './readers.js';
import { type Build, type GroupScene, withStops } from './scene.js';

/** A bare relay stays away about as long as Winnow takes to start. */
const RELAY_AWAY_MS = 4400;

export const STEPS = ['failover', 'rolling'] as const;

export interface RestartPlan {
  readonly isInTurn?: boolean;
  /**
   * Starts the standby only after the failover. If the standby is ready first, it gets the connections, and they are
   * still moving back when the rolling restart begins.
   */
  readonly isStandbyLate?: boolean;
  /** Waits after each start of the rolling restart. `ended` has a line for each connection that has ended since. */
  settle(turn: number, ended: readonly string[]): Promise<unknown>;
}

export interface RestartFigures extends Record<(typeof STEPS)[number], GroupFigures> {
  /** In the rolling restart. */
  readonly longestStopMs: number;
  /** The connections that HAProxy itself has closed in it. */
  readonly cut: number;
}

/** Without `build`, bare relays take the place of the replicas. */
export function restart(scene: GroupScene, build: Build | undefined, plan: RestartPlan): Promise<RestartFigures> {
  return withStops(async (defer) => {
    const settings = { ...build?.settings, ...(plan.isInTurn && { WINNOW_KAFKA_BEHIND_BALANCER: 'true' }) };
    const start = (at: number): Promise<{ stop(): Promise<void> }> =>
      build ? scene.startReplica(HOSTS[at]!, { ...build, settings }) : scene.startBareRelay(HOSTS[at]!);
    const first = scene.port % 2;
    const replicas = new Map([[first, await start(first)]]);
    defer(() => Promise.allSettled([...replicas.values()].map((replica) => replica.stop())));
    const ended: string[] = [];
    let [cut, longestStopMs] = [0, 0];
    const onLine = (line: string): void => {
      ended.push(line);
      if (/ [DU]\S \d+\//.test(line)) cut++;
    };
    defer((plan.isInTurn ? balanceInTurn : balanceByBroker)(scene, onLine));

    const replace = async (stopped: number, started: readonly number[]): Promise<void> => {
      const startMs = performance.now();
      await replicas.get(stopped)!.stop();
      longestStopMs = Math.max(longestStopMs, performance.now() - startMs);
      if (!build) await pause(RELAY_AWAY_MS);
      await Promise.all(started.map(async (at) => replicas.set(at, await start(at))));
    };
    return whileReading(scene, build ? scene.views : scene.realTopics, async (measure) => {
      const failover = await measure(() => replace(first, plan.isStandbyLate ? [first] : [0, 1]));
      if (plan.isStandbyLate) replicas.set(1 - first, await start(1 - first));
      cut = longestStopMs = 0;
      const rolling = await measure(async () => {
        // The broker's first replica goes first.
        for (const [turn, at] of [first, 1 - first].entries()) {
          await replace(at, [at]);
          ended.length = 0;
          await plan.settle(turn, ended);
        }
      });
      return { failover, rolling, longestStopMs, cut };
    });
  });
}
