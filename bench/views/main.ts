/**
 * Kafka's Java consumer behind the listener, against the same consumer reading everything and filtering itself: bytes,
 * CPU time of both processes, and the time added to a fetch. The sides take turns, and must keep the same offsets.
 *
 * Options: `--records N` and `--rounds N`. `--views N` measures views instead (`views.ts`), up to that many.
 * `--against DIR` compares with the build in another checkout instead (`against.ts`). `--restart` measures the pauses
 * of a rolling restart instead (`restart.ts`).
 */
import { parseArgs } from 'node:util';
import { figure } from '../../src/cli/terminal-text.js';
import { spreadOf } from '../support/harness.js';
import { missingForKafka } from '../support/java-consumer.js';
import { processNanoseconds, usageOf } from '../engine/macro/process-usage.js';
import { compareBuilds } from './against.js';
import { timeFetches } from './latency.js';
import { printRestarts } from './restart.js';
import { BATCH_RECORDS, type Consumed, onStage, type Stage } from './stage.js';
import { printHead, printRow, ratioOf } from './table.js';
import { compareViews } from './views.js';

/** Each has a topic of its name. */
const CODECS = ['none', 'lz4'] as const;
const PERCENTS = [0.1, 5, 50] as const;
const CPU_GOAL_PERCENT = 5;
const ADDED_MS_GOAL = 1;
/** Compiling counts in a process's CPU time, so these rounds aren't measured. The first topic warms up most code. */
const WARMUPS = { none: 2, lz4: 1 } as const;
const BATCHES_TIMED = 1500;

interface Round {
  readonly alone: Consumed;
  readonly behind: Consumed;
  readonly listenerNs: number;
}

const { values: options } = parseArgs({
  options: {
    records: { type: 'string' },
    rounds: { type: 'string' },
    against: { type: 'string' },
    views: { type: 'string' },
    restart: { type: 'boolean' },
  },
});
// Java tells its CPU time in steps of 10 ms, and a comparison of builds has the time for finer figures.
const usual = options.against === undefined ? { records: 100_000, rounds: 3 } : { records: 300_000, rounds: 7 };
const [records, rounds] = [Number(options.records ?? usual.records), Number(options.rounds ?? usual.rounds)];
if (!(records >= 1000 && rounds >= 1)) throw new Error('Give at least 1000 records and 1 round.');
const missing = usageOf(process.pid) === null ? "Measuring the listener's CPU time needs Linux." : missingForKafka();
if (missing !== '') throw new Error(missing);

await (options.restart ? printRestarts(rounds) : onStage(records, compare));

async function compare(stage: Stage): Promise<void> {
  if (options.against !== undefined) return compareBuilds(stage, records, rounds, options.against);
  if (options.views !== undefined) return compareViews(stage, records, rounds, Number(options.views));
  console.log(`${figure(records)} records. CPU time is in nanoseconds per record of the topic.\n`);
  printHead([
    'Compression',
    'Matches',
    'kB alone',
    'kB behind',
    'Client alone',
    'Client behind',
    'Listener',
    'Both ÷ alone',
    'Goal',
    'Checksum',
  ]);
  for (const codec of CODECS) await compareCost(stage, codec);
  console.log('\nMilliseconds for a fetch of one batch.\n');
  printHead(['Matches', 'Broker p50', 'Broker p99', 'Added p50', 'Added p99', 'Goal']);
  for (const percent of [...PERCENTS, undefined]) await compareLatency(stage, percent);
}

function groupFor(percent: number | undefined): string {
  return `matches-${percent ?? 'all'}`;
}

async function compareCost(stage: Stage, codec: (typeof CODECS)[number]): Promise<void> {
  await stage.fill(codec, codec);
  for (const percent of PERCENTS) await stage.filter(codec, groupFor(percent), percent);
  const measured = new Map(PERCENTS.map((percent) => [percent, [] as Round[]]));
  for (let round = -WARMUPS[codec]; round < rounds; round += 1) {
    for (const [percent, list] of measured) {
      const result = await readBothWays(stage, codec, percent);
      if (round >= 0) list.push(result);
    }
  }
  for (const [percent, list] of measured) {
    const median = (of: (round: Round) => number): string => figure(Math.round(spreadOf(list.map(of)).median));
    const ratio = spreadOf(list.map(({ alone, behind, listenerNs }) => (behind.cpuNs + listenerNs) / alone.cpuNs));
    printRow([
      codec,
      `${percent}%`,
      median(({ alone }) => alone.bytes / 1000),
      median(({ behind }) => behind.bytes / 1000),
      median(({ alone }) => alone.cpuNs / records),
      median(({ behind }) => behind.cpuNs / records),
      median(({ listenerNs }) => listenerNs / records),
      ratioOf(ratio),
      percent === CPU_GOAL_PERCENT ? verdict(ratio.median, 1) : '',
      list[0]!.behind.checksum.toString(16).padStart(8, '0'),
    ]);
  }
}

async function readBothWays(stage: Stage, topic: string, percent: number): Promise<Round> {
  // The listener's time spans both reads, so that collecting its garbage afterwards is counted too.
  const startNs = processNanoseconds(stage.servicePid);
  const behind = await stage.consume(stage.listener, topic, groupFor(percent));
  const alone = await stage.consume(stage.broker, topic, 'alone', percent);
  if (behind.checksum !== alone.checksum || behind.committedOffset !== records) {
    throw new Error(`The sides differ for ${topic} at ${percent}%: ${JSON.stringify({ alone, behind })}`);
  }
  return { alone, behind, listenerNs: processNanoseconds(stage.servicePid) - startNs };
}

async function compareLatency(stage: Stage, percent: number | undefined): Promise<void> {
  const batches = Math.min(BATCHES_TIMED, Math.floor(records / BATCH_RECORDS));
  const { direct, through } = await timeFetches(stage, 'none', groupFor(percent), batches);
  const at = (sorted: readonly number[], share: number): number => sorted[Math.ceil(sorted.length * share) - 1]!;
  const added = (share: number): number => at(through, share) - at(direct, share);
  printRow([
    percent === undefined ? 'No filter' : `${percent}%`,
    ...[at(direct, 0.5), at(direct, 0.99), added(0.5), added(0.99)].map((ms) => ms.toFixed(2)),
    percent === undefined ? verdict(added(0.5), ADDED_MS_GOAL) : '',
  ]);
}

function verdict(value: number, goal: number): string {
  return `under ${goal}, ${value < goal ? 'met' : 'missed'}`;
}
