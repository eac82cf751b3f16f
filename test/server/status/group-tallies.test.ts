/** Which records that were left out make a view count as broken. */
import { expect, it } from 'vitest';
import type { NotedReader } from '../../../src/server/catalog/catalog.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { GroupTallies } from '../../../src/server/status/group-tallies.js';
import type { GroupStatus } from '../../../src/api/group-status.js';

const GROUP = { stream: 'kafka', topic: 'shop', group: 'eu-shops' };

it.each([
  ['older_row', undefined],
  ['old_row_unsure', true],
  ['type_mismatch', true],
])('counts and logs %s, and gives mostly_left_out as %s', (reason, expected) => {
  const messages: string[] = [];
  const tallies = new GroupTallies(PROCESS_CLOCK, (_, message) => messages.push(message));
  tallies.count({ group: GROUP } as NotedReader, { examined: 1502, leftOut: { [reason]: 1500 } });
  const status = tallies.withLocalFigures({ ...GROUP, identity: {}, partitions: [] } as unknown as GroupStatus);
  expect(status.left_out).toEqual({ [reason]: 1500 });
  expect(status.mostly_left_out).toBe(expected);
  expect(messages).toEqual([`${expected ? 'nearly all ' : ''}records of a group are left out`]);
});
