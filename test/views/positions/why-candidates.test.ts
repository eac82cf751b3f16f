/** Which revisions can have evaluated the record at offset 50, for the group `g`. */
import { expect, it } from 'vitest';
import { candidatesOf, type GroupResumeState } from '../../../src/views/positions/candidates.js';
import type { GroupSnapshot, HistoryEntry } from '../../../src/api/view-history.js';

const MINUTE = 60_000_000;

function entry(number: number, more: Partial<HistoryEntry> = {}): HistoryEntry {
  const at_micros = number * MINUTE;
  const fresh = more.snapshot && { snapshot: { ...more.snapshot, at_micros } };
  return { number, kind: 'change', at_micros, filter_id: 1, revision: number, ...more, ...fresh };
}

function at(commit: number, more: Partial<GroupSnapshot> = {}, end = 100): Partial<HistoryEntry> {
  const groups = [{ group: 'g', has_members: false, offsets: [commit], ...more }];
  return { snapshot: { at_micros: 0, end_offsets: [end], groups } };
}

function revisionsOf(history: HistoryEntry[], timeMicros = 0, resets: GroupResumeState['resets'] = []) {
  const found = candidatesOf(history, { group: 'g', commit: 100, resets }, { partition: 0, offset: 50, timeMicros });
  return [found.all, found.latest].map((some) => [...new Set(some.map((one) => one?.revision ?? '?'))].join(' '));
}

const CREATED = entry(1, { kind: 'create' });
const RUNNING = { has_members: true };
const NOBODY = { at_micros: 0, end_offsets: [100], groups: [] };

it.each<[string, HistoryEntry[], string]>([
  ['it had committed the record', [CREATED, entry(2, at(51, RUNNING))], '1'],
  ['it had stopped before the record', [CREATED, entry(2, at(50))], '2'],
  ['it was running before the record', [CREATED, entry(2, at(50, RUNNING))], '1 2'],
  ['it had only a floor', [CREATED, entry(2, at(90, { floor_partitions: [0] }))], '2'],
  ['it came later', [CREATED, entry(2, { snapshot: NOBODY })], '2'],
  ['the snapshot is cut', [CREATED, entry(2, { snapshot: { ...NOBODY, incomplete: 'Cut.' } })], '1 2'],
  ['the offsets are unknown', [CREATED, entry(2)], '1 2'],
  ['changes are missing', [CREATED, entry(2, { after_gap: true })], '1 ? 2'],
  ['the history begins after its commit', [entry(7, at(60))], '?'],
  ['the history begins before its commit', [entry(7, at(40))], '7'],
  ['it read an earlier view of that name', [{ ...CREATED, ...at(60) }], '?'],
  ['it went back between two changes', [CREATED, entry(2, at(90)), entry(3, at(70))], '1 2'],
])('finds the revisions if %s', (_, history, revisions) => {
  expect(revisionsOf(history)[0]).toBe(revisions);
});

it("a record beyond a snapshot's end can still have come before the change", () => {
  const history = [CREATED, entry(2, at(50, RUNNING, 50))];
  expect(revisionsOf(history, 2 * MINUTE)[0]).toBe('1 2');
  expect(revisionsOf(history, 3 * MINUTE)[0]).toBe('2');
});

it('a rewind is exact, but a reset may have gone further back than it was seen', () => {
  const changed = [CREATED, entry(2, at(90))];
  const rewind = (to: number): HistoryEntry =>
    entry(3, { kind: 'rewind', revision: 2, ...at(100), rewind: { group: 'g', to_change: 1, offsets: [to] } });
  const seen = [{ to: 70, atMicros: 3 * MINUTE + 1 }];
  expect(revisionsOf([...changed, rewind(40)], 0, seen)).toEqual(['1 2', '2']);
  expect(revisionsOf([...changed, rewind(60)], 0, seen)).toEqual(['1', '1']);
  expect(revisionsOf(changed, 0, seen)).toEqual(['1 2', '1 2']);
});

it('a group may have started between an old snapshot and its change', () => {
  const late = (one: HistoryEntry): HistoryEntry => ({ ...one, at_micros: one.at_micros + MINUTE / 2 });
  expect(revisionsOf([CREATED, late(entry(2, at(50)))])).toEqual(['1 2', '1 2']);
  expect(revisionsOf([CREATED, late(entry(2, { snapshot: NOBODY }))])).toEqual(['1 2', '1 2']);
  expect(revisionsOf([late(entry(1, { kind: 'create', snapshot: NOBODY }))])).toEqual(['1', '1']);
});

it("without offsets, a producer's fast clock doesn't rule the old filter out", () => {
  expect(revisionsOf([CREATED, entry(2)], 7 * MINUTE)[0]).toBe('1 2');
  expect(revisionsOf([CREATED, entry(2)], 63 * MINUTE)[0]).toBe('2');
});
