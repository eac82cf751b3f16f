/**
 * Readers at the end of a topic that is being written. Each run has a new service and new readers, warms them up, and
 * then measures. A record's delay runs from the moment it was due to be produced until its receipt is written.
 */
import { setTimeout } from 'node:timers/promises';
import { figure } from '../../../src/cli/terminal-text.js';
import { BATCH_RECORDS } from '../stage.js';
import { medianOf, printHead, printRow, rangeOf } from '../table.js';
import { peakMiB, percentile, type Reading, startMeter } from './meter.js';
import type { Side } from './options.js';
import { type Readers, startKcats } from './readers.js';
import { Receipts } from './receipts.js';
import { inTurns, type OpenSide, type Scene, topicText } from './scene.js';
import type { Wish } from './workload.js';

/** Has matches for every wish. A reader that has them is known to be at the end. */
const GREETING_RECORDS = 1000;
/** Reading the counters holds up the producer, so the records just after that don't count for the delay. */
const METER_SETTLES_MS = 100;
/** The producer goes on for this long, so that the last records that count travel like the others. */
const COOL_DOWN_MS = 500;
/** How long readers that are behind get to catch up. */
const CATCH_UP_MS_MAX = 20_000;

interface Run extends Reading {
  /** Sorted. */
  readonly delaysMs: Float64Array;
  readonly peakMiB: number;
  /** Undefined if the readers write no receipts. */
  readonly unread: number | undefined;
}

export async function measureLive(scene: Scene): Promise<void> {
  const { sides, viewCounts, rounds, recordsPerSecond, readers, stalled } = scene.options;
  const stalls = stalled > 0 ? `, and ${stalled} more that stall` : '';
  console.log(`${figure(recordsPerSecond)} records a second, ${topicText(scene)}. Readers: ${readers}${stalls}.`);
  console.log('CPU time is in µs per produced record, and delays are in ms.\n');
  const cpu = ['Winnow', '÷ first', 'Main thread', 'Broker', 'Readers', 'All three', 'Benchmark'];
  printHead(['Views', 'Side', ...cpu, 'Bytes ÷ produced', 'p50', 'p99', 'p99.9', 'Peak MiB', 'Records']);
  for (const count of viewCounts) {
    const runsBySide = await inTurns(sides, rounds, (side) => run(scene, side, scene.wishes(count)));
    for (const [index, runs] of runsBySide.entries()) printSide(count, sides[index]!, runs, runsBySide[0]!);
  }
}

function printSide(count: number, side: Side, runs: readonly Run[], firsts: readonly Run[]): void {
  const cpuUs = (of: (one: Run) => number, among = runs): number[] => among.map((one) => of(one) / one.records / 1000);
  const delaysMs = (share: number): number[] => runs.map((one) => percentile(one.delaysMs, share));
  const [winnowUs, firstUs] = [runs, firsts].map((among) => cpuUs((one) => one.winnowNs, among));
  const ofWinnow = (text: string): string => (side.listener === undefined ? '–' : text);
  const unread = runs.map((one) => one.unread);
  printRow([
    String(count),
    side.name,
    ofWinnow(rangeOf(winnowUs!, 1)),
    ofWinnow(
      rangeOf(
        winnowUs!.map((us, round) => us / firstUs![round]!),
        2,
      ),
    ),
    ofWinnow(
      medianOf(
        cpuUs((one) => one.mainThreadNs),
        1,
      ),
    ),
    rangeOf(
      cpuUs((one) => one.brokerNs),
      1,
    ),
    medianOf(
      cpuUs((one) => one.readersNs),
      1,
    ),
    rangeOf(
      cpuUs((one) => one.winnowNs + one.brokerNs + one.readersNs),
      1,
    ),
    medianOf(
      cpuUs((one) => one.benchNs),
      1,
    ),
    rangeOf(
      runs.map((one) => one.fromBrokerBytes / one.producedBytes),
      2,
    ),
    ...[0.5, 0.99, 0.999].map((share) => rangeOf(delaysMs(share))),
    ofWinnow(rangeOf(runs.map((one) => one.peakMiB))),
    unread.includes(undefined) ? 'discarded' : unread.some(Boolean) ? `unread: ${unread.join(', ')}` : 'exact',
  ]);
}

async function run(scene: Scene, side: Side, wishes: readonly Wish[]): Promise<Run> {
  const { producer, options } = scene;
  const open = await scene.open(side, wishes);
  const { address, isDirect, user, listener } = open;
  const isDiscarded = isDirect && options.readers === 'kcat';
  const stalledWishes = Array.from({ length: isDirect ? 0 : options.stalled }, (_, at) => wishes[at % wishes.length]!);
  const expected = isDiscarded ? [] : [...wishes, ...stalledWishes];
  const receipts = new Receipts(scene.receiptsPath, producer, expected, producer.rows, side.hides);
  // The last offset is that of a transaction's marker, which the broker may not have written yet.
  const fromOffset = (producer.offsets.at(-1) ?? -1) + 1;
  const plan = {
    address,
    isDirect,
    user,
    wishes,
    firstReader: 0,
    partitions: options.partitions,
    fromOffset,
    receipts,
  };
  await producer.fill(Math.ceil(GREETING_RECORDS / options.partitions), BATCH_RECORDS);
  const readers = await scene.startReaders(plan);
  const stalled = startKcats({ ...plan, wishes: stalledWishes, firstReader: wishes.length });
  const { reading, delayOf, peak } = await measure(scene, open, receipts, readers, stalled)
    .then((measured) => ({ ...measured, peak: peakMiB(listener ? [listener.service.pid] : []) }))
    .finally(() => Promise.all([readers.stop(), stalled.stop()]));
  await open.close();
  const delaysMs: number[] = [];
  const unread = receipts.check((reader, row, atMs, _valueBytes, partition) => {
    const delayMs = delayOf(row, partition, atMs);
    if (reader < wishes.length && delayMs !== undefined) delaysMs.push(delayMs);
  });
  receipts.close();
  const sorted = Float64Array.from(delaysMs).sort();
  return { ...reading, delaysMs: sorted, peakMiB: peak, unread: isDiscarded ? undefined : unread };
}

/** `delayOf` returns undefined for a row outside the measured time. */
async function measure(
  { producer, options }: Scene,
  open: OpenSide,
  receipts: Receipts,
  readers: Readers,
  stalled: Readers,
) {
  await receipts.waitFor(receipts.expectedBytes());
  const [firstRow, startMs] = [producer.rows, performance.now()];
  const rowMs = (1000 * producer.partitions) / options.recordsPerSecond;
  const { isInTurns, batchRows } = options;
  const dueMs = (row: number, partition = 0): number => {
    const [rows, inBatch] = [row - firstRow, (row - firstRow) % batchRows];
    return startMs + rowMs * (isInTurns ? rows - inBatch + (batchRows * partition) / producer.partitions : rows);
  };
  const stop = new AbortController();
  const writing = isInTurns
    ? producer.keepWritingInTurns(batchRows, dueMs, stop.signal)
    : producer.keepWriting(dueMs, stop.signal);
  const wait = (ms: number): Promise<void> => Promise.race([setTimeout(ms), writing]);

  await wait(options.warmUpMs);
  for (const pid of stalled.pids) process.kill(pid, 'SIGSTOP');
  open.endWarmUp();
  const endMeter = await startMeter(open, readers.pids);
  const fromMs = performance.now() + METER_SETTLES_MS;
  await wait(options.measuredMs);
  const toMs = performance.now() - METER_SETTLES_MS;
  const reading = await endMeter(readers.pids);
  await wait(COOL_DOWN_MS);
  stop.abort();
  await writing;
  for (const pid of stalled.pids) process.kill(pid, 'SIGCONT');
  await receipts.waitFor(receipts.expectedBytes(), CATCH_UP_MS_MAX);
  const delayOf = (row: number, partition: number, atMs: number): number | undefined => {
    const fromDueMs = dueMs(row, partition);
    return fromDueMs >= fromMs && fromDueMs < toMs ? atMs - fromDueMs : undefined;
  };
  return { reading, delayOf };
}
