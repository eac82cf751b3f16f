/** A filter that a hint offers for a database's column selects the rows that SQL selects. */
import { describe, expect, it } from 'vitest';
import { SELECTED, verdictOf } from '../../../../src/core/record/verdict.js';
import { Hints } from '../../../../src/engine/filter/advice/hints.js';
import { compileCel } from '../../../../src/engine/filter/dialect/cel/compile.js';
import { suspectsOf } from '../../../../src/engine/filter/dialect/cel/hints/suspects.js';
import { Evaluator } from '../../../../src/engine/filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../../../src/engine/filter/reference/record-values.js';
import { DEFAULT_LIMITS } from '../../../support/filter/program.js';
import { cachedRegexEngine as regex } from '../../../support/filter/regex-engine.js';
import { decodersOf, NO_SOURCES } from '../../../support/filter/schemas.js';

/** A column's schema, and its value as JSON. */
type Cell = readonly [schema: object, json: string];

const CONNECT = 'org.apache.kafka.connect.data';
const DEBEZIUM = 'io.debezium.time';

function base64(units: bigint): string {
  let size = 1;
  while (BigInt.asIntN(8 * size, units) !== units) size += 1;
  const digits = BigInt.asUintN(8 * size, units).toString(16);
  return JSON.stringify(Buffer.from(digits.padStart(2 * size, '0'), 'hex').toString('base64'));
}

const cells = (schema: object, values: readonly unknown[]): Cell[] => values.map((one) => [schema, String(one)]);

/** Each column below has four values in rising order, and then NULL. */
const column = (type: string, name: string, values: readonly unknown[]): Cell[] =>
  cells({ type, name }, [...values, null]);

function decimals(scale: number, units: readonly bigint[], precision = 10): Cell[] {
  const parameters = { scale: String(scale), 'connect.decimal.precision': String(precision) };
  return cells({ type: 'bytes', name: `${CONNECT}.Decimal`, parameters }, [...units.map(base64), null]);
}

const ZONED = ['1965-03-01T00:00:00Z', '2026-01-01T01:00:00+02:00', '2026-01-01T00:00:00Z', '2026-01-01T00:00:00.5Z'];
const TIMES_MS = ZONED.map((one) => BigInt(Date.parse(one)));
const CLOCKS_MS = [0n, 32_399_999n, 32_400_000n, 86_399_000n];
const DAYS = [-1767, 20_453, 20_454, 20_635];
const times = (values: readonly bigint[], factor: bigint): bigint[] => values.map((one) => one * factor);

const DATE = column('int32', `${DEBEZIUM}.Date`, DAYS);
const MILLIS = column('int64', `${DEBEZIUM}.Timestamp`, TIMES_MS);
const MICROS = column('int64', `${DEBEZIUM}.MicroTimestamp`, times(TIMES_MS, 1000n));
const CLOCK = column('int64', `${DEBEZIUM}.MicroTime`, times(CLOCKS_MS, 1000n));
const WITH_ZONE = column(
  'string',
  `${DEBEZIUM}.ZonedTimestamp`,
  ZONED.map((one) => `"${one}"`),
);
/** -3.20, 0, 10.10 and 250. */
const UNITS = [-320n, 0n, 1010n, 25_000n];
const MONEY = decimals(2, UNITS);
const FINER_MONEY = decimals(4, times(UNITS, 100n));
const ANY_SCALE = column(
  'struct',
  'io.debezium.data.VariableScaleDecimal',
  (
    [
      [1, -32n],
      [0, 0n],
      [3, 10_100n],
      [-1, 25n],
    ] as const
  ).map(([scale, units]) => `{"scale":${scale},"value":${base64(units)}}`),
);
const CHAR = cells({ type: 'string' }, ['"abcd"', '"a   "', '"ab  "', '" ab "']);

const struct = (...fields: object[]): object => ({ type: 'struct', optional: false, fields });
const wrapped = (schema: object, json: string): Buffer =>
  Buffer.from(`{"schema":${JSON.stringify(schema)},"payload":${json}}`);
const record = (payload: Buffer, key: Buffer | null = null): EvaluatedRecord => ({
  payload,
  key,
  offset: 0n,
  headers: () => new Map(),
});
const row = ([schema, json]: Cell): Buffer => wrapped(struct({ ...schema, field: 'c' }), `{"c":${json}}`);

/** Where the column may be, by the path that stands for `$`. */
const PLACES = {
  'payload.payload.after.c': ([schema, json]: Cell) =>
    record(wrapped(struct({ ...struct({ ...schema, field: 'c' }), field: 'after' }), `{"after":{"c":${json}}}`)),
  'payload.payload.c': (cell: Cell) => record(row(cell)),
  'record.key.payload.c': (cell: Cell) => record(Buffer.from('{}'), row(cell)),
  c: ([, json]: Cell) => record(Buffer.from(`{"c":${json}}`)),
};
type Place = keyof typeof PLACES;
const WITH_SCHEMA: readonly Place[] = ['payload.payload.after.c', 'payload.payload.c', 'record.key.payload.c'];

function tried(text: string, records: readonly EvaluatedRecord[]): { rows: string; hints: Hints } {
  const { lowered } = compileCel(text, { strict: true, regex });
  const evaluator = new Evaluator(lowered, decodersOf(lowered, NO_SOURCES), regex);
  const hints = new Hints(suspectsOf(lowered, regex), regex);
  for (const one of records) hints.add(evaluator.read(one, DEFAULT_LIMITS)!);
  const isSelected = (one: EvaluatedRecord): boolean => verdictOf(evaluator.evaluate(one, DEFAULT_LIMITS)) === SELECTED;
  return { rows: records.flatMap((one, at) => (isSelected(one) ? at : [])).join(''), hints };
}

function said(test: string, given: readonly Cell[], place: Place = 'payload.payload.c'): string[] {
  return tried(test.replaceAll('$', place), given.map(PLACES[place])).hints.sentences();
}

/** Follows the one hint, as a search with matches prints it. The new filter must get none. */
function rowsAfterHint(test: string, given: readonly Cell[], place: Place): string {
  const [typed, records] = [test.replaceAll('$', place), given.map(PLACES[place])];
  const lines = tried(typed, records).hints.lines(records.length, true);
  expect(lines).toHaveLength(1);
  const { text, fix = '' } = lines[0]!;
  expect(text).toContain(`write \`${fix}\``);
  const isWhole = / [<>=!i]/.test(fix) || fix.includes('.startsWith');
  const { rows, hints } = tried(isWhole ? fix : typed.replace(/timestamp\(c\)|^c\.\w+\(\)/, fix), records);
  expect(hints.sentences()).toEqual([]);
  return rows;
}

const NEW_YEAR = 'timestamp("2026-01-01T00:00:00Z")';

/** Tests of the third value, and the rows that SQL selects. */
const around = (value: string, operand = '$'): [string, string][] =>
  Object.entries({ '<': '01', '<=': '012', '==': '2', '!=': '013', '>=': '23', '>': '3' }).map(([operator, rows]) => [
    `${operand} ${operator} ${value}`,
    rows,
  ]);

const OF_TIMES: [string, string][] = [
  ...around('"2026-01-01"'),
  ...around(NEW_YEAR, 'timestamp($)'),
  [`${NEW_YEAR} > $`, '01'],
  ['$ < "1965-03-01 00:01"', '0'],
  ['$ in ["1965-03-01", "2026-01-01T02:00:00+02:00"]', '02'],
  ['string($) < "2026-01-01"', '01'],
  ['$ >= 1767225600', '23'],
  ['$.getFullYear() == 2025', '1'],
  ['$.startsWith("1965-03")', '0'],
  ['$.substring(0, 4) == "2025"', '1'],
];
const OF_CLOCKS = [...around('"09:00"'), ...around('duration("9h")')];
const OF_DECIMALS: [string, string][] = [
  ...around('10.1'),
  ...around('"10.10"'),
  ...around('1.01e1', 'double($)'),
  ['$ != 0', '023'],
  ['10 < $', '23'],
  ['$ in [-3.2, 250]', '03'],
  ['$ >= 10.101', '3'],
  ['$ <= 10.099', '01'],
  ['$ == 10.101', ''],
  ['$ != 10.101', '0123'],
  ['$ > -3.201', '0123'],
  ['$ >= -3.199', '123'],
  ['$ < -0.001', '0'],
];

describe('the test that a hint offers selects the rows of SQL', () => {
  it.each<[string, Cell[], [string, string][]]>([
    ["Debezium's Date", DATE, OF_TIMES],
    ["Connect's Date", column('int32', `${CONNECT}.Date`, DAYS), OF_TIMES],
    ["Debezium's Timestamp", MILLIS, OF_TIMES],
    ["Connect's Timestamp", column('int64', `${CONNECT}.Timestamp`, TIMES_MS), OF_TIMES],
    ['MicroTimestamp', MICROS, OF_TIMES],
    ['NanoTimestamp', column('int64', `${DEBEZIUM}.NanoTimestamp`, times(TIMES_MS, 1_000_000n)), OF_TIMES],
    ['ZonedTimestamp', WITH_ZONE, [...around('"2026-01-01T02:00:00+02:00"'), ...around(NEW_YEAR)]],
    ["Debezium's Time", column('int32', `${DEBEZIUM}.Time`, CLOCKS_MS), OF_CLOCKS],
    ["Connect's Time", column('int32', `${CONNECT}.Time`, CLOCKS_MS), OF_CLOCKS],
    ['MicroTime', CLOCK, OF_CLOCKS],
    ['NanoTime', column('int64', `${DEBEZIUM}.NanoTime`, times(CLOCKS_MS, 1_000_000n)), OF_CLOCKS],
    ['Decimal', MONEY, [...OF_DECIMALS, ['$ >= 10.1000000000000000000001', '3']]],
    ['Decimal with the scale 4', FINER_MONEY, OF_DECIMALS],
    ['VariableScaleDecimal', ANY_SCALE, OF_DECIMALS],
    ['Decimal with two scales', [...MONEY, ...FINER_MONEY], [['$ > 0', '2378']]],
  ])('for %s', (_, given, tests) => {
    for (const [at, [test, rows]] of tests.entries()) {
      const place = WITH_SCHEMA[at % WITH_SCHEMA.length]!;
      expect([test, rowsAfterHint(test, given, place)]).toEqual([test, rows]);
    }
  });

  it.each<[string, Cell[], string]>([
    ['$ < "2026-01-01"', DATE, '01'],
    ['$ in ["2026-01-01"]', DATE, '2'],
    [`$ >= ${NEW_YEAR}`, DATE, '23'],
    [`timestamp($) < ${NEW_YEAR}`, DATE, '01'],
    ['$ < "2026-01-01"', MILLIS.slice(1), '0'],
    ['$ in ["7", "10"]', cells({}, [7, 8, 10]), '02'],
    ['$ != "a"', cells({}, ['["a","b"]', '["b"]']), '1'],
    ['$ == 9007199254740993', cells({}, ['"1"', '"9007199254740992"', '"9007199254740993"']), '2'],
  ])('without a schema, for %s', (test, given, rows) => {
    expect(rowsAfterHint(test, given, 'c')).toBe(rows);
  });
});

describe('a hint offers no test', () => {
  it.each<[string, string, Cell[], Place?]>([
    ['for two scales', '$ > 10', [...MONEY, ...FINER_MONEY]],
    ['for a test that depends on the scale', 'bigEndian(base64.decode($)) > 1000', [...MONEY, ...FINER_MONEY]],
    ['for two units', `timestamp($, "ms") < ${NEW_YEAR}`, [...MILLIS, ...MICROS]],
    ['for a count in one of two units', '$ < 1767225600000', [...MILLIS, ...MICROS]],
    ['for two units without a schema', '$ < "2026-01-01"', [...MILLIS, ...MICROS], 'c'],
    ['for a decimal of over 8 bytes', '$ > 1', decimals(18, [1n, 10n ** 19n], 38)],
    ['for a literal that a double would round', '$ > 10.10000000000000001', ANY_SCALE],
    ['for arithmetic with a decimal', '$ * 2 > 10', MONEY],
    ['for base64 that happens to be digits', '$ > 10', cells({}, ['"1234"', '"BOI="']), 'c'],
    ['for a number that is no time', '$ < "2026-01-01"', cells({}, [20_260_101]), 'c'],
    ['for a number that is ordered as a text', '$ < "b"', cells({}, [7]), 'c'],
    ['for a boolean and a digit', '$ != "1"', cells({}, [true]), 'c'],
    ['for times in 1970', `timestamp($) < ${NEW_YEAR}`, cells({}, [20_260_101, 20_251_231]), 'c'],
  ])('%s', (_, test, given, place) => {
    expect(said(test, given, place)).toEqual([expect.not.stringMatching(/write `/i)]);
  });
});

it.each<[string, Cell[], Place?]>([
  ['$ < 20454', DATE],
  ['$ != null', MONEY],
  ['$ == "AA=="', MONEY],
  ['$ > 10', cells(MONEY[0]![0], [null, 12.5])],
  ['$ < 1767225600000', MILLIS],
  ['$ < 32400000000', CLOCK],
  ['timestamp($, "us").getHours() < 9', CLOCK],
  ['timestamp($) <= timestamp($)', DATE],
  ['$ >= "2025-01-01"', WITH_ZONE],
  [
    `$ < 1e14 && timestamp($, "ms") < ${NEW_YEAR} || $ >= 1e14 && timestamp($, "us") < ${NEW_YEAR}`,
    [...MILLIS, ...MICROS.slice(1)],
  ],
  [`($ < 1e14 ? timestamp($, "ms") : timestamp($, "us")) < ${NEW_YEAR}`, [...MILLIS, ...MICROS.slice(1)]],
  ['$ == "ab" || $ == "ab  "', CHAR],
  [`timestamp($, "ms") < ${NEW_YEAR}`, cells({}, [86_400_000, -150_000_000_000]), 'c'],
  [`timestamp($) > ${NEW_YEAR}`, cells({}, [0, -1]), 'c'],
  ['timestamp($).getHours() < 9', cells({}, [30_000]), 'c'],
  ['timestamp($) < timestamp("1970-01-02T00:00:00Z")', cells({}, [30_000]), 'c'],
])('%s is right, and gets no hint', (test, given, place) => {
  expect(said(test, given, place)).toEqual([]);
});

it('offers the spaces that fill a CHAR(4) if an equality finds nothing', () => {
  expect(said('$ == "ab"', CHAR, 'c')).toEqual(['No examined record has "ab" in `c`. Write `c == "ab  "`.']);
});

it("says what a decimal's test depends on, and how to get numbers", () => {
  expect(said('$ > 10', decimals(2, UNITS, 20))).toEqual([
    '`payload.payload.c` is a decimal in base64 with the scale 2 by the schema of 4 of 5 examined records. ' +
      'As long as the scale stays 2 and no value has over 18 digits, those after the point included, ' +
      'write `bigEndian(base64.decode(payload.payload.c)) > 1000`. ' +
      "To get plain numbers, set the converter's decimal.format=NUMERIC, or Debezium's decimal.handling.mode=double.",
  ]);
});

it('gives each end of a range its own test', () => {
  expect(said('$ >= "2026-01-01" && $ < "2026-02-01"', DATE)).toHaveLength(2);
});

it('says that a test of one element delivers the others', () => {
  expect(said('$.org == "acme"', cells({}, ['[{"org":"acme"},{"org":"birch"}]']), 'c')[0]).toContain(
    'a match delivers the whole record, with its other elements',
  );
});

it('says that null passes a denial, and what leaves it out', () => {
  const records = ['{"c":"eu"}', '{"c":"us"}', '{"c":null}', '{}'].map((one) => record(Buffer.from(one)));
  const [warning] = compileCel('c != "us"', { strict: true, regex, seeksMistakes: true }).warnings;
  const forms = [...warning!.hint.matchAll(/`([^`]*…[^`]*)`/g)].map(([, form]) => form!);
  const rowsOf = (form: string) => tried(form.replace('…', 'c != "us"'), records).rows;
  expect(['…', ...forms].map(rowsOf)).toEqual(['02', '023', '0']);
});
