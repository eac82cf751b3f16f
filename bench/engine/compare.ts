/**
 * `node dist/bench/engine/compare.js A B` compares two files that `npm run bench -- --json` wrote. It compares ratios, because
 * times from different occasions are not comparable. A difference counts if it exceeds both the spread within each file
 * and `--band` percent (default 5).
 */
import { parseArgs } from 'node:util';
import { compareReports, comparedMarkdown } from './comparison.js';
import { readReport } from './report.js';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { band: { type: 'string', default: '5' } },
});

const [a, b] = positionals;
if (a === undefined || b === undefined || positionals.length > 2)
  throw new Error('Give two JSON results. To compare builds, use: npm run bench -- --against DIR');
console.log(comparedMarkdown(compareReports(readReport(a), readReport(b), Number(options.band) / 100)));
