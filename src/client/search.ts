/**
 * Searches whole topics, and goes from one continuation to the next (docs/contract/search.md).
 *
 * Invariants:
 * - The loop ends without an error only at the end of the range or at `limit`, and only if everything that was skipped
 *   has been reported to `onProblem`, or was skipped because of `read_to_end: false`.
 * - Payloads stay JSON text, so no number in them is rounded.
 * - The sums in `progress` cover exactly what lies before its continuation. A request is repeated only before its
 *   first frame.
 */
import type { ErrorCode } from '../core/error-codes.js';
import { SEARCH_CUT_OFF } from '../api/search-cut-off.js';
import type { SearchFrame, SearchRequest } from '../api/browse/search.js';
import type { Warning } from '../api/warnings.js';
import { definitionBody, type FilterDefinition } from './change.js';
import type { Connection } from './connection.js';
import { ConnectionError, WinnowError } from './errors.js';
import { withRepeatedReads } from './repeated-reads.js';
import { readFrames } from './scan.js';
import { type SearchProgress, sumOfProgress } from './search-progress.js';

/** A match. `payload_json`, `key_json` and the members of `values_json` are JSON text. */
export type SearchRecord = Omit<SearchFrame<'record'>, 'frame' | 'payload' | 'key_value' | 'values'>;
/** A record that can't be evaluated, deleted or unread offsets, or an unreadable topic, partition or registry. */
export type SearchProblem = Omit<SearchFrame<'problem'>, 'frame'>;
export type SearchSummary = Omit<SearchFrame<'end'>, 'frame' | 'stop'> & {
  readonly stop: SearchFrame<'end'>['stop'] | 'error';
};

type Log = 'source' | 'topics' | 'store' | 'broker' | 'isolation' | 'partitions';
type Range = 'invert' | 'order' | 'offsets' | 'read_to_end' | 'follow' | 'key' | 'latest' | 'limit' | 'continuation';
type Result = 'select' | 'count_by' | 'every_ms' | 'count_each' | 'histogram' | 'max_value_bytes' | 'raw' | 'pad_times';
type Budgets = 'max_examined' | 'max_examined_bytes' | 'deadline_ms';

/** With a budget, the search is a single request. Values are cut only if you set `max_value_bytes`. */
export interface SearchOptions extends Pick<SearchRequest, Log | Range | Result | Budgets> {
  /** A filter, a revision of a saved filter, or the filter of a group. */
  readonly filter:
    | FilterDefinition
    | { readonly filter_id: number; readonly revision: number }
    | { readonly group: string };
  readonly since?: Date;
  readonly until?: Date;
  /** The `progress` of an earlier search with these options. This search resumes there, and adds to its sums. */
  readonly after?: SearchProgress | undefined;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: SearchProgress) => void;
  /** Without it, a problem makes the loop throw: after the last record or, with `follow`, at once. */
  readonly onProblem?: (problem: SearchProblem) => void;
}

/** More records may match than the search has given. */
export class SearchIncompleteError extends WinnowError {
  override readonly name = 'SearchIncompleteError';

  constructor(code: ErrorCode, why: string, retryable = false) {
    super(code, `The search is incomplete. ${why}`, { retryable });
  }
}

/** Iterate it once. Leaving the loop cancels the search. */
export class Search implements AsyncIterable<SearchRecord> {
  /** Warnings about the filter and `latest` are set before the first record. Later frames may add more. */
  warnings: readonly Warning[] = [];
  /** The topics that the option `topics` matched when the latest request began. Set before the first record. */
  topics: NonNullable<SearchFrame<'begin'>['topics']> = [];
  /** The searched partitions, each with its offset range. Set before the first record. */
  partitions: SearchSummary['partitions'] = [];
  /** The latest progress. Resuming from its continuation loses nothing, but repeats the records that came since. */
  progress: SearchProgress | undefined;
  /** Set when the last reply has ended, also if the loop then throws. */
  summary: SearchSummary | undefined;
  private readonly connection: Connection;
  private readonly options: SearchOptions;
  private requestWarnings: readonly Warning[] = [];
  private isStarted = false;
  private unreportedProblem: SearchProblem | undefined;

  constructor(connection: Connection, options: SearchOptions) {
    const { filter, since, until } = options;
    if (typeof filter !== 'object' || filter === null)
      throw new WinnowError('invalid_request', 'The filter must be an object, such as cel`total > 900`.');
    if ([since, until].some((time) => time !== undefined && !(time instanceof Date && time.getTime() >= 0)))
      throw new WinnowError('invalid_request', '`since` and `until` must be a Date, from 1970 on.');
    if (options.after !== undefined && options.continuation !== undefined)
      throw new WinnowError('invalid_request', '`after` has a continuation of its own. Remove `continuation`.');
    this.progress = options.after;
    this.connection = connection;
    this.options = options;
  }

  [Symbol.asyncIterator](): AsyncIterator<SearchRecord> {
    // A second loop would be empty, as if nothing had matched.
    if (this.isStarted) throw new WinnowError('invalid_request', 'A search can be read only once. Start another.');
    this.isStarted = true;
    return withRepeatedReads(this.replies(), this.connection);
  }

  /** Reads to the end, for a search that counts. It throws as the loop does, and keeps no records. */
  async finish(): Promise<SearchSummary> {
    const records = this[Symbol.asyncIterator]();
    while ((await records.next()).done !== true);
    return this.summary!;
  }

  private async *replies(): AsyncGenerator<SearchRecord, void, unknown> {
    const { filter, since, until, after, signal: _, onProgress: _a, onProblem: _b, ...given } = this.options;
    const body = {
      max_value_bytes: Number.MAX_SAFE_INTEGER,
      ...given,
      ...('filter' in filter ? definitionBody(filter) : 'group' in filter ? filter : { revision: filter }),
      since: since && { timestamp: since.getTime() * 1000 },
      until: until && { timestamp: until.getTime() * 1000 },
      json_as_text: true,
    };
    const hasBudget = (given.max_examined ?? given.max_examined_bytes ?? given.deadline_ms) !== undefined;
    const matchedMax = given.limit && given.limit + (after?.totals.matched ?? 0);
    for (;;) {
      const { continuation = given.continuation, totals } = this.progress ?? {};
      const limit = matchedMax && matchedMax - (totals?.matched ?? 0);
      const last = yield* this.reply({ ...body, continuation, limit });
      const stop = last.frame === 'end' ? last.stop : 'error';
      const isDone = stop === 'end_of_range' || this.progress!.totals.matched === matchedMax;
      if (stop !== 'error' && !isDone && !hasBudget) continue;
      const { partitions, is_complete } = last;
      this.summary = { ...this.progress!, stop, is_complete, partitions };
      const { problem } =
        last.frame === 'error' ? last : ([...(last.topics ?? []), ...partitions].find((one) => one.problem) ?? {});
      if (problem !== undefined) throw new SearchIncompleteError(problem.code, problem.detail, problem.retryable);
      if (!isDone)
        throw new SearchIncompleteError('unavailable', `It stopped early (${stop}). Pass on its continuation.`);
      if (this.unreportedProblem !== undefined) throw errorOf(this.unreportedProblem);
      const acceptsGaps = this.options.onProblem !== undefined || given.read_to_end === false;
      if (stop === 'end_of_range' && !is_complete && !acceptsGaps)
        throw new SearchIncompleteError('conflict', 'The service has not read all of the range.');
      if (this.summary.counts_approximate === true && this.options.onProblem === undefined)
        throw new SearchIncompleteError('too_large', 'Too many values to count. Set onProblem for approximate counts.');
      return;
    }
  }

  private async *reply(body: object): AsyncGenerator<SearchRecord, SearchFrame<'end' | 'error'>, unknown> {
    const { signal, follow, onProgress, onProblem } = this.options;
    const before = this.progress;
    const ask = { method: 'POST', path: '/v1/search', body, signal } as const;
    const exchange = await this.connection.withRetries(() => this.connection.open(ask, 'application/x-ndjson'), signal);
    for await (const frame of readFrames<SearchFrame>(exchange)) {
      if (frame.frame === 'record') yield frame;
      else if (frame.frame === 'begin') {
        this.warnings = this.requestWarnings = frame.warnings ?? this.requestWarnings;
        this.topics = frame.topics ?? [];
        this.partitions = frame.partitions;
      } else if (frame.frame === 'problem') {
        if (onProblem !== undefined) onProblem(frame);
        else if (follow === true) throw errorOf(frame);
        else this.unreportedProblem ??= frame;
      } else if ('totals' in frame) {
        this.warnings = [...this.requestWarnings, ...(frame.warnings ?? [])];
        this.progress = sumOfProgress(frame, before);
        onProgress?.(this.progress);
        if (frame.frame === 'progress') continue;
        const isRenewed =
          mayHaveExpired(frame, follow) && (await this.connection.withRetries(exchange.hasNewToken, signal));
        // The reply ended because the token expired. Treat that as a deadline, and continue with the new token.
        return isRenewed ? { ...frame, frame: 'end', stop: 'deadline' } : frame;
      }
    }
    throw new ConnectionError(`${SEARCH_CUT_OFF} More records may match.`);
  }
}

/** True if the error may be an expired token. False without progress, since a retry would fail at the same point. */
function mayHaveExpired(last: SearchFrame<'end' | 'error'>, follow = false): boolean {
  if (last.frame !== 'error' || last.problem.code !== 'forbidden' || last.problem.field !== undefined) return false;
  return follow || last.totals.examined > 0;
}

function errorOf({ topic, partition, offset, reason, detail = reason, deleted, problem }: SearchProblem): WinnowError {
  const what = problem?.detail ?? (deleted === undefined ? `${detail}.` : `${deleted} offsets were deleted unread.`);
  const place = offset === undefined ? '' : `Partition ${partition}, offset ${offset}: `;
  const where = topic === undefined ? '' : `Topic ${topic}. `;
  const code = problem?.code ?? (deleted === undefined ? 'conflict' : 'source_changed');
  return new SearchIncompleteError(code, `${where}${place}${what} Set onProblem to hear of each problem instead.`);
}
