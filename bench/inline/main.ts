/** `npm run bench:inline`: what a scan of an inline segment costs. bench/README.md describes the options. */
import { mkdirSync, mkdtempSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { profileFileMarkdown } from '../cpu-profile.js';
import { spreadOf } from '../harness.js';
import { builtLastRelease, LAST_RELEASE } from '../last-release.js';
import { medianOf, printHead, printRow, ratiosOf } from '../listener/table.js';
import { integer, named, variableOf } from '../option-values.js';
import { PATIENT_SETTINGS, startService } from '../service-process.js';
import { LOADS } from './loads.js';
import { measureLoad, type Round, type Server } from './measure.js';

const COLUMNS: readonly { heading: string; decimals: number; of(round: Round): number }[] = [
  { heading: 'CPU ms', decimals: 2, of: (round) => round.allThreadsMs },
  { heading: 'Main thread, ms', decimals: 2, of: (round) => round.mainThreadMs },
  { heading: 'Latency, ms', decimals: 2, of: (round) => spreadOf(round.latenciesMs).median },
  { heading: 'Peak MiB', decimals: 0, of: (round) => round.peakMiB },
];
/** The log is at its default level, because its line is part of a request's cost. */
const SETTINGS = { ...PATIENT_SETTINGS, WINNOW_LOG_LEVEL: 'info' };

const { values } = parseArgs({
  options: {
    against: { type: 'string', multiple: true, default: [] },
    alone: { type: 'boolean', default: false },
    only: { type: 'string', multiple: true, default: [''] },
    rounds: { type: 'string', default: '3' },
    set: { type: 'string', multiple: true, default: [] },
    profile: { type: 'string' },
    smoke: { type: 'boolean', default: false },
  },
});
const roundCount = values.smoke ? 1 : integer('--rounds', values.rounds, 1);
const loads = named(values.only, LOADS).map((load) =>
  values.smoke ? { ...load, requests: 4, warmUpRounds: 0 } : load,
);
const ownSettings = { ...SETTINGS, ...Object.fromEntries(values.set.map(variableOf)) };
const profiles: string[] = [];
const otherBuilds = values.against.map((checkout) => ({ name: 'other build', checkout }));
if (otherBuilds.length === 0 && !values.alone && !values.smoke)
  otherBuilds.push({ name: LAST_RELEASE.version, checkout: await builtLastRelease() });

console.log(`Node ${process.version}, ${roundCount} rounds, for one request: median (min–max)\n`);
printHead(['Load', 'Side', ...COLUMNS.flatMap(({ heading }) => [heading, '÷ this']), 'p99, ms', 'CPU ÷ floor']);
for (const load of loads) {
  const folder = values.profile === undefined ? undefined : newFolderIn(values.profile, load.name);
  const servers = serversOf(folder === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${folder}`]);
  const { roundsByServer, warmAtUs } = await measureLoad(load, servers, roundCount);
  for (const [index, rounds] of roundsByServer.entries())
    printRow([load.name, servers[index]!.name, ...cellsOf(rounds, roundsByServer[0]!, roundsByServer.at(-1)!)]);
  if (folder !== undefined)
    profiles.push(load.name, ...readdirSync(folder).map((file) => profileFileMarkdown(join(folder, file), warmAtUs)));
}
for (const profile of profiles) console.log(`\n${profile}`);

function newFolderIn(parent: string, name: string): string {
  mkdirSync(parent, { recursive: true });
  return mkdtempSync(resolve(parent, `${name} `.replace(/\W+/g, '-')));
}

/** This build comes first, and the floor last. */
function serversOf(nodeArguments: readonly string[]): Server[] {
  return [
    { name: 'this build', start: () => startService(ownSettings, nodeArguments) },
    ...otherBuilds.map(({ name, checkout }) => ({
      name,
      start: () => startService(SETTINGS, [], resolve(checkout, 'dist/src/cli/main.js')),
    })),
    { name: 'floor', isFloor: true, start: () => startService({}, [], join(import.meta.dirname, 'floor.js')) },
  ];
}

function cellsOf(rounds: readonly Round[], own: readonly Round[], floor: readonly Round[]): string[] {
  const dividedBy = (other: readonly Round[], of: (round: Round) => number): string =>
    other === rounds ? '' : ratiosOf(rounds.map(of), other.map(of));
  const latenciesMs = rounds.flatMap((round) => round.latenciesMs).sort((a, b) => a - b);
  return [
    ...COLUMNS.flatMap(({ of, decimals }) => [medianOf(rounds.map(of), decimals), dividedBy(own, of)]),
    latenciesMs[Math.floor(0.99 * latenciesMs.length)]!.toFixed(1),
    dividedBy(floor, (round) => round.allThreadsMs),
  ];
}
