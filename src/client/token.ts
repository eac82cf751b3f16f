/** Gets the token for one request. A provider's tokens expire within minutes, so a program may give a function. */
import { WinnowError } from './errors.js';
import type { Timer } from './timer.js';

export type TokenSource = () => string | Promise<string>;

/**
 * Calls the function, and waits for it at most `waitMs`. Its failure is retryable, so that a consumer outlasts an outage
 * of the provider. A `WinnowError` passes as it is.
 */
export async function tokenFrom(
  source: TokenSource,
  timer: Timer,
  waitMs: number,
  signal: AbortSignal | undefined,
): Promise<string> {
  const over = new AbortController();
  const end = (): void => over.abort('over');
  signal?.addEventListener('abort', end);
  try {
    const token = await Promise.race([source(), timer.sleep(waitMs, over.signal)]);
    if (typeof token === 'string') return token;
    throw new Error(`It returned no text within ${Math.round(waitMs / 1000)} s.`);
  } catch (cause) {
    signal?.throwIfAborted();
    if (cause instanceof WinnowError) throw cause;
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new WinnowError('unavailable', `The function that gives the token failed. ${why}`, {
      cause,
      retryable: true,
    });
  } finally {
    signal?.removeEventListener('abort', end);
    end();
  }
}

/**
 * Builds the Authorization header. Checks the characters first, since `fetch`'s own error would leak the token and look
 * like an outage.
 */
export function authorizationOf(token: string): string {
  if (/[\r\n]/.test(token.trim())) throw new WinnowError('invalid_request', 'The token must be on one line.');
  const odd = /[^ -~]/u.exec(token.trim())?.[0].codePointAt(0);
  if (odd !== undefined) {
    const name = `U+${odd.toString(16).toUpperCase().padStart(4, '0')}`;
    const advice = 'It may be invisible. Copy the token again as plain text.';
    throw new WinnowError('invalid_request', `The token has the character ${name}, which no token can have. ${advice}`);
  }
  return `Bearer ${token.trim()}`;
}
