/**
 * Runs one batch at a time. All that is asked meanwhile shares the next, in its order. So a slow server costs each
 * caller a few round trips, and not one for every caller before it.
 */

interface Waiting<Part, Answer> {
  readonly part: Part;
  resolve(answer: Answer): void;
  reject(thrown: unknown): void;
}

export class BatchQueue<Part, Answer> {
  readonly #run: (parts: readonly Part[]) => Promise<readonly Answer[]>;
  readonly #partsMax: number;
  readonly #waiting: Waiting<Part, Answer>[] = [];

  /** `run` answers its parts in their order. */
  constructor(run: (parts: readonly Part[]) => Promise<readonly Answer[]>, partsMax: number) {
    this.#run = run;
    this.#partsMax = partsMax;
  }

  /** If a batch fails, so do all parts behind it. So none overtakes another, and an outage builds no queue. */
  ask(part: Part): Promise<Answer> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.push({ part, resolve, reject }) === 1) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    while (this.#waiting.length > 0) {
      await new Promise((resolve) => setImmediate(resolve));
      const parts = this.#waiting.slice(0, this.#partsMax).map(({ part }) => part);
      try {
        const answers = await this.#run(parts);
        for (const [at, { resolve }] of this.#waiting.splice(0, parts.length).entries()) resolve(answers[at]!);
      } catch (thrown) {
        for (const { reject } of this.#waiting.splice(0)) reject(thrown);
      }
    }
  }
}
