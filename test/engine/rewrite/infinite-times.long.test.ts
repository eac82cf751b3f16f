/** A table compares PostgreSQL's infinite times as PostgreSQL does. Every operator is in `altered-tables.long.test.ts`. */
import avro from 'avsc';
import { describe, expect, it } from 'vitest';
import { PREFIX } from '../../support/rewrite/record-rewriting.js';
import { recordOf, viewOutput, viewOutputs } from '../../support/rewrite/view-outputs.js';

const LIMIT = 'timestamp("2027-01-01T00:00:00Z")';
const LATE = '2030-01-01T00:00:00Z';
const CHANGED = 'stop: column_changed';

/** Returns whether an `upsert` view keeps each row, or why it left the row out. A row is its columns as JSON. */
function kept(where: string, ...rows: string[]): unknown[] {
  const view = viewOutput({ where, as_table: 'upsert' });
  return rows
    .map((row) => view(recordOf(Buffer.from(`{"__deleted":"false",${row}}`))))
    .map((result) => (typeof result === 'string' ? result : result.value !== null));
}

it.each([
  ['timestamp(c)', '"infinity"', '"-infinity"'],
  ['timestamp(c, "UTC")', '"infinity"', '"-infinity"'],
  ['timestamp(c)', '"+294247-01-10T04:00:25.2Z"', '"-290308-12-21T19:59:27.6Z"'],
  ['timestamp(c)', '"+292278994-08-16T23:00:00Z"', '"-292275055-05-16T23:00:00Z"'],
  ['timestamp(c, "us")', '9223372036825200000', '-9223372036832400000'],
  ['timestamp(c, "ms")', '9223372036825200000', '-9223372036832400000'],
  ['timestamp(c, "ms")', '9223372036825200', '-9223372036832400'],
  ['timestamp(c, "ns")', '9223372036854775807', '-9223372036854775808'],
  ['timestamp(int(c / 1000000))', '9223372036825200000', '-9223372036832400000'],
  ['timestamp(c == null ? 0 : c, "us")', '9223372036825200000', '-9223372036832400000'],
  ['timestamp((c == null ? 0 : c) * 86400)', '-622191234', '-625821272'],
  ['timestamp(c * 86400)', '-622191234', '-625821272'],
  ['timestamp(86400 * c)', '-622191233', '-625821271'],
  ['timestamp(c * 86400000, "ms")', '-2147472692', '-2147472691'],
  ['timestamp((c + 30) * 24 * 3600)', '2146033979', '-2147472691'],
])('orders %s with %s after every time, and with %s before', (time, above, below) => {
  const rows = [`"c":${above}`, `"c":${below}`, '"c":null'];
  expect(kept(`${time} > timestamp("9999-12-31T23:59:59Z")`, ...rows)).toEqual([true, false, false]);
  expect(kept(`timestamp("0001-01-01T00:00:00Z") > ${time}`, ...rows)).toEqual([false, true, false]);
});

it.each([
  [`timestamp(c) + duration("24h") > ${LIMIT}`, true, false],
  [`duration("24h") + timestamp(c) < ${LIMIT}`, false, true],
  [`timestamp(c) - ${LIMIT} > duration("24h")`, true, false],
  [`${LIMIT} - timestamp(c) > duration("24h")`, false, true],
  ['timestamp(c) - timestamp(start) > duration("24h")', true, false],
  ['timestamp(c) - timestamp(none) > duration("24h")', false, false],
  ['timestamp(c) > timestamp(start)', true, false],
  ['timestamp(c) == timestamp(due * 86400)', true, false],
  ['timestamp(c) < timestamp(due * 86400)', false, true],
  [`(c == null ? ${LIMIT} : timestamp(c)) >= ${LIMIT}`, true, false],
  [`[c].exists(one, timestamp(one) > ${LIMIT})`, true, false],
  ['timestamp(c).getFullYear() > 2027', true, false],
  [`timestamp(c == null ? start : c) > ${LIMIT}`, true, false],
  [`timestamp(none == null ? c : none) > ${LIMIT}`, true, false],
  [`timestamp(c != null ? start : c) < ${LIMIT}`, true, true],
  [`(c == null ? timestamp(start) : timestamp(c)) + duration("1h") > ${LIMIT}`, true, false],
  ['int(timestamp(c)) < 0', false, true],
  ['!string(timestamp(c)).startsWith("2026")', true, true],
  ['c == "infinity"', true, false],
])('judges %s', (where, ofAbove, ofBelow) => {
  const rest = '"start":"2026-01-01T00:00:00Z","none":null,"due":-622191234';
  expect(kept(where, `"c":"infinity",${rest}`, `"c":"-infinity",${rest}`)).toEqual([ofAbove, ofBelow]);
});

describe.each([
  [`timestamp((after.c + after.n) * 86400) > ${LIMIT}`, -2147472692, 30_000],
  [`timestamp(after.c + after.n, "us") > ${LIMIT}`, 9223372036825200000, 1.9e15],
  [`[timestamp(after.c)].exists(t, t > ${LIMIT})`, 'infinity', LATE],
  [`timestamp(after.c.trim()) > ${LIMIT}`, 'infinity', LATE],
  ['(timestamp(after.c) - timestamp(after.d)).getHours() > 24', 'infinity', LATE],
  ['timestamp(after.c).getMonth() != 1', '-infinity', LATE],
  ['timestamp(after.c.ends).getMonth() != 1', { ends: 'infinity' }, { ends: LATE }],
  ['after.c.exists(one, timestamp(one).getMonth() != 1)', ['infinity'], [LATE]],
])('an infinite time that makes %s fail', (where, infinite, finite) => {
  const rowOf = (c: unknown) => ({ c, n: 1, d: '2026-01-01T00:00:00Z' });
  const update = (was: unknown, is: unknown) =>
    recordOf({ before: rowOf(was), after: rowOf(is), source: { table: 't' }, op: 'u' }, { timeMicros: 5 });

  it.each(['upsert', 'debezium'] as const)('is left out with %s, in a new and in an old record', (as_table) => {
    for (const sinceMicros of [1, 9]) {
      const view = viewOutput({ where, as_table, table: { sinceMicros, isPrivate: false } });
      expect(view(update(finite, finite))).toMatchObject({ value: update(finite, finite).value });
      expect(view(update(finite, infinite))).toBe(CHANGED);
    }
  });

  it('is left out of a row that has no mark', () => {
    const view = viewOutput({ where: where.replaceAll('after.', ''), as_table: 'upsert' });
    expect(view(recordOf(rowOf(infinite)))).toBe(CHANGED);
  });
});

it('lets another condition decide where an infinite time fails', () => {
  const rows = ['"c":"infinity","n":1', '"c":"infinity","n":2'];
  expect(kept('timestamp(c).getMonth() == 1 && n == 1', ...rows)).toEqual([CHANGED, false]);
  expect(kept('timestamp(c).getMonth() == 1 || n == 1', ...rows)).toEqual([true, CHANGED]);
});

it("takes a date's infinity for an ordinary number in any other column", () => {
  expect(kept('timestamp(c).getFullYear() == 1950', '"c":-622191234')).toEqual([true]);
  expect(kept('c < d && c < 0', '"c":-622191234,"d":0')).toEqual([true]);
});

it('leaves a view without `as_table` as it is, also in one program with a table', () => {
  const where = `timestamp(c) > ${LIMIT}`;
  const record = recordOf({ c: 'infinity' });
  const { results } = viewOutputs([{ where }, { where, as_table: 'upsert' }])(record);
  expect(results).toEqual(['left out: type_mismatch', record]);
});

describe('in Avro, whose schema names the types', () => {
  const date = { type: 'int', 'connect.name': 'io.debezium.time.Date' };
  const text = { type: 'string', 'connect.name': 'io.debezium.time.ZonedTimestamp' };
  const fields = Object.entries({ due: date, start: date, paid: text }).map(([name, type]) => ({ name, type }));
  const schema = { type: 'record', name: 'shop.orders.Value', fields } as avro.Schema;
  const type = avro.Type.forSchema(schema);

  it.each([
    `due > ${LIMIT}`,
    `timestamp(due) > ${LIMIT}`,
    `timestamp(due * 86400) > ${LIMIT}`,
    `due + duration("24h") > ${LIMIT}`,
    `paid > ${LIMIT}`,
    'due > start',
    'due.getFullYear() > 2027',
  ])('passes only infinity under %s', (where) => {
    const view = viewOutput({ where, as_table: 'upsert' }, { kind: 'avro', schema: JSON.stringify(schema) });
    const rowOf = (due: number, paid: string) =>
      recordOf(Buffer.concat([PREFIX, type.toBuffer({ due, start: 20_000, paid })]));
    const rows = [rowOf(-2147472692, 'infinity'), rowOf(-2147472691, '-infinity'), rowOf(0, '1970-01-01T00:00:00Z')];
    expect(rows.map(view)).toEqual([rows[0], recordOf(null), recordOf(null)]);
  });

  it.each(['due.getMonth() == 1', `[due].exists(t, t + duration("1h") > ${LIMIT})`])(
    'never deletes infinity under %s',
    (where) => {
      const view = viewOutput({ where, as_table: 'upsert' }, { kind: 'avro', schema: JSON.stringify(schema) });
      const row = recordOf(Buffer.concat([PREFIX, type.toBuffer({ due: -2147472692, start: 0, paid: LATE })]));
      expect([row, CHANGED]).toContainEqual(view(row));
    },
  );
});
