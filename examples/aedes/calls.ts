/** Limits how many calls the broker sends to Winnow at once, and repeats calls that fail. */
import { WinnowError } from 'winnow/client';

/** Without a limit, a thousand subscribers that connect together would open a thousand connections to Winnow. */
const CALLS_AT_ONCE = 8;
/** The client itself tries each call six times within about six seconds. Five such rounds outlast a restart of Winnow. */
const ROUNDS_MAX = 5;

export class CallLimit {
  readonly #waiting: (() => void)[] = [];
  #free = CALLS_AT_ONCE;

  async run<T>(call: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((begin) => this.#waiting.push(begin));
    try {
      return await call();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free += 1;
      else next();
    }
  }
}

/** Repeats the call after a 429, a lost connection, and whatever else is `retryable`. */
export async function retry<T>(call: () => Promise<T>): Promise<T> {
  for (let round = 1; ; round++) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof WinnowError && error.retryable) || round === ROUNDS_MAX) throw error;
    }
  }
}
