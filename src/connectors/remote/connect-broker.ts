/** Opens a TCP or TLS socket to a broker, on the calling thread. */
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect as connectTls, createSecureContext } from 'node:tls';
import type { ConnectionOptions } from 'node:tls';
import type { Destination } from '../../core/destination.js';
import type { TlsOptions } from '../../core/tls/options.js';
import { BROKER_KEEP_ALIVE_MS } from '../../core/limits/broker-limits.js';
import { onceForEach } from '../../core/once-for-each.js';
import { onreadOf, type Receiver } from './socket-reads.js';

export interface Endpoint extends Destination {
  /** TLS options with their files already read. They are cached by identity, so renewed files need a new object. */
  readonly tls: TlsOptions | undefined;
}

const contextOf = onceForEach((tls: TlsOptions) => createSecureContext(tls));

/** Without a `receiver`, the socket emits `data`. */
export function connectBroker(endpoint: Endpoint, receiver?: Receiver): Socket {
  const { host, port, tls } = endpoint;
  const socketOptions = { host, port, ...(receiver && { onread: onreadOf(receiver) }) };
  const socket = tls
    ? connectTls({ ...socketOptions, ...namesOf(endpoint), secureContext: contextOf(tls) })
    : connectTcp(socketOptions);
  return socket.setNoDelay(true).setKeepAlive(true, BROKER_KEEP_ALIVE_MS);
}

function namesOf({ host, advertisedHost = host, tls }: Endpoint): ConnectionOptions {
  return {
    // TLS server names must be host names, not IP addresses.
    ...(isIP(advertisedHost) === 0 && { servername: advertisedHost }),
    // Accept a certificate for either name, since the user configured both. A check returns undefined on success.
    checkServerIdentity: (_name, shown) =>
      tls?.acceptsAnyHost ? undefined : checkServerIdentity(host, shown) && checkServerIdentity(advertisedHost, shown),
  };
}
