/** Filters that the kernel judges on many rows at once. `compareRows` checks every outcome against the oracle. */
import { describe, expect, it } from 'vitest';
import {
  ROW_FILTERS_MAX,
  ROW_IMAGE_BYTES_MAX,
  ROW_LITERALS_MAX,
} from '../../../../src/engine/filter/compiled/row-limits.js';
import { compileProgram } from '../../../../src/engine/filter/compiled/program.js';
import { buildRowImage } from '../../../../src/engine/filter/compiled/row-image.js';
import type { Leaf, LoweredFilter } from '../../../../src/engine/filter/ir.js';
import { StageClock } from '../../../../src/engine/scan/stage-clock.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { newKernel } from '../../../support/kernel.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { DEFAULT_LIMITS } from '../../../support/filter/program.js';
import { compareRows, runRowDifferential, type Way } from '../../../support/filter/row-differential.js';
import { Seeded } from '../../../support/random/seeded.js';
import { bareRecords } from '../../../support/codec/staged-batch.js';
import { KERNEL_ENGINE } from '../../../support/codec/walker-engines.js';

const SEED = fuzzSeed(41);

const text = (value: string) => ({ kind: 'string', value });
const long = (value: number) => ({ kind: 'long', value });
const pred = (field: string, op: string, value: unknown) => ({ pred: { field, op, value } });
const laser = (expr: object, more = {}) =>
  loweredIn('laser', JSON.stringify({ v: 1, evaluator_version: 1, expr, codec: 'json', ...more }));

function waysOf(filters: readonly LoweredFilter[], payloads: readonly string[]): Way[][] {
  const records = bareRecords(payloads.map((payload) => Buffer.from(payload)));
  return compareRows(filters, records, DEFAULT_LIMITS, new Seeded(SEED));
}

/** The way of one filter for each payload, with a second filter beside it. */
function waysOfOne(filter: LoweredFilter, ...payloads: string[]): Way[] {
  return waysOf([filter, laser({ absent: 'z' })], payloads).map(([way]) => way!);
}

describe('filters judged in batches', () => {
  it(`agree with the oracle on random filters and hostile records, in every way (seed ${SEED})`, () => {
    const counts = runRowDifferential(SEED, fuzzScale(160));
    const pairs = Object.values(counts).reduce((sum, count) => sum + count);
    expect(counts.rejected / pairs).toBeGreaterThan(0.15);
    for (const way of ['selected', 'open', 'index'] as const) expect(counts[way] / pairs, way).toBeGreaterThan(0.03);
  });

  it.each([1, 15, 16, 17, 32, 33])('compare every byte of a text of %i bytes', (length) => {
    const pattern = 'abcdefg'.repeat(5).slice(0, length);
    const filters = [
      ...['eq', 'ne', 'prefix', 'contains'].map((op) => laser(pred('a', op, text(pattern)))),
      ...['equals', 'prefix', 'suffix', 'contains'].map((kind) => laser({ text: { field: 'a', kind, pattern } })),
      laser(pred('a', 'in', { kind: 'list', value: [text(''), text(pattern)] })),
      laser(pred('b', 'contains', text(pattern))),
    ];
    const changed = Array.from({ length }, (_, at) => `${pattern.slice(0, at)}-${pattern.slice(at + 1)}`);
    const values = [...changed, pattern, pattern.slice(0, -1), ''].flatMap((value) => [
      value,
      `${value}a`,
      `${'a'.repeat(17)}${value}`,
    ]);
    const payloads = values.map((value) => `{"a":"${value}","b":[ "" , "${value}" ]}`);
    expect(new Set(waysOf(filters, payloads).flat())).toEqual(new Set(['selected', 'rejected']));
  });

  it('tell apart lengths that differ by 256, and more than 16 paths', () => {
    const filters = Array.from({ length: 20 }, (_, at) => laser(pred(`p${at}`, 'ne', text('x'))));
    const payloads = filters.flatMap((_, at) => [`{"p${at}":"x"}`, `{"p${at}":"${'x'.repeat(257)}"}`]);
    expect(new Set(waysOf(filters, payloads).flat())).toEqual(new Set(['selected', 'rejected']));
  });

  it('order integers and doubles under every operator', () => {
    const filters = ['eq', 'ne', 'lt', 'lte', 'gt', 'gte'].flatMap((op) =>
      [long(0), long(2 ** 53), { kind: 'double', value: 0.5 }].map((value) => laser(pred('a', op, value))),
    );
    const numbers = ['-1', '-0.0', '0', '0.5', '1', '9007199254740991', '9007199254740992.0', '1e300'];
    const payloads = numbers.map((number) => `{"a":${number}}`);
    expect(new Set(waysOf(filters, payloads).flat())).toEqual(new Set(['selected', 'rejected']));
    expect(waysOf(filters, ['{"a":9007199254740993}']).flat()).toEqual(filters.map(() => 'open'));
  });

  it('leave escapes, mixed arrays and long values to the closures', () => {
    const values = ['"\\u0078"', '["\\u0078"]', '[1,"x"]', '[["x"]]', `"${'-'.repeat(300)}x"`];
    const payloads = values.map((value) => `{"a":${value}}`);
    expect(waysOfOne(laser(pred('a', 'contains', text('x'))), ...payloads)).toEqual(values.map(() => 'open'));
  });

  it('run a rare leaf only on rows that the others leave open', () => {
    const filter = laser({ all: [{ text: { field: 'a', kind: 'glob', pattern: '?' } }, pred('b', 'lt', long(1))] });
    expect(waysOfOne(filter, '{"a":"x","b":0}', '{"a":"x","b":1}', '{"b":0}')).toEqual([
      'open',
      'rejected',
      'rejected',
    ]);
  });

  it('keep a row open if evaluation gets to a regex, which may be a fault', () => {
    const regex = { text: { field: 'a', kind: 'regex', pattern: 'x' } };
    const small = pred('b', 'lt', long(1));
    const ways = (expr: object) => waysOfOne(laser(expr), '{"a":"x","b":0}', '{"a":"x","b":1}', '{"a":"x"}');
    expect(ways({ all: [regex, small] })).toEqual(['open', 'open', 'open']);
    expect(ways({ any: [regex, small] })).toEqual(['open', 'open', 'open']);
    expect(ways({ all: [small, regex] })).toEqual(['open', 'rejected', 'open']);
    expect(ways({ any: [small, regex] })).toEqual(['selected', 'open', 'open']);
  });

  it('reject a short text that lacks the literals of a regex, and leave every other value to the closures', () => {
    const regex = { text: { field: 'a', kind: 'regex', pattern: '^(get|put) +/v[12]' } };
    const values = [
      '"get /v1"',
      '"put /v3"',
      '"post /v1"',
      '"get /"',
      '"g\\u0065t /v1"',
      `"${'-'.repeat(257)}"`,
      '1',
      '[]',
    ];
    const payloads = values.map((value) => `{"a":${value}}`);
    const ways = (lacking: Way): Way[] => ['open', 'open', lacking, lacking, 'open', 'open', 'open', 'open'];
    expect(waysOfOne(laser(regex), ...payloads)).toEqual(ways('rejected'));
    expect(waysOfOne(laser({ not: regex }), ...payloads)).toEqual(ways('selected'));
  });

  it('treat a new kind of leaf like a regex', () => {
    const known = laser({ text: { field: 'a', kind: 'regex', pattern: '.' } });
    const unknown = { ...known, root: { ...known.root, node: 'new', kind: 'equals' } as unknown as Leaf };
    const payload = compileProgram([known], KERNEL_ENGINE.programInputs(DEFAULT_LIMITS)).places.payloadOf(known);
    const wordsOf = (filter: LoweredFilter) => buildRowImage([filter, filter], () => payload, DEFAULT_LIMITS)!.words;
    expect(wordsOf(unknown)).toEqual(wordsOf(known));
  });

  it('keep a mismatch open, even if a missing field rules out a match', () => {
    const small = pred('a', 'lt', long(1));
    const ways = (expr: object, more = {}) =>
      waysOfOne(laser(expr, more), '{"a":true}', '{"a":"x"}', '{"a":1}', '{}', '{"a":');
    const expected = ['open', 'open', 'rejected', 'rejected', 'index'];
    expect(ways(small, { mismatch_policy: 'pass' })).toEqual(expected);
    expect(ways(small)).toEqual(expected);
    expect(ways({ all: [pred('b', 'lt', long(1)), small] })).toEqual(expected);
  });

  it('leave filters to the index if it tells them apart by many values', () => {
    const filters = Array.from({ length: ROW_LITERALS_MAX + 1 }, (_, at) =>
      laser({ all: [pred('a', 'eq', long(at)), { absent: 'b' }] }),
    );
    expect(new Set(waysOf(filters, ['{"a":3}'])[0])).toEqual(new Set(['index']));
    expect(waysOf(filters.slice(1), ['{"a":3}'])[0]).not.toContain('index');
  });

  it('serve a single filter, unless the kernel can test none of its leaves', () => {
    expect(waysOf([laser(pred('a', 'ne', long(1)))], ['{"a":1}', '{"a":2}'])).toEqual([['rejected'], ['selected']]);
    expect(waysOf([laser({ text: { field: 'a', kind: 'regex', pattern: '.' } })], ['{"a":""}'])).toEqual([['index']]);
  });

  it('leave filters to the index if each is just one equality', () => {
    const filters = [1, 2].map((value) => laser(pred('a', 'eq', long(value))));
    expect(waysOf(filters, ['{"a":1}'])).toEqual([['index', 'index']]);
  });

  it('leave filters to the index once the image is full, and store a shared condition once', () => {
    const long900 = (at: number) => laser(pred('a', 'ne', text(String(at).padEnd(900))));
    const taken = (filters: LoweredFilter[]) => waysOf(filters, ['{"a":""}'])[0]!.filter((way) => way === 'selected');
    expect(taken(Array.from({ length: 30 }, (_, at) => long900(at)))).toHaveLength(17);
    expect(taken(Array.from({ length: 300 }, () => long900(0)))).toHaveLength(ROW_FILTERS_MAX);
  });

  it('have room in the kernel for the largest image, even with a filter group for each filter', () => {
    const { exports } = newKernel();
    expect(exports.ROW_IMAGE_BYTES.value).toBe(ROW_IMAGE_BYTES_MAX);
    expect(exports.ROW_ANSWERS_BYTES.value).toBe(ROW_FILTERS_MAX * 256);
  });

  it('are judged so in a scan too, which times its walkers', () => {
    const walker = KERNEL_ENGINE.makeWalker([['a']], DEFAULT_LIMITS);
    expect(new StageClock({ nowMs: () => 0 }).timed(walker).rowJudge).toBe(walker);
  });
});
