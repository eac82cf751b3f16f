/** Hints are true, are valid CEL, and select something if they are followed. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { HeaderValue } from '../../../../src/core/record/header-value.js';
import type { Path } from '../../../../src/core/record/path.js';
import { SELECTED, verdictOf } from '../../../../src/core/record/verdict.js';
import { Hints, type HintState } from '../../../../src/engine/filter/advice/hints.js';
import { fieldText } from '../../../../src/engine/filter/dialect/cel/canonical.js';
import { compileCel } from '../../../../src/engine/filter/dialect/cel/compile.js';
import { suspectsOf } from '../../../../src/engine/filter/dialect/cel/hints/suspects.js';
import { Evaluator } from '../../../../src/engine/filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../../../src/engine/filter/reference/record-values.js';
import { cachedRegexEngine as regex } from '../../../support/filter/regex-engine.js';
import { decodersOf, NO_SOURCES } from '../../../support/filter/schemas.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { problemFrom } from '../../../support/refused.js';
import { Seeded } from '../../../support/random/seeded.js';
import { randomExpression, randomPayload } from '../dialect/cel/random-expression.js';

const LIMITS = { maxPayloadBytes: 2 ** 22 };
const AFTER = 'timestamp("2026-01-01T00:00:00Z")';

function recordOf(payload: string | null, headers: Record<string, string> = {}, key?: string): EvaluatedRecord {
  const values = Object.entries(headers).map(([name, text]): [string, HeaderValue] => [
    name,
    { kind: 'raw', value: Buffer.from(text) },
  ]);
  return {
    payload: payload === null ? null : Buffer.from(payload),
    key: key === undefined ? null : Buffer.from(key),
    offset: 0n,
    headers: () => new Map(values),
  };
}

function evaluatorOf(text: string): Evaluator {
  const { lowered } = compileCel(text, { strict: true, regex });
  return new Evaluator(lowered, decodersOf(lowered, NO_SOURCES), regex);
}

const ALL_HEADERS = evaluatorOf('headers.a == 1');

type Given = string | EvaluatedRecord;
const asRecord = (given: Given): EvaluatedRecord => (typeof given === 'string' ? recordOf(given) : given);

function selects(text: string, records: readonly Given[]): boolean {
  const evaluator = evaluatorOf(text);
  return records.some((one) => verdictOf(evaluator.evaluate(asRecord(one), LIMITS)) === SELECTED);
}

/** The state is copied after each record, as between the slices of a preview. */
function hintsOf(text: string, records: readonly Given[]): Hints {
  const evaluator = evaluatorOf(text);
  const suspects = suspectsOf(evaluator.filter, regex);
  let state: HintState | undefined;
  for (const one of records) {
    const hints = new Hints(suspects, regex, structuredClone(state));
    hints.add(ALL_HEADERS.read(asRecord(one), LIMITS)!);
    state = hints.state;
  }
  return new Hints(suspects, regex, state);
}

const said = (text: string, ...records: Given[]): string[] =>
  hintsOf(text, records)
    .lines('all', false)
    .map((line) => line.text);

describe('a hint', () => {
  // The record, the expression, the part that the hint replaces, and what it says to write.
  it.each<[Given, string, string, string]>([
    ['{"schema":{},"payload":{"op":"u"}}', 'payload.op == "u"', 'payload.op', 'payload.payload.op'],
    ['{"schema":{},"payload":{"op":"u"}}', 'op == "u"', 'op', 'payload.payload.op'],
    ['{"headers":{"host":"a"}}', 'headers.host == "a"', 'headers.host', 'payload.headers.host'],
    ['{"record":{"key":"k"}}', 'record.key == "k"', 'record.key', 'payload.record.key'],
    ['{"record":{"offset":7}}', 'record.offset == 7', 'record.offset', 'payload.record.offset'],
    ['{"key":{"id":7}}', 'record.key.id == 7', 'record.key.id', 'key.id'],
    [recordOf('{}', {}, 'A1'), 'key == "A1"', 'key', 'record.key'],
    [recordOf('{}', {}, '{"id":7}'), 'key.id == 7', 'key.id', 'record.key.id'],
    [recordOf('{}', {}, '{"id":7}'), 'record.key.ID == 7', 'record.key.ID', 'record.key.id'],
    [recordOf('{}', { Region: 'eu' }), 'headers.region == "eu"', 'headers.region', 'headers.Region'],
    [recordOf('{}', { region: 'eu' }), 'region == "eu"', 'region', 'headers.region'],
    [recordOf('{}', { 'trace-id': 't' }), 'headers.trace-id == "t"', 'headers.trace-id', 'headers["trace-id"]'],
    ['{"x":1}', 'value.x == 1', 'value.x', 'x'],
    ['{"x":{"y":1},"message":"a"}', 'message.x.y == 1', 'message.x.y', 'x.y'],
    [recordOf('{}', {}, 'A1'), 'keyAsText == "A1"', 'keyAsText', 'record.key'],
    [recordOf('{}', { region: 'eu' }), 'header.region == "eu"', 'header.region', 'headers.region'],
    ['{"x":"abc"}', 'valueAsText.contains("b")', 'valueAsText', 'string(payload)'],
    ['{"payload":"{\\"id\\":8}"}', 'json(payload).id == 8', 'payload', 'payload.payload'],
    ['{"payload":"{\\"id\\":8}"}', 'payload.id == 8', 'payload.id', 'json(payload.payload).id'],
    ['{"payload":"up"}', 'payload.startsWith("u")', 'payload', 'payload.payload'],
    ['{"payload":"up"}', 'payload == "up"', 'payload', 'payload.payload'],
    ['{"payload":null}', 'payload == null', 'payload', 'payload.payload'],
    ['{"payload":[1,2]}', 'size(payload) == 2', 'payload', 'payload.payload'],
    ['{"log.level":"error"}', 'log.level == "error"', 'log.level', 'payload["log.level"]'],
    ['{"a":{"b.c":{"d":1}}}', 'a.b.c.d == 1', 'a.b.c.d', 'a["b.c"].d'],
    ['{"request-id":"r1"}', 'request-id == "r1"', 'request-id', 'payload["request-id"]'],
    ['{"a":{"x-b3-id":{"n":1}}}', 'a.x-b3-id.n == 1', 'a.x-b3-id.n', 'a["x-b3-id"].n'],
    ['{"@timestamp":1}', 'timestamp == 1', 'timestamp', 'payload["@timestamp"]'],
    ['{"User":{"first_name":"a"}}', 'user.firstName == "a"', 'user.firstName', 'User.first_name'],
    ['{"a":{"id":1},"b":{"id":2}}', 'id == 2', 'id', 'b.id'],
    ['{"items":[{"sku":"a"}]}', 'items[0].skuu == "a"', 'items[0].skuu', 'items[0].sku'],
    ['{"items":[{"sku":"a"}]}', 'items.exists(i, i.SKU == "a")', 'i.SKU', 'i.sku'],
    ['{"after":"{\\"n\\":1}"}', 'after.n == 1', 'after.n', 'json(after).n'],
    ['{"after":"{\\"name\\":1}"}', 'json(after).nmae == 1', 'json(after).nmae', 'json(after).name'],
    [
      recordOf('{}', { ce_type: 'a' }),
      'headers.exists(h, h.key == "ce_type")',
      '',
      'headers.exists(h, h == "ce_type")',
    ],
    [
      recordOf('{}', { t: 'a' }),
      'headers.exists(h, h.key == "t" && h.value == "a")',
      '',
      'headers.exists(h, h == "t" && headers[h] == "a")',
    ],
    ['{"m":{"a":1}}', 'm.exists(e, e.value == 1)', '', 'm.exists(e, m[e] == 1)'],
    ['{"a":[{"n":1},{"n":2}]}', 'a.n == 2', '', 'a.exists(x, x.n == 2)'],
    ['{"x":2,"a":[{"b":[{"n":2}]}]}', 'a.b.n == x', '', 'a.exists(y, y.b.exists(z, z.n == x))'],
    ['{"tags":["a"]}', 'tags == "a"', '', 'tags.exists(x, x == "a")'],
    ['{"tags":"[1]"}', '1 in tags', '', '1 in json(tags)'],
    ['{"n":"18"}', 'n < 20', '', 'double(n) < 20'],
    ['{"n":"9007199254740993"}', 'n == 9007199254740993', '', 'int(n) == 9007199254740993'],
    ['{"n":"3"}', 'n * 2 > 5', '', 'double(n) * 2 > 5'],
    ['{"n":500}', 'n == "500"', '', 'n == 500'],
    ['{"n":500}', 'n.startsWith("5")', '', 'string(n).startsWith("5")'],
    ['{"n":"a"}', 'payload.contains("a")', '', 'string(payload).contains("a")'],
    ['{"level":"ERROR"}', 'level == "error"', '', 'level == "ERROR"'],
    ['{"m":"a Timeout"}', 'm.contains("TIMEOUT")', '', 'm.lowerAscii().contains("timeout")'],
    ['{"ts":1769846400000}', `ts > ${AFTER}`, '', `timestamp(ts, "ms") > ${AFTER}`],
    ['{"ts":1769846400000}', 'ts > "2026-01-01T00:00:00Z"', '', `timestamp(ts, "ms") > ${AFTER}`],
    ['{"ts":1769846400000}', `timestamp(ts) > ${AFTER}`, 'timestamp(ts)', 'timestamp(ts, "ms")'],
    ['{"ts":1769846400000000000}', `timestamp(ts) > ${AFTER}`, 'timestamp(ts)', 'timestamp(ts, "ns")'],
    ['{"ts":1769846400.5}', `timestamp(ts) > ${AFTER}`, 'timestamp(ts)', 'timestamp(ts, "s")'],
    ['{"ts":1769846400}', `timestamp(ts, "ms") > ${AFTER}`, 'timestamp(ts, "ms")', 'timestamp(ts, "s")'],
    ['{"ts":"1769846400000"}', `timestamp(ts) > ${AFTER}`, 'timestamp(ts)', 'timestamp(int(ts), "ms")'],
    ['{"ts":"2026-02-01 08:00:00"}', `timestamp(ts) > ${AFTER}`, 'timestamp(ts)', 'timestamp(ts, "UTC")'],
    ['{"ts":"2026-02-01"}', `timestamp(ts) > ${AFTER}`, 'timestamp(ts)', 'timestamp(ts + "T00:00:00Z")'],
    ['{"a":[{"n":"1.5"}]}', 'a.exists(i, int(i.n) > 1)', 'int(i.n)', 'double(i.n)'],
    ['{"ts":"2026-02-01T08:00:00Z"}', 'ts.getHours() == 8', 'ts.getHours()', 'timestamp(ts).getHours()'],
    ['{"ts":1769846400000}', 'ts.getHours("CET") == 9', 'ts.getHours("CET")', 'timestamp(ts, "ms").getHours("CET")'],
    ['{"n":404}', 'n.substring(0, 1) == "4"', 'n.substring(0, 1)', 'string(n).substring(0, 1)'],
    ['{"a":[{"sku":"a"}]}', 'a.map(i, i.skuu) == ["a"]', 'i.skuu', 'i.sku'],
    ['{"a":{"n":1}}', 'json(a).n == 1', 'json(a)', 'a'],
    ['{"a":["2"]}', 'int(a) == 2', '', 'a.exists(x, int(x) == 2)'],
  ])('for %s and %s selects the record', (record, typed, part, fix) => {
    const [hint, ...more] = said(typed, record);
    expect({ fix: /(?:did you mean|write) `(.*)`\??$/.exec(hint!)?.[1] ?? hint, more }).toEqual({ fix, more: [] });
    expect(selects(typed, [record])).toBe(false);
    expect(selects(part === '' ? fix : typed.replace(part, fix), [record])).toBe(true);
    expect(selects(hintsOf(typed, [record]).provenFixes()[0]!.condition, [record])).toBe(true);
  });

  it('is given as an edit only if a record passed its fix', () => {
    expect(hintsOf('moed == "é😀" || Level == 2', ['{"mode":"on","level":2}']).provenFixes()).toEqual([
      { hint: 1, span: { start: 20, end: 30 }, condition: 'level == 2' },
    ]);
  });

  it('names the conversion that fails and one value, even without a fix', () => {
    expect(said('a == 1 && duration(took) > duration("1s")', '{"a":1,"took":30}', '{"took":40}', '{}')).toEqual([
      '`duration(took)` fails in 2 of 3 sampled records, as for 30',
    ]);
  });

  it('shows the time that a wrong unit gives', () => {
    expect(said(`timestamp(ts, "us") > ${AFTER}`, '{"ts":1769846400000}')[0]).toContain(
      'such as 1970-01-21T11:37:26.4Z for 1769846400000',
    );
  });

  it('offers quotes for a word that is compared with text', () => {
    expect(said('id == cust-42', '{"id":"cust-42"}')).toEqual([
      '`cust-42` is read as a subtraction; if it is a string, write "cust-42"',
    ]);
  });

  it('offers no quotes beside a literal, and no name that drops a subtraction', () => {
    expect(said('a == "a" && amount-1 > 3', '{"amount":"5"}')).toEqual(['no record has the field `a`']);
  });

  it('prefers the fix that selects a later record', () => {
    expect(said('id == 2', '{"a":{"id":1}}', '{"b":{"id":2}}')[0]).toContain('did you mean `b.id`?');
  });

  it('advises a fix that selects nothing only if there are more records', () => {
    const hints = hintsOf('moed == "off"', ['{"mode":"on"}', '{}']);
    expect([...hints.lines('all', false), ...hints.lines(2, false)].map((line) => line.text)).toEqual([
      'no record has the field `moed`; with `mode` the test fails too',
      'none of the first 2 records has the field `moed`; did you mean `mode`?',
    ]);
    expect(hints.sentences()[0]).toMatch(/`mode`\? Even then, none of these records passes the test\.$/);
  });

  it.each(['!has(headers.host)', '!("host" in headers)'])(
    'tells a search that %s selects of the hidden field',
    (typed) => {
      expect(
        hintsOf(typed, ['{"headers":{"host":"a"}}'])
          .lines('all', true)
          .map((line) => line.text),
      ).toEqual(['no record has the header `host`; did you mean `payload.headers.host`?']);
    },
  );

  it('tells a search that selects of a field `payload`, unless that is an envelope or only its text is read', () => {
    const told = (typed: string, record: string): string[] =>
      hintsOf(typed, [record])
        .lines('all', true)
        .map((line) => line.text);
    expect([
      told('payload != null', '{"payload":null}'),
      told('payload != null', '{"payload":{}}'),
      told('string(payload).contains("a")', '{"payload":"a"}'),
    ]).toEqual([
      ['`payload` is the whole payload, not its field of that name; did you mean `payload.payload`?'],
      [],
      [],
    ]);
  });

  it('tells a search for a number how to read a payload that is a binary integer', () => {
    expect(said('search("258")', '\0\0\x01\x02').join()).toContain('`bigEndian(payload) == 258` with --codec text');
  });

  it('lists the fields that are there in a preview', () => {
    expect(hintsOf('a.zzz == 1 && n > 1', ['{"n":"2"}', '{"a":{"b-c":1},"n":"3"}']).sentences()).toEqual([
      'No examined record has the field `a.zzz`. Its object has no `zzz`; it has `a["b-c"]`.',
      '`n` is text in all 2 examined records, but is compared with a number. Write `double(n) > 1`.',
    ]);
  });

  it('fits on one line, though the condition does not', () => {
    expect(said('n < // low\n 20', '{"n":"18"}')[0]).toContain('write `double(n) < 20`');
  });

  it('is given for a condition that is too long to try', () => {
    const ids = Array.from({ length: 200 }, (_, at) => at).join();
    expect(said(`usre in [${ids}]`, '{"user":1}')).toEqual(['no record has the field `usre`; did you mean `user`?']);
  });

  it.each<[string, string, ...Given[]]>([
    ['the last record has the field', 'a == 2', '{}', '{"a":1}'],
    ['only some records have text, and it is no number', 'a > 5', '{"a":"x"}', '{"a":1}'],
    ['the conversion works once', 'int(a) > 5', '{"a":"x"}', '{"a":"1"}'],
    ['the field may be missing', '!has(a) && b == 2', '{"b":1}'],
    ['a subtraction is meant', 'a-b > 5', '{"a":2,"b":1,"a-b":9}'],
    ['no record has a payload that decodes', 'a == 1', '{', recordOf(null)],
    ['a list is too long to look through', 'a.exists(i, i.n == 2)', `{"a":[${'{},'.repeat(300)}{"n":1}]}`],
    ['a key is used as an object', '"a" in record.key', recordOf('{}', {}, '{"b":1}')],
    ['the value is simply another', 'a == "x"', '{"a":"y"}'],
  ])('is not given if %s', (_, typed, ...records) => {
    expect(said(typed, ...records)).toEqual([]);
  });

  it('keeps its state small for many fields and wide records', () => {
    const typed = Array.from({ length: 100 }, (_, at) => `id${at} == 1`).join(' || ');
    const wide = (record: number): string =>
      JSON.stringify(
        Object.fromEntries(
          Array.from({ length: 90 }, (_, at) => [`${'k'.repeat(250)}${record}_${at}`, { id0: 0, id1: 0 }]),
        ),
      );
    expect(JSON.stringify(hintsOf(typed, [wide(0), wide(1)]).state).length).toBeLessThan(100_000);
  });
});

describe('a refusal', () => {
  it.each([
    ['record.value.name == null', 'name == null'],
    ['record.value.headers.host == "a"', 'payload.headers.host == "a"'],
    ['record.headers["x-y"] == "record.value"', 'headers["x-y"] == "record.value"'],
    ['record.valueAsText.contains("a") && has(record.keyAsText)', 'string(payload).contains("a") && has(record.key)'],
    ['record.timestampMs >= 1769846400000', 'record.time >= timestamp(1769846400000, "ms")'],
    ['.a.b == 1.5', 'a.b == 1.5'],
    ['select(.a == "x and .y" and (.b == 1 or .c))', 'a == "x and .y" && (b == 1 || !(c in [null, false]))'],
    ['.[] | select(.["a-b"]."@t" == 1)', 'payload["a-b"]["@t"] == 1'],
    ['select(.a | test("^x")) | select(.b != 1)', 'a.matches("^x") && (!has(b) || b != 1)'],
    ['user-agent.contains("a")', 'payload["user-agent"].contains("a")'],
    ['has(a.x-b3-id)', 'has(a["x-b3-id"])'],
  ])('of %s offers %s', (typed, meant) => {
    const { detail } = problemFrom(() => evaluatorOf(typed));
    expect(detail).toContain(`. Did you mean \`${meant}\`?`);
    expect(detail).not.toContain('payload.record');
    expect(() => evaluatorOf(meant)).not.toThrow();
  });

  it('offers nothing that would be refused too', () => {
    expect(problemFrom(() => evaluatorOf('.a | map(.b)')).detail).not.toContain('Did you mean');
  });
});

describe('for random records and a mistyped field', FUZZ_SUITE, () => {
  const names = [
    'payload',
    'headers',
    'record',
    'key',
    'value',
    'in',
    'if',
    'x',
    'userId',
    'log.level',
    'a-b',
    '@t',
    'é"\\\n',
  ];
  const steps = fc.array(fc.oneof({ weight: 5, arbitrary: fc.constantFrom(...names) }, fc.constantFrom(0, null)), {
    maxLength: 3,
  });
  const fields = fc.tuple(fc.constantFrom(...names), steps).map(([first, rest]) => [first, ...rest]);
  /** 0 is a list, and null is JSON in a text. */
  const nested = (path: readonly (string | number | null)[], value: unknown): unknown =>
    path.reduceRight(
      (inner, step) => (step === null ? JSON.stringify(inner) : step === 0 ? [inner] : { [step]: inner }),
      value,
    );
  const mistakes: ((path: Path) => string)[] = [
    (path) => path.join('.'),
    (path) => `payload.${path.join('.')}`,
    (path) => `value.${path.join('.')}`,
    (path) => fieldText(path),
    (path) => fieldText(path.slice(-1)),
    (path) => fieldText(path.map((step) => String(step).toUpperCase())),
    (path) => fieldText(path.with(path.length - 1, `${path.at(-1)}s`)),
  ];

  it('every hint is valid, differs from what was typed, and names a field that selects a record', async () => {
    let followed = 0;
    const property = fc.property(
      fc.array(fields, { minLength: 1, maxLength: 4 }),
      fc.constantFrom(...mistakes),
      (paths, mistake) => {
        const records = paths.map((path, at) => JSON.stringify(nested(path, at))).toReversed();
        const field = mistake(paths[0]!.filter((step) => typeof step === 'string'));
        const typed = `${field} == 0`;
        const hints = isValid(typed) && !selects(typed, records) ? said(typed, ...records) : [];
        for (const hint of hints) {
          const [, verb, fix] = /; (did you mean|with|.*write) `(.*)`/s.exec(hint) ?? [];
          if (fix === undefined) continue;
          const isWhole = fix.includes(' == 0');
          expect(fix).not.toBe(isWhole ? typed : field);
          const there = isWhole ? fix.replace(' == 0', ' != null') : `${fix} != null`;
          expect(selects(there, records) || fix.startsWith('"'), `${typed}: ${hint}`).toBe(true);
          if (verb === 'with' || hints.length > 1) continue;
          expect(selects(isWhole ? fix : `${fix} == 0`, records), `${typed}: ${hint}`).toBe(true);
          followed += 1;
        }
      },
    );
    await fc.assert(property, { numRuns: fuzzScale(1000) });
    expect(followed).toBeGreaterThan(fuzzScale(1000) / 10);
  });
});

it('random expressions get only fixes that compile', FUZZ_SUITE, () => {
  const random = new Seeded(fuzzSeed(27));
  for (let round = 0; round < fuzzScale(1000); round++) {
    const typed = randomExpression(random);
    if (!isValid(typed)) continue;
    const hints = hintsOf(typed, [randomPayload(random), randomPayload(random)]);
    const fixes = hints.state.cases.flatMap((one) => one?.fixes ?? []);
    expect(fixes.filter(({ condition = 'true' }) => condition === typed || !isValid(condition))).toEqual([]);
    expect(hints.sentences().join()).not.toMatch(/undefined|\[object/);
  }
});

function isValid(text: string): boolean {
  try {
    return evaluatorOf(text) !== undefined;
  } catch {
    return false;
  }
}
