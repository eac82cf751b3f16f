/**
 * What readers at the end of a topic cost, and how long their records take. A record's delay runs from the moment it was
 * due to be produced until its receipt is written. On a quiet topic it runs from the moment the record was sent.
 */
import { figure } from '../../../src/cli/terminal-text.js';
import { inTurns } from '../../support/harness.js';
import { medianOf, printHead, printRow, rangeOf, ratiosOf } from '../table.js';
import { delaysIn, type Outcome, rateNotes, runLive, verdictOf, warmUpBroker } from './live-run.js';
import { allNs, percentile, type Reading, serviceNs } from './meter.js';
import { readsDirectly, type Side } from './options.js';
import { type Scene, topicText } from './scene.js';
import type { Wish } from './workload.js';

interface Run extends Reading, Pick<Outcome, 'peakMiB' | 'unread' | 'notes'> {
  /** Sorted. */
  readonly delaysMs: Float64Array;
}

const p99Of = ({ delaysMs }: Run): number => percentile(delaysMs, 0.99);

export async function measureLive(scene: Scene): Promise<void> {
  const { sides, viewCounts, rounds, recordsPerSecond, readers, stalled } = scene.options;
  const stalls = stalled > 0 ? `, and ${stalled} more that stall` : '';
  console.log(`${figure(recordsPerSecond)} records a second, ${topicText(scene)}. Readers: ${readers}${stalls}.`);
  console.log('CPU time is in µs per produced record, and delays are in ms.\n');
  await warmUpBroker(scene);
  const cpu = [
    scene.options.hasStreams ? 'Winnow or Streams' : 'Winnow',
    '÷ first',
    'Main thread',
    'Broker',
    'Readers',
    'All three',
    'Benchmark',
  ];
  const bytes = ['Bytes ÷ produced', 'Stored ÷ produced'];
  printHead(['Views', 'Side', ...cpu, ...bytes, 'p50', 'p99', 'p99.9', 'Peak MiB', 'Records']);
  const notes: string[] = [];
  for (const count of viewCounts) {
    const runsBySide = await inTurns(sides, rounds, (side) => run(scene, side, scene.wishes(side, count)));
    const directs = runsBySide[sides.findIndex(readsDirectly)];
    for (const [index, runs] of runsBySide.entries()) {
      const side = sides[index]!;
      printSide(scene, side.tenants ?? count, side, runs, runsBySide[0]!);
      const ofSide = [...addedDelay(runs, directs), ...runs.flatMap((one) => one.notes)];
      if (index > 0 && side.catalogDelayMs !== undefined)
        ofSide.unshift(`p99 ÷ that of the first side: ${ratiosOf(runs.map(p99Of), runsBySide[0]!.map(p99Of))}.`);
      if (side.driftFactor !== undefined) ofSide.unshift(driftShare(runs, runsBySide[0]!, side.driftFactor));
      notes.push(...ofSide.map((note) => `Views: ${side.tenants ?? count}, ${side.name}. ${note}`));
    }
  }
  if (notes.length > 0) console.log(`\n${notes.join('\n')}`);
}

async function run(scene: Scene, side: Side, wishes: readonly Wish[]): Promise<Run> {
  const outcome = await runLive(scene, side, wishes, async ({ measure, wait }) => ({
    phase: await measure(() => wait(scene.options.measuredMs)),
  }));
  const { phase, peakMiB, unread } = outcome;
  const notes = [...rateNotes(scene, phase), ...outcome.notes];
  return { ...phase, delaysMs: delaysIn(phase, outcome), peakMiB, unread, notes };
}

function driftShare(runs: readonly Run[], unwatched: readonly Run[], factor: number): string {
  const cost = (one: Run): number => serviceNs(one) / one.records;
  const percents = runs.map((one, round) => (100 * (cost(one) / cost(unwatched[round]!) - 1)) / factor);
  return `At its default interval, the watch adds ${rangeOf(percents, 2)} % of CPU time.`;
}

/** Subtracts the delay of the direct readers in the same round. */
function addedDelay(runs: readonly Run[], directs: readonly Run[] | undefined): string[] {
  if (directs === undefined || directs === runs || directs[0]!.unread === undefined) return [];
  const added = (share: number): string => {
    const [own, direct] = [runs, directs].map((among) => among.map((one) => percentile(one.delaysMs, share)));
    const differences = own!.map((ms, round) => ms - direct![round]!);
    return rangeOf(differences, 1);
  };
  return [`Added delay in ms: ${added(0.5)} at p50, ${added(0.99)} at p99.`];
}

function printSide({ options }: Scene, count: number, side: Side, runs: readonly Run[], firsts: readonly Run[]): void {
  const cpuUs = (of: (one: Run) => number, among = runs): number[] => among.map((one) => of(one) / one.records / 1000);
  const delaysMs = (share: number): number[] => runs.map((one) => percentile(one.delaysMs, share));
  const serviceUs = cpuUs(serviceNs);
  const byFirst = cpuUs(serviceNs, firsts).map((firstUs, round) => serviceUs[round]! / firstUs);
  const mainThreadUs = cpuUs((one) => one.mainThreadNs);
  const brokerUs = cpuUs((one) => one.brokerNs);
  const readersUs = cpuUs((one) => one.readersNs);
  const allUs = cpuUs(allNs);
  const benchUs = cpuUs((one) => one.benchNs);
  const sent = runs.map((one) => one.fromBrokerBytes / one.producedBytes);
  const stored = runs.map((one) => 1 + one.derivedBytes / one.producedBytes);
  const ofService = (text: string): string => (readsDirectly(side) ? '–' : text);
  printRow([
    String(count),
    side.name,
    ...[rangeOf(serviceUs, 1), rangeOf(byFirst, 2)].map(ofService),
    side.proxy === undefined ? '–' : medianOf(mainThreadUs, 1),
    rangeOf(brokerUs, 1),
    medianOf(readersUs, 1),
    rangeOf(allUs, 1),
    medianOf(benchUs, 1),
    rangeOf(sent, 2),
    medianOf(stored, 2),
    ...[0.5, 0.99, 0.999].map((share) => rangeOf(delaysMs(share), options.isQuiet ? 1 : 0)),
    ofService(rangeOf(runs.map((one) => one.peakMiB))),
    verdictOf(runs),
  ]);
}
