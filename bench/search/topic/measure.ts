/** Runs the cases on a stage, and prints a row for each. Builds take turns, and must print the same bytes. */
import { createHash } from 'node:crypto';
import { spreadOf } from '../../support/harness.js';
import type { ServiceProcess } from '../../../test/support/service-process.js';
import { cell, timeCommand, type TimedCommand } from '../../support/time-command.js';
import { type Peer, type Race, selectCases } from './cases.js';
import { countRoundTrips } from './round-trips.js';
import type { Stage } from './stage.js';
import { serviceOn, timeSearch, WARM_UP_SEARCHES } from './warm-service.js';

export interface Plan {
  /** The command of this build, and perhaps that of another. */
  readonly mains: readonly string[];
  readonly rounds: number;
  /** A case runs if its name contains one of these texts. */
  readonly only: readonly string[];
  /** For counting round trips. With 0 they aren't counted. */
  readonly delayMs: number;
  /** The commands keep their caches here. */
  readonly folder: string;
}

/** The rounds of each build. */
type Runs = readonly (readonly TimedCommand[])[];

const TIMES = ['processorMs', 'wallMs'] as const;

export async function measure(stage: Stage, plan: Plan): Promise<void> {
  const { searches, peers, races } = selectCases(stage, plan.only);
  const compares = plan.mains.length > 1;

  console.log(`${stage.records} records in ${stage.partitions} partitions, ${plan.rounds} rounds: median (min–max)`);
  if (races.length > 0) await runRaces(races, plan);
  if (searches.length + peers.length === 0) return;
  const ofOther = compares ? ['CPU, other ÷ this', 'Wall, other ÷ this', "Other's peak MiB"] : [];
  printHead(['Case', 'Lines', 'Checksum', 'CPU seconds', 'Wall seconds', 'Peak MiB', ...ofOther]);
  for (const search of searches) {
    const runs = await ('grep' in search ? timeGreps(search.grep, plan) : timeServices(search.request, stage, plan));
    printRow([search.name, ...cellsOf(runs)]);
  }
  for (const peer of peers) printRow([peer.name, ...cellsOf([await timePeer(peer, plan)]), ...ofOther.map(() => '')]);

  const distant = searches.filter((search) => 'grep' in search).filter((search) => search.countsRoundTrips);
  if (distant.length === 0 || plan.delayMs === 0) return;
  printHead(['Round trips in a row', 'This build', ...(compares ? ['The other'] : [])]);
  for (const { name, grep } of distant) printRow([name, ...(await roundTripsOf(grep, stage, plan))]);
}

/** This build and kcat take turns, as two builds do. The first round only fills the caches. */
async function runRaces(races: readonly Race[], plan: Plan): Promise<void> {
  const ofKcat = ['CPU, kcat ÷ this', 'Wall, kcat ÷ this', "kcat's peak MiB"];
  printHead(['Case', 'Lines', 'Checksum', 'CPU seconds', 'Wall seconds', 'Peak MiB', ...ofKcat]);
  for (const { name, grep, kcat } of races) {
    const [own, other]: [TimedCommand[], TimedCommand[]] = [[], []];
    while (own.length <= plan.rounds) {
      own.push(await timeGrep(plan.mains[0]!, grep, plan));
      other.push(await timeCommand(kcat, plan.folder));
    }
    printRow([name, ...cellsOf([own.slice(1), other.slice(1)])]);
  }
}

function timeGrep(main: string, grep: readonly string[], { folder }: Plan): Promise<TimedCommand> {
  return timeCommand([process.execPath, main, 'grep', ...grep], folder);
}

/** A first run fills the caches of the broker, the system and each build. */
async function timeGreps(grep: readonly string[], plan: Plan): Promise<Runs> {
  for (const main of plan.mains) await timeGrep(main, grep, plan);
  return inTurn(plan.mains, plan.rounds, (main) => timeGrep(main, grep, plan));
}

async function timeServices(request: object, stage: Stage, { mains, rounds }: Plan): Promise<Runs> {
  const services: ServiceProcess[] = [];
  try {
    for (const main of mains) services.push(await serviceOn(stage, main));
    const runs = await inTurn(services, WARM_UP_SEARCHES + rounds, (service) => timeSearch(service, request));
    return runs.map((ofBuild) => ofBuild.slice(WARM_UP_SEARCHES));
  } finally {
    await Promise.all(services.map((service) => service.stop()));
  }
}

async function inTurn<Side>(
  sides: readonly Side[],
  rounds: number,
  time: (side: Side) => Promise<TimedCommand>,
): Promise<Runs> {
  const runs = sides.map((): TimedCommand[] => []);
  for (let round = 0; round < rounds; round += 1) {
    for (const [index, side] of sides.entries()) {
      const run = await time(side);
      runs[index]!.push(run);
      expectSame(run.out, runs[0]![0]!.out);
    }
  }
  return runs;
}

async function timePeer({ command, sameAs }: Peer, plan: Plan): Promise<TimedCommand[]> {
  const expected = sameAs === undefined ? '' : sorted((await timeGrep(plan.mains[0]!, sameAs, plan)).out);
  const runs: TimedCommand[] = [];
  while (runs.length < plan.rounds) {
    const run = await timeCommand(command, plan.folder);
    expectSame(sorted(run.out), expected);
    runs.push({ ...run, out: expected });
  }
  return runs;
}

async function roundTripsOf(grep: readonly string[], { broker }: Stage, plan: Plan): Promise<number[]> {
  const through = (proxy: string): string[] => grep.map((argument) => argument.replace(broker, proxy));
  const counts: number[] = [];
  for (const main of plan.mains)
    counts.push(await countRoundTrips(broker, plan.delayMs, (proxy) => timeGrep(main, through(proxy), plan)));
  return counts;
}

/** kcat prints the partitions in any order, and jq writes numbers in its own way. */
function sorted(out: string): string {
  const lines = out.split('\n').slice(0, -1);
  const values = lines.map((line) => `${JSON.stringify(JSON.parse(line))}\n`);
  return values.sort().join('');
}

function expectSame(out: string, expected: string): void {
  if (out === expected) return;
  const [one, other] = [out, expected].map((text) => summaryOf(text).join(' lines with the checksum '));
  throw new Error(`The next case printed ${one}, but this build first printed ${other}.`);
}

function summaryOf(out: string): [lines: number, checksum: string] {
  return [out.split('\n').length - 1, createHash('sha256').update(out).digest('hex').slice(0, 8)];
}

function cellsOf([own = [], other]: Runs): (string | number)[] {
  const seconds = TIMES.map((time) => cell(own.map((run) => run[time] / 1000)));
  const cells = [...summaryOf(own[0]!.out), ...seconds, peakOf(own)];
  if (other === undefined) return cells;
  const ratios = TIMES.map((time) => cell(other.map((run, round) => run[time] / own[round]![time])));
  return [...cells, ...ratios, peakOf(other)];
}

function peakOf(runs: readonly TimedCommand[]): string {
  const peaks = runs.flatMap(({ peakMiB }) => peakMiB ?? []);
  return peaks.length === 0 ? 'unknown' : spreadOf(peaks).max.toFixed(0);
}

function printHead(names: readonly string[]): void {
  console.log();
  printRow(names);
  console.log(`|${'---|'.repeat(names.length)}`);
}

function printRow(cells: readonly (string | number)[]): void {
  console.log(`| ${cells.join(' | ')} |`);
}
