/** The table of gaps, without a proxy. */
import { expect, it } from 'vitest';
import { type FilteredPartition, Gaps } from '../../../src/views/status/gaps.js';

const PLACE = { entry: {}, topic: 'orders', id: 'ab', partition: 0 } as FilteredPartition;

function open() {
  const log = { id: PLACE.id, leaderEpoch: 0, start: 0, end: 1000, stableEnd: 1000, epochEnd: 1000 };
  const leaders = { fetchTopicId: async () => log.id, fetchLeadersLog: async () => log };
  const gaps = new Gaps({ clock: { nowMs: () => 5 }, leaders, onFault: () => expect.unreachable() });
  const note = (from: number, next: number, abortedIn = Infinity): void =>
    gaps.note(PLACE, { from, next, epoch: 0, epochFrom: next - 1, abortedIn }, log.start);
  const known = (): string[] => gaps.of(PLACE, true).map(({ from, next }) => `${from}-${next}`);
  return { gaps, log, note, known };
}

it('joins gaps that touch, but never across an offset that neither has', () => {
  const { note, known } = open();
  for (const from of [0, 20, 10, 31]) note(from, from + 10);
  expect(known()).toEqual(['0-30', '31-41']);
});

it('keeps the two longest gaps, the one in front and the newest, until retention has passed them', () => {
  const { log, note, known } = open();
  note(10, 100);
  note(101, 200);
  for (let from = 201; from < 300; from += 2) note(from, from + 1);
  note(0, 1);
  expect(known()).toEqual(['10-100', '101-200', '299-300', '0-1']);
  log.start = 200;
  note(300, 301);
  expect(known()).toEqual(['101-200', '299-301']);
});

it('drops a gap with aborted records at any election, because its abort marker may lie beyond it', async () => {
  const { gaps, log, note, known } = open();
  note(0, 10, 0);
  expect(await gaps.confirm(PLACE, false, 0)).toBeUndefined();
  expect(await gaps.confirm(PLACE, true, 0)).toMatchObject({ gap: { next: 10 } });
  log.leaderEpoch = 1;
  expect([await gaps.confirm(PLACE, true, 0), known()]).toEqual([undefined, []]);
});

it("gives a topic's id only to fetches that were sent after it was learnt", async () => {
  const { gaps } = open();
  await gaps.currentId('orders');
  expect([gaps.idBefore('orders', 4), gaps.idBefore('orders', 6)]).toEqual([undefined, PLACE.id]);
});
