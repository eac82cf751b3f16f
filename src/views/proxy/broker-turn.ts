/** A first-come, first-served lock on a client's broker connection, for the client's requests and Winnow's commits. */
export class BrokerTurn {
  readonly #waiting: (() => void)[] = [];
  #isTaken = false;

  /** PERF: returns undefined if the turn is free, as it is for nearly every request. */
  take(): Promise<void> | undefined {
    if (this.#isTaken) return new Promise((resolve) => this.#waiting.push(resolve));
    this.#isTaken = true;
    return undefined;
  }

  give(): void {
    const next = this.#waiting.shift();
    this.#isTaken = next !== undefined;
    next?.();
  }

  /** Gives the turn away until `waited` settles. */
  async giveDuring(waited: Promise<unknown>): Promise<void> {
    this.give();
    try {
      await waited;
    } finally {
      await this.take();
    }
  }
}
