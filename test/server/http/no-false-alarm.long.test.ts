/** Correct filters on the benchmarks' data sets get no warning from a scan or `grep`, even if they match nothing. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { winnow } from '../../support/command.js';
import { listCorrectFilters } from '../../support/datasets/correct-filters.js';
import { segmentBytes } from '../../support/datasets/write.js';
import type { Warning } from '../../../src/api/warnings.js';
import { ask, eventually, scanBody, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

const SEGMENT = '00000000000000000000.log';
const DATASETS = listCorrectFilters().map((one) => ({ ...one, name: one.dataset.name }));

let service: TestService;
beforeAll(async () => {
  service = await serviceWith();
});
afterAll(async () => {
  await stopServices();
  removeFolders();
});

async function post(
  path: string,
  body: string,
): Promise<{ matched?: number; warnings?: Warning[]; hints?: Warning[] }> {
  const { status, text } = await ask(service, { path, body, headers: { 'content-type': 'application/json' } });
  expect(status, text).toBe(200);
  return JSON.parse(text);
}

it('tries 100 different filters', () => {
  expect(new Set(DATASETS.flatMap(({ filters }) => filters.map(({ text }) => text))).size).toBe(100);
});

describe.each(DATASETS)('on $name', ({ dataset, records, filters }) => {
  const bytes = Buffer.from(segmentBytes(dataset, 'iggy', records));
  const segments = [{ format: 'iggy', bytes: bytes.toString('base64') }];
  const folder = newFolder();
  writeUnder(folder, SEGMENT, bytes);
  writeUnder(
    folder,
    'lines.ndjson',
    Array.from({ length: records }, (_, at) => `${Buffer.from(dataset.record(at).payload)}\n`).join(''),
  );

  const scan = (filter_text: string) =>
    post(
      '/v1/scan',
      scanBody({ segments, filters: [{ id: 'f', dialect: 'cel', filter_text }], reply: 'offsets', count: records }),
    );
  const grep = (text: string) =>
    winnow(['grep', '-c', text, join(folder, text.includes('headers') ? SEGMENT : 'lines.ndjson')]);

  it('a misspelt field gets a hint, which shows that both look at these records', async () => {
    const text = 'tabel == "a" || statsu == "a" || actoin == "a" || record.size > 0';
    // A sample has a time limit. On a busy machine, the next scan goes on with it.
    await eventually(async () => ((await scan(text)).hints ?? []).some(({ hint }) => hint.includes('did you mean')));
    expect((await grep(text)).error).toContain('did you mean');
  });

  it.each(filters)('there is no message for $text', async ({ text, hasMatches }) => {
    const { matched, warnings = [], hints = [] } = await scan(text);
    expect([matched! > 0, ...warnings, ...hints]).toEqual([hasMatches]);
    expect(await grep(text)).toMatchObject({ out: `${matched}\n`, error: '' });
  });
});
