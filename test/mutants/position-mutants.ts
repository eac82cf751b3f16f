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
      rule: '`undo` shows no value in place of its hash without `--widen`',
      file: 'src/views/http/check/shows-more.ts',
      from: 'gains.length === 0',
      to: "gains.every(({ kind }) => kind === 'values')",
    },
    {
      rule: 'the rewind after `undo` goes back to the first wrong change',
      file: 'src/api/view-undo.ts',
      from: 'one.number > restored.number',
      to: 'one.number > restored.number + 1',
    },
  ],
  'test/views/proxy/commits/simulation.long.test.ts': [
    {
      rule: "a Fetch waits for the group's commit",
      file: 'src/server/catalog/groups/start-steps.ts',
      from: 'after.filter((note) => isDue(note, nowMs)).map(noteKeyOf)',
      to: '[]',
    },
    {
      rule: 'a commit is renewed in a partition without matches',
      file: 'src/server/catalog/groups/start-rules.ts',
      from: 'note.needsRenewal && hasNoMatch',
      to: 'false && hasNoMatch',
    },
    {
      rule: "a note answers for a commit that Winnow couldn't make",
      file: 'src/server/catalog/groups/start-steps.ts',
      from: 'unsaved.length > 0 ? Math.min(...unsaved)',
      to: 'false ? Math.min(...unsaved)',
    },
    {
      rule: 'only one replica takes a commit on',
      file: 'src/server/catalog/groups/start-steps.ts',
      from: '!isOurs || earlier !== undefined',
      to: '!isOurs',
    },
    {
      rule: "Winnow's commit never replaces the program's",
      file: 'src/views/proxy/commits/group-commits.ts',
      from: 'isLowered ? own :',
      to: 'true ? own :',
    },
    {
      rule: 'the first commit is where the group starts, and no lower',
      file: 'src/server/catalog/groups/start-rules.ts',
      from: 'isInDoubt ? (note.log?.start ?? 0) : Infinity',
      to: '0',
    },
    {
      rule: 'a group that is new to a view goes on at its commit on the source topic',
      file: 'src/server/catalog/groups/start-steps.ts',
      from: 'source && offsetOn(source)',
      to: 'undefined',
    },
    {
      rule: "a reset after retention leads to the log's start",
      file: 'src/views/proxy/commits/overtaken.ts',
      from: "this.#stage === 'refused again' ? this.#offset : undefined",
      to: 'undefined',
    },
    {
      rule: 'a new group waits until the catalog has its note',
      file: 'src/views/proxy/commits/offset-fetch.ts',
      from: 'if (noted === undefined && !(',
      to: 'if (false && !(',
    },
  ],
  'test/views/proxy/commits/first-commit.long.test.ts': [
    {
      rule: 'among programs with one client id, the lowest start wins',
      file: 'src/server/catalog/groups/start-rules.ts',
      from: 'fetch.offset >= note.offset!',
      to: 'fetch.offset <= note.offset!',
    },
    {
      rule: "Winnow's commit never overrules a transaction's",
      file: 'src/views/proxy/commits/group-commits.ts',
      from: 'isStable: true',
      to: 'isStable: false',
    },
    {
      rule: "a first commit that the program has repeated isn't lowered",
      file: 'src/views/proxy/commits/group-commits.ts',
      from: '&& !hasCommitted',
      to: '',
    },
    {
      rule: "Winnow commits between two of the client's requests",
      file: 'src/views/proxy/commits/group-side.ts',
      from: 'this.options.whenIdle(() => work(this.send))',
      to: 'work(this.send)',
    },
  ],
  'test/views/proxy/commits/outages.long.test.ts': [
    {
      rule: "a partition waits while the catalog doesn't know of its first Fetch",
      file: 'src/views/proxy/commits/fetch-side.ts',
      from: '(isFirst && !isUnseen',
      to: '(false && !isUnseen',
    },
    {
      rule: "a group that may have read during catalog.grace goes on at the log's start",
      file: 'src/server/catalog/groups/start-steps.ts',
      from: 'asker.hasGrace ?',
      to: 'false ?',
    },
  ],
  'test/views/proxy/commits/interrupted-reset.long.test.ts': [
    {
      rule: 'a reset after retention goes on when the client has reconnected',
      file: 'src/views/proxy/commits/fetch-side.ts',
      from: 'if (found.overtaken) reading',
      to: 'if (false) reading',
    },
    {
      rule: "a group doesn't return to the position of its reset",
      file: 'src/server/catalog/groups/start-steps.ts',
      from: 'if (undone !== undefined) unsaved.push',
      to: 'if (false) unsaved.push',
    },
  ],
  'test/views/proxy/commits/returns.long.test.ts': [
    {
      rule: "a note stands in for a commit that has expired before the source topic's would",
      file: 'src/server/catalog/groups/start-rules.ts',
      from: 'commit === undefined && hasJustExpired',
      to: 'false && hasJustExpired',
    },
    {
      rule: "Winnow doesn't commit while a transaction may",
      file: 'src/server/catalog/groups/start-rules.ts',
      from: 'nowMs < (note.committingUntilMs ?? 0)',
      to: 'false',
    },
  ],
  'test/views/proxy/commits/due-commits.test.ts': [
    {
      rule: 'a replica polls again when its only group connection is replaced',
      file: 'src/views/proxy/commits/due-commits.ts',
      from: 'this.#connections.size > 0 && PROCESS_CLOCK',
      to: 'PROCESS_CLOCK',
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
};
