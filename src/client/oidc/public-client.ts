/**
 * Talks to an OpenID Connect provider as a public client, for the console and for `winnow login`. `oauth4webapi` makes
 * the secrets and checks each reply. The service checks the signature of the token that it gets.
 *
 * Invariants: no token that the service accepts is ever part of a URL, and no redirect is followed.
 */
import * as oauth from 'oauth4webapi';
import { WALL_CLOCK } from '../../core/clock.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import { tryParseJson } from '../../core/json/is-json.js';

export interface Setup {
  readonly issuer: string;
  readonly audience: string;
  readonly client_id: string;
  readonly scope: string;
  readonly metadata: oauth.AuthorizationServer;
  /** True to send the parameter `resource` (RFC 8707). Set after the provider issued an opaque token without it. */
  readonly namesResource?: boolean;
}

/** The random values that tie the provider's reply to its sign-in request. */
export interface Secrets {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
}

export interface Tokens {
  /** The token to send to the Winnow service. Undefined if that is the ID token and a refresh returned none. */
  readonly bearer: string | undefined;
  /** How long `bearer` is valid from now. It is a duration, because this computer's clock may be wrong. */
  readonly lifeMs: number;
  readonly access: string;
  readonly refresh: string | undefined;
  readonly claims: oauth.IDToken | undefined;
  /** The ID token, for the URL that signs out. Absent if the service would accept it. */
  readonly hint?: string;
}

export type Query = Readonly<Record<string, string>>;

/** A provider answers within a second, and requests to the service wait meanwhile. */
export const ANSWER_MS_MAX = 10_000;

/** A token should outlast the request that it starts, and the longest search of the console asks for 30 s. */
const RENEW_AHEAD_MS = 60_000;

export const JWT_PATTERN = /^[\w-]+\.[\w-]+\.[\w-]+$/;

/** The age at which a token is renewed. */
export function renewalAgeMs(lifeMs: number): number {
  return lifeMs - Math.min(RENEW_AHEAD_MS, lifeMs / 2);
}

/**
 * How long a JWT that has just arrived is valid, or 0 if it doesn't say. Uses the smaller of `exp - iat` and `exp -
 * now`: Entra ID backdates `iat` by five minutes, and our clock may be slow. A clock past `exp` is ignored.
 */
function claimedLifeMs(jwt: string): number {
  const nowS = WALL_CLOCK.unixMs() / 1000;
  const { exp = 0, iat = nowS } = claimsOf(jwt);
  return Math.max(0, exp - (nowS < exp ? Math.max(iat, nowS) : iat)) * 1000;
}

/** The signature isn't checked. A token that is no JWT has no claims. */
export function claimsOf(jwt: string): Partial<oauth.IDToken> {
  const claims = unlessThrown(() => Uint8Array.fromBase64(jwt.split('.')[1]!, { alphabet: 'base64url' }));
  return tryParseJson(new TextDecoder().decode(claims)) ?? {};
}

/** Some providers give a JWT only for a named resource. Entra ID refuses that parameter, so it isn't sent at first. */
export function mayNameResource({ namesResource, audience }: Setup): boolean {
  return !namesResource && URL.canParse(audience);
}

export async function fetchMetadata(issuer: string): Promise<Setup['metadata']> {
  const url = new URL(issuer);
  return oauth.processDiscoveryResponse(url, await oauth.discoveryRequest(url, httpOptions(issuer)));
}

/** Begins the code flow with PKCE. Returns the provider's page for signing in, and the secrets that its reply must fit. */
export async function requestCode(
  setup: Setup,
  redirectUri: string,
  more: Query = {},
): Promise<{ url: string; secrets: Secrets }> {
  const secrets = {
    state: more['state'] ?? oauth.generateRandomState(),
    nonce: oauth.generateRandomNonce(),
    verifier: oauth.generateRandomCodeVerifier(),
  };
  const url = withQuery(setup.metadata.authorization_endpoint!, {
    ...more,
    response_type: 'code',
    redirect_uri: redirectUri,
    state: secrets.state,
    nonce: secrets.nonce,
    ...(await signInQuery(setup, secrets.verifier)),
  });
  return { url, secrets };
}

/** Checks the provider's reply, and trades its code for tokens. */
export async function redeemCode(
  setup: Setup,
  redirectUri: string,
  reply: URLSearchParams,
  { state, nonce, verifier }: Secrets,
): Promise<Tokens> {
  const [server, client, options] = oauthArguments(setup);
  const code = oauth.validateAuthResponse(server, client, reply, state);
  const answer = await oauth.authorizationCodeGrantRequest(
    server,
    client,
    oauth.None(),
    code,
    redirectUri,
    verifier,
    options,
  );
  return tokensOf(
    setup,
    await oauth.processAuthorizationCodeResponse(server, client, answer, { expectedNonce: nonce }),
  );
}

export type DeviceCode = oauth.DeviceAuthorizationResponse & Pick<Secrets, 'verifier'>;

/** Begins the device flow (RFC 8628). That has no PKCE, but Keycloak demands it of a client that is set to use it. */
export async function requestDeviceCode(setup: Setup): Promise<DeviceCode> {
  const [server, client, options] = oauthArguments(setup);
  const verifier = oauth.generateRandomCodeVerifier();
  const query = await signInQuery(setup, verifier);
  const answer = await oauth.deviceAuthorizationRequest(server, client, oauth.None(), query, options);
  return { ...(await oauth.processDeviceAuthorizationResponse(server, client, answer)), verifier };
}

/** Rejects with the error `authorization_pending` until the person has signed in. */
export async function redeemDeviceCode(setup: Setup, { device_code, verifier }: DeviceCode): Promise<Tokens> {
  const [server, client, options] = oauthArguments(setup, { code_verifier: verifier });
  const answer = await oauth.deviceCodeGrantRequest(server, client, oauth.None(), device_code, options);
  return tokensOf(setup, await oauth.processDeviceCodeResponse(server, client, answer));
}

export async function refreshTokens(setup: Setup, token: string): Promise<Tokens> {
  const [server, client, options] = oauthArguments(setup);
  const answer = await oauth.refreshTokenGrantRequest(server, client, oauth.None(), token, options);
  return tokensOf(setup, await oauth.processRefreshTokenResponse(server, client, answer));
}

export async function revokeToken(setup: Setup, token: string): Promise<void> {
  const [server, client] = oauthArguments(setup);
  const answer = await oauth.revocationRequest(server, client, oauth.None(), token, httpOptions(setup.issuer));
  await oauth.processRevocationResponse(answer);
}

/** An endpoint may have a query of its own, which stays. */
export function withQuery(endpoint: string, query: Query): string {
  const url = new URL(endpoint);
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  return url.href;
}

async function signInQuery(setup: Setup, verifier: string): Promise<Query> {
  const { audience, client_id, scope } = setup;
  return {
    client_id,
    scope,
    code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
    code_challenge_method: 'S256',
    // Auth0 needs this parameter. OAuth tells the others to ignore one that they don't know.
    ...(audience !== client_id && { audience }),
    ...resourceOf(setup),
  };
}

function resourceOf({ namesResource, audience }: Setup): Query {
  return namesResource ? { resource: audience } : {};
}

function oauthArguments(
  setup: Setup,
  more: Query = {},
): [oauth.AuthorizationServer, oauth.Client, oauth.TokenEndpointRequestOptions] {
  const additionalParameters = { ...resourceOf(setup), ...more };
  return [setup.metadata, { client_id: setup.client_id }, { ...httpOptions(setup.issuer), additionalParameters }];
}

/** An issuer without TLS is accepted only on loopback. */
function httpOptions(issuer: string): { signal: AbortSignal; [oauth.allowInsecureRequests]: boolean } {
  const isPlain = new URL(issuer).protocol === 'http:';
  return { signal: AbortSignal.timeout(ANSWER_MS_MAX), [oauth.allowInsecureRequests]: isPlain };
}

function tokensOf({ audience, client_id }: Setup, reply: oauth.TokenEndpointResponse): Tokens {
  const claims = oauth.getValidatedIdTokenClaims(reply);
  const { id_token, access_token: access, refresh_token: refresh, expires_in } = reply;
  // `expires_in` is optional, and is only about the access token.
  const [bearer, lifeS] = audience === client_id ? [id_token] : [access, expires_in];
  const lifeMs = lifeS ? lifeS * 1000 : claimedLifeMs(bearer ?? '');
  const isForService = [claims?.aud].flat().includes(audience);
  return { bearer, lifeMs, access, refresh, claims, ...(id_token && !isForService && { hint: id_token }) };
}
