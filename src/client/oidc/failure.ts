/** Classifies failed requests to the OpenID Connect provider. No message contains a token or authorization code. */
import * as oauth from 'oauth4webapi';

/** A provider's reason is a sentence or two. Entra ID adds ids for its support, which fit too. */
const REASON_LENGTH_MAX = 500;

export interface Failure {
  /** `denied` comes from the page for signing in, and `refused` from an endpoint. A `flawed` reply fails our checks. */
  readonly kind: 'outage' | 'network' | 'denied' | 'refused' | 'flawed';
  /** OAuth's error code, such as `invalid_grant`. */
  readonly error?: string;
  /** The provider's or the library's words, with a full stop. */
  readonly reason: string;
}

/** `thrown` comes from `oauth4webapi` or from `fetch`. */
export function failureOf(thrown: unknown): Failure {
  const { name, code, message, cause, status } = thrown as Partial<oauth.ResponseBodyError>;
  const httpStatus = cause instanceof Response ? cause.status : (status ?? 0);
  const reason = `${message}.`;
  if (name === 'TimeoutError' || httpStatus >= 500 || httpStatus === 429) return { kind: 'outage', reason };
  if (thrown instanceof TypeError && code === undefined) return { kind: 'network', reason };
  if (thrown instanceof oauth.AuthorizationResponseError)
    return oauthFailure('denied', thrown.error, thrown.error_description);
  if (thrown instanceof oauth.ResponseBodyError) return oauthFailure('refused', thrown.error, thrown.error_description);
  return httpStatus === 401 ? oauthFailure('refused', 'invalid_client') : { kind: 'flawed', reason };
}

function oauthFailure(kind: Failure['kind'], error: string, description?: string): Failure {
  const reason = `\`${error}\`${description ? ` (${description})` : ''}`.slice(0, REASON_LENGTH_MAX);
  return { kind, error, reason: `${reason}.` };
}

export function opaqueTokenText(audience: string): string {
  return (
    "The identity provider's access token is no JWT, so the service can't check it. Have the provider issue JWTs " +
    `for the audience \`${audience}\`, or set \`auth.oidc_audience\` to the client id to use the ID token.`
  );
}
