/**
 * Calls one service over HTTP (docs/contract/scan-protocol.md §3, docs/contract/clients.md §1). It encodes
 * requests, turns refusals into errors, and retries temporary failures. No other part of the client uses the network.
 *
 * Invariants: an incomplete reply is an error, never a short answer. Every attempt of a change has the same operation
 * id. Every wait is bounded. If a change fails but may have been made, its error says so.
 */
import { masked } from '../core/safe-text.js';
import { ERROR_CATALOGUE } from '../core/error-codes.js';
import type { TlsAdvice } from '../core/tls/diagnosis.js';
import { tryParseJson } from '../core/json/is-json.js';
import type { LeftOut } from '../api/page.js';
import type { ProblemDocument } from '../api/problem.js';
import { RECORDS_TYPE } from '../api/record-types.js';
import type { Warning } from '../api/warnings.js';
import { ConnectionError, ReplyError, ServiceError, WinnowError } from './errors.js';
import { decodeMsgpack } from './msgpack-decode.js';
import { mayHaveArrived, networkFaultText } from './network/fault.js';
import { LIVE_CHECK_MS, type WaitBudget } from './network/patience.js';
import type { OverlappingReads } from './repeated-reads.js';
import { retryAfterMsOf, SYSTEM_TIMER, type Timer } from './timer.js';
import { authorizationOf, tokenFrom, type TokenSource } from './token.js';
import { checkRecordBytes, wireText } from './wire-text.js';

export interface WinnowOptions {
  /** Where the service listens, e.g. `http://127.0.0.1:8080`; a path before `/v1` is kept. */
  readonly address: string;
  /** API key or JWT. A function is called for every request, so it should keep a token until shortly before its end. */
  readonly token?: string | TokenSource;
  /** The name under which the service counts this client's scans for its admission limits. Default `default`. */
  readonly shard?: string;
  /** Called for every failed attempt that will be retried. Without it, a reader that keeps failing warns. */
  readonly onRetry?: (error: WinnowError) => void;
  /** Gets each warning of a change, and each hint about a reader's filter. Without it, they go to `console.warn`. */
  readonly onWarning?: (warning: Warning) => void;
  /** Called when a reader or consumer misses offsets because the broker has already deleted them. */
  readonly onSkipped?: (skipped: SkippedOffsets) => void;
  /** Called for each page on which a reader's or consumer's filter left out records that it couldn't evaluate. */
  readonly onLeftOut?: (records: LeftOutRecords) => void;
  /** How long the service may stay silent before an attempt fails; default 30,000. Raise it for a slow machine. */
  readonly silenceMs?: number;
  /**
   * Why your program calls an iterator's `next()` while an earlier call is pending. `tasks`: several tasks share the
   * iterator, so each call gets its own record. `timeouts`: the earlier call was abandoned after a timeout, so the
   * latest call gets every record. The default is like `tasks`, but warns once if a record may be lost.
   */
  readonly overlappingReads?: OverlappingReads;
  /** Instead of the global `fetch`, e.g. to go through a proxy or to show a client certificate. */
  readonly fetch?: typeof fetch;
  /** Opens a channel's connection instead of the global `WebSocket`, for the same purposes as `fetch`. */
  readonly webSocket?: (url: string, headers: Record<string, string>) => WebSocket;
  /** Replaces the system clock and timers, e.g. in tests. */
  readonly timer?: Timer;
}

/** Extra options for the command line. `patience` limits its total wait for a service that doesn't answer. */
export interface ConnectionOptions extends WinnowOptions {
  readonly patience?: WaitBudget;
  readonly tlsAdvice?: TlsAdvice;
  /** Sent with every request. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** One HTTP request to the service. */
export interface ServiceRequest {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** From `/v1` on, already encoded. */
  readonly path: string;
  readonly body?: unknown;
  /** `body` as MessagePack, which is sent in place of JSON. */
  readonly packed?: Uint8Array<ArrayBuffer> | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** How long the service may stay silent. By default, as long as the options say. */
  readonly silenceMs?: number;
}

/** Attempts per call, including the first. The waits between them add up to about six seconds. */
const ATTEMPTS_MAX = 6;
const BACK_OFF_MS = 200;
const BACK_OFF_MS_MAX = 5_000;
/** Warn only after this many failures in a row, and at most once per WARNING_PAUSE_MS. */
const FAILURES_TO_WARN = 3;
const WARNING_PAUSE_MS = 60_000;
/** The default timeout. The service answers within seconds, and a streamed scan sends a frame every second. */
const SILENCE_MS_MAX = 30_000;
/** A timer that fires this late shows that the client's process was suspended, as by Ctrl-Z. */
const PAUSED_MS_MIN = 1_000;

/** The status of a request for a channel that is right in everything, but isn't a WebSocket's. */
const UPGRADE_REQUIRED = 426;

const OUTCOME_UNKNOWN = 'The change may have been made, or may still be. Look before you repeat it.';

export class Connection {
  readonly timer: Timer;
  readonly overlappingReads: OverlappingReads | undefined;
  hasWarnedOfReads = false;
  /**
   * Maps a group's URL path to the catalog position at which this client last saw the group with a filter. Reads send
   * it as `min_catalog_position`, so they fail instead of running unfiltered if a restore has lost the filter.
   */
  readonly minCatalogPositions = new Map<string, number>();
  private readonly base: string;
  /** The service's address for error messages, without any password. */
  private readonly origin: string;
  private readonly headers: Readonly<Record<string, string>>;
  private readonly options: ConnectionOptions;
  private readonly silenceMs: number;
  private quietUntilMs = -Infinity;

  constructor(options: ConnectionOptions) {
    const { address, shard, silenceMs = SILENCE_MS_MAX, timer = SYSTEM_TIMER } = options;
    if (!/^https?:\/\//.test(address) || !URL.canParse(address)) {
      throw new WinnowError(
        'invalid_request',
        `Invalid service address ${JSON.stringify(masked(address))}. Give a URL that begins with http:// or https://.`,
      );
    }
    if (!(silenceMs > 0)) throw new WinnowError('invalid_request', `silenceMs must be more than 0, not ${silenceMs}.`);
    if (![undefined, 'tasks', 'timeouts'].includes(options.overlappingReads))
      throw new WinnowError('invalid_request', "overlappingReads must be 'tasks' or 'timeouts'.");
    this.overlappingReads = options.overlappingReads;
    this.silenceMs = silenceMs;
    this.base = address.replace(/\/+$/, '');
    this.origin = new URL(address).origin;
    this.headers = { ...options.headers, ...(shard !== undefined && { 'winnow-shard': shard }) };
    this.timer = timer;
    this.options = options;
  }

  /** Returns a connection to the same service that sends these headers with every request. */
  withHeaders(headers: Readonly<Record<string, string>>): Connection {
    return new Connection({ ...this.options, headers });
  }

  /** Makes one attempt and resolves to the parsed reply. The reply isn't checked against `T`. */
  async ask<T>(ask: ServiceRequest, accept: string = 'application/json'): Promise<T> {
    const exchange = await this.open(ask, accept);
    try {
      const { response } = exchange;
      const isMsgpack = accept.includes(RECORDS_TYPE) && exchange.hasType(RECORDS_TYPE);
      const body = await exchange.wait<ArrayBuffer | string>(isMsgpack ? response.arrayBuffer() : response.text());
      this.options.patience?.noteAnswer();
      return (typeof body === 'string' ? JSON.parse(body) : decodeMsgpack(new Uint8Array(body))) as T;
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
  async sendWithRetries<T>(ask: ServiceRequest): Promise<T> {
    let isOutcomeUnknown = false;
    const attempt = (): Promise<T> =>
      this.ask<T>(ask).catch((error: unknown) => {
        isOutcomeUnknown ||= error instanceof ConnectionError && mayHaveArrived(error.cause);
        throw error;
      });
    try {
      return await this.withRetries(attempt, ask.signal);
    } catch (error) {
      // A non-retryable error from the service settles the outcome, since all attempts share one operation id.
      const isUnanswered = isRetryable(error) || error instanceof ConnectionError;
      if (isOutcomeUnknown && isChange(ask) && isUnanswered) error.message += ` ${OUTCOME_UNKNOWN}`;
      throw error;
    }
  }

  async withRetries<T>(call: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const { patience } = this.options;
    if (patience?.leftMs === 0)
      throw new ConnectionError(`The service at ${this.origin} has stopped answering, so nothing more was sent to it.`);
    const startedAtMs = this.timer.nowMs();
    for (let attempt = 1; ; attempt++) {
      try {
        return await call();
      } catch (error) {
        if (attempt === ATTEMPTS_MAX || !isRetryable(error) || signal?.aborted === true) throw error;
        const pauseMs = backOffMs(attempt, error);
        if (patience?.allowsRetry(this.timer.nowMs() + pauseMs - startedAtMs) === false) throw error;
        this.noteRetry(error);
        await this.timer.sleep(pauseMs, signal);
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

  renewPatience(): void {
    this.options.patience?.noteAnswer();
  }

  warnOfPossiblyLostRecord(): void {
    if (this.overlappingReads !== undefined || this.hasWarnedOfReads) return;
    this.hasWarnedOfReads = true;
    console.warn(
      'winnow: A call of next() took a record while a later call waited. If it had timed out, that record is lost, ' +
        'and commit() or ackThrough() may pass it. ' +
        "Give new Winnow() the option overlappingReads: 'timeouts'. If several tasks share the iterator, give 'tasks'.",
    );
  }

  noteWarning(warning: Warning): void {
    if (this.options.onWarning !== undefined) return this.options.onWarning(warning);
    console.warn(`winnow: ${warning.reason}: ${warning.hint}`);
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
  async open(ask: ServiceRequest, accept: string): Promise<Exchange> {
    const { method = 'GET', path, body, packed, headers, signal, silenceMs = this.silenceMs } = ask;
    signal?.throwIfAborted();
    // A URL drops these parts, so deleting the filter of the group "." would delete the group "filter".
    if (/\/\.\.?(?:[/?]|$)/.test(path))
      throw new WinnowError('invalid_request', 'A name cannot be "." or "..". Choose another name.');
    checkRecordBytes(body ?? {});
    const { timer } = this;
    const { patience, tlsAdvice, token: given } = this.options;
    const token = typeof given === 'function' ? await tokenFrom(given, timer, this.silenceMs, signal) : given;
    const credentials = token === undefined ? {} : { authorization: authorizationOf(token) };
    signal?.throwIfAborted();
    const abortController = new AbortController();
    const silence = (over: AbortSignal): Promise<void> => this.silence(silenceMs, over);
    const exchange = new Exchange({
      name: `${method} ${path} at ${this.origin}`,
      timer,
      patience,
      tlsAdvice,
      silence,
      abortController,
      signal,
    });
    if (typeof given === 'function')
      exchange.hasNewToken = async () => (await tokenFrom(given, timer, this.silenceMs, signal)) !== token;
    const openedAtMs = timer.nowMs();
    try {
      exchange.response = await exchange.wait(
        (this.options.fetch ?? fetch)(`${this.base}${path}`, {
          method,
          headers: {
            accept,
            ...(body === undefined ? {} : { 'content-type': packed ? 'application/msgpack' : 'application/json' }),
            ...credentials,
            ...this.headers,
            ...headers,
          },
          ...(body === undefined ? {} : { body: packed ?? wireText(body) }),
          signal: abortController.signal,
          // A redirect could send the key to another host.
          redirect: 'error',
        }),
      );
      if (exchange.response.ok) return exchange;
      const refusal = parseErrorResponse(exchange.response, await exchange.wait(exchange.response.text()));
      // A proxy answered instead of the service, as with 504. Count the time as a wait without an answer.
      if (refusal instanceof ConnectionError) patience?.noteUnanswered(timer.nowMs() - openedAtMs);
      else patience?.noteAnswer();
      throw refusal;
    } catch (error) {
      exchange.end();
      throw error;
    }
  }

  /**
   * Makes one attempt to open a WebSocket. The WebSocket API hides why an attempt failed, so a plain request to the same
   * path then finds the reason, and this throws what {@link open} throws.
   */
  async openWebSocket(path: string, signal: AbortSignal): Promise<WebSocket> {
    const { token: given, webSocket = openGlobalWebSocket } = this.options;
    const token = typeof given === 'function' ? await tokenFrom(given, this.timer, this.silenceMs, signal) : given;
    signal.throwIfAborted();
    const credentials = token === undefined ? {} : { authorization: authorizationOf(token) };
    const socket = webSocket(`${this.base.replace(/^http/, 'ws')}${path}`, { ...credentials, ...this.headers });
    const over = new AbortController();
    await new Promise<unknown>((resolve) => {
      for (const event of ['open', 'error', 'close']) socket.addEventListener(event, resolve);
      void this.sleepUntilTimeout(this.silenceMs, AbortSignal.any([signal, over.signal])).then(resolve);
    });
    over.abort(OVER);
    if (socket.readyState === socket.OPEN) return socket;
    socket.close();
    await this.ask({ path, signal }).catch((error: unknown) => {
      if (!(error instanceof ServiceError && error.problem.status === UPGRADE_REQUIRED)) throw error;
    });
    throw new ConnectionError(
      `The service at ${this.origin} answers, but no WebSocket could be opened. It may have too many channels, or a proxy in between may not forward the header Upgrade.`,
    );
  }

  /**
   * Resolves when the request has timed out, or `over` aborts. The command line waits beyond the default timeout only
   * while the service still answers `/livez`.
   */
  private async silence(silenceMs: number, over: AbortSignal): Promise<void> {
    const { patience } = this.options;
    if (patience === undefined || silenceMs <= SILENCE_MS_MAX)
      return this.sleepUntilTimeout(Math.min(silenceMs, patience?.leftMs ?? Infinity), over);
    const untilMs = this.timer.nowMs() + silenceMs;
    while (!over.aborted && this.timer.nowMs() < untilMs) {
      await this.timer.sleep(LIVE_CHECK_MS, over);
      const fault = await this.sendWithRetries({ path: '/livez', signal: over }).catch((error: unknown) => error);
      if (fault instanceof ConnectionError) return;
    }
  }

  /** Sleeps for `ms`. If the process was suspended, sleeps again: timers fire before a waiting reply is read. */
  private async sleepUntilTimeout(ms: number, over: AbortSignal): Promise<void> {
    const { timer } = this;
    const dueAtMs = timer.nowMs() + ms;
    await timer.sleep(ms, over);
    if (timer.nowMs() - dueAtMs >= PAUSED_MS_MIN) await timer.sleep(ms, over);
  }
}

/** Node's `WebSocket` takes headers. A browser's doesn't, and throws if it gets any. */
function openGlobalWebSocket(url: string, headers: Record<string, string>): WebSocket {
  return new WebSocket(url, (Object.keys(headers).length === 0 ? [] : { headers }) as never);
}

/** True if the request changes state. Some POSTs, such as scans, only read. Those listed here change without an id. */
function isChange({ method = 'GET', path, headers = {} }: ServiceRequest): boolean {
  return method === 'POST'
    ? 'idempotency-key' in headers || /\/(?:skip|acks|copy-offsets|rewind)$/.test(path)
    : method !== 'GET';
}

interface ExchangeParts {
  readonly name: string;
  readonly timer: Timer;
  readonly patience: WaitBudget | undefined;
  readonly tlsAdvice: TlsAdvice | undefined;
  /** Resolves when one step has taken too long, or once `over` aborts. */
  readonly silence: (over: AbortSignal) => Promise<void>;
  readonly abortController: AbortController;
  readonly signal: AbortSignal | undefined;
}

/** One HTTP request in flight and its response. */
export class Exchange {
  response!: Response;
  /** True if the token function now returns a different token than this request sent. */
  hasNewToken = async (): Promise<boolean> => false;
  private readonly parts: ExchangeParts;
  private readonly stop = (): void => this.parts.abortController.abort();

  constructor(parts: ExchangeParts) {
    this.parts = parts;
    parts.signal?.addEventListener('abort', this.stop, { once: true });
  }

  hasType(mediaType: string): boolean {
    return this.response.headers.get('content-type')?.split(';')[0] === mediaType;
  }

  /** Waits for one step of the exchange, and aborts it if the service is silent. A failure becomes a `ConnectionError`. */
  async wait<T>(part: Promise<T>): Promise<T> {
    const { name, timer, patience, tlsAdvice, silence, abortController, signal } = this.parts;
    const over = new AbortController();
    const startedAtMs = timer.nowMs();
    let isSilent = false;
    void silence(over.signal).then(() => {
      if (over.signal.aborted) return;
      isSilent = true;
      abortController.abort();
    });
    try {
      return await part;
    } catch (cause) {
      signal?.throwIfAborted();
      const ms = timer.nowMs() - startedAtMs;
      patience?.noteUnanswered(ms);
      if (!isSilent) throw new ConnectionError(networkFaultText(cause, name, tlsAdvice), { cause });
      const what = this.response === undefined ? 'did not answer within' : 'began its reply, but did not go on within';
      throw new ConnectionError(
        `The service ${what} ${Math.round(ms / 1000)} s (${name}). It may hang, or wait for its catalog or a broker. See its log.`,
        { cause },
      );
    } finally {
      over.abort(OVER);
    }
  }

  /** Releases the connection and cancels any unread part of the reply. */
  end(): void {
    this.parts.signal?.removeEventListener('abort', this.stop);
    this.parts.abortController.abort(OVER);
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

function parseErrorResponse(response: Response, text: string): WinnowError {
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
  const value = tryParseJson(text);
  const isProblem =
    typeof value === 'object' &&
    value !== null &&
    'code' in value &&
    Object.hasOwn(ERROR_CATALOGUE, String(value.code));
  return isProblem ? (value as ProblemDocument) : undefined;
}

/** Counts of one page's records that were neither delivered nor a plain "no match", such as unreadable ones. */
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
