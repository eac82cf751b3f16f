/**
 * `npm run bench` runs every case, in turn with the last release, and prints Markdown tables. bench/README.md describes
 * the options.
 *
 * Each part runs in its own process, because one case changes how V8 optimizes the next, and a real service runs only
 * one engine. `--smoke` runs one round on tiny data in this process. It shows that the benchmarks work; its ratios mean
 * nothing.
 *
 * A slower case is only printed, since the machine may be busy. A checksum mismatch fails the command.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type Compared, comparedMarkdown, compareTurns } from './engine/comparison.js';
import { inTurns } from './support/harness.js';
import { builtLastRelease, LAST_RELEASE } from './support/last-release.js';
import { measureCostRank } from './engine/micro/cost-rank.js';
import { type Part, type PartResult, partsAt } from './engine/micro/parts.js';
import { integer } from './support/option-values.js';
import { type BenchReport, reportMarkdown } from './engine/report.js';

const THIS_BUILD = join(import.meta.dirname, '../..');
/** A smaller difference is never reported. */
const BAND = 0.05;

const { values: options } = parseArgs({
  options: {
    smoke: { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
    engine: { type: 'string', default: '' },
    against: { type: 'string' },
    alone: { type: 'boolean', default: false },
    turns: { type: 'string', default: '3' },
    json: { type: 'string' },
    rounds: { type: 'string', default: '5' },
    /** For the processes started here: the one part to run; its result goes to `--json`. */
    part: { type: 'string' },
  },
});

const scale = options.smoke ? 0.002 : 1;
const run = {
  scale,
  rounds: options.smoke ? 1 : Number(options.rounds),
  warmups: options.smoke ? 0 : 2,
  only: options.only,
};
const parts = partsAt(scale);
const turnCount = integer('--turns', options.turns, 2);
const otherName = options.against ?? LAST_RELEASE.version;
const compared: Compared[] = [];

if (options.part !== undefined) {
  const part = parts.find(({ key }) => key === options.part)!;
  writeFileSync(options.json!, JSON.stringify(await part.run(run)));
} else {
  const report = await runAll(await otherBuild());
  console.log(reportMarkdown(report));
  if (compared.length > 0) console.log(`\n${comparedMarkdown(compared, `time against ${otherName}`)}`);
  if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(report, null, 2)}\n`);
}

async function otherBuild(): Promise<string | undefined> {
  if (options.alone) return undefined;
  if (options.against !== undefined) return resolve(options.against);
  return options.smoke ? undefined : builtLastRelease();
}

async function runAll(other: string | undefined): Promise<BenchReport> {
  const done: PartResult[] = [];
  for (const part of parts) {
    if (!part.names.some((name) => name.includes(options.only)) || !part.key.startsWith(options.engine)) continue;
    const result = await (other === undefined ? runAlone(part) : runInTurns(part, other));
    done.push(result);
    for (const { name, engine, ratio } of result.results) {
      process.stderr.write(`${name} (${engine}): ${ratio.median.toFixed(2)}×\n`);
    }
  }
  return {
    node: process.version,
    processor: cpus()[0]?.model ?? 'unknown processor',
    rounds: run.rounds,
    smoke: options.smoke,
    results: done.flatMap(({ results }) => results),
    leftOut: done.flatMap(({ leftOut = [] }) => leftOut),
    costRank: isWanted('cost score, rank correlation')
      ? measureCostRank(scale, options.smoke ? 1 : 3 * run.rounds, 2 * run.warmups)
      : null,
  };
}

/** What is about the default engine alone. */
function isWanted(name: string): boolean {
  return name.includes(options.only) && options.engine === '';
}

async function runAlone(part: Part): Promise<PartResult> {
  return options.smoke ? part.run(run) : inOwnProcess(part, THIS_BUILD);
}

/** Adds to `compared`, and returns this build's first turn. */
async function runInTurns(part: Part, other: string): Promise<PartResult> {
  const sides = [() => inOwnProcess(part, THIS_BUILD), () => inOtherBuild(part, other)];
  const [ours = [], theirs = []] = await inTurns(sides, turnCount, async (side) => side());
  const turns = ours.map((b, turn) => ({ a: theirs[turn]!, b }));
  compared.push(...compareTurns(turns, BAND));
  return { ...ours[0]!, leftOut: [...new Set([...ours, ...theirs].flatMap(({ leftOut = [] }) => leftOut))] };
}

/** Another build may lack a case. */
function inOtherBuild(part: Part, checkout: string): PartResult {
  try {
    return inOwnProcess(part, checkout);
  } catch (thrown) {
    const { message } = thrown as Error;
    const reason = /^\w*Error.*/m.exec(message)?.[0] ?? message;
    return { results: [], leftOut: [`"${part.key}" of ${otherName} (${reason})`] };
  }
}

function inOwnProcess({ key }: Part, checkout: string): PartResult {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-bench-part-'));
  try {
    const json = join(folder, 'part.json');
    const args = ['--part', key, '--only', options.only, '--rounds', options.rounds, '--json', json];
    if (options.smoke) args.push('--smoke');
    const command = [...process.execArgv, join(checkout, 'dist/bench/main.js'), ...args];
    const { status, signal, stderr } = spawnSync(process.execPath, command, { encoding: 'utf8' });
    if (status !== 0) throw new Error(`"${key}" ended with ${status ?? signal}.\n${stderr}`);
    process.stderr.write(stderr);
    return JSON.parse(readFileSync(json, 'utf8')) as PartResult;
  } finally {
    rmSync(folder, { recursive: true });
  }
}
