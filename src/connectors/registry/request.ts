/**
 * Sends one request to a schema registry, and retries it as Confluent's clients do.
 *
 * Invariant: the credentials go to the configured addresses only, so redirects aren't followed. Messages reach callers,
 * so they repeat neither the address nor a reply.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchWithTls, type HttpReply, type HttpRequest, readText } from '../../config/fetch-with-tls.js';
import { currentTls, followedTls } from '../../config/followed-tls.js';
import { authorizationNow, type RegistrySettings } from '../../config/registry-url.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { REGISTRY_REPLY_BYTES_MAX } from '../../core/limits/registry-limits.js';
import { HTTPS_ADVICE, type TlsAdvice, tlsTrouble } from '../../core/tls/diagnosis.js';
import { tryParseJson } from '../../core/json/is-json.js';
import type { BearerToken } from '../kafka/client/tokens.js';
import { abortedBy } from '../remote/aborted-by.js';

/** Retries of one request, and the longest first wait, which then doubles. Confluent's clients have these defaults. */
const REGISTRY_RETRIES = 3;
const REGISTRY_WAIT_MS = 1000;

/** The longest `Retry-After` that is waited for. Confluent's clients wait no longer either. */
const REGISTRY_WAIT_MS_MAX = 20_000;

/** Time for one request with its body. A registry answers from memory. */
const REGISTRY_ANSWER_MS_MAX = 5000;

export const RETRIED_STATUSES: readonly number[] = [408, 429, 500, 502, 503, 504];
/** No such subject, version or schema. A 404 without one of these codes doesn't come from a registry. */
const NOT_FOUND_CODES: readonly unknown[] = [40_401, 40_402, 40_403];
/** The same in Apicurio's own API, which answers an unknown route with a plain `NotFoundException`. */
const NOT_FOUND_NAME = /^(Artifact|Content|Group|Version)NotFoundException$/;
const ACCEPT = 'application/vnd.schemaregistry.v1+json, application/json';

const TLS_ADVICE: TlsAdvice = {
  ...HTTPS_ADVICE,
  trust: "Name its issuer's PEM file with ca=FILE in its URL",
  identify: 'Give one with cert=FILE&key=FILE in its URL',
};

/** Of a registry's nodes, the one that answered last. */
const PREFERRED = new WeakMap<readonly string[], string>();

export interface RegistryConnection extends RegistrySettings {
  /** Ends all requests and waits. */
  readonly closed: AbortSignal;
  /** Retries of one request, if not the usual number. */
  readonly retriesMax?: number;
  /** If true, a permanent error such as the status 403 is treated as "not found". */
  readonly isOptional?: boolean;
  /** Tests replace these two. */
  readonly wait?: (ms: number) => Promise<void>;
  readonly answerMsMax?: number;
}

export type ReplyBody = Readonly<Record<string, unknown>>;

/** The outcome of one try. `text` is the reply's body, or undefined for "not found". */
export type Attempt = { readonly text: string | undefined } | Failure;

interface Failure {
  readonly failure: string;
  /** Infinity if a retry can't help. */
  readonly retryAfterMs: number;
  readonly status?: number;
  readonly isThrottled?: true;
}

/** One request in the terms of a registry's API. */
export interface Exchange {
  readonly url: string;
  /** It is called for each try, so a retry has the newest credentials. */
  prepare(): Promise<HttpRequest | Failure>;
  judge(reply: HttpReply, text: string): Attempt;
}

/**
 * Returns the reply, or undefined if the registry says that there is no such thing. Throws a `Refusal`.
 *
 * A 404 that lacks a registry's error code comes from a wrong URL or a proxy, or from a registry that doesn't have the
 * route. It is a failure, unless `withoutRoute` is given and decides instead.
 */
export async function getText(
  connection: RegistryConnection,
  path: string,
  withoutRoute?: () => Promise<undefined>,
): Promise<string | undefined> {
  const attempt = await sendWithRetries(connection, exchangeOf(connection, path));
  if ('text' in attempt) return attempt.text;
  if (attempt.status === 404 && withoutRoute !== undefined) return withoutRoute();
  if (attempt.status !== undefined && connection.isOptional === true) return undefined;
  return refuseUnavailable(attempt.failure);
}

function exchangeOf(connection: RegistryConnection, path: string): Exchange {
  const { url, tokenHeaders, tokenSource: source } = connection;
  let token: BearerToken | undefined;
  return {
    url: url + path,
    async prepare() {
      try {
        token = source && (await (await import('../kafka/client/tokens.js')).tokenFor({ source }));
      } catch (thrown) {
        const { message, isFinal } = thrown as Error & { readonly isFinal?: boolean };
        return { failure: message, retryAfterMs: isFinal === false ? 0 : Infinity };
      }
      const authorization = token === undefined ? authorizationNow(connection) : `Bearer ${token.text}`;
      return { headers: { accept: ACCEPT, ...tokenHeaders, ...(authorization !== undefined && { authorization }) } };
    },
    judge(reply, text) {
      const attempt = classifyReply(reply, text);
      // A cached token may have been revoked since, so retry with a new one.
      return reply.status === 401 && token?.drop() ? { ...attempt, retryAfterMs: 0 } : attempt;
    },
  };
}

/** Retries until there is an answer or no retry is left. A throttled request ignores `retriesMax`. */
export async function sendWithRetries(connection: RegistryConnection, exchange: Exchange): Promise<Attempt> {
  const { closed, retriesMax = REGISTRY_RETRIES, wait = (ms) => sleep(ms, undefined, { signal: closed }) } = connection;
  for (let retries = 0; ; retries++) {
    const attempt = await sendToAny(connection, exchange);
    if ('text' in attempt || attempt.retryAfterMs > REGISTRY_WAIT_MS_MAX) return attempt;
    if (retries >= (attempt.isThrottled ? REGISTRY_RETRIES : retriesMax)) return attempt;
    await wait(Math.max(attempt.retryAfterMs, Math.random() * REGISTRY_WAIT_MS * 2 ** retries));
  }
}

/** Like {@link getText}, for a reply in JSON. */
export async function getJson(...request: Parameters<typeof getText>): Promise<ReplyBody | undefined> {
  const text = await getText(...request);
  return text === undefined ? undefined : bodyIn(text);
}

export function refuseUnavailable(failure: string): never {
  refuse('unavailable', `The schema registry ${failure}.`, { retry_after_s: 1 });
}

/** Tries each node until one answers. If none does, prefers a retryable failure to a permanent one. */
async function sendToAny(connection: RegistryConnection, exchange: Exchange): Promise<Attempt> {
  const { origins } = connection;
  if (origins === undefined) return send(connection, exchange);
  const path = exchange.url.slice(origins[0]!.length);
  const failures: Failure[] = [];
  for (const origin of new Set([PREFERRED.get(origins) ?? origins[0]!, ...origins])) {
    const attempt = await send(connection, { ...exchange, url: origin + path });
    if ('text' in attempt) PREFERRED.set(origins, origin);
    if ('text' in attempt || attempt.status !== undefined) return attempt;
    failures.push(attempt);
  }
  return failures.find(({ retryAfterMs }) => retryAfterMs < Infinity) ?? failures[0]!;
}

async function send(connection: RegistryConnection, exchange: Exchange): Promise<Attempt> {
  const { closed, answerMsMax = REGISTRY_ANSWER_MS_MAX } = connection;
  const request = await exchange.prepare();
  if ('failure' in request) return request;
  const tls = await currentTls(connection.tls && followedTls('Schema registry', connection.tls));
  closed.throwIfAborted();
  using ended = abortedBy([closed], answerMsMax);
  try {
    const reply = await fetchWithTls(exchange.url, { ...request, signal: ended.signal }, tls);
    const text = await readText(reply, REGISTRY_REPLY_BYTES_MAX);
    if (text !== undefined) return exchange.judge(reply, text);
    return refuse('too_large', `A reply of the schema registry has more than ${REGISTRY_REPLY_BYTES_MAX} bytes.`);
  } catch (thrown) {
    if (thrown instanceof Refusal) throw thrown;
    const trouble = tlsTrouble(thrown, connection.glue ? HTTPS_ADVICE : TLS_ADVICE);
    if (trouble !== undefined) return { failure: trouble.text, retryAfterMs: trouble.isFinal ? Infinity : 0 };
    const { code = 'network error' } = ((thrown as Error).cause ?? thrown) as NodeJS.ErrnoException;
    const failure = ended.signal.aborted ? `didn't answer within ${answerMsMax} ms` : `can't be reached (${code})`;
    return { failure, retryAfterMs: 0 };
  }
}

function classifyReply({ status, headers }: HttpReply, text: string): Attempt {
  if (status === 200) return { text };
  const { error_code: code, name } = bodyIn(text);
  if (status === 404 && (NOT_FOUND_CODES.includes(code) || NOT_FOUND_NAME.test(String(name))))
    return { text: undefined };
  const failure = `answered with status ${status}`;
  if (RETRIED_STATUSES.includes(status)) return { failure, retryAfterMs: retryAfterMsIn(headers) };
  const suspect = status === 401 || status === 403 ? 'the credentials' : 'its URL';
  return { failure: `${failure}. Check ${suspect}`, retryAfterMs: Infinity, status };
}

export function retryAfterMsIn(headers: Headers): number {
  return Number(headers.get('retry-after')) * 1000 || 0;
}

/** A body that isn't JSON, such as a proxy's error page, has no members. */
export function bodyIn(text: string): ReplyBody {
  return (tryParseJson(text) ?? {}) as ReplyBody;
}
