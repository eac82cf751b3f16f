/**
 * `npm run bench:cli`: counts matching lines in a large NDJSON file with `winnow scan`, DuckDB and jq.
 *
 * It writes 3.6 million `orbit` records (2.2 GB), or `--records N`. `--file PATH` keeps them for the next run. A peer
 * takes part if it is on the PATH and isn't named by `--without`. To add another checkout, pass the path of its
 * `dist/src/cli/main.js`. The sides take turns, and must print the same count. Needs bash, for its `time`.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { orbitDataset } from '../test/support/datasets/orbit.js';
import { writeSegmentFile } from '../test/support/datasets/write.js';
import { printTimes, timeCommand, type TimedCommand } from './support/time-command.js';

const FILTER = {
  v: 1,
  evaluator_version: 1,
  codec: 'json',
  expr: {
    all: [
      { pred: { field: 'after.mode', op: 'eq', value: { kind: 'string', value: 'safe' } } },
      { pred: { field: 'after.fuel', op: 'gte', value: { kind: 'int', value: 20 } } },
    ],
  },
};
const SQL_CONDITION = "after.mode = 'safe' AND after.fuel >= 20";
const SQL_COLUMNS = "format = 'newline_delimited', columns = {after: 'STRUCT(mode VARCHAR, fuel DOUBLE)'}";
const JQ_PROGRAM = 'reduce (inputs | select(.after.mode == "safe" and .after.fuel >= 20)) as $line (0; . + 1)';

interface Side {
  readonly name: string;
  readonly command: readonly string[];
  /** True for a side that is too slow for every round. */
  readonly runsOnce?: boolean;
}

const { values, positionals } = parseArgs({
  options: {
    records: { type: 'string', default: '3600000' },
    rounds: { type: 'string', default: '3' },
    file: { type: 'string' },
    without: { type: 'string', multiple: true, default: [] },
  },
  allowPositionals: true,
});

function countOf(option: 'records' | 'rounds'): number {
  const count = Number(values[option]);
  if (!Number.isInteger(count) || count < 1) throw new Error(`--${option} must be 1 or more, not "${values[option]}".`);
  return count;
}

/** Returns the sides of a peer, or none if it is left out or not installed. */
function peer(program: string, sidesFor: (version: string) => Side[]): Side[] {
  if (values.without.includes(program)) return [];
  const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  if (status === 0) return sidesFor(/\d[\d.]*/.exec(stdout)?.[0] ?? '');
  console.error(`${program} is not on the PATH, so it is left out.`);
  return [];
}

function sidesOf(file: string): Side[] {
  const scan = (main: string) => [process.execPath, resolve(main), 'scan', file, '--filter', 'filter.json', '--count'];
  const own = scan(join(import.meta.dirname, '../src/cli/main.js'));
  const duckdb = (...options: string[]) => {
    const source = [`'${file.replaceAll("'", "''")}'`, ...options].join(', ');
    const query = `SELECT count(*) FROM read_json(${source}) WHERE ${SQL_CONDITION}`;
    return ['duckdb', '-csv', '-noheader', '-c', `SET autoinstall_known_extensions = false; ${query}`];
  };
  return [
    { name: '`winnow scan --count`', command: own },
    { name: 'The same with `--threads 1`', command: [...own, '--threads', '1'] },
    ...positionals.map((main) => ({ name: main, command: scan(main) })),
    ...peer('duckdb', (version) => [
      { name: `DuckDB ${version}, \`read_json\``, command: duckdb() },
      { name: `DuckDB ${version}, given the two fields and their types`, command: duckdb(SQL_COLUMNS) },
    ]),
    ...peer('jq', (version) => [
      { name: `jq ${version}, one round`, command: ['jq', '-n', JQ_PROGRAM, file], runsOnce: true },
    ]),
  ];
}

const [records, rounds] = [countOf('records'), countOf('rounds')];
const folder = mkdtempSync(join(tmpdir(), 'winnow-cli-'));
try {
  const file = resolve(values.file ?? join(folder, 'orbit.ndjson'));
  if (!existsSync(file)) {
    writeSegmentFile(orbitDataset(), 'ndjson', records, `${file}.part`);
    renameSync(`${file}.part`, file);
  }
  writeFileSync(join(folder, 'filter.json'), JSON.stringify(FILTER));
  const sides = sidesOf(file).map((side) => ({ ...side, runs: [] as TimedCommand[] }));
  // This run also brings the file into the page cache.
  const count = (await timeCommand(sides[0]!.command, folder)).out.trim();
  for (let round = 0; round < rounds; round += 1) {
    for (const { name, command, runs } of sides.filter(({ runsOnce }) => round === 0 || runsOnce !== true)) {
      const run = await timeCommand(command, folder);
      if (run.out.trim() !== count) throw new Error(`${name} counts ${run.out.trim()} lines, not ${count}.`);
      runs.push(run);
    }
  }
  printTimes(`${statSync(file).size} bytes, ${count} matches`, sides);
} finally {
  rmSync(folder, { recursive: true });
}
