/**
 * `npm run bench:features`: times each documented feature beside a peer or a floor, and ranks the ratios.
 * bench/README.md describes the method and the options. Needs Linux and bash.
 */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { ORDER_SCHEMAS } from '../../test/support/datasets/orders.js';
import { MockRegistry } from '../../test/support/mock-registry.js';
import { inTurns, spreadOf } from '../support/harness.js';
import { builtLastRelease, LAST_RELEASE } from '../support/last-release.js';
import { integer, named, oneOf } from '../support/option-values.js';
import { temporaryFolder } from '../support/temporary-folder.js';
import { medianOf, printHead, printRow, rangeOf, ratiosOf } from '../views/table.js';
import { COMMAND_FEATURES } from './command-features.js';
import { winnow } from './commands.js';
import { findDuckdbVersion } from './duckdb.js';
import { checksumOf, type Feature, type Job, type Run } from './feature.js';
import { LINES } from './inputs.js';
import { SERVICE_FEATURES } from './service-features.js';
import { Stage } from './stage.js';

const SIZES = ['large', 'small'] as const;
const SMALL_RECORDS = 100;
const SMOKE_DIVISOR = 50;
/** How often a warm job runs before it is timed, and in each round. One call on the small input is too short to time. */
const CALLS = { large: { warmUp: 2, round: 1 }, small: { warmUp: 20, round: 20 }, smoke: { warmUp: 0, round: 1 } };

type Size = (typeof SIZES)[number];

interface Result {
  readonly feature: Feature;
  readonly records: number;
  readonly checksum: string;
  /** CPU milliseconds in each round. The lists of sides that didn't run are empty. */
  readonly own: number[];
  readonly peer: number[];
  readonly other: number[];
}

const { values } = parseArgs({
  options: {
    only: { type: 'string', multiple: true, default: [''] },
    size: { type: 'string' },
    rounds: { type: 'string' },
    smoke: { type: 'boolean', default: false },
    against: { type: 'string' },
    alone: { type: 'boolean', default: false },
    python: { type: 'string', default: 'python3' },
    data: { type: 'string' },
    profile: { type: 'string' },
  },
});
if (values.alone && values.against !== undefined) throw new Error('Give either --alone or --against, but not both.');
const rounds = integer('--rounds', values.rounds ?? (values.smoke ? '1' : '3'), 1);
const features = selectFeatures([...COMMAND_FEATURES, ...SERVICE_FEATURES]);
const defaultSizes = values.only.every((text) => text === 'goals') ? (['large'] as const) : SIZES;
const sizes = values.size === undefined ? defaultSizes : [oneOf('--size', values.size, SIZES)];
const otherCheckout = values.alone ? undefined : (values.against ?? (await builtLastRelease()));
const duckdbVersion = findDuckdbVersion(values.python);
if (duckdbVersion === undefined) console.error(`${values.python} has no duckdb, so many features get no rank.`);

function selectFeatures(all: readonly Feature[]): Feature[] {
  const texts = values.only.filter((text) => text !== 'goals' && text !== 'others');
  const byName = named(texts, all);
  return all.filter((one) => byName.includes(one) || values.only.includes(one.isGoal ? 'goals' : 'others'));
}

/** Returns the mean time of the calls, and the last answer. */
async function repeat(job: Job, stage: Stage, records: number, calls: number): Promise<Run> {
  let [cpuMs, answer] = [0, ''];
  for (let call = 0; call < calls; call++) {
    const run = await job.run(stage, records);
    cpuMs += run.cpuMs / calls;
    answer = run.answer;
  }
  return { cpuMs, answer };
}

/** Throws if an answer differs between rounds or builds, or from the peer's. */
async function measure(feature: Feature, size: Size, own: Stage, other: Stage | undefined): Promise<Result> {
  const records = size === 'small' ? SMALL_RECORDS : feature.records! / (values.smoke ? SMOKE_DIVISOR : 1);
  const calls = CALLS[values.smoke ? 'smoke' : size];
  const ownSide = { name: 'This build', job: feature.job, stage: own };
  const peerSide = { name: 'The peer', job: feature.peer, stage: own };
  const otherSide = other && { name: 'The other build', job: feature.job, stage: other };
  const hasPeer = !feature.peer.needsDuckdb || duckdbVersion !== undefined;
  const sides = [ownSide, ...(otherSide ? [otherSide] : []), ...(hasPeer ? [peerSide] : [])];
  for (const { job, stage } of sides) if (job.isWarm) await repeat(job, stage, records, calls.warmUp);

  let expected: { checksum: string; shared: string | number | undefined } | undefined;
  const times = await inTurns(sides, rounds, async (side) => {
    const { cpuMs, answer } = await repeat(side.job, side.stage, records, side.job.isWarm ? calls.round : 1);
    expected ??= { checksum: checksumOf(answer), shared: feature.compare?.(answer) };
    const isSame =
      side === peerSide ? feature.compare?.(answer) === expected.shared : checksumOf(answer) === expected.checksum;
    if (!isSame)
      throw new Error(`${side.name} gave another answer, which begins ${JSON.stringify(answer.slice(0, 200))}.`);
    if (answer === '' && side === ownSide && size === 'large' && !values.smoke) throw new Error('Nothing matched.');
    return cpuMs;
  });
  const timesOf = (side: typeof otherSide): number[] => times[sides.findIndex((one) => one === side)] ?? [];
  const { checksum } = expected!;
  return { feature, records, checksum, own: timesOf(ownSide), peer: timesOf(peerSide), other: timesOf(otherSide) };
}

/** A feature without a peer has the ratio 0, and so comes last. */
function ratioToPeer({ own, peer }: Result): number {
  return peer.length === 0 ? 0 : spreadOf(own.map((ms, round) => ms / peer[round]!)).median;
}

function printRanking(size: Size, results: readonly Result[]): void {
  if (results.length === 0) return;
  const tools = `Node ${process.version}${duckdbVersion === undefined ? '' : `, DuckDB ${duckdbVersion}`}`;
  console.log(`\nThe ${size} inputs, worst first. ${tools}, ${rounds} rounds: CPU time, median (min–max)\n`);
  const otherName = values.against === undefined ? LAST_RELEASE.version : 'The other build';
  const otherHeadings = values.alone ? [] : [`${otherName} ÷ this build`];
  printHead(['Feature', 'Records', 'Ms', 'Peer or floor', 'Its ms', 'This build ÷ peer', ...otherHeadings, 'Checksum']);
  const decimals = size === 'small' ? 1 : 0;
  for (const { feature, records, checksum, own, peer, other } of results.toSorted(
    (a, b) => ratioToPeer(b) - ratioToPeer(a),
  )) {
    printRow([
      feature.name,
      medianOf([records]),
      rangeOf(own, decimals),
      feature.peer.name,
      ...(peer.length === 0 ? ['–', '–'] : [medianOf(peer, decimals), ratiosOf(own, peer)]),
      ...(other.length === 0 ? [] : [ratiosOf(other, own)]),
      checksum,
    ]);
  }
}

const scratch = temporaryFolder('winnow-features-');
const registry = await new MockRegistry().start();
for (const { id, text, type } of Object.values(ORDER_SCHEMAS)) registry.add(id, text, [], type);
// Commands run in another folder, where a relative path would name nothing.
const python = values.python.includes('/') ? resolve(values.python) : values.python;
const data = resolve(values.data ?? join(scratch, 'data'));
const options = { data, scratch, python, registryUrl: registry.url, nodeArguments: [] };
const profiling = values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${resolve(values.profile)}`];
const ownStage = new Stage(join(import.meta.dirname, '../../..'), { ...options, nodeArguments: profiling });
const otherStage = otherCheckout === undefined ? undefined : new Stage(otherCheckout, options);
const stages = otherStage === undefined ? [ownStage] : [ownStage, otherStage];
try {
  // A build's first command writes its code cache.
  for (const stage of stages) await winnow('grep', '-c', 'total > 0', LINES).run(stage, SMALL_RECORDS);
  for (const size of sizes) {
    const results: Result[] = [];
    for (const feature of features.filter(({ records }) => size === 'small' || records !== undefined)) {
      try {
        const result = await measure(feature, size, ownStage, otherStage);
        results.push(result);
        console.error(
          `${feature.name}, ${size}: ${medianOf(result.own, 1)} ms, ${ratioToPeer(result).toFixed(2)} × peer`,
        );
      } catch (fault) {
        // One broken feature shouldn't cost the minutes that the others took.
        console.error(`Failed on the ${size} input: ${feature.name}. ${(fault as Error).message}`);
        process.exitCode = 1;
      }
    }
    printRanking(size, results);
  }
} finally {
  await Promise.all([...stages.map((stage) => stage.stop()), registry.stop()]);
}
