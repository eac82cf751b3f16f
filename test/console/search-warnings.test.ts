/** The console's status line says what a search has found out about its keys. */
import { expect, test } from 'vitest';
import { Winnow } from '../../src/client/client.js';
import { buildSearchQuery } from '../../src/console/search/question.js';
import { SearchReader } from '../../src/console/search/reading.js';
import { statusOfReading } from '../../src/console/search/status.js';

test('a warning of the search makes the status a warning', async () => {
  const warnings = [{ pointer: '', reason: 'records_deleted', hint: 'Matches may be gone.' }];
  const totals = { examined: 2, matched: 0, broken: 0, deleted: 0, left_out: {} };
  const end = { frame: 'end', stop: 'end_of_range', is_complete: true, totals, partitions: [], warnings };
  const winnow = new Winnow({
    address: 'http://winnow.test',
    fetch: async () => new Response(`${JSON.stringify(end)}\n`),
  });
  const question = buildSearchQuery(
    { kind: 'store', name: 'shop', stream: 'shop', topic: 'orders' },
    { latest: '1' },
    0,
  );
  const reading = new SearchReader(winnow, question, { onChange: () => undefined });
  await reading.read();
  expect(statusOfReading(reading)).toEqual({
    text: expect.stringContaining(warnings[0]!.hint),
    tone: 'warn',
    nothing: 'no match',
  });
});

test('a deleted key is sent as a key, and its topic is not called empty', async () => {
  const warnings = [{ pointer: '', reason: 'key_deleted', hint: 'The key was deleted.' }];
  const totals = { examined: 0, matched: 0, broken: 0, deleted: 0, left_out: {} };
  const end = { frame: 'end', stop: 'end_of_range', is_complete: true, totals, partitions: [], warnings };
  const requests: object[] = [];
  const winnow = new Winnow({
    address: 'http://winnow.test',
    fetch: async (_url, { body }) => {
      requests.push(JSON.parse(body));
      return new Response(`${JSON.stringify(end)}\n`);
    },
  });
  const scope = { kind: 'store', name: 'shop', stream: 'shop', topic: 'orders' };
  const reading = new SearchReader(winnow, buildSearchQuery(scope, { key: 'c1', latest: '1' }, 0), {
    onChange: () => {},
  });
  await reading.read();
  expect(requests).toMatchObject([{ key: 'c1', latest: true }]);
  expect(statusOfReading(reading).text).toBe('No match. The key was deleted.');
});
