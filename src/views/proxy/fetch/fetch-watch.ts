/**
 * Judges what came of one Fetch for each of its partitions.
 *
 * | The reader                                             | waits             |
 * |--------------------------------------------------------|-------------------|
 * | moved on, if only past rejected records                | no                |
 * | is at the end of its log, or at an open transaction    | no                |
 * | is paused, or has no right or no such offset           | no                |
 * | got nothing because its other partitions came first    | as it did before  |
 * | got nothing else, or its reply is overdue              | if there is more  |
 *
 * Invariant: the verdict rests on the outcome alone. Code that knows a cause can name it, but a reader waits just the
 * same if none does.
 */
import type { GroupKey } from '../../../server/catalog/catalog.js';
import { LOG_END_CHECK_AFTER_MS, PAUSE_MS, STALL_REPORT_MS } from '../../../core/limits/fetch-limits.js';
import { SOURCE_NAME_BYTES_MAX } from '../../../core/limits/limits.js';
import { isViewKey, viewKey } from '../../../core/view-key.js';
import { isBlank, readableEnd } from '../../../connectors/kafka/client/fetch-ends.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { isStuck, type SeenWait, STALLED, STOPPED } from '../../../server/status/reader-waits.js';
import type { PartitionWait } from '../../../api/group-status.js';
import type { FetchCall } from '../exchange.js';
import type { FilteringOptions } from '../fetch-options.js';
import { STALL_CAUSES, type StallCause } from '../stall-causes.js';
import type { ReaderOfTopic } from './selections.js';
import type { Warnings } from './warnings.js';
import type { UnchangedPartition, ViewAnswer, ViewRead } from '../view-logs/view-read.js';
import type { LogEnds } from './log-ends.js';
import type { RequestedPartition, FetchedPartition, FetchRequest, PartitionToServe } from '../fetch-messages.js';
import type { RejectedRanges } from './progress.js';
import type { FetchRoute, Route } from './gate.js';

/** What the broker or a fetch cache has for a partition. */
type Answer = PartitionToServe & Pick<ViewAnswer, 'fetched'> & Partial<Pick<ViewAnswer, 'ready' | 'answeredAtMs'>>;

/** What all watches share. */
export interface WatchContext {
  readonly options: FilteringOptions;
  readonly warnings: Warnings;
  readonly ends: LogEnds;
}

/** These are about the client's own request, and it gets them to act on. */
const CLIENTS_ERRORS: readonly number[] = [KAFKA_ERRORS.offsetOutOfRange, KAFKA_ERRORS.topicForbidden];

export class FetchWatch {
  readonly #context: WatchContext;
  readonly #call: FetchCall;
  readonly #request: FetchRequest;
  readonly #partitions: readonly PartitionToServe[];
  readonly #askedAtMs: number;
  readonly #timer: NodeJS.Timeout;
  #routes: ReadonlyMap<string, FetchRoute | Route>;
  /** What the Fetch is waiting for. Undefined once it has ended. */
  #phase: StallCause | undefined = 'checking rights';
  #read: ViewRead | undefined;
  #isThrottled = false;
  /** In the order in which they are served. Undefined until the broker has answered. */
  #answers: readonly Answer[] | undefined;
  #unchanged: readonly UnchangedPartition[] = [];
  /** From then on the client is owed its reply. */
  #dueAtMs: number;
  #reportedAtMs = -Infinity;
  #causes: Map<RequestedPartition, PartitionWait | 'excused'> | undefined;
  /** Those whose fetch cache hasn't heard from the broker lately, so that its end proves nothing. */
  #doubted: Set<RequestedPartition> | undefined;
  /** Those that the broker wasn't asked for, because another reading of their partition had its turn. */
  #deferred: Set<RequestedPartition> | undefined;

  /** Call {@link end} in any case. */
  constructor(
    context: WatchContext,
    call: FetchCall,
    request: FetchRequest,
    partitions: readonly PartitionToServe[],
    routes: ReadonlyMap<string, FetchRoute | Route>,
    askedAtMs = context.options.clock.nowMs(),
  ) {
    this.#context = context;
    this.#call = call;
    this.#request = request;
    this.#partitions = partitions;
    this.#routes = routes;
    this.#askedAtMs = askedAtMs;
    this.#dueAtMs = this.#askedAtMs + request.waitMs;
    this.#timer = setInterval(() => this.#judgeOverdue(), PAUSE_MS).unref();
  }

  noteGates(routes: ReadonlyMap<string, FetchRoute>): void {
    this.#routes = routes;
  }

  /** The Fetch now waits for this. */
  notePhase(phase: StallCause): void {
    this.#phase = phase;
  }

  /** It knows why its own partitions wait. */
  noteRead(read: ViewRead | undefined): void {
    this.#read = read;
  }

  noteAnswers(answers: readonly Answer[], unchanged: readonly UnchangedPartition[], throttleMs = 0): void {
    const nowMs = this.#context.options.clock.nowMs();
    this.#answers = answers;
    this.#unchanged = unchanged;
    this.#isThrottled = throttleMs > 0;
    this.#dueAtMs = Math.min(this.#dueAtMs, nowMs);
    for (const { asked, answeredAtMs = nowMs } of answers)
      if (nowMs - answeredAtMs >= LOG_END_CHECK_AFTER_MS) (this.#doubted ??= new Set()).add(asked);
  }

  /** The catalog has confirmed these. Other topics keep their routes. */
  noteConfirmed(routes: ReadonlyMap<string, FetchRoute>): void {
    this.#routes = routes.size === this.#routes.size ? routes : new Map([...this.#routes, ...routes]);
  }

  /** Names why a partition gets no further than `wait.offset`. */
  explain(asked: RequestedPartition, wait: PartitionWait): void {
    (this.#causes ??= new Map()).set(asked, wait);
  }

  /** For a partition that has to wait for its turn in a later request. */
  defer(asked: RequestedPartition): void {
    (this.#deferred ??= new Set()).add(asked);
  }

  /** For a partition that is meant to get nothing. */
  expectNoRecords(asked: RequestedPartition): void {
    (this.#causes ??= new Map()).set(asked, 'excused');
  }

  /** `served` is undefined if the Fetch has failed. */
  end(served: ReadonlyMap<RequestedPartition, FetchedPartition> | undefined, rejectedRanges: RejectedRanges): void {
    clearInterval(this.#timer);
    this.#phase = undefined;
    // A client that the broker hasn't answered may not even have logged in.
    if (this.#answers === undefined || this.#call.disconnected.aborted) return;
    let hasOthersServed = false;
    for (const answer of this.#answers) {
      const { asked, sent } = answer;
      const reply = served?.get(asked);
      const hasMoved =
        reply !== undefined &&
        (reply.records.length > 0 || rejectedRanges.ahead(asked, this.#request).offset > sent.offset);
      if (hasMoved) this.#release(answer);
      if (this.#causes?.has(asked) === true || !(hasMoved || (hasOthersServed && this.#hasMore(answer))))
        this.#judge(answer, answer, reply?.error);
      hasOthersServed ||= hasMoved;
    }
    this.#releaseUnchanged();
    this.#judgeUnanswered();
  }

  #judgeOverdue(): void {
    if (this.#call.disconnected.aborted || this.#context.options.clock.nowMs() - this.#dueAtMs < PAUSE_MS) return;
    for (const answer of this.#answers ?? []) this.#judge(answer, answer);
    this.#judgeUnanswered();
  }

  #judgeUnanswered(): void {
    if (this.#answers !== undefined && this.#answers.length + this.#unchanged.length === this.#partitions.length)
      return;
    const answered = new Set(this.#answers?.map(({ asked }) => asked));
    for (const { partition } of this.#unchanged) answered.add(partition.asked);
    for (const partition of this.#partitions) {
      const { asked } = partition;
      // While the broker answers, its turn will come.
      const isNext = this.#answers !== undefined && this.#deferred?.has(asked) && !this.#causes?.has(asked);
      if (!answered.has(asked) && !isNext) this.#judge(partition, undefined);
    }
  }

  /** For a partition that has got nothing, or has met a cause. `error` is what the client is told. */
  #judge(partition: PartitionToServe, answer: Answer | undefined, error: number = KAFKA_ERRORS.none): void {
    const { asked, sent } = partition;
    const hasMore = answer && this.#hasMore(answer);
    const cause = this.#causes?.get(asked);
    if (hasMore === false || cause === 'excused') return this.#release(partition);
    const reading = this.#readingOf(asked);
    if (reading === undefined || this.#isClosed(asked)) return this.#release(partition);
    const wait = cause ?? {
      partition_id: sent.index,
      offset: Number(sent.offset),
      reason: STALLED,
      detail: this.#detailOf(asked, reading, answer),
    };
    const group = this.#groupOf(reading);
    const seen =
      group && this.#context.options.groupMonitor.tallies.waits.note(group, wait, !!hasMore, this.#askedAtMs);
    if (seen !== undefined && !hasMore && !this.#mayHaveMore(seen, reading, error)) return this.#release(partition);
    this.#report(reading, seen?.wait ?? wait, seen !== undefined && isStuck(seen), !!hasMore);
  }

  /** Returns whether the log has something for the reader, or undefined if the answer doesn't tell. */
  #hasMore({ asked, sent, fetched, ready }: Answer): boolean | undefined {
    if (fetched.error !== KAFKA_ERRORS.none) return CLIENTS_ERRORS.includes(fetched.error) ? false : undefined;
    const end = readableEnd(fetched, this.#request.isCommitted);
    if (fetched.records.length > 0 || ready !== undefined || sent.offset < end) return true;
    return isBlank(fetched) || this.#doubted?.has(asked) ? undefined : false;
  }

  /**
   * Asks for the end of the log, once the wait has lasted. If nobody can tell it, a reader that gets no error is taken
   * to miss records. Otherwise a login that has lost all its rights would leave its private views `ok`.
   */
  #mayHaveMore(seen: SeenWait, { reader, topic }: ReaderOfTopic, error: number): boolean {
    if (seen.waitedMs < LOG_END_CHECK_AFTER_MS) return true;
    const log = { topic, id: reader.is === 'view' ? reader.view.base_id : undefined };
    const end = this.#context.ends.of(log, seen.wait.partition_id, this.#request.isCommitted, seen.sinceMs);
    if (end === undefined) return true;
    seen.hasRecords = end === 'unreported' ? seen.hasRecords || error === KAFKA_ERRORS.none : seen.wait.offset < end;
    return seen.hasRecords;
  }

  #report({ reader, topic }: ReaderOfTopic, wait: PartitionWait, isLong: boolean, hasMore: boolean): void {
    const { options, warnings } = this.#context;
    const nowMs = options.clock.nowMs();
    const isHeldUp = hasMore && wait.reason === STALLED && nowMs - this.#dueAtMs >= STALL_REPORT_MS;
    // A stop is logged when the catalog takes note of it.
    const isNews = isLong && (wait.reason !== STOPPED || options.grace?.isAway === true);
    if (!(isHeldUp || isNews) || nowMs - this.#reportedAtMs < STALL_REPORT_MS) return;
    this.#reportedAtMs = nowMs;
    warnings.stalled(this.#call, reader, topic, wait);
  }

  /** PERF: it asks once for each view whether any of its readers waits. */
  #releaseUnchanged(): void {
    const { waits } = this.#context.options.groupMonitor.tallies;
    if (waits.isEmpty) return;
    let topic: string | undefined;
    let hasWaits = false;
    for (const { partition } of this.#unchanged) {
      if (partition.asked.topic !== topic) {
        const reading = this.#readingOf(partition.asked);
        const group = reading && this.#groupOf(reading);
        topic = partition.asked.topic;
        hasWaits = group !== undefined && waits.has(group);
      }
      if (hasWaits) this.#release(partition);
    }
  }

  #release({ asked, sent }: PartitionToServe): void {
    const { waits } = this.#context.options.groupMonitor.tallies;
    const reading = waits.isEmpty ? undefined : this.#readingOf(asked);
    const group = reading && this.#groupOf(reading);
    if (group === undefined) return;
    // A pause ends the waits of all readers.
    waits.end(group, sent.index, this.#isClosed(asked) ? undefined : Number(sent.offset));
  }

  /** Undefined if it isn't known whose filter applies, or if the client has no right to the view. */
  #readingOf({ topic }: RequestedPartition): ReaderOfTopic | undefined {
    const { policies, settings } = this.#context.options;
    const route = this.#routes.get(topic)!;
    if (route.is === 'open') return route;
    const { view: name, reason } = route.why;
    if (name === undefined || reason === 'view_forbidden') return undefined;
    const view = policies.lastKafkaTopics(settings.stream)?.viewNamed(name);
    return view && { reader: { is: 'view', view }, topic: view.topic };
  }

  /** True for a view that somebody has paused or deleted. */
  #isClosed({ topic }: RequestedPartition): boolean {
    const route = this.#routes.get(topic)!;
    return route.is === 'closed' && (route.why.reason === 'view_paused' || route.why.reason === 'view_deleted');
  }

  /** Returns the view or group whose status shows the reader. One that the catalog doesn't have is never shown. */
  #groupOf({ reader, topic }: ReaderOfTopic): GroupKey | undefined {
    const { stream } = this.#context.options.settings;
    if (reader.is === 'view') return viewKey(stream, reader.view.name);
    if (reader.is === 'named' || isViewKey(reader) || reader.group.length > SOURCE_NAME_BYTES_MAX) return undefined;
    return { stream, topic, group: reader.group };
  }

  /** For a wait that no fault or problem explains. */
  #detailOf(asked: RequestedPartition, { topic }: ReaderOfTopic, answer: Answer | undefined): string {
    const error = answer?.fetched.error ?? KAFKA_ERRORS.none;
    if (error !== KAFKA_ERRORS.none) return `The broker answers with Kafka's error code ${error}.`;
    const route = this.#routes.get(asked.topic)!;
    if (route.is === 'closed') return STALL_CAUSES.unlisted;
    const needsLogin = 'mode' in route && route.mode === 'shared only';
    const { fallback } = this.#context.options.proxyState.baseReads.of(topic);
    if (needsLogin && fallback !== undefined && (answer === undefined || this.#doubted?.has(asked)))
      return `Winnow's principal can't fetch the base. ${fallback}`;
    return STALL_CAUSES[this.#causeOf(asked, answer, needsLogin)];
  }

  /** While the Fetch is under way, its phase holds up all its partitions. Afterwards each has its own cause. */
  #causeOf(asked: RequestedPartition, answer: Answer | undefined, needsLogin: boolean): StallCause {
    const phase = this.#phase;
    if (phase === 'forwarding' && this.#call.isWaitingForMemory()) return 'reply memory';
    if (phase !== undefined) return (phase === 'fetching' ? this.#read?.findStallCause(asked) : undefined) ?? phase;
    if (answer !== undefined && (answer.fetched.records.length > 0 || answer.ready !== undefined)) return 'unknown';
    const ofLog = this.#read?.findStallCause(asked);
    if (ofLog !== undefined) return ofLog;
    if (needsLogin) return 'login failed';
    if (this.#isThrottled) return 'reader throttled';
    return answer === undefined ? 'forwarding' : 'storage';
  }
}
