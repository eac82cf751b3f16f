/** What `winnow grep` says to the usual first mistakes. */
import { expect, it, onTestFinished } from 'vitest';
import { winnow } from '../support/command.js';
import { LogBroker } from '../support/kafka/log-broker.js';

const RECORD = '{"action":"opened","sender":{"login":"a"},"labels":[{"name":"bug"}],"price":2}';

it.each([
  [['action == opened'], 'no record has the field `opened`; if it is a string, write "opened"'],
  [['price > budget'], 'no record has the field `budget`'],
  [['login == "a"'], 'no record has the field `login`; did you mean `sender.login`?'],
  [
    ['labels.name == "bug"'],
    'no record has the field `labels.name`; to look into the list (a match delivers the whole record, with its other elements), write `labels.exists(x, x.name == "bug")`',
  ],
  [['login.id == 1'], 'no record has the field `login.id`'],
  [['a = 1'], '  ^'],
  [['true', 'http://127.0.0.1:0/a'], 'http://127.0.0.1:0/a: This is a web address. Pipe it in with curl -sN.'],
])('ends its answer to %j with %s', async (words, last) => {
  const { error } = await winnow(['grep', ...words], RECORD);
  expect(error.split('\n').at(-2)).toBe(`winnow grep: ${last}`);
});

it.each([
  ['record.time > timestamp("2020-01-01T00:00:00Z")', '`record.time`', '; did you mean `timestamp(time)`?'],
  ['record.time.getHours() == 8', '`record.time`', '; did you mean `timestamp(time)`?'],
  ['record.topic == "a"', '`record.topic`', '; did you mean `topic`?'],
  ['record.schema_id == 1', '`record.schema_id`', ''],
  ['record.key.id == 1', '`record.key`', ''],
  ['has(record.key)', '`record.key`', ''],
  ['headers.a == "b"', 'headers', ''],
  ['"a" in headers', 'headers', ''],
  ['headers.exists(h, h == "a")', 'headers', ''],
])('says that %s can match no line', async (filter, member, fix) => {
  expect(await winnow(['grep', filter], '{"time":"2026-01-31T08:00:00Z","topic":"a"}\n')).toEqual({
    code: 1,
    out: '',
    error: `winnow grep: a line has no ${member}, only the fields of its payload${fix}\n`,
  });
});

it('blames no member of `record` that the records have, or that the filter wants absent', async () => {
  const silent = { code: 1, out: '', error: '' };
  for (const filter of ['record.offset == 9', 'record.partition == 9', 'record.key == null && price == 9'])
    expect(await winnow(['grep', filter], RECORD)).toEqual(silent);
  const broker = await LogBroker.start();
  onTestFinished(() => broker.stop());
  broker.add('orders', { partitions: 1 });
  broker.log('orders').append([RECORD]);
  const grep = (filter: string) => winnow(['grep', filter, `kafka://${broker.address}/orders`]);
  expect(await grep('record.time.getFullYear() == 1999 || record.topic == "a"')).toEqual(silent);
  expect((await grep('record.schema == "a"')).error).toBe('winnow grep: no record has `record.schema`\n');
});

it('offers a path in the member `payload` for --count-by, although the first record lacks that path', async () => {
  const lines = '{"actor":"a","payload":{}}\n{"actor":"b","payload":{"action":"opened"}}\n';
  const countBy = (path: string) => winnow(['grep', 'true', '--count-by', path], lines);
  expect((await countBy('payload.action')).error).toContain('did you mean `payload.payload.action` or `actor`?');
  expect((await countBy('payload.payload.action')).out).toContain('opened');
});

it('tells of a field with two types although records matched, and keeps the exit code', async () => {
  expect(await winnow(['grep', 'status == 500'], '{"status":500}\n{"status":"500"}\n')).toMatchObject({
    code: 0,
    error: expect.stringContaining('for both types, write `double(status) == 500`'),
  });
});

it('tells of a field that `headers` hides, though records matched', async () => {
  const line = '{"headers":{"host":"a"}}\n';
  expect(await winnow(['grep', '!has(headers.host)'], line)).toEqual({
    code: 0,
    out: line,
    error: 'winnow grep: no record has the header `host`; did you mean `payload.headers.host`?\n',
  });
});

it('tells of a misread type though lines or records matched, but not of a missing field', async () => {
  const due = { type: 'int32', name: 'io.debezium.time.Date', field: 'due' };
  const line = JSON.stringify({ schema: { type: 'struct', fields: [due] }, payload: { due: 20_513 } });
  const broker = await LogBroker.start();
  onTestFinished(() => broker.stop());
  broker.add('orders', { partitions: 1 });
  broker.log('orders').append([line]);
  const words = ['grep', 'late || timestamp(payload.payload.due).getFullYear() < 2026'];
  const told = {
    code: 0,
    out: `${line}\n`,
    error:
      'winnow grep: `payload.payload.due` is a count of days since 1970 by the schema of the only record; ' +
      'write `timestamp(payload.payload.due * 86400).getFullYear() < 2026`\n',
  };
  expect(await winnow(words, line)).toEqual(told);
  expect(await winnow([...words, `kafka://${broker.address}/orders`])).toEqual(told);
});

it("offers Kibana's term as a condition first, and as text second", async () => {
  const { error } = await winnow(['grep', 'action:opened'], RECORD);
  expect(error).toMatch(/^[^\n]*Did you mean `action == "opened"`\?.*\n.*give -F action:opened\n/);
});

it.each([
  [['--select', 'action', '--select', 'sender.login,action'], '{"action":"opened","sender.login":"a"}\n'],
  [['--count-by', 'action', '--count-by', 'price,id'], '1\topened\t2\t(missing)\n'],
  [['--count-by', 'action', '--count-by', 'price', '--csv'], 'count,action,price\r\n1,opened,2\r\n'],
  [['-m', '0', '-m', '1', '-c'], '1\n'],
])('combines the lists of %j, and takes the last of other values', async (words, out) => {
  expect((await winnow(['grep', 'true', ...words], RECORD)).out).toBe(out);
});

it.each(['record.value.sender.login', 'value.sender.login', '.sender.login'])(
  "offers the path that another tool's %s stands for",
  async (path) => {
    const { error } = await winnow(['grep', 'true', '--select', path], RECORD);
    expect(error).toMatch(/id you mean `?sender\.login`?\?/);
  },
);

it('leads from a field and its value under -F to a test that finds the record', async () => {
  const [, test = ''] =
    /search for '(.*)' without -F/.exec((await winnow(['grep', '-F', 'price:2'], RECORD)).error) ?? [];
  expect((await winnow(['grep', test], RECORD)).out).toBe(`${RECORD}\n`);
});
