/** Columns on disk outlive a service. They must not outlive the registry's schemas that decoded their values. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ask, LATER_WORKER, serviceWith, stat, stopServices, type TestService } from '../support/http-service.js';
import { MockRegistry } from '../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { requestOf, segmentOf } from '../support/scan/scan-requests.js';

const RECORDS = 50;
const GUID = '01010101-0101-0101-0101-010101010101';
const ENCRYPTED = { domainRules: [{ type: 'ENCRYPT', tags: ['PII'] }] };

/** The datum `02 04` has `a == 1` if the fields are `ab`, and `a == 2` if they are `ba`. */
const record = (fields: string, more: object = {}) =>
  JSON.stringify({ type: 'record', name: 'R', fields: [...fields].map((name) => ({ name, type: 'int', ...more })) });
const withId = (id: number) => String.fromCharCode(0, 0, 0, 0, id, 2, 4);

/** With the first schemas the filter rejects every payload. With their replacements it selects every payload. */
const CASES: Record<string, readonly [payload: string, options?: object]> = {
  'an id': [withId(1)],
  'a listed id': [withId(2), { schema_refs: [2] }],
  'a reference': [withId(3), { filter_text: 'inner.a == 2' }],
  'a GUID': [`${'\x01'.repeat(17)}\x02\x04`],
  'the listed id of a GUID': [`\x01${'\x02'.repeat(16)}\x02\x04`, { schema_refs: [5, 6] }],
  'a reader schema': [withId(8), { filter_text: 'c == 2', reader_schema: 9 }],
  'the writer of a reader schema': [withId(10), { reader_schema: 8 }],
  'the encryption rule of a listed id': [withId(11), { filter_text: 'a == "x"', schema_refs: [11] }],
  'the encryption rule of a listed JSON Schema': ['\0\0\0\0\x0c{"a":1}', { schema_refs: [12] }],
};

const registry = new MockRegistry();
const [root, columns] = [newFolder(), newFolder()];
const before = new Map<string, unknown>();
let service: TestService;

function startWith(isReplaced: boolean): Promise<TestService> {
  const fields = isReplaced ? 'ba' : 'ab';
  const rules = { ruleSet: isReplaced ? ENCRYPTED : { domainRules: [{ type: 'ENCRYPT', tags: ['OTHER'] }] } };
  for (const id of [1, 2, 10, 'part']) registry.add(id, record(fields));
  registry.add(3, '{"type":"record","name":"Outer","fields":[{"name":"inner","type":"R"}]}', ['part']);
  registry.add(4, record(fields), [], undefined, { guid: GUID });
  registry.add(5, record('ab'));
  registry.add(6, record('ba'));
  registry.addGuid(isReplaced ? 6 : 5, GUID.replaceAll('1', '2'));
  registry.add(8, record('ab'));
  registry.add(9, record('abc', { default: isReplaced ? 2 : 1 }));
  registry.add(11, record('a', { type: 'string', 'confluent:tags': ['PII'] }), [], undefined, rules);
  registry.add(12, '{"properties":{"a":{"confluent:tags":["PII"]}}}', [], 'JSON', rules);
  const env = { WINNOW_STORES_DATA: root, WINNOW_COLUMNS_FOLDER: columns, WINNOW_POOL_WORKERS: '1' };
  return serviceWith({ ...env, WINNOW_SCHEMAS_REGISTRY_URL: registry.url }, { workerUrl: LATER_WORKER });
}

async function post(path: string, name: string, more: object = {}): Promise<Record<string, unknown>> {
  const filters = [{ id: 'f', dialect: 'cel', filter_text: 'a == 2', fault_policy: 'pass', ...CASES[name]![1] }];
  const request = requestOf([{ store: 'data', path: `${name}.log`, sealed: true }], { filters, ...more });
  const { status, text } = await ask(service, { path, body: JSON.stringify(request) });
  expect(status, text).toBe(200);
  return JSON.parse(text);
}

/** Returns how many records the scan selects, and whether it used columns. */
async function scan(name: string) {
  const saved = () => stat(service, 'winnow_column_saved_records_total');
  const savedBefore = await saved();
  const { offsets } = await post('/v1/scan', name, { reply: 'offsets' });
  return { selected: (offsets as number[]).length, skips: (await saved()) > savedBefore };
}

beforeAll(async () => {
  await registry.start();
  service = await startWith(false);
  for (const [name, [payload]] of Object.entries(CASES)) {
    writeUnder(root, `${name}.log`, segmentOf(Array<string>(RECORDS).fill(payload)));
    await post('/v1/index/build', name);
  }
  await service.close();
  service = await startWith(false);
  for (const name of Object.keys(CASES)) before.set(name, await scan(name));
  await service.close();
  service = await startWith(true);
});

afterAll(async () => {
  await stopServices();
  await registry.stop();
  removeFolders();
});

it.each(Object.keys(CASES))('uses columns after a restart, unless %s has been replaced', async (name) => {
  expect(before.get(name)).toEqual({ selected: 0, skips: true });
  expect(await scan(name)).toEqual({ selected: RECORDS, skips: false });
});
