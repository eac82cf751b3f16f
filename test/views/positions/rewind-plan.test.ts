/** Where a rewind takes one partition, for histories that are hard to make with a broker. */
import { expect, it } from 'vitest';
import { planRewind, type RewindFacts } from '../../../src/views/positions/plans/rewind-plan.js';
import type { GroupSnapshot, HistoryEntry } from '../../../src/api/view-history.js';

type Step = Partial<HistoryEntry>;

const NOBODY = { at_micros: 0, end_offsets: [50], groups: [] };
const CUT = { ...NOBODY, incomplete: 'Too many groups.' };
const at = (revision: number, offset: number | null, more?: Partial<GroupSnapshot>): Step => ({
  revision,
  snapshot: { ...NOBODY, groups: [{ group: 'g', has_members: false, offsets: [offset], ...more }] },
});
const FLOOR = at(2, 30, { floor_partitions: [0] });
const LATE = { revision: 2, snapshot: NOBODY };

/** Rewinds to the first of `steps`. The view was created with revision 1, when the group was at 10. */
function plan(steps: Step[], facts: Partial<RewindFacts> = {}) {
  const history = [at(1, 10), ...steps].map((step, index): HistoryEntry => ({
    number: index + 1,
    kind: 'change',
    at_micros: 0,
    filter_id: 1,
    revision: 1,
    ...step,
  }));
  const planned = planRewind(history, 2, {
    group: 'g',
    partition: 0,
    commit: 90,
    logStart: 5,
    ...facts,
  });
  return {
    ...planned,
    ranges: planned.ranges.map(({ start, end, entry }) => `${start}-${end}:${entry.revision}`).join(' '),
  };
}

it.each<[string, Step, Partial<RewindFacts>, object]>([
  ['a commit', at(2, 30), {}, { offset: 30, ranges: '30-80:2 80-90:1', isEstimate: false }],
  ['members', at(2, 30, { has_members: true }), {}, { offset: 30, isEstimate: true }],
  ['a floor and an unknown start', FLOOR, {}, { offset: 5, lacksStart: true, isEstimate: true }],
  ['a floor at which it began', FLOOR, { began: 30 }, { offset: 30, lacksStart: false, isEstimate: false }],
  ['a floor, and a second start since', FLOOR, { began: 60 }, { offset: 30 }],
  ['a floor that retention has passed', FLOOR, { logStart: 34 }, { offset: 34, deleted: 4 }],
  ['offsets only elsewhere', at(2, null), {}, { offset: 5 }],
  ['a later start', LATE, {}, { offset: 5, lacksStart: true }],
  ['a later start at the end', LATE, { began: 60, placeOnBase: 70 }, { offset: 60, isEstimate: false }],
  [
    'an unseen start before its last',
    LATE,
    { began: 70, trail: { resets: [{ to: 0, atMicros: 9, isDeletion: true }] } },
    { offset: 5 },
  ],
  ['two later starts', LATE, { began: 70, trail: { began: 60 } }, { offset: 60 }],
  ['a later switch from the base', LATE, { began: 60, placeOnBase: 20 }, { offset: 20 }],
  ['a later copy from another group', LATE, { trail: { began: 20 } }, { offset: 20 }],
  ['a later copy below its floor', FLOOR, { trail: { began: 20 } }, { offset: 20 }],
  ['unknown offsets', { revision: 2 }, {}, { offset: 10, ranges: '10-80:2 80-90:1', isEstimate: true }],
  ['a cut snapshot', { revision: 2, snapshot: CUT }, { began: 60 }, { offset: 10 }],
  ['a lower commit now', at(2, 30), { commit: 20 }, { offset: 20, basis: 'kept', ranges: '' }],
  ['a commit below the log start', at(2, 30), { logStart: 95 }, { offset: 90, deleted: 60 }],
  ['no commit now', at(2, 30), { commit: undefined }, { basis: 'none' }],
])('a group with %s skips nothing', (_name, wrong, facts, expected) => {
  expect(plan([wrong, at(1, 80)], facts)).toMatchObject(expected);
});

it('goes further back if the group was reset under a wrong filter', () => {
  expect(plan([at(2, 30), at(3, 15), at(1, 90)])).toMatchObject({
    offset: 15,
    ranges: '15-30:3 30-90:3',
    isEstimate: true,
  });
});

it("takes what was read after the group's own rewind as delivered, and ignores those of others", () => {
  const rewind = (group: string): Step => ({
    ...at(1, 80, { group }),
    kind: 'rewind',
    rewind: { group, to_change: 2, offsets: [30] },
  });
  expect(plan([at(2, 30), at(1, 80), rewind('g')]).ranges).toBe('30-80:1 80-90:1');
  expect(plan([at(2, 30), at(1, 80), rewind('other')]).ranges).toBe('30-80:2 80-90:1');
});

it('repeats a replay that caught up under the wrong filter, but none from before or after it', () => {
  const wrong = { revision: 2, at_micros: 100, snapshot: { ...at(2, 30).snapshot!, at_micros: 90 } };
  const steps = [wrong, { ...at(1, 90), at_micros: 200 }];
  const resetAt = (atMicros: number) => plan(steps, { trail: { resets: [{ to: 15, atMicros }] } });
  expect([80, 95, 150, 210].map((atMicros) => resetAt(atMicros).offset)).toEqual([30, 15, 15, 30]);
  expect(resetAt(150)).toMatchObject({ ranges: '15-30:2 30-90:2', isEstimate: true });
});

it('goes back to where a group started again after its offsets were deleted, or else to the log start', () => {
  const steps = [at(2, 30), { ...at(1, 90), at_micros: 200 }];
  const trail = { resets: [{ to: 0, atMicros: 150, isDeletion: true }] };
  expect([undefined, 20, 60].map((began) => plan(steps, { trail, began }).offset)).toEqual([5, 20, 30]);
});

it('counts all that the log had at a change as passed by a running group, whose commit may rest before rejected records', () => {
  expect(plan([at(2, 20), at(1, 30, { has_members: true })])).toMatchObject({ offset: 20, ranges: '20-50:2 50-90:1' });
  expect(plan([at(2, 20), at(1, 30)])).toMatchObject({ offset: 20, ranges: '20-30:2 30-90:1' });
});
