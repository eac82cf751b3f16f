/** The cases for hidden fields, through the search of `winnow grep`. Each is a Kafka log that ends with a tombstone. */
import { afterAll, expect, it } from 'vitest';
import { logOf } from '../../src/cli/input/list.js';
import { parseGrepQuery } from '../../src/cli/search/grep/question.js';
import { GrepSearch } from '../../src/cli/search/grep/search.js';
import { partsOf } from '../../src/engine/scan/pages/plain-page.js';
import { locateSegments } from '../../src/engine/scan/plan/query.js';
import type { FoundRecord } from '../../src/search/query.js';
import { headersOf } from '../../src/engine/segment/record-parts.js';
import {
  type BytesRecord,
  expectDelivered,
  hasPrefix,
  HIDDEN_CASES,
  type HiddenCase,
  mapRecord,
} from '../support/hidden-cases.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { startLocalEngine } from '../support/local-engine.js';
import { MockRegistry } from '../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const folder = newFolder();
const registry = await new MockRegistry().start();
/** By their hash secret. */
const engines = new Map<string | undefined, Awaited<ReturnType<typeof startLocalEngine>>>();
for (const secret of new Set(HIDDEN_CASES.map(({ options }) => options.secret))) {
  const settings = { WINNOW_SCHEMAS_REGISTRY_URL: registry.url, ...(secret && { WINNOW_VIEWS_HASH_SECRET: secret }) };
  engines.set(secret, await startLocalEngine(folder, 2 ** 20, settings));
}

afterAll(async () => {
  for (const { close } of engines.values()) await close();
  await registry.stop();
  removeFolders();
});

/** The cases use the same schema ids. To share one registry, each moves them by its own distance. */
function withIdsMoved(record: BytesRecord, shift: number): BytesRecord {
  return mapRecord(record, (bytes) => {
    if (!hasPrefix(bytes)) return bytes;
    const moved = Buffer.from(bytes!);
    moved.writeInt32BE(moved.readInt32BE(1) + shift, 1);
    return moved;
  });
}

/** Returns all that leaves the workers: matches, and what they send for a fault. */
async function grep({ name, options }: HiddenCase, record: BytesRecord): Promise<FoundRecord[]> {
  const { where = 'true', secret, ...given } = options;
  const flags = Object.entries(given).map(([flag, value]) => [flag, Array.isArray(value) ? value.join() : value]);
  const search = new GrepSearch(engines.get(secret)!.engine, parseGrepQuery(where, Object.fromEntries(flags)));
  writeUnder(folder, name, kafkaBatch({ records: [record, { value: null }] }));
  const log = logOf(locateSegments([{ format: 'kafka', store: 'file', path: name }]));
  const found: FoundRecord[] = [];
  for await (const event of search.log(log, {}, new AbortController().signal)) {
    if ('problem' in event) throw new Error(event.problem!.detail);
    if (event.kind === 'records') found.push(...event.records);
    else if ('reason' in event) found.push(event.record!);
  }
  return found;
}

function recordOf(found: FoundRecord): BytesRecord {
  const parts = partsOf(found);
  const headers = headersOf(parts).map(
    ({ key, value }) => [String(key), 'value' in value ? value.value : null] as const,
  );
  return mapRecord<unknown, Buffer | null>({ key: parts.key ?? null, value: parts.payload ?? null, headers }, (bytes) =>
    bytes === null ? null : Buffer.from(bytes as Uint8Array | string),
  );
}

it('has 48 cases', () => {
  expect(new Set(HIDDEN_CASES.map(({ name }) => name)).size).toBe(48);
});

it.each(HIDDEN_CASES)('$name: $about', async (one) => {
  const stored = mapRecord(one.input, (text) => (text === null ? null : Buffer.from(text, 'base64')));
  const shift = 256 * HIDDEN_CASES.indexOf(one);
  for (const [id, { text, type }] of Object.entries(one.schemas)) registry.add(Number(id) + shift, text, [], type);
  const search = grep(one, withIdsMoved(stored, shift));
  if (one.expect === 'refused') return expect(search).rejects.toThrow(one.reason);

  const found = await search;
  const bytes = Buffer.concat(found.map(({ frame }) => frame));
  expect(one.secrets.filter((secret) => bytes.includes(secret))).toEqual([]);
  expect(found.flatMap(({ fault }) => fault ?? [])).toEqual(one.reason === undefined ? [] : [one.reason]);
  const delivered = new Map(found.filter(({ fault }) => fault === undefined).map((record) => [record.offset, record]));
  expect([delivered.has(0), delivered.has(1)]).toEqual([one.expect !== 'never delivered', !one.options.faults]);
  if (one.expect !== 'never delivered')
    expectDelivered(withIdsMoved(recordOf(delivered.get(0)!), -shift), one.expect, stored, one.schemas);
});
