/**
 * A fourth filter language, as docs/internals/architecture.md shows it: with one line in the list it runs everywhere.
 */
import { expect, test, vi } from 'vitest';
import { DIALECTS, dialectTable } from '../../../src/engine/filter/dialect/dialects.js';
import { testFilter, validateFilter } from '../../../src/engine/scan/compile/filter-tasks.js';
import { planTest, planValidate } from '../../../src/engine/scan/plan/plan-filter.js';
import { problemFrom } from '../../support/refused.js';
import { newRunner, scanned } from '../../support/scan/scan-harness.js';
import { filterText, requestOf, segmentOf } from '../../support/scan/scan-requests.js';
import { has } from './dialect/has/dialect.js';

// The one line outside its folder.
vi.mock('../../../src/engine/filter/dialect/dialect-list.js', async (actual) => ({
  ...(await actual<object>()),
  has: (await import('./dialect/has/dialect.js')).has,
}));

const runner = newRunner();

test('it stands in the table behind those before it', () => {
  expect([...DIALECTS.keys()].at(-1)).toBe('has');
  expect(dialectTable([has]).get('has')).toBe(has);
});

test('it scans, beside filters of another language, and goes on from its continuation', () => {
  const segment = segmentOf(['{"a":{"b":null}}', '{"a":1}', '{"a":{"b":2},"n":1}', 'broken']);
  const filters = [
    { id: 'fourth', dialect: 'has', filter: '{"has":"a.b"}', codec: 'json' },
    { id: 'first', filter: filterText({ fault_policy: 'drop' }) },
  ];
  const { pages, begin } = scanned([runner], requestOf([segment], { filters, reply: 'offsets' }), { framed: true });
  expect(Object.fromEntries(pages.map(({ id, offsets }) => [id, offsets]))).toEqual({ fourth: [0, 2], first: [2] });
  expect(begin[0]!.policy).toMatchObject({ dialect: 'has' });

  const one = { filters: filters.slice(0, 1), reply: 'offsets', count: 1 };
  const [first] = scanned([runner], requestOf([segment], one)).pages;
  const [second] = scanned([runner], requestOf([segment], { ...one, start: { continue: first!.continuation } })).pages;
  expect([first!.offsets, second!.offsets]).toEqual([[0], [2]]);
});

test('it is validated, tested and explained, and refuses with a place', () => {
  const { compiler } = runner;
  const entry = { dialect: 'has', filter_text: '{"has": "a.b"}' };
  expect(validateFilter(compiler, planValidate(entry))).toMatchObject({ canonical: '{"has":"a.b"}', paths: ['a.b'] });
  const tested = testFilter(compiler, planTest({ ...entry, record: '{"payload_text":"{\\"a\\":{}}"}' }));
  expect(tested.explanation).toMatchObject({ verdict: 'rejected', root: { truth: 'no_match' } });
  const faulty = { ...entry, filter_text: '{"has": "a."}' };
  expect(problemFrom(() => validateFilter(compiler, planValidate(faulty)))).toMatchObject({
    code: 'invalid_request',
    field: '/filter_text',
    filter_field: '/has',
    position: 11,
  });
});
