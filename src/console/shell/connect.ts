/** Makes the session of a login: a client whose requests all have the present key or token. */
import { Winnow, WinnowError } from '../../client/client.js';
import type { Session } from '../parts/session.js';
import type { Login } from './login.js';
import type { SignOn } from './sign-on.js';

/** Idle timeout of a request: ten times the client's default, because a person sees the wait and can cancel it. */
const SILENCE_MS = 300_000;

/** Where the service listens, as this browser reaches it. */
export function serviceAddress(): string {
  return new URL('..', location.href).href.slice(0, -1);
}

export function isUnauthenticated(error: unknown): error is WinnowError {
  return error instanceof WinnowError && error.code === 'unauthenticated';
}

/**
 * Calls `onRefused` if the service accepts the login now but refuses it later, as when a token expires. For a user
 * without any rights it returns only `me`, because the service tells them nothing else.
 */
export async function connect({ key, signOn }: Login, onRefused: () => void): Promise<Session | Pick<Session, 'me'>> {
  const address = serviceAddress();
  let isAccepted = false;
  const watched: typeof fetch = async (url, request) => {
    const response = await (signOn === undefined ? fetch(url, request) : fetchAs(signOn, url, request));
    if (isAccepted && response.status === 401) {
      isAccepted = false;
      onRefused();
    }
    return response;
  };
  const winnow = new Winnow({
    address,
    fetch: watched,
    silenceMs: SILENCE_MS,
    // The screens show the warnings from the replies themselves.
    onWarning: () => {},
    ...(key !== undefined && { token: key }),
  });
  const me = await winnow.me().catch((thrown: unknown) => {
    if (isUnauthenticated(thrown)) void signOn?.drop();
    throw thrown;
  });
  if (me.info.notice !== undefined) return { me };
  const [capabilities, sources] = await Promise.all([winnow.capabilities(), me.mayBrowse() ? winnow.sources() : []]);
  isAccepted = true;
  return { winnow, address, me, sources, capabilities };
}

/** Retries a 401 with a refreshed token. That is safe for writes too, since the service checks the token first. */
async function fetchAs(signOn: SignOn, url: RequestInfo | URL, request: RequestInit = {}): Promise<Response> {
  const send = (token: string): Promise<Response> => {
    const headers = new Headers(request.headers);
    headers.set('authorization', `Bearer ${token}`);
    return fetch(url, { ...request, headers });
  };
  const token = await signOn.bearer();
  const response = await send(token);
  const next = response.status === 401 ? await signOn.bearer(token) : token;
  return next === token ? response : send(next);
}
