/**
 * Limits the concurrent connection attempts to each broker. After a restart all clients arrive together, and without a
 * limit their handshakes would all be slow and time out together. The newest waiter goes first, as in `arrivals.ts`.
 *
 * Invariant: each broker has its own queue. If an attempt times out and the broker has answered no other attempt in the
 * meantime, all waiters in that queue fail.
 */

/** Below a broker's `socket.listen.backlog.size` of 50. With TLS at 30 ms, it still allows 500 connections a second. */
export const CONNECTS_MAX = 32;

export type Attempt = 'answered' | 'timed out';

interface Queue {
  connecting: number;
  /** How many attempts the broker has answered, if only with a refusal. */
  answered: number;
  /** The waiting attempts, oldest first. `kafka.connections_max` limits their number. */
  readonly waiting: ((mayConnect: boolean) => void)[];
}

export class ConnectLimiter {
  readonly #queues = new Map<string, Queue>();

  /** Calls `open` when a slot is free. Returns false, without calling it, if the broker proves unresponsive first. */
  async enqueue(broker: string, open: (hasWaited: boolean) => Promise<Attempt>): Promise<boolean> {
    const queue = this.#queues.getOrInsertComputed(broker, () => ({ connecting: 0, answered: 0, waiting: [] }));
    const mustWait = queue.connecting === CONNECTS_MAX;
    if (!mustWait) queue.connecting += 1;
    else if (!(await new Promise<boolean>((resolve) => queue.waiting.push(resolve)))) return false;
    const { answered } = queue;
    try {
      if ((await open(mustWait)) === 'answered') queue.answered += 1;
      else if (queue.answered === answered) for (const tell of queue.waiting.splice(0)) tell(false);
      return true;
    } finally {
      const next = queue.waiting.pop();
      if (next !== undefined) next(true);
      else if (--queue.connecting === 0) this.#queues.delete(broker);
    }
  }
}
