/**
 * How the note of one group in one partition changes (`start-note.ts`, docs/contract/kafka-progress.md).
 *
 * 1. An OffsetFetch that finds no commit makes a note without an offset.
 * 2. The client's first Fetch gives the note its offset. The commit is now *due*, and the partition waits.
 * 3. The replica that has the asking connection takes the commit on, makes it, and says so. The partition goes on.
 * 4. If the partition has no match for a long time, a Fetch makes the commit due again, which renews it.
 *
 * Invariants:
 * - Only a Fetch makes a commit due, and the Fetch waits for it. So the program has no new record to commit meanwhile.
 * - If a commit can't be made, the note answers the group's next OffsetFetch.
 * - A Fetch names no group, so it counts for all of its client's notes. The lowest offset wins: records may repeat.
 */
import {
  COMMIT_DUE_MS,
  COMMIT_RETRY_MS,
  DEFAULT_RETENTION_MS,
  EXPIRY_MARGIN_CHECKS,
  MISSING_START_MS,
  NOTE_OPEN_MS,
  RENEW_MS_MAX,
  RENEWALS_PER_RETENTION,
  SECOND_CHECK_MS,
  SHARED_START_MS,
  START_MS,
} from '../../../core/limits/start-limits.js';
import { isRecovering } from './overtaken-notes.js';
import type { NotedFetch, StartNote } from './start-note.js';

export interface Times {
  readonly nowMs: number;
  /** The broker's `offsets.retention.minutes`. Undefined if the broker doesn't tell Winnow. */
  readonly retentionMs: number | undefined;
}

/**
 * What came of a due commit. `saved`: Winnow has committed `offset`. `found`: the group has committed by itself, and
 * `offset` is undefined if that commit is in an open transaction. `refused`: trying again won't help.
 * `needless`: a non-member can't renew the commit, because the group has members.
 */
export type CommitOutcome =
  | { readonly is: 'saved'; readonly offset: number }
  | { readonly is: 'found'; readonly offset: number | undefined }
  | { readonly is: 'refused' | 'retry' }
  | { readonly is: 'needless' };

export function renewMsOf(retentionMs: number | undefined): number {
  return Math.min((retentionMs ?? DEFAULT_RETENTION_MS) / RENEWALS_PER_RETENTION, RENEW_MS_MAX);
}

export function awaitsStart({ basis, offset }: StartNote): boolean {
  return basis === 'fetch' && offset === undefined;
}

/** Known from the first Fetch on, because a tool may see the first commit before the note does. */
export function beginningOf({ basis, offset, began }: StartNote): number | undefined {
  return basis === 'fetch' ? offset : began;
}

/** True if the client may have been reading during `catalog.grace`, without a commit and without the note. */
export function mayHaveReadUnseen(note: StartNote, nowMs: number): boolean {
  return awaitsStart(note) && nowMs >= (note.unseenFromMs ?? Infinity);
}

export function isDue({ due }: StartNote, nowMs: number): boolean {
  return due !== undefined && nowMs < due.untilMs;
}

/** With `assign()`, a client may close the connection on which it named its group. Winnow's principal renews then. */
export function isRenewedByWinnow({ connection, basis, isMember }: StartNote): boolean {
  return connection === undefined && basis === 'commit' && !isMember;
}

/** Until then, a Fetch of the client can change the note. */
export function openUntilMs(note: StartNote): number {
  if (note.offset === undefined && note.connection === undefined && note.startsUntilMs !== undefined)
    return note.startsUntilMs;
  if (note.savedAtMs === undefined) return Math.max(note.askedAtMs, note.unsavedAtMs ?? 0) + NOTE_OPEN_MS;
  const isRenewed = note.needsRenewal && (note.connection !== undefined || !note.isMember);
  if (isRenewed) return Number.MAX_SAFE_INTEGER;
  const returnsUntilMs = note.askedAtMs + (note.connection === undefined ? START_MS : NOTE_OPEN_MS);
  return Math.max(note.startsUntilMs ?? 0, returnsUntilMs, note.overtaken?.untilMs ?? 0);
}

/** Returns the offset that stands in for a commit which Winnow couldn't make or renew. `commit` is the group's own. */
export function unsavedOffsetOf(note: StartNote, commit: number | undefined, times: Times): number | undefined {
  const { nowMs, retentionMs } = times;
  const { offset, savedAtMs, unsavedAtMs = -Infinity } = note;
  const [keptMs, marginMs] = [retentionMs ?? DEFAULT_RETENTION_MS, EXPIRY_MARGIN_CHECKS * renewMsOf(retentionMs)];
  // On the source topic, the group would have committed until it stopped, and that commit would expire later.
  const hasJustExpired = note.needsRenewal && Math.abs(nowMs - (savedAtMs ?? Infinity) - keptMs) < marginMs;
  if (commit === undefined && hasJustExpired) return offset;
  if (nowMs >= unsavedAtMs + keptMs + marginMs) return undefined;
  if (commit !== undefined) return commit === note.began && savedAtMs === undefined ? offset : undefined;
  // A commit that is gone before it can have expired was deleted on purpose.
  if (savedAtMs !== undefined) return nowMs < savedAtMs + (retentionMs ?? 0) ? undefined : offset;
  if (note.basis !== 'fetch' || !(note.isShared || note.hasRivals)) return offset;
  // The Fetch may have been another program's, while this group's own program was gone.
  if (!isDue(note, nowMs) || note.connection === undefined) return note.log?.start ?? 0;
  return nowMs < note.due!.fromMs ? undefined : offset;
}

/** `unstarted` counts the client's notes in this partition that await their first Fetch. */
export function afterFetch(before: StartNote, fetch: NotedFetch, unstarted: number, times: Times): StartNote {
  const { nowMs } = times;
  const note = withStart(withoutLapsedDue(before, nowMs), fetch, unstarted, nowMs);
  if (note.due !== undefined || !needsCommit(note, fetch, times)) return note;
  const unsavedAtMs = note.savedAtMs === undefined ? nowMs : note.unsavedAtMs;
  if (note.connection === undefined && !isRenewedByWinnow(note)) return { ...note, unsavedAtMs };
  if (nowMs < (note.committingUntilMs ?? 0)) return { ...note, unsavedAtMs: nowMs };
  const rivalsByMs = note.missingStarts ? nowMs + MISSING_START_MS : note.askedAtMs + SHARED_START_MS;
  const fromMs = Math.max(nowMs, note.hasRivals && note.basis === 'fetch' ? rivalsByMs : 0);
  return { ...note, unsavedAtMs, due: { fromMs, untilMs: fromMs + COMMIT_DUE_MS } };
}

/** If no replica has even tried the commit, the replica with the note's connection is gone. */
function withoutLapsedDue(note: StartNote, nowMs: number): StartNote {
  if (note.due === undefined || isDue(note, nowMs)) return note;
  return { ...note, due: undefined, connection: note.due.isTried ? note.connection : undefined };
}

function withStart(note: StartNote, fetch: NotedFetch, unstarted: number, nowMs: number): StartNote {
  if (note.basis === 'running') return { ...note, basis: 'answer', offset: note.log?.start ?? 0 };
  if (!fetch.isFirst) return note;
  if (awaitsStart(note)) {
    const others = Object.entries(note.lookups ?? {}).filter(([connection]) => connection !== fetch.connection);
    // A non-member may only have asked, and the Fetch may be another program's. A consumer resets and fetches at once.
    const isPrompt = fetch.isListed && nowMs < note.askedAtMs + SECOND_CHECK_MS;
    const isInDoubt = (!note.isMember && note.isShared && !isPrompt) || mayHaveReadUnseen(note, nowMs);
    return {
      ...note,
      offset: Math.min(
        isInDoubt ? (note.log?.start ?? 0) : Infinity,
        fetch.offset,
        ...others.map(([, offset]) => offset),
      ),
      missingStarts: note.isMember ? 0 : unstarted - 1,
      lookups: undefined,
      startsUntilMs: nowMs + START_MS,
      hasRivals: note.hasRivals === true || unstarted > 1,
      isShared: note.isShared || note.connection === undefined,
    };
  }
  if (note.missingStarts && note.savedAtMs === undefined) {
    // Once the last of them has come, the commit needn't wait any longer.
    const due = note.missingStarts > 1 || note.due?.isTried ? note.due : undefined;
    note = { ...note, missingStarts: note.missingStarts - 1, due };
  }
  // A group that has started alone isn't lowered by a Fetch that a newer group explains.
  const mayBeOwn = nowMs < (note.startsUntilMs ?? 0) && (note.hasRivals || unstarted === 0);
  if (!mayBeOwn || fetch.offset >= note.offset!) return note;
  return { ...note, basis: 'fetch', offset: fetch.offset, savedAtMs: undefined };
}

function needsCommit(note: StartNote, { isFirst }: NotedFetch, { nowMs, retentionMs }: Times): boolean {
  if (note.offset === undefined) return false;
  if (note.savedAtMs === undefined) return true;
  // A consumer that has merely reconnected may be about to commit a match. One that has just started isn't.
  const hasNoMatch = !isFirst || nowMs < note.askedAtMs + START_MS;
  return note.needsRenewal && hasNoMatch && nowMs >= note.savedAtMs + renewMsOf(retentionMs) / 2;
}

/** If fewer programs have fetched than have asked, a non-member may be the one that has only asked. */
export function dueOffsetOf({ basis, offset, missingStarts, log }: StartNote): number {
  return basis === 'fetch' && missingStarts ? Math.min(offset!, log?.start ?? 0) : offset!;
}

export function afterCommit(
  note: StartNote,
  outcome: Exclude<CommitOutcome, { is: 'needless' }>,
  nowMs: number,
): StartNote {
  const overtaken = isRecovering(note, nowMs) ? note.overtaken : undefined;
  const done = { savedAtMs: nowMs, unsavedAtMs: undefined, due: undefined, overtaken };
  const saved = { ...note, ...done, basis: 'commit' } as const;
  const again = { fromMs: nowMs, untilMs: nowMs + COMMIT_DUE_MS, isTried: true } as const;
  switch (outcome.is) {
    case 'saved':
      if (note.basis !== 'fetch') return { ...saved, offset: outcome.offset };
      // Another first Fetch may have lowered the note while the commit was on its way.
      if (note.offset! < outcome.offset) return { ...note, began: outcome.offset, due: again };
      return { ...saved, began: outcome.offset };
    case 'found': {
      // Java may commit its position before Winnow does. The group has begun there all the same.
      const began = outcome.offset === note.offset ? beginningOf(note) : note.began;
      const offset = outcome.offset ?? note.offset;
      const isBelowLog = offset === note.offset && note.isBelowLog;
      return { ...saved, offset, began, isBelowLog, startsUntilMs: undefined };
    }
    case 'refused':
      return { ...note, unsavedAtMs: nowMs, due: undefined };
    case 'retry': {
      const { fromMs } = note.due!;
      const due = { ...again, fromMs, untilMs: fromMs + COMMIT_DUE_MS, retryAtMs: nowMs + COMMIT_RETRY_MS };
      return { ...note, unsavedAtMs: nowMs, due };
    }
  }
}

/** `hasLeft`: the client itself has closed the connection. */
export function afterClose(note: StartNote, hasLeft: boolean, nowMs: number): StartNote {
  // The program has most likely ended. Unless it fetches soon, a Fetch with its client id is another program's.
  if (hasLeft && note.isShared && note.offset === undefined)
    return { ...note, connection: undefined, startsUntilMs: nowMs + START_MS };
  const closed = { ...note, connection: undefined, startsUntilMs: hasLeft ? undefined : note.startsUntilMs };
  if (hasLeft && isRecovering(note, nowMs)) closed.overtaken = { ...note.overtaken!, untilMs: nowMs + START_MS };
  const isWaitedFor = note.due?.attempt !== undefined || isRenewedByWinnow(closed);
  return isWaitedFor ? closed : { ...closed, due: undefined };
}
