/**
 * How far a search has come in one partition, and what it has found there and not yet delivered.
 *
 * Three offsets move through the range, upwards or downwards. Up to `next` everything is delivered. Up to `read` it is
 * delivered or held. Up to `counted` it is in the totals. If matches find no room, or the search ends before their turn,
 * `read` falls back behind `counted`. Those records are then read again, but not counted again.
 *
 * With `until`, the look-ahead (`look-ahead.ts`) may extend the range. It has its turn whenever the range is read up, and
 * backwards also before the first window, because the newest records come first.
 */
import type { Problem } from '../core/error-codes.js';
import { type ExaminedTimes, RUN_RECORDS } from '../scan/task.js';
import { FIRST_WINDOW_OFFSETS, RECORD_BYTES_GUESS, STRETCH_RECORDS } from './limits.js';
import type { LatestOffsets } from './latest/latest-offsets.js';
import { LookAhead } from './look-ahead.js';
import type { FoundRecord, PartitionReport, SearchProblem, SearchQuery } from './query.js';
import type { SearchedTopic } from './searched-topic.js';

/** A match or a problem, and the offsets that it stands for. */
export interface SearchFinding {
  readonly from: number;
  readonly to: number;
  /** The lowest rank goes first. It is a match's time, negated for `newest`. Whatever has no time waits for nothing. */
  readonly rank: number;
  readonly bytes: number;
  readonly record?: FoundRecord | undefined;
  readonly problem?: SearchProblem;
}

/** The offsets from `from` to `to`. The scan may stop earlier, after about `offsets` or at one of the other limits. */
export interface Window {
  readonly cursor: Cursor;
  /** The window of a look-ahead reads only times. That of a search for the `newest` counts only if it was read whole. */
  readonly kind: 'oldest' | 'newest' | 'ahead';
  readonly from: number;
  readonly to: number;
  readonly offsets: number;
  readonly examined: number;
  readonly bytes: number;
  readonly findings: number;
  /** The search's room when the window was planned. */
  readonly roomBytes: number;
  readonly bucketUs: number | undefined;
}

/** A partition whose next window will be read, and the offsets that it will have. All up to `to` will be read. */
export type UpcomingWindow = Pick<Window, 'cursor' | 'offsets' | 'from' | 'to'>;

export const AT_ONCE = -Infinity;

/** The rank of a partition that no match waits for. */
const LAST = Infinity;

export class Cursor {
  readonly topic: SearchedTopic;
  readonly partition: number;
  /** No other cursor of the search has the same. */
  readonly key: string;
  readonly isNewest: boolean;
  /** False while the range is unknown. */
  isMeasured = false;
  start = 0;
  /** Infinity if the log is read to wherever it ends. */
  end = 0;
  read = 0;
  counted = 0;
  deleted = 0;
  identity: string | undefined;
  problem: Problem | undefined;
  /** With `latest`: the only records to judge. A continuation brings just their digest. */
  latest: LatestOffsets | undefined;
  latestDigest: string | undefined;
  /** Set if the search has `until`. */
  readonly ahead: LookAhead | undefined;
  /** True if the range is to be read before the look-ahead, which has met damage. */
  isAheadPostponed = false;
  /** True if an open transaction hides the newest records. Undefined until the log was asked. */
  isHeldBack: boolean | undefined;
  /** True once a live search waits for no more records, because they and the clock have reached `until`. */
  isClosed = false;
  /** The rank that the first unread match is known or taken to have at least. */
  bound = AT_ONCE;
  /** From a broker's time index, for `newest`: all records below `offset` have at least this rank. */
  older = { offset: 0, rank: AT_ONCE };
  /** The offsets to read at a time. It follows from the sizes below, which are those of the last window. */
  width = FIRST_WINDOW_OFFSETS;
  bytesPerOffset = RECORD_BYTES_GUESS;
  bytesPerFinding = RECORD_BYTES_GUESS;
  /** False while those sizes are guesses. */
  hasHadWindow = false;
  /** A scan's token that goes on at `offset` without looking for its place in the file. */
  resume: { readonly offset: number; readonly token: string } | undefined;
  /** The next finding is the last. */
  held: SearchFinding[] = [];
  heldBytes = 0;
  #hasFound = false;
  /** The last STRETCH_RECORDS that were examined, in runs, with the lowest rank of each. */
  #stretch: { records: number; rank: number }[] = [];

  constructor(
    topic: SearchedTopic,
    partition: number,
    { order, untilUs, readsToEnd }: Pick<SearchQuery, 'order' | 'untilUs' | 'readsToEnd'>,
  ) {
    this.topic = topic;
    this.partition = partition;
    this.key = `${partition} ${topic.name}`;
    this.isNewest = order === 'newest';
    this.ahead = untilUs === undefined ? undefined : new LookAhead(untilUs, readsToEnd === true);
  }

  measure(start: number, end: number): void {
    [this.isMeasured, this.start, this.end, this.problem] = [true, start, end, undefined];
    this.read = this.counted = this.isNewest ? end : start;
  }

  /** False once a search that goes backwards has read the top of its range. */
  get mayExtend(): boolean {
    return !this.isNewest || this.counted === this.end;
  }

  /** Adds the offsets up to `end`. The look-ahead has found nothing between the range and `from`. */
  extend(from: number, end: number): void {
    if (this.start === this.end) this.measure(from, end);
    else if (this.isNewest) this.measure(this.start, end);
    else this.end = end;
  }

  get next(): number {
    const finding = this.held.at(-1);
    return finding === undefined ? this.read : this.#before(finding);
  }

  get hasUnread(): boolean {
    return this.isNewest ? this.read > this.start : this.read < this.end;
  }

  /** True if its next window is one of the look-ahead. */
  get looksAhead(): boolean {
    const comesFirst = this.isNewest && this.mayExtend && !this.isAheadPostponed;
    return this.ahead?.wantsMore === true && (comesFirst || !this.hasUnread);
  }

  get needsWindow(): boolean {
    return this.hasUnread || this.looksAhead;
  }

  /** An offset that its next window will have. */
  get wantedOffset(): number {
    if (this.looksAhead) return this.ahead!.at;
    return this.isNewest ? this.read - 1 : this.read;
  }

  /** True if all that may match was read and delivered. */
  get isWhole(): boolean {
    const isRead = this.held.length === 0 && !this.hasUnread && this.ahead?.isSure !== false;
    return isRead && this.problem === undefined && this.deleted === 0;
  }

  /** True if it was searched backwards without a match, but not yet for a whole stretch. */
  get hasFoundNothingYet(): boolean {
    return this.isNewest && this.read < this.end && !this.#hasFound && this.bound === AT_ONCE;
  }

  /** Its place in the merge. */
  get rank(): number {
    return this.held.at(-1)?.rank ?? (this.problem === undefined ? this.#unreadRank : AT_ONCE);
  }

  get #unreadRank(): number {
    if (!this.looksAhead) return this.read <= this.older.offset ? Math.max(this.bound, this.older.rank) : this.bound;
    if (this.isNewest) return this.mayExtend ? AT_ONCE : LAST;
    return this.ahead!.records < STRETCH_RECORDS ? this.bound : LAST;
  }

  /** How far it has been searched, as a rank. Without a match in hand, that is about its last examined record. */
  get reachedRank(): number {
    return this.held.at(-1)?.rank ?? this.#stretch.at(-1)?.rank ?? this.bound;
  }

  /**
   * Moves on to `reached`, and holds the findings on the way as far as they fit into `room`. With `keepsOne`, the first
   * fits in any case.
   */
  advance(reached: number, findings: readonly SearchFinding[], room: number, keepsOne: boolean): void {
    this.read = reached;
    this.counted = (this.isNewest ? Math.min : Math.max)(this.counted, reached);
    this.#hasFound ||= findings.length > 0;
    let kept = 0;
    for (const { bytes } of findings) {
      if (this.heldBytes + bytes > room && !(keepsOne && kept === 0)) break;
      this.heldBytes += bytes;
      kept += 1;
    }
    this.held = findings.slice(0, kept).toReversed().concat(this.held);
    this.#fallBackTo(findings[kept]);
  }

  /** What it holds will be read again. */
  dropHeld(): void {
    this.#fallBackTo(this.held.at(-1));
    [this.held, this.heldBytes] = [[], 0];
  }

  /** Sets `bound` from the times of a window's records. Call it before `advance`. */
  noteTimes(slices: readonly ExaminedTimes[]): void {
    const [stretch, runs] = [this.#stretch, slices.flatMap((slice) => slice.runs)];
    for (const { records, lowestUs, highestUs } of this.isNewest ? runs.toReversed() : runs) {
      const short = (stretch.at(-1)?.records ?? RUN_RECORDS) < RUN_RECORDS ? stretch.pop() : undefined;
      const rank = Math.min(short?.rank ?? Infinity, this.isNewest ? -highestUs : lowestUs);
      stretch.push({ records: records + (short?.records ?? 0), rank });
    }
    let spare = stretch.reduce((sum, { records }) => sum + records, -STRETCH_RECORDS);
    while (spare >= (stretch[0]?.records ?? 0)) spare -= stretch.shift()!.records;
    this.bound = spare < 0 ? AT_ONCE : Math.min(...stretch.map(({ rank }) => rank));
  }

  take(): SearchFinding {
    const finding = this.held.pop()!;
    this.heldBytes -= finding.bytes;
    return finding;
  }

  report(): PartitionReport {
    const { partition, start, end, next, deleted, ahead, problem } = this;
    const read = this.isNewest ? { start: next, end } : { start, end: next };
    return {
      ...this.topic.label,
      partition,
      ...(this.isMeasured && { range: rangeOf(start, end), read }),
      ...(deleted > 0 && { deleted }),
      ...(ahead?.hasGivenUp === true && { unread: rangeOf(ahead.at, ahead.end) }),
      ...(problem && { problem }),
    };
  }

  #fallBackTo(dropped: SearchFinding | undefined): void {
    if (dropped === undefined) return;
    this.read = this.#before(dropped);
    this.bound = dropped.rank;
    this.#stretch = [];
  }

  #before({ from, to }: SearchFinding): number {
    return this.isNewest ? to : from;
  }
}

export function heldBackOf(cursors: readonly Cursor[]): number[] {
  return cursors.filter(({ isHeldBack }) => isHeldBack === true).map(({ partition }) => partition);
}

function rangeOf(start: number, end: number): { start: number; end?: number } {
  return end === Infinity ? { start } : { start, end };
}
