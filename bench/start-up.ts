/**
 * `npm run bench:start`: how long `winnow scan` takes on a file of four lines, in processor time of all threads.
 *
 * An empty script is measured too, because Node's own start differs a lot between builds. To measure another checkout,
 * pass the path of its `dist/src/cli/main.js`. Needs bash, whose `time` includes the exit, when Node writes its cache.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { spreadOf } from './harness.js';
import { timeCommand } from './time-command.js';

const { values, positionals } = parseArgs({ options: { rounds: { type: 'string' } }, allowPositionals: true });
const rounds = Number(values.rounds ?? 15);
if (!Number.isInteger(rounds) || rounds < 1) throw new Error(`--rounds must be 1 or more, not "${values.rounds}".`);

const main = resolve(positionals[0] ?? join(import.meta.dirname, '../src/cli/main.js'));
const scan = [main, 'scan', 'records.ndjson', '--filter', 'filter.json'];
const folder = mkdtempSync(join(tmpdir(), 'winnow-start-'));
const cache = join(folder, 'cache');

/** The cases run in this order in each round, and each round starts with an empty compile cache. */
const cases = [
  { name: 'Node, empty script', command: ['empty.cjs'], prints: /^$/ },
  { name: '`winnow scan`, first start', command: scan, prints: /"a":1.*"a":2/s },
  { name: '`winnow scan`', command: scan, prints: /"a":1.*"a":2/s },
  { name: '`winnow --version`', command: [main, '--version'], prints: /^\d+\./ },
];

async function processorMs(command: readonly string[], prints: RegExp): Promise<number> {
  const run = await timeCommand([process.execPath, ...command], folder);
  if (!prints.test(run.out)) throw new Error(`${command.join(' ')} printed something else:\n${run.out}`);
  return run.processorMs;
}

try {
  writeFileSync(join(folder, 'empty.cjs'), '');
  writeFileSync(join(folder, 'records.ndjson'), '{"a":1}\n{"b":1}\n{"a":2}\n{"b":2}\n');
  writeFileSync(join(folder, 'filter.json'), '{"v":1,"evaluator_version":1,"codec":"json","expr":{"present":"a"}}');
  const times = cases.map((): number[] => []);
  for (let round = 0; round < rounds; round += 1) {
    rmSync(cache, { recursive: true, force: true });
    for (const [index, { command, prints }] of cases.entries()) times[index]!.push(await processorMs(command, prints));
  }
  console.log(`| Node ${process.version}, ${rounds} rounds | processor ms, median (min–max) |\n|---|---|`);
  for (const [index, { name }] of cases.entries()) {
    const { median, min, max } = spreadOf(times[index]!);
    console.log(`| ${name} | ${median} (${min}–${max}) |`);
  }
} finally {
  rmSync(folder, { recursive: true });
}
