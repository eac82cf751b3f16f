/** Small chunks that share a scan get the results that scans of their own give. */
import { afterAll, expect, it, vi } from 'vitest';
import type { ByteChunks } from '../../src/cli/input/bytes.js';
import { type LineChunk, lineChunks } from '../../src/cli/input/lines.js';
import { BatchingSearch } from '../../src/cli/search/grep/batching.js';
import { parseGrepQuery } from '../../src/cli/search/grep/question.js';
import { GrepSearch } from '../../src/cli/search/grep/search.js';
import { startLocalEngine } from '../support/local-engine.js';
import { Seeded } from '../support/random/seeded.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';

const { engine, close } = await startLocalEngine(newFolder(), 1024 * 1024);

afterAll(async () => {
  await close();
  removeFolders();
});

const LINES = ['{"a":1}', '{"a":2,"b":3}', '{}', '{"a":1}\r', '', ' ', '{"a":', '\uFEFF{"a":1}'];

async function chunksOf(texts: readonly string[]): Promise<LineChunk[]> {
  async function* whole(text: string): ByteChunks {
    yield Buffer.from(text);
  }
  const chunks: LineChunk[] = [];
  for (const text of texts) chunks.push(...(await Array.fromAsync(lineChunks(whole(text), 5, true))));
  return chunks;
}

async function resultsOf(Search: typeof GrepSearch, chunks: readonly LineChunk[], expression: string, flags = {}) {
  const search = new Search(engine, parseGrepQuery(expression, { color: 'never', messages: true, ...flags }));
  const results = await Promise.all(chunks.map((chunk) => search.lines(chunk)));
  return results.map(({ found, examined, unvalidated, leftOut, failure }) => {
    return { found: [...found], examined, unvalidated, leftOut, failure };
  });
}

it.each([
  ['a == 1', {}],
  ['a == 1', { invertMatch: true }],
  ['a > 0', { hide: 'b' }],
  ['a == 2', { fast: true, validate: 'candidates' }],
  ['a == "of another type"', {}],
  ['record.offset == 6', {}],
  ['payload.endsWith("}")', { codec: 'text' }],
])('%s with %j', async (expression, flags) => {
  const random = new Seeded(11);
  const text = () => Array.from({ length: random.below(6) }, () => random.pick(LINES)).join('\n');
  const chunks = await chunksOf([...Array.from({ length: 16 }, text), '{"a":1}\r']);
  const alone = await resultsOf(GrepSearch, chunks, expression, flags);
  expect(await resultsOf(BatchingSearch, chunks, expression, flags)).toEqual(alone);
});

it('scans the chunks that wait together once', async () => {
  const read = vi.spyOn(engine.runner, 'read');
  const results = await resultsOf(BatchingSearch, await chunksOf(['{"a":1}', '{"a":2}\n', '{}\n{"a":1}\n']), 'a == 1');
  expect(results.map(({ found }) => found)).toMatchObject([[{ line: 1, offset: 5 }], [], [{ line: 2, offset: 6 }]]);
  expect(read).toHaveBeenCalledOnce();
});
