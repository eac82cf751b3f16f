/**
 * Leads a client to the log's start after retention has passed its offset, if its library reports that loss to the
 * program (docs/contract/kafka-progress.md "Retention"). Such a library resets on the connection on which it fetches.
 *
 * After OFFSET_OUT_OF_RANGE, a ListOffsets request may be the client's reset, or a batch job's `endOffsets`. So the
 * first answer is the true one. If the client then fetches there, it has reset: it gets the error again, and its next
 * ListOffsets gets the old offset, which `list-offsets.ts` raises to the log's start.
 */
import type { OvertakenNote } from '../../../server/catalog/groups/start-note.js';
import { START_MS } from '../../../core/limits/start-limits.js';

export class Overtaken {
  /** After that, the group may have ended its reset on another connection, so only its note counts. */
  readonly untilMs: number;
  readonly #offset: number;
  /** The lowest and the highest answer. A program may ask for the end between the reset and its Fetch. */
  #answers: readonly [number, number];
  #stage: 'refused' | 'sent back' | 'refused again' = 'refused';

  /** `offset` is that of the Fetch which was out of range. A note may know of a reset on an earlier connection. */
  constructor({ offset, answers = [Infinity, -Infinity] }: Pick<OvertakenNote, 'offset' | 'answers'>, nowMs: number) {
    this.untilMs = nowMs + START_MS;
    this.#offset = offset;
    this.#answers = answers;
  }

  noteError(): void {
    if (this.#stage === 'sent back') this.#stage = 'refused again';
  }

  /** Call it for a ListOffsets by time or for the end. Returns the offset that replaces the broker's answer. */
  noteAnswer(answer: number): number | undefined {
    this.#answers = [Math.min(this.#answers[0], answer), Math.max(this.#answers[1], answer)];
    return this.#stage === 'refused again' ? this.#offset : undefined;
  }

  /** Sets a Fetch that has just jumped ahead back to the old offset. Returns false once the client is elsewhere. */
  staysOutOfRange(asked: { offset: bigint }): boolean {
    const [offset, [lowest, highest]] = [Number(asked.offset), this.#answers];
    if (this.#stage !== 'refused again' && offset >= lowest && offset <= highest && this.#offset < offset) {
      this.#stage = 'sent back';
      asked.offset = BigInt(this.#offset);
    }
    return Number(asked.offset) === this.#offset;
  }
}
