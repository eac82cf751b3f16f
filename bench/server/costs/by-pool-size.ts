/** `npm run bench:pool`: how scans over HTTP scale with `pool.workers`. bench/README.md says how to read the table. */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { medianOf, printHead, printRow, rangeOf, ratiosOf } from '../../views/table.js';
import { integer, named } from '../../support/option-values.js';
import { PATIENT_SETTINGS } from '../../../test/support/service-process.js';
import { type Run, runLoad, type Side } from './load.js';
import { FILE_SCANS, inlineScans, kafkaScans } from './scan-loads.js';
import { missingForBroker, Stage } from './stage.js';
import { printWorkerMemory } from './worker-memory.js';

/** One scan can run while the other's bytes are on their way. */
const CALLERS_PER_WORKER = 2;
const PARTITIONS_MIN = 12;

const { values } = parseArgs({
  options: {
    workers: { type: 'string' },
    only: { type: 'string', multiple: true, default: [''] },
    rounds: { type: 'string', default: '5' },
    records: { type: 'string', default: '400000' },
    memory: { type: 'boolean', default: false },
  },
});
if (values.memory) {
  await printWorkerMemory();
  process.exit();
}
const cores = availableParallelism();
const poolSizes = values.workers?.split(',').map((count) => integer('--workers', count, 1)) ?? doublingUpTo(cores);
const size = { rounds: integer('--rounds', values.rounds, 1), records: integer('--records', values.records, 1000) };
const missing = missingForBroker();
if (missing !== '') console.warn(`Scans of Kafka are left out. ${missing}`);
const ofKafka = missing === '' ? [kafkaScans('TLS')] : [];
const loads = named(values.only, [FILE_SCANS, inlineScans('MessagePack'), inlineScans('JSON'), ...ofKafka]);

const stage = new Stage(Math.max(PARTITIONS_MIN, CALLERS_PER_WORKER * Math.max(...poolSizes)));
try {
  console.log(`Node ${process.version}, ${cores} cores, ${size.rounds} rounds: median (min–max)\n`);
  const speed = ['1,000 records a second', '÷ first', 'Cores used'];
  const busy = ['Pool busy, %', 'Main thread busy, %', 'Benchmark busy, %'];
  printHead(['Case', 'Workers', ...speed, ...busy, 'Estimated ceiling, cores', 'Peak MiB']);
  for (const load of loads) {
    const { runsBySide } = await runLoad(load, stage, poolSizes.map(sideWith), size);
    for (const [at, workers] of poolSizes.entries())
      printRow([load.name, String(workers), ...cellsOf(workers, runsBySide[at]!, runsBySide[0]!)]);
  }
  console.log(
    "\nThe ceiling is an estimate: all CPU time ÷ the main thread's. At that many cores, that thread is full.",
  );
} finally {
  await stage.close();
}

/** For example 1, 2, 4 and 6. */
function doublingUpTo(max: number): number[] {
  return [...Array.from({ length: Math.ceil(Math.log2(max)) }, (_, power) => 2 ** power), max];
}

/** The work grows with the pool, so that every worker gets warm and a round doesn't get too short. */
function sideWith(workers: number): Side {
  const callers = CALLERS_PER_WORKER * workers;
  // A caller's next scan may arrive before the slot of its last one is free.
  const slots = String(2 * callers);
  const settings = {
    ...PATIENT_SETTINGS,
    WINNOW_POOL_WORKERS: String(workers),
    WINNOW_ADMISSION_SCANS_PER_SHARD: slots,
    WINNOW_ADMISSION_SCANS_TOTAL: slots,
  };
  return { dist: join(import.meta.dirname, '../../..'), settings, nodeArguments: [], callers, passes: workers };
}

function cellsOf(workers: number, runs: readonly Run[], firsts: readonly Run[]): string[] {
  const perMs = (of: (run: Run) => number, among = runs): number[] => among.map((run) => of(run) / run.wallMs);
  const rates = perMs((run) => run.records);
  const firstRates = perMs((run) => run.records, firsts);
  const coresUsed = perMs((run) => run.allThreadsMs);
  const ceilings = runs.map((run) => run.allThreadsMs / run.mainThreadMs);
  return [
    rangeOf(rates),
    ratiosOf(rates, firstRates),
    medianOf(coresUsed, 2),
    medianOf(perMs((run) => (100 * run.poolMs) / workers)),
    medianOf(perMs((run) => 100 * run.mainThreadMs)),
    medianOf(perMs((run) => 100 * run.benchMs)),
    rangeOf(ceilings, 1),
    runs.at(-1)!.peakMiB.toFixed(0),
  ];
}
