/**
 * Freezes the service while the producer goes on, and measures three phases: before the freeze, from the freeze until all
 * readers have caught up, and after that.
 *
 * CPU time is divided by the records that were served in a phase, not by those that were produced. For example, if a tenth
 * of all receipts came in a phase, it served a tenth of the topic. So the figure is also right if readers stay behind.
 */
import { figure } from '../../../src/cli/terminal-text.js';
import { processNanoseconds } from '../../../test/support/process-usage.js';
import { inTurns } from '../../support/harness.js';
import { printHead, printRow, rangeOf } from '../table.js';
import { limitCpu } from './cpu-limit.js';
import { delaysIn, type LiveRun, type Outcome, type Phase } from './live-run.js';
import { rateNotes, runLive, verdictOf, warmUpBroker } from './live-run.js';
import { percentile } from './meter.js';
import type { Options, Side } from './options.js';
import { type Scene, topicText } from './scene.js';
import type { Wish } from './workload.js';

/** Readers have caught up once none lacks a record that is older. */
const LAG_MS_MAX = 500;
const LOOK_EVERY_MS = 100;
/** With 1.3 times the CPU time that it needs, a service whose cost stays the same catches up in 3.3 times the freeze. */
const CATCH_UP_FREEZES_MAX = 10;
const PHASES = ['before', 'catching up', 'after'];

interface Trial {
  /** In the order of PHASES. */
  readonly phases: readonly [Phase, Phase, Phase];
  readonly thawedAtMs: number;
  /** From the end of the freeze. Infinite if the readers didn't catch up. */
  readonly catchUpMs: number;
}

interface PhaseFigures extends Phase {
  readonly servedRecords: number;
  /** Without the freeze. */
  readonly runningMs: number;
  readonly delaysMs: Float64Array;
}

interface Run extends Pick<Trial, 'catchUpMs'>, Pick<Outcome, 'peakMiB' | 'unread' | 'notes'> {
  readonly phases: readonly PhaseFigures[];
}

export async function measureOverload(scene: Scene): Promise<void> {
  const { sides, viewCounts, rounds, recordsPerSecond, readers, freezeMs, cpuLimit } = scene.options;
  const limit = cpuLimit === undefined ? '' : `, and then gets ${cpuLimit} times the CPU time that it needed before`;
  console.log(`${figure(recordsPerSecond)} records a second, ${topicText(scene)}. Readers: ${readers}.`);
  console.log(`The service is frozen for ${freezeMs / 1000} s${limit}.`);
  await warmUpBroker(scene);
  for (const count of viewCounts) {
    const runsBySide = await inTurns(sides, rounds, (side) => run(scene, side, scene.wishes(side, count)));
    console.log('');
    printRuns(count, sides, runsBySide);
    for (const [index, runs] of runsBySide.entries())
      for (const note of runs.flatMap(({ notes }) => notes)) console.log(`\n${sides[index]!.name}: ${note}`);
  }
}

async function run(scene: Scene, side: Side, wishes: readonly Wish[]): Promise<Run> {
  const outcome = await runLive(scene, side, wishes, (live) => freezeAndWatch(live, scene.options));
  const { arrivals, written, thawedAtMs, catchUpMs, peakMiB, unread } = outcome;
  const phases = outcome.phases.map((phase): PhaseFigures => {
    const { fromMs, toMs } = phase;
    const receipts = arrivals.filter(({ atMs }) => atMs >= fromMs && atMs < toMs).length;
    return {
      ...phase,
      servedRecords: (written * receipts) / arrivals.length,
      runningMs: toMs - (phase === outcome.phases[1] ? thawedAtMs : fromMs),
      delaysMs: delaysIn(phase, outcome),
    };
  });
  const notes = [...phases.flatMap((phase) => rateNotes(scene, phase)), ...outcome.notes];
  if (percentile(phases[0]!.delaysMs, 0.99) > LAG_MS_MAX)
    notes.push('The readers were behind before the freeze, so this trial shows nothing. Give a lower --rate.');
  return { phases, catchUpMs, peakMiB, unread, notes };
}

async function freezeAndWatch(live: LiveRun, { measuredMs, freezeMs, cpuLimit }: Options): Promise<Trial> {
  const { servicePids, measure, wait } = live;
  const [startMs, usedNs] = [performance.now(), servicePids.map(processNanoseconds)];
  const before = await measure(() => wait(measuredMs));
  const elapsedNs = (performance.now() - startMs) * 1e6;
  const neededCores = servicePids.map((pid, replica) => (processNanoseconds(pid) - usedNs[replica]!) / elapsedNs);

  let lifts: (() => void)[] = [];
  let [thawedAtMs, catchUpMs] = [NaN, NaN];
  try {
    const catchingUp = await measure(async () => {
      await freeze(live, freezeMs);
      thawedAtMs = performance.now();
      if (cpuLimit !== undefined) lifts = servicePids.map((pid, at) => limitCpu(pid, cpuLimit * neededCores[at]!));
      catchUpMs = await timeToCatchUp(live, CATCH_UP_FREEZES_MAX * freezeMs);
    });
    const after = await measure(() => wait(measuredMs));
    return { phases: [before, catchingUp, after], thawedAtMs, catchUpMs };
  } finally {
    for (const lift of lifts) lift();
  }
}

async function freeze({ servicePids, wait, isWithin }: LiveRun, freezeMs: number): Promise<void> {
  for (const pid of servicePids) process.kill(pid, 'SIGSTOP');
  try {
    const frozen = wait(freezeMs);
    // The first look reads all receipts so far, and now that takes nothing from the service.
    isWithin(LAG_MS_MAX);
    await frozen;
  } finally {
    for (const pid of servicePids) process.kill(pid, 'SIGCONT');
  }
}

async function timeToCatchUp({ wait, isWithin }: LiveRun, waitMsMax: number): Promise<number> {
  for (const startMs = performance.now(); performance.now() - startMs < waitMsMax; await wait(LOOK_EVERY_MS))
    if (isWithin(LAG_MS_MAX)) return performance.now() - startMs;
  return Infinity;
}

const cpuUs = ({ winnowNs, servedRecords }: PhaseFigures): number => winnowNs / servedRecords / 1000;

/** One column for each side. */
function printRuns(count: number, sides: readonly Side[], runsBySide: readonly (readonly Run[])[]): void {
  const row = (name: string, decimals: number, of: (one: Run) => number): void =>
    printRow([name, ...runsBySide.map((runs) => rangeOf(runs.map(of), decimals))]);
  const rows = (name: string, decimals: number, of: (phase: PhaseFigures, one: Run) => number, from = 0): void => {
    for (let at = from; at < PHASES.length; at += 1)
      row(`${name}, ${PHASES[at]}`, decimals, (one) => of(one.phases[at]!, one));
  };
  const sum = ({ phases }: Run, key: keyof Phase): number => phases.reduce((total, phase) => total + phase[key], 0);
  printHead([`Views: ${count}`, ...sides.map(({ name }) => name)]);
  rows('CPU µs a record', 1, cpuUs);
  rows('That ÷ before', 2, (phase, { phases }) => cpuUs(phase) / cpuUs(phases[0]!), 1);
  rows('Cores', 2, ({ winnowNs, runningMs }) => winnowNs / runningMs / 1e6);
  row('Seconds to catch up', 1, ({ catchUpMs }) => catchUpMs / 1000);
  rows('Bytes ÷ produced', 2, ({ fromBrokerBytes, producedBytes }) => fromBrokerBytes / producedBytes);
  row('Bytes ÷ produced, in all', 2, (one) => sum(one, 'fromBrokerBytes') / sum(one, 'producedBytes'));
  for (const percent of [50, 99])
    for (const at of [0, 2])
      row(`Delay p${percent} in ms, ${PHASES[at]}`, 0, ({ phases }) => percentile(phases[at]!.delaysMs, percent / 100));
  row('Peak MiB', 0, ({ peakMiB }) => peakMiB);
  printRow(['Records', ...runsBySide.map(verdictOf)]);
}
