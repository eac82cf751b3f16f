/** What the check says of a table whose columns have changed, and that its advice can be followed. */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import type { FilterCheck } from '../../../src/api/filter-request.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';

const REASONS = ['column_changed', 'older_rows', 'old_row_unsure', 'unmarked_rows', 'infinite_date'];
const IN_EU = 'after.region == "eu"';

const event = (after: object, more: object = {}, source: object = {}): object => ({
  before: null,
  after,
  source: { connector: 'mysql', table: 'orders', ...source },
  op: 'c',
  ...more,
});

let broker: LogBroker;
let removeCatalog: () => Promise<void>;
let url: string;
let [topic, tests] = ['', 0];

beforeAll(async () => {
  broker = await LogBroker.start();
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  url = (await serviceWith(broker.env, { catalog })).address;
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
});
beforeEach(() => {
  topic = `base${++tests}`;
  broker.add(topic, { partitions: 1 });
});

function write(...values: object[]): void {
  broker
    .log(topic, 0)
    .appendRecords(values.map((value) => ({ key: '1', value: JSON.stringify(value), timestamp: 1000 })));
}

/** Returns the findings on columns, each as level, reason and hint. */
async function findingsOf(filter_text: string, more: object = {}): Promise<string> {
  const body = JSON.stringify({ view: 'view', topic, dialect: 'cel', filter_text, as_table: 'debezium', ...more });
  const headers = { 'content-type': 'application/json' };
  const reply = await fetch(`${url}/v1/filters/check`, { method: 'POST', headers, body });
  const { findings }: FilterCheck = await reply.json();
  const said = findings.filter(({ reason, level }) => REASONS.includes(reason) || level === 'mistake');
  return said.map(({ level, reason, hint }) => `${level} ${reason} ${hint}`).join('\n');
}

it.each(['debezium', 'upsert'])('names the column that the newest rows lack, as %s', async (as_table) => {
  write(event({ region: 'eu', active: 1 }), event({ area: 'eu', active: true }));
  expect(await findingsOf(IN_EU, { as_table })).toMatch(/^mistake column_changed The newest rows lack `region`/);
  expect(await findingsOf('after.active != 0', { as_table })).toMatch(/^mistake column_changed .*`active`/);
  expect(await findingsOf(`${IN_EU} || after.area == "eu"`, { as_table })).toBe('');
  expect(await findingsOf('after.active in [1, true]', { as_table })).toBe('');
});

it('notes bare rows under upsert until they are marked, or the field is known to be optional', async () => {
  const of = (where: string): Promise<string> => findingsOf(where, { as_table: 'upsert' });
  write({ region: 'eu', total: 1 }, { region: 'us' });
  expect(await of('region == "eu" && total > 0')).toMatch(/^note unmarked_rows .*without `region` becomes/);
  expect(await of('has(payload.region) && region == "eu"')).toBe('');
  expect(await of('total > 0')).toBe('');

  const header = /header (\S+) /.exec(await of('region == "eu"'))![1]!;
  broker.add((topic = 'marked'), { partitions: 1 });
  const marked = (row: object) => ({ key: '1', value: JSON.stringify(row), headers: [[header, 'postgresql']] });
  write({ region: 'eu' });
  broker.log(topic, 0).appendRecords([{ ...marked({ region: 'eu' }), timestamp: 2000 }]);
  expect(await of('region == "eu"')).toBe('');
  broker.log(topic, 0).appendRecords([{ ...marked({ area: 'eu' }), timestamp: 3000 }]);
  expect(await of('region == "eu"')).toMatch(/^mistake column_changed/);
});

it('asks for a new snapshot until there is one, as a mistake if a default would match', async () => {
  const fields = [{ field: 'after', fields: [{ field: 'region', default: 'eu' }] }];
  write({ schema: {}, payload: event({ id: 1 }) }, { schema: { fields }, payload: event({ id: 2, region: 'us' }) });
  expect(await findingsOf(`payload.payload.${IN_EU}`)).toMatch(/^mistake older_rows .*`region`.*new snapshot/);
  expect(await findingsOf('payload.payload.after.region == "us"')).toMatch(/^note older_rows .*`region`/);
  write({ schema: { fields }, payload: event({ id: 1, region: 'eu' }, { op: 'r' }) });
  expect(await findingsOf(`payload.payload.${IN_EU}`)).toBe('');
});

it('finds the oldest rows beyond its sample, also after retention', async () => {
  write(event({ id: 0 }));
  write(event({ id: 1 }), ...Array.from({ length: 200 }, () => event({ region: 'eu' })));
  broker.log(topic, 0).start = 1;
  const sample = { max_records: 0, max_examined: 100 };
  expect(await findingsOf(IN_EU, { sample })).toMatch(/^note older_rows The topic's oldest rows lack `region`/);
});

it('notes that a private view passes older rows for their lack of a column', async () => {
  write(event({ id: 1 }), event({ id: 1, level: 'secret' }));
  const where = '!has(after.level) || after.level != "secret"';
  expect(await findingsOf(where, { private: true })).toMatch(/note older_rows .*`level`/);
  expect(await findingsOf(where)).toBe('');
  expect(await findingsOf('has(after.level) && after.level != "secret"', { private: true })).not.toMatch('older_rows');
});

it('advises a condition on the table if the topic has others', async () => {
  write(event({ region: 'eu' }), event({ name: 'Ann' }, {}, { table: 'users' }));
  expect(await findingsOf(IN_EU)).toMatch(/^mistake column_changed .*source\.table/);
  expect(await findingsOf(`source.table == "orders" && ${IN_EU}`)).toBe('');
});

it('objects to rows without keys only if their feed never writes any', async () => {
  const of = (where: string): Promise<string> => findingsOf(where, { as_table: 'upsert' });
  const canal = JSON.stringify({ data: [{ region: 'eu' }], isDdl: false, table: 'orders', type: 'INSERT' });
  const where = 'data[0].region == "eu" && payload.type != "DELETE"';
  broker.log(topic, 0).append([canal]);
  expect(await of(where)).toMatch(/^mistake keys_missing .*Canal never writes a key/);
  broker.log(topic, 0).append([canal], { each: { key: '1' } });
  expect(await of(where)).toBe('');
  broker.add((topic = 'keyless'), { partitions: 1 });
  broker.log(topic, 0).append([JSON.stringify(event({ region: 'eu' }))]);
  expect(await of(IN_EU)).toBe('');
});

it("notes a date's infinity that the filter compares as a number, until it compares a time", async () => {
  write(event({ due: 20_000 }));
  expect(await findingsOf('after.due > 20819')).toBe('');
  write(event({ due: -622191234 }));
  const said = await findingsOf('after.due > 20819');
  expect(said).toMatch(/^note infinite_date .*`due`/);
  expect(await findingsOf(/as in (.*)\.$/.exec(said)![1]!)).toBe('');
});

it('objects to SQL Server only at an update that has two readings', async () => {
  const where = 'after.level != "secret"';
  write(event({ level: 'secret' }, {}, { connector: 'sqlserver' }));
  expect(await findingsOf(where)).toBe('');
  write(event({ level: 'secret' }, { op: 'u', before: { level: null } }, { connector: 'sqlserver' }));
  expect(await findingsOf(where)).toMatch(/^mistake old_row_unsure .*`level`/);
  expect(await findingsOf(where, { as_table: 'upsert' })).toBe('');
});
