/** `npm run bench:inline`: what a scan of an inline segment costs. bench/README.md describes the options. */
import { createHash, randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { profileFileMarkdown } from '../../support/cpu-profile.js';
import { quantileOf, spreadOf } from '../../support/harness.js';
import { builtLastRelease, LAST_RELEASE } from '../../support/last-release.js';
import { medianOf, printHead, printRow, ratiosOf } from '../../views/table.js';
import { integer, multiple, named, variableOf } from '../../support/option-values.js';
import { PATIENT_SETTINGS, startService } from '../../../test/support/service-process.js';
import { compareChannels } from './channels.js';
import { COMPARISONS, printForms, printFormsHead } from './forms.js';
import { GO_NEEDED, hasGo, startGoPeer } from './go-peer.js';
import { hasSubscribers, type InlineLoad, LOADS } from './loads.js';
import { measureLoad, type Round, type Server } from './measure.js';
import { MEMORY_LOADS } from '../../../test/support/body-memory.js';
import { compareMemory } from './memory.js';
import { compareShards, GREEDY_LOADS } from './shards.js';
import { BATCHES, findThresholds } from './thresholds.js';

type Build = Server & { readonly profileFolder?: string | undefined };

const COLUMNS: readonly { heading: string; decimals: number; of(round: Round): number }[] = [
  { heading: 'CPU ms', decimals: 2, of: (round) => round.allThreadsMs },
  { heading: 'Main thread, ms', decimals: 2, of: (round) => round.mainThreadMs },
  { heading: 'Latency, ms', decimals: 2, of: (round) => spreadOf(round.latenciesMs).median },
  { heading: 'Peak MiB', decimals: 0, of: (round) => round.peakMiB },
];
const FLOOR: Server = {
  name: 'floor',
  kind: 'floor',
  start: (given) => startService(given, [], join(import.meta.dirname, 'floor.js')),
};
const GO: Server = { name: 'cel-go', kind: 'go', start: startGoPeer };
const CHANNELS_TURNS = 6;
const SHARDS_TURN_MS = 5000;
const THRESHOLDS_TURN_MS = 120;

const { values } = parseArgs({
  options: {
    against: { type: 'string', multiple: true, default: [] },
    alone: { type: 'boolean', default: false },
    channels: { type: 'boolean', default: false },
    forms: { type: 'boolean', default: false },
    shards: { type: 'boolean', default: false },
    memory: { type: 'boolean', default: false },
    thresholds: { type: 'boolean', default: false },
    key: { type: 'boolean', default: false },
    scale: { type: 'string', default: '1' },
    only: { type: 'string', multiple: true, default: [''] },
    rounds: { type: 'string', default: '3' },
    set: { type: 'string', multiple: true, default: [] },
    profile: { type: 'string' },
    smoke: { type: 'boolean', default: false },
  },
});
const roundCount = values.smoke ? 1 : integer('--rounds', values.rounds, 1);
const scale = multiple('--scale', values.scale);
if ([values.channels, values.forms, values.shards, values.memory, values.thresholds].filter(Boolean).length > 1)
  throw new Error('Give only one of --channels, --forms, --shards, --memory and --thresholds.');
const apiKey = values.key ? randomUUID() : undefined;
/** The log is at its default level, because its line is part of a request's cost. Shards are isolated by the defaults. */
const settings = {
  ...(!values.shards && PATIENT_SETTINGS),
  ...(apiKey && keySettings(apiKey)),
  WINNOW_LOG_LEVEL: 'info',
};
const ownSettings = { ...settings, ...Object.fromEntries(values.set.map(variableOf)) };
const profiles: string[] = [];

console.log(`Node ${process.version}, ${roundCount} rounds, for one request: median (min–max)\n`);
if (values.channels) await measureChannels();
else if (values.forms) await compareForms();
else if (values.shards) await measureQuietShard();
else if (values.memory) await measurePeakMemory();
else if (values.thresholds) await measureThresholds();
else await compareBuilds();
for (const profile of profiles) console.log(`\n${profile}`);

async function compareBuilds(): Promise<void> {
  const [loads, others] = [chosen(LOADS), await otherBuilds()];
  const wantsGo = !values.alone && loads.some(hasSubscribers);
  const peers = wantsGo && hasGo() ? [GO] : [];
  if (wantsGo && peers.length === 0) console.log(`Left out: cel-go. ${GO_NEEDED}\n`);
  printHead(['Load', 'Side', ...COLUMNS.flatMap(({ heading }) => [heading, '÷ this']), 'p99, ms', 'CPU ÷ floor']);
  for (const load of loads) {
    const servers = [thisBuild(load.name), ...others, ...(hasSubscribers(load) ? peers : []), FLOOR];
    const roundsByServer = await measure(load, servers);
    for (const [index, rounds] of roundsByServer.entries())
      printRow([load.name, servers[index]!.name, ...cellsOf(rounds, roundsByServer[0]!, roundsByServer.at(-1)!)]);
  }
}

async function measureChannels(): Promise<void> {
  await compareChannels({
    own: thisBuild('channels'),
    other: (await otherBuilds())[0],
    rounds: roundCount,
    turns: values.smoke ? 1 : Math.ceil(scale * CHANNELS_TURNS),
    wants: (name) => values.only.some((text) => name.includes(text)),
    manyFilters: values.smoke ? 5000 : 100_000,
  });
}

async function compareForms(): Promise<void> {
  const loads = chosen(COMPARISONS);
  printFormsHead();
  for (const load of loads) {
    const servers = Object.entries(load.forms).map(([name, form]) => ({ ...thisBuild(`${load.name}, ${name}`), form }));
    printForms(load, await measure(load, servers));
  }
}

async function measureQuietShard(): Promise<void> {
  const loads = chosen(GREEDY_LOADS);
  const servers = [thisBuild('shards'), ...(await otherBuilds())];
  await compareShards(servers, loads, roundCount, values.smoke ? 100 : scale * SHARDS_TURN_MS);
}

async function measurePeakMemory(): Promise<void> {
  const loads = named(values.only, MEMORY_LOADS).slice(0, values.smoke ? 1 : undefined);
  await compareMemory([thisBuild('memory'), ...(await otherBuilds())], loads, roundCount);
}

async function measureThresholds(): Promise<void> {
  const turnMs = values.smoke ? 0 : Math.ceil(scale * THRESHOLDS_TURN_MS);
  await findThresholds(thisBuild('thresholds'), named(values.only, BATCHES), roundCount, turnMs);
}

function keySettings(key: string): Record<string, string> {
  return { WINNOW_AUTH_KEYS: `bench sha256:${createHash('sha256').update(key).digest('hex')} scan stream:*/*` };
}

function chosen<Load extends InlineLoad>(loads: readonly Load[]): Load[] {
  const scaled = (requests: number): number => (values.smoke ? Math.min(requests, 4) : Math.ceil(scale * requests));
  return named(values.only, loads).map((load) => ({
    ...load,
    requests: scaled(load.requests),
    fewerRequests: Object.fromEntries(Object.entries(load.fewerRequests ?? {}).map(([kind, n]) => [kind, scaled(n)])),
    ...(values.smoke && { warmUpRounds: 0 }),
  }));
}

async function measure(load: InlineLoad, servers: readonly Build[]): Promise<Round[][]> {
  const { roundsByServer, warmAtUs } = await measureLoad(load, servers, roundCount);
  for (const folder of servers.flatMap(({ profileFolder }) => profileFolder ?? []))
    profiles.push(folder, ...readdirSync(folder).map((file) => profileFileMarkdown(join(folder, file), warmAtUs)));
  return roundsByServer;
}

function thisBuild(profileName: string): Build {
  const profileFolder = values.profile === undefined ? undefined : newFolderIn(values.profile, profileName);
  const nodeArguments = profileFolder === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profileFolder}`];
  return {
    name: 'this build',
    apiKey,
    profileFolder,
    start: (more) => startService({ ...ownSettings, ...more }, nodeArguments),
  };
}

async function otherBuilds(): Promise<Server[]> {
  const builds = values.against.map((checkout) => ({ name: 'other build', checkout }));
  if (builds.length === 0 && !values.alone && !values.smoke)
    builds.push({ name: LAST_RELEASE.version, checkout: await builtLastRelease() });
  return builds.map(({ name, checkout }) => ({
    name,
    kind: 'other build',
    apiKey,
    start: (more) => startService({ ...settings, ...more }, [], resolve(checkout, 'dist/src/cli/main.js')),
  }));
}

function newFolderIn(parent: string, name: string): string {
  mkdirSync(parent, { recursive: true });
  return mkdtempSync(resolve(parent, `${name} `.replace(/\W+/g, '-')));
}

function cellsOf(rounds: readonly Round[], own: readonly Round[], floor: readonly Round[]): string[] {
  const dividedBy = (other: readonly Round[], of: (round: Round) => number): string =>
    other === rounds ? '' : ratiosOf(rounds.map(of), other.map(of));
  const latenciesMs = rounds.flatMap((round) => round.latenciesMs);
  return [
    ...COLUMNS.flatMap(({ of, decimals }) => [medianOf(rounds.map(of), decimals), dividedBy(own, of)]),
    quantileOf(latenciesMs, 0.99).toFixed(1),
    dividedBy(floor, (round) => round.allThreadsMs),
  ];
}
