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
  /** With the files already read. Each object is parsed once, so renewed files must come as a new one. */
  readonly tls: TlsOptions | undefined;
}

const contextOf = onceForEach((tls: TlsOptions) => createSecureContext(tls));

/** Without a `receiver`, the socket emits `data`. */
export function connectBroker(endpoint: Endpoint, receiver?: Receiver): Socket {
  const { host, port, tls } = endpoint;
  const place = { host, port, ...(receiver && { onread: onreadOf(receiver) }) };
  const socket = tls
    ? connectTls({ ...place, ...namesOf(endpoint), secureContext: contextOf(tls) })
    : connectTcp(place);
  return socket.setNoDelay(true).setKeepAlive(true, BROKER_KEEP_ALIVE_MS);
}

function namesOf({ host, advertisedHost = host, tls }: Endpoint): ConnectionOptions {
  return {
    // TLS server names must be host names, not IP addresses.
    ...(isIP(advertisedHost) === 0 && { servername: advertisedHost }),
    // Each check returns an error or nothing. If the two names differ, the user has given both.
    checkServerIdentity: (_name, shown) =>
      tls?.acceptsAnyHost ? undefined : checkServerIdentity(host, shown) && checkServerIdentity(advertisedHost, shown),
  };
}
