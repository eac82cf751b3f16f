/**
 * Gets tokens for OAUTHBEARER and for registries: from a file, by signing with AWS's keys, or from an endpoint with
 * client credentials (RFC 6749, section 4.4). Those are a secret, or an assertion in a file (RFC 7523, section 2.2).
 *
 * Invariants: the secret goes to the configured address only, so redirects aren't followed. Messages reach callers, so
 * they repeat no secret, token or address, and of a reply only its status and OAuth's standard error codes.
 */
import { readFile } from 'node:fs/promises';
import { AwsKeysFault } from '../../aws/key-chain.js';
import { awsKeys, type HeldKeys } from '../../aws/keys.js';
import { mskToken } from '../../aws/sign.js';
import type { IamLogin, TokenEndpoint, TokenLogin } from '../../../config/broker-url.js';
import { fetchWithTls } from '../../../config/fetch-with-tls.js';
import { currentTls, followedTls } from '../../../config/followed-tls.js';
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { savedText } from '../../../core/saved-text.js';
import { HTTPS_ADVICE, tlsTrouble } from '../../../core/tls/diagnosis.js';
import { BrokerFault } from '../../remote/retries.js';

/** Less than BROKER_RETRY_MS_MAX, so that a request that hangs gets a second try. */
const TOKEN_ANSWER_MS_MAX = 4000;
/** Kafka's default size limit for a SASL message. Tokens have a few KiB. */
const TOKEN_BYTES_MAX = 512 * 1024;
/** How long to keep a token whose endpoint names no lifetime. Few tokens live less than five minutes. */
const TOKEN_LIFE_S = 60;
/** A token or a login is replaced after this share of its lifetime, as in Kafka's own client. */
export const RENEWAL_SHARE = 0.8;

const TOKEN_PATTERN = /^[!-~]+$/;
const ASSERTION_TYPE = 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer';
const CHECK_SECRET = 'Check CLIENT_ID:SECRET in the URL or client file';
const CHECK_ASSERTION =
  'Check CLIENT_ID in the URL, and the expiry, issuer, subject and audience of the assertion in assertion_file';
/** Advice for an endpoint with its own TLS settings, which only a Kafka client's config file can give. */
const OWN_TLS_ADVICE = {
  ...HTTPS_ADVICE,
  trust: "Add its issuer's certificate to the endpoint's truststore in the client file",
  identify: "Check the endpoint's keystore in the client file",
};

export interface BearerToken {
  readonly text: string;
  /** Forgets a token that a server has refused. Returns true if a new one may do better. */
  drop(): boolean;
}

interface Issued {
  readonly text: string;
  readonly renewAtMs: number;
  readonly endsAtMs: number;
}

/** All connections with the same settings share one token, and one request for the next. */
const SHARED = new WeakMap<TokenEndpoint, { issued?: Issued | undefined; next?: Promise<Issued> | undefined }>();

/** The endpoints that have rejected the secret as it is, and accepted it percent-encoded. */
const NEEDS_ENCODED_SECRET = new WeakSet<TokenEndpoint>();

/** Throws a {@link BrokerFault}. */
export async function tokenFor({ source }: Pick<TokenLogin, 'source'>): Promise<BearerToken> {
  if ('file' in source) return { text: await tokenIn(source.file, 'token_file'), drop: () => false };
  const shared = SHARED.getOrInsert(source, {});
  const old = shared.issued;
  if (old === undefined || PROCESS_CLOCK.nowMs() >= old.renewAtMs) {
    shared.next ??= request(source).finally(() => (shared.next = undefined));
    shared.issued = await shared.next.catch((fault: unknown) => {
      // If the endpoint is down, keep using the old token until it expires.
      if (old !== undefined && PROCESS_CLOCK.nowMs() < old.endsAtMs) return old;
      throw fault;
    });
  }
  const issued = shared.issued!;
  const drop = (): boolean => {
    if (shared.issued === issued) shared.issued = undefined;
    return issued === old;
  };
  return { text: issued.text, drop };
}

/** Signs a new token each time. Throws a {@link BrokerFault}. */
export async function iamTokenFor(login: IamLogin): Promise<BearerToken> {
  const { keys, drop } = await iamKeysFor(login);
  return { text: await mskToken(login.region, keys), drop };
}

/** Throws a {@link BrokerFault}. */
export function iamKeysFor({ region }: IamLogin): Promise<HeldKeys> {
  return awsKeys(region).catch((thrown: unknown) => {
    throw thrown instanceof AwsKeysFault ? new BrokerFault(thrown.message, thrown.isFinal, 'aws_keys') : thrown;
  });
}

/** Reads a token from a file. Its errors are retryable, because another program may be replacing the file. */
async function tokenIn(file: string, option: string): Promise<string> {
  const bytes = await readFile(file).catch(({ code }: NodeJS.ErrnoException) => {
    throw new BrokerFault(`needs a token, but ${option} can't be read (${code})`);
  });
  const content = savedText(bytes);
  if (typeof content !== 'string') throw new BrokerFault(`needs a token, but ${option} ${content.fault}`);
  if (content.length <= TOKEN_BYTES_MAX && TOKEN_PATTERN.test(content.trim())) return content.trim();
  throw new BrokerFault(`needs a token, but ${option} has none. It must hold the token and nothing else`);
}

async function request(endpoint: TokenEndpoint): Promise<Issued> {
  const askedAtMs = PROCESS_CLOCK.nowMs();
  const [status, { access_token: text, expires_in: lifeS, error }] = await postEitherWay(endpoint);
  if (status === 200 && typeof text === 'string' && TOKEN_PATTERN.test(text)) {
    const lifeMs = 1000 * (Number(lifeS) > 0 ? Number(lifeS) : TOKEN_LIFE_S);
    return { text, renewAtMs: askedAtMs + lifeMs * RENEWAL_SHARE, endsAtMs: askedAtMs + lifeMs };
  }
  if (status >= 500 || status === 408 || status === 429) throw endpointFault(`answers with status ${status}`, false);
  const credentials = 'secret' in endpoint ? CHECK_SECRET : CHECK_ASSERTION;
  const advice = new Map<unknown, string>([
    ['invalid_client', credentials],
    ['unauthorized_client', `${credentials}, and that this client may use client credentials`],
    ['invalid_scope', 'Check scope in the URL or client file'],
  ]).get(error);
  if (advice !== undefined) throw endpointFault(`refuses with ${String(error)}. ${advice}`, true);
  if (status === 401) throw endpointFault(`refuses the client. ${credentials}`, true);
  throw endpointFault(`answers with status ${status} and no token. Check token_url, scope and audience`, true);
}

/** Sends the secret verbatim if the client file says so. If that is rejected, tries it percent-encoded too. */
async function postEitherWay(endpoint: TokenEndpoint): ReturnType<typeof post> {
  const encoded = { ...endpoint, isVerbatim: false };
  if (!endpoint.isVerbatim || NEEDS_ENCODED_SECRET.has(endpoint)) return post(encoded);
  const first = await post(endpoint);
  // A stray % makes some decoders fail with 500.
  if (![400, 401, 403, 500].includes(first[0])) return first;
  const second = await post(encoded);
  if (second[0] !== 200) return first;
  NEEDS_ENCODED_SECRET.add(endpoint);
  return second;
}

/** Returns the headers and the form's members that prove who the client is. */
async function clientCredentials(endpoint: TokenEndpoint): Promise<[Record<string, string>, Record<string, string>]> {
  const { client } = endpoint;
  if ('secret' in endpoint) {
    const pair = [client, endpoint.secret].map((text) => (endpoint.isVerbatim ? text : encodeURIComponent(text)));
    return [{ authorization: `Basic ${Buffer.from(pair.join(':')).toString('base64')}` }, {}];
  }
  const assertion = await tokenIn(endpoint.assertionFile, 'assertion_file');
  return [{}, { client_id: client, client_assertion_type: ASSERTION_TYPE, client_assertion: assertion }];
}

/** Requests a token, and returns the status and JSON body. A non-JSON body, as from a proxy, gives `{}`. */
async function post(endpoint: TokenEndpoint): Promise<[number, Record<string, unknown>]> {
  const { url, form } = endpoint;
  const [proofHeaders, proofForm] = await clientCredentials(endpoint);
  const tls = await currentTls(endpoint.tls && followedTls('Token endpoint', endpoint.tls));
  const signal = AbortSignal.timeout(TOKEN_ANSWER_MS_MAX);
  const headers = { accept: 'application/json', 'content-type': 'application/x-www-form-urlencoded', ...proofHeaders };
  const body = new URLSearchParams({ grant_type: 'client_credentials', ...form, ...proofForm }).toString();
  let [status, text] = [0, ''];
  try {
    const reply = await fetchWithTls(url, { method: 'POST', headers, body, signal }, tls);
    status = reply.status;
    for await (const chunk of reply.body ?? []) {
      text += Buffer.from(chunk).toString('latin1');
      if (text.length > TOKEN_BYTES_MAX) return [status, {}];
    }
    return [status, JSON.parse(text) ?? {}];
  } catch (thrown) {
    if (thrown instanceof SyntaxError) return [status, {}];
    const trouble = tlsTrouble(thrown, tls && !endpoint.tls?.trustsSystem ? OWN_TLS_ADVICE : HTTPS_ADVICE);
    if (signal.aborted && !trouble) throw endpointFault(`doesn't answer within ${TOKEN_ANSWER_MS_MAX} ms`, false);
    const { code = 'network error' } = ((thrown as Error).cause ?? thrown) as NodeJS.ErrnoException;
    throw endpointFault(trouble?.text ?? `can't be reached (${code})`, trouble?.isFinal ?? false);
  }
}

function endpointFault(text: string, isFinal: boolean): BrokerFault {
  return new BrokerFault(`needs a token, but the token endpoint ${text}`, isFinal);
}
