/** What `winnow kafka check` says about a group's status, and what it advises. */
import { expect, it } from 'vitest';
import { groupSubject, readerProblems } from '../../src/cli/admin/group-status.js';
import type { GroupStatus } from '../../src/wire/group-status.js';

function problemsOf(status: Partial<GroupStatus>): string[] {
  const whole = { stream: 's', topic: 't', group: 'g', partitions: [], ...status } as GroupStatus;
  return readerProblems(whole, groupSubject(whole));
}

function stuckAt(reason: string): string {
  const last_fault = { partition_id: 2, offset: 9, at_micros: 0, reason, schema_id: 7, detail: 'why' };
  return problemsOf({ partitions: [{ partition_id: 2, stuck: true, last_fault }] }).join();
}

it('gives the command that skips a broken record', () => {
  expect(stuckAt('malformed')).toMatch(/winnow group skip s t g --partition 2 --offset 9$/);
});

it.each(['unknown_schema', 'missing_schema'])('names the schema of %s, and advises no skip', (reason) => {
  expect(stuckAt(reason)).toContain(`(${reason}, schema 7: why) in t, partition 2, offset 9`);
  expect(stuckAt(reason)).not.toMatch(/skip/i);
});

it('finds a problem only if nearly all records are left out', () => {
  const counts = { examined: 100, left_out: { malformed: 1, foreign_codec: 98 } };
  expect(problemsOf(counts)).toEqual([]);
  expect(problemsOf({ ...counts, mostly_left_out: true })).toEqual([
    expect.stringMatching(/100 examined: 98 foreign_codec, 1 malformed.*agdx\.ct/),
  ]);
});
