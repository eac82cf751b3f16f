/** Everything that runs a filter gives it the record's own key, offset and time. */
import { describe, expect, it } from 'vitest';
import { parsePage } from '../../../../src/client/page.js';
import { FilterGuard } from '../../../../src/guard/filter-guard.js';
import { testFilter } from '../../../../src/engine/scan/compile/filter-tasks.js';
import { planTest } from '../../../../src/engine/scan/plan/plan-filter.js';
import { winnow } from '../../../support/command.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { cachedRegexEngine } from '../../../support/filter/regex-engine.js';
import { newRunner, scanned } from '../../../support/scan/scan-harness.js';
import { requestOf } from '../../../support/scan/scan-requests.js';
import { diff, preview } from '../../../support/scan/explain-harness.js';

const runner = newRunner();
const records = ['a', 'b', null, '', 'b', 'c'].map((key, at) => ({
  key,
  value: '{"id":"b"}',
  timestamp: 1_700_000_000_000 + at,
  headers: [['kafka.key', 'a'] as const, ['unit', 'x'] as const],
}));
const segments = [{ format: 'kafka', bytes: kafkaBatch({ records }) }];

describe.each([
  ['record.key == "a"', [0]],
  ['record.key == id', [1, 4]],
  ['record.size == 10 && record.key == "c"', [5]],
  ['record.key == null', [2]],
  ['record.key == ""', [3]],
  ['headers["kafka.key"] == "b" && record.offset > 3', [4]],
  ['record.time > timestamp("2023-11-14T22:13:20.003Z")', [4, 5]],
])('%s', (text, offsets) => {
  const entry = { dialect: 'cel', filter_text: text };

  it('selects its records in a scan, and the guard agrees', async () => {
    const { pages } = scanned([runner], requestOf(segments, { filters: [{ id: 'f', ...entry }] }), {
      encoding: 'json',
    });
    const page = parsePage(pages[0]!, { partitionId: 0, generation: 'g' });
    expect(page.records.map(({ offset }) => offset)).toEqual(offsets);
    const guard = new FilterGuard(cachedRegexEngine, { filter: { dialect: 'cel', filter: text } });
    const judge = await guard.judgeOf(page.policy, () => expect.unreachable());
    expect(judge.faultOf(page)).toBeUndefined();
  });

  it('selects them in a preview and a diff', () => {
    const runs = { runners: [runner] };
    expect(preview({ ...entry, segments }, runs).matched).toBe(offsets.length);
    expect(diff({ a: entry, b: entry, segments }, runs).both.examples).toEqual(offsets);
  });
});

describe('a test of one record', () => {
  const text = 'record.key == "a" && record.offset == 7 && record.time == timestamp(2)';
  const verdictOn = (record: object) =>
    testFilter(runner.compiler, planTest({ dialect: 'cel', filter_text: text, record: JSON.stringify(record) }))
      .explanation.verdict;

  it('takes them as members', () => {
    expect(verdictOn({ key: 'YQ==', offset: 7, timestamp: 2_000_000 })).toBe('selected');
    expect(verdictOn({ key: 'YQ==', offset: 7 })).toBe('rejected');
    expect(() => verdictOn({ offset: -1 })).toThrow('`offset` is out of range');
  });

  it('takes them as options', async () => {
    const ended = await winnow(['test', '--where', text, '--key', 'a', '--offset', '7', '--timestamp', '2000000']);
    expect(ended).toMatchObject({ code: 0, error: '' });
  });
});
