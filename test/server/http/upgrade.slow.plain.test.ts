/**
 * A service starts on the catalog and the schema registry that release 0.1.0 wrote, and its readers go on where they were.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';

const root = mkdtempSync(join(tmpdir(), 'winnow-upgrade-'));
const partition = join(root, 'shop/orders/0');
let service: TestService;

function writeLog(timestamp: bigint) {
  const records = [0, 1, 2, 3].map((offset) => ({ offset, timestamp, payload: Buffer.from('{"n":1}') }));
  writeFileSync(join(partition, fileNameOf(0)), encodeIggySegment(records));
}

async function read(entry: object, start: unknown) {
  const place = { source: { stream: 'shop', topic: 'orders' }, partition_id: 0, store: 'data' };
  const body = JSON.stringify({ v: 1, ...place, reply: 'offsets', start, filters: [{ id: 'f', ...entry }] });
  return JSON.parse((await ask(service, { body })).text);
}

beforeAll(async () => {
  cpSync(join(import.meta.dirname, '../../fixtures/release-0.1.0'), root, { recursive: true });
  mkdirSync(partition, { recursive: true });
  writeLog(1n);
  service = await serviceWith({
    WINNOW_STORES_DATA: root,
    WINNOW_CATALOG_FILE: join(root, 'catalog.db'),
    WINNOW_SCHEMAS_FOLDER: join(root, 'schemas'),
  });
});

afterAll(async () => {
  await stopServices();
  rmSync(root, { recursive: true });
});

it('goes on after an old stored offset, and knows its log from then on', async () => {
  expect(await read({ group: 'billing' }, 'next')).toMatchObject({ offsets: [2, 3], generation: '' });
  writeLog(2n);
  expect(await read({ group: 'billing' }, 'next')).toMatchObject({ code: 'source_changed' });
});

it('has the schemas of the old registry', async () => {
  const { text } = await ask(service, { method: 'GET', path: '/v1/schemas' });
  expect(JSON.parse(text).schemas).toMatchObject([{ id: 7, kind: 'avro' }]);
});
