/**
 * Keeps in a note that a returning group has got OFFSET_OUT_OF_RANGE for its commit, until it is back in the log.
 * `views/proxy/commits/overtaken.ts` leads it there. On the way, its reset policy takes it to the log's end for a moment.
 * With the note, it doesn't stay there if it loses its connection, or commits that position and crashes.
 */
import { NOTE_OPEN_MS, START_MS } from '../../../core/limits/start-limits.js';
import type { NotedFetch, StartNote } from './start-note.js';

export function isRecovering({ overtaken }: StartNote, nowMs: number): boolean {
  return overtaken !== undefined && nowMs < overtaken.untilMs;
}

/** True if the commit may be the position to which the client's reset policy has taken it. */
export function isCommitOfReset({ overtaken }: StartNote, commit: number): boolean {
  return overtaken?.answers !== undefined && commit >= overtaken.answers[0] && commit <= overtaken.answers[1];
}

/** If the commit may be that of a reset, returns where the group must go on instead. */
export function undoneResetOf(notes: readonly StartNote[], commit: number, logStart: number): StartNote['overtaken'] {
  const { overtaken } = notes.find((note) => commit > logStart && isCommitOfReset(note, commit)) ?? {};
  return overtaken && { ...overtaken, offset: Math.max(overtaken.offset, logStart), untilMs: 0 };
}

/** `answer` is what the client was told for the log's end, or for a time. */
export function withAnswer(note: StartNote, answer: number, nowMs: number): StartNote {
  if (!isRecovering(note, nowMs) || answer <= note.overtaken!.offset) return note;
  const [lowest, highest] = note.overtaken!.answers ?? [answer, answer];
  return { ...note, overtaken: { ...note.overtaken!, answers: [Math.min(lowest, answer), Math.max(highest, answer)] } };
}

/** `isAlone` is true if the client has no other note in the partition. */
export function withRecovery(note: StartNote, fetch: NotedFetch, isAlone: boolean, nowMs: number): StartNote {
  const { offset, recovery } = fetch;
  if (recovery === 'begins' && isOwnError(note, offset, isAlone, nowMs)) {
    // During `catalog.grace`, the client may get any answer without the note.
    const answers = note.hasGrace ? ([offset + 1, Number.MAX_SAFE_INTEGER] as const) : note.overtaken?.answers;
    return { ...note, overtaken: { offset, answers, untilMs: nowMs + NOTE_OPEN_MS } };
  }
  if (recovery !== 'ends') return note;
  if (!isRecovering(note, nowMs)) return note.isBelowLog === false ? note : { ...note, isBelowLog: false };
  const [lowest, highest] = note.overtaken!.answers ?? [offset, offset];
  if (highest <= offset) return { ...note, isBelowLog: false, overtaken: undefined };
  // Java may have committed its position in between, so the commit is due for a check.
  const overtaken = { ...note.overtaken!, answers: [Math.max(lowest, offset + 1), highest] as const, untilMs: 0 };
  return { ...note, isBelowLog: false, overtaken, savedAtMs: undefined, committingUntilMs: undefined };
}

/** Another group with the client id may have returned at the same offset, and be reading far beyond it. */
function isOwnError(note: StartNote, offset: number, isAlone: boolean, nowMs: number): boolean {
  const hasJustAsked = nowMs < note.askedAtMs + START_MS;
  if (!isAlone || note.isShared) return note.offset === offset && note.isBelowLog !== false && hasJustAsked;
  // Retention can pass a client again, just after it has gone on at the log's start.
  return note.offset === offset || (hasJustAsked && note.offset! < offset);
}
