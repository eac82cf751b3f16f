/**
 * Wraps an async iterator so that no value is lost if the program abandons a `next()` call (a "read"), as in
 * `Promise.race([iterator.next(), timeout])` (docs/reference/client.md "Timeouts").
 *
 * A promise can't tell that it has lost a race. So a value is offered to the pending reads one at a time, oldest first,
 * until the program "looks" at it: it accesses `done` or `value` of the result, which getters detect. In doubt the
 * value is offered again, since a duplicate is better than a loss.
 */
import type { Timer } from './timer.js';

/**
 * Groups calls into rounds. A round is the calls that were made together, with no `await` between them. Only a call of
 * a later round can be the retry of a call that timed out.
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

/** A program that awaits a result resumes within this many microtasks, even through a few async functions. */
const MICROTASKS_TO_RETURN = 32;

/**
 * `Promise.all` looks at no result until it has all. So a round's results stay reserved for it this long, which is
 * enough to fetch another page.
 */
const ROUND_WAIT_MS = 500;

/** Waits a few microtasks, so that the program can access a result that it awaits. */
export async function waitForAccess(hasLooked: () => boolean): Promise<void> {
  for (let waited = 0; waited < MICROTASKS_TO_RETURN && !hasLooked(); waited++) await Promise.resolve();
}

/** A promise that reports when it is first awaited. Before that, it can't have lost a race. */
class WatchedPromise<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  onAwaited: (() => void) | undefined;

  // oxlint-disable-next-line unicorn/no-thenable -- It is a promise.
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.onAwaited?.();
    this.onAwaited = undefined;
    return super.then(onValue, onError);
  }
}

/** One outcome of the generator. */
interface Step<T, R> {
  readonly outcome: PromiseSettledResult<IteratorResult<T, R>>;
  /** The number of the latest round when this outcome arrived. */
  readonly arrivedIn: number;
  /** The last round that it was offered to, or 0. */
  offeredTo: number;
  isTaken: boolean;
}

/** A call of `next()` that is awaited. */
interface Read<T, R> {
  readonly round: number;
  readonly resolve: (result: IteratorResult<T, R>) => void;
  readonly reject: (error: unknown) => void;
}

/** Why a program calls `next()` while an earlier call is pending. The calls look the same, so it has to tell us. */
export type OverlappingReads = 'tasks' | 'timeouts';

/** What all iterators of a client share. */
interface ReadingClient {
  readonly timer: Timer;
  readonly overlappingReads: OverlappingReads | undefined;
  /** Called when a value went to a read that may have timed out. */
  warnOfPossiblyLostRecord(): void;
}

interface ReadHooks<T> {
  /** Whether several tasks are known to read. By default, reads that were made together show that. */
  readonly hasTasks?: () => boolean;
  /** True if a taken value can never be delivered again. Then no read takes a value while a later read is pending. */
  readonly isLossFinal?: boolean;
  /** Aborted by `return()` at once. A plain generator would queue `return()` behind a pending `next()`. */
  readonly ending?: AbortController;
  /** After `return()`, gets each value that the program hasn't looked at, the latest first. */
  readonly giveBack?: (value: T) => void;
  /** Called when the program has received a value. `isOvertaken` is true if a later read was pending by then. */
  readonly onReceived?: (value: T, isOvertaken: boolean) => void;
}

/** Returns how many of the latest yielded values the program may not have received when it last called `next()`. */
export type CountInFlight = () => number;

class Reads<T, R> {
  private readonly generator: Pick<AsyncGenerator<T, R, CountInFlight>, 'next' | 'return'>;
  private readonly client: ReadingClient;
  private readonly hooks: ReadHooks<T>;
  private readonly rounds = new CallRounds();
  /** The generator's outcomes, starting with the first that wasn't taken at the latest call of `next()`. */
  private readonly steps: Step<T, R>[] = [];
  private readonly waiting: Read<T, R>[] = [];
  private advancing: Promise<void> | undefined;
  private serving: Promise<void> | undefined;
  private wake: (() => void) | undefined;
  /** The size of the largest round so far. That many reads can be pending without any having timed out. */
  private roundSizeMax = 1;
  /** True if the latest round began with no read pending and nothing was looked at since, so only one task reads. */
  private isAlone = false;
  private isOffering = false;

  constructor(generator: AsyncGenerator<T, R, CountInFlight>, client: ReadingClient, hooks: ReadHooks<T>) {
    this.generator = { next: generator.next.bind(generator), return: generator.return.bind(generator) };
    this.client = client;
    this.hooks = hooks;
  }

  next(): Promise<IteratorResult<T, R>> {
    if (this.isOffering) this.takeLoneRound();
    while (this.steps[0]?.isTaken === true) this.steps.shift();
    if (this.steps.length === 0) void this.advance();
    let begin: (() => void) | undefined;
    const result = new WatchedPromise<IteratorResult<T, R>>((resolve, reject) => {
      begin = () => {
        const earlier = this.rounds.noteCall();
        this.roundSizeMax = Math.max(this.roundSizeMax, earlier + 1);
        if (earlier === 0) this.isAlone = this.waiting.length === 0;
        this.waiting.push({ round: this.rounds.latest, resolve, reject });
        this.wake?.();
        this.serving ??= this.serve();
      };
    });
    result.onAwaited = begin;
    return result;
  }

  async end(value: R | PromiseLike<R>): Promise<IteratorResult<T, R>> {
    const { ending, giveBack } = this.hooks;
    if (this.isOffering) this.takeLoneRound();
    ending?.abort();
    // As in any generator, earlier calls get their results first.
    await this.advancing;
    await this.serving;
    const result = await this.generator.return(value);
    if (giveBack !== undefined)
      for (const { isTaken, outcome } of this.steps.splice(0).toReversed())
        if (!isTaken && 'value' in outcome && outcome.value.done !== true) giveBack(outcome.value.value);
    return result;
  }

  /** Marks the latest round's results as taken, so that a loop that never looks at its results still advances. */
  private takeLoneRound(): void {
    if (!this.isAlone || this.waiting.length > 0) return;
    for (const step of this.steps) step.isTaken ||= step.offeredTo === this.rounds.latest;
  }

  private advance(): Promise<void> {
    return (this.advancing ??= Promise.allSettled([this.generator.next(() => this.steps.length)]).then(([outcome]) => {
      this.steps.push({ outcome, arrivedIn: this.rounds.latest, offeredTo: 0, isTaken: false });
      this.advancing = undefined;
      this.wake?.();
    }));
  }

  private stepFor({ round }: Read<T, R>): Step<T, R> | undefined {
    return this.steps.find(({ isTaken, offeredTo }) => !isTaken && offeredTo < round);
  }

  private async serve(): Promise<void> {
    // Let the other calls of this round register first.
    await Promise.resolve();
    let overdue: Read<T, R> | undefined;
    // Reads triggered by our own offers don't count as later. Otherwise two tasks would overtake each other for ever.
    let { latest } = this.rounds;
    while (this.waiting.length > 0) {
      const at = this.waiting.findIndex((read) => this.stepFor(read) !== undefined);
      if (at < 0) {
        void this.advance();
        await new Promise<void>((resolve) => (this.wake = resolve));
      } else if (at > 0 && overdue !== this.waiting[0]) {
        overdue = this.waiting[0];
        const arrived = new AbortController();
        await Promise.race([this.advance(), this.client.timer.sleep(ROUND_WAIT_MS, arrived.signal)]);
        arrived.abort();
      } else {
        const read = this.waiting.splice(at, 1)[0]!;
        await this.offer(read, read.round < latest);
        continue;
      }
      ({ latest } = this.rounds);
    }
    this.serving = undefined;
  }

  private async offer(read: Read<T, R>, isOvertaken: boolean): Promise<void> {
    const step = this.stepFor(read)!;
    const { outcome } = step;
    const wasMissed = step.offeredTo > 0 && step.arrivedIn < read.round;
    step.offeredTo = read.round;
    if ('reason' in outcome) {
      // We can't detect that an error was caught, so it goes to every pending read, and to one more read.
      step.isTaken ||= wasMissed;
      read.reject(outcome.reason);
    } else if (isOvertaken && this.client.overlappingReads === 'timeouts') {
      // This read has timed out, so give it a plain copy whose use doesn't mark the value as taken.
      read.resolve({ ...outcome.value });
    } else read.resolve(this.trackAccess(step, { ...outcome.value }, isOvertaken));
    const hasValue = 'value' in outcome && outcome.value.done !== true;
    const isDoubtful = hasValue && isOvertaken && this.waiting.length >= this.roundSizeMax;
    this.isOffering = true;
    await waitForAccess(() => step.isTaken);
    this.isOffering = false;
    if (isDoubtful && step.isTaken) this.client.warnOfPossiblyLostRecord();
  }

  /**
   * Wraps a result in getters that mark the step as taken. Loops and libraries access `done`. Accessing only `value`
   * while a later read is pending may come from the loser of a race, as in `next().then(({ value }) => value)`.
   */
  private trackAccess(step: Step<T, R>, result: IteratorResult<T, R>, isOvertaken: boolean): IteratorResult<T, R> {
    const { hasTasks, isLossFinal, onReceived } = this.hooks;
    const mayBeUnwrapped = isOvertaken && !(hasTasks?.() ?? this.roundSizeMax > 1);
    const look = (isProof: boolean): IteratorResult<T, R> => {
      step.isTaken ||= isProof;
      this.isAlone = false;
      return result;
    };
    return {
      get value() {
        return look(!mayBeUnwrapped).value;
      },
      set value(value) {
        result.value = value;
      },
      get done() {
        if (result.done !== true) onReceived?.(result.value, isOvertaken);
        return look(!(isOvertaken && isLossFinal)).done;
      },
      set done(done) {
        Object.assign(result, { done });
      },
    } as IteratorResult<T, R>;
  }
}

/** Patches a generator's `next()`, so that it first returns the values that abandoned calls received. */
export function withRepeatedReads<T, R>(
  generator: AsyncGenerator<T, R, CountInFlight>,
  client: ReadingClient,
  hooks: ReadHooks<T> = {},
): AsyncGenerator<T, R, void> {
  const reads = new Reads(generator, client, hooks);
  return Object.assign(generator as AsyncGenerator<T, R, unknown>, {
    next: reads.next.bind(reads),
    return: reads.end.bind(reads),
  });
}
