/** Compares the two sides of `bench:offload`. Each has a turn for every partition. */
import { ORBIT_GROUPS } from '../datasets/orbit-filters.js';
import { quantileOf } from '../harness.js';
import { medianOf, printHead, printRow, rangeOf } from '../listener/table.js';
import type { Reading } from './consumer.js';
import type { Turn } from './side.js';

interface Measure {
  readonly name: string;
  readonly decimals: number;
  of(turns: readonly Turn[]): number;
}

const MEASURES: readonly Measure[] = [
  { name: 'Payload received, MB', decimals: 0, of: (turns) => sum(readingsIn(turns), payloadMb) },
  { name: 'TCP bytes, both ways, MB', decimals: 0, of: (turns) => sum(readingsIn(turns), socketMb) },
  { name: 'CPU seconds of the server', decimals: 1, of: (turns) => sum(turns, ({ server }) => server.cpuSeconds) },
  {
    name: 'CPU seconds of the consumers',
    decimals: 1,
    of: (turns) => sum(turns, ({ consumers }) => consumers.cpuSeconds),
  },
  {
    name: 'CPU seconds in total',
    decimals: 1,
    of: (turns) => sum(turns, ({ server, consumers }) => server.cpuSeconds + consumers.cpuSeconds),
  },
  { name: 'Seconds until all have finished', decimals: 1, of: (turns) => sum(turns, ({ seconds }) => seconds) },
  { name: 'Peak MiB of the server', decimals: 0, of: (turns) => turns.at(-1)!.server.peakMiB },
  { name: 'Peak MiB of the consumers', decimals: 0, of: (turns) => turns.at(-1)!.consumers.peakMiB },
  { name: 'Pages', decimals: 0, of: (turns) => pageTimesMs(turns).length },
  ...[50, 99, 99.9].map((percent) => ({
    name: `A page's p${percent}, ms`,
    decimals: 1,
    of: (turns: readonly Turn[]) => quantileOf(pageTimesMs(turns), percent / 100),
  })),
];

export function printReport(offloaded: readonly Turn[], full: readonly Turn[]): void {
  printHead(['All groups', 'Read everything', 'Through Winnow', 'Ratio (by partition)']);
  for (const { name, decimals, of } of MEASURES) {
    const ratios = offloaded.map((turn, at) => of([turn]) / of([full[at]!]));
    const range = [Math.min(...ratios), Math.max(...ratios)].map((ratio) => ratio.toPrecision(3)).join('–');
    const cells = [full, offloaded].map((turns) => rangeOf([of(turns)], decimals));
    printRow([name, ...cells, `${(of(offloaded) / of(full)).toPrecision(3)} (${range})`]);
  }
  console.log();
  printHead(['Group', 'Records selected', 'Payload avoided', 'TCP bytes avoided']);
  for (const [group, { name }] of ORBIT_GROUPS.entries())
    printAvoided(name, (turns) => turns.map(({ readings }) => readings[group]!));
  printAvoided('All groups', readingsIn);

  function printAvoided(name: string, readingsOf: (turns: readonly Turn[]) => Reading[]): void {
    const avoided = (of: (reading: Reading) => number): string =>
      `${(100 - (100 * sum(readingsOf(offloaded), of)) / sum(readingsOf(full), of)).toFixed(1)}%`;
    const count = sum(readingsOf(offloaded), ({ selected }) => selected);
    printRow([name, medianOf([count]), avoided(payloadMb), avoided(socketMb)]);
  }
}

/** Throws unless each group has selected the same records on both sides. */
export function checkSelections(offloaded: readonly Turn[], full: readonly Turn[]): void {
  for (const partition of offloaded.keys()) {
    for (const [group, { name }] of ORBIT_GROUPS.entries()) {
      const [ours, theirs] = [offloaded, full].map((turns) => {
        const { selected, checksum } = turns[partition]!.readings[group]!;
        return `${selected} records with the checksum ${checksum}`;
      });
      if (ours !== theirs)
        throw new Error(`In partition ${partition}, ${name} got ${ours} through Winnow, but ${theirs} without it.`);
    }
  }
}

function readingsIn(turns: readonly Turn[]): Reading[] {
  return turns.flatMap(({ readings }) => readings);
}

function pageTimesMs(turns: readonly Turn[]): number[] {
  return readingsIn(turns).flatMap((reading) => reading.pageTimesMs);
}

function payloadMb({ payloadBytes }: Reading): number {
  return payloadBytes / 1e6;
}

function socketMb({ socketBytes }: Reading): number {
  return socketBytes / 1e6;
}

function sum<Item>(items: readonly Item[], of: (item: Item) => number): number {
  return items.reduce((total, item) => total + of(item), 0);
}
