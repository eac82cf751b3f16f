/** The client's `scanSparse` against a real service (docs/reference/client.md). */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { serviceWith, stopServices } from '../../support/http-service.js';

const SOURCE = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0 };
const DROP = { fault_policy: 'drop' } as const;
const REQUEST = {
  ...SOURCE,
  count: 2,
  segments: [{ records: [0, 1, 2, 3, 4].map((n) => ({ offset: n, payload_text: n === 2 ? '{"n":' : `{"n":${n}}` })) }],
  filters: [
    { id: 'one', ...cel`n == 3`, ...DROP },
    { id: 'none', ...cel`n == 9`, ...DROP },
    { id: 'paged', ...cel`n >= 0`, ...DROP },
    { id: 'passes', ...cel`n == 4`, fault_policy: 'pass' as const },
    { id: 'stops', ...cel`n == 1` },
    { id: 'bad', dialect: 'cel', filter_text: 'n ==' },
  ],
};
const OFFSETS = { one: [3], paged: [0, 1, 3, 4], passes: [2, 4], stops: [1] };

let winnow: Winnow;
beforeAll(async () => {
  winnow = new Winnow({ address: (await serviceWith({ WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '1 MiB' })).address });
});
afterAll(stopServices);

function mapValues<T>(map: Iterable<readonly [string, T]>, change: (value: T) => unknown): object {
  return Object.fromEntries([...map].map(([id, value]) => [id, change(value)]));
}

it('tells what became of every filter and record', async () => {
  const { matches, stopped, refused, leftOut, nextScanOffset } = await winnow.scanSparse(REQUEST);
  expect(mapValues(matches, ({ offsets }) => offsets)).toEqual(OFFSETS);
  expect([...matches.get('passes')!.unevaluated]).toEqual([[2, 'malformed']]);
  expect(REQUEST.filters.map(({ id }) => nextScanOffset(id))).toEqual([5, 5, 5, 5, 2, undefined]);
  expect(mapValues(stopped, ({ stop, fault }) => [stop, fault?.offset])).toEqual({ stops: ['fault', 2] });
  expect(mapValues(refused, ({ code }) => code)).toEqual({ bad: 'invalid_request' });
  expect(leftOut).toMatchObject([{ offset: 2, reason: 'malformed', filter_count: 3 }]);
  expect(leftOut[0]!.ids!.toSorted()).toEqual(['none', 'one', 'paged']);
});

it('has the same matches with the replies records and count', async () => {
  const { matches } = await winnow.scanSparse({ ...REQUEST, reply: 'records' });
  expect(mapValues(matches, ({ records }) => records.map(({ offset }) => offset))).toEqual(OFFSETS);
  const counted = await winnow.scanSparse({ ...REQUEST, reply: 'count' });
  expect(mapValues(counted.matches, ({ count }) => count)).toEqual({ one: 1, paged: 4, passes: 2, stops: 1 });
});

it('gives a result if there is no record, and if every filter is refused', async () => {
  const empty = await winnow.scanSparse({ ...REQUEST, segments: [{ records: [] }] });
  expect([empty.matches.size, empty.stopped.size, empty.nextScanOffset('one')]).toEqual([0, 0, undefined]);
  const { refused } = await winnow.scanSparse({ ...REQUEST, filters: REQUEST.filters.slice(-1) });
  expect([...refused.keys()]).toEqual(['bad']);
});

it('names a record that is dropped for its size, as the pages of scan() do', async () => {
  const records = [{ offset: 7, payload_text: JSON.stringify({ n: 3, text: 'x'.repeat(2 ** 20) }) }];
  const request = { ...SOURCE, segments: [{ records }], filters: REQUEST.filters.slice(0, 1) };
  const tooLarge: number[] = [];
  for await (const page of winnow.scan(request)) tooLarge.push(...(page.tooLargeOffsets ?? []));
  expect(tooLarge).toEqual([7]);
  const { leftOut } = await winnow.scanSparse(request);
  expect(leftOut).toEqual([{ offset: 7, reason: 'too_large', filter_count: 1, ids: ['one'] }]);
});
