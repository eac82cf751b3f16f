/**
 * Counts the batches of a segment for `winnow inspect`: how many there are, their codecs, and how transactions ended.
 */
import type { Batch, BatchDetails } from '../../engine/segment/batch.js';

/** Maximum number of open transactions to track. The count of open ones stops there. */
const PRODUCERS_MAX = 10_000;

export interface BatchReport {
  count: number;
  /** Batches with no deliverable record: control batches, and batches that compaction emptied. */
  without_records: number;
  /** Batches by codec, and by Kafka's magic. */
  readonly codecs: Record<string, number>;
  readonly magic?: Record<string, number>;
  /** Absent if no batch belongs to a transaction. */
  transactions?: { committed: number; aborted: number; open: number };
}

/** Sums up the batches of one segment as the cursor meets them. */
export class BatchSum {
  readonly #codecs = new Map<string, number>();
  readonly #magic = new Map<string, number>();
  readonly #open = new Set<bigint>();
  #count = 0;
  #withoutRecords = 0;
  #committed = 0;
  #aborted = 0;

  add({ codec, magic, transaction }: BatchDetails, batch: Batch): void {
    this.#count += 1;
    if (!batch.hasRecords) this.#withoutRecords += 1;
    this.#codecs.set(codec, (this.#codecs.get(codec) ?? 0) + 1);
    if (magic !== undefined) this.#magic.set(String(magic), (this.#magic.get(String(magic)) ?? 0) + 1);
    if (transaction === undefined) return;
    const { producerId, part } = transaction;
    if (part === 'records') {
      if (this.#open.size < PRODUCERS_MAX) this.#open.add(producerId);
      return;
    }
    this.#open.delete(producerId);
    if (part === 'commit') this.#committed += 1;
    else this.#aborted += 1;
  }

  /** Undefined if the segment has no batches. */
  report(): BatchReport | undefined {
    if (this.#count === 0) return undefined;
    const hasTransactions = this.#committed + this.#aborted + this.#open.size > 0;
    return {
      count: this.#count,
      without_records: this.#withoutRecords,
      codecs: Object.fromEntries(this.#codecs),
      ...(this.#magic.size === 0 ? {} : { magic: Object.fromEntries(this.#magic) }),
      ...(hasTransactions
        ? { transactions: { committed: this.#committed, aborted: this.#aborted, open: this.#open.size } }
        : {}),
    };
  }
}
