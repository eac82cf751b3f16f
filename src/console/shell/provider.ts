/** The OIDC authorization code flow. The provider learns only the console's base URL, never a link with a filter. */
import type { Winnow } from '../../client/client.js';
import { ANSWER_MS_MAX, redeemCode, refreshTokens, requestCode, revokeToken } from '../../client/oidc/public-client.js';
import { type Query, type Secrets, type Setup, type Tokens, withQuery } from '../../client/oidc/public-client.js';
import { faultOf, SignOnFault } from './provider-faults.js';

/** The service's settings for its identity provider. */
export type OidcSettings = NonNullable<Awaited<ReturnType<Winnow['signInOptions']>>['oidc']>;

/** The redirect URI. It includes a reverse proxy's path prefix, and has no query or fragment. */
export function consoleUrl(): string {
  return new URL('.', location.href).href;
}

export class Provider {
  readonly #setup: Setup;

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  /** Returns the address of the provider's page for signing in, and the secrets that its reply must fit. */
  async request(more: Query): Promise<{ url: string; secrets: Secrets }> {
    await this.#reach();
    return requestCode(this.#setup, consoleUrl(), more);
  }

  redeem(reply: URLSearchParams, secrets: Secrets): Promise<Tokens> {
    return this.#explained(redeemCode(this.#setup, consoleUrl(), reply, secrets));
  }

  refresh(token: string): Promise<Tokens> {
    return this.#explained(refreshTokens(this.#setup, token));
  }

  /** Never rejects: many providers revoke no JWT, or nothing for a web page, and the page can't change that. */
  async revoke(tokens: readonly string[]): Promise<void> {
    await Promise.allSettled(tokens.map((token) => revokeToken(this.#setup, token)));
  }

  /** Returns the address of the provider's page for signing out, if it has one. Throws if the provider is down. */
  async signOutUrl(hint: string | undefined): Promise<string | undefined> {
    const endpoint = this.#setup.metadata.end_session_endpoint;
    await this.#reach();
    if (endpoint === undefined) return undefined;
    // A form would keep the hint out of the URL, but Cognito and `oidc-provider` take no POST here.
    return withQuery(endpoint, {
      client_id: this.#setup.client_id,
      post_logout_redirect_uri: consoleUrl(),
      // Cognito needs `logout_uri`, and Okta needs `id_token_hint`.
      logout_uri: consoleUrl(),
      ...(hint && { id_token_hint: hint }),
    });
  }

  #explained(tokens: Promise<Tokens>): Promise<Tokens> {
    return tokens.catch(async (thrown) => {
      // A browser doesn't say why a request failed. If the provider answers another one, the cause is CORS.
      if (thrown instanceof TypeError) await this.#reach();
      throw faultOf(thrown, this.#setup.issuer);
    });
  }

  /**
   * Throws if the provider is down. Redirecting would show the browser's error page, with no way to paste an API key.
   */
  async #reach(): Promise<void> {
    const { issuer } = this.#setup;
    const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
    const init = { cache: 'no-store', credentials: 'omit', signal: AbortSignal.timeout(ANSWER_MS_MAX) } as const;
    // A provider may forbid either mode. Without CORS, the status is 0.
    const answer = await fetch(url, init)
      .catch(() => fetch(url, { ...init, mode: 'no-cors' }))
      .catch(() => undefined);
    if (answer === undefined || answer.status >= 500) throw SignOnFault.outage(issuer);
  }
}
