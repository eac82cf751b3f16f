/**
 * Tracks one connection's pipelined requests, which are still in flight while the next request is read.
 *
 * Invariants:
 * - Replies keep the order of the requests: a reply is sent only once the previous reply is written.
 * - All requests in the pipeline are of one kind (`PipelineKind`). A lookup may send a second request to the broker.
 *   The answer could otherwise be stuck behind a relayed reply, which isn't read until that lookup is done.
 */
import { PIPELINED_MAX } from './limits.js';

/**
 * The kinds of pipelined request:
 * - `relayed`: the request's buffer is released once it is forwarded, and the reply stays unread in the broker's socket
 *   until the earlier replies are sent. So the request can have no `after` step in `handling.ts`.
 * - `lookup`: a small, read-only request for offsets. All its steps run at once, and only the finished reply waits.
 */
export type PipelineKind = keyof typeof PIPELINED_MAX;

export class Pipeline {
  readonly #onFault: (fault: unknown) => void;
  readonly #onEmpty: () => void;
  /** One promise per request, oldest first, which resolves when the request is answered. None rejects. */
  readonly #pending: Promise<void>[] = [];
  #kind: PipelineKind | undefined;

  constructor(onFault: (fault: unknown) => void, onEmpty: () => void) {
    this.#onFault = onFault;
    this.#onEmpty = onEmpty;
  }

  get isEmpty(): boolean {
    return this.#pending.length === 0;
  }

  /** Resolves when all requests now in the pipeline are answered. Undefined if the pipeline is empty. */
  get answered(): Promise<void> | undefined {
    return this.#pending.at(-1);
  }

  /** Resolves when a request of this kind may start. With another kind, or none, it waits for all earlier requests. */
  waitForCapacity(kind: PipelineKind | undefined): Promise<void> | undefined {
    return kind !== undefined && kind === this.#kind ? this.#pending.at(-PIPELINED_MAX[kind]) : this.answered;
  }

  add(kind: PipelineKind, sendReply: () => Promise<void>): void {
    const leave = (): void => {
      void this.#pending.shift();
      if (this.isEmpty) this.#onEmpty();
    };
    this.#kind = kind;
    this.#pending.push(Promise.resolve(this.answered).then(sendReply).catch(this.#onFault).then(leave));
  }
}
