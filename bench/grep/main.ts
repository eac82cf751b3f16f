/**
 * `npm run bench:grep`: counts about 5 % of the lines of 600 MB with `winnow grep -c` and with other tools.
 *
 * ClickHouse (`chdb`) and DuckDB take part if `--python` can import them, and ripgrep and jq if they are on the PATH.
 * To add another checkout, pass the path of its `dist/src/cli/main.js`. The sides take turns, and must print the same
 * count. The last table is that of `id-list.ts`, and `--only-ids` prints it alone. `--only-nodes` prints that of
 * `nodes.ts` instead. Needs bash, for its `time`.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { Dataset } from '../datasets/dataset.js';
import { orbitDataset } from '../datasets/orbit.js';
import { webhooksDataset } from '../datasets/webhooks.js';
import { writeSegmentFile } from '../datasets/write.js';
import { spreadOf } from '../harness.js';
import { cell, timeCommand } from '../time-command.js';
import { compareIdList } from './id-list.js';
import { compareNodes } from './nodes.js';

interface Case {
  readonly dataset: Dataset;
  readonly recordsPerMb: number;
  readonly expression: string;
  /** The same for the other tools: the path that must have the text, and the types of its column. */
  readonly peers?: {
    readonly path: string;
    readonly text: string;
    readonly clickhouse: string;
    readonly duckdb: string;
  };
}

const OWN_MAIN = join(import.meta.dirname, '../../src/cli/main.js');
const ORBIT = { dataset: orbitDataset(), recordsPerMb: 1660 };
const CASES: readonly Case[] = [
  {
    ...ORBIT,
    expression: 'before.mode == "safe"',
    peers: {
      path: 'before.mode',
      text: 'safe',
      clickhouse: 'before Tuple(mode String)',
      duckdb: 'STRUCT(mode VARCHAR)',
    },
  },
  { ...ORBIT, expression: 'source.slot < 500' },
  {
    dataset: webhooksDataset(),
    recordsPerMb: 101,
    expression: 'action == "edited"',
    peers: { path: 'action', text: 'edited', clickhouse: 'action String', duckdb: 'VARCHAR' },
  },
];

interface Side {
  readonly name: string;
  readonly commandFor: (file: string) => readonly string[];
  /** True if it only looks for the text, and so counts more lines. */
  readonly isRough?: boolean;
}

const { values, positionals } = parseArgs({
  options: {
    mb: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    'only-ids': { type: 'boolean', default: false },
    'only-nodes': { type: 'boolean', default: false },
    python: { type: 'string', default: 'python3' },
  },
  allowPositionals: true,
});

const comparesPeers = !values['only-ids'] && !values['only-nodes'];
values.mb ??= values['only-nodes'] ? '60' : '600';

function countOf(option: 'mb' | 'rounds'): number {
  const count = Number(values[option]);
  if (!Number.isInteger(count) || count < 1) throw new Error(`--${option} must be 1 or more, not "${values[option]}".`);
  return count;
}

/** Returns the version that the command prints, or undefined if the tool is missing. */
function versionOf(name: string, program: string, ...words: string[]): string | undefined {
  if (!comparesPeers) return undefined;
  const { status, stdout } = spawnSync(program, words, { encoding: 'utf8' });
  if (status === 0) return /\d[\d.]*/.exec(stdout)?.[0];
  console.error(`${name} is not installed, so it is left out.`);
  return undefined;
}

const python = (code: string) => [values.python, '-c', code] as const;
const chdb = (query: string) => python(`import chdb; print(chdb.query(${JSON.stringify(query)}, 'CSV'))`);
const duckdb = (query: string) => python(`import duckdb; print(duckdb.sql(${JSON.stringify(query)}).fetchall()[0][0])`);
const VERSIONS = {
  clickhouse: versionOf('chdb', ...chdb('SELECT version()')),
  duckdb: versionOf('duckdb', ...duckdb('SELECT version()')),
  rg: versionOf('rg', 'rg', '--version'),
  jq: versionOf('jq', 'jq', '--version'),
};

function sidesOf({ expression, peers }: Case): Side[] {
  const grep = (name: string, main: string, ...options: string[]): Side => ({
    name,
    commandFor: (file) => [process.execPath, resolve(main), 'grep', '-c', expression, file, ...options],
  });
  const sides = [grep('`winnow grep -c --fast`', OWN_MAIN, '--fast'), grep('`winnow grep -c`', OWN_MAIN)];
  sides.push(...positionals.map((main) => grep(main, main)));
  if (peers === undefined) return sides;
  const { path, text } = peers;
  const count = (source: string) => `SELECT count(*) FROM ${source} WHERE ${path} = '${text}'`;
  const columns = `format = 'newline_delimited', records = true, columns = {${path.split('.')[0]}: '${peers.duckdb}'}`;
  const jq = `reduce (inputs | select(.${path} == "${text}")) as $line (0; . + 1)`;
  const add = (version: string | undefined, side: Side) => version !== undefined && sides.push(side);
  add(VERSIONS.clickhouse, {
    name: `ClickHouse ${VERSIONS.clickhouse} (chdb), given the field's type`,
    commandFor: (file) => chdb(count(`file('${file}', JSONEachRow, '${peers.clickhouse}')`)),
  });
  add(VERSIONS.duckdb, {
    name: `DuckDB ${VERSIONS.duckdb}, given the field's type`,
    commandFor: (file) => duckdb(count(`read_json('${file}', ${columns})`)),
  });
  // The second pattern leaves jq less to do, but misses a record with a space after the colon.
  for (const pattern of [text, `"${path.split('.').at(-1)}":"${text}"`]) {
    add(VERSIONS.rg && VERSIONS.jq, {
      name: `ripgrep ${VERSIONS.rg} for \`${pattern}\`, piped to jq ${VERSIONS.jq}`,
      commandFor: (file) => ['bash', '-c', 'rg -F "$0" "$1" | jq -n "$2"', pattern, file, jq],
    });
  }
  add(VERSIONS.rg, {
    name: 'ripgrep alone, which only finds the text',
    commandFor: (file) => ['rg', '-cF', `"${text}"`, file],
    isRough: true,
  });
  return sides;
}

/** Each tool also reads a file of one matching line, to show how much of its time is start-up. */
async function compare(one: Case, file: string, folder: string): Promise<void> {
  const sides = sidesOf(one).map((side) => ({ ...side, seconds: [] as number[], starts: [] as number[] }));
  // This run also brings the file into the page cache.
  const count = (await timeCommand(sides[0]!.commandFor(file), folder)).out.trim();
  for (let round = 0; round < rounds; round += 1) {
    for (const { name, commandFor, isRough, seconds, starts } of sides) {
      const { out, processorMs } = await timeCommand(commandFor(file), folder);
      if (isRough !== true && out.trim() !== count)
        throw new Error(`${name} counts ${out.trim()} lines, not ${count}.`);
      seconds.push(processorMs / 1000);
      if (round < START_ROUNDS) starts.push((await timeCommand(commandFor('one.ndjson'), folder)).processorMs / 1000);
    }
  }
  console.log(
    `\n${one.dataset.name}, ${mb} MB, \`${one.expression}\`, ${count} matches, ${rounds} rounds: median (min–max)\n`,
  );
  console.log(
    '| Command | CPU seconds | ÷ with `--fast` | ÷ without | CPU seconds for one line |\n|---|---|---|---|---|',
  );
  for (const { name, seconds, starts } of sides) {
    const ratios = sides.slice(0, 2).map((own) => seconds.map((time, round) => time / own.seconds[round]!));
    console.log(`| ${name} | ${[seconds, ...ratios].map(cell).join(' | ')} | ${spreadOf(starts).median.toFixed(2)} |`);
  }
}

const START_ROUNDS = 3;
const [mb, rounds] = [countOf('mb'), countOf('rounds')];
const folder = mkdtempSync(join(tmpdir(), 'winnow-grep-'));
try {
  writeFileSync(join(folder, 'one.ndjson'), '{"before":{"mode":"safe"},"source":{"slot":1},"action":"edited"}\n');
  for (const [at, one] of comparesPeers ? CASES.entries() : []) {
    if (one.dataset !== CASES[at - 1]?.dataset)
      writeSegmentFile(one.dataset, 'ndjson', mb * one.recordsPerMb, join(folder, 'all.ndjson'));
    await compare(one, 'all.ndjson', folder);
  }
  await (values['only-nodes'] ? compareNodes : compareIdList)(OWN_MAIN, mb, rounds, folder);
} finally {
  rmSync(folder, { recursive: true });
}
