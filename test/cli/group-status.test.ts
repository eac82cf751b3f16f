/** The lines about a group's or a view's status. */
import { expect, it } from 'vitest';
import { statusMembers } from '../../src/cli/admin/group-status.js';

it.each([
  ['view', ['big'], '"winnow view preview big"'],
  ['group', ['kafka', 'orders', 'billing'], '"winnow group preview kafka orders billing"'],
] as const)('advises the preview of the %s itself after a type mismatch', (kind, names, command) => {
  const status = { partitions: [], examined: 5, left_out: { type_mismatch: 2 } };
  const lines = statusMembers(status, { kind, names, title: '', topic: 'orders' }).map(([, text]) => text);
  expect(lines.join('\n')).toContain(`${command} shows which one differs.`);
});
