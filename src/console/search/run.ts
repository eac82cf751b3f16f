/**
 * The rows of the search that the screen shows: it loads them page by page, follows new records, and bounds both. It
 * needs no DOM.
 *
 * Live mode runs two searches: `live` starts at the partitions' ends, and `past` delivers only what lies before them.
 * Invariant: the rows have no gap and no repeat. So once the oldest live rows are dropped, all `past` rows are too.
 */
import type { SearchProgress, SearchRecord, Winnow } from '../../client/client.js';
import type { SearchQuery } from './question.js';
import { partKey, SearchReader } from './reading.js';

export const LIMITS = {
  /** The first page. Later ones double what is there, up to ten times this. */
  pageRows: 1000,
  /** More rows are too tall for a browser to scroll. */
  rows: 100_000,
  /** A live search builds its rows anew for each redraw, so it keeps fewer. */
  liveRows: 10_000,
  /** The size of the records' JSON, for past and live rows each. A tab can hold a few times that. */
  bytes: 100_000_000,
};

/** Values are truncated to this, which covers the columns of most records. The detail panel fetches the whole. */
const VALUE_BYTES_MAX = 16_384;

/** Faster redraws can't be read, and would take the time that scrolling needs. */
const REDRAW_MS = 200;

/** A search from this offset on starts at the present end of each partition. */
const FROM_END = { start: Number.MAX_SAFE_INTEGER };

/** A live search reports progress every second. It counts as lagging if it hasn't been at the end for this long. */
const BEHIND_MS = 3000;

/** While a store's end is unknown, `share_read` is missing. Fewer records than this per report mean "caught up". */
const BACKLOG_RECORDS = 1000;

export class SearchRun {
  /** Replaced by a new array after each change. */
  rows: readonly SearchRecord[] = [];
  /** How many live matches aren't shown yet, because the table is frozen (`hold`). */
  waiting = 0;
  /** How many of the oldest matches were dropped to stay within the limits. */
  dropped = 0;
  readonly past: SearchReader;
  readonly live: SearchReader | undefined;
  readonly question: SearchQuery;
  /** Awaited before each follow-up request of the live search, which then catches up. Used to pause a hidden tab. */
  waitUntilVisible: (() => Promise<unknown>) | undefined;
  readonly #onRedraw: () => void;
  readonly #limits: typeof LIMITS;
  readonly #past = new Rows();
  /** Oldest first. */
  readonly #fresh = new Rows();
  #shownFresh: readonly SearchRecord[] = [];
  #shownMatches = 0;
  /** True if the user has come to the last row. Its page may not have ended yet. */
  #wantsMore = false;
  #isHeld = false;
  #caughtUpAtMs = Infinity;
  #examinedBefore = 0;
  #isRedrawDue = false;

  constructor(
    winnow: Pick<Winnow, 'search'>,
    question: SearchQuery,
    isLive: boolean,
    onRedraw: () => void,
    limits = LIMITS,
  ) {
    const options = { ...question, max_value_bytes: VALUE_BYTES_MAX };
    const onChange = (): void => this.#redrawSoon();
    this.question = question;
    this.#onRedraw = onRedraw;
    this.#limits = limits;
    this.past = new SearchReader(winnow, options, { onChange, onRecord: (record) => this.#addPast(record) });
    if (!isLive) return;
    const { since: _since, ...always } = options;
    this.live = new SearchReader(
      winnow,
      { ...always, order: 'oldest', follow: true, offsets: FROM_END },
      {
        onChange,
        onRecord: (record) => this.#addFresh(record),
        onProgress: (progress) => this.#followed(progress),
        beforeNextRequest: async () => this.waitUntilVisible?.(),
      },
    );
  }

  /** True if no more past records may be loaded. */
  get isFull(): boolean {
    const { rows, bytes } = this.#limits;
    return this.dropped > 0 || this.past.matches >= rows || this.#past.bytes >= bytes;
  }

  /** How far a live search lags, or 0. Record timestamps may be old or missing, so they can only lower the figure. */
  behindMs(nowMs: number): number {
    const reachedUs = Math.max(
      this.live?.progress?.reached_timestamp ?? 0,
      Number(this.#fresh.records.at(-1)?.timestamp ?? 0),
    );
    const behindMs = nowMs - Math.max(this.#caughtUpAtMs, reachedUs / 1000);
    return behindMs > BEHIND_MS ? behindMs : 0;
  }

  /** Starts the search, or goes on after whatever stopped it. */
  resume(): void {
    void this.live?.read();
    if (this.live === undefined || this.live.progress !== undefined) this.#readPast();
  }

  /** Loads the next page when the user scrolls to the end, but not if the search was stopped or has failed. */
  more(): void {
    this.#wantsMore = this.rows.length === this.#shownFresh.length + this.#past.records.length;
    this.#redrawSoon();
  }

  stop(): void {
    this.#wantsMore = false;
    this.past.stop();
    this.live?.stop();
  }

  /** Keeps new live records out of the rows, or lets them in. */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
    if (!isHeld) this.#redrawSoon();
  }

  #readPast(): void {
    const { pageRows, rows } = this.#limits;
    const { matches } = this.past;
    if (!this.isFull) void this.past.read(Math.min(Math.max(pageRows, matches), 10 * pageRows, rows - matches));
  }

  #addPast(record: SearchRecord): void {
    this.#past.add(record);
    this.#wantsMore = false;
    if (this.#past.bytes >= this.#limits.bytes) this.past.stop();
    this.#redrawSoon();
  }

  #addFresh(record: SearchRecord): void {
    const fresh = this.#fresh;
    fresh.add(record);
    // A tenth at a time, because each drop moves all the others.
    while (fresh.records.length > this.#limits.liveRows || fresh.bytes > this.#limits.bytes)
      fresh.dropFirst(Math.ceil(fresh.records.length / 10));
    this.#redrawSoon();
  }

  #followed({ share_read }: SearchProgress): void {
    const { partitions, examined } = this.live!;
    const isAtEnd = share_read === undefined ? examined - this.#examinedBefore < BACKLOG_RECORDS : share_read === 1;
    if (isAtEnd || this.past.phase === 'new') this.#caughtUpAtMs = Date.now();
    this.#examinedBefore = examined;
    if (this.past.phase !== 'new') return;
    for (const part of partitions) this.past.lastOffsets.set(partKey(part), part.range?.start ?? Infinity);
    // A partition that is added later is read in full by the live search, so `past` skips it.
    this.past.lastOfOthers = 0;
    this.#readPast();
  }

  /** The first change shows at once, and later ones together. */
  #redrawSoon(): void {
    if (!this.#isRedrawDue) setTimeout(() => this.#redraw(), this.rows.length === 0 ? 0 : REDRAW_MS);
    this.#isRedrawDue = true;
  }

  #redraw(): void {
    const matches = this.live?.matches ?? 0;
    this.#isRedrawDue = false;
    const hasNewMatches = !this.#isHeld && matches > this.#shownMatches;
    if (hasNewMatches) [this.#shownFresh, this.#shownMatches] = [this.#fresh.records.toReversed(), matches];
    this.waiting = matches - this.#shownMatches;
    if (this.#shownFresh.length < this.#shownMatches) {
      this.past.stop();
      this.#past.dropFirst(Infinity);
      this.dropped = this.#shownMatches - this.#shownFresh.length + this.past.matches;
    }
    if (hasNewMatches || this.rows.length !== this.#shownFresh.length + this.#past.records.length)
      this.rows = this.#shownFresh.concat(this.#past.records);
    if (this.past.phase === 'paused' && this.#wantsMore) this.#readPast();
    this.#onRedraw();
  }
}

class Rows {
  readonly records: SearchRecord[] = [];
  bytes = 0;
  readonly #sizes: number[] = [];

  add(record: SearchRecord): void {
    const size = JSON.stringify(record).length;
    this.records.push(record);
    this.#sizes.push(size);
    this.bytes += size;
  }

  dropFirst(count: number): void {
    this.records.splice(0, count);
    for (const size of this.#sizes.splice(0, count)) this.bytes -= size;
  }
}
