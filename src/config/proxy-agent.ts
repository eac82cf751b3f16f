/**
 * Makes HTTPS connections through an HTTP proxy, to servers that can't be reached directly.
 *
 * A direct connection is tried first, because `HTTPS_PROXY` is often set for other programs, and that proxy may not
 * reach an internal server, or may be refused by the server. With Node's own switch, `NODE_USE_ENV_PROXY=1`, only the
 * proxy is tried. A connection counts as working only after its TLS handshake, because a firewall that filters by
 * server name still accepts the TCP connection.
 *
 * Invariants: TLS runs to the server itself on either route, so the proxy learns only the server's host and port. A
 * request is sent once. Error messages are passed on to Winnow's callers, so they contain no address.
 */
import { once } from 'node:events';
import { type IncomingMessage, request as requestPlain } from 'node:http';
import { Agent, globalAgent, request as requestSecure, type RequestOptions } from 'node:https';
import { isIP, isIPv6, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { urlToHttpOptions } from 'node:url';
import { isPermanentTlsFailure, NO_TUNNEL } from '../core/tls/diagnosis.js';
import { unlessThrown } from '../core/unless-thrown.js';
import { proxyFor } from './proxy-variables.js';

/**
 * How long the direct connection may take before the proxy is tried too, since a firewall may drop packets silently.
 * This is enough for a DNS lookup and a round trip to anywhere. The timer restarts for the TLS handshake.
 */
const HEAD_START_MS = 1000;

/** Enough for a DNS lookup whose first name server is down (5 s), and just under the timeout of most requests. */
const CONNECT_MS_MAX = 9500;

/** Many servers close an idle connection after 5 s. */
const IDLE_MS_MAX = 4000;

interface RouteOptions extends RequestOptions {
  /** The request's abort signal. Node doesn't pass the option `signal` on to an agent. */
  readonly connectSignal?: AbortSignal;
}

export class ProxyAgent extends Agent {
  override createConnection(
    options: RouteOptions,
    done?: (error: Error | null, socket: Duplex) => void,
  ): Duplex | null | undefined {
    const proxy = proxyFor(options.host!, Number(options.port));
    if (proxy === undefined) return this.secure(options);
    reach(options, proxy, (socket) => this.secure({ ...options, ...(socket && { socket }) })).then(
      (secured) => done!(null, secured),
      (error: Error) => done!(error, undefined!),
    );
    return undefined;
  }

  /**
   * Adds an error listener that does nothing. If a request is aborted just as its reply ends, Node removes its own
   * listener before the socket emits the abort's error, which would crash the process. A request that still runs gets
   * its errors as usual.
   */
  private secure(options: RequestOptions): Duplex {
    return super.createConnection(options)!.on('error', () => {});
  }
}

export const POOLED_AGENT = new ProxyAgent({ keepAlive: true, timeout: IDLE_MS_MAX });

/**
 * Races a direct connection against one through the proxy. Returns the first to finish its TLS handshake, and closes
 * the other. `secure` starts TLS over the given tunnel, or connects directly if it is given none.
 */
async function reach(options: RouteOptions, proxy: string, secure: (tunnel?: Socket) => Duplex): Promise<Duplex> {
  const { host, port, connectSignal } = options;
  const ended = new AbortController();
  const end = (): void => ended.abort();
  const timer = setTimeout(end, CONNECT_MS_MAX);
  connectSignal?.addEventListener('abort', end);
  const sockets: Duplex[] = [];
  const handshake = async (socket: Duplex): Promise<Duplex> => {
    sockets.push(socket);
    await once(socket, 'secureConnect', { signal: ended.signal });
    return socket;
  };
  const throughProxy = async (): Promise<Duplex> => {
    if (ended.signal.aborted) throw new Error("wasn't tried");
    return handshake(secure(await openTunnel(`${isIPv6(host!) ? `[${host}]` : host}:${port}`, proxy, ended.signal)));
  };
  const race = (socket: Duplex): Promise<Duplex> => {
    const direct = handshake(socket);
    const fallback = new Promise((resolve, reject) => {
      const headStart = setTimeout(resolve, HEAD_START_MS).unref();
      socket.once('connect', () => headStart.refresh());
      direct.catch((thrown) => (isPermanentTlsFailure(thrown) ? reject(thrown) : resolve(undefined)));
    });
    return Promise.any([direct, fallback.then(throughProxy)]);
  };
  let winner: Duplex | undefined;
  try {
    return (winner = await (isProxyRequired() ? throughProxy() : race(secure())));
  } catch (thrown) {
    throw routeError(thrown instanceof AggregateError ? thrown.errors : [undefined, thrown]);
  } finally {
    clearTimeout(timer);
    connectSignal?.removeEventListener('abort', end);
    end();
    for (const socket of sockets) if (socket !== winner) socket.destroy();
  }
}

function routeError(faults: readonly NodeJS.ErrnoException[]): Error {
  const [direct, proxied] = faults;
  const tried = direct ? `directly (${codeOf(direct)}), and` : 'because';
  const why = proxied!.code === undefined ? proxied!.message : `failed (${codeOf(proxied!)})`;
  const message = `can't be reached ${tried} the proxy in HTTPS_PROXY ${why}`;
  return faults.find(isPermanentTlsFailure) ?? Object.assign(new Error(message), { code: NO_TUNNEL });
}

/** `--use-env-proxy` shows only in the global agent. */
function isProxyRequired(): boolean {
  return process.env['NODE_USE_ENV_PROXY'] === '1' || Boolean((globalAgent.options as { proxyEnv?: object }).proxyEnv);
}

/**
 * Opens a CONNECT tunnel to `path` (HOST:PORT). Its error messages continue a sentence that begins with "the proxy".
 */
async function openTunnel(path: string, proxy: string, signal: AbortSignal): Promise<Socket> {
  const { protocol, hostname, port, auth } = partsOf(proxy);
  if (protocol !== 'http:' && protocol !== 'https:')
    throw new Error('has no valid URL. Write http://HOST:PORT, and percent-encode a user and password');
  const headers = {
    host: path,
    ...(auth && { 'proxy-authorization': `Basic ${Buffer.from(auth).toString('base64')}` }),
  };
  // Node would check the proxy's certificate against the Host header.
  const servername = isIP(hostname!) ? '' : hostname!;
  const send = protocol === 'https:' ? requestSecure : requestPlain;
  const request = send({ method: 'CONNECT', hostname, port, servername, path, headers, agent: false }).end();
  const [{ statusCode }, socket] = (await once(request, 'connect', { signal }).catch((thrown) => {
    request.on('error', () => {}).destroy();
    throw new Error(`failed (${codeOf(thrown)})`);
  })) as [IncomingMessage, Socket];
  if (statusCode === 200) return socket.setNoDelay();
  socket.destroy();
  const advice = statusCode === 407 ? 'Check USER:PASSWORD@ in its URL' : 'Check that it allows this host and port';
  throw new Error(`answered with status ${statusCode}. ${advice}`);
}

/** Returns no parts for an invalid URL, because the parser's error repeats the password. */
function partsOf(proxy: string): RequestOptions {
  return unlessThrown(() => urlToHttpOptions(new URL(proxy.includes('://') ? proxy : `http://${proxy}`))) ?? {};
}

function codeOf({ code = 'network error' }: NodeJS.ErrnoException): string {
  return code === 'ABORT_ERR' ? 'ETIMEDOUT' : code;
}
