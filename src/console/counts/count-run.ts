/** Has the service count all matches of a search, by field and by time, in one pass. It needs no DOM. */
import type { Winnow } from '../../client/client.js';
import { errorOf } from '../parts/use-load.js';
import type { SearchQuery } from '../search/question.js';
import { SearchReader } from '../search/reading.js';
import { intervalFor } from './chart.js';
import { type CountPlan, countsOfProgress, type MatchCounts } from './match-counts.js';

/** One record at each end of the range isn't enough: a log file may begin or end with lines that have no time. */
const EDGE_RECORDS = 100;

export class CountRun {
  /** Both are undefined until the service has answered. */
  reading: SearchReader | undefined;
  counts: MatchCounts | undefined;
  error: Error | undefined;
  readonly #winnow: Pick<Winnow, 'search'>;
  readonly #question: SearchQuery;
  readonly #plan: CountPlan;
  readonly #onChange: () => void;
  #running: AbortController | undefined;

  constructor(winnow: Pick<Winnow, 'search'>, question: SearchQuery, plan: CountPlan, onChange: () => void) {
    this.#winnow = winnow;
    this.#question = question;
    this.#plan = plan;
    this.#onChange = onChange;
  }

  get isBusy(): boolean {
    return this.#running !== undefined;
  }

  /** Starts or resumes counting, until the search ends or pauses to wait for the user. It never throws. */
  async resume(): Promise<void> {
    if (this.isBusy) return;
    const { signal } = (this.#running = new AbortController());
    this.error = undefined;
    this.#onChange();
    try {
      this.reading ??= await this.#open(signal);
      signal.throwIfAborted();
      await this.reading.read(Infinity);
      this.error = this.reading.error;
    } catch (thrown) {
      if (!signal.aborted) this.error = errorOf(thrown);
    }
    this.#running = undefined;
    this.#onChange();
  }

  stop(): void {
    this.#running?.abort();
    this.reading?.stop();
  }

  async #open(signal: AbortSignal): Promise<SearchReader> {
    const { paths, split } = this.#plan;
    const [firstMs, lastMs] = await Promise.all([this.#edgeMs('oldest', signal), this.#edgeMs('newest', signal)]);
    const everyMs = intervalFor(firstMs, lastMs, split !== undefined);
    const options = {
      ...this.#question,
      every_ms: everyMs,
      ...(split !== undefined && { count_by: [split] }),
      ...(paths.length > 0 && { count_each: [...paths] }),
    };
    return new SearchReader(this.#winnow, options, {
      onChange: this.#onChange,
      onProgress: (progress) => void (this.counts = countsOfProgress(progress, everyMs)),
    });
  }

  /** The range's first or last time. The intervals must be chosen before the count starts. */
  async #edgeMs(order: 'oldest' | 'newest', signal: AbortSignal): Promise<number> {
    const { latest: _, ...range } = this.#question;
    const filter = { dialect: 'cel', filter: 'true' } as const;
    const search = this.#winnow.search({ ...range, filter, order, limit: EDGE_RECORDS, max_value_bytes: 0, signal });
    for await (const { timestamp } of search) if (Number(timestamp) > 0) return Number(timestamp) / 1000;
    // A time range includes every record without a time, so an end of the range may have only such records.
    return Number((order === 'oldest' ? range.since : range.until) ?? 0);
  }
}
