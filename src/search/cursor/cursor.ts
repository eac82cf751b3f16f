/**
 * A search's position in one partition, and its undelivered *findings* there (matches and problems). Only the cursor's
 * own methods change it: callers report what has happened, and ask for its `state`. A *window* is the offset range of
 * one scan. To *measure* a partition is to look up the offsets at which its range starts and ends.
 *
 * Three offsets move through the range. For example, a window has read the range 0–100 up to 60, and found matches at 10,
 * 30 and 50. The first was delivered, the second waits for its turn, and the third has found no room:
 *
 *   start      next      read      counted      end
 *   0          30        50        60           100
 *   └delivered─┴──held───┴─dropped─┴───unread───┘
 *
 * The next window reads 50–60 again, but doesn't add those records to the totals again. A search for the newest has the
 * mirror image, and goes from `end` down to `start`.
 *
 * With `until`, the range first ends at the *cut*: the first offset with a time from `until` on. The look-ahead
 * (`look-ahead.ts`) may extend it, and runs whenever the range has been read to its end. Backwards it also runs before
 * the first window, because what it finds has to be delivered first.
 */
import type { Problem } from '../../core/error-codes.js';
import { identityOfPage, markOfIdentity, stampOfIdentity } from '../../core/log-identity.js';
import type { LatestOffsets } from '../latest/latest-offsets.js';
import { STRETCH_RECORDS } from '../limits.js';
import type { PartitionReport, SearchQuery } from '../query.js';
import type { SearchedTopic } from '../searched-topic.js';
import { sumOf } from '../totals.js';
import { type End, laterEnd, limitOf, rangeOf, restoredEnd, savedEnd } from './end.js';
import { AT_ONCE, type Finding, HeldFindings, LAST } from './findings.js';
import { LookAhead, type SavedLookAhead } from './look-ahead.js';
import type { Resume, Span, WindowRead } from './span.js';
import { UnreadTimes } from './unread-times.js';

/**
 * | State           | The partition                  | It leaves that state when                          |
 * |-----------------|--------------------------------|----------------------------------------------------|
 * | `unmeasured`    | has no range yet               | it is measured                                     |
 * | `reading`       | has unread offsets             | windows have read them                             |
 * | `looking ahead` | may have records after its cut | the look-ahead is sure, finds some or gives up     |
 * | `caught up`     | has nothing to read            | a live search moves its end, or it drops findings  |
 * | `failed`        | has a problem                  | a live search reaches it again                     |
 *
 * In all but the first, it may still hold findings.
 */
export type CursorState = 'unmeasured' | 'reading' | 'looking ahead' | 'caught up' | 'failed';

/**
 * A cursor as saved in a continuation token. Offsets after `start` are stored as distances, which are short and
 * compress well. An unmeasured cursor has only its partition.
 */
export type SavedCursor =
  | [partition: number]
  | [
      partition: number,
      start: number,
      length: number | null,
      next: number,
      counted: number,
      /** JSON turns AT_ONCE into null. */
      rank: number | null,
      deleted: number,
      identity: string,
      isHeldBack?: 0 | 1 | null,
      ahead?: SavedLookAhead | null,
      latestDigest?: string,
    ];

export type CursorQuery = Pick<SearchQuery, 'order' | 'untilUs' | 'readsToEnd'>;

export class Cursor {
  readonly topic: SearchedTopic;
  readonly partition: number;
  /** Partition number and topic name. It is unique within the search. */
  readonly key: string;
  readonly isNewest: boolean;
  readonly #held = new HeldFindings();
  readonly #times: UnreadTimes;
  /** Set if the search has `until`. */
  readonly #ahead: LookAhead | undefined;
  #isMeasured = false;
  #start = 0;
  #end: End = 0;
  #read = 0;
  #counted = 0;
  #deleted = 0;
  #identity: string | undefined;
  #problem: Problem | undefined;
  #latest: LatestOffsets | undefined;
  #latestDigest: string | undefined;
  #isHeldBack: boolean | undefined;
  #hiddenEnd: number | undefined;
  /** True if the look-ahead hit corrupt data, so the range itself is read first. */
  #isAheadPostponed = false;
  /** True once a search with `follow` stops waiting here, because both the records and the clock passed `until`. */
  #isClosed = false;
  #hasFound = false;
  #resume: Resume | undefined;
  #onChange: (() => void) | undefined;

  constructor(topic: SearchedTopic, partition: number, { order, untilUs, readsToEnd }: CursorQuery) {
    this.topic = topic;
    this.partition = partition;
    this.key = `${partition} ${topic.name}`;
    this.isNewest = order === 'newest';
    this.#times = new UnreadTimes(this.isNewest);
    this.#ahead = untilUs === undefined ? undefined : new LookAhead(untilUs, readsToEnd);
  }

  static restore(topic: SearchedTopic, saved: SavedCursor, query: CursorQuery): Cursor {
    const cursor = new Cursor(topic, saved[0], query);
    if (saved.length === 1) return cursor;
    const [, start, length, next, counted, rank, deleted, identity, isHeldBack = null, ahead = null, digest] = saved;
    cursor.measure(start, restoredEnd(length, start));
    cursor.#read = start + next;
    cursor.#counted = start + next + counted;
    cursor.#times.restartAt(rank ?? AT_ONCE);
    cursor.#deleted = deleted;
    cursor.#identity = identity || undefined;
    cursor.#isHeldBack = isHeldBack === null ? undefined : isHeldBack === 1;
    cursor.#latestDigest = digest;
    if (ahead !== null) cursor.#ahead!.restore(ahead);
    return cursor;
  }

  get state(): CursorState {
    if (this.#problem !== undefined) return 'failed';
    if (!this.#isMeasured) return 'unmeasured';
    if (this.#looksAhead) return 'looking ahead';
    return this.#hasUnread ? 'reading' : 'caught up';
  }

  get needsWindow(): boolean {
    const { state } = this;
    return state === 'reading' || state === 'looking ahead';
  }

  get problem(): Problem | undefined {
    return this.#problem;
  }

  /** Undefined until it is measured. A cursor that has failed may have one. */
  get range(): { readonly start: number; readonly end: End } | undefined {
    return this.#isMeasured ? { start: this.#start, end: this.#end } : undefined;
  }

  /** The offset that the reading has come to. */
  get read(): number {
    return this.#read;
  }

  /** Tells this log from one that has replaced it (`core/log-identity.ts`). */
  get identity(): string | undefined {
    return this.#identity;
  }

  /** True if an open transaction hides the newest records. Undefined until the log was asked. */
  get isHeldBack(): boolean | undefined {
    return this.#isHeldBack;
  }

  /** Where the hidden records end that the search wants. A continuation doesn't keep it. */
  get hiddenEnd(): number | undefined {
    return this.#hiddenEnd;
  }

  /** With `latest`: the offsets of each key's last record, the only ones to filter. A continuation has their digest. */
  get latest(): LatestOffsets | undefined {
    return this.#latest;
  }

  get latestDigest(): string | undefined {
    return this.#latestDigest;
  }

  get held(): Pick<HeldFindings, 'next' | 'bytes' | 'matches'> {
    return this.#held;
  }

  /** True if a live search still waits for its records. */
  get isOpen(): boolean {
    return this.#problem === undefined && !this.#isClosed;
  }

  /**
   * True if a search with `follow` is idle here and has no *mark*: a known record by which it would notice that the log
   * was truncated or replaced.
   */
  get lacksMark(): boolean {
    return !this.#knowsRecord && this.isOpen && this.#read > 0 && !this.#hasUnread;
  }

  /** True if all that may match was read and delivered. */
  get isWhole(): boolean {
    const isRead = this.#held.next === undefined && !this.#hasUnread && this.#ahead?.isSure !== false;
    return isRead && this.#problem === undefined && this.#deleted === 0 && this.#isHeldBack !== true;
  }

  /**
   * True if a newest-first search has read here without a finding, but fewer than STRETCH_RECORDS records. The times of
   * the unread records are then unknown, so the matches of all other partitions wait for this one.
   */
  get hasFoundNothingYet(): boolean {
    return this.isNewest && this.#read !== this.#end && !this.#hasFound && this.#times.bound === AT_ONCE;
  }

  /** True if the next window re-reads records that are already counted in the totals. */
  get readsAgain(): boolean {
    return this.#read !== this.#counted;
  }

  /**
   * The cursor's sort key in the merge: the rank (`findings.ts`) of its next finding. If it holds no finding, this is
   * the lowest rank that an unread record is expected to have (`unread-times.ts`).
   */
  get rank(): number {
    const next = this.#held.next;
    if (next !== undefined) return next.rank;
    if (this.#problem !== undefined) return AT_ONCE;
    if (!this.#looksAhead) return this.#times.boundAt(this.#read);
    if (this.isNewest) return this.#mayExtend ? AT_ONCE : LAST;
    return this.#ahead!.records < STRETCH_RECORDS ? this.#times.bound : LAST;
  }

  /** How far it has been searched, as a rank. */
  get reachedRank(): number {
    return this.#held.next?.rank ?? this.#times.reached;
  }

  /**
   * How many offsets it has to read, and how many of them were delivered and examined. That includes the offsets of the
   * look-ahead, which may be most of the partition. Undefined without an end.
   */
  get progress(): { readonly all: number; readonly delivered: number; readonly examined: number } | undefined {
    const [start, end, ahead] = [this.#start, this.#end, this.#ahead];
    if (!this.#isMeasured || end === 'open') return undefined;
    const checked = Math.max((ahead?.at ?? 0) - end, 0);
    const unchecked = ahead?.wantsMore === true && ahead.end !== 'open' ? ahead.end - ahead.at : 0;
    const covered = (offset: number): number => checked + (this.isNewest ? end - offset : offset - start);
    return { all: end - start + checked + unchecked, delivered: covered(this.#next), examined: covered(this.#counted) };
  }

  /** The most that the look-ahead's next window needs to read. Only in the state `looking ahead`. */
  get wantedAhead(): LookAhead['wanted'] {
    return this.#ahead!.wanted;
  }

  /** An offset that the cursor's next window is sure to include. */
  get wantedOffset(): number {
    if (this.#looksAhead) return this.#ahead!.next;
    return this.isNewest ? this.#read - 1 : this.#read;
  }

  /**
   * Returns what to read next. Backwards, the span is at most `offsets` wide. A span that is read again ends at
   * `counted`, so either all its records are in the totals already or none is.
   */
  nextSpan(offsets: number): Span {
    const [read, counted, ahead] = [this.#read, this.#counted, this.#ahead];
    if (this.#looksAhead) return this.#span('ahead', ahead!.next, ahead!.end);
    if (!this.isNewest) return this.#span('oldest', read, this.readsAgain ? counted : this.#end);
    return this.#span('newest', Math.max(read - offsets, this.readsAgain ? counted : this.#start), read);
  }

  /**
   * Sets the function to call when its state or rank may have changed. `advance`, `advanceAhead` and `take` don't call
   * it, because the merge makes those changes itself.
   */
  watch(onChange: () => void): void {
    this.#onChange = onChange;
  }

  /** Sets the range, and begins to read it. */
  measure(start: number, end: End): void {
    this.#setRange(start, end);
    this.#onChange?.();
  }

  /** With `until`: the range was cut at that time, and the log goes on up to `end`. The look-ahead begins at `from`. */
  lookAhead(from: number, end: number): void {
    this.#ahead?.begin(from, end);
    this.#onChange?.();
  }

  identify(identity: string | undefined): void {
    this.#identity = identity;
  }

  /** An open transaction hides wanted records up to `hiddenEnd`. Undefined if none does. */
  noteHeldBack(hiddenEnd: number | undefined): void {
    [this.#isHeldBack, this.#hiddenEnd] = [hiddenEnd !== undefined, hiddenEnd];
  }

  /**
   * The transactions have ended, so the hidden records from `wantedFrom` on are read too. In a newest-first search, call
   * it before the first window.
   */
  reveal(wantedFrom: number): void {
    const end = laterEnd(this.#end, this.#hiddenEnd ?? 0);
    const start = Math.min(Math.max(this.#start, wantedFrom), limitOf(end));
    if (this.#ahead?.hasBegun === true) this.#ahead.grow(end);
    else if (this.isNewest || this.#start === this.#end) this.#setRange(start, end);
    else this.#end = end;
    this.noteHeldBack(undefined);
    this.#onChange?.();
  }

  /** A time index has said that all records below `offset` have at least this rank. */
  noteOlder(offset: number, rank: number): void {
    this.#times.noteOlder(offset, rank);
    this.#onChange?.();
  }

  judgeOnly(latest: LatestOffsets): void {
    [this.#latest, this.#latestDigest] = [latest, latest.digest];
  }

  /** For `key` with `latest`: shrinks the range to that one offset, or to nothing. No digest is needed then. */
  keepOnly(offset: number | undefined): void {
    const end = offset === undefined ? this.#start : offset + 1;
    this.#latestDigest = '';
    this.measure(offset ?? end, end);
    this.lookAhead(end, end);
  }

  fail(problem: Problem): void {
    this.#problem = problem;
    this.#onChange?.();
  }

  /** Fails the cursor at corrupt data. If only the look-ahead hit it, the unread part of the range is read first. */
  failAtDamage({ kind }: Span, problem: Problem): void {
    if (kind === 'ahead' && this.#hasUnread) this.#isAheadPostponed = true;
    else this.#problem = problem;
    this.#onChange?.();
  }

  /**
   * With `follow`: tells the cursor where the log ends now. That moves the end of the range or, once the cut is known,
   * the end of the look-ahead. The cursor stays open until the wall clock `isPastUntil`: before that, the record at the
   * cut came from a producer whose clock runs ahead, so more records of the range may follow.
   */
  grow(end: End, isPastUntil: boolean): void {
    if (!this.isOpen) return;
    if (this.#ahead?.hasBegun === true) {
      this.#ahead.grow(end);
      this.#isClosed = isPastUntil;
    } else this.#end = laterEnd(this.#end, end);
    this.#onChange?.();
  }

  /** The log has answered again, so a partition that was out of reach goes on. */
  recover(): void {
    if (this.#isMeasured && this.#problem?.code === 'unavailable') this.#problem = undefined;
    this.#onChange?.();
  }

  /** Applies a scanned window of the range, and buffers the findings that fit. See {@link HeldFindings.add}. */
  advance(span: Span, read: WindowRead, roomBytes: number, keepsOne: boolean): void {
    const { reached, stop, pages, findings, times } = read;
    if (!this.readsAgain) this.#ahead?.noteRange(times, this.isNewest);
    // Newest-first, keep the first window's log identity: it has the highest offsets, which a truncation removes first.
    if (!this.isNewest || !this.#knowsRecord) this.#identity = identityOfPage(pages.at(-1) ?? {}) ?? this.#identity;
    this.#resume = read.resume ?? this.#resume;
    if (stop === 'until') this.#ahead!.begin(reached, span.isOpenEnded ? 'open' : span.to);
    if (stop === 'until' || (stop === 'end_of_visible' && span.isOpenEnded)) this.#end = reached;

    this.#times.noteExamined(times);
    this.#read = this.isNewest ? Math.min(span.from, findings.at(-1)?.from ?? span.from) : reached;
    this.#counted = (this.isNewest ? Math.min : Math.max)(this.#counted, this.#read);
    this.#hasFound ||= findings.length > 0;
    this.#fallBackTo(this.#held.add(findings, roomBytes, keepsOne));
  }

  /** Takes in a window of the look-ahead. If that has a record from before `until`, the range grows to include it. */
  advanceAhead(span: Span, read: WindowRead): void {
    const { from, to } = span;
    if (from > this.#ahead!.at) return this.#ahead!.noteLastBatch(read);
    // Offsets deleted meanwhile may have held such records too. Extend the range over them, so they are reported.
    const deletedEnd = Math.min(from + sumOf(read.pages, 'skipped_offsets'), to);
    const end = read.times.reduce((most, { order }) => Math.max(most, order.lastOlder + 1), deletedEnd);
    if (end > from) {
      if (!this.#mayExtend) return this.#ahead!.block();
      if (this.#start === this.#end) this.#setRange(from, end);
      else if (this.isNewest) this.#setRange(this.#start, end);
      else this.#end = end;
    }
    this.#ahead!.advance(span, { ...read, reached: Math.max(read.reached, end) });
  }

  /** Returns the next finding, which counts as delivered from now on. */
  take(): Finding | undefined {
    const finding = this.#held.take();
    if (finding?.problem !== undefined && 'deleted' in finding.problem) this.#deleted += finding.problem.deleted;
    return finding;
  }

  /** Drops the buffered findings, and moves back so that their records are read again. */
  dropHeld(): void {
    this.#fallBackTo(this.#held.next);
    this.#held.clear();
    this.#onChange?.();
  }

  report(): PartitionReport {
    const [start, end, next, ahead] = [this.#start, this.#end, this.#next, this.#ahead];
    const read = this.isNewest ? { start: next, end: limitOf(end) } : { start, end: next };
    return {
      partition: this.partition,
      ...this.topic.label,
      ...(this.#isMeasured && { range: rangeOf(start, end), read }),
      ...(this.#deleted > 0 && { deleted: this.#deleted }),
      ...(ahead?.hasGivenUp === true && { unread: rangeOf(ahead.at, ahead.end), isDisordered: !ahead.hasSeenOrder }),
      ...(this.#problem && { problem: this.#problem }),
    };
  }

  /** The buffered findings aren't saved, so a continuation reads their records again. */
  save(): SavedCursor {
    if (!this.#isMeasured) return [this.partition];
    const [start, next, ahead] = [this.#start, this.#next, this.#ahead];
    const rank = this.#looksAhead && this.#held.next === undefined ? this.#times.bound : this.rank;
    const offsets = [start, savedEnd(this.#end, start), next - start, this.#counted - next] as const;
    const isHeldBack = this.#isHeldBack === undefined ? null : this.#isHeldBack ? 1 : 0;
    const row = [this.partition, ...offsets, rank, this.#deleted, this.#identity ?? '', isHeldBack] as const;
    if (this.#latestDigest !== undefined) return [...row, ahead?.save() ?? null, this.#latestDigest];
    return ahead === undefined ? [...row] : [...row, ahead.save()];
  }

  /** Up to here, everything is delivered. */
  get #next(): number {
    const finding = this.#held.next;
    return finding === undefined ? this.#read : this.#before(finding);
  }

  get #hasUnread(): boolean {
    return this.isNewest ? this.#read > this.#start : this.#read < limitOf(this.#end);
  }

  get #looksAhead(): boolean {
    if (this.#ahead?.wantsMore !== true) return false;
    return !this.#hasUnread || (this.isNewest && this.#mayExtend && !this.#isAheadPostponed);
  }

  /** False once a newest-first search has read the top of its range, after which the range can't grow upwards. */
  get #mayExtend(): boolean {
    return !this.isNewest || this.#counted === this.#end;
  }

  get #knowsRecord(): boolean {
    return (markOfIdentity(this.#identity) ?? stampOfIdentity(this.#identity)) !== undefined;
  }

  #setRange(start: number, end: End): void {
    [this.#isMeasured, this.#start, this.#end, this.#problem] = [true, start, end, undefined];
    this.#read = this.#counted = this.isNewest ? limitOf(end) : start;
  }

  #span(kind: Span['kind'], from: number, end: End): Span {
    const isOpenEnded = end === 'open';
    const resume = [this.#resume, this.#ahead?.resume].find((one) => one?.offset === from);
    // A log that wasn't measured may begin later without having lost anything.
    const isFromFirst = from === 0 && (isOpenEnded || this.#end === 'open');
    const start = resume !== undefined ? { continue: resume.token } : isFromFirst ? 'first' : { offset: from };
    return { kind, from, to: limitOf(end), isOpenEnded, start, seeksCut: this.#ahead?.hasBegun === false };
  }

  #fallBackTo(dropped: Finding | undefined): void {
    if (dropped === undefined) return;
    this.#read = this.#before(dropped);
    this.#times.restartAt(dropped.rank);
  }

  #before({ from, to }: Finding): number {
    return this.isNewest ? to : from;
  }
}

export function heldBackOf(cursors: readonly Cursor[]): number[] {
  return cursors.filter(({ isHeldBack }) => isHeldBack === true).map(({ partition }) => partition);
}
