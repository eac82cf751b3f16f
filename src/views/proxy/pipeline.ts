/**
 * The requests of one connection that are on their way while its next request is read.
 *
 * Invariants:
 * - Each gets its *turn* when the reply before it is written.
 * - All are of one kind. Otherwise the answer to a lookup's second question could be stuck behind a relayed reply, which
 *   isn't read until that lookup is done.
 */
import { OVERLAPPING_MAX } from './limits.js';

/**
 * - `relayed`: its memory is free once it is sent, and its reply stays in the socket until its turn. So it can have no
 *   step `after`.
 * - `lookup`: it is small and changes nothing. All its steps run at once, and only the finished reply waits.
 */
export type Overlap = keyof typeof OVERLAPPING_MAX;

export class Pipeline {
  readonly #onFault: (fault: unknown) => void;
  readonly #onEmpty: () => void;
  /** The ends of the turns, oldest first. None rejects. */
  readonly #turns: Promise<void>[] = [];
  #kind: Overlap | undefined;

  constructor(onFault: (fault: unknown) => void, onEmpty: () => void) {
    this.#onFault = onFault;
    this.#onEmpty = onEmpty;
  }

  get isEmpty(): boolean {
    return this.#turns.length === 0;
  }

  /** Resolves when all that are here now have had their turns. */
  get answered(): Promise<void> | undefined {
    return this.#turns.at(-1);
  }

  /** Resolves when such a request may begin. One without a kind waits for all. */
  roomFor(kind: Overlap | undefined): Promise<void> | undefined {
    return kind !== undefined && kind === this.#kind ? this.#turns.at(-OVERLAPPING_MAX[kind]) : this.answered;
  }

  add(kind: Overlap, takeTurn: () => Promise<void>): void {
    const leave = (): void => {
      void this.#turns.shift();
      if (this.isEmpty) this.#onEmpty();
    };
    this.#kind = kind;
    this.#turns.push(Promise.resolve(this.answered).then(takeTurn).catch(this.#onFault).then(leave));
  }
}
