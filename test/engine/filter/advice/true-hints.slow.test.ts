/** What a hint says of the sampled records, with its counts, is checked against those records. */
import { expect, it } from 'vitest';
import { SELECTED, verdictOf } from '../../../../src/core/record/verdict.js';
import { despiteMatches, Hints } from '../../../../src/engine/filter/advice/hints.js';
import { compileCel } from '../../../../src/engine/filter/dialect/cel/compile.js';
import { suspectsOf } from '../../../../src/engine/filter/dialect/cel/hints/suspects.js';
import { Evaluator } from '../../../../src/engine/filter/reference/evaluate.js';
import { Random } from '../../../support/datasets/random.js';
import { cachedRegexEngine as regex } from '../../../support/filter/regex-engine.js';
import { decodersOf, NO_SOURCES } from '../../../support/filter/schemas.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';

type Row = Readonly<Record<string, unknown>>;

const LIMITS = { maxPayloadBytes: 2 ** 22 };

/** Returns the hints of a preview, of a scan, and of `grep`, which looks for fewer fixes after a match. */
function hintsFor(text: string, rows: readonly Row[]): { preview: string[]; scan: string[]; grep: string[] } {
  const { lowered } = compileCel(text, { strict: true, regex });
  const evaluator = new Evaluator(lowered, decodersOf(lowered, NO_SOURCES), regex);
  const records = rows.map((row) => ({ payload: Buffer.from(JSON.stringify(row)), headers: () => new Map() }));
  const hasSelected = records.some((record) => verdictOf(evaluator.evaluate(record, LIMITS)) === SELECTED);
  const suspects = suspectsOf(lowered, regex);
  const [preview, scan, grep] = [
    new Hints(suspects, regex),
    new Hints(suspects, regex, undefined, { mayQuote: false }),
    new Hints(hasSelected ? suspects.map(despiteMatches) : suspects, regex),
  ] as const;
  for (const record of records) for (const hints of [preview, scan, grep]) hints.add(evaluator.read(record, LIMITS)!);
  if (hasSelected) preview.clearOptionalFields();
  return {
    preview: preview.sentences(),
    scan: scan.lines(rows.length, hasSelected).map((line) => line.text),
    grep: grep.lines('all', hasSelected).map((line) => line.text),
  };
}

const KINDS: Readonly<Record<string, (value: unknown) => boolean>> = {
  missing: (value) => value === undefined,
  null: (value) => value === null,
  text: (value) => typeof value === 'string',
  'a number': (value) => typeof value === 'number',
  'a boolean': (value) => typeof value === 'boolean',
  'a list': Array.isArray,
  'an object': (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
};

/** Returns the kind of the hint's claim, the count that it states, and the true count. Throws for an unknown claim. */
function readClaim(hint: string, rows: readonly Row[]): [kind: string, stated: number, actual: number] {
  const countOf = (name: string, test: (value: unknown) => boolean): number =>
    rows.filter((row) => test(row[name])).length;
  const none = /^no(?:ne of the first \d+ records|(?: examined)? record) has (?:the field|"(\w+)" in) `(\w+)`/i.exec(
    hint,
  );
  if (none !== null) {
    const [, text, name] = none;
    return [
      text ? 'no such text' : 'no such field',
      0,
      countOf(name!, (value) => (text ? value === text : value !== undefined)),
    ];
  }
  const [, name, kind, some, total = '1'] =
    /^`(\w+)` is ([a-z ]+?) in (?:(?:(\d+) of|all|the first) (\d+)|the only) (?:\w+ )?record/.exec(hint) ?? [];
  if (name === undefined) throw new Error(`This test can't check the hint: ${hint}`);
  expect(Number(total), hint).toBe(rows.length);
  return [kind!, Number(some ?? total), countOf(name, KINDS[kind!]!)];
}

it('every count and claim of a hint holds for the records, whatever their order and mix', () => {
  const values = [undefined, null, 'red', 'RED', 'green', 'red  ', '7', 7, 1941, true, ['red'], { tone: 'red' }];
  const tests = [
    '$ == "red"',
    '$ != "red"',
    '$ in ["orange", "red"]',
    '$ > 5',
    '$ != 7',
    '$ == null',
    '!$',
    '$.startsWith("r")',
  ];
  const random = new Random();
  const kinds = new Set<string>();
  for (let round = 0; round < Math.max(400, fuzzScale(8000)); round++) {
    random.place(fuzzSeed(1), round);
    const [ofTitles, ofAlerts] = [0, 1].map(() =>
      Array.from({ length: random.between(1, 3) }, () => random.pick(values)),
    );
    const rows = Array.from({ length: random.between(1, 12) }, () => ({
      title: random.pick(ofTitles!),
      alert: random.pick(ofAlerts!),
    }));
    const testOf = (): string => random.pick(tests).replace('$', random.pick(['title', 'title', 'alert', 'titel']));
    const text = random.pick([testOf(), `${testOf()} && ${testOf()}`, `${testOf()} || ${testOf()}`, `!(${testOf()})`]);
    for (const hint of Object.values(hintsFor(text, rows)).flat()) {
      const [kind, stated, actual] = readClaim(hint, rows);
      expect(stated, `${text} on ${JSON.stringify(rows)}: ${hint}`).toBe(actual);
      kinds.add(kind);
    }
  }
  expect([...kinds].sort()).toEqual([...Object.keys(KINDS), 'no such field', 'no such text'].sort());
});

it.each<[string, Row[]]>([
  ['alert in ["orange", "red"]', [{ alert: null }, { alert: 'green' }, { alert: null }]],
  ['level != "info"', [{ level: 'info' }, { level: null }]],
  ['!has(a) || a != 1', [{ a: 1 }, {}]],
  ['a != null && a != 1', [{ a: 2 }, {}]],
  ['order.total > 5 && order.state != "open"', [{ order: { total: 9, state: 'paid' } }, { login: 'ann' }]],
  ['after.state != "open"', [{ after: { state: 'paid' } }, { after: null }]],
  ['userId == 1 || user_id == 1', [{ user_id: 1 }]],
  ['payload.?userId.or(payload.?user_id).orValue(0) == 1', [{ user_id: 1 }]],
  ['has(line2) || line1 == "a"', [{ line1: 'a' }]],
  ['payload.?line2.orValue("") == ""', [{ line1: 'a' }]],
])('a scan and grep say nothing about %s on %j', (text, rows) => {
  expect(hintsFor(text, rows)).toMatchObject({ scan: [], grep: [] });
});

it.each<[string, Row[], string]>([
  ['a != 1', [{ a: 2 }, {}], '(!has(a) || a != 1)'],
  ['a.b == null', [{ a: { b: null } }, {}], '(!has(a) || !has(a.b) || a.b == null)'],
  ['!a.startsWith("x")', [{ a: 'y' }, {}], '(has(a) && a.startsWith("x"))'],
  ['!has(a.b)', [{ a: {} }, {}], '(has(a) && has(a.b))'],
  ['a != 1 && b != 1', [{ a: 2, b: 2 }, {}], '(!has(a) || a != 1)'],
  ['a.all(i, i.b != 1)', [{ a: [{ b: 2 }] }, { a: [{ b: 2 }, {}] }], '(!has(i.b) || i.b != 1)'],
  ['after.b != 1', [{ after: { b: 2 } }, { after: {} }], '(after != null && !has(after.b) || after.b != 1)'],
])('%s on %j is told of the record that lacks the field', (text, rows, offer) => {
  for (const [first] of Object.values(hintsFor(text, rows))) {
    expect(first).toMatch(/is missing in 1 of 2 \w+ records/);
    expect(first).toContain(`write \`${offer}\``);
  }
});

it.each([
  'level == "error" || levl == "warn"',
  'level == "error" || Level == "warn"',
  'level == "error" && payload.?levl.orValue("") != "debug"',
  '!has(levl)',
])('%s has a match, and is told of its misspelt name', (text) => {
  for (const hints of Object.values(hintsFor(text, [{ level: 'error' }])))
    expect(hints).toEqual([expect.stringMatching(/did you mean `(?:payload\.\?)?level`/)]);
});
