/**
 * The planted mistakes in a group's positions, in floors and in `undo`. They are grouped by the test file that has to catch
 * them. Most of those files start a service, so only `npm run mutants` and the nightly suite try these mistakes.
 */
import type { Mutant } from './mutant.js';

export const POSITION_MUTANTS: Readonly<Record<string, readonly Mutant[]>> = {
  'test/views/life/situations.long.test.ts': [
    {
      rule: "a copy to the log's end skips no record of an open transaction",
      file: 'src/views/positions/copy.ts',
      from: 'isCommitted: true',
      to: 'isCommitted: false',
    },
    {
      rule: 'a new floor skips no record of an open transaction',
      file: 'src/views/proxy/floors/assignment.ts',
      from: 'isCommitted: true',
      to: 'isCommitted: false',
    },
    {
      rule: 'a group that is new to a view goes on at its commit on the base',
      file: 'src/views/proxy/floors/assignment.ts',
      from: 'baseCommit && Math.min(baseCommit, end)',
      to: 'undefined',
    },
    {
      rule: 'a floor never replaces a commit that arrives during the assignment',
      file: 'src/views/proxy/floors/member-commits.ts',
      from: 'unchanged.has(index)',
      to: 'true',
    },
    {
      rule: '`undo` shows no value in place of its hash without `--widen`',
      file: 'src/api/view-undo.ts',
      from: "kind !== 'records'",
      to: "kind === 'fields'",
    },
    {
      rule: 'the rewind after `undo` goes back to the first wrong change',
      file: 'src/api/view-undo.ts',
      from: 'one.number > restored.number',
      to: 'one.number > restored.number + 1',
    },
  ],
  'test/views/positions/offset-plan.test.ts': [
    {
      rule: "a copy never puts a group below the log's start",
      file: 'src/views/positions/plans/copy-plan.ts',
      from: 'place.offset < start',
      to: 'false',
    },
    {
      rule: "the log's end never replaces the destination's commit",
      file: 'src/views/positions/plans/copy-plan.ts',
      from: 'if (destination.commit !== undefined)',
      to: 'if (false)',
    },
  ],
  'test/views/positions/one-answer.long.test.ts': [
    {
      rule: 'a floor counts only if the catalog knows that the group began there',
      file: 'src/views/positions/read.ts',
      from: 'nextOffsetOf(one, beganIn(partition))',
      to: 'nextOffsetOf(one, Infinity)',
    },
  ],
  'test/cli/view-undo.long.test.ts': [
    {
      rule: '`undo` takes only the same lists if the check has failed',
      file: 'src/api/view-undo.ts',
      from: "isInconclusive ? ['unknown'] : []",
      to: '[]',
    },
  ],
};
