/**
 * `node dist/bench/compare-pages.js OTHER...` times pages of 1,000 records over HTTP, in this build and in other built
 * checkouts. The services are asked in turn, page by page, and must return the same records.
 *
 * Each of `--rounds` (3) starts new services, because how often one collects garbage differs from start to start. A
 * round times `--pages` (1,000) pages of each, after half as many to warm up.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { orbitDataset } from '../test/support/datasets/orbit.js';
import { writeSegmentFile } from '../test/support/datasets/write.js';
import { spreadOf } from './support/harness.js';
import { PageReader } from './engine/macro/loads.js';
import { PageClient } from './engine/macro/page-client.js';
import { LOG } from './engine/macro/services.js';
import { usageOf } from './engine/macro/process-usage.js';
import { type ServiceProcess, startService } from '../test/support/service-process.js';

const LOG_RECORDS = 50_000;
const COLUMNS = ['p50', 'p99', 'CPU a page', 'of that, main thread'];

interface Side {
  readonly service: ServiceProcess;
  readonly client: PageClient;
  readonly reader: PageReader;
}

const { values: options, positionals: others } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '3' }, pages: { type: 'string', default: '1000' } },
});
if (others.length === 0) throw new Error('give the folder of another built checkout');

const folder = mkdtempSync(join(tmpdir(), 'winnow-pages-'));
try {
  writeSegmentFile(orbitDataset(), 'iggy', LOG_RECORDS, join(folder, LOG));
  const rounds: number[][][] = [];
  while (rounds.length < Number(options.rounds)) rounds.push(await round(Number(options.pages)));
  const print = (name: string, of: (figures: number[][], column: number) => number): void => {
    const cells = COLUMNS.map((_, column) => {
      const { median, min, max } = spreadOf(rounds.map((figures) => of(figures, column)));
      return `${median.toFixed(2)} (${min.toFixed(2)}–${max.toFixed(2)})`;
    });
    console.log(`| ${name} | ${cells.join(' | ')} |`);
  };
  console.log(`| | ${COLUMNS.join(' | ')} |\n|${'---|'.repeat(COLUMNS.length + 1)}`);
  print('this build, ms', (figures, column) => figures[0]![column]!);
  for (const [index, other] of others.entries()) {
    print(`${other}, ms`, (figures, column) => figures[index + 1]![column]!);
    print('ratio', (figures, column) => figures[0]![column]! / figures[index + 1]![column]!);
  }
} finally {
  rmSync(folder, { recursive: true });
}

/** Returns the figures of COLUMNS for each build, this one first. */
async function round(pages: number): Promise<number[][]> {
  const sides: Side[] = [];
  try {
    for (const main of [undefined, ...others.map((other) => join(other, 'dist/src/cli/main.js'))]) {
      const service = await startService({ WINNOW_STORES_DATA: folder, WINNOW_POOL_WORKERS: '1' }, [], main);
      const client = new PageClient(service.address);
      sides.push({ service, client, reader: new PageReader(client) });
    }
    await timePages(sides, pages / 2);
    const before = sides.map(processorMs);
    const times = await timePages(sides, pages);
    return sides.map((side, index) => [
      ...[0.5, 0.99].map((share) => times[index]!.toSorted((a, b) => a - b)[Math.floor(pages * share)]!),
      ...processorMs(side).map((ms, at) => (ms - before[index]![at]!) / pages),
    ]);
  } finally {
    for (const { client } of sides) client.close();
    await Promise.all(sides.map(({ service }) => service.stop()));
  }
}

async function timePages(sides: readonly Side[], pages: number): Promise<number[][]> {
  const times = sides.map((): number[] => []);
  for (let turn = 0; times[0]!.length < pages; turn++) {
    for (let step = 0; step < sides.length; step++) {
      const index = (turn + step) % sides.length;
      const took = await sides[index]!.reader.next();
      if (took !== null) times[index]!.push(took);
    }
    const [ours, ...theirs] = sides.map(({ reader }) => reader.page.records!.bytes);
    if (theirs.some((bytes) => Buffer.compare(bytes, ours!) !== 0))
      throw new Error('the builds sent different records');
  }
  return times;
}

function processorMs({ service }: Side): number[] {
  const usage = usageOf(service.pid);
  return [usage?.allThreadsMs ?? NaN, usage?.mainThreadMs ?? NaN];
}
