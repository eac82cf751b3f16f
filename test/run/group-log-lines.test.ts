/** The log calls a view a view, and advises its commands. */
import { expect, it, vi } from 'vitest';
import { viewKey } from '../../src/core/view-key.js';
import { logFaultEvent } from '../../src/run/groups/group-monitor.js';
import { GroupTallies } from '../../src/run/groups/group-tallies.js';

const VIEW = viewKey('kafka', 'eu');
const NAMES = { stream: 'kafka', view: 'eu' };

it('names a view that is stuck and goes on', () => {
  const write = vi.fn();
  const fault = { partition_id: 1, offset: 7, reason: 'malformed', at_micros: 0 };
  for (const isStuck of [true, false]) logFaultEvent({ info: write, warn: write }, { group: VIEW, fault, isStuck });
  const fields = { ...NAMES, partition_id: 1, offset: 7, reason: 'malformed' };
  expect(write.mock.calls).toEqual([
    [{ ...fields, advice: expect.stringMatching(/winnow view change.*winnow view skip/) }, 'view is stuck'],
    [fields, 'view goes on'],
  ]);
});

it('names a view whose records are left out', () => {
  const warn = vi.fn();
  const counts = { examined: 10, leftOut: { foreign_codec: 1 } };
  new GroupTallies({ nowMs: () => 0 }, warn).count({ group: VIEW, generation: '', policy: undefined }, counts);
  const fields = { ...NAMES, examined: 10, left_out: counts.leftOut };
  expect(warn.mock.calls).toEqual([
    [{ ...fields, advice: expect.stringContaining('winnow view change') }, 'records of a view are left out'],
  ]);
});
