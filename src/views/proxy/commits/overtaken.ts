/**
 * Leads a client to the log's start after retention has passed its offset, if its library reports that loss to the
 * program (docs/contract/kafka-progress.md "Retention"). Such a library resets on the connection on which it fetches.
 *
 * After OFFSET_OUT_OF_RANGE, a ListOffsets request may be the client's reset, or a batch job's `endOffsets`. So the
 * first answer is the true one. If the client then fetches there, it has reset: it gets the error again, and its next
 * ListOffsets gets the old offset, which `list-offsets.ts` raises to the log's start.
 */
import type { OvertakenNote } from '../../../server/catalog/groups/start-note.js';

export class Overtaken {
  readonly #offset: number;
  /** The lowest answer. A program may ask for the end between the reset and its Fetch. */
  #resetTo: number;
  #stage: 'refused' | 'sent back' | 'refused again' = 'refused';

  /** `offset` is that of the Fetch which was out of range. A note may know of a reset on an earlier connection. */
  constructor({ offset, answers }: Pick<OvertakenNote, 'offset' | 'answers'>) {
    this.#offset = offset;
    this.#resetTo = answers?.[0] ?? Infinity;
  }

  noteError(): void {
    if (this.#stage === 'sent back') this.#stage = 'refused again';
  }

  /** Call it for a ListOffsets by time or for the end. Returns the offset that replaces the broker's answer. */
  noteAnswer(answer: number): number | undefined {
    this.#resetTo = Math.min(this.#resetTo, answer);
    return this.#stage === 'refused again' ? this.#offset : undefined;
  }

  /** Sets a Fetch that has just jumped ahead back to the old offset. Returns false once the client is elsewhere. */
  staysOutOfRange(asked: { offset: bigint }): boolean {
    if (this.#stage !== 'refused again' && asked.offset >= this.#resetTo && this.#offset < this.#resetTo) {
      this.#stage = 'sent back';
      asked.offset = BigInt(this.#offset);
    }
    return Number(asked.offset) === this.#offset;
  }
}
