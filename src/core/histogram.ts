/**
 * Counts examined and matched records by time.
 *
 * Invariant: a bucket is 1, 2, 4, 8 … ms wide, and starts at a multiple of its width. So any two histograms can be
 * added. Only buckets with records are kept, so one record with a wrong time doesn't widen them all.
 */

/** About as many bars as a chart has room for. With more buckets than this, the bucket width is doubled. */
const BUCKETS_MAX = 256;

export interface Bucket {
  readonly startUs: number;
  examined: number;
  matched: number;
}

export interface TimeCounts {
  readonly widthUs: number;
  /** Ascending. Records without a time count as time 0. */
  readonly buckets: readonly Bucket[];
}

export class Histogram {
  widthUs: number;
  #buckets = new Map<number, Bucket>();
  /** Records that follow each other mostly share a bucket. */
  #last: Bucket | undefined;

  constructor(widthUs = 1000) {
    this.widthUs = widthUs;
  }

  add(timeUs: number, examined: number, matched: number): void {
    let bucket = this.#last;
    if (bucket === undefined || timeUs < bucket.startUs || timeUs >= bucket.startUs + this.widthUs) {
      const startUs = timeUs - (timeUs % this.widthUs);
      bucket = this.#buckets.get(startUs);
      if (bucket === undefined) this.#buckets.set(startUs, (bucket = { startUs, examined: 0, matched: 0 }));
      this.#last = bucket;
    }
    bucket.examined += examined;
    bucket.matched += matched;
    if (this.#buckets.size > BUCKETS_MAX) this.#widen(this.widthUs * 2);
  }

  merge({ widthUs, buckets }: TimeCounts): void {
    if (widthUs > this.widthUs) this.#widen(widthUs);
    for (const { startUs, examined, matched } of buckets) this.add(startUs, examined, matched);
  }

  counts(): TimeCounts {
    const buckets = [...this.#buckets.values()].map((bucket) => ({ ...bucket }));
    return { widthUs: this.widthUs, buckets: buckets.toSorted((a, b) => a.startUs - b.startUs) };
  }

  #widen(widthUs: number): void {
    const narrow = this.counts();
    this.widthUs = widthUs;
    this.#buckets = new Map();
    this.#last = undefined;
    this.merge(narrow);
  }
}
