/** The state of `SharedPasses`: the passes that it keeps, and their sharers. */
import type { FetchedBatches } from '../../../connectors/kafka/client/fetched-batches.js';
import type { PassResults } from './pass-results.js';
import type { PlannedFilter } from './planned-filters.js';
import type { KeptResult } from './result-memory.js';

/** One reader of one partition. */
export class Sharer {
  readonly filter: PlannedFilter;
  /** The passes with results that this reader has yet to take, each with the index of its filter in the pass. */
  readonly passes = new Map<Pass, number>();
  #next = 0;
  #seenAtMs = 0;

  constructor(filter: PlannedFilter) {
    this.filter = filter;
  }

  /** The offset that it will ask for next. */
  get next(): number {
    return this.#next;
  }

  get seenAtMs(): number {
    return this.#seenAtMs;
  }

  noteAt(next: number, nowMs: number): void {
    this.#next = next;
    this.#seenAtMs = nowMs;
  }

  /** Returns the pass that has or will have its result for this offset. */
  passAt(offset: number): Pass | undefined {
    for (const pass of this.passes.keys()) if (this.#isIn(pass, offset)) return pass;
    return undefined;
  }

  /** The last offset for which the pass has or will have its result. */
  lastOffsetIn(pass: Pass): number {
    return pass.results?.of(this.passes.get(pass)!).lastOffset ?? pass.lastOffset;
  }

  /** Returns the last offset that this reader's own pass must cover from `from`, before shared results take over. */
  aloneUntil(from: number): number {
    let last = Infinity;
    for (const [pass, index] of this.passes) {
      const isInside = pass.from < from && this.#isIn(pass, from);
      const end = isInside && pass.results !== undefined ? pass.results.of(index).nextEnd(from - 1) : pass.from - 1;
      if (end >= from) last = Math.min(last, end);
    }
    return last;
  }

  join(pass: Pass, index: number): void {
    this.passes.set(pass, index);
    pass.sharers.add(this);
  }

  leave(pass: Pass): void {
    this.passes.delete(pass);
    pass.sharers.delete(this);
  }

  #isIn(pass: Pass, offset: number): boolean {
    return pass.from <= offset && offset <= pass.lastOffset && offset <= this.lastOffsetIn(pass);
  }
}

/** A group's id, or else the filter. */
export type Reader = number | PlannedFilter;

/** The readers of one partition that can take each other's results. */
export type Sharers = Map<Reader, Sharer>;

export interface Pass extends KeptResult {
  /** The offsets that it is to evaluate, or has evaluated. */
  readonly from: number;
  lastOffset: number;
  readonly sharers: Set<Sharer>;
  /** Resolves when a worker no longer runs it. */
  readonly ended: Promise<void>;
  /** Undefined while it runs. */
  results: PassResults | undefined;
  /** A copy of the batches that it read. */
  batches: FetchedBatches | undefined;
  /** The bytes that the pass holds, and its number of sharers when unneeded results were last freed. */
  bytes: number;
  keptFor: number;
  keptAtMs: number;
}
