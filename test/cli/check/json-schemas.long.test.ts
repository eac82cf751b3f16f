/** An `iii` filter is checked against its JSON Schemas by every route and command that saves one. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { runHere } from '../run-here.js';

const OPEN = { type: 'object', properties: { amount: { type: 'number' } } };
const CLOSED = { ...OPEN, additionalProperties: false };

const [store, files] = [newFolder(), newFolder()];
let broker: AdminBroker;
let catalog: Catalog;
let removeCatalog: () => Promise<void>;
let service: TestService;
let filters = 0;

/** Each filter differs from the earlier ones, so that saving it is a change. */
const filterOn = (path: string) => ({ [path]: { $gt: (filters += 1) } });
const file = (name: string, value: unknown) => writeUnder(files, name, JSON.stringify(value));
const run = (line: string, ...more: string[]) => runHere([...line.split(' '), '--address', service.address, ...more]);
const save = (line: string, path: string, ...more: string[]) =>
  run(line, file('filter.json', filterOn(path)), '--dialect', 'iii', ...more);

async function send(route: string, body: object) {
  const [method, path] = route.split(' ') as [string, string];
  return JSON.parse((await ask(service, { method, path, body: JSON.stringify(body) })).text);
}

function apply(table: string, filter: object, schema: object, ...flags: string[]) {
  const [filterText, schemaText] = [JSON.stringify(filter), JSON.stringify(schema)];
  const text = `${table}\ndialect = "iii"\nfilter = '${filterText}'\ninput_schema = '${schemaText}'`;
  return run('apply', writeUnder(files, 'filters.toml', text), ...flags);
}

beforeAll(async () => {
  const record = { offset: 0, timestamp: 1n, payload: Buffer.from('{"input":{"amount":1000}}') };
  writeUnder(store, `shop/orders/0/${'0'.repeat(20)}.log`, encodeIggySegment([record]));
  broker = await AdminBroker.start();
  broker.add('orders');
  ({ catalog, remove: removeCatalog } = await newCatalog());
  service = await serviceWith({ ...broker.env, WINNOW_STORES_DATA: store }, { catalog });
  for (const line of ['filter register old', 'group create shop orders old', 'view create old --topic orders'])
    await save(line, 'input.amount');
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
  removeFolders();
});

it.each([
  ['POST /v1/filters', { name: 'sent' }],
  ['POST /v1/filters/1/revisions', { expected_revision: 1 }],
  ['PUT /v1/groups/shop/orders/sent/filter?create=true', { overrule: ['no_record_fits'] }],
  ['POST /v1/groups/shop/orders/old/filter/revise', { expected_revision: 1 }],
  ['PUT /v1/views/sent', { topic: 'orders' }],
  ['PUT /v1/views/old?replace=true', {}],
])('%s refuses and warns as validate does', async (route, more) => {
  const position = await catalog.position();
  for (const root of ['input', 'output']) {
    const wrong = { dialect: 'iii', filter: filterOn(`${root}.amont`), [`${root}_schema`]: CLOSED };
    const { detail, field } = await send('POST /v1/filters/validate', wrong);
    expect(await send(route, { ...wrong, ...more })).toMatchObject({
      filter_code: 'INVALID_FILTER_PATH',
      detail,
      field,
    });
  }
  expect(await catalog.position()).toBe(position);
  const doubtful = { dialect: 'iii', filter: filterOn('input.amont'), input_schema: OPEN };
  expect(await send(route, { ...doubtful, ...more })).toMatchObject({
    status: 'applied',
    warnings: expect.arrayContaining([expect.objectContaining({ reason: 'path_not_declared' })]),
  });
});

it('saves the same revision with and without schemas, and checks a filter that it has compiled before', async () => {
  const definition = { dialect: 'iii', filter: filterOn('input.amount') };
  const register = (name: string, more = {}) => send('POST /v1/filters', { name, ...definition, ...more });
  const plain = await register('plain');
  const checked = await register('checked', { input_schema: CLOSED, output_schema: true });
  const { digest, options, beside } = await catalog.revision(plain.result.id, 1);
  expect(await catalog.revision(checked.result.id, 1)).toEqual(expect.objectContaining({ digest, options, beside }));
  expect(await register('again', { input_schema: false })).toMatchObject({ filter_code: 'INVALID_FILTER_PATH' });
});

it.each([
  'filter register typed',
  'filter revise old',
  'group create shop orders typed',
  'group configure shop orders old --replace',
  'view create typed --topic orders',
  'view change old',
])('%s saves only a filter that fits --input-schema', async (line) => {
  const flags = ['--input-schema', file('schema.json', CLOSED)];
  const position = await catalog.position();
  expect(await save(line, 'input.amont', ...flags)).toMatchObject({
    code: 2,
    error: expect.stringContaining('has no `amont`'),
  });
  expect(await catalog.position()).toBe(position);
  expect(await save(line, 'input.amount', ...flags)).toMatchObject({ code: 0 });
  expect(await catalog.position()).toBeGreaterThan(position);
});

it('still tries the filter on records', async () => {
  const flags = ['--strict', '--input-schema', file('schema.json', CLOSED)];
  expect(await save('group create shop orders tried', 'input.amount', ...flags)).toMatchObject({ code: 0, error: '' });
});

it.each([
  ['view change old', 'false', 'allows no value'],
  ['view change old', '{', '`input_schema`: Invalid JSON'],
  ['view change old', 'null', 'must be an object or a boolean'],
  ['view change old --saved old', '{}', 'need a filter'],
  ['filter register other --where true', '{}', "cel doesn't support `input_schema`"],
])('%s refuses the schema %s', async (line, schema, message) => {
  const ended = await run(line, '--input-schema', writeUnder(files, 'schema.json', schema));
  expect(ended).toMatchObject({ code: 2, error: expect.stringContaining(message) });
});

it.each(['[filters.applied]', '[groups.shop.orders.applied]', '[views.applied]\ntopic = "orders"'])(
  'apply checks %j at every run, and a schema is no difference',
  async (table) => {
    const filter = filterOn('input.amont');
    const refused = { code: 2, out: '', error: expect.stringContaining('has no `amont`') };
    expect(await apply(table, filter, CLOSED)).toMatchObject(refused);
    expect(await apply(table, filter, OPEN, '--overrule', 'no_record_fits')).toMatchObject({
      code: 0,
      error: expect.stringContaining('not declare'),
    });
    expect(await apply(table, filter, OPEN, '--dry-run', '--exit-code')).toMatchObject({ code: 0 });
    expect(await apply(table, filter, CLOSED)).toMatchObject(refused);
  },
);

it('apply --strict refuses a path below a number', async () => {
  const ended = await apply('[filters.strict]', filterOn('input.amount.cents'), OPEN, '--strict');
  expect(ended).toMatchObject({ code: 2, error: expect.stringContaining('likely mistake') });
});
