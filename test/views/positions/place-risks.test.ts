/** Where a Kafka group could miss matches, and what its floors mean for its lag (docs/operating/monitoring.md). */
import { describe, expect, it } from 'vitest';
import { Refusal } from '../../../src/core/error-codes.js';
import { committedFigures, collectResumeFacts, unreadRange } from '../../../src/views/status/kafka-lag.js';
import { risksOf } from '../../../src/views/positions/risks.js';

const LOG = { start: 5, end: 20 };
const NAMES = { group: 'my group', topic: 'eu' };
const RANGES = [LOG, LOG, { start: 0, end: 0 }];

interface Group {
  readonly commits?: Readonly<Record<number, number>>;
  readonly floors?: Readonly<Record<number, number>>;
  readonly onBase?: Readonly<Record<number, number>>;
  /** That of each partition. By default the group was seen to start at the end. */
  readonly note?: object;
  readonly assigned?: readonly number[];
}

const AT_END = { state: 'at end', evidence: 'end' };
const UNSEEN = { state: 'new', evidence: 'none' };
const BY_TIME = { state: 'below', evidence: 'by time' };
const SWITCHED = { ...AT_END, unread: { from: 7, to: 12, isReached: false } };

const byId = (offsets: Group['commits'] = {}) => new Map(Object.entries(offsets).map(([id, at]) => [Number(id), at]));
const placesOf = ({ commits, floors, onBase, note = AT_END }: Group) => ({
  commits: byId(commits),
  floors: byId(floors),
  baseCommits: byId(onBase),
  notes: new Map(RANGES.map((_, id) => [id, note])),
});
const risks = (group: Group, keepsPlace = true) =>
  risksOf(collectResumeFacts(RANGES, placesOf(group), new Set(group.assigned)), keepsPlace, NAMES);

describe('a group may miss matches', () => {
  it.each<[string, Group, object | undefined]>([
    ['that runs without any commit', { assigned: [0, 1, 2] }, { no_commit: [0, 1, 2] }],
    ['that runs with one commit', { commits: { 0: 20 }, assigned: [0, 1, 2] }, { no_commit: [1, 2] }],
    ['that stopped with one commit', { commits: { 0: 20 } }, { no_commit_unassigned: [1] }],
    ['whose floor is from a longer log', { floors: { 0: 21, 1: 20, 2: 0 }, assigned: [0, 1, 2] }, { no_commit: [0] }],
    ['but not with floors', { commits: { 0: 5 }, floors: { 1: 2, 2: 0 }, assigned: [0, 1, 2] }, undefined],
    [
      'whose start was never seen',
      { floors: { 0: 9, 1: 9, 2: 0 }, note: UNSEEN, assigned: [0, 2] },
      { start_unproven: [0], start_unproven_unassigned: [1] },
    ],
    [
      'that starts by time, until retention reaches its floor',
      { floors: { 0: 9, 1: 2 }, note: BY_TIME, assigned: [0, 1] },
      { start_unproven: [0] },
    ],
    [
      'whose client may not get past retention',
      { commits: { 0: 4, 1: 5 }, note: { recovery: 'unknown' } },
      { commit_below_start: [0] },
    ],
    [
      'that has passed its commit on the base, until it is moved back',
      { commits: { 0: 15, 1: 7 }, onBase: { 0: 7, 1: 7 }, note: SWITCHED },
      { skipped_at_switch: [0] },
    ],
    [
      'but not if it reads the base too, or has left it for good',
      { commits: { 0: 15, 1: 15 }, onBase: { 0: 12 }, note: SWITCHED },
      undefined,
    ],
    ['but not if it has never run', {}, undefined],
  ])('%s', (_, group, expected) => {
    const found = risks(group).may_miss?.map(({ reason, partitions }) => [reason, partitions]);
    expect(found && Object.fromEntries(found)).toEqual(expected);
  });

  it("in a partition whose leader doesn't answer", () => {
    const ranges = [new Refusal({ code: 'unavailable', detail: 'No answer.' })];
    expect(risksOf(collectResumeFacts(ranges, placesOf({}), new Set([0])), true, NAMES).may_miss).toHaveLength(1);
  });

  it('and is promised floors only if the listener writes them', () => {
    const [on, off] = [true, false].map((keepsPlace) => risks({ assigned: [1] }, keepsPlace).may_miss![0]!.detail);
    expect(on).toMatch(/partition 1 .*earliest loses nothing.*that one restart can still skip.*kafka-progress\.md/);
    expect(off).toMatch(/partition 1 .*earliest loses nothing.*is off.*keep_place.*monitoring\.md#a-group-that-may/);
    expect(off).not.toMatch(/floor/);
  });
});

it('a commit below the log start is a warning only if the listener keeps no place', () => {
  const group = { commits: { 0: 4, 1: 5, 2: 0 } };
  const where = { partitions: [0], detail: expect.stringContaining('passed its commit on partition 0') };
  expect(risks(group, true)).toEqual({ overtaken: where });
  expect(risks(group, false)).toEqual({ may_miss: [{ reason: 'commit_below_start', ...where }] });
});

describe('a floor', () => {
  const figuresAt = (floor: number) => committedFigures(LOG, placesOf({ floors: { 0: floor } }), 0);

  it('gives a lag, but no stored offset', () => {
    expect([figuresAt(12), figuresAt(2)]).toEqual([
      { floor: 12, end_offset: 20, lag: 8 },
      { floor: 2, end_offset: 20, lag: 15 },
    ]);
  });

  it('gives no lag if it is beyond the end', () => {
    expect(figuresAt(21)).toEqual({ end_offset: 20, problem: expect.objectContaining({ code: 'no_commit' }) });
  });

  it("doesn't hide from the match lag what an `earliest` group has yet to read", () => {
    expect(unreadRange(figuresAt(12), LOG)).toEqual(LOG);
  });

  it('is where the match lag begins for a group that was seen to start at the end', () => {
    expect(unreadRange(figuresAt(12), LOG, 'latest')).toEqual({ start: 12, end: 20 });
  });
});
