/**
 * `npm run bench:start`: how long `winnow scan` takes on a file of four lines, in processor time of all threads.
 *
 * An empty script is measured too, because Node's own start differs a lot between builds. With `--against DIR`, the
 * checkout there takes turns with this one. Needs bash, whose `time` includes the exit, when Node writes its cache.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { inTurns } from './support/harness.js';
import { integer } from './support/option-values.js';
import { printHead, printRow, rangeOf, ratiosOf } from './views/table.js';
import { timeCommand } from './support/time-command.js';

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '15' }, against: { type: 'string' } } });
const rounds = integer('--rounds', values.rounds, 1);
const builds = [join(import.meta.dirname, '../..')].concat(values.against ?? []);
const folder = mkdtempSync(join(tmpdir(), 'winnow-start-'));

const scan = (main: string): string[] => [main, 'scan', 'records.ndjson', '--filter', 'filter.json'];
const cases = [
  { name: 'Node, empty script', commandOf: () => ['empty.cjs'], prints: /^$/ },
  { name: '`winnow scan`, first start', commandOf: scan, prints: /"a":1.*"a":2/s },
  { name: '`winnow scan`', commandOf: scan, prints: /"a":1.*"a":2/s },
  { name: '`winnow --version`', commandOf: (main: string) => [main, '--version'], prints: /^\d+\./ },
];

/** Runs the cases in order, beginning with an empty compile cache. Returns their milliseconds. */
async function timeCases(build: string): Promise<number[]> {
  rmSync(join(folder, 'cache'), { recursive: true, force: true });
  const times: number[] = [];
  for (const { commandOf, prints } of cases) {
    const command = commandOf(resolve(build, 'dist/src/cli/main.js'));
    const run = await timeCommand([process.execPath, ...command], folder);
    if (!prints.test(run.out)) throw new Error(`${command.join(' ')} printed something else:\n${run.out}`);
    times.push(run.processorMs);
  }
  return times;
}

try {
  writeFileSync(join(folder, 'empty.cjs'), '');
  writeFileSync(join(folder, 'records.ndjson'), '{"a":1}\n{"b":1}\n{"a":2}\n{"b":2}\n');
  writeFileSync(join(folder, 'filter.json'), '{"v":1,"evaluator_version":1,"codec":"json","expr":{"present":"a"}}');
  const runsByBuild = await inTurns(builds, rounds, timeCases);
  const ofOther = builds.length > 1 ? ['The other build', 'Other ÷ this'] : [];
  printHead([`Node ${process.version}, ${rounds} rounds`, 'processor ms, median (min–max)', ...ofOther]);
  for (const [index, { name }] of cases.entries()) {
    const [own = [], other] = runsByBuild.map((runs) => runs.map((times) => times[index]!));
    printRow([name, rangeOf(own), ...(other === undefined ? [] : [rangeOf(other), ratiosOf(other, own)])]);
  }
} finally {
  rmSync(folder, { recursive: true });
}
