/**
 * Checks that a reader resumes in the same log that it left (docs/contract/logs.md §3).
 *
 * After a purge, a lost tail or a recreated topic, its offset points at different records or at none. That is refused
 * with `source_changed`, so it never looks like "nothing new".
 */
import { refuse } from './error-codes.js';
import { areOfTwoLogs, type EpochRun, identityOfStamp, identityOfTopic, markOfIdentity } from './log-identity.js';
import { type RecordStamp, stampOfIdentity } from './log-identity.js';

/**
 * Records that a broker may have in memory and not yet in its files. Their headers alone would take 192 GiB, so a
 * stored offset that lies further beyond the files is wrong.
 */
const UNWRITTEN_RECORDS_MAX = 2 ** 32;

/** What is known of a partition's log when a scan starts. Scans of named segments have none. */
export interface LogState {
  /** The lowest offset that exists. Absent for a broker, which reports it with every chunk. */
  readonly start?: number | undefined;
  /** The offset after the last record. Absent if nobody needed to know. */
  readonly end?: number | undefined;
  /** How many offsets after the last visible record an open transaction hides. A broker reports it with every chunk. */
  readonly heldBack?: number | undefined;
  /** True if the broker may have more records than its files. */
  readonly lags?: boolean;
  /** Kafka's id of the topic. */
  readonly topicId?: string | undefined;
  /** For a log that is identified by its records: the current stamps of the records that this scan's readers know. */
  readonly stamps?: readonly RecordStamp[] | undefined;
  /** The offsets of those known records that now lie in a gap, which Iggy leaves after a crash. */
  readonly lost?: readonly number[] | undefined;
  /** For a broker's log: the leader epochs of the offsets that are known so far, ascending. */
  readonly epochs?: readonly EpochRun[] | undefined;
  /** The leader's answers about the epochs that this scan's readers know. */
  readonly epochEnds?: readonly EpochEnd[] | undefined;
}

/** `epoch` is the log's latest one that isn't above `asked`, and `end` is the offset after it. */
export interface EpochEnd {
  readonly asked: number;
  readonly epoch: number;
  readonly end: number;
}

/** A Kafka partition as its leader has it now. */
export interface LeadersLog {
  /** The topic's id, as 32 hex digits. */
  readonly id: string;
  readonly leaderEpoch: number;
  readonly start: number;
  /** The high watermark, and the last stable offset. */
  readonly end: number;
  readonly stableEnd: number;
  /** The offset after the epoch that was asked about, or −1 if the log doesn't have that. */
  readonly epochEnd: number;
}

/** Returns the offset at which the log diverges from the log that had `run`. It is past `run` if `run` is intact. */
export function cutOf(run: EpochRun, { epoch, end }: EpochEnd): number {
  return epoch === run.epoch ? end : Math.min(end, run.first);
}

/** Returns the identity for a reader that is done with `offset` of a Kafka log, with the nearest epoch that is known. */
export function kafkaIdentityAt({ topicId, epochs = [] }: LogState, offset: number): string | undefined {
  const run = offset < 0 ? undefined : (epochs.findLast(({ first }) => first <= offset) ?? epochs[0]);
  const known = run && { ...run, last: Math.max(run.first, Math.min(offset, run.last)) };
  return topicId === undefined && known === undefined ? undefined : identityOfTopic(topicId ?? '', known);
}

/** Where a reader left a log. */
export interface ReaderPosition {
  /** The last offset that it is done with; −1 for none. */
  readonly offset: number;
  readonly log_identity: string | null;
}

/** Returns the identity to keep beside an offset, or undefined if the log has none for it. */
export function identityAt({ topicId, stamps, epochs }: LogState, offset: number): string | undefined {
  const run = epochs?.find(({ first, last }) => first <= offset && offset <= last);
  if ((topicId ?? run) !== undefined) return identityOfTopic(topicId ?? '', run && { ...run, last: offset });
  const stamp = stamps?.find((one) => one.offset === offset);
  return stamp === undefined ? undefined : identityOfStamp(stamp);
}

/** Refuses `source_changed` if a group's stored offset doesn't fit the log. */
export function checkStoredOffset(log: LogState, stored: ReaderPosition, group: string, field: string): void {
  const change = changeOf(log, stored);
  if (change === undefined) return;
  const cut = cutBefore(log, stored);
  const how = cut === undefined ? '' : ` Offset ${cut} is the first that it has to read again.`;
  refuse(
    'source_changed',
    `Group "${group}" has stored offset ${stored.offset}, but ${change}. Choose where it resumes with "winnow group reset".${how}`,
    { field },
  );
}

/** Refuses `source_changed` if a continuation doesn't fit the log. */
export function checkContinued(log: LogState, place: ReaderPosition, field: string): void {
  const change = changeOf(log, place);
  if (change === undefined) return;
  const from = place.offset < 0 ? 'is valid' : `resumes at offset ${place.offset + 1}`;
  const cut = cutBefore(log, place);
  refuse(
    'source_changed',
    `The continuation ${from}, but ${change}. Start a new scan${cut === undefined ? '' : ` at offset ${cut}`}. If you read as a group, reset the group first.`,
    {
      field,
    },
  );
}

/**
 * Returns the offset at which the log was truncated, if the reader had read that far. The epoch range in the reader's
 * identity may end before or after the reader's offset.
 */
function cutBefore({ epochEnds }: LogState, { offset, log_identity }: ReaderPosition): number | undefined {
  const run = markOfIdentity(log_identity);
  const found = epochEnds?.find(({ asked }) => asked === run?.epoch);
  const cut = run && found ? cutOf(run, found) : Infinity;
  return cut <= Math.min(offset, run?.last ?? -1) ? cut : undefined;
}

/** Says what has changed, as a part of a sentence. Undefined if nothing has. */
export function changeOf(log: LogState, { offset, log_identity: known }: ReaderPosition): string | undefined {
  const stamp = stampOfIdentity(known);
  const current = identityAt(log, stamp?.offset ?? offset);
  if (known !== null && current !== undefined && areOfTwoLogs(known, current)) {
    const cause = stamp === undefined ? 'the topic was created again' : `another record now has offset ${stamp.offset}`;
    return `${cause}: the log was ${known} and is now ${current}`;
  }
  const cut = cutBefore(log, { offset, log_identity: known });
  if (cut !== undefined) return `a new leader has cut the log at offset ${cut}`;
  if (stamp !== undefined && log.lost?.includes(stamp.offset)) return `record ${stamp.offset} is gone after a crash`;
  const { end = Infinity, lags = false } = log;
  const ending = end === 0 ? 'the log is empty' : `the log ends at offset ${end - 1}`;
  // Lag explains a record that was never in the files, not one that was read from them.
  if (stamp !== undefined && stamp.offset >= end) return `${ending}, and record ${stamp.offset} is gone`;
  return offset >= end + (lags ? UNWRITTEN_RECORDS_MAX : 0) ? ending : undefined;
}
