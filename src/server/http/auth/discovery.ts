/**
 * Reads the two documents of an OpenID Connect provider: its metadata (OpenID Connect Discovery 1.0) and its keys.
 *
 * Invariants:
 * - Only the issuer's own document names other addresses, and each is https. Redirects aren't followed.
 * - Every request is bounded in time and size.
 */
import { createLocalJWKSet, type JSONWebKeySet } from 'jose';
import { fetchWithTls, readText } from '../../../config/fetch-with-tls.js';
import { DISCOVERY_PATH, isProtectedUrl } from '../../../config/oidc-settings.js';
import { HTTPS_ADVICE, tlsTrouble } from '../../../core/tls/diagnosis.js';
import { tryParseJson } from '../../../core/json/is-json.js';
import type { ProviderMetadata } from '../../../api/sign-in.js';
import { abortedBy } from '../../../connectors/remote/aborted-by.js';

/** Time for one document with its body. Providers serve both from a cache, and a caller may be waiting. */
const ANSWER_MS_MAX = 4000;

/** A key with its certificate takes about 2 KiB, so this is room for KEYS_MAX keys with chains of four. */
const DOCUMENT_BYTES_MAX = 1024 * 1024;

/** A token without `kid` is tried with each key. Providers publish a few, and Keycloak keeps old ones until deleted. */
const KEYS_MAX = 128;

/** The longest text of a document that a message repeats. Issuers have about 60 characters. */
const QUOTED_LENGTH_MAX = 200;

const ENDPOINTS = ['authorization_endpoint', 'token_endpoint', 'end_session_endpoint', 'revocation_endpoint'] as const;

/** The message completes a sentence that begins "The identity provider …". It contains no secret. */
export class ProviderFault extends Error {}

export interface Discovered {
  readonly metadata: ProviderMetadata;
  readonly keysUrl: string;
}

/** Picks the key for a token's header. The key's type, curve, `use` and `alg` must fit the header's algorithm. */
export type KeySet = ReturnType<typeof createLocalJWKSet>;

/** Fetches the metadata, or throws a {@link ProviderFault}. Machine-only providers (GitHub) have no endpoints. */
export async function discover(issuer: string, closed: AbortSignal): Promise<Discovered> {
  const document = await getObject(issuer.replace(/\/$/, '') + DISCOVERY_PATH, closed);
  if (document['issuer'] !== issuer) {
    const named = JSON.stringify(document['issuer'] ?? null).slice(0, QUOTED_LENGTH_MAX);
    throw new ProviderFault(`calls itself ${named}, but auth.oidc_issuer is "${issuer}". The two must be equal`);
  }
  const urlOf = (name: string): string => {
    const url = document[name];
    // Only a provider on this machine may point at this machine without TLS.
    const isAllowed = typeof url === 'string' && isProtectedUrl(url) && (isPlain(issuer) || !isPlain(url));
    if (!isAllowed) throw new ProviderFault(`has no https URL as ${name} in its discovery document`);
    return url;
  };
  const metadata: ProviderMetadata = { issuer };
  for (const name of ENDPOINTS) if (document[name]) metadata[name] = urlOf(name);
  const algorithms = document['id_token_signing_alg_values_supported'];
  if (Array.isArray(algorithms)) {
    metadata.id_token_signing_alg_values_supported = algorithms.filter((one) => typeof one === 'string');
  }
  if (document['authorization_response_iss_parameter_supported'] === true) {
    metadata.authorization_response_iss_parameter_supported = true;
  }
  return { metadata, keysUrl: urlOf('jwks_uri') };
}

/** Throws a {@link ProviderFault}. An empty set is valid: the provider has withdrawn all its keys. */
export async function fetchKeys(url: string, closed: AbortSignal): Promise<KeySet> {
  const { keys } = await getObject(url, closed);
  if (!Array.isArray(keys) || keys.length > KEYS_MAX || !keys.every(isObject)) {
    throw new ProviderFault(`has no JWK set of at most ${KEYS_MAX} keys at ${url}`);
  }
  return createLocalJWKSet({ keys } as JSONWebKeySet);
}

function isPlain(url: string): boolean {
  return new URL(url).protocol === 'http:';
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

async function getObject(url: string, closed: AbortSignal): Promise<Record<string, unknown>> {
  // Its end also frees the connection of a body that wasn't read.
  using ended = abortedBy([closed], ANSWER_MS_MAX);
  try {
    closed.throwIfAborted();
    const headers = { accept: 'application/json, application/jwk-set+json' };
    const reply = await fetchWithTls(url, { headers, signal: ended.signal });
    if (reply.status !== 200) throw new ProviderFault(`answers ${url} with status ${reply.status}`);
    const text = await readText(reply, DOCUMENT_BYTES_MAX);
    if (text === undefined) throw new ProviderFault(`answers ${url} with over ${DOCUMENT_BYTES_MAX} bytes`);
    const document = tryParseJson(text);
    if (!isObject(document)) throw new ProviderFault(`answers ${url} with no JSON object`);
    return document;
  } catch (thrown) {
    if (thrown instanceof ProviderFault) throw thrown;
    const trouble = tlsTrouble(thrown, HTTPS_ADVICE);
    if (ended.signal.aborted && !trouble) throw new ProviderFault(`doesn't answer ${url} within ${ANSWER_MS_MAX} ms`);
    const { code = 'network error' } = ((thrown as Error).cause ?? thrown) as NodeJS.ErrnoException;
    throw new ProviderFault(trouble?.text ?? `can't be reached at ${url} (${code})`);
  }
}
