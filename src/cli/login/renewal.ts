/**
 * Renews a stored login. Concurrent commands take a lock and then read the file again, because a provider that rotates
 * refresh tokens treats the second use of a token as theft, and ends the session.
 */
import { WinnowError } from '../../client/errors.js';
import { WALL_CLOCK } from '../../core/clock.js';
import { refreshTokens, renewalAgeMs, type Tokens } from '../../client/oidc/public-client.js';
import type { Login, LoginFile } from './login-file.js';
import { providerError } from './provider-error.js';

/** Returns the token to send. If the renewal fails, that is the old one for as long as it lasts. */
export async function renewedToken(file: LoginFile): Promise<string> {
  try {
    return await file.locked(() => renew(file));
  } catch (thrown) {
    const { bearer, endsAtMs } = file.read();
    if (WALL_CLOCK.unixMs() < endsAtMs) return bearer;
    if (thrown instanceof WinnowError) thrown.message = `Your session has expired. ${thrown.message}`;
    throw thrown;
  }
}

async function renew(file: LoginFile): Promise<string> {
  const login = file.read();
  const { setup, refresh, renewAtMs } = login;
  if (WALL_CLOCK.unixMs() < renewAtMs) return login.bearer;
  if (refresh === undefined) throw new WinnowError('unauthenticated', 'It has no refresh token.');
  const tokens = await refreshTokens(setup, refresh).catch((thrown) => {
    throw providerError(thrown, setup.issuer);
  });
  const { bearer } = tokens;
  file.write({ ...login, refresh: tokens.refresh ?? refresh, ...(bearer && { bearer, ...timesOf(tokens) }) });
  if (!bearer) throw new WinnowError('unauthenticated', 'The identity provider gave no new ID token.');
  return bearer;
}

/** Returns when to renew the tokens and when they expire. Call it as soon as they arrive. */
export function timesOf({ lifeMs }: Tokens): Pick<Login, 'renewAtMs' | 'endsAtMs'> {
  const nowMs = WALL_CLOCK.unixMs();
  return { renewAtMs: nowMs + renewalAgeMs(lifeMs), endsAtMs: nowMs + lifeMs };
}
