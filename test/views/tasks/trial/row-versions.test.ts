/** Wildcards in `keep` that deliver one version of a change event's row whole. `known-fields` tests plain paths. */
import { expect, it } from 'vitest';
import { pathsOf } from '../../../../src/engine/scan/plan/field-lists.js';
import {
  type FoundEvents,
  rowVersionFindings,
  withSameColumns,
} from '../../../../src/views/tasks/trial/row-versions.js';

function eventsAt(...event: string[]): FoundEvents {
  return { events: new Set([JSON.stringify([...event, 'before'])]), knowsPayload: true };
}

it.each([
  ['*.id,before,op', '*.id,op', eventsAt()],
  ['*.id,after', '*.id', eventsAt()],
  ['after.*.city,before.home', 'after.*.city', eventsAt()],
  ['after.id,before.id,before.*.*', 'after.id,before.id', eventsAt()],
  ['*.after.id,*.before', '*.after.id', eventsAt('payload')],
  ['tables.*.after.id,tables.*.before', 'tables.*.after.id', eventsAt('tables', 'users')],
])('%s is a mistake, and its correction %s is none', (keep, corrected, found) => {
  const paths = pathsOf({ keep: keep.split(',') });
  expect(rowVersionFindings(found, paths)).toMatchObject([{ level: 'mistake', reason: 'still_visible' }]);
  const same = withSameColumns(found, paths);
  expect([...new Set(same.map(({ text }) => text))].join()).toBe(corrected);
  expect(rowVersionFindings(found, same)).toEqual([]);
});

it.each([
  { keep: ['*.id'] },
  { keep: ['after.*.*', 'before.*.*'] },
  { keep: ['after.id', 'before.id', 'before.*.street'] },
  { keep: ['after.*'], hash: ['before.email', 'after.email'] },
  { keep: ['*'], hide: ['**.email'] },
])('%j is no mistake', (lists) => {
  expect(rowVersionFindings(eventsAt(), pathsOf(lists))).toEqual([]);
});
