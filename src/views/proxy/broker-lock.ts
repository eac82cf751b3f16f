/** A first-come, first-served lock on a client's broker connection, for the client's requests and Winnow's commits. */
export class BrokerLock {
  /** True while Winnow's own requests use the connection. */
  isLent = false;
  readonly #waiting: (() => void)[] = [];
  #isTaken = false;

  /** Returns undefined if the lock is free, as it is for nearly every request. */
  acquire(): Promise<void> | undefined {
    if (this.#isTaken) return new Promise((resolve) => this.#waiting.push(resolve));
    this.#isTaken = true;
    return undefined;
  }

  release(): void {
    const next = this.#waiting.shift();
    this.#isTaken = next !== undefined;
    next?.();
  }

  /** Runs Winnow's own requests between two of the client's. `onEnd` gets their failure, if they have failed. */
  async lend<Result>(
    work: () => Promise<Result>,
    isUsable: () => Promise<boolean>,
    onEnd: (fault?: unknown) => void,
  ): Promise<Result> {
    await this.acquire();
    let fault: unknown;
    try {
      this.isLent = await isUsable();
      if (!this.isLent) throw new Error("The connection can't be used now.");
      return await work().catch((thrown: unknown) => Promise.reject((fault = thrown)));
    } finally {
      this.isLent = false;
      this.release();
      onEnd(fault);
    }
  }

  /** Releases the lock until `waited` settles. */
  async releaseDuring(waited: Promise<unknown>): Promise<void> {
    this.release();
    try {
      await waited;
    } finally {
      await this.acquire();
    }
  }
}
