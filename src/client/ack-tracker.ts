/**
 * Tracks which offset a reader may store for one partition (docs/contract/clients.md §4). It knows only offsets: no
 * network, time or records.
 *
 * Pages are added in reading order, but records may be finished in any order. `done` is the offset up to which every
 * returned record is finished. For example, if 3, 7 and 9 were returned and 3 and 9 are finished, `done` is 6.
 *
 * Invariants: `done` never reaches an unfinished record and never goes back. Memory grows only with open pages that
 * have records, because an empty page just extends the previous one.
 */
import { findFirstIndex } from '../core/binary-search.js';

/** A page that has unfinished records, or follows one that has. */
interface OpenPage {
  readonly firstRecord: number;
  readonly lastRecord: number;
  /** Offsets of its unfinished records, ascending: a `Set` keeps the order in which they came. */
  readonly unfinished: Set<number>;
  /** The last offset examined by this page and any empty pages after it. */
  end: number;
  /** The page's token that identifies the log at `end`. It is sent with the ack, to detect a replaced log. */
  logIdentity: string | undefined;
}

export class AckTracker {
  private readonly pages: OpenPage[] = [];
  private doneOffset: number | undefined;
  private doneIdentity: string | undefined;
  private highest = -1;

  /**
   * The highest offset that may be stored. Undefined until a record is finished, unless the first page was empty: this
   * reader knows nothing about the offsets before its start.
   */
  get done(): number | undefined {
    return this.doneOffset;
  }

  /** The log identity of the page that covers `done`. */
  get logIdentity(): string | undefined {
    return this.doneIdentity;
  }

  /** The first record that was returned and is not finished. */
  get unfinished(): number | undefined {
    // Finished pages at the front have already been removed.
    return this.pages[0]?.unfinished.values().next().value;
  }

  /** Pages with records that wait to be finished, or for an earlier page. */
  get openPages(): number {
    return this.pages.length;
  }

  /**
   * Adds the next page: its records' offsets in ascending order, and the last offset that it examined. Throws a
   * `RangeError` and changes nothing if the page doesn't follow the previous one.
   */
  add(offsets: readonly number[], end: number, logIdentity?: string): void {
    let before = this.highest;
    for (const offset of offsets) {
      if (offset <= before) throw new RangeError(`offset ${offset} does not follow ${before}`);
      before = offset;
    }
    if (end < before || end <= this.highest) throw new RangeError(`a page up to ${end} does not follow ${before}`);
    this.highest = end;
    const last = this.pages.at(-1);
    if (offsets.length > 0) {
      this.pages.push({ firstRecord: offsets[0]!, lastRecord: before, unfinished: new Set(offsets), end, logIdentity });
    } else if (last !== undefined) {
      last.end = end;
      last.logIdentity = logIdentity;
    } else {
      this.doneOffset = end;
      this.doneIdentity = logIdentity;
    }
    this.advance();
  }

  /** Marks a returned record as finished. Repeating it has no effect, and returns false. */
  finish(offset: number): boolean {
    const wasUnfinished = this.pages[this.pageOf(offset)]?.unfinished.delete(offset) === true;
    if (wasUnfinished) this.advance();
    return wasUnfinished;
  }

  /** Marks every returned record up to and including `offset` as finished. */
  finishThrough(offset: number): void {
    for (const { unfinished } of this.pages) {
      for (const one of unfinished) {
        if (one > offset) break;
        unfinished.delete(one);
      }
      if (unfinished.size > 0) break;
    }
    this.advance();
  }

  /** Index of the first page whose last record is not below `offset`. */
  private pageOf(offset: number): number {
    return findFirstIndex(this.pages.length, (index) => this.pages[index]!.lastRecord >= offset);
  }

  /** Removes finished pages at the front, and moves `done` to just below the first unfinished record. */
  private advance(): void {
    let finished = 0;
    while (this.pages[finished]?.unfinished.size === 0) {
      const { end, logIdentity } = this.pages[finished++]!;
      this.doneOffset = end;
      this.doneIdentity = logIdentity;
    }
    if (finished > 0) this.pages.splice(0, finished);
    const page = this.pages[0];
    if (page === undefined) return;
    const [next] = page.unfinished;
    if (next! - 1 <= (this.doneOffset ?? page.firstRecord - 1)) return;
    this.doneOffset = next! - 1;
    this.doneIdentity = page.logIdentity;
  }
}
