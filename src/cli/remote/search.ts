/**
 * Runs a search of `winnow grep --address` on a service, and converts its frames to the local engine's events. So local
 * and remote results are printed, counted and reported by the same code.
 *
 * Invariant: a search that hasn't read its whole range, or up to its limit, gives a problem.
 */
import type { SearchProgress } from '../../client/search-progress.js';
import type { SearchOptions, SearchProblem } from '../../client/search.js';
import type { Winnow } from '../../client/winnow.js';
import { rowText } from '../../engine/scan/count/row-text.js';
import { noMisses } from '../../engine/scan/count/row.js';
import type { CountedRun } from '../../engine/scan/pages/plain-page.js';
import type { RowSpec } from '../../engine/scan/plan/spec.js';
import type { SearchQuery, SearchStatus, SearchTotals } from '../../search/query.js';
import type { Warning } from '../../api/warnings.js';
import { reconnectTimeoutMsOf, waitingText } from '../search/grep/reconnect.js';
import type { GrepEvent, GrepLog } from '../search/grep/search.js';
import { noteMisses } from '../search/grep/notes.js';
import type { GrepRun } from '../search/grep/shared.js';
import { warningLines } from '../warnings.js';
import { badRecordOf, matchOf } from './payloads.js';
import { type Reply, repliesOf } from './replies.js';

const NO_PROGRESS: SearchProgress = {
  totals: { examined: 0, examined_bytes: 0, matched: 0, broken: 0, deleted: 0, left_out: {} },
  continuation: '',
};

/** One search of one input. */
export class RemoteSearch {
  private readonly winnow: Winnow;
  private readonly run: GrepRun;
  private readonly log: GrepLog;
  private query: Partial<SearchQuery>;
  /** The warnings and failures that were already reported. Each continuation repeats them. */
  private readonly reportedKeys = new Set<string>();
  /** Failed partitions. They are held until the next progress frame, because a continuation may still read them. */
  private failures: SearchProblem[] = [];
  /** For each partition, the offset of the last bad record that was reported, so a second pass doesn't repeat it. */
  private readonly lastBad = new Map<string, number>();

  constructor(winnow: Winnow, run: GrepRun, log: GrepLog, query: Partial<SearchQuery>) {
    this.winnow = winnow;
    this.run = run;
    this.log = log;
    this.query = query;
  }

  async *events(signal: AbortSignal): AsyncGenerator<GrepEvent, void, void> {
    const { countBy } = this.query;
    const timeoutMs = reconnectTimeoutMsOf(this.run.options);
    let hasBegun = false;
    for await (const reply of repliesOf(this.winnow, { ...this.request(), signal }, timeoutMs)) {
      const { warnings, topics } = reply.search;
      for (const warning of warnings) await this.warn(warning);
      if (!hasBegun) yield { kind: 'opened', topics: topics.map(({ topic }) => topic) };
      hasBegun = true;
      if (reply.kind === 'record') yield { kind: 'found', found: [matchOf(reply.record, this.log.source.topic)] };
      else if (reply.kind === 'problem') yield* this.problemEvents(reply.frame);
      else if (reply.kind === 'waiting') await this.run.printer.message(waitingText(reply.problem, timeoutMs));
      else if (reply.kind === 'end') return yield* this.endEvents(reply);
      else if (countBy === undefined || isExact(reply.progress)) yield* this.progressEvents(reply.progress);
      else break;
    }
    // The service's counts are inexact, so search again and count the records here. The command can hold more distinct
    // values than a service, and reports each match that doesn't decode.
    this.query = { ...this.query, countBy: undefined };
    yield* this.events(signal);
  }

  private request(): SearchOptions {
    const { question, columns } = this.run;
    const { sinceUs, untilUs } = question;
    const { filter_text: text, passesToReport: _passes, takesTextList: _takes, ...options } = question.filter;
    const { topics, order, follow, latest, limit } = this.query;
    const { source, broker, store, partitions } = this.log;
    return {
      ...(broker === undefined ? { store: store! } : { broker }),
      ...(topics === undefined ? { source } : { source: { stream: source.stream }, topics: [...topics.names] }),
      ...(partitions && { partitions: [...partitions] }),
      filter: { ...options, filter: text },
      ...(question.isInverted && { invert: true }),
      ...(sinceUs !== undefined && { since: new Date(sinceUs / 1000) }),
      ...(untilUs !== undefined && { until: new Date(untilUs / 1000) }),
      ...(question.readsToEnd !== undefined && { read_to_end: question.readsToEnd }),
      ...(order && { order }),
      ...(follow && { follow }),
      ...(question.key !== undefined && { key: question.key }),
      ...(latest && { latest }),
      ...(limit && { limit }),
      ...(columns?.spec.padsTimes && { pad_times: true }),
      ...this.result(),
    };
  }

  private result(): Pick<SearchOptions, 'raw' | 'count_by' | 'every_ms'> {
    const { countsOnly, countBy } = this.query;
    // Only the totals are used, and this path needs no decoding.
    if (countsOnly === true) return { count_by: ['record.topic'] };
    if (countBy === undefined) return { raw: true };
    const { paths } = this;
    const { everyMs } = countBy.rows;
    return { ...(paths.length > 0 && { count_by: paths }), ...(everyMs && { every_ms: everyMs }) };
  }

  private get paths(): string[] {
    const { names, spec } = this.run.columns!;
    return names.slice(names.length - spec.fields.length);
  }

  private async warn(warning: Warning): Promise<void> {
    const { printer, question } = this.run;
    noteMisses(this.run, [warning]);
    if (!this.markReported(warning.hint, warning.position)) return;
    for (const line of warningLines(warning, question.filter.filter_text)) await printer.message(line);
  }

  private *problemEvents(frame: SearchProblem): Generator<GrepEvent, void, void> {
    const { topic, partition, offset, deleted, problem } = frame;
    const place = { kind: 'problem', ...(topic !== undefined && { topic }), partition: partition! } as const;
    if (offset === undefined) {
      if (partition !== undefined) {
        if (frame.unread === undefined) this.failures.push(frame);
        // Failed topics and wrong codecs are reported through the totals. Any other problem is the schema registry's.
      } else if (topic === undefined && problem?.code !== 'conflict') this.run.payloads.trouble ??= problem?.detail;
      yield { kind: 'found', found: [] };
    } else if (deleted !== undefined) {
      if (this.markReported(topic, partition, offset)) yield { ...place, offset, deleted };
    } else if (this.query.countsOnly === true && this.run.options.strict === true) {
      // The count must end at this record, so the reader starts again with records.
      yield { ...place, offset, reason: badRecordOf(frame).fault! };
    } else if (this.isNewBadRecord(`${partition} ${topic}`, offset)) {
      yield { kind: 'found', found: [badRecordOf(frame)] };
    }
  }

  private isNewBadRecord(partition: string, offset: number): boolean {
    const { countBy, order } = this.query;
    const last = this.lastBad.get(partition);
    if (countBy !== undefined) this.lastBad.set(partition, offset);
    return countBy !== undefined || last === undefined || (order === 'newest' ? offset < last : offset > last);
  }

  private *progressEvents(progress: SearchProgress): Generator<GrepEvent, void, void> {
    const { failures } = this;
    this.failures = [];
    const isLastOfReply = 'partitions' in progress;
    if (!isLastOfReply && (this.query.follow === true || this.run.options.strict === true))
      yield* this.failureEvents([...failures, ...(progress.topics ?? [])]);
    yield {
      kind: 'progress',
      ...statusOf(progress),
      ...(progress.keys_read !== undefined && { keysRead: progress.keys_read }),
      waiting: this.query.countBy === undefined ? 0 : progress.totals.matched,
      continuation: () => progress.continuation,
    };
  }

  /** A topic repeats the problem of its first failed partition, so partitions must come first. */
  private *failureEvents(parts: readonly SearchProblem[]): Generator<GrepEvent, void, void> {
    for (const { topic, partition, problem } of parts) {
      if (problem === undefined || !this.markReported(topic, partition)) continue;
      this.markReported(topic, undefined);
      const place = { ...(topic !== undefined && { topic }), ...(partition !== undefined && { partition }) };
      yield { kind: 'problem', ...place, problem };
    }
  }

  private *endEvents({ search, problem }: Extract<Reply, { kind: 'end' }>): Generator<GrepEvent, void, void> {
    const { progress = NO_PROGRESS, summary } = search;
    const { countBy } = this.query;
    const partitions = summary?.partitions ?? [];
    countBy?.take(runOf(progress, countBy.rows, this.paths));
    yield* this.failureEvents([...partitions, ...(progress.topics ?? [])]);
    // The problem of a search may only repeat that of a partition, which has made the exit code 2 already.
    const hasFailed = problem !== undefined && !partitions.some((part) => part.problem?.code === problem.code);
    const lacksKeys = this.query.latest === true && progress.totals.examined === 0;
    yield {
      kind: 'end',
      ...statusOf(progress),
      stop: summary?.stop === 'limit' ? 'limit' : 'end_of_range',
      ...(hasFailed && { stop: 'failed', problem: { ...problem, ...(lacksKeys && { field: '/latest' }) } }),
      isComplete: summary?.is_complete === true,
      partitions,
      continuation: progress.continuation,
    };
  }

  private markReported(...key: unknown[]): boolean {
    const { size } = this.reportedKeys;
    return this.reportedKeys.add(JSON.stringify(key)).size > size;
  }
}

function isExact({ counts_approximate, counts_undecoded }: SearchProgress): boolean {
  return counts_approximate !== true && counts_undecoded === undefined;
}

function statusOf({
  totals,
  topics,
  share_read,
  is_narrowed,
  reached_timestamp,
  held_back,
}: SearchProgress): SearchStatus {
  return {
    totals: totalsOf(totals),
    ...(topics && {
      topics: topics.map((one) => ({ ...one, totals: totalsOf(one.totals), heldBack: one.held_back ?? [] })),
    }),
    shareRead: share_read,
    shareExamined: share_read,
    ...(is_narrowed && { isNarrowed: true }),
    reachedUs: reached_timestamp,
    histogram: undefined,
    heldBack: held_back ?? [],
  };
}

function totalsOf({ examined_bytes, left_out, ...others }: SearchProgress['totals']): SearchTotals {
  return { ...others, examinedBytes: examined_bytes, leftOut: left_out };
}

/** Converts the service's counts to one `CountedRun`. It is never merged, so its offsets and times can be 0. */
function runOf({ counts = [], totals }: SearchProgress, spec: RowSpec, paths: readonly string[]): CountedRun {
  const rows = counts.map(({ timestamp, values_json: values = {} }) => {
    const row = paths.map((path) => (Object.hasOwn(values, path) ? values[path] : undefined));
    const interval = timestamp === undefined ? undefined : String(timestamp / 1000);
    return rowText(spec.everyMs === undefined ? row : [interval, ...row]);
  });
  const counted = { rows: rows.join('\n'), counts: Float64Array.from(counts, ({ count }) => count) };
  const span = { from: 0, to: 0, lowestUs: 0, highestUs: 0 };
  return { ...counted, ...span, misses: noMisses(spec), each: [], matched: totals.matched };
}
