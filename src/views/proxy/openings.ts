/**
 * Bounds how many connections to one broker are being opened at once. After a restart all clients come together, and
 * their handshakes would all be slow, and time out together. The newest goes first, as in `arrivals.ts`.
 *
 * Invariant: each broker has its own queue, and once an attempt has timed out while none was answered, all who wait fail.
 */

/** Below a broker's `socket.listen.backlog.size` of 50. With TLS at 30 ms, it still allows 500 connections a second. */
export const OPENINGS_MAX = 32;

export type Attempt = 'answered' | 'timed out';

interface Queue {
  opening: number;
  /** How many attempts the broker has answered, if only with a refusal. */
  answered: number;
  /** Oldest first. `kafka.connections_max` bounds them. */
  readonly waiting: ((hasTurn: boolean) => void)[];
}

export class Openings {
  readonly #queues = new Map<string, Queue>();

  /** Calls `open` when it has its turn, unless the broker has proved silent by then. Returns whether it was called. */
  async inTurn(broker: string, open: (hasWaited: boolean) => Promise<Attempt>): Promise<boolean> {
    const queue = this.#queues.get(broker) ?? { opening: 0, answered: 0, waiting: [] };
    this.#queues.set(broker, queue);
    const mustWait = queue.opening === OPENINGS_MAX;
    if (!mustWait) queue.opening += 1;
    else if (!(await new Promise<boolean>((resolve) => queue.waiting.push(resolve)))) return false;
    const { answered } = queue;
    try {
      if ((await open(mustWait)) === 'answered') queue.answered += 1;
      else if (queue.answered === answered) for (const tell of queue.waiting.splice(0)) tell(false);
      return true;
    } finally {
      const next = queue.waiting.pop();
      if (next !== undefined) next(true);
      else if (--queue.opening === 0) this.#queues.delete(broker);
    }
  }
}
