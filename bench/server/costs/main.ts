/**
 * `npm run bench:costs`: what compression and TLS cost in bytes, CPU time and memory, and how much of the time is the
 * main thread's. bench/README.md describes the cases and options.
 */
import { mkdirSync, mkdtempSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { figure } from '../../../src/cli/terminal-text.js';
import { profileFileMarkdown } from '../../support/cpu-profile.js';
import { COMPRESSIONS } from '../../views/fan-out/producer.js';
import { printHead, printRow, rangeOf, ratiosOf } from '../../views/table.js';
import { integer, named, oneOf, variableOf } from '../../support/option-values.js';
import { PATIENT_SETTINGS } from '../../../test/support/service-process.js';
import type { TimedCommand } from '../../support/time-command.js';
import { GREPS, runGrep } from './grep.js';
import { type Load, type Run, runLoad, type Side } from './load.js';
import { FILE_SCANS, ID_SEARCH, inlineScans, kafkaScans } from './scan-loads.js';
import { Stage } from './stage.js';
import { backlogView, liveView, TEN_VIEWS } from './view-loads.js';

interface Column<Result> {
  readonly heading: string;
  readonly decimals: number;
  /** A second column divides it by this build's figure of the same round. */
  readonly isCompared?: boolean;
  of(run: Result): number;
}

const WORKERS = 2;
const PERCENTS = [3, 10, 30];

const PEAK: Column<Run | TimedCommand> = { heading: 'Peak MiB', decimals: 0, of: (run) => run.peakMiB ?? NaN };
const GREP_COLUMNS: readonly Column<TimedCommand>[] = [
  { heading: 'CPU seconds', decimals: 2, isCompared: true, of: (run) => run.processorMs / 1000 },
  { heading: 'Wall seconds', decimals: 2, isCompared: true, of: (run) => run.wallMs / 1000 },
  PEAK,
];
const TIME_COLUMNS: readonly Column<Run>[] = [
  { heading: 'All threads, µs', decimals: 2, isCompared: true, of: (run) => (1000 * run.allThreadsMs) / run.records },
  { heading: 'Main thread, µs', decimals: 2, isCompared: true, of: (run) => (1000 * run.mainThreadMs) / run.records },
  { heading: 'Main thread, %', decimals: 1, of: (run) => (100 * run.mainThreadMs) / run.allThreadsMs },
  { heading: 'Wall seconds', decimals: 2, of: (run) => run.wallMs / 1000 },
  PEAK,
];
const BYTE_COLUMNS: readonly Column<Run>[] = [
  { heading: 'To consumers, kB', decimals: 0, isCompared: true, of: ({ bytes }) => bytes!.toConsumers / 1000 },
  { heading: '% of topic', decimals: 1, of: ({ bytes }) => (100 * bytes!.toConsumers) / bytes!.direct },
  { heading: 'Fetched, % of topic', decimals: 0, of: ({ bytes }) => (100 * bytes!.toService) / bytes!.direct },
];

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    only: { type: 'string', multiple: true, default: [''] },
    rounds: { type: 'string', default: '5' },
    records: { type: 'string' },
    partitions: { type: 'string', default: '12' },
    compression: { type: 'string', default: 'zstd' },
    set: { type: 'string', multiple: true, default: [] },
    profile: { type: 'string' },
  },
});
const rounds = integer('--rounds', values.rounds, 1);
const grepSize = { rounds, records: integer('--records', values.records ?? '1000000', 1000) };
const loadSize = { rounds, records: integer('--records', values.records ?? '400000', 1000) };
const compression = oneOf('--compression', values.compression, COMPRESSIONS);
const ownSettings = Object.fromEntries(values.set.map(variableOf));
const builds = values.against === undefined ? ['this build'] : ['this build', 'other build'];

const scans = [kafkaScans('plain'), kafkaScans('TLS'), ID_SEARCH, FILE_SCANS, inlineScans('JSON')];
const backlogs = [...PERCENTS.map((percent) => backlogView(compression, percent)), TEN_VIEWS];
const lives = PERCENTS.map((percent) => liveView(compression, percent));
const wanted = named<{ name: string }>(values.only, [...GREPS, ...scans, ...backlogs, ...lives]);
const profiles: string[] = [];

const stage = new Stage(integer('--partitions', values.partitions, 1));
try {
  console.log(`Node ${process.version}, ${stage.partitions} partitions, ${rounds} rounds: median (min–max)`);
  await printTable(`Commands, ${figure(grepSize.records)} records`, GREPS, GREP_COLUMNS, (grep) =>
    runGrep(grep, stage, sidesOf(newProfileFolder(grep)), grepSize),
  );
  const each = `per record of ${figure(loadSize.records)}`;
  await printTable(`HTTP, µs ${each}`, scans, TIME_COLUMNS, measureLoad);
  await printTable(`Views, µs ${each}`, backlogs, [...BYTE_COLUMNS, ...TIME_COLUMNS], measureLoad);
  await printTable('Live views', lives, BYTE_COLUMNS, measureLoad);
  for (const profile of profiles) console.log(`\n${profile}`);
} finally {
  await stage.close();
}

async function measureLoad(load: Load): Promise<Run[][]> {
  const folder = newProfileFolder(load);
  const { runsBySide, warmAtUs } = await runLoad(load, stage, sidesOf(folder), loadSize);
  if (folder !== undefined)
    profiles.push(load.name, ...readdirSync(folder).map((file) => profileFileMarkdown(join(folder, file), warmAtUs)));
  return runsBySide;
}

function newProfileFolder({ name }: { name: string }): string | undefined {
  if (values.profile === undefined) return undefined;
  mkdirSync(values.profile, { recursive: true });
  return mkdtempSync(resolve(values.profile, `${name} `.replace(/\W+/g, '-')));
}

function sidesOf(profileFolder: string | undefined): Side[] {
  const settings = { ...PATIENT_SETTINGS, WINNOW_POOL_WORKERS: String(WORKERS) };
  const usual = { settings, nodeArguments: [], callers: 2 * WORKERS, passes: 1 };
  const own: Side = {
    ...usual,
    dist: join(import.meta.dirname, '../../..'),
    settings: { ...settings, ...ownSettings },
    nodeArguments: profileFolder === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profileFolder}`],
  };
  return values.against === undefined ? [own] : [own, { ...usual, dist: resolve(values.against, 'dist') }];
}

/** `measure` returns the rounds of each build, and then perhaps those of kcat. */
async function printTable<Case extends { name: string }, Result>(
  title: string,
  cases: readonly Case[],
  columns: readonly Column<Result>[],
  measure: (one: Case) => Promise<Result[][]>,
): Promise<void> {
  const chosen = cases.filter((one) => wanted.includes(one));
  if (chosen.length === 0) return;
  const headings = columns.flatMap(({ heading, isCompared }) => (isCompared ? [heading, '÷ this'] : heading));
  console.log();
  printHead([title, 'Side', ...headings]);
  for (const one of chosen) {
    const runsBySide = await measure(one);
    for (const [side, runs] of runsBySide.entries()) {
      const cells = columns.flatMap(({ of, decimals, isCompared }) => [
        rangeOf(runs.map(of), decimals),
        ...(isCompared ? [side === 0 ? '' : ratiosOf(runs.map(of), runsBySide[0]!.map(of))] : []),
      ]);
      printRow([one.name, builds[side] ?? 'kcat only reads', ...cells]);
    }
  }
}
