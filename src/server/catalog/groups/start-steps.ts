/** What each kind of request does to the notes of Kafka groups (`start-note.ts`). Each function returns one step. */
import {
  CLOSED_NOTES_MAX,
  COMMIT_TAKEN_MS,
  GRACE_START_MS,
  LOOKUPS_PER_NOTE,
  RECHECKED_MS,
  START_MS,
  TOLD_COMMIT_MS,
} from '../../../core/limits/start-limits.js';
import { type Commit, commitOf, nextOffsetOf } from '../../../connectors/kafka/floor.js';
import { noteStartForFloors, resumeOffsetOf } from './floor-notes.js';
import type { NoteStep } from './group-starts.js';
import type { NoteTable } from './note-table.js';
import { isRecovering, undoneResetOf, withRecovery, withAnswer } from './overtaken-notes.js';
import { type Asker, type NotedClient, type NotedFetch, noteKeyOf, type StartNote } from './start-note.js';
import {
  afterClose,
  afterCommit,
  afterFetch,
  awaitsStart,
  type CommitOutcome,
  dueOffsetOf,
  isDue,
  isRenewedByWinnow,
  mayHaveReadUnseen,
  renewMsOf,
  type Times,
  unsavedOffsetOf,
} from './start-rules.js';

export interface AskedPartition extends Pick<StartNote, 'topic' | 'partition' | 'log'> {
  /** What Kafka stores for the group. */
  readonly stored: Commit;
  /** For a view: what Kafka stores for the group on the source topic. */
  readonly source?: { readonly topic: string; readonly stored: Commit } | undefined;
  /** True if the partition may be another member's, whose commits don't pass the asking connection. */
  readonly mayBeOthers?: boolean;
  /** True if the member hasn't asked yet. It would take a stranger's start for its commit, so it gets time to ask. */
  readonly isEarly?: boolean;
}

export interface OffsetFetch extends Pick<Times, 'retentionMs'> {
  readonly asker: Asker;
  readonly partitions: readonly AskedPartition[];
  /** True if it is Winnow's own request, for a member that is already reading. */
  readonly isRunning: boolean;
  /** True if the client has joined the group, or has sent a heartbeat, on this very connection. */
  readonly hasJoined?: boolean;
}

type Partition = Pick<StartNote, 'topic' | 'partition'>;

/** One partition of a ListOffsets request. `logStart` is the answer, if the connection has asked for nothing else. */
export interface Lookup extends Partition {
  readonly logStart: number | undefined;
  /** The answer, if the request is for the log's end or for a time. */
  readonly end?: number | undefined;
}

/** `overtaken` is set while the client is on its way back into the log, on whichever connection that began. */
export interface LookedUp extends Pick<StartNote, 'overtaken'> {
  readonly awaitsStart: boolean;
  /** What a replica of 0.9.0 has promised the client in place of the log's end. */
  readonly resumeOffset: number | undefined;
  /** The lowest offset that a recent OffsetFetch may have given the client. Infinity if there is none. */
  readonly toldOffset: number;
}

export interface Checked extends Pick<StartNote, 'overtaken'> {
  /** The keys of the notes that the Fetch must wait for. */
  readonly due: readonly string[];
  /** True if a new member still lacks its commit. It may be about to reconnect, so the next check must come soon. */
  readonly isUnsaved: boolean;
}

export interface DueCommits {
  /** The keys of all notes for which a Fetch must wait. */
  readonly due: ReadonlySet<string>;
  readonly taken: readonly StartNote[];
}

/** Returns each partition's offset for the reply, or undefined for "no commit". */
export function noteOffsetFetch(fetch: OffsetFetch): NoteStep<(number | undefined)[]> {
  const topics = fetch.partitions.flatMap(({ topic, source }) => (source ? [topic, source.topic] : topic));
  return {
    wanted: [...new Set(topics)].map((topic) => ({ groupDigest: fetch.asker.groupDigest, topic })),
    run: (table) => fetch.partitions.map((asked) => answer(table, fetch, asked)),
  };
}

function answer(table: NoteTable, fetch: OffsetFetch, asked: AskedPartition): number | undefined {
  const { isRunning, retentionMs } = fetch;
  const { topic, partition, log } = asked;
  const notes = table.ofGroup(fetch.asker.groupDigest, topic, partition);
  const own = notes.find(({ client }) => client === fetch.asker.client);
  // A monitor may have a member's client id, and leaves again. So the note keeps the member's own connection.
  const { connection, isMember, needsRenewal } =
    own?.isMember && own.connection && !fetch.hasJoined ? own : fetch.asker;
  const asker = { ...fetch.asker, connection, isMember, needsRenewal };
  const commit = commitOf(asked.stored);
  // Whoever may describe a group can make a note, so another principal's note counts only if it is a member's.
  const trusted = notes.filter(
    (note) => note === own || note.isMember || (note.principal !== undefined && note.principal === asker.principal),
  );
  const unsaved = trusted.flatMap((note) => unsavedOffsetOf(note, commit, { nowMs: table.nowMs, retentionMs }) ?? []);
  // A monitor asks again on the same connection, and never reads.
  const readers = trusted.filter((note) => note.isMember || (note === own && note.connection !== connection));
  const unseen = readers.find((note) => commit === undefined && mayHaveReadUnseen(note, table.nowMs));
  if (unseen !== undefined) unsaved.push(unseen.log?.start ?? 0);
  // A running member isn't told the answer, so its next Fetch must still be sent back.
  const undone = isRunning ? undefined : undoneResetOf(trusted, commit ?? -1, log?.start ?? 0);
  if (undone !== undefined) unsaved.push(undone.offset);
  // A reset goes on, also with another member, until the group has committed something else.
  const isOver = ({ overtaken }: StartNote): boolean =>
    !isRunning && !undone && (overtaken!.untilMs === 0 || (commit ?? -1) > overtaken!.offset);
  const resets = trusted.filter((note) => note.overtaken !== undefined);
  forgetResets(table, resets.filter(isOver));
  const overtaken = undone ?? resets.find((note) => !isOver(note) && (note === own || isMember))?.overtaken;
  const offset = unsaved.length > 0 ? Math.min(...unsaved) : (commit ?? inheritedOffsetOf(table, asker, asked));
  const began = notes.find((note) => note.began !== undefined)?.began;
  const due = own !== undefined && isDue(own, table.nowMs) ? own.due : undefined;
  // A running member is already reading, so it counts as inside the log even if the log's start is unknown.
  const isBelowLog = log === undefined && !isRunning ? undefined : (offset ?? Infinity) < (log?.start ?? 0);
  const fresh = { ...asker, topic, partition, askedAtMs: table.nowMs, due, offset, overtaken, log, isBelowLog };
  if (commit !== undefined && offset === commit) {
    if (asker.isMember) removeFormerNotes(table, fresh);
    const isRecent = isRunning || (own?.offset === commit && table.nowMs < own.askedAtMs + START_MS / 2);
    const isKnown = own?.basis === 'commit' && own.connection === asker.connection && isRecent;
    // A commit is at least as young as the one that it has replaced.
    const youngAsMs = own?.savedAtMs ?? 0;
    // Only a commit that has stood still for a while is safe to renew from another member's connection.
    const savedAtMs = asked.mayBeOthers && own?.offset !== commit ? table.nowMs : youngAsMs;
    if (!isKnown) table.put({ ...fresh, basis: 'commit', savedAtMs, began, committingUntilMs: own?.committingUntilMs });
  } else if (own !== undefined && own.savedAtMs === undefined && (isRunning || (due && goesOn(own, offset)))) {
    table.put({ ...own, ...asker, isShared: own.isShared, due, overtaken });
  } else if (offset !== undefined) {
    const unsavedAtMs = unsaved.length > 0 ? table.nowMs : undefined;
    table.put({ ...fresh, basis: 'answer', unsavedAtMs, began: commit === undefined ? undefined : began });
  } else {
    const basis = isRunning ? 'running' : 'fetch';
    const earlier = own !== undefined && awaitsStart(own) ? own.unseenFromMs : undefined;
    const unseenFromMs = asker.hasGrace ? (earlier ?? table.nowMs + GRACE_START_MS) : undefined;
    const hasRivals = asked.isEarly === true;
    table.put({ ...fresh, basis, hasRivals, lookups: own?.lookups, due: undefined, unseenFromMs });
  }
  return offset;
}

function forgetResets(table: NoteTable, notes: readonly StartNote[]): void {
  for (const note of notes) if (note.overtaken !== undefined) table.put({ ...note, overtaken: undefined });
}

function recoveryOf(notes: readonly StartNote[], nowMs: number): StartNote['overtaken'] {
  return notes.find((note) => isRecovering(note, nowMs))?.overtaken;
}

/**
 * Call it once the partition has a commit. A member may ask about partitions that other members read, so only the
 * notes of clients that have gone, or whose commits failed, are known to be outdated.
 */
function removeFormerNotes(
  table: NoteTable,
  own: Pick<StartNote, 'groupDigest' | 'topic' | 'partition' | 'client'>,
): void {
  for (const note of table.ofGroup(own.groupDigest, own.topic, own.partition)) {
    const isOutdated =
      note.connection === undefined
        ? !isRenewedByWinnow(note)
        : note.unsavedAtMs !== undefined && !isDue(note, table.nowMs);
    if (note.client !== own.client && isOutdated) table.remove(note);
  }
}

/** True if the client asks again while its first commit is on its way, as after an early rebalance. */
function goesOn({ basis, offset }: StartNote, answered: number | undefined): boolean {
  return basis === 'fetch' && (answered ?? offset) === offset;
}

/** Returns the group's floor, or else its offset on the view's source topic. */
function inheritedOffsetOf(table: NoteTable, { groupDigest }: Asker, asked: AskedPartition): number | undefined {
  const { partition, source, log } = asked;
  const offsetOn = ({ topic, stored }: Pick<AskedPartition, 'topic' | 'stored'>): number | undefined =>
    nextOffsetOf(stored, table.beginningOf(groupDigest, topic, partition));
  const floor = table.hasUnusedFloor(groupDigest, asked.topic, partition) ? undefined : offsetOn(asked);
  const offset = floor === undefined ? source && offsetOn(source) : Math.max(floor, log?.start ?? 0);
  return offset === undefined ? undefined : Math.min(offset, log?.end ?? Infinity);
}

export function noteLookups(client: NotedClient, connection: string, lookups: readonly Lookup[]): NoteStep<LookedUp[]> {
  const lookUp = (table: NoteTable, { topic, partition, logStart, end = -1 }: Lookup): LookedUp => {
    const notes = table.ofClient(client, topic, partition);
    const after = notes.map((note) =>
      awaitsStart(note) ? withLookup(note, connection, logStart) : withAnswer(note, end, table.nowMs),
    );
    for (const [at, note] of after.entries()) if (note !== notes[at]) table.put(note);
    const resumeOffset = resumeOffsetOf(table, client, topic, partition);
    const recent = notes.filter(({ askedAtMs }) => table.nowMs < askedAtMs + TOLD_COMMIT_MS);
    const toldOffset = Math.min(...recent.map(({ offset = Infinity, log }) => Math.max(offset, log?.start ?? 0)));
    return {
      awaitsStart: notes.some(awaitsStart),
      resumeOffset,
      toldOffset,
      overtaken: recoveryOf(after, table.nowMs),
    };
  };
  return { wanted: wantedOf(client, lookups), run: (table) => lookups.map((lookup) => lookUp(table, lookup)) };
}

function withLookup(note: StartNote, connection: string, logStart: number | undefined): StartNote {
  if (note.lookups?.[connection] === logStart) return note;
  const { [connection]: _own, ...others } = note.lookups ?? {};
  if (Object.keys(others).length >= LOOKUPS_PER_NOTE) return note;
  return { ...note, lookups: logStart === undefined ? others : { ...others, [connection]: logStart } };
}

export function noteFetches(
  client: NotedClient,
  fetches: readonly NotedFetch[],
  retentionMs: number | undefined,
): NoteStep<Checked[]> {
  const check = (table: NoteTable, fetch: NotedFetch): Checked => {
    const { nowMs } = table;
    if (fetch.isFirst) noteStartForFloors(table, client, fetch);
    const all = table.ofClient(client, fetch.topic, fetch.partition);
    const closed = all.filter(isRenewedByWinnow).sort((a, b) => b.askedAtMs - a.askedAtMs);
    for (const note of closed.slice(CLOSED_NOTES_MAX)) table.remove(note);
    const notes = closed.length > CLOSED_NOTES_MAX ? table.ofClient(client, fetch.topic, fetch.partition) : all;
    const [unstarted, times] = [notes.filter(awaitsStart).length, { nowMs, retentionMs }];
    const after = notes.map((note) =>
      afterFetch(withRecovery(note, fetch, notes.length === 1, nowMs), fetch, unstarted, times),
    );
    for (const [at, note] of after.entries()) if (note !== notes[at]) table.put(note);
    return {
      due: after.filter((note) => isDue(note, nowMs)).map(noteKeyOf),
      isUnsaved: after.some(
        (note) => note.isMember && note.savedAtMs === undefined && nowMs < note.askedAtMs + RECHECKED_MS,
      ),
      overtaken: recoveryOf(after, nowMs),
    };
  };
  return {
    wanted: wantedOf(client, fetches),
    // The connection matters only to a note that awaits its start, and a first Fetch changes every such note.
    run: (table) =>
      fetches.map((fetch) => table.reuse([client, { ...fetch, connection: '' }], () => check(table, fetch))),
  };
}

/** For partitions that have had a match since the last check. The program's commit is then no older than that check. */
export function noteMatches(client: NotedClient, read: readonly Partition[], renewMs: number): NoteStep<void> {
  return {
    wanted: wantedOf(client, read),
    run(table) {
      const savedAtMs = table.nowMs - renewMs;
      for (const note of read.flatMap(({ topic, partition }) => table.ofClient(client, topic, partition))) {
        if (note.needsRenewal && (note.savedAtMs ?? Infinity) < savedAtMs) table.put({ ...note, savedAtMs });
        // Winnow's check after a reset has failed, but by now the program has replaced any commit of that reset.
        else if (note.overtaken?.untilMs === 0) table.put({ ...note, overtaken: undefined });
      }
    },
  };
}

/**
 * For a commit on a connection that Winnow doesn't borrow, such as a transaction's. Keeps Winnow from committing for
 * half the time between two checks. Returns the keys of the notes whose commits are already on their way.
 */
export function noteCommitting(
  { groupDigest, client }: Pick<Asker, 'groupDigest' | 'client'>,
  committed: readonly Partition[],
  retentionMs: number | undefined,
): NoteStep<string[]> {
  return {
    wanted: committed.map(({ topic }) => ({ groupDigest, topic })),
    run: (table) =>
      committed
        .flatMap(({ topic, partition }) => table.ofGroup(groupDigest, topic, partition))
        .flatMap((note) => {
          // Only the resetting client commits its reset's position. Any other commit, such as an operator's, is meant.
          const mayBeOfReset = note.client === client && (note.overtaken?.untilMs ?? 0) > 0;
          if (note.offset === undefined || mayBeOfReset) return [];
          const due = note.due?.attempt === undefined ? undefined : note.due;
          const committingUntilMs = table.nowMs + renewMsOf(retentionMs) / 2;
          table.put({ ...note, due, committingUntilMs, overtaken: undefined });
          return due === undefined ? [] : noteKeyOf(note);
        }),
  };
}

/** Takes on the due commits that this replica can make, and marks them with the id `attempt`. */
export function takeDueCommits(hasConnection: (id: string) => boolean, attempt: string): NoteStep<DueCommits> {
  return {
    wanted: ['due'],
    run(table) {
      const { nowMs } = table;
      const due = table.all().filter((note) => isDue(note, nowMs));
      const taken = due.flatMap((note) => {
        const { attempt: earlier, fromMs, retryAtMs = fromMs } = note.due!;
        const isOurs = note.connection === undefined ? isRenewedByWinnow(note) : hasConnection(note.connection);
        if (!isOurs || earlier !== undefined || nowMs < retryAtMs) return [];
        return {
          ...note,
          offset: dueOffsetOf(note),
          due: { fromMs, untilMs: nowMs + COMMIT_TAKEN_MS, attempt, isTried: true as const },
        };
      });
      for (const note of taken) table.put(note);
      return { due: new Set(due.map(noteKeyOf)), taken };
    },
  };
}

/** `membership` is what the connection has learnt of its group since the OffsetFetch. */
export function noteOutcomes(
  taken: readonly StartNote[],
  outcomes: readonly CommitOutcome[],
  membership: Partial<Pick<Asker, 'isMember' | 'needsRenewal'>>,
): NoteStep<void> {
  return {
    wanted: taken.map(({ groupDigest, topic }) => ({ groupDigest, topic })),
    run(table) {
      for (const [at, { groupDigest, topic, partition, client, due }] of taken.entries()) {
        const note = table.ofGroup(groupDigest, topic, partition).find((one) => one.client === client);
        if (note === undefined || note.due?.attempt !== due!.attempt) continue;
        const outcome = outcomes[at]!;
        if (outcome.is === 'saved') removeFormerNotes(table, note);
        const after =
          outcome.is === 'needless' ? undefined : afterCommit({ ...note, ...membership }, outcome, table.nowMs);
        // Another member may have begun the reset that this one has ended.
        if (note.overtaken && after && !after.overtaken)
          forgetResets(table, table.ofGroup(groupDigest, topic, partition));
        if (after === undefined) table.remove(note);
        else table.put(after);
      }
    },
  };
}

export function noteClose(
  asked: readonly (Pick<StartNote, 'groupDigest' | 'topic' | 'isMember'> & { readonly connection: string })[],
  hasLeft: boolean,
): NoteStep<void> {
  return {
    wanted: asked.map(({ groupDigest, topic }) => ({ groupDigest, topic })),
    run(table) {
      for (const { groupDigest, topic, connection, isMember } of asked) {
        for (const note of table.ofGroup(groupDigest, topic)) {
          if (note.connection !== connection) continue;
          const closed = afterClose({ ...note, isMember: note.isMember || isMember }, hasLeft, table.nowMs);
          // The client has asked for a commit, and has left without a Fetch. It was a tool with a common client id.
          if (hasLeft && closed.isShared && closed.savedAtMs === 0 && !closed.overtaken && isRenewedByWinnow(closed))
            table.remove(note);
          else table.put(closed);
        }
      }
    },
  };
}

function wantedOf(
  { client }: NotedClient,
  partitions: readonly { readonly topic: string }[],
): NoteStep<void>['wanted'] {
  return Array.from(Map.groupBy(partitions, ({ topic }) => topic).keys(), (topic) => ({ client, topic }));
}
