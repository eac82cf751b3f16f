/** Workers that read the spans of a file find what `winnow grep` finds when it cuts the lines itself. */
import { appendFileSync, renameSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { bytesFrom } from '../../src/cli/input/bytes.js';
import { type LinePosition, lineChunks } from '../../src/cli/input/lines.js';
import { parseGrepQuery } from '../../src/cli/search/grep/question.js';
import { type GrepResult, GrepSearch } from '../../src/cli/search/grep/search.js';
import { grepSpans } from '../../src/cli/search/grep/spans.js';
import { GrepStatus } from '../../src/cli/search/grep/status.js';
import { openFile } from '../../src/engine/source/files/stored-file.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../support/fuzz-mode.js';
import { startLocalEngine } from '../support/local-engine.js';
import { randomLines } from '../support/random/random-lines.js';
import { Seeded } from '../support/random/seeded.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';

const folder = newFolder();
const file = join(folder, 'lines');
const { engine, close } = await startLocalEngine(folder, 1024 * 1024);

afterAll(async () => {
  await close();
  removeFolders();
});

interface Way {
  /** Without it, the command reads every line itself. */
  readonly strideBytes?: number;
  /** Is called after each page of a span. */
  readonly meanwhile?: () => void;
  readonly replyBytesMax?: number;
}

/** `rest` is the first line that the workers left to the command. */
async function grep(expression: string, given: object, { strideBytes, meanwhile, ...limits }: Way) {
  const options = { color: 'never', messages: true, count: false, unsealed: false, ...given } as const;
  const question = parseGrepQuery(expression, options);
  const search = new GrepSearch({ ...engine, ...limits }, question);
  const seen = { lines: [] as string[], matched: 0, examined: 0 };
  const take = async ({ found, counted = 0, examined }: GrepResult): Promise<void> => {
    seen.matched += counted;
    seen.examined += examined;
    for (const one of found) {
      if (one.fault === undefined) seen.matched += 1;
      if (one.fault !== undefined || !options.count)
        seen.lines.push(`${'line' in one && one.line} ${one.fault} ${one.payload}`);
    }
  };
  const source = openFile(file);
  let rest: LinePosition = { position: 0, line: 1 };
  if (strideBytes !== undefined) {
    const run = { options, question, search, workers: 2, limit: Infinity };
    const takePage = (findings: GrepResult) => take(findings).then(meanwhile);
    rest = await grepSpans(
      run,
      { source, store: 'file', path: 'lines' },
      rest,
      takePage,
      new AbortController().signal,
      strideBytes,
    );
  }
  for await (const chunk of lineChunks(bytesFrom(source, rest.position), 0, !options.unsealed, rest))
    await take(await search.lines(chunk));
  source.close();
  return { seen, rest };
}

const QUESTIONS: readonly (readonly [string, object])[] = [
  ['a == 1', {}],
  ['a == 1', { validate: 'candidates' }],
  ['a == 1', { invertMatch: true }],
  ['true', {}],
  ['a', { fixedStrings: true }],
  ['payload.startsWith("{") && payload.endsWith("1}")', { codec: 'text' }],
];

describe('the spans of a file', FUZZ_SUITE, () => {
  it('give the same lines, numbers, bytes and faults in random files, and leave only an unfinished line', async () => {
    const random = new Seeded(fuzzSeed(4));
    for (let round = 0; round < fuzzScale(300); round += 1) {
      const bytes = randomLines(random, random.pick([0, 10, 300]));
      writeFileSync(file, bytes);
      const [expression, asked] = random.pick(QUESTIONS);
      const options = { ...asked, count: random.chance(0.4), unsealed: random.chance(0.3) };
      const { seen, rest } = await grep(expression, options, { strideBytes: 1 + (bytes.length >> random.below(6)) });
      expect(seen, `round ${round}`).toEqual((await grep(expression, options, {})).seen);
      expect(bytes.indexOf('\n', rest.position), `round ${round}`).toBe(-1);
    }
  });

  const LINES = '{"a":1}\r\n\n\ufeff{"a":2}\n \n'.repeat(100);

  it('leave the rest to the command from a line that may be too long for a page', async () => {
    writeFileSync(file, `${LINES}{"a":1,"b":"${'x'.repeat(500)}"}\n${LINES}`);
    const { seen, rest } = await grep('a == 1', {}, { strideBytes: 50, replyBytesMax: 400 });
    expect(seen).toEqual((await grep('a == 1', {}, {})).seen);
    expect(rest.line).toBeGreaterThan(300);
    expect(rest.line).toBeLessThanOrEqual(401);
  });

  it('go on in the old file if it is replaced', async () => {
    writeFileSync(file, LINES);
    const wanted = await grep('a == 1', {}, {});
    const meanwhile = (): void => {
      writeFileSync(`${file}.new`, LINES.replaceAll('2', '1'));
      renameSync(`${file}.new`, file);
    };
    expect((await grep('a == 1', {}, { strideBytes: 20, meanwhile })).seen).toEqual(wanted.seen);
  });

  it('finish a line that was half written, and read what was appended', async () => {
    writeFileSync(file, `${LINES}{"a"`);
    const more = [`:1}\n${LINES}`];
    const { seen } = await grep(
      'a == 1',
      {},
      { strideBytes: 50, meanwhile: () => appendFileSync(file, more.pop() ?? '') },
    );
    expect(seen).toEqual((await grep('a == 1', {}, {})).seen);
    expect(seen.matched).toBe(201);
  });

  it("don't take the place where the file was cut for its end", async () => {
    writeFileSync(file, LINES);
    const meanwhile = () => truncateSync(file, Buffer.byteLength(LINES) / 2);
    await expect(grep('a == 1', {}, { strideBytes: 10, meanwhile })).rejects.toMatchObject({ code: 'source_changed' });
  });
});

it.each([
  ['stay short while they are slow', 2000, 32],
  ['grow once they are quick', 0, 3],
])('after slow first lines, spans %s', async (_, stepMs, count) => {
  const line = `${'{"a":1}'.padEnd(999)}\n`;
  // The shortest span has 66 such lines.
  writeFileSync(file, line.repeat(1 + 32 * 66));
  const options = { color: 'never', messages: true } as const;
  const question = parseGrepQuery('a == 1', options);
  let nowMs = engine.clock.nowMs();
  const search = new GrepSearch(
    { ...engine, replyBytesMax: Infinity, clock: { nowMs: () => (nowMs += stepMs) } },
    question,
  );
  const positions: number[] = [];
  const status = new GrepStatus(process.stderr, false, []);
  status.reachInFile = (position) => void positions.push(position);
  const source = openFile(file);
  onTestFinished(() => source.close());
  let matches = 0;
  await grepSpans(
    { options, question, search, status, workers: 1, limit: Infinity, headMs: 1000 },
    { source, store: 'file', path: 'lines' },
    { position: line.length, line: 2 },
    async ({ found }) => void (matches += [...found].length),
    new AbortController().signal,
  );
  expect(positions).toHaveLength(count);
  expect(matches).toBe(32 * 66);
});
