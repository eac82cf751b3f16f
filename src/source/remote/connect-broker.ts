/** Opens a TCP or TLS socket to a broker, on the calling thread. */
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext, type SecureContextOptions } from 'node:tls';
import { BROKER_KEEP_ALIVE_MS } from '../../core/limits/broker-limits.js';
import { onceForEach } from '../../core/once-for-each.js';
import { onreadOf, type Receiver } from './socket-reads.js';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
  /** With the files already read. Each object is parsed once, so renewed files must come as a new one. */
  readonly tls: SecureContextOptions | undefined;
}

const contextOf = onceForEach((tls: SecureContextOptions) => createSecureContext(tls));

/** Without a `receiver`, the socket emits `data`. */
export function connectBroker({ host, port, tls }: Endpoint, receiver?: Receiver): Socket {
  const place = { host, port, ...(receiver && { onread: onreadOf(receiver) }) };
  // TLS server names must be host names, not IP addresses.
  const servername = isIP(host) === 0 ? { servername: host } : {};
  const socket = tls ? connectTls({ ...place, ...servername, secureContext: contextOf(tls) }) : connectTcp(place);
  return socket.setNoDelay(true).setKeepAlive(true, BROKER_KEEP_ALIVE_MS);
}
