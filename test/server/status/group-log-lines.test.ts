/** The log calls a view a view, and advises its commands. */
import { expect, it, vi } from 'vitest';
import { viewKey } from '../../../src/core/view-key.js';
import { FaultLog } from '../../../src/server/status/fault-log.js';
import { GroupTallies } from '../../../src/server/status/group-tallies.js';

const VIEW = viewKey('kafka', 'eu');
const NAMES = { stream: 'kafka', view: 'eu' };

it('names a view that is stuck and goes on', () => {
  const write = vi.fn();
  const fault = { partition_id: 1, offset: 7, reason: 'malformed', at_micros: 0 };
  const log = new FaultLog({ log: { info: write, warn: write }, clock: { nowMs: () => 0 }, baseOf: () => 'orders' });
  for (const isStuck of [true, false]) log.write({ group: VIEW, fault, isStuck });
  const fields = { ...NAMES, partition_id: 1, offset: 7, reason: 'malformed' };
  expect(write.mock.calls).toEqual([
    [{ ...fields, advice: expect.stringMatching(/winnow view change.*winnow view skip/) }, 'view is stuck'],
    [fields, 'view goes on'],
  ]);
});

it('writes five lines for a thousand views at one record, and one each for another base and a latecomer', () => {
  const warn = vi.fn();
  let nowMs = 0;
  const log = new FaultLog({
    log: { info: warn, warn },
    clock: { nowMs: () => nowMs },
    baseOf: ({ topic }) => topic[0],
  });
  const fault = { partition_id: 1, offset: 7, reason: 'too_large', at_micros: 0 };
  const stop = (view: string): void => log.write({ group: viewKey('kafka', view), fault, isStuck: true });
  for (let view = 0; view < 1000; view++) stop(`a${view}`);
  stop('b');
  nowMs += 60_000;
  stop('a');
  expect(warn.mock.calls.map(([{ views = 1 }]) => views)).toEqual([1, 2, 10, 100, 1000, 1, 1]);
  expect(warn.mock.calls[1]![0].advice).toContain('--all-views');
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
