/**
 * Keeps a read that the program has abandoned from taking a record with it (docs/reference/client.md "Timeouts").
 *
 * A promise can't tell that it has lost a `Promise.race`. So a result that may have reached nobody also goes to the
 * next call. If the program did get it, that is a repeat, which is better than a loss.
 */

/**
 * Tells calls that were made together, with no `await` between them, from calls that were made later. Only a later call
 * can replace one that timed out.
 */
export class CallRounds {
  /** The number of the latest round. */
  latest = 0;
  private calls = 0;

  /** Notes a call, and returns how many were made before it in its round. */
  noteCall(): number {
    if (this.calls === 0) {
      this.latest++;
      queueMicrotask(() => (this.calls = 0));
    }
    return this.calls++;
  }
}

/** A program that awaits a result is back within so many microtasks, even through a few async functions of its own. */
const MICROTASKS_TO_RETURN = 32;

/** One step of a generator, and what is known about who got its result. */
class Step<T, R> {
  readonly result: Promise<IteratorResult<T, R>>;
  /** `missed`: the result arrived, and the program has neither looked at it nor come back for more. */
  private state: 'pending' | 'arrived' | 'missed' | 'taken' = 'pending';
  /** What the step has yielded. Reading it here doesn't take it. */
  yielded: T | undefined;

  constructor(step: Promise<IteratorResult<T, R>>) {
    this.result = step.finally(() => void this.arrive()).then((result) => this.watched(result));
  }

  get isTaken(): boolean {
    return this.state === 'taken';
  }

  /** Notes that the program asks for more. If this step's result has only just arrived, it was waiting for it. */
  noteReturn(): void {
    if (this.state === 'arrived') this.state = 'taken';
  }

  /** Returns the result for another call. A missed one is given only once more, so that every loop gets on. */
  again(): Promise<IteratorResult<T, R>> {
    if (this.state === 'missed') this.state = 'taken';
    return this.result;
  }

  private async arrive(): Promise<void> {
    this.state = 'arrived';
    for (let waited = 0; waited < MICROTASKS_TO_RETURN && !this.isTaken; waited++) await Promise.resolve();
    if (!this.isTaken) this.state = 'missed';
  }

  private watched(result: IteratorResult<T, R>): IteratorResult<T, R> {
    if (result.done !== true) this.yielded = result.value;
    const take = (): IteratorResult<T, R> => {
      this.state = 'taken';
      return result;
    };
    return {
      get value() {
        return take().value;
      },
      get done() {
        return take().done;
      },
    } as IteratorResult<T, R>;
  }
}

interface ReadHooks<T> {
  readonly mayRepeat?: () => boolean;
  /** Is aborted by `return()`, which a generator would otherwise queue behind a `next()` that still waits. */
  readonly ending?: AbortController;
  /** After `return()`, gets each value that the program hasn't looked at, the latest first. */
  readonly giveBack?: (value: T) => void;
}

/**
 * Changes a generator's `next()` so that it first returns what earlier calls still wait for, or what they got while
 * nobody looked. Calls that are made together get different results, and so do all calls while `mayRepeat` is false.
 *
 * Each `yield` of the generator returns how many of its latest values the program may not have yet.
 */
export function withRepeatedReads<T, R>(
  generator: AsyncGenerator<T, R, number>,
  { mayRepeat = () => true, ending, giveBack }: ReadHooks<T> = {},
): AsyncGenerator<T, R, void> {
  const advance = generator.next.bind(generator);
  const finish = generator.return.bind(generator);
  const rounds = new CallRounds();
  /** The steps from the first one that isn't taken, and those of them that this round's calls have yet to get. */
  const steps: Step<T, R>[] = [];
  let owed: Step<T, R>[] = [];
  const next = (): Promise<IteratorResult<T, R>> => {
    if (rounds.noteCall() === 0) {
      for (const step of steps) step.noteReturn();
      while (steps[0]?.isTaken === true || (steps.length > 0 && !mayRepeat())) steps.shift();
      owed = steps.filter(({ isTaken }) => !isTaken);
    }
    const earlier = owed.shift();
    if (earlier !== undefined) return earlier.again();
    const step = new Step(advance(steps.length));
    steps.push(step);
    return step.result;
  };
  const end = async (value: R | PromiseLike<R>): Promise<IteratorResult<T, R>> => {
    for (const step of steps) step.noteReturn();
    ending?.abort();
    const result = await finish(value);
    await Promise.allSettled(steps.map((step) => step.result));
    if (giveBack !== undefined)
      for (const { isTaken, yielded } of steps.splice(0).toReversed())
        if (!isTaken && yielded !== undefined) giveBack(yielded);
    return result;
  };
  return Object.assign(generator as AsyncGenerator<T, R, unknown>, { next, return: end });
}
