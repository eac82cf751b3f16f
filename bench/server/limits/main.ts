/**
 * `npm run bench:limits`: loads at the limits of the scan service, against two workers and `memory.max = "1 GiB"`
 * (bench/README.md "All limits together"). It exits with 1 if a bound is missed, a worker is lost, or a reply is wrong.
 */
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import { usageOf } from '../../../test/support/process-usage.js';
import { type ServiceProcess, startService } from '../../../test/support/service-process.js';
import { inTurns, quantileOf } from '../../support/harness.js';
import { builtLastRelease, LAST_RELEASE } from '../../support/last-release.js';
import { integer, named, variableOf } from '../../support/option-values.js';
import { printHead, printRow } from '../../views/table.js';
import { bodyOf } from '../inline/loads.js';
import { GREEDY_LOADS, QUIET, type Side, takeTurn, type Turn } from '../inline/shards.js';
import { statsOf, total } from '../soak/memory.js';
import type { CallersSetup, Counts } from './callers.js';
import { LIMIT_LOADS, type Load, WORST_LOAD } from './loads.js';

const MIB = 2 ** 20;
const WORKERS = { WINNOW_POOL_WORKERS: '2' };

/** The most that a load may multiply the quiet shard's p99 beside a greedy shard of the last release. */
const P99_RATIO_MAX = 2;

const COUNT_COLUMNS = ['Complete', 'Late', 'Refused', 'Checksum'];

const { values: options } = parseArgs({
  options: {
    latency: { type: 'boolean', default: false },
    seconds: { type: 'string' },
    rounds: { type: 'string', default: '2' },
    only: { type: 'string', multiple: true },
    mib: { type: 'string', default: '1024' },
    set: { type: 'string', multiple: true, default: [] },
    greedy: { type: 'string', default: 'batches' },
    against: { type: 'string' },
  },
});
const durationMs = 1000 * integer('--seconds', options.seconds ?? (options.latency ? '20' : '600'), 1);
const memoryMib = integer('--mib', options.mib, 256);
const allLoads = [...LIMIT_LOADS, WORST_LOAD];
const loads = options.only ? named(options.only, allLoads) : options.latency ? allLoads : LIMIT_LOADS;
const quietBody = bodyOf(QUIET);

const settings = Object.fromEntries(options.set.map(variableOf));
const service = await startService({ ...WORKERS, WINNOW_MEMORY_MAX: `${memoryMib} MiB`, ...settings });
try {
  await (options.latency ? compareLatency() : runTogether());
  const peakMib = Math.round(usageOf(service.pid)!.peakRssBytes / MIB);
  const lostWorkers = total(await statsOf(service.address), 'winnow_worker_restarts_total');
  console.log(`\nPeak: ${peakMib} of ${memoryMib} MiB resident. Workers lost: ${lostWorkers}. All replies were exact.`);
  if (peakMib >= memoryMib || lostWorkers > 0) process.exitCode = 1;
} finally {
  await service.stop();
}

async function runTogether(): Promise<void> {
  const { turn, counts } = await besideLoads(loads);
  printHead(['Load', ...COUNT_COLUMNS]);
  for (const [at, { name }] of loads.entries()) printRow([name, ...formatCounts([counts[at]!])]);
  printRow(['a quiet shard', String(turn.latenciesMs.length), '0', String(turn.refused), '–']);
  const starved = loads.filter((_, at) => counts[at]!.complete + counts[at]!.late === 0);
  for (const { name } of starved) console.error(`This result doesn't count: no scan of "${name}" was answered.`);
  if (starved.length > 0) process.exitCode = 1;
}

async function compareLatency(): Promise<void> {
  const rounds = integer('--rounds', options.rounds, 1);
  const greedy = named([options.greedy], GREEDY_LOADS)[0]!;
  const main = join(options.against ?? (await builtLastRelease()), 'dist/src/cli/main.js');
  const release = await startService(WORKERS, [], main);
  try {
    const besideGreedy = { ...sideOf(release), greedy: { ...greedy, body: bodyOf(greedy) } };
    const timeRelease = async (ms: number) => ({ turn: await takeTurn(besideGreedy, quietBody, ms), counts: [] });
    await timeRelease(durationMs / 4);
    await takeTurn(sideOf(service), quietBody, durationMs / 4);
    const sides = [undefined, ...loads];
    const results = await inTurns(sides, rounds, (load) => (load ? besideLoads([load]) : timeRelease(durationMs)));
    const latencies = results.map((ofSide) => ofSide.flatMap(({ turn }) => turn.latenciesMs));
    const ofQuiet = ['Its scans', 'Its refusals', 'p50, ms', 'p99, ms', 'p99 ÷ first'];
    printHead(['The quiet shard beside', ...ofQuiet, ...COUNT_COLUMNS]);
    for (const [at, load] of sides.entries()) {
      const [p50, p99] = [quantileOf(latencies[at]!, 0.5), quantileOf(latencies[at]!, 0.99)];
      const ratio = p99 / quantileOf(latencies[0]!, 0.99);
      const refused = results[at]!.reduce((sum, { turn }) => sum + turn.refused, 0);
      printRow([
        load?.name ?? `a greedy shard in ${options.against ?? LAST_RELEASE.version}: ${greedy.name}`,
        ...[latencies[at]!.length, refused, p50.toFixed(1), p99.toFixed(1), ratio.toFixed(2)].map(String),
        ...(load ? formatCounts(results[at]!.flatMap(({ counts }) => counts)) : COUNT_COLUMNS.map(() => '–')),
      ]);
      if (!(ratio <= P99_RATIO_MAX) || (load && refused > 0)) process.exitCode = 1;
    }
  } finally {
    await release.stop();
  }
}

/** Times the quiet shard while the loads run. Afterwards, no scan of theirs is running. */
async function besideLoads(running: readonly Load[]): Promise<{ turn: Turn; counts: Counts[] }> {
  const { address } = service;
  const threads = running.map(({ name }) => {
    const workerData: CallersSetup = { address, name };
    return new Worker(join(import.meta.dirname, 'callers.js'), { workerData });
  });
  try {
    // A thread may fail while another is still building its bodies, so listen for both of its messages at once.
    const ready = threads.map((thread) => once(thread, 'message'));
    const ended = Promise.all(
      threads.map((thread, at) => ready[at]!.then(() => once(thread, 'message')).then(([counts]) => counts as Counts)),
    );
    await Promise.race([Promise.all(ready), ended]);
    const timed = takeTurn(sideOf(service), quietBody, durationMs);
    await Promise.race([timed, ended]);
    for (const thread of threads) thread.postMessage('stop', []);
    const counts = await ended;
    while (total(await statsOf(address), 'winnow_scans_running') > 0) await setTimeout(100);
    return { turn: await timed, counts };
  } finally {
    await Promise.all(threads.map((thread) => thread.terminate()));
  }
}

function sideOf({ address }: ServiceProcess): Side {
  return { build: address, address, apiKey: undefined };
}

function formatCounts(rounds: readonly Counts[]): string[] {
  const sum = (key: keyof Counts): string => String(rounds.reduce((all, counts) => all + counts[key], 0));
  return [sum('complete'), sum('late'), sum('refused'), rounds.at(-1)!.checksum.toString(16)];
}
