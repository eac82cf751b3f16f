/**
 * Searches a whole topic, and goes from one continuation to the next (docs/contract/search.md).
 *
 * Invariants:
 * - The loop ends without an error only at the end of the range or at `limit`, and only if `onProblem` has heard of
 *   all that was skipped.
 * - Payloads stay JSON text, so no number in them is rounded.
 */
import type { ErrorCode } from '../core/error-codes.js';
import type { SearchFrame, SearchRequest } from '../wire/browse/search.js';
import type { Warning } from '../wire/warnings.js';
import { definitionBody } from './change.js';
import type { Connection } from './connection.js';
import { ConnectionError, WinnowError } from './errors.js';
import { framesOf } from './scan.js';
import type { ViewFilter } from './view.js';

/** A match. `payload_json` and `key_json` are JSON text. */
export type SearchRecord = Omit<SearchFrame<'record'>, 'frame' | 'payload' | 'key_value'>;
/** A record that can't be judged, deleted or unread offsets, or a partition or registry that can't be read. */
export type SearchProblem = Omit<SearchFrame<'problem'>, 'frame'>;
/** Its `totals` count all requests of the search, and its `histogram` only the current one. */
export type SearchProgress = Omit<SearchFrame<'progress'>, 'frame'>;
export type SearchSummary = Omit<SearchFrame<'end'>, 'frame' | 'stop'> & {
  readonly stop: SearchFrame<'end'>['stop'] | 'error';
};

type Passed = 'source' | 'store' | 'broker' | 'isolation' | 'partitions' | 'order' | 'offsets' | 'follow' | 'limit';
type Budgets = 'max_examined' | 'max_examined_bytes' | 'deadline_ms';

/** With a budget, the search is a single request. Values are cut only if you set `max_value_bytes`. */
export interface SearchOptions extends Pick<
  SearchRequest,
  Passed | Budgets | 'read_to_end' | 'continuation' | 'histogram' | 'max_value_bytes' | 'raw'
> {
  /** A filter, a revision of a saved one, or that of a group. */
  readonly filter: ViewFilter | { readonly group: string };
  readonly since?: Date;
  readonly until?: Date;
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
  /** About the filter. They are there before the first record. */
  warnings: readonly Warning[] = [];
  /** Each with its range. They are there before the first record. */
  partitions: SearchSummary['partitions'] = [];
  /** The latest. Its continuation loses nothing, but repeats the records that came after it. */
  progress: SearchProgress | undefined;
  /** Set when the last reply has ended, also if the loop then throws. */
  summary: SearchSummary | undefined;
  private readonly connection: Connection;
  private readonly options: SearchOptions;
  private isStarted = false;
  private unheard: SearchProblem | undefined;

  constructor(connection: Connection, options: SearchOptions) {
    const { filter, since, until } = options;
    if (typeof filter !== 'object' || filter === null)
      throw new WinnowError('invalid_request', 'The filter must be an object, such as cel`total > 900`.');
    if ([since, until].some((time) => time !== undefined && !(time instanceof Date && time.getTime() >= 0)))
      throw new WinnowError('invalid_request', '`since` and `until` must be a Date, from 1970 on.');
    this.connection = connection;
    this.options = options;
  }

  [Symbol.asyncIterator](): AsyncIterator<SearchRecord> {
    // A second loop would be empty, as if nothing had matched.
    if (this.isStarted) throw new WinnowError('invalid_request', 'A search can be read only once. Start another.');
    this.isStarted = true;
    return this.replies();
  }

  private async *replies(): AsyncGenerator<SearchRecord, void, void> {
    const { filter, since, until, signal: _, onProgress: _a, onProblem: _b, ...given } = this.options;
    const body = {
      max_value_bytes: Number.MAX_SAFE_INTEGER,
      ...given,
      ...('filter' in filter ? definitionBody(filter) : 'group' in filter ? filter : { revision: filter }),
      since: since && { timestamp: since.getTime() * 1000 },
      until: until && { timestamp: until.getTime() * 1000 },
      json_as_text: true,
    };
    const hasBudget = (given.max_examined ?? given.max_examined_bytes ?? given.deadline_ms) !== undefined;
    for (;;) {
      const { continuation = given.continuation, totals } = this.progress ?? {};
      const limit = given.limit && given.limit - (totals?.matched ?? 0);
      const last = yield* this.reply({ ...body, continuation, limit });
      const stop = last.frame === 'end' ? last.stop : 'error';
      const isDone = stop === 'end_of_range' || this.progress!.totals.matched === given.limit;
      if (stop !== 'error' && !isDone && !hasBudget) continue;
      const { partitions, is_complete } = last;
      this.summary = { ...this.progress!, stop, is_complete, partitions };
      const { problem } = last.frame === 'error' ? last : (partitions.find((one) => one.problem) ?? {});
      if (problem !== undefined) throw new SearchIncompleteError(problem.code, problem.detail, problem.retryable);
      if (!isDone)
        throw new SearchIncompleteError('unavailable', `It stopped early (${stop}). Pass on its continuation.`);
      if (this.unheard !== undefined) throw errorOf(this.unheard);
      return;
    }
  }

  private async *reply(body: object): AsyncGenerator<SearchRecord, SearchFrame<'end' | 'error'>, void> {
    const { signal, follow, onProgress, onProblem } = this.options;
    const before = this.progress?.totals;
    const ask = { method: 'POST', path: '/v1/search', body, signal } as const;
    const exchange = await this.connection.retried(() => this.connection.open(ask, 'application/x-ndjson'), signal);
    for await (const frame of framesOf<SearchFrame>(exchange)) {
      if (frame.frame === 'record') yield frame;
      else if (frame.frame === 'begin') {
        this.warnings = frame.warnings ?? this.warnings;
        this.partitions = frame.partitions;
      } else if (frame.frame === 'problem') {
        if (onProblem !== undefined) onProblem(frame);
        else if (follow === true) throw errorOf(frame);
        else this.unheard ??= frame;
      } else if ('totals' in frame) {
        this.progress = { ...frame, totals: sumOf(frame.totals, before) };
        onProgress?.(this.progress);
        if (frame.frame !== 'progress') return frame;
      }
    }
    throw new ConnectionError("The search's reply was cut off before its last frame. More records may match.");
  }
}

function errorOf({ partition, offset, reason, detail = reason, deleted, problem }: SearchProblem): WinnowError {
  const what = problem?.detail ?? (deleted === undefined ? `${detail}.` : `${deleted} offsets were deleted unread.`);
  const place = offset === undefined ? '' : `Partition ${partition}, offset ${offset}: `;
  const code = problem?.code ?? (deleted === undefined ? 'conflict' : 'source_changed');
  return new SearchIncompleteError(code, `${place}${what} Set onProblem to hear of each problem instead.`);
}

/** Adds up counts, also those in nested objects. */
function sumOf<Counts extends object>(counts: Counts, before: Counts | undefined): Counts {
  const sum: Record<string, unknown> = { ...before };
  for (const [name, count] of Object.entries(counts))
    sum[name] = typeof count === 'number' ? count + Number(sum[name] ?? 0) : sumOf(count, sum[name]);
  return sum as Counts;
}
