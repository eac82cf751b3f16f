/**
 * Makes HTTPS connections through an HTTP proxy, to servers that can't be reached directly.
 *
 * A direct connection comes first, because `HTTPS_PROXY` is often set for other programs, and its proxy may not reach an
 * internal server, or be refused by it. Node's own switch, `NODE_USE_ENV_PROXY=1`, leaves that attempt out.
 * A route counts once its TLS handshake is done, because a firewall that filters by server name accepts TCP first.
 *
 * Invariants: TLS runs to the server itself on either route, so the proxy learns only its host and port. A request is
 * sent once. Messages reach callers, so they repeat no address.
 */
import { once } from 'node:events';
import { type IncomingMessage, request as requestPlain } from 'node:http';
import { Agent, globalAgent, request as requestSecure, type RequestOptions } from 'node:https';
import { isIP, isIPv6, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { urlToHttpOptions } from 'node:url';
import { HTTPS_ADVICE, NO_TUNNEL, tlsTrouble } from '../core/tls/diagnosis.js';
import { proxyFor } from './proxy-variables.js';

/** A firewall may drop packets silently. This is enough for a lookup and a round trip to anywhere, or for a handshake. */
const HEAD_START_MS = 1000;

/** Enough for a lookup whose first name server is down (5 s), and just less than the time for most requests. */
const CONNECT_MS_MAX = 9500;

/** Many servers close an idle connection after 5 s. */
const IDLE_MS_MAX = 4000;

interface RouteOptions extends RequestOptions {
  /** The request's signal, which Node keeps from an agent. */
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
   * If a request is aborted just as its reply ends, Node takes its listener off the socket before the abort's error
   * is emitted there, which would end the process. A request that still runs gets its errors as usual.
   */
  private secure(options: RequestOptions): Duplex {
    return super.createConnection(options)!.on('error', () => {});
  }
}

export const POOLED_AGENT = new ProxyAgent({ keepAlive: true, timeout: IDLE_MS_MAX });

/** Returns the first connection that is secured, and closes the other. `secure` connects directly without a tunnel. */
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
      direct.catch((thrown) => (isTlsRefusal(thrown) ? reject(thrown) : resolve(undefined)));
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

/** The server has answered, for example with a certificate that isn't trusted. */
function isTlsRefusal(thrown: unknown): boolean {
  return tlsTrouble(thrown, HTTPS_ADVICE)?.isFinal === true;
}

function routeError(faults: readonly NodeJS.ErrnoException[]): Error {
  const [direct, proxied] = faults;
  const tried = direct ? `directly (${codeOf(direct)}), and` : 'because';
  const why = proxied!.code === undefined ? proxied!.message : `failed (${codeOf(proxied!)})`;
  const message = `can't be reached ${tried} the proxy in HTTPS_PROXY ${why}`;
  return faults.find(isTlsRefusal) ?? Object.assign(new Error(message), { code: NO_TUNNEL });
}

/** `--use-env-proxy` shows only in the global agent. */
function isProxyRequired(): boolean {
  return process.env['NODE_USE_ENV_PROXY'] === '1' || Boolean((globalAgent.options as { proxyEnv?: object }).proxyEnv);
}

/** The message of its error goes on from "the proxy". */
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
  try {
    return urlToHttpOptions(new URL(proxy.includes('://') ? proxy : `http://${proxy}`));
  } catch {
    return {};
  }
}

function codeOf({ code = 'network error' }: NodeJS.ErrnoException): string {
  return code === 'ABORT_ERR' ? 'ETIMEDOUT' : code;
}
