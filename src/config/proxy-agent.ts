/**
 * Makes HTTPS connections through an HTTP proxy, to servers that can't be reached directly.
 *
 * A direct connection comes first, because `HTTPS_PROXY` is often set for other programs, and its proxy may not reach an
 * internal server, or be refused by it. Node's own switch, `NODE_USE_ENV_PROXY=1`, leaves that attempt out.
 *
 * Invariants: TLS runs to the server itself on either route, so the proxy learns only its host and port. A request is
 * sent once. Messages reach callers, so they repeat no address.
 */
import { once } from 'node:events';
import { type IncomingMessage, request as requestPlain } from 'node:http';
import { Agent, globalAgent, request as requestSecure, type RequestOptions } from 'node:https';
import { connect, isIP, isIPv6, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { urlToHttpOptions } from 'node:url';
import { NO_TUNNEL } from '../core/tls/diagnosis.js';
import { proxyFor } from './proxy-variables.js';

/** A firewall may drop packets silently. This is enough for a lookup and a round trip to anywhere. */
const HEAD_START_MS = 1000;

/** Less than the shortest time for a request, which is discovery's, so that the message can name the proxy's fault. */
const CONNECT_MS_MAX = 3500;

/** Many servers close an idle connection after 5 s. */
const IDLE_MS_MAX = 4000;

export class ProxyAgent extends Agent {
  override createConnection(
    options: RequestOptions,
    done?: (error: Error | null, socket: Duplex) => void,
  ): Duplex | null | undefined {
    const [host, port] = [options.host!, Number(options.port)];
    const proxy = proxyFor(host, port);
    if (proxy === undefined) return this.secure(options);
    reach(host, port, proxy)
      .then((socket) => this.secure({ ...options, socket: heldBack(socket) } as RequestOptions))
      .then(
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

/**
 * Delays the TLS handshake until the request has its socket, as for any new connection. Node 26 drops a connected socket
 * that has unread bytes at that moment, even if they are the server's greeting.
 */
function heldBack(socket: Socket): Socket {
  setImmediate(() => Object.assign(socket, { connecting: false }).emit('connect'));
  return Object.assign(socket.setNoDelay(), { connecting: true });
}

/** Returns the first connection that opens, and closes the other. */
async function reach(host: string, port: number, proxy: string): Promise<Socket> {
  const [direct, proxied] = [new AbortController(), new AbortController()];
  const timer = setTimeout(() => [direct, proxied].forEach((attempt) => attempt.abort()), CONNECT_MS_MAX);
  const throughProxy = async (): Promise<Socket> => {
    const socket = await openTunnel(`${isIPv6(host) ? `[${host}]` : host}:${port}`, proxy, proxied.signal);
    direct.abort();
    return socket;
  };
  const directly = async (): Promise<Socket> => {
    const socket = connect({ host, port, signal: direct.signal });
    await once(socket, 'connect');
    proxied.abort();
    return socket;
  };
  try {
    if (isProxyRequired()) return await throughProxy();
    const first = directly();
    const headStart = Promise.race([first, sleep(HEAD_START_MS, undefined, { ref: false })]);
    return await Promise.any([first, headStart.then((socket) => socket ?? throughProxy(), throughProxy)]);
  } catch (thrown) {
    const [directFault, proxyFault] = thrown instanceof AggregateError ? thrown.errors : [undefined, thrown];
    const tried = directFault ? `directly (${codeOf(directFault)}), and` : 'because';
    const message = `can't be reached ${tried} the proxy in HTTPS_PROXY ${proxyFault.message}`;
    throw Object.assign(new Error(message), { code: NO_TUNNEL });
  } finally {
    clearTimeout(timer);
  }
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
  const request = send({ method: 'CONNECT', hostname, port, servername, path, headers, signal, agent: false }).end();
  const [{ statusCode }, socket] = (await once(request, 'connect').catch((thrown) => {
    throw new Error(`failed (${codeOf(thrown)})`);
  })) as [IncomingMessage, Socket];
  if (statusCode === 200) return socket;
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
