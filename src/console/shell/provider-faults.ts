/** Says in plain words why single sign-on failed, and what to do. No message holds a token or a code. */
import { failureOf } from '../../client/oidc/failure.js';

export class SignOnFault extends Error {
  /** True if the provider gave no answer, so the same request may work later. */
  isOutage = false;

  static outage(issuer: string): SignOnFault {
    const text = `The identity provider at ${new URL(issuer).host} doesn't answer. Try again later, or use an API key.`;
    return Object.assign(new SignOnFault(text), { isOutage: true });
  }
}

export const NO_WEB_CRYPTO =
  'Single sign-on needs https. Over plain http, browsers give their cryptography (Web Crypto) only to `localhost`. ' +
  'Open the console over https, or use an API key.';

export const NO_STORAGE =
  "Single sign-on needs this tab's storage, which is full or turned off. Allow site data, or use an API key.";

export const FOREIGN_REPLY =
  "The reply was refused: its `state` doesn't belong to a sign-in that this tab began. Sign in again.";

/** Explains an error of `oauth4webapi` or `fetch`. The caller has ruled out that the provider is unreachable. */
export function faultOf(thrown: unknown, issuer: string): SignOnFault {
  const { kind, reason } = failureOf(thrown);
  if (kind === 'outage') return SignOnFault.outage(issuer);
  if (kind === 'network')
    return new SignOnFault(
      "The identity provider doesn't let this page ask for tokens (CORS). " +
        `Add \`${location.origin}\` to the allowed origins of the console's client there.`,
    );
  if (kind === 'denied') return new SignOnFault(`The identity provider didn't sign you in: ${reason}`);
  if (kind === 'refused') {
    const advice = /invalid_client|client_secret/.test(reason)
      ? " The console's client must be public, without a secret."
      : '';
    return new SignOnFault(`The identity provider gave no token: ${reason}${advice}`);
  }
  // The library's codes don't tell these apart. Its messages name the member in quotes.
  const member = /"(state|nonce|iss|exp|nbf)"/.exec(reason)?.[1];
  if (member === 'state') return new SignOnFault(FOREIGN_REPLY);
  return new SignOnFault(`The reply was refused: ${flawOf(member, issuer) ?? reason}`);
}

function flawOf(member: string | undefined, issuer: string): string | undefined {
  if (member === 'nonce') return "its `nonce` doesn't belong to a sign-in that this tab began. Sign in again.";
  if (member === 'iss') return `it doesn't name the issuer \`${issuer}\`. Sign in again.`;
  return member && "its ID token has expired, or isn't valid yet. Check this computer's clock.";
}
