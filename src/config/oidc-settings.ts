/** Reads the settings `auth.oidc_*` together (docs/operating/single-sign-on.md). */
import { isLoopback } from '../core/loopback.js';
import type { Settings } from './settings.js';

export interface OidcSettings {
  /** As it was written: a token's `iss` must be the same text, with or without a last slash. */
  readonly issuer: string;
  readonly audience: string;
  /** Undefined if the console doesn't sign people in. */
  readonly clientId: string | undefined;
  readonly scope: string;
  readonly nameClaim: string;
  readonly groupsClaim: string;
  readonly clockToleranceMs: number;
}

export const DISCOVERY_PATH = '/.well-known/openid-configuration';

/** Returns undefined without an issuer. Messages never repeat the issuer, which may hold a password by mistake. */
export function readOidc(auth: Settings['auth'], faults: string[]): OidcSettings | undefined {
  const { oidc_issuer: issuer, oidc_audience: audience, oidc_client_id: clientId, oidc_scope: scope } = auth;
  if (issuer === '') {
    const given = (['oidc_audience', 'oidc_client_id'] as const).filter((name) => auth[name] !== '');
    if (given.length > 0) faults.push(`auth.oidc_issuer: required with auth.${given.join(', auth.')}`);
    for (const name of ['groups', 'clients'] as const) {
      if (auth[name].size > 0)
        faults.push(`auth.oidc_issuer: required with auth.${name}, which is only for its tokens`);
    }
    return undefined;
  }
  // An empty `auth.groups` is valid. Otherwise a reload that removes the last group would fail, and that group would
  // keep its rights.
  if (!isProtectedUrl(issuer) || /[?#\s]/.test(issuer)) {
    faults.push(
      'auth.oidc_issuer: expected https://HOST/PATH without credentials or a query (http:// only on loopback)',
    );
  } else if (issuer.endsWith(DISCOVERY_PATH)) {
    faults.push(`auth.oidc_issuer: leave out ${DISCOVERY_PATH}`);
  }
  if (issuer === auth.jwt_issuer) {
    faults.push(
      "auth.oidc_issuer: must differ from auth.jwt_issuer, whose tokens get permissions from their own claims. To move a provider's tokens to auth.groups, remove the settings auth.jwt_*",
    );
  }
  for (const name of ['oidc_audience', 'oidc_name_claim', 'oidc_groups_claim'] as const) {
    if (auth[name] === '') faults.push(`auth.${name}: required with auth.oidc_issuer`);
  }
  if (!scope.split(' ').includes('openid'))
    faults.push('auth.oidc_scope: must include openid, with spaces between scopes');
  return {
    issuer,
    audience,
    clientId: clientId === '' ? undefined : clientId,
    scope,
    nameClaim: auth.oidc_name_claim,
    groupsClaim: auth.oidc_groups_claim,
    clockToleranceMs: auth.jwt_clock_tolerance,
  };
}

/**
 * True if the URL has no credentials, and its server can't be impersonated on the network: https, or http on loopback.
 */
export function isProtectedUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname, username, password } = new URL(text);
  // A URL may have `;` or `,` in its host. In a Content-Security-Policy, those would start another rule.
  if (username !== '' || password !== '' || !/^[\w.:[\]-]+$/.test(hostname)) return false;
  return protocol === 'https:' || (protocol === 'http:' && isLoopback(hostname.replace(/^\[(.*)\]$/, '$1')));
}
