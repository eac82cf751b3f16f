/** All patterns and loops of a filter share one budget on a record, and a filter that exceeds it fails alone. */
import { describe, expect, it, vi } from 'vitest';
import { compileProgram } from '../../../../src/engine/filter/compiled/program.js';
import { compileFilter } from '../../../../src/engine/filter/dialect/dialects.js';
import { decodeJson } from '../../../../src/engine/codec/json/decode.js';
import { Evaluator } from '../../../../src/engine/filter/reference/evaluate.js';
import { programInputs } from '../../../../src/engine/scan/compile/program-inputs.js';
import { regexEngine } from '../../../support/filter/oracle.js';
import { beginRecord, DEFAULT_LIMITS, shown } from '../../../support/filter/program.js';
import { randomBits } from '../../../support/filter/random-bits.js';
import { cachedRegexEngine } from '../../../support/filter/regex-engine.js';
import { newRunner, scanned, SteppingClock, WIDE_BOUNDS } from '../../../support/scan/scan-harness.js';

// A sixteenth of the real budget keeps the tests short.
vi.mock('../../../../src/core/limits/expression-limits.js', async (original) => ({
  ...(await original<object>()),
  RECORD_WORK_MAX: 2 ** 22,
}));
vi.mock('../../../../src/core/limits/regex-limits.js', async (original) => ({
  ...(await original<object>()),
  UNCHARGED_STEPS_MAX: 2 ** 18,
  SEARCH_FUEL_MIN: 2 ** 17,
}));

const PATTERN = '[01]*1[01]{500}[xy]';
const RECORD = {
  tenant: 'a',
  bits: randomBits(30_000),
  some: randomBits(1100),
  words: 'plain words '.repeat(5000),
  padding: 'p'.repeat(50_000),
  long: 'plain words '.repeat(6000),
  parts: randomBits(30_000).match(/.{600}/g),
  numbers: Array.from({ length: 155 }, (_, n) => n),
  empty: Array(10_000).fill(''),
  rule: '[01]*1[01]{30}[xy]',
};
const LOOP = 'numbers.exists(x, numbers.exists(y, x + y < 0))';
const repeated = (condition: string, count: number): string => Array(count).fill(condition).join(' || ');
const inLaser = (expr: object): string => JSON.stringify({ v: 1, evaluator_version: 1, codec: 'json', expr });
const laser = (field: string): string => inLaser({ text: { field, kind: 'regex', pattern: PATTERN } });
const anyOf = (count: number, leaf: object): string => inLaser({ any: Array(count).fill(leaf) });
const CONTAINS = { pred: { field: 'words', op: 'contains', value: { kind: 'string', value: 'x' } } };

/** The verdict on which the program and the reference evaluator agree. Each has its own regex engine. */
function agreedVerdict(text: string): string {
  const { lowered } = compileFilter(text.startsWith('{') ? 'laser' : 'cel', text, { strict: true, regex: regexEngine });
  const payload = Buffer.from(JSON.stringify(RECORD));
  const program = compileProgram([lowered], programInputs(cachedRegexEngine, DEFAULT_LIMITS));
  beginRecord(program, payload, new Uint8Array(0));
  const outcome = program.evaluate(0);
  const reference = new Evaluator(lowered, decodeJson, regexEngine);
  expect(reference.evaluate({ payload, headers: () => new Map() }, DEFAULT_LIMITS)).toBe(outcome);
  expect(program.evaluate(0)).toBe(outcome);
  return Object.values(shown(outcome)).join(' ').trim();
}

describe('a record is too_large', () => {
  it.each([
    ['for one pattern', `bits.matches("${PATTERN}")`],
    ['for a negated pattern', `!bits.matches("${PATTERN}")`],
    ['for a pattern in another dialect', laser('bits')],
    ['for patterns that each fit', repeated(`some.matches("${PATTERN}")`, 4)],
    ['for loops that each fit', repeated(LOOP, 3)],
    ['for a loop and patterns that each fit', `${LOOP} || ${repeated(`some.matches("${PATTERN}")`, 2)}`],
    ['for a pattern in a loop', `parts.exists(p, p.matches("${PATTERN}"))`],
    ['for many text tests', repeated('words.contains("x")', 80)],
    ['for many text tests on a long text', repeated('long.contains("x")', 80)],
    ['for many comparisons that search a text', anyOf(80, CONTAINS)],
    [
      'for tests that ignore case',
      anyOf(40, { text: { field: 'words', kind: 'contains', pattern: 'x', case_insensitive: true } }),
    ],
    ['for long globs', anyOf(3, { text: { field: 'words', kind: 'glob', pattern: `*${'x?'.repeat(500)}*` } })],
    ['for many searches that find their text late', `!(${Array(100).fill('search("{30}")').join(' && ')})`],
    ['for a loop over a search that almost fits', 'parts.exists(p, padding.indexOf("ppqp") > 0)'],
    ['for many searches', repeated('search("zz")', 250)],
    ['for a pattern from the record', '(bits + bits + bits).matches(rule)'],
  ])('%s', (_, filter) => {
    expect(agreedVerdict(filter)).toBe('fault too_large');
  });
});

describe('a filter gives its result', () => {
  it.each([
    ['with a loop that fits', LOOP],
    ['with many text tests on a short text', repeated('some.contains("x")', 250)],
    ['with many searches, of which few run', `!(search("plain") || ${repeated('search("x")', 100)})`],
    ['with many searches that find their text early', `!(${Array(100).fill('search("a")').join(' && ')})`],
    ['with a loop over a search that ends early', 'parts.exists(p, padding.indexOf("p") > 0)'],
    ['with many text tests that jump over a long text', repeated('long.contains("CUSTOMER-0000001")', 100)],
    [
      'with many text tests that end early in a long text',
      `${Array(100).fill('long.contains("a")').join(' && ')} && false`,
    ],
    ['with a pattern that fits', `some.matches("${PATTERN}")`],
    ['with large patterns on a long text that is easy for them', repeated(`words.matches("${PATTERN}")`, 4)],
    ['with the same in another dialect', laser('words')],
    ['with a large pattern on many easy texts', `empty.exists(e, e.matches("${PATTERN}"))`],
  ])('%s', (_, filter) => {
    expect(agreedVerdict(filter)).toBe('rejected');
  });
});

it.each([
  ['a pattern', `bits.matches("${PATTERN}")`],
  ['text tests', repeated('bits.contains("x")', 250)],
])('the index skips no filter that may use up its budget in %s', (_name, costly) => {
  const filters = Array.from({ length: 4 }, (_, n) => {
    const text = `missing == "t${n}" && (${costly})`;
    return {
      ...compileFilter('cel', text, { strict: true, regex: regexEngine }).lowered,
      faultPolicy: 'pass' as const,
    };
  });
  const program = compileProgram(filters, programInputs(regexEngine, DEFAULT_LIMITS));
  for (const filter of filters.keys()) program.setActive(filter, true);
  const candidatesOn = (bits: string): number => {
    beginRecord(program, Buffer.from(JSON.stringify({ bits })), new Uint8Array(0));
    return program.select();
  };
  expect([candidatesOn('01'), candidatesOn(RECORD.bits)]).toEqual([0, 4]);
});

it('the kernel rejects no record on which many text tests are over budget', () => {
  const text = `(${repeated('words.contains("x")', 80)}) && tenant == "other"`;
  const filters = [{ id: 'f', dialect: 'cel', filter_text: text, fault_policy: 'drop' }];
  const lines = [
    ...Array.from({ length: 300 }, () => ({ words: 'short', tenant: 'a' })),
    { words: RECORD.words, tenant: 'a' },
  ];
  const segments = [{ format: 'ndjson', bytes: Buffer.from(lines.map((one) => `${JSON.stringify(one)}\n`).join('')) }];
  const request = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, segments, filters };
  expect(scanned([newRunner()], request, { framed: true }).filters[0]!.totals).toMatchObject({
    examined: 301,
    dropped: 1,
  });
});

describe('in a scan', () => {
  const scanOf = (texts: readonly string[], record: object, clock = new SteppingClock(0)) => {
    const filters = texts.map((text, n) => ({ id: `f${n}`, dialect: 'cel', filter_text: text, fault_policy: 'drop' }));
    const segments = [{ format: 'ndjson', bytes: Buffer.from(`${JSON.stringify(record)}\n`) }];
    const request = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, segments, filters };
    return scanned([newRunner({ clock })], request, { framed: true, bounds: { ...WIDE_BOUNDS, timeMaxMs: 1 } });
  };

  it('only the costly filter loses the record', () => {
    const { filters } = scanOf([`bits.matches("${PATTERN}")`, 'tenant == "a"'], RECORD);
    expect(filters.map(({ totals }) => totals)).toMatchObject([
      { matched: 0, dropped: 1 },
      { matched: 1, dropped: 0 },
    ]);
  });

  it.each([
    ['uncharged searches', `some.matches("${PATTERN}")`, { some: randomBits(512) }],
    ['text tests on a long record', 'words.contains("x")', { words: 'a'.repeat(64_000) }],
  ])('a slice can end between the filters of one record: %s', (_name, filter, record) => {
    const texts = Array.from({ length: 8 }, (_, n) => `${filter.replace('x', `x${n}`)} || n == ${n}`);
    expect(scanOf(texts, record, new SteppingClock(1)).slices).toBeGreaterThanOrEqual(4);
  });
});
