/**
 * Combines requests into batches and runs one batch at a time. Requests that arrive meanwhile go into the next batch,
 * in order. So a slow server costs each caller a few round trips, and not one for every caller before it.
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

  /** `run` sends one batch of up to `partsMax` requests ("parts"), and returns their answers in the same order. */
  constructor(run: (parts: readonly Part[]) => Promise<readonly Answer[]>, partsMax: number) {
    this.#run = run;
    this.#partsMax = partsMax;
  }

  /** If a batch fails, all queued requests fail too. So none overtakes another, and an outage builds no queue. */
  request(part: Part): Promise<Answer> {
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
