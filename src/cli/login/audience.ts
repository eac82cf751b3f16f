/**
 * Checks whom a token is meant for, before a service gets it. The service chooses the client, the scopes and the
 * audience to ask for, so only the token's own `aud` tells.
 */
import { refuse } from '../../core/error-codes.js';
import { claimsOf } from '../../oidc/public-client.js';
import { confirm, keyboardFor } from '../check/question.js';
import { STANDARD_OUTPUT } from '../command-output.js';
import type { Login } from './login-file.js';

export function audiencesOf(token: string): string[] {
  return [claimsOf(token).aud ?? []].flat().map(String);
}

/** Warns of a token for another origin (RFC 9728, 3.3). At a terminal, it refuses unless the person agrees. */
export async function confirmAudiences({ bearer }: Login, address: string, isAgreed = false): Promise<void> {
  // Auth0 adds its endpoint to the audiences. The metadata can't vouch for that, since the service says where it is.
  const userinfo = `${String(claimsOf(bearer).iss).replace(/\/$/, '')}/userinfo`;
  const audiences = audiencesOf(bearer).filter((one) => one !== userinfo);
  const others = audiences.filter(
    (one) => /^https?:/i.test(one) && URL.canParse(one) && new URL(one).origin !== new URL(address).origin,
  );
  if (others.length === 0) return STANDARD_OUTPUT.error(`${address} gets a token for ${audiences.join(', ')}.`);
  STANDARD_OUTPUT.error(
    `warning: The token is meant for another origin, ${others.join(', ')}. With it, ${address} can act as you there.`,
  );
  const keyboard = isAgreed ? undefined : keyboardFor();
  if (keyboard !== undefined && !(await confirm('Send it to this service?', keyboard)))
    refuse('unauthenticated', 'The token was neither sent nor stored.');
}
