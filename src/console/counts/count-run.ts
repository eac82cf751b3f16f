/** Has the service count all matches of a search, by field and by time, in one pass. It needs no DOM. */
import type { Winnow } from '../../client/client.js';
import { errorOf } from '../parts/use-load.js';
import type { SearchQuery } from '../search/question.js';
import { SearchReader } from '../search/reading.js';
import { intervalFor } from './chart.js';
import { type CountPlan, countsOfProgress, type MatchCounts } from './match-counts.js';

/** One record at each end of the range isn't enough: a log file may begin with up to 1,000 lines without a time. */
const EDGE_RECORDS = 1000;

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
  /** The length of the intervals, in ms. The count starts again if this grows. */
  #everyMs = 0;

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
      this.#everyMs ||= await this.#guessIntervalMs(signal);
      do {
        signal.throwIfAborted();
        if (this.reading?.options.every_ms !== this.#everyMs) this.reading = this.#open();
        await this.reading.read(Infinity);
      } while (this.reading.options.every_ms !== this.#everyMs);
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

  #open(): SearchReader {
    const [{ paths, split }, everyMs] = [this.#plan, this.#everyMs];
    const options = {
      ...this.#question,
      every_ms: everyMs,
      ...(split !== undefined && { count_by: [split] }),
      ...(paths.length > 0 && { count_each: [...paths] }),
    };
    return new SearchReader(this.#winnow, options, {
      onChange: this.#onChange,
      onProgress: (progress) => {
        this.counts = countsOfProgress(progress, everyMs);
        if (this.counts.isApproximate) this.#widenIntervals(this.counts);
      },
    });
  }

  /**
   * Restarts the count with longer intervals if the matches span more time than the first and last record suggested, as
   * after `cat app.log app.log.1`. The earliest and the latest tenth of the intervals are ignored, as possible outliers.
   */
  #widenIntervals({ intervals, everyMs }: MatchCounts): void {
    const starts = intervals.flatMap(({ startMs }) => (startMs > 0 ? startMs : [])).toSorted((a, b) => a - b);
    const outliers = Math.floor(starts.length / 10);
    const longerMs = intervalFor(starts[outliers] ?? 0, starts.at(-1 - outliers) ?? 0, this.#plan.split !== undefined);
    if (longerMs <= everyMs) return;
    this.#everyMs = longerMs;
    this.reading!.stop();
  }

  async #guessIntervalMs(signal: AbortSignal): Promise<number> {
    const [firstMs, lastMs] = await Promise.all([this.#edgeMs('oldest', signal), this.#edgeMs('newest', signal)]);
    return intervalFor(firstMs, lastMs, this.#plan.split !== undefined);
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
