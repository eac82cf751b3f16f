/**
 * Calls one service over HTTP (docs/contract/scan-protocol.md §3, docs/contract/catalog.md §7). It sends and parses
 * JSON, turns refusals into errors, and retries temporary failures. No other part of the client uses the network.
 *
 * Invariants: an incomplete reply is an error, never a short answer. Every attempt of a change has the same operation
 * id. Every wait is bounded.
 */
import { masked } from '../core/safe-text.js';
import { ERROR_CATALOGUE } from '../core/error-codes.js';
import { HTTPS_ADVICE, tlsTrouble } from '../core/tls/diagnosis.js';
import type { LeftOut } from '../wire/page.js';
import type { ProblemDocument } from '../wire/problem.js';
import { ConnectionError, ReplyError, ServiceError, WinnowError } from './errors.js';
import { retryAfterMsOf, SYSTEM_TIMER, type Timer } from './timer.js';
import { wireText } from './wire-text.js';

export interface WinnowOptions {
  /** Where the service listens, e.g. `http://127.0.0.1:8080`; a path before `/v1` is kept. */
  readonly address: string;
  /** API key or JWT. */
  readonly token?: string;
  /** The unit of isolation that this client's scans count toward; default `default`. */
  readonly shard?: string;
  /** Called for every failed attempt that will be retried. Without it, a reader that keeps failing warns. */
  readonly onRetry?: (error: WinnowError) => void;
  /** Called when a reader or consumer misses offsets because the broker has already deleted them. */
  readonly onSkipped?: (skipped: SkippedOffsets) => void;
  /** Called for each page on which a reader's or consumer's filter left out records that it couldn't judge. */
  readonly onLeftOut?: (records: LeftOutRecords) => void;
  /** Instead of the global `fetch`, e.g. to go through a proxy. */
  readonly fetch?: typeof fetch;
  /** Replaces the system clock and timers, e.g. in tests. */
  readonly timer?: Timer;
}

export interface Ask {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** From `/v1` on, already encoded. */
  readonly path: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** How long the service may stay silent. Default {@link SILENCE_MS_MAX}. */
  readonly silenceMs?: number;
}

/** Attempts per call, including the first. The waits between them add up to about six seconds. */
const ATTEMPTS_MAX = 6;
const BACK_OFF_MS = 200;
const BACK_OFF_MS_MAX = 5_000;
/** A short outage stays out of the log, and a long one doesn't flood it. */
const FAILURES_TO_WARN = 3;
const WARNING_PAUSE_MS = 60_000;
/** No step of the service takes more than seconds, and a streamed scan sends a frame every second. */
const SILENCE_MS_MAX = 30_000;

export class Connection {
  readonly timer: Timer;
  /**
   * By a group's path, the catalog position at which this client last saw it get or keep a filter. Its reads ask for
   * that position, so the service refuses to read it unfiltered if a restore has lost the filter.
   */
  readonly boundAt = new Map<string, number>();
  private readonly base: string;
  /** For messages. It has no password. */
  private readonly origin: string;
  private readonly headers: Readonly<Record<string, string>>;
  private readonly options: WinnowOptions;
  private quietUntilMs = -Infinity;

  constructor(options: WinnowOptions) {
    const { address, token, shard, timer = SYSTEM_TIMER } = options;
    if (!/^https?:\/\//.test(address) || !URL.canParse(address)) {
      throw new WinnowError(
        'invalid_request',
        `Invalid service address ${JSON.stringify(masked(address))}. Give a URL that begins with http:// or https://.`,
      );
    }
    this.base = address.replace(/\/+$/, '');
    this.origin = new URL(address).origin;
    this.headers = {
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
      ...(shard === undefined ? {} : { 'winnow-shard': shard }),
    };
    this.timer = timer;
    this.options = options;
  }

  /** Makes one attempt and resolves to the parsed reply. The reply isn't checked against `T`. */
  async ask<T>(ask: Ask): Promise<T> {
    const exchange = await this.open(ask, 'application/json');
    try {
      const text = await exchange.wait(exchange.response.text());
      return JSON.parse(text) as T;
    } catch (cause) {
      if (!(cause instanceof SyntaxError)) throw cause;
      throw new ReplyError(
        `The reply to ${ask.path} is not JSON. Check that the address is that of a Winnow service.`,
        { cause },
      );
    } finally {
      exchange.end();
    }
  }

  /** Like {@link ask}, but retries temporary failures with doubling waits. The request must be safe to repeat. */
  askAgain<T>(ask: Ask): Promise<T> {
    return this.retried(() => this.ask<T>(ask), ask.signal);
  }

  async retried<T>(call: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await call();
      } catch (error) {
        if (attempt === ATTEMPTS_MAX || !isRetryable(error) || signal?.aborted === true) throw error;
        this.noteRetry(error);
        await this.timer.sleep(backOffMs(attempt, error), signal);
      }
    }
  }

  /** Reports that a failed call will be retried. A caller that never gives up passes its `failures` in a row. */
  noteRetry(error: WinnowError, failures: number = 0): void {
    if (this.options.onRetry !== undefined) return this.options.onRetry(error);
    if (failures < FAILURES_TO_WARN || this.timer.nowMs() < this.quietUntilMs) return;
    this.quietUntilMs = this.timer.nowMs() + WARNING_PAUSE_MS;
    console.warn(`winnow: Reading fails, and the client keeps trying. ${error.message}`);
  }

  noteSkipped(skipped: SkippedOffsets): void {
    this.options.onSkipped?.(skipped);
  }

  noteLeftOut(records: LeftOutRecords): void {
    this.options.onLeftOut?.(records);
  }

  /**
   * Sends a request and waits for the reply's headers. The caller must end the exchange. Throws `ServiceError` for a
   * refusal, `ConnectionError` if the service is unreachable or silent, and the reason of an aborted `signal`.
   */
  async open(ask: Ask, accept: string): Promise<Exchange> {
    const { method = 'GET', path, body, headers, signal, silenceMs = SILENCE_MS_MAX } = ask;
    signal?.throwIfAborted();
    // A URL drops these parts, so deleting the filter of the group "." would delete the group "filter".
    if (/\/\.\.?(?:[/?]|$)/.test(path))
      throw new WinnowError('invalid_request', 'A name cannot be "." or "..". Choose another name.');
    const cut = new AbortController();
    const exchange = new Exchange(`${method} ${path} at ${this.origin}`, this.timer, silenceMs, cut, signal);
    try {
      exchange.response = await exchange.wait(
        (this.options.fetch ?? fetch)(`${this.base}${path}`, {
          method,
          headers: {
            accept,
            ...(body === undefined ? {} : { 'content-type': 'application/json' }),
            ...this.headers,
            ...headers,
          },
          ...(body === undefined ? {} : { body: wireText(body) }),
          signal: cut.signal,
          // A redirect could send the key to another host.
          redirect: 'error',
        }),
      );
      if (!exchange.response.ok) throw refusalOf(exchange.response, await exchange.wait(exchange.response.text()));
      return exchange;
    } catch (error) {
      exchange.end();
      throw error;
    }
  }
}

/** A request on its way and the reply to it. */
export class Exchange {
  response!: Response;
  private readonly name: string;
  private readonly timer: Timer;
  private readonly silenceMs: number;
  private readonly cut: AbortController;
  private readonly signal: AbortSignal | undefined;
  private readonly stop = (): void => this.cut.abort();

  constructor(name: string, timer: Timer, silenceMs: number, cut: AbortController, signal: AbortSignal | undefined) {
    this.name = name;
    this.timer = timer;
    this.silenceMs = silenceMs;
    this.cut = cut;
    this.signal = signal;
    signal?.addEventListener('abort', this.stop, { once: true });
  }

  /** Waits for one step of the exchange, and aborts it after `silenceMs`. A failure becomes a `ConnectionError`. */
  async wait<T>(part: Promise<T>): Promise<T> {
    const over = new AbortController();
    let isSilent = false;
    void this.timer.sleep(this.silenceMs, over.signal).then(() => {
      if (over.signal.aborted) return;
      isSilent = true;
      this.cut.abort();
    });
    try {
      return await part;
    } catch (cause) {
      this.signal?.throwIfAborted();
      const trouble = tlsTrouble(cause, HTTPS_ADVICE);
      if (trouble !== undefined) throw new ConnectionError(`The service (${this.name}) ${trouble.text}.`, { cause });
      const what = isSilent ? 'was not reached, or closed the connection' : 'was not reached, or broke off';
      throw new ConnectionError(
        `The service ${what} (${this.name}). Check the address and that the service is running.`,
        { cause },
      );
    } finally {
      over.abort(OVER);
    }
  }

  /** Releases the connection and cancels any unread part of the reply. */
  end(): void {
    this.signal?.removeEventListener('abort', this.stop);
    this.cut.abort(OVER);
  }
}

/** A shared abort reason. Without one, each `abort()` would create an error with a stack trace. */
const OVER = 'over';

/** Whether the same call may succeed later. */
export function isRetryable(error: unknown): error is WinnowError {
  return error instanceof WinnowError && error.retryable;
}

/** Returns the wait before the next attempt. It doubles each time, and is at least what the service asks for. */
export function backOffMs(attempts: number, error: WinnowError): number {
  const asked = error instanceof ServiceError || error instanceof ConnectionError ? (error.retryAfterMs ?? 0) : 0;
  return Math.max(asked, Math.min(BACK_OFF_MS * 2 ** (attempts - 1), BACK_OFF_MS_MAX));
}

function refusalOf(response: Response, text: string): WinnowError {
  const retryAfterMs = retryAfterMsOf(response.headers);
  const problem = problemIn(text);
  if (problem !== undefined) return new ServiceError(problem, retryAfterMs);
  // The reply comes from a proxy, not from Winnow. The statuses below mean "try later".
  const message = `Got HTTP status ${response.status} without a Winnow error document. Check the address and any proxy in between.`;
  return [408, 429, 502, 503, 504].includes(response.status)
    ? new ConnectionError(message, {}, retryAfterMs)
    : new ReplyError(message);
}

function problemIn(text: string): ProblemDocument | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  const isProblem =
    typeof value === 'object' &&
    value !== null &&
    'code' in value &&
    Object.hasOwn(ERROR_CATALOGUE, String(value.code));
  return isProblem ? (value as ProblemDocument) : undefined;
}

/** Records of one page that a group didn't get, although its filter didn't say no to them. */
export interface LeftOutRecords extends Omit<SkippedOffsets, 'count'> {
  /** By reason, such as `foreign_codec`. */
  readonly counts: LeftOut;
}

/** Offsets that were deleted before a group read them. */
export interface SkippedOffsets {
  readonly stream: string;
  readonly topic: string;
  readonly group: string;
  readonly partitionId: number;
  readonly count: number;
}
