/**
 * Readers that start together at the beginning of a topic, and read it to its end. Each side keeps its service for all
 * rounds, so the topic should be several times as large as what a service keeps in memory.
 */
import { setTimeout } from 'node:timers/promises';
import { figure } from '../../../src/cli/terminal-text.js';
import { inTurns } from '../../support/harness.js';
import { medianOf, printHead, printRow, rangeOf, ratiosOf } from '../table.js';
import { allNs, peakMiB, percentile, type Reading, serviceNs, startMeter } from './meter.js';
import { readsDirectly } from './options.js';
import { ABORTED } from './producer.js';
import { Receipts } from './receipts.js';
import { type OpenSide, type Scene, topicText } from './scene.js';

/** Compiling counts in a process's CPU time, so each side first reads the end of the topic, this often. */
const WARM_UPS = 2;
/** What all readers of a side get through in one of those. */
const WARM_UP_RECORDS = 1_200_000;
/** A service compiles and collects garbage in the background, so its time is read this long after the last receipt. */
const SETTLE_MS = 100;

interface Run extends Reading {
  readonly wallMs: number;
  /** Of the records that the readers kept. */
  readonly keptBytes: number;
  /** Sorted. Only Java tells them. */
  readonly pollsMs: Float64Array;
  readonly peaksMiB: { readonly service: number; readonly broker: number; readonly readers: number };
}

export async function measureBacklog(scene: Scene): Promise<void> {
  const { producer, options } = scene;
  await scene.fill(options.records, options.batchRows);
  const records = figure(producer.rows * producer.partitions);
  console.log(`${records} records, ${topicText(scene)}, ${options.batchRows} in a batch. Readers: ${options.readers}.`);
  if (!options.isFleet) printCostHead(scene);
  for (const count of options.viewCounts) {
    const sides: OpenSide[] = [];
    for (const side of options.sides) sides.push(await scene.open(side, scene.wishes(side, count)));
    const warmUpRow = Math.max(producer.rows - Math.ceil(WARM_UP_RECORDS / count / producer.partitions), 0);
    await inTurns(sides, WARM_UPS, (side) => run(scene, side, warmUpRow));
    for (const side of sides) side.endWarmUp();
    const runsBySide = await inTurns(sides, options.rounds, (side) => run(scene, side, 0));
    for (const side of sides) await side.close();
    if (options.isFleet) printFleet(scene, runsBySide);
    else printCosts(scene, count, runsBySide);
  }
}

/** Throws unless every reader gets exactly its records. */
async function run(scene: Scene, side: OpenSide, fromRow: number): Promise<Run> {
  const { producer, broker } = scene;
  const firstRow = producer.offsets.findIndex((offset, row) => row >= fromRow && offset !== ABORTED);
  const receipts = new Receipts(scene.receiptsPath, producer, side.wishes, firstRow, side.receiptForm);
  const [fromOffset, expectedBytes] = [producer.offsets[firstRow]!, receipts.expectedBytes()];
  const plan = await side.plan(fromOffset, receipts);

  const endMeter = await startMeter(side, scene.waitingPids);
  const startMs = performance.now();
  const readers = await scene.startReaders(plan);
  const wallMs = (await receipts.waitFor(expectedBytes)) - startMs;
  await setTimeout(SETTLE_MS);
  const reading = await endMeter(readers.pids);
  const service = side.isDirect ? NaN : peakMiB(side.servicePids);
  const peaksMiB = { service, broker: peakMiB([broker.pid]), readers: peakMiB(readers.pids) };
  const pollsMs = Float64Array.from(await readers.stop()).sort();

  let keptBytes = 0;
  const unread = receipts.check((_reader, _row, _atMs, valueBytes) => (keptBytes += valueBytes));
  receipts.close();
  if (unread > 0) throw new Error(`${figure(unread)} records never came. ${side.log()}`);
  return { ...reading, wallMs, keptBytes, pollsMs, peaksMiB };
}

function printCostHead({ options }: Scene): void {
  console.log('CPU time is in µs per record of the topic. Every reader got exactly its records.\n');
  const cpu = [
    options.hasStreams ? 'Winnow or Streams' : 'Winnow',
    '÷ first',
    'Main thread',
    'Broker',
    'Readers',
    'All three',
  ];
  printHead(['Views', 'Side', ...cpu, 'Seconds', '÷ first', 'Bytes ÷ log', 'Stored ÷ log', 'Peak MiB']);
}

function printCosts({ producer, options }: Scene, count: number, runsBySide: readonly (readonly Run[])[]): void {
  for (const [index, runs] of runsBySide.entries()) {
    const side = options.sides[index]!;
    const cpuUs = (of: (one: Run) => number): number[] =>
      runs.map((one) => of(one) / (producer.rows * producer.partitions) / 1000);
    const medianUs = (of: (one: Run) => number): string => medianOf(cpuUs(of), 2);
    const range = (of: (one: Run) => number): string => rangeOf(runs.map(of), 2);
    const byFirst = (of: (one: Run) => number): string => ratiosOf(runs.map(of), runsBySide[0]!.map(of));
    printRow([
      String(side.tenants ?? count),
      side.name,
      ...(readsDirectly(side) ? ['–', '–'] : [rangeOf(cpuUs(serviceNs), 2), byFirst(serviceNs)]),
      side.proxy === undefined ? '–' : medianUs((one) => one.mainThreadNs),
      medianUs((one) => one.brokerNs),
      medianUs((one) => one.readersNs),
      rangeOf(cpuUs(allNs), 2),
      range((one) => one.wallMs / 1000),
      byFirst((one) => one.wallMs),
      range((one) => one.fromBrokerBytes / producer.bytes),
      range((one) => 1 + one.derivedBytes / producer.bytes),
      medianOf([runs.at(-1)!.peaksMiB.service]),
    ]);
  }
}

/** One column for each side. The broker and Java's consumers serve all sides, so their peaks are given once. */
function printFleet({ producer, options }: Scene, runsBySide: readonly (readonly Run[])[]): void {
  let payloadBytes = 0;
  for (let record = 0; record < producer.rows * producer.partitions; record += 1)
    payloadBytes += producer.cycle[record % producer.cycle.length]!.value.length;
  const isDirect = (one: Run): boolean => Number.isNaN(one.peaksMiB.service);
  const directs = runsBySide.find(([one]) => isDirect(one!));
  const brokerTcp = (one: Run): number => one.fromBrokerBytes + one.toBrokerBytes;
  const readersTcp = (one: Run): number => (isDirect(one) ? brokerTcp(one) : one.fromProxyBytes + one.toProxyBytes);
  // Nobody counts the payloads that reach Winnow, so they are taken to be the same share of the bytes as in the log.
  const brokerPayload = (one: Run): number =>
    payloadBytes * (isDirect(one) ? options.viewCounts[0]! : one.fromBrokerBytes / producer.bytes);
  const readersPayload = (one: Run): number => (isDirect(one) ? brokerPayload(one) : one.keptBytes);

  const row = (name: string, decimals: number, of: (one: Run, round: number) => number): void =>
    printRow([name, ...runsBySide.map((runs) => rangeOf(runs.map(of), decimals))]);
  const traffic = (name: string, of: (one: Run) => number): void => {
    row(`${name}, MB`, 0, (one) => of(one) / 1e6);
    if (directs !== undefined)
      row('… % less than direct', 1, (one, round) => 100 - (100 * of(one)) / of(directs[round]!));
  };
  console.log('Every reader got exactly its records. TCP counts both directions.\n');
  printHead(['', ...options.sides.map(({ name }) => name)]);
  traffic('Payload from the broker', brokerPayload);
  traffic('Payload to the consumers', readersPayload);
  traffic('TCP at the broker', brokerTcp);
  traffic('TCP at the consumers', readersTcp);
  traffic('TCP on all legs', (one) => brokerTcp(one) + one.fromProxyBytes + one.toProxyBytes);
  row('CPU of the broker, s', 1, (one) => one.brokerNs / 1e9);
  row('CPU of Winnow, s', 1, (one) => one.winnowNs / 1e9);
  row('CPU of the consumers, s', 1, (one) => one.readersNs / 1e9);
  row('All CPU, s', 1, (one) => allNs(one) / 1e9);
  row('Wall time, s', 1, (one) => one.wallMs / 1000);
  for (const percent of [50, 99, 99.9]) row(`Poll p${percent}, ms`, 2, (one) => percentile(one.pollsMs, percent / 100));
  row('Polls', 0, (one) => one.pollsMs.length);
  row('Peak MiB of Winnow', 0, (one) => one.peaksMiB.service);
  const peakOf = (name: 'broker' | 'readers'): string =>
    figure(Math.round(Math.max(...runsBySide.flat().map(({ peaksMiB }) => peaksMiB[name]))));
  console.log(`\nPeak MiB over all sides: ${peakOf('broker')} for the broker, ${peakOf('readers')} for the consumers.`);
}
