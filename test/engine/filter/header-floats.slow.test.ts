/** A 32-bit float in one of Iggy's typed headers (docs/contract/typed-values.md "Floats"). */
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parsePage } from '../../../src/client/page.js';
import { SELECTED, verdictOf } from '../../../src/core/record/verdict.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { FilterGuard } from '../../../src/guard/filter-guard.js';
import { encodeHeaders, type HeaderValueInput } from '../../../src/engine/segment/header-encode.js';
import { compareFilters } from '../../support/filter/language-differential.js';
import { loweredIn } from '../../support/filter/languages.js';
import { DEFAULT_LIMITS } from '../../support/filter/program.js';
import { cachedRegexEngine } from '../../support/filter/regex-engine.js';
import { Seeded } from '../../support/random/seeded.js';
import { ColumnStage, replyOf } from '../../support/scan/column-stage.js';
import { newRunner, scanned } from '../../support/scan/scan-harness.js';
import { filterText, requestOf, segmentOf } from '../../support/scan/scan-requests.js';

const BITS = Math.fround(19.99);
const PAYLOAD = '{"limit":19.99}';

const PRICES: readonly HeaderValueInput[] = [
  { kind: 'f32', value: 19.99 },
  { kind: 'f64', value: 19.99 },
  { kind: 'f64', value: BITS },
  { kind: 'f32', value: NaN },
];
const BLOCKS = PRICES.map((value) =>
  encodeHeaders([
    { key: 'price', value },
    { key: 'wide', value: { kind: 'f64', value: BITS } },
  ]),
);
const SEGMENT = segmentOf(
  BLOCKS.map(() => PAYLOAD),
  (offset) => ({ headers: BLOCKS[offset]! }),
);

const cel = (filter_text: string) => ({ dialect: 'cel', filter_text });
const laser = (op: string, value: number): string =>
  filterText({ expr: { header: { key: 'price', op, value: { kind: 'double', value } } } });

/** Returns the places in PRICES that each filter selects. The oracle and every engine, indexed or not, must agree. */
function selectedBy(filters: readonly LoweredFilter[]): number[][] {
  const records = BLOCKS.map((headerBlock) => ({ payload: Buffer.from(PAYLOAD), headerBlock }));
  const outcomes = compareFilters(filters, records, DEFAULT_LIMITS, new Seeded(1));
  return filters.map((_, filter) => outcomes.flatMap((row, at) => (verdictOf(row[filter]!) === SELECTED ? at : [])));
}

it.each([
  ['headers.price == 19.99', [0, 1]],
  ['headers.price != 19.99', [2, 3]],
  ['headers.price >= 19.99', [0, 1]],
  ['headers.price < 19.99', [2]],
  ['headers.price in [5.5, 19.99]', [0, 1]],
  [`headers.price == ${BITS}`, [0, 2]],
  ['headers.price == limit', [0, 1]],
  ['headers.price + 0.0 == 19.99', [0, 1]],
  ['string(headers.price) == "19.99"', [0, 1]],
  ['headers.exists(name, headers[name] == 19.99)', [0, 1]],
  ['headers.price.startsWith("19")', []],
])('`%s` takes the number that was written', (text, places) => {
  expect(selectedBy([loweredIn('cel', text)])).toEqual([places]);
});

it('`search` finds the number that was written, and the digits that a reply shows', () => {
  const headerBlock = encodeHeaders([{ key: 'price', value: PRICES[0]! }]);
  const filters = ['19.99', '19.9899', '19.97'].map((text) => loweredIn('cel', `search("${text}")`));
  const [row] = compareFilters(filters, [{ payload: Buffer.from('{}'), headerBlock }], DEFAULT_LIMITS, new Seeded(1));
  expect(row!.map((outcome) => verdictOf(outcome) === SELECTED)).toEqual([true, true, false]);
});

it('`laser` and `iii` keep the value of the bits, also in one pass with `cel`', () => {
  const iii = (value: number) => loweredIn('iii', `{"metadata.headers.price":{"$eq":${value}}}`, { document: 'input' });
  const filters = [
    loweredIn('cel', 'headers.price == 19.99'),
    loweredIn('laser', laser('eq', 19.99)),
    loweredIn('laser', laser('eq', BITS)),
    loweredIn('laser', laser('lt', 19.99)),
    iii(19.99),
    iii(BITS),
  ];
  expect(selectedBy(filters)).toEqual([[0, 1], [1], [0, 2], [0, 2], [1], [0, 2]]);
});

it('columns give each language its own reading', () => {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-header-floats-')));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'a.log'), SEGMENT);
  const stage = new ColumnStage(folder, 16 * 1024);
  for (const [entry, offsets] of [
    [{ filter: laser('lt', 19.99) }, [0, 2]],
    [cel('headers.price == 19.99'), [0, 1]],
    [cel('string(headers.price) == "19.99"'), [0, 1]],
    [{ filter: laser('eq', 19.99) }, [1]],
  ] as const) {
    const request = requestOf([{ store: 'data', path: 'a.log', sealed: true }], {
      reply: 'offsets',
      filters: [{ id: 'f', ...entry }],
    });
    stage.with(request);
    stage.build(Infinity);
    stage.totals.skipped = 0;
    expect(replyOf(stage.with(request, { framed: true, wantsWholePages: true }))).toMatchObject({
      pages: [{ offsets }],
    });
    expect(stage.totals.skipped).toBeGreaterThan(0);
  }
});

it('a reply has the value of the bits and no width, and the guard accepts what some widths explain', async () => {
  const text = 'headers.price == 19.99 && headers.wide != 19.99';
  const request = requestOf([SEGMENT], { filters: [{ id: 'f', ...cel(text) }] });
  const [replied] = scanned([newRunner()], request, { encoding: 'json' }).pages;
  expect(JSON.stringify(replied)).toContain(`{"key":"price","key_kind":2,"value":{"kind":"float","value":${BITS}}}`);
  const page = parsePage(replied!, { partitionId: 0, generation: 'g' });
  expect(page.records.map(({ offset }) => offset)).toEqual([0, 1]);
  const guard = new FilterGuard(cachedRegexEngine, { filter: { dialect: 'cel', filter: text } });
  const judge = await guard.judgeOf(page.policy, () => Promise.reject(new Error('the guard has its own filter')));
  expect(judge.faultOf(page)).toBeUndefined();
  const headers = page.records[0]!.headers.with(0, {
    key: 'price',
    value: { kind: 'float', value: Math.fround(19.98) },
  });
  const records = [{ ...page.records[0]!, headers }];
  expect(judge.faultOf({ ...page, records })).toContain('does not select it');
});
