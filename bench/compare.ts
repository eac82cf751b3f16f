/**
 * `node dist/bench/compare.js A B` says whether B is faster or slower than A, or whether the difference is noise.
 *
 * If A and B are built checkouts, their benchmarks run alternately, `--rounds` times (default 5). The time per record
 * is compared, and the noise is how much each build varies between its own rounds.
 *
 * If A and B are files written by `--json`, ratios are compared, because absolute times from different occasions are
 * not comparable. The noise is the spread within each file. Figures (see `figures.ts`) are compared only in this mode.
 *
 * A difference counts if it exceeds both the noise and `--band` percent (default 5). `--only` and `--engine` select
 * cases as in `main.ts`. `--smoke` uses tiny data, only to show that everything works.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type BenchReport, readReport } from './report.js';
import { type Compared, compareReports, compareTurns, comparedMarkdown, type Turn } from './comparison.js';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    only: { type: 'string', default: '' },
    engine: { type: 'string', default: '' },
    rounds: { type: 'string', default: '5' },
    band: { type: 'string', default: '5' },
    smoke: { type: 'boolean', default: false },
  },
});

const [a, b] = positionals;
if (a === undefined || b === undefined || positionals.length > 2) {
  throw new Error('give two built checkouts, or two JSON results of the benchmarks');
}
const band = Number(options.band) / 100;
const compared: readonly Compared[] = statSync(a).isDirectory()
  ? compareTurns(turns(a, b, Number(options.rounds)), band)
  : compareReports(readReport(a), readReport(b), band);
console.log(comparedMarkdown(compared));

function turns(first: string, second: string, rounds: number): Turn[] {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-compare-'));
  try {
    return Array.from({ length: rounds }, () => ({ a: reportOf(first, folder), b: reportOf(second, folder) }));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** One short run of the benchmarks of a build. */
function reportOf(checkout: string, folder: string): BenchReport {
  const json = join(folder, 'report.json');
  const args = ['--only', options.only, '--engine', options.engine, '--rounds', '3', '--json', json];
  if (options.smoke) args.push('--smoke');
  execFileSync(process.execPath, ['--expose-gc', join(checkout, 'dist/bench/main.js'), ...args], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  return readReport(json);
}
