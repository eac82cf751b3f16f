/**
 * Warns before a token or a sign-in goes to an unexpected origin. The service chooses the client, the scopes and the
 * audience to ask for, and may be malicious. So only the token's own `aud` claim shows where the token is valid.
 */
import { refuse } from '../../core/error-codes.js';
import { claimsOf, type Setup } from '../../client/oidc/public-client.js';
import { confirm, keyboardFor } from '../check/question.js';
import { STANDARD_OUTPUT } from '../command-output.js';
import type { Login } from './login-file.js';

export function audiencesOf(token: string): string[] {
  return [claimsOf(token).aud ?? []].flat().map(String);
}

/** Warns of a token for another origin (RFC 9728, 3.3). At a terminal, it refuses unless the person agrees. */
export async function confirmAudiences({ bearer }: Login, address: string, isAgreed = false): Promise<void> {
  // Ignore the /userinfo audience that Auth0 adds. Derive it from `iss`, since the service controls the metadata's URL.
  const userinfo = `${String(claimsOf(bearer).iss).replace(/\/$/, '')}/userinfo`;
  const audiences = audiencesOf(bearer).filter((one) => one !== userinfo);
  const others = audiences.filter(
    (one) => /^https?:/i.test(one) && URL.canParse(one) && new URL(one).origin !== new URL(address).origin,
  );
  if (others.length === 0) return STANDARD_OUTPUT.error(`${address} gets a token for ${audiences.join(', ')}.`);
  STANDARD_OUTPUT.error(
    `warning: The token is meant for another origin, ${others.join(', ')}. With it, ${address} can act as you there.`,
  );
  if (!isAgreed) await ask('Send it to this service?', 'The token was neither sent nor stored.');
}

/**
 * Prints which origins receive the sign-in, and asks if they differ. A malicious service could name an issuer that
 * pairs a real provider's login page with its own token endpoint, and steal the code (RFC 9700, 4.4). A redirect or a
 * device code can hide the real page from us, so the token endpoint's origin is always printed.
 */
export async function confirmProvider({ metadata }: Setup, isAgreed = false): Promise<void> {
  const originsOf = (...urls: (string | undefined)[]): string[] => [
    ...new Set(urls.flatMap((url) => (url ? new URL(url).origin : []))),
  ];
  const pages = originsOf(metadata.authorization_endpoint, metadata.device_authorization_endpoint);
  const receivers = originsOf(metadata.token_endpoint, metadata.revocation_endpoint);
  const notice = `Your sign-in goes to ${receivers.join(' and ')}. Go on only if that is your identity provider.`;
  if (originsOf(...pages, ...receivers).length <= 1) return STANDARD_OUTPUT.error(notice);
  STANDARD_OUTPUT.error(
    `warning: You sign in at ${pages.join(' or ')}, but another origin can then act as you. ${notice}`,
  );
  if (!isAgreed) await ask('Sign in?', "You weren't signed in.");
}

async function ask(question: string, refusal: string): Promise<void> {
  const keyboard = keyboardFor();
  if (keyboard !== undefined && !(await confirm(question, keyboard))) refuse('unauthenticated', refusal);
}
