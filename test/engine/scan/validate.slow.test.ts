/** The option `validate` in a scan, and its counts (docs/contract/scan-protocol.md §1 "Validation"). */
import { expect, test } from 'vitest';
import { ScanReport } from '../../../src/cli/search/scan/pages.js';
import { engineKernel } from '../../support/kernel.js';
import { preview } from '../../support/scan/explain-harness.js';
import { newRunner, scanned, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';
import { filterText, requestOf, segmentOf } from '../../support/scan/scan-requests.js';

const runner = newRunner();
const [YES, NO, BROKEN, BROKEN_YES] = ['{"mode":"safe"}', '{"mode":"calm"}', '{"mode":"calm"', '{"mode":"safe"'];
const CEL = { dialect: 'cel', filter_text: 'mode == "safe"' };
const expr = { pred: { field: 'mode', op: 'eq', value: { kind: 'string', value: 'safe' } } };
const FAST = { ...CEL, validate: 'candidates' };

function run(payloads: readonly string[], entry: object, more: object = {}) {
  const request = requestOf([segmentOf(payloads)], { filters: [{ id: 'f', ...entry }], reply: 'offsets', ...more });
  return { ...scanned([runner], request).pages[0]!, request_id: '' };
}

test.each([
  ['cel', CEL],
  ['laser', { filter: filterText({ expr }) }],
  ['net', { dialect: 'net', filter_text: '{"path":"mode","value":"safe"}', fault_policy: 'stop' }],
  ['iii', { dialect: 'iii', filter_text: '{"input.mode":{"$eq":"safe"}}', document: 'input' }],
])("in %s, candidates passes a broken record that can't match, and stops at one that may", (_, entry) => {
  const payloads = [YES, BROKEN, YES, BROKEN_YES, YES];
  const [plain, fast, all] = [{}, { validate: 'candidates' }, { validate: 'all' }].map((option) =>
    run(payloads, { ...entry, ...option }),
  );
  expect(plain).toMatchObject({ offsets: [0], fault: { offset: 1 } });
  expect(fast).toMatchObject({ offsets: [0, 2], fault: { offset: 3 }, policy: plain!.policy });
  expect(all).toEqual(plain);
});

test.each(['fault_policy', 'foreign_policy', 'mismatch_policy'])('%s pass implies all', (policy) => {
  for (const entry of [{ ...CEL, [policy]: 'pass' }, { filter: filterText({ expr, [policy]: 'pass' }) }])
    expect(run([NO, BROKEN, YES], { ...entry, validate: 'candidates' })).toEqual(run([NO, BROKEN, YES], entry));
});

test('a continuation goes on with the other value', () => {
  const { continuation } = run([YES, BROKEN, YES], CEL);
  expect(run([YES, BROKEN, YES], FAST, { start: { continue: continuation } }).offsets).toEqual([2]);
});

test('each filter of a pass keeps its own value', () => {
  const filters = [
    { id: 'fast', ...FAST },
    { id: 'all', ...CEL },
  ];
  const { pages } = scanned([runner], requestOf([segmentOf([YES, BROKEN, YES])], { filters, reply: 'offsets' }));
  expect(Object.fromEntries(pages.map(({ id, offsets }) => [id, offsets]))).toEqual({ fast: [0, 2], all: [0] });
});

test('a preview validates every record', () => {
  const segments = [{ format: 'iggy', bytes: segmentOf([YES, BROKEN, YES]) }];
  expect(preview({ ...FAST, segments })).toMatchObject({ matched: 1, stop: 'fault' });
});

test('pages, totals and metrics agree on the rejected records that were not validated', () => {
  const payloads = Array.from({ length: 3000 }, (_, n) => (n % 100 === 0 ? YES : BROKEN));
  const filters = [
    { id: 'early', ...FAST },
    { id: 'late', ...FAST, start: { offset: 1500 } },
  ];
  const request = requestOf([segmentOf(payloads)], { filters, count: 7, pages: 0, reply: 'offsets' });
  const result = scanned([runner], request, { framed: true, bounds: { ...WIDE_BOUNDS, recordsMax: 700 } });
  const sum = (all: readonly { unvalidated?: number }[]) => all.reduce((n, one) => n + (one.unvalidated ?? 0), 0);
  // Every rejected record is broken, so it shows in exactly one of the two counts.
  for (const { rejected, left_out, unvalidated = 0 } of result.pages)
    expect(unvalidated + (left_out?.['malformed'] ?? 0)).toBe(rejected);
  const totals = result.filters.map((filter) => filter.totals);
  expect(totals.map(({ matched }) => matched)).toEqual([30, 15]);
  expect([sum(totals), sum(result.counters)]).toEqual([sum(result.pages), sum(result.pages)]);
  expect(sum(totals) > 3000).toBe(engineKernel() !== undefined);
});

test("a command's summary has the count, and says how to learn what is broken", () => {
  const report = Object.assign(new ScanReport(), { examined: 1500, rejected: 1500, unvalidated: 1450 });
  report.leftOut['malformed'] = 50;
  expect(report.summaryLines().join('\n')).toMatch(/50 malformed[^]*--validate all.*\n1,450 .* not validated$/);
});
