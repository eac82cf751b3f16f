/**
 * One run at the end of a topic that is being written: a new service, new readers, a warm-up, and then what a benchmark
 * does meanwhile. Afterwards the producer stops, the readers get time to finish, and their records are checked.
 */
import { setTimeout } from 'node:timers/promises';
import { BATCH_RECORDS } from '../stage.js';
import { peakMiB, type Reading, startMeter } from './meter.js';
import type { Side } from './options.js';
import { type Readers, startKcats } from './readers.js';
import { Receipts } from './receipts.js';
import type { OpenSide, Scene } from './scene.js';
import type { Wish } from './workload.js';

/** With one base, it has matches for every wish. A reader that has them is known to be at the end. */
const GREETING_RECORDS = 1000;
/** Reading the counters holds up the producer, so the records just around that don't count for the delay. */
const METER_SETTLES_MS = 100;
/** The producer goes on for this long, so that the last records that count travel like the others. */
const COOL_DOWN_MS = 500;
/** How long readers that are behind get to catch up, once the producer has stopped. */
const FINISH_MS_MAX = 20_000;

/** What a benchmark can do between the warm-up and the end. */
export interface LiveRun {
  /** Rejects at once if the producer fails. */
  wait(ms: number): Promise<void>;
  /** Measures CPU time and bytes until `work` is done. */
  measure(work: () => Promise<void>): Promise<Phase>;
}

/** Its times are on the clock of `performance`, like all times here. */
export interface Phase extends Reading {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Outcome {
  /** For each record that a reader must get: when it was due, and when it came, which may be never. */
  readonly arrivals: readonly { readonly dueMs: number; readonly atMs: number }[];
  /** How many records the producer wrote after the greeting. */
  readonly written: number;
  /** Undefined if the readers write no receipts. */
  readonly unread: number | undefined;
  readonly peakMiB: number;
  /** What the services have logged. */
  readonly notes: readonly string[];
}

/** The first run would otherwise pay for compiling the broker and Kafka Streams, and for creating views. */
export async function warmUpBroker(scene: Scene): Promise<void> {
  const { sides, viewCounts, warmUpMs } = scene.options;
  if (warmUpMs === 0) return;
  const streams = sides.filter(({ lingerMs }) => lingerMs !== undefined).slice(0, 1);
  // The scene profiles only its own first side, and not this copy.
  for (const side of [{ ...sides[0]! }, ...streams])
    await runLive(scene, side, scene.wishes(side, viewCounts[0]!), async () => ({}));
}

/** Throws if a reader gets a wrong record, or leaves one out. */
export async function runLive<Result>(
  scene: Scene,
  side: Side,
  wishes: readonly Wish[],
  benchmark: (run: LiveRun) => Promise<Result>,
): Promise<Result & Outcome> {
  const { producer, options } = scene;
  const open = await scene.open(side, wishes);
  const { isDirect, servicePids } = open;
  const isDiscarded = isDirect && options.readers === 'kcat';
  const stalledWishes = Array.from({ length: isDirect ? 0 : options.stalled }, (_, at) => wishes[at % wishes.length]!);
  const expected = isDiscarded ? [] : [...wishes, ...stalledWishes];
  const receipts = new Receipts(scene.receiptsPath, producer, expected, producer.rows, open.receiptForm);
  // The last offset is that of a transaction's marker, which the broker may not have written yet.
  const fromOffset = (producer.offsets.at(-1) ?? -1) + 1;
  await producer.fill(Math.ceil(GREETING_RECORDS / options.partitions), BATCH_RECORDS);
  const plan = await open.plan(fromOffset, receipts);
  const readers = await scene.startReaders(plan);
  const stalled = startKcats({ ...plan, wishes: stalledWishes, firstReader: wishes.length });
  const { result, schedule } = await whileWriting(scene, open, { receipts, readers, stalled }, benchmark).finally(() =>
    Promise.all([readers.stop(), stalled.stop()]),
  );
  const peak = peakMiB(servicePids);
  // The audit writes a line for each reader, which would bury the warnings.
  const warnings = open.log().replaceAll(/^.*"msg":"read"\}$\n?/gm, '');
  const notes = [warnings.trim()].filter((note) => note !== '');
  await open.close();

  const arrivals: { dueMs: number; atMs: number }[] = [];
  const unread = receipts.check((reader, row, atMs, _valueBytes, partition) => {
    if (reader >= wishes.length || row < schedule.firstRow) return;
    arrivals.push({ dueMs: producer.sentAtMs(row, partition) ?? schedule.dueMs(row, partition), atMs });
  });
  receipts.close();
  const written = (producer.rows - schedule.firstRow) * producer.partitions;
  return { ...result, arrivals, written, unread: isDiscarded ? undefined : unread, peakMiB: peak, notes };
}

async function whileWriting<Result>(
  scene: Scene,
  open: OpenSide,
  { receipts, readers, stalled }: { receipts: Receipts; readers: Readers; stalled: Readers },
  benchmark: (run: LiveRun) => Promise<Result>,
): Promise<{ result: Result; schedule: Schedule }> {
  const { producer, options } = scene;
  // Readers that arrive one by one do so while the producer writes, so each is further behind than the one before.
  if (options.arrivalMs === 0) await receipts.waitFor(receipts.expectedBytes());
  const schedule = scheduleFromNow(scene);
  const stop = new AbortController();
  const writing = options.isInTurns
    ? producer.keepWritingInTurns(options.batchRows, schedule.dueMs, stop.signal)
    : producer.keepWriting(schedule.dueMs, stop.signal);
  const run: LiveRun = {
    wait: (ms) => Promise.race([setTimeout(ms), writing]),
    async measure(work) {
      const endMeter = await startMeter(open, readers.pids);
      const fromMs = performance.now();
      await work();
      return { ...(await endMeter(readers.pids)), fromMs, toMs: performance.now() };
    },
  };

  await run.wait(options.warmUpMs);
  for (const pid of stalled.pids) process.kill(pid, 'SIGSTOP');
  open.endWarmUp();
  const result = await benchmark(run);
  await run.wait(COOL_DOWN_MS);
  stop.abort();
  await writing;
  for (const pid of stalled.pids) process.kill(pid, 'SIGCONT');
  await receipts.waitFor(receipts.expectedBytes(), FINISH_MS_MAX);
  return { result, schedule };
}

interface Schedule {
  readonly firstRow: number;
  /** When batches take turns, all records of a batch are due together. */
  dueMs(row: number, partition?: number): number;
}

function scheduleFromNow({ producer, options }: Scene): Schedule {
  const [firstRow, startMs] = [producer.rows, performance.now()];
  const rowMs = (1000 * producer.partitions) / options.recordsPerSecond;
  const { isInTurns, batchRows } = options;
  return {
    firstRow,
    dueMs(row, partition = 0) {
      const [rows, inBatch] = [row - firstRow, (row - firstRow) % batchRows];
      return startMs + rowMs * (isInTurns ? rows - inBatch + (batchRows * partition) / producer.partitions : rows);
    },
  };
}

/** Returns the sorted delays of the records that were due in a phase. */
export function delaysIn({ fromMs, toMs }: Phase, { arrivals }: Outcome): Float64Array {
  const due = arrivals.filter(({ dueMs }) => dueMs >= fromMs + METER_SETTLES_MS && dueMs < toMs - METER_SETTLES_MS);
  return Float64Array.from(due, ({ dueMs, atMs }) => atMs - dueMs).sort();
}

/** Says whether the readers of all rounds got exactly their records. */
export function verdictOf(outcomes: readonly Pick<Outcome, 'unread'>[]): string {
  const unread = outcomes.map((one) => one.unread);
  if (unread.includes(undefined)) return 'discarded';
  return unread.some(Boolean) ? `unread: ${unread.join(', ')}` : 'exact';
}

/** A figure is for a lighter load than its heading says if the producer wrote less than this share of the rate. */
const RATE_SHARE_MIN = 0.95;

/** Returns a note if the producer fell behind in the phase. */
export function rateNotes({ options }: Scene, { records, fromMs, toMs }: Phase): string[] {
  const perSecond = (1000 * records) / (toMs - fromMs);
  if (perSecond >= RATE_SHARE_MIN * options.recordsPerSecond) return [];
  return [`The producer wrote only ${Math.round(perSecond)} records a second.`];
}
