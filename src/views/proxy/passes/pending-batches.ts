/** The fetched batches of one partition, with a cursor at the first record that the filter has yet to evaluate. */
import type { FetchedBatches } from '../../../connectors/kafka/client/fetched-batches.js';

export class PendingBatches {
  readonly batches: FetchedBatches;
  /** The next offset to evaluate, and the position of the first batch that doesn't end before it. */
  next: number;
  at = 0;
  #isOutOfOrder = false;

  constructor(batches: FetchedBatches, from: number) {
    this.batches = batches;
    this.next = from;
    while (this.bytesLeft > 0 && batches.lastOffsetOf(this.at) < from) this.at = batches.endOf(this.at);
  }

  get bytesLeft(): number {
    return this.batches.bytes.length - this.at;
  }

  /** Why the next bytes can't be read, as far as the batches' headers show it. */
  get damage(): 'order' | 'length' | undefined {
    if (this.#isOutOfOrder) return 'order';
    return this.bytesLeft === 0 && this.batches.isBroken ? 'length' : undefined;
  }

  /**
   * Moves past `lastOffset`, which the batch at `lastAt` reached. It checks the order, because a job sees no earlier
   * batch.
   */
  pass(lastOffset: number, lastAt: number): void {
    const { batches } = this;
    this.next = lastOffset + 1;
    this.at = batches.lastOffsetOf(lastAt) < this.next ? batches.endOf(lastAt) : lastAt;
    this.#isOutOfOrder = this.at > lastAt && this.bytesLeft > 0 && batches.firstOffsetOf(this.at) < this.next;
  }

  /**
   * Compares the next batches with those in `evaluated`. Returns the last offset up to which they are the same, and
   * what to add to a position there to get the one here.
   */
  sameAs(evaluated: FetchedBatches): { readonly lastOffset: number; readonly shift: number } {
    const { batches } = this;
    const shift = this.at - new PendingBatches(evaluated, this.next).at;
    let lastOffset = this.next - 1;
    for (let at = this.at; at < batches.bytes.length && at - shift < evaluated.bytes.length; at = batches.endOf(at)) {
      if (!batches.isSame(at, evaluated, at - shift)) break;
      lastOffset = batches.lastOffsetOf(at);
    }
    return { lastOffset, shift };
  }
}
