/** `bench:inline --channels`: channels and sparse scans beside the last release, cel-go and event-ruler. */
import { CHANNEL_FILTERS_MAX } from '../../../src/core/limits/channel-limits.js';
import { hasJdk, hasMaven } from '../../../test/support/installed.js';
import { medianOf, printHead, printRow, rangeOf, ratiosOf } from '../../views/table.js';
import { createMessages, FILTER_KINDS, type FilterKind } from './filter-kinds.js';
import { hasGo, startGoPeer } from './go-peer.js';
import { type Batch, type Cost, type Matcher, matchByScans, matchOnChannel, timeMatchers } from './matchers.js';
import type { Server } from './measure.js';
import { startRuler } from './ruler-peer.js';
import type { Matches } from './subscribers.js';

export interface ChannelRun {
  readonly own: Server;
  readonly other: Server | undefined;
  readonly rounds: number;
  /** Each side's turns in a round. */
  readonly turns: number;
  /** True if a load of this name is wanted. */
  wants(name: string): boolean;
  readonly manyFilters: number;
}

type Opening = Matcher | Promise<Matcher> | false | undefined;

const FILTERS = 1000;
const RECORDS = 1000;
const LOW_SCORE: FilterKind = { name: 'ten records', cel: () => 'score < 50', matches: (_, { score }) => score < 50 };

const JOINS_PER_BATCH = 100;

interface Changes {
  /** Adds a filter that the channel has never had. */
  join(): Promise<unknown>;
  /** Removes the filter that has joined so many joins ago, if there is one. */
  leave(age: number): Promise<unknown>;
}

interface CountLoad {
  readonly name: string;
  readonly records: number;
  /** In one pass. The cost is given for each join, or for each record if there are no joins. */
  readonly joins: number;
  pass?(changes: Changes, channel: Matcher): ReturnType<Matcher['match']>;
}

const COUNT_LOADS: readonly CountLoad[] = [
  { name: 'A record', records: RECORDS, joins: 0 },
  {
    name: `A join, with a batch of 10 records after every ${JOINS_PER_BATCH}`,
    records: 10,
    joins: JOINS_PER_BATCH,
    async pass({ join, leave }, channel) {
      // The channel must keep its size, so the joins of the last pass leave at once. Their cost is counted too.
      await Promise.all(Array.from({ length: JOINS_PER_BATCH }, (_, at) => leave(JOINS_PER_BATCH - at)));
      for (let count = 0; count < JOINS_PER_BATCH; count++) await join();
      return channel.match(1);
    },
  },
  {
    name: 'A leave, a join and a batch of 10 records',
    records: 10,
    joins: 1,
    pass: async ({ join, leave }, channel) => (await Promise.all([leave(1), join(), channel.match(1)]))[2],
  },
];

const all = (costs: readonly Cost[] | undefined, per = 1): number[] =>
  costs?.map(({ allThreads }) => allThreads / per) ?? [Number.NaN];
const main = (costs: readonly Cost[] | undefined): number[] =>
  costs?.map(({ mainThread }) => mainThread) ?? [Number.NaN];
const ratio = (values: number[], divisors: number[]): string =>
  Number.isNaN(values[0]) ? '–' : ratiosOf(values, divisors);

export async function compareChannels(run: ChannelRun): Promise<void> {
  if (run.wants(LOW_SCORE.name)) await compareSmallCalls(run);
  const kinds = FILTER_KINDS.filter(({ name }) => run.wants(name));
  if (kinds.length > 0) await compareKinds(run, kinds);
  if (run.wants('many filters')) await compareFilterCounts(run);
}

async function compareSmallCalls(run: ChannelRun): Promise<void> {
  const { own, other } = run;
  const { batch, expected } = createBatch(LOW_SCORE, 1, 10, 16);
  const [channel, scans, go] = await time(run, expected, [
    own.start({}).then((service) => matchOnChannel('A channel', service, batch)),
    other?.start({}).then((service) => matchByScans(other.name, service, batch)),
    hasGo() && startGoPeer().then((service) => matchByScans('cel-go', service, batch)),
  ]);
  printHead(['A batch of', 'Channel, µs', 'On the main thread', 'cel-go ÷ channel', 'Main thread: other ÷ channel']);
  const ratios = [ratio(all(go), all(channel)), ratio(main(scans), main(channel))];
  printRow(['10 records, one filter', rangeOf(all(channel)), rangeOf(main(channel)), ...ratios]);
  console.log();
}

async function compareKinds(run: ChannelRun, kinds: readonly FilterKind[]): Promise<void> {
  const { own, other } = run;
  const [hasRuler, logs] = [hasJdk() && hasMaven(), [] as number[][]];
  const ratios = ['Other ÷ sparse scan', 'event-ruler ÷ channel', 'Channel: all threads ÷ main'];
  printHead(['Each of 1,000 filters has', 'Sparse scan, µs a record', 'Channel', 'event-ruler', ...ratios]);
  for (const kind of kinds) {
    const { batch, expected } = createBatch(kind, FILTERS, RECORDS, 1);
    const rules = kind.rule && batch.filters.map((_, n) => kind.rule!(n));
    const [sparse, channel, ruler, earlier] = await time(run, expected, [
      own.start({}).then((service) => matchByScans('A sparse scan', service, batch)),
      own.start({}).then((service) => matchOnChannel('A channel', service, { ...batch, inFlight: 4 })),
      hasRuler && rules && startRuler(rules, batch.messages),
      other?.start({}).then((service) => matchByScans(other.name, service, batch)),
    ]);
    if (ruler && kind.reshape === undefined)
      logs.push(all(ruler).map((cost, round) => Math.log(cost / all(channel)[round]!)));
    printRow([
      kind.name,
      ...[sparse, channel, ruler].map((costs) => medianOf(all(costs, RECORDS), 1)),
      ratio(all(earlier), all(sparse)),
      ratio(all(ruler), all(channel)),
      ratio(all(channel), main(channel)),
    ]);
  }
  const means = logs[0]?.map((_, round) => Math.exp(logs.reduce((sum, one) => sum + one[round]!, 0) / logs.length));
  console.log(means ? `\nevent-ruler ÷ channel, as a geometric mean: ${rangeOf(means, 2)}\n` : '');
}

/** Joins are timed with a small batch behind them, so that the workers can't put their work off. */
async function compareFilterCounts(run: ChannelRun): Promise<void> {
  const kind = FILTER_KINDS[0]!;
  const open = async (filters: number, { records, joins, pass }: CountLoad): Promise<Matcher> => {
    // Leave room for the filters that join.
    const { batch } = createBatch(kind, Math.min(filters, CHANNEL_FILTERS_MAX - joins), records, pass ? 1 : 4, FILTERS);
    const channel = await matchOnChannel(`${filters} filters`, await run.own.start({}), batch);
    if (pass === undefined) return channel;
    let next = filters;
    const changes: Changes = {
      join: () => channel.ask({ add: { id: `f${next}`, dialect: 'cel', filter_text: kind.cel(next++) } }),
      leave: async (age) => next - age >= filters && channel.ask({ remove: `f${next - age}` }),
    };
    const match: Matcher['match'] = async (passes) => {
      for (let done = 1; done < passes; done++) await pass(changes, channel);
      return pass(changes, channel);
    };
    return { ...channel, match };
  };
  const counts = [FILTERS, run.manyFilters];
  printHead(['CPU time on a channel, µs', ...counts.map((count) => `${count} filters`), 'Ratio']);
  for (const load of COUNT_LOADS) {
    const { expected } = createBatch(kind, FILTERS, load.records, 1);
    const openings = counts.map((count) => open(count, load));
    const [few, many] = (await time(run, expected, openings)).map((costs) => all(costs, load.joins || load.records));
    printRow([load.name, rangeOf(few!, 1), rangeOf(many!, 1), ratio(many!, few!)]);
  }
}

/** The messages concern only the first `active` subscribers. */
function createBatch(
  kind: FilterKind,
  filters: number,
  records: number,
  inFlight: number,
  active = filters,
): { batch: Batch; expected: Matches[] } {
  const messages = createMessages(records, active);
  const expected = Array.from({ length: active }, (_, n) => ({
    id: `f${n}`,
    offsets: messages.flatMap((message, offset) => (kind.matches(n, message) ? offset : [])),
  })).filter(({ offsets }) => offsets.length > 0);
  const texts = Array.from({ length: filters }, (_, n) => kind.cel(n));
  const sent = messages.map((one, offset) => JSON.stringify(kind.reshape?.(one, offset) ?? one));
  return { batch: { filters: texts, messages: sent, inFlight }, expected };
}

/** Returns undefined for a side that is left out. */
async function time(run: ChannelRun, expected: Matches[], openings: Opening[]): Promise<(Cost[] | undefined)[]> {
  const settled = await Promise.allSettled(openings.map(async (opening) => opening));
  const matchers = settled.flatMap((one) => (one.status === 'fulfilled' && one.value) || []);
  try {
    const sides = await Promise.all(openings.map(async (opening) => opening));
    const costs = await timeMatchers(matchers, expected, run.rounds, run.turns);
    return sides.map((side) => (side ? costs[matchers.indexOf(side)] : undefined));
  } finally {
    await Promise.all(matchers.map(async (matcher) => matcher.close()));
  }
}
