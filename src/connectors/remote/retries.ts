/**
 * Retries the temporary failures of a broker for BROKER_RETRY_MS_MAX, with growing pauses. Other failures are refused
 * at once, with the broker's name.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { brokerTitle } from '../../core/broker-title.js';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { Refusal } from '../../core/error-codes.js';
import { BROKER_ANSWER_MS_MAX, BROKER_PAUSE_MS_MAX, BROKER_PAUSE_MS_MIN } from '../../core/limits/broker-limits.js';
import { BROKER_RETRY_MS_MAX } from '../../core/limits/broker-limits.js';
import type { TlsTrouble } from '../../core/tls/diagnosis.js';
import { ByteRate } from './byte-rate.js';

/**
 * A failed exchange with a broker. The message completes a sentence that starts with the broker's name and address:
 * "Broker main (localhost:9092) doesn't answer within 5000 ms."
 */
export class BrokerFault extends Error {
  override readonly name = 'BrokerFault';
  /** True if a retry would fail in the same way. */
  readonly isFinal: boolean;
  /** Set if a caller may have advice of its own for this failure. */
  readonly kind: TlsTrouble['kind'] | 'refused' | 'unresolved' | 'aws_keys';

  constructor(message: string, isFinal = false, kind?: BrokerFault['kind']) {
    super(message);
    this.kind = kind;
    this.isFinal = isFinal;
  }
}

export class Retries {
  readonly name: string;
  /** When the latest wait for a quota ends, on the process clock. */
  throttledUntilMs = -Infinity;
  /** The rate limit for searches, if one is configured. */
  readonly byteRate: ByteRate | undefined;

  constructor(name: string, bytesPerSecond?: number) {
    this.name = name;
    this.byteRate = bytesPerSecond === undefined ? undefined : new ByteRate(bytesPerSecond);
  }

  /**
   * Runs `attempt` and retries temporary failures. Refuses with `unavailable` if they persist. Throws the signal's
   * reason as soon as it aborts.
   */
  async withRetries<Result>(
    signal: AbortSignal,
    attempt: () => Promise<Result>,
    retryMsMax = BROKER_RETRY_MS_MAX,
  ): Promise<Result> {
    let startedAtMs = PROCESS_CLOCK.nowMs();
    for (let pauseMs = BROKER_PAUSE_MS_MIN; ; pauseMs = Math.min(pauseMs * 2, BROKER_PAUSE_MS_MAX)) {
      signal.throwIfAborted();
      try {
        return await unlessAborted(signal, attempt());
      } catch (thrown) {
        if (!(thrown instanceof BrokerFault)) throw thrown;
        // A timeout this late means that the process was suspended, as by Ctrl-Z. Restart the retry period.
        const wasStopped = PROCESS_CLOCK.nowMs() - startedAtMs > BROKER_ANSWER_MS_MAX + BROKER_PAUSE_MS_MAX;
        // Also restart it if the request may have been delayed by a quota.
        if ((wasStopped || this.throttledUntilMs > startedAtMs) && pauseMs === BROKER_PAUSE_MS_MIN)
          startedAtMs = PROCESS_CLOCK.nowMs();
        const isOver = PROCESS_CLOCK.nowMs() - startedAtMs + pauseMs > retryMsMax;
        if (thrown.isFinal || isOver) throw this.refusalOf(thrown);
      }
      await pause(pauseMs, undefined, { signal });
    }
  }

  refusalOf({ message, isFinal }: BrokerFault): Refusal {
    const more = isFinal ? { retryable: false } : { retry_after_s: 1 };
    return new Refusal({ code: 'unavailable', detail: `${brokerTitle(this.name)} ${message}.`, ...more });
  }
}

/** The result of `work`, or the signal's reason if that comes first; then nobody waits for `work` any more. */
export function unlessAborted<Result>(signal: AbortSignal, work: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason as Error);
    signal.addEventListener('abort', onAbort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}

/** For an answer that the caller can do without: undefined if the broker fails, or `until` aborts first. */
export async function tryRequest<Answer>(until: AbortSignal, send: () => Promise<Answer>): Promise<Answer | undefined> {
  try {
    return until.aborted ? undefined : await unlessAborted(until, send());
  } catch (thrown) {
    if (thrown instanceof BrokerFault || until.aborted) return undefined;
    throw thrown;
  }
}
