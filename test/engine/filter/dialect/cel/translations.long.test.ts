/** The filter that is offered for pasted jq or SQL selects the same records as jq itself, or SQLite. */
import { execFileSync } from 'node:child_process';
import { DatabaseSync } from 'node:sqlite';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { SELECTED, verdictOf } from '../../../../../src/core/record/verdict.js';
import { compileCel } from '../../../../../src/engine/filter/dialect/cel/compile.js';
import { Evaluator } from '../../../../../src/engine/filter/reference/evaluate.js';
import { cachedRegexEngine as regex } from '../../../../support/filter/regex-engine.js';
import { decodersOf, NO_SOURCES } from '../../../../support/filter/schemas.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../../support/fuzz-mode.js';
import { problemFrom } from '../../../../support/refused.js';

const seed = fuzzSeed(7);
const NUMBERS = [0, 1, 2, -2, 1.5, 10, 500];
const STRINGS = ['', 'x', 'X', 'xy', 'x\n', 'a\nx', 'axb', "it's", '1', '10', '٣', 'é', 'É', '😀', '~', 'a.b', 'true'];
const NESTED = [
  [],
  [1],
  ['x', null],
  [[2]],
  {},
  { 0: 1 },
  ...[null, false, 1, 2, 'x', {}, { d: 1 }].map((c) => ({ c })),
];
/** Undefined is a missing field. */
const VALUES: unknown[] = [undefined, null, true, false, ...NUMBERS, ...STRINGS, ...NESTED];
const anyValue = fc.constantFrom(...VALUES);
const RECORDS = [
  ...VALUES.flatMap((a) => [undefined, 2].map((b) => ({ a, b }))),
  ...(await fc.sample(fc.record({ a: anyValue, b: anyValue }), { seed, numRuns: 100 })),
].map((record) => JSON.stringify(record));

const compile = (text: string) => compileCel(text, { strict: true, regex });
const adviceFor = (typed: string): string => problemFrom(() => compile(typed)).detail.split('\n')[0]!;
const exactOffer = (typed: string): string | undefined => /Did you mean `(.*?)`\?/.exec(adviceFor(typed))?.[1];
const shortOffer = (typed: string): string | undefined => /type, write `(.*?)`\./.exec(adviceFor(typed))?.[1];

function selectedByCel(filter: string): string[] {
  const { lowered } = compile(filter);
  const evaluator = new Evaluator(lowered, decodersOf(lowered, NO_SOURCES), regex);
  return RECORDS.filter((text) => {
    const record = { payload: Buffer.from(text), key: null, offset: 0n, timeNanos: 1n, headers: () => new Map() };
    return verdictOf(evaluator.evaluate(record, { maxPayloadBytes: 2 ** 20 })) === SELECTED;
  });
}

/** Runs many conditions in one process. `try` skips a record with an error, as jq does by itself. */
function selectedByJq(conditions: readonly string[]): string[][] {
  const program = conditions.map((one) => `[to_entries[] | select([.value | try select(${one})] != []) | .key]`);
  const output = execFileSync('jq', ['-sc', program.join(',')], { input: RECORDS.join('\n'), encoding: 'utf8' });
  return output
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as number[]).map((index) => RECORDS[index]!));
}

const database = new DatabaseSync(':memory:');
database.exec('CREATE TABLE records (text)');
for (const text of RECORDS) database.prepare('INSERT INTO records VALUES (?)').run(text);
afterAll(() => database.close());

function selectedBySqlite(condition: string): string[] {
  const table = `SELECT text, text ->> 'a' AS a, text ->> 'b' AS b, text ->> '$.a.c' AS c FROM records`;
  const rows = database.prepare(`SELECT text FROM (${table}) AS a WHERE ${condition.replace(/^.*where/i, '')}`).all();
  return rows.map((row) => String(row['text']));
}

/** Keeps the records whose field `a` is missing, null or of this type. */
function withType(type: string, records: readonly string[]): string[] {
  return records.filter((text) => {
    const { a } = JSON.parse(text) as { a?: unknown };
    return a === undefined || a === null || typeof a === type;
  });
}

const oneOf = fc.constantFrom<string[]>;
const spaced = (...parts: fc.Arbitrary<string>[]) => fc.tuple(...parts).map((words) => words.join(' '));

async function randomConditions(
  test: fc.Arbitrary<string>,
  not: (inner: string) => string,
  count: number,
): Promise<string[]> {
  const joint = oneOf('and', 'or');
  const nest = (inner: fc.Arbitrary<string>) =>
    fc.oneof(
      test,
      inner.map(not),
      spaced(inner, joint, test),
      spaced(
        test,
        joint,
        inner.map((one) => `(${one})`),
      ),
    );
  return await fc.sample(nest(nest(test)), { seed, numRuns: count });
}

describe('the offer for jq', FUZZ_SUITE, () => {
  const conditions = [
    '.a == null',
    '.a != null',
    '.a != "x"',
    '.a.c == null',
    '.a.c.d != 1',
    '.a',
    '.a | not',
    '.a[1] == null',
    '.a > 1',
    '1 >= .a',
    '.a < "x"',
    '.a[0] == 1',
    '.a["0"] == 1',
    '.["a"]."c" == 1.5',
    '.a.c == 1 or .b == 2',
    '.a | length == 0',
    '(.a | length) > 1',
    '.a | length != 2',
    '.a | IN("x", 1, null)',
    '.a | .c == 1',
    '(.a // "x") == "x"',
    '(.a // 0) > 1',
    '.a // false',
    'has("a")',
    '.a | has("c") | not',
    'has("a") == false',
    '.a | test("^x$")',
    '.a | test("\\\\d+|a\\\\.b")',
    '.a | test("X"; "i") | not',
    '.a | test("^(a|x)[b-y]?.")',
    '(.a | startswith("x")) or .b == 2',
    '.a | endswith("y") | not',
    '.a | contains("x")',
  ];

  it('selects what jq selects, for common conditions', () => {
    for (const [index, wanted] of selectedByJq(conditions).entries()) {
      const typed = `select(${conditions[index]})`;
      expect(exactOffer(typed), typed).toBeDefined();
      expect(selectedByCel(exactOffer(typed)!), typed).toEqual(wanted);
    }
  });

  it('selects what jq selects, for random conditions', async () => {
    const path = oneOf('.a', '.b', '.a', '.b', '.a.c', '.a[0]', '.b.c.d');
    const relation = oneOf('==', '!=', '<', '<=', '>', '>=');
    const ordered = oneOf('0', '1', '-2', '1.5', '""', '"x"', '"é"');
    const literal = fc.oneof(ordered, oneOf('null', 'true', 'false'));
    const call = oneOf('not', 'has("c")', 'startswith("x")', 'contains("")', 'test("x$")', 'IN(1, "x")', 'IN(null)');
    const test = fc.oneof(
      path,
      spaced(path, oneOf('==', '!='), literal),
      spaced(path, relation, ordered),
      spaced(oneOf('('), path, oneOf('|'), call, oneOf(')')),
      spaced(oneOf('('), path, oneOf('| length)'), relation, oneOf('0', '1', '2')),
      spaced(oneOf('('), path, oneOf('//'), literal, oneOf(')'), relation, ordered),
    );
    const random = await randomConditions(test, (inner) => `(${inner} | not)`, fuzzScale(4000));
    const offered = random.filter((one) => exactOffer(`select(${one})`) !== undefined);
    expect(offered.length).toBeGreaterThan(0.8 * random.length);
    for (let from = 0; from < offered.length; from += 50) {
      const batch = offered.slice(from, from + 50);
      for (const [index, wanted] of selectedByJq(batch).entries())
        expect(selectedByCel(exactOffer(`select(${batch[index]})`)!), batch[index]).toEqual(wanted);
    }
  });

  it.each([
    ['.a < 2', 'number'],
    ['.a >= "x"', 'string'],
    ['.a | length < 2', 'object'],
  ])('%s has a shorter form for a field of the type %s', (typed, type) => {
    expect(withType(type, selectedByCel(shortOffer(typed)!))).toEqual(withType(type, selectedByJq([typed])[0]!));
  });

  it.each([
    ['.level // "info" == "info"', 'a default needs brackets'],
    ['select(.a | test("\\\\w+"))', "RE2's patterns"],
    ['select(.a | test("(x"))', "RE2's patterns"],
    ['select(.a | test("class"; "i"))', "RE2's patterns"],
    ['select(.a == .b)', 'no exact translation'],
    ['select(.a == 12345678901234567890)', 'no exact translation'],
    ['select(.a[] == 1)', 'no exact translation'],
    [`${'('.repeat(100)}.a${')'.repeat(100)}`, 'too many levels'],
    [`${'('.repeat(14)}.a.b${' or .c.d) and .e.f)'.repeat(7)}`, 'too long'],
  ])('is not made for %s, and the refusal says "%s"', (typed, words) => {
    expect([exactOffer(typed), shortOffer(typed)]).toEqual([undefined, undefined]);
    expect(adviceFor(typed)).toContain(words);
  });
});

describe('the offer for SQL', FUZZ_SUITE, () => {
  it.each([
    "a = 'x' AND b = 2",
    "WHERE a = 'it''s';",
    'a <> 1',
    'NOT (a = 2 OR b = 2)',
    'where a = true',
    'WHERE "a" > 0',
    "a IN ('x', 10)",
    "a NOT IN ('x', 10)",
    'a IN (2, NULL)',
    'a NOT IN (2, NULL) OR b = 2',
    'a.c IS NULL',
    'a BETWEEN 1 AND 10 AND b = 2',
    "a NOT BETWEEN 'a' AND 'y'",
    "a BETWEEN 2 AND 'x'",
    'a IS NOT NULL',
    'SELECT * FROM orders WHERE a = 2',
    'a NOT BETWEEN NULL AND 2',
    "a LIKE 'x%'",
    "a NOT LIKE '%X%'",
    "a LIKE 'x_'",
    "a LIKE 'É'",
    "a LIKE 'a.b'",
  ])('%s selects what SQLite selects', (typed) => {
    expect(selectedByCel(exactOffer(typed)!)).toEqual(selectedBySqlite(typed));
  });

  it('selects what SQLite selects, for random conditions', async () => {
    const column = oneOf('a', 'b', 'a.c');
    const ordered = oneOf('0', '1', '2', '-2', '1.5', "''", "'x'", "'10'", "'it''s'", "'é'", "'Z'", 'NULL');
    const value = fc.oneof(ordered, ordered, oneOf('TRUE', 'false'));
    const not = oneOf('', 'NOT');
    const test = fc.oneof(
      spaced(column, oneOf('=', '<>', '!='), value),
      spaced(column, oneOf('<', '<=', '>', '>='), ordered),
      spaced(column, oneOf('IS'), not, oneOf('NULL')),
      spaced(column, not, oneOf('IN ('), value, oneOf(','), value, oneOf(')')),
      spaced(column, not, oneOf('BETWEEN'), ordered, oneOf('AND'), ordered),
      spaced(column, not, oneOf('LIKE'), oneOf("'x'", "'X%'", "'%y'", "'%x%'", "'_x_'", "'a%b'", "''", "'%c%'")),
    );
    const random = await randomConditions(test, (inner) => `NOT (${inner})`, fuzzScale(4000));
    for (const condition of random) {
      const typed = `WHERE ${condition}`;
      const selected = adviceFor(typed).includes('selects nothing') ? [] : selectedByCel(exactOffer(typed)!);
      expect(selected, typed).toEqual(selectedBySqlite(typed));
    }
  });

  it.each([
    ['a > 1 AND a <> 10', 'number', true],
    ["a NOT LIKE 'x%'", 'string', true],
    ["a LIKE '1%'", 'string', false],
    ["a LIKE '%ru%'", 'string', false],
    ["a <> '[1]'", 'string', false],
    ['WHERE NOT a', 'boolean', false],
  ])('%s has a form for a field of the type %s', (typed, type, hasExactOffer) => {
    expect(exactOffer(typed) !== undefined).toBe(hasExactOffer);
    expect(withType(type, selectedByCel(shortOffer(typed)!))).toEqual(withType(type, selectedBySqlite(typed)));
  });

  it.each([
    ['WHERE a = NULL', 'Use IS NULL'],
    ['a <> b', 'no exact translation'],
    ["a LIKE 'x!%' ESCAPE '!'", 'no exact translation'],
    ['WHERE lower(a) = 1', 'no exact translation'],
  ])('is not made for %s, and the refusal says "%s"', (typed, words) => {
    expect([exactOffer(typed), shortOffer(typed)]).toEqual([undefined, undefined]);
    expect(adviceFor(typed)).toContain(words);
  });
});
