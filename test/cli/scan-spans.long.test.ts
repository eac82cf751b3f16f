/** A file that is read in spans on several threads gives what one pass over it gives. */
import { appendFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { lineSpans } from '../../src/cli/search/reader/line-spans.js';
import { PageSink, readToTheEnd } from '../../src/cli/search/scan/pages.js';
import { NdjsonPrinter } from '../../src/cli/search/scan/print.js';
import { ProgressLine } from '../../src/cli/search/progress-line.js';
import { BUDGETS, EVERYTHING } from '../../src/cli/search/reader/read.js';
import { scanSpans } from '../../src/cli/search/scan/spans.js';
import { openFile } from '../../src/engine/source/files/stored-file.js';
import type { ScanQuery } from '../../src/engine/scan/plan/query.js';
import { winnow } from '../support/command.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../support/fuzz-mode.js';
import { startLocalEngine } from '../support/local-engine.js';
import { linesFilter, randomLines } from '../support/random/random-lines.js';
import { Seeded } from '../support/random/seeded.js';

/** Small enough that the longest random line is too large for a reply. */
const REPLY_BYTES = 4096;

const folder = mkdtempSync(join(tmpdir(), 'winnow-spans-'));
const file = join(folder, 'lines');
const { engine, close } = await startLocalEngine(folder, REPLY_BYTES);

afterAll(async () => {
  await close();
  rmSync(folder, { recursive: true });
});

function queryOf(faultPolicy: string, segment: object = {}): ScanQuery {
  return {
    place: {
      source: { stream: 'file', topic: 'file' },
      partition_id: 0,
      segments: [{ format: 'ndjson', store: 'file', path: 'lines', ...segment }],
    },
    filters: [{ id: 'filter', filter: linesFilter(faultPolicy) }],
    start: 'first',
    ...BUDGETS,
    max_reply_bytes: REPLY_BYTES,
    large_records: true,
  };
}

function spansOf(strideBytes: number) {
  const source = openFile(file);
  try {
    return [...lineSpans(source, strideBytes)].values();
  } finally {
    source.close();
  }
}

async function outcomeOf(read: (sink: PageSink) => Promise<void>, limit = EVERYTHING, prints = true) {
  const printed: string[] = [];
  const printer = new NdjsonPrinter({ out: (line) => printed.push(line), error: (line) => printed.push(line) });
  const sink = new PageSink(limit, prints ? printer : undefined, new ProgressLine({ isTTY: false, write: () => true }));
  await read(sink);
  return { printed, report: sink.report };
}

describe('a scan in spans', FUZZ_SUITE, () => {
  it('has the records, offsets, counts and stop of one pass, in random files', async () => {
    const random = new Seeded(fuzzSeed(3));
    const troubles = new Set<string | undefined>();
    for (let round = 0; round < fuzzScale(240); round += 1) {
      const bytes = randomLines(random, random.pick([0, 10, 150, 150]));
      writeFileSync(file, bytes);
      const segment = { sealed: random.chance(0.5), base_offset: random.pick([0, 20, 2 ** 40]) };
      const query = {
        ...queryOf(random.pick(['stop', 'pass', 'drop']), segment),
        ...(random.chance(0.3) ? { start: { offset: random.below(170) } } : {}),
        ...(random.chance(0.2) && { max_examined: 20 }),
        large_records: random.chance(0.5),
      };
      const [limit, prints] = [random.chance(0.3) ? 1 + random.below(20) : EVERYTHING, random.chance(0.7)];
      const scan = {
        query: { ...query, budgets: { ...query.budgets, count: random.pick([2, 1000]) } },
        spans: spansOf(1 + Math.floor(bytes.length / (16 + random.below(50)))),
        threads: 1 + random.below(3),
        heldBytesMax: random.pick([1, Infinity, Infinity]),
      };
      const wanted = await outcomeOf((sink) => readToTheEnd(engine, query, sink), limit, prints);
      expect(await outcomeOf((sink) => scanSpans(engine, scan, sink), limit, prints), `round ${round}`).toEqual(wanted);
      troubles.add(wanted.report.failureText?.split(' ')[1]);
    }
    expect(troubles).toEqual(new Set([undefined, 'malformed', 'oversized_record']));
  });

  it('shows an expression the true offset of each line', async () => {
    writeFileSync(file, '{"a":1}\n'.repeat(100));
    const filters = [{ id: 'filter', dialect: 'cel', filter_text: 'record.offset >= 90' }];
    const scan = { query: { ...queryOf('stop'), filters }, spans: spansOf(20), threads: 2 };
    expect((await outcomeOf((sink) => scanSpans(engine, scan, sink))).report.matched).toBe(10);
  });

  it('leaves out lines that are appended after it began', async () => {
    writeFileSync(file, '{"a":1}\n'.repeat(100));
    const scan = { query: queryOf('stop'), spans: spansOf(20), threads: 2 };
    appendFileSync(file, '{"a":1}\n');
    const { report } = await outcomeOf((sink) => scanSpans(engine, scan, sink));
    expect(report).toMatchObject({ matched: 100, failureText: undefined });
  });

  it('fails if the file is replaced between two spans', async () => {
    for (const path of [file, `${file}.new`]) writeFileSync(path, '{"a":1}\n'.repeat(100));
    const spans = [...spansOf(20)];
    function* replacing() {
      yield* spans.slice(0, -1);
      renameSync(`${file}.new`, file);
      yield spans.at(-1)!;
    }
    const scan = { query: queryOf('stop'), spans: replacing(), threads: 1 };
    const { report } = await outcomeOf((sink) => scanSpans(engine, scan, sink));
    expect(report.failureText).toContain('replaced');
  });
});

it.each([
  ['prints nothing with --limit 0', '--limit', 1, 'examined 0'],
  ['refuses --threads 0', '--threads', 2, 'from 1 to 8'],
])('winnow scan %s', async (_, option, code, error) => {
  writeFileSync(file, '{"a":1}\n');
  const ended = await winnow(['scan', file, '--filter', '-', option, '0'], linesFilter('stop'));
  expect(ended).toEqual({ code, out: '', error: expect.stringContaining(error) });
});
