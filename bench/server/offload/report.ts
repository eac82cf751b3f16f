/** Compares the sides of `bench:offload`. Each has a turn for every partition, in every round. */
import { quantileOf } from '../../support/harness.js';
import { medianOf, printHead, printRow } from '../../views/table.js';
import type { Turn } from './side.js';
import { type Group, type TopicName, TOPICS } from './topics.js';

export interface SideResult {
  readonly name: string;
  readonly turns: readonly Turn[];
  /** The same turns again, beside the quiet shard. The file server has none. */
  readonly besideQuiet: readonly Turn[];
}

interface Measure {
  readonly name: string;
  readonly decimals: number;
  /** Which turns count; by default those without the quiet shard. */
  readonly from?: 'besideQuiet';
  of(turns: readonly Turn[]): number;
}

const PAYLOAD: Measure = {
  name: 'Payload received, MB',
  decimals: 0,
  of: (turns) => sum(turns, ({ readings }) => sum(readings, ({ payloadBytes }) => payloadBytes)) / 1e6,
};

const TCP_BYTES: Measure = {
  name: 'TCP bytes, both ways, MB',
  decimals: 0,
  of: (turns) => sum(turns, ({ transfers }) => sum(transfers, ({ socketBytes }) => socketBytes)) / 1e6,
};

const SERVER_CPU: Measure = {
  name: 'CPU seconds of the server',
  decimals: 1,
  of: (turns) => sum(turns, ({ server }) => server.cpuSeconds),
};

const MEASURES: readonly Measure[] = [
  PAYLOAD,
  TCP_BYTES,
  SERVER_CPU,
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
  { name: 'Requests', decimals: 0, of: (turns) => requestTimesMs(turns).length },
  ...[50, 99, 99.9].map((percent): Measure => ({
    name: `A request's p${percent}, ms`,
    decimals: 1,
    of: (turns) => quantileOf(requestTimesMs(turns), percent / 100),
  })),
  ...[50, 99].map((percent): Measure => ({
    name: `A quiet shard's p${percent}, ms`,
    decimals: 1,
    from: 'besideQuiet',
    of: (turns) => quantileOf(quietTimesMs(turns), percent / 100),
  })),
];

/** Only in the comparison of two builds. */
const BUILD_MEASURES: readonly Measure[] = [
  { name: 'Slices', decimals: 0, of: (turns) => sum(turns, ({ slices }) => slices) },
  { name: "The quiet shard's scans", decimals: 0, from: 'besideQuiet', of: (turns) => quietTimesMs(turns).length },
  { ...SERVER_CPU, name: 'CPU seconds of the server, with those scans', from: 'besideQuiet' },
];

/** The first side reads everything. The ratios and the groups' table compare the second side with it. */
export function printOffloading(topic: TopicName, sides: readonly SideResult[]): void {
  const [full, offloaded] = sides as [SideResult, SideResult];
  printMeasures(topic, sides, MEASURES, [offloaded, full]);
  console.log();
  printHead(['Group', 'Records selected', 'Payload avoided', 'TCP bytes avoided']);
  for (const [group, { name }] of TOPICS[topic].groups.entries())
    printAvoided(name, (turn) => ({ ...turn, readings: [turn.readings[group]!], transfers: [turn.transfers[group]!] }));
  printAvoided('All groups', (turn) => turn);

  function printAvoided(name: string, partOf: (turn: Turn) => Turn): void {
    const [ours, theirs] = [offloaded.turns.map(partOf), full.turns.map(partOf)];
    const avoided = ({ of }: Measure): string => `${(100 - (100 * of(ours)) / of(theirs)).toFixed(1)}%`;
    const count = sum(ours, ({ readings }) => sum(readings, ({ selected }) => selected));
    printRow([name, medianOf([count]), avoided(PAYLOAD), avoided(TCP_BYTES)]);
  }
}

/** Takes the other build and this one. A ratio of times above 1 is in favour of this one. */
export function printBuilds(topic: TopicName, sides: readonly SideResult[]): void {
  printMeasures(topic, sides, [...MEASURES, ...BUILD_MEASURES], [sides[0]!, sides[1]!]);
}

function printMeasures(
  topic: TopicName,
  sides: readonly SideResult[],
  measures: readonly Measure[],
  [dividend, divisor]: readonly [SideResult, SideResult],
): void {
  const ratioHeading = `${dividend.name} ÷ ${divisor.name.toLowerCase()} (by partition)`;
  printHead([`\`${topic}\``, ...sides.map(({ name }) => name), ratioHeading]);
  for (const { name, decimals, from = 'turns', of } of measures) {
    const cells = sides.map((side) => medianOf([of(side[from])], decimals));
    printRow([name, ...cells, formatRatio(of, dividend[from], divisor[from])]);
  }
}

function formatRatio(of: Measure['of'], dividends: readonly Turn[], divisors: readonly Turn[]): string {
  if (divisors.length === 0) return '–';
  const ratios = dividends.map((turn, at) => of([turn]) / of([divisors[at]!]));
  const range = [Math.min(...ratios), Math.max(...ratios)].map((ratio) => ratio.toPrecision(3)).join('–');
  return `${(of(dividends) / of(divisors)).toPrecision(3)} (${range})`;
}

/** Throws unless each group has selected the same records on all sides, with and without the quiet shard. */
export function checkSelections(groups: readonly Pick<Group, 'name'>[], sides: readonly SideResult[]): void {
  const first = sides[0]!;
  for (const side of sides) {
    for (const [at, turn] of [...side.turns.entries(), ...side.besideQuiet.entries()]) {
      for (const [group, { name }] of groups.entries()) {
        const [got, expected] = [turn, first.turns[at]!].map(({ readings }) => {
          const { selected, checksum } = readings[group]!;
          return `${selected} records with the checksum ${checksum}`;
        });
        if (got !== expected)
          throw new Error(`In turn ${at}, ${name} got ${got} on "${side.name}", but ${expected} on "${first.name}".`);
      }
    }
  }
}

function requestTimesMs(turns: readonly Turn[]): number[] {
  return turns.flatMap(({ transfers }) => transfers.flatMap((transfer) => transfer.requestTimesMs));
}

function quietTimesMs(turns: readonly Turn[]): number[] {
  return turns.flatMap((turn) => turn.quietTimesMs);
}

function sum<Item>(items: readonly Item[], of: (item: Item) => number): number {
  return items.reduce((total, item) => total + of(item), 0);
}
