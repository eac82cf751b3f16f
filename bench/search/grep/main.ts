/**
 * `npm run bench:grep`: counts matching lines with `winnow grep -c` and with other tools. The sides take turns, and must
 * print the same count. bench/README.md describes the cases and options. Needs bash, for its `time`.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { clickhouseCount, duckdbCount, formatExpression } from '../../support/databases.js';
import { inTurns } from '../../support/harness.js';
import { medianOf, printHead, printRow, ratiosOf } from '../../views/table.js';
import { integer, named } from '../../support/option-values.js';
import { temporaryFolder } from '../../support/temporary-folder.js';
import { cell, timeCommand } from '../../support/time-command.js';
import { GREP_CASES, type GrepCase, prepareInput, prepareOneLine } from './cases.js';
import { type Build, compareFirstCommands } from './first-command.js';
import { compareIdList } from './id-list.js';

interface Side {
  readonly name: string;
  /** `input` is a path or a glob. */
  readonly commandFor: (input: string) => readonly string[];
  /** True if it only looks for the text, and so counts more lines. */
  readonly isRough?: boolean;
}

const { values } = parseArgs({
  options: {
    mb: { type: 'string', default: '600' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string', multiple: true, default: [''] },
    'only-ids': { type: 'boolean', default: false },
    python: { type: 'string', default: 'python3' },
    against: { type: 'string' },
    data: { type: 'string' },
  },
});
const mb = integer('--mb', values.mb, 1);
const rounds = integer('--rounds', values.rounds, 1);
const folder = temporaryFolder('winnow-grep-');
const data = resolve(values.data ?? folder);

const OWN: Build = { name: '`winnow grep -c`', main: join(import.meta.dirname, '../../../src/cli/main.js') };
const builds = [OWN];
if (values.against !== undefined)
  builds.push({ name: 'The other build', main: resolve(values.against, 'dist/src/cli/main.js') });

const OTHER_TABLES = [
  { name: 'start-up', print: () => compareFirstCommands(builds, mb, data, folder) },
  { name: 'ids', print: () => compareIdList(OWN.main, mb, rounds, folder) },
];
const only = values['only-ids'] ? ['ids'] : values.only;
const cases = named(only, [...GREP_CASES, ...OTHER_TABLES]);

/** Returns the version that the command prints, or undefined if the tool is missing. */
function versionOf(name: string, program: string, ...words: string[]): string | undefined {
  if (!cases.some((one) => 'form' in one)) return undefined;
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
  zstd: versionOf('zstd', 'zstd', '-qV'),
  jq: versionOf('jq', 'jq', '--version'),
};

function winnowSide({ form, condition }: GrepCase, { name, main }: Build, ...options: string[]): Side {
  const grep = [process.execPath, main, 'grep', '-c', ...options, formatExpression(condition)];
  // Without IFS, bash expands a glob but doesn't split a path at its spaces.
  const script = form === 'pipe' ? 'cat "$0" | "$@"' : 'IFS=; exec "$@" $0';
  return { name, commandFor: (input) => ['bash', '-c', script, input, ...grep] };
}

/** This build comes first. */
function sidesOf(one: GrepCase): Side[] {
  const { form, condition } = one;
  const sides = builds.map((build) => winnowSide(one, build));
  if (form === 'pipe') return sides;
  if (form === 'plain') sides.push(winnowSide(one, { ...OWN, name: '`winnow grep -c --fast`' }, '--fast'));
  const add = (version: string | undefined, side: Side) => version !== undefined && sides.push(side);
  add(VERSIONS.clickhouse, {
    name: `ClickHouse ${VERSIONS.clickhouse} (chdb), given the field's type`,
    commandFor: (input) => chdb(clickhouseCount(input, condition)),
  });
  add(VERSIONS.duckdb, {
    name: `DuckDB ${VERSIONS.duckdb}, given the field's type`,
    commandFor: (input) => duckdb(duckdbCount(input, condition)),
  });
  const [path, operator, text] = condition;
  if (form !== 'plain' || operator !== '==') return sides;
  const jq = `reduce (inputs | select(.${path} == "${text}")) as $line (0; . + 1)`;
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

/** For several files, Winnow prints a line such as `1.ndjson.gz:7` for each. */
function sumCounts(out: string): number {
  return (out.match(/\d+$/gm) ?? []).reduce((sum, count) => sum + Number(count), 0);
}

/** Each tool also reads one matching line, to show how much of its time is start-up. */
async function compare(one: GrepCase): Promise<void> {
  if (one.form === 'zstd' && VERSIONS.zstd === undefined) return;
  const [input, oneLine] = [prepareInput(one, mb, data), prepareOneLine(one.form, folder)];
  const sides = sidesOf(one);
  // Each case fills a new code cache with short commands, so that the cases before it have no effect.
  const home = mkdtempSync(join(folder, 'home-'));
  for (const { commandFor } of sides) await timeCommand(commandFor(oneLine), home);
  // This run also brings the input into the page cache.
  const count = sumCounts((await timeCommand(sides[0]!.commandFor(input), home)).out);
  const runsBySide = await inTurns(sides, rounds, async ({ name, commandFor, isRough }) => {
    const { out, processorMs, wallMs } = await timeCommand(commandFor(input), home);
    if (!isRough && sumCounts(out) !== count) throw new Error(`${name} counts ${sumCounts(out)} lines, not ${count}.`);
    const start = await timeCommand(commandFor(oneLine), home);
    return { cpu: processorMs / 1000, wall: wallMs / 1000, start: start.processorMs / 1000 };
  });
  const title = `${one.name}, ${mb} MB, \`${formatExpression(one.condition)}\``;
  console.log(`\n${title}, ${count} matches, ${rounds} rounds: median (min–max)\n`);
  printHead(['Command', 'CPU seconds', '÷ the first', 'Wall seconds', 'CPU seconds for one line']);
  const own = runsBySide[0]!.map(({ cpu }) => cpu);
  for (const [at, runs] of runsBySide.entries()) {
    const seconds = runs.map(({ cpu }) => cpu);
    const medians = (['wall', 'start'] as const).map((time) =>
      medianOf(
        runs.map((run) => run[time]),
        2,
      ),
    );
    printRow([sides[at]!.name, cell(seconds), ratiosOf(seconds, own), ...medians]);
  }
}

for (const one of cases) await ('print' in one ? one.print() : compare(one));
