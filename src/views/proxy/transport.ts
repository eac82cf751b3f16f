/** Sets up plain or TLS connections, from clients and to brokers. */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { SecureContextOptions } from 'node:tls';
import { destinationOf } from '../../config/broker-url.js';
import { CertifiedNames } from '../../config/certified-names.js';
import { FollowedFiles } from '../../config/followed-files.js';
import { followedTls } from '../../config/followed-tls.js';
import { Handshakes, type OnHandshakeFault, peerCertificateOf } from '../../config/handshakes.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import type { Renewals } from '../../config/renewals.js';
import { readServerTlsFiles } from '../../config/server-certificate.js';
import { subjectOf } from '../../config/subject.js';
import { onceForEach } from '../../core/once-for-each.js';
import { connectBroker } from '../../connectors/remote/connect-broker.js';
import type { Receiver } from '../../connectors/remote/socket-reads.js';
import { SocketThreads } from '../../connectors/remote/socket-threads.js';
import type { BrokerAddress } from './exchange.js';

/**
 * Starts to connect to a broker, and calls `onReady` once the socket may be written to. `certificate` replaces Winnow's
 * own client certificate, even if it is empty.
 */
export type Dial = (
  address: BrokerAddress,
  receiver: Receiver,
  onReady: () => void,
  certificate?: SecureContextOptions,
) => Duplex;

/** What a client has presented in its TLS handshake. */
interface Handshake {
  /** The server name (SNI). It isn't validated, so it can be any text. */
  readonly serverName?: string | undefined;
  /** The subject of the client's certificate, if `kafka.tls_ca` has issued it. */
  readonly subject?: string | undefined;
}

/** Gets the socket that carries the client's messages. */
export type OnGreeted = (socket: Socket, handshake: Handshake) => void;

interface CertificateWatch {
  readonly renewals: Renewals;
  /** Called for the first certificate and for each renewed one, if brokers have server names. */
  onNames(names: CertifiedNames): void;
}

/** Performs the TLS handshake with a client, if TLS is configured. Calls `onReady` unless the handshake fails. */
export type Greet = (socket: Socket, onReady: OnGreeted) => void;

/** The TCP connection under each client's TLS socket. */
const CARRIERS = new WeakMap<Socket, Socket>();

/** Ends a client's connection with a TCP reset. One that is closing already can't be reset. */
export function reset(socket: Socket): void {
  if (socket.writable) (CARRIERS.get(socket) ?? socket).resetAndDestroy();
}

/**
 * Returns the function that opens a broker connection for a client. That connection carries the client's login, so it
 * can't be reopened on a socket thread once its replies turn out to be large. So it gets a socket thread from the
 * start, except in two cases:
 * - With `kafka.fetch_once`, consumers of views send only small requests over their own broker connections.
 * - Without TLS, reading a small reply on the main thread is cheaper than getting it from a socket thread.
 */
export function createConnector({ broker, fetch_once }: KafkaProxySettings): Dial {
  const files = broker.tls && followedTls('kafka.broker', broker.tls);
  const optionsOf = onceForEach(({ ca }: SecureContextOptions) =>
    onceForEach(({ cert, key }: SecureContextOptions): SecureContextOptions => ({
      ...broker.tls?.rules,
      ca,
      cert,
      key,
    })),
  );
  return (address, receiver, onReady, certificate) => {
    const tls = files && optionsOf(files.value)(certificate ?? files.value);
    const threads = tls && !fetch_once ? SocketThreads.available : undefined;
    const endpoint = { ...destinationOf(address, broker), tls };
    const socket: Duplex = threads?.connect(endpoint, receiver) ?? connectBroker(endpoint, tls ? undefined : receiver);
    return socket.once(tls ? 'secureConnect' : 'connect', onReady);
  };
}

export function createAcceptor(
  settings: KafkaProxySettings,
  onFault: OnHandshakeFault,
  watch?: CertificateWatch,
): Greet {
  const { tls, serverNames, transfer_timeout } = settings;
  if (tls === undefined) return (socket, onReady) => onReady(socket, {});
  // Disable session tickets if server names or client certificates are used. Node reports no server name for a resumed
  // TLS 1.2 session, which would then reach the wrong broker. And a resumed session presents no certificate, so a
  // client would still get in after its certificate has expired or was revoked.
  const resumption =
    serverNames !== undefined || tls.ca !== undefined ? { secureOptions: constants.SSL_OP_NO_TICKET } : {};
  const handshakes = new Handshakes({ requestCert: tls.ca !== undefined, handshakeTimeout: transfer_timeout }, onFault);
  const use = ({ files, names }: { files: SecureContextOptions; names: CertifiedNames | undefined }): void => {
    handshakes.use({ ...files, ...resumption });
    if (names !== undefined) watch?.onNames(names);
  };
  const followed = new FollowedFiles(
    (read) => ({
      files: readServerTlsFiles('kafka', tls, read, (authorities) => handshakes.narrow(authorities)),
      names: CertifiedNames.of(settings, read),
    }),
    use,
  );
  use(followed.value);
  watch?.renewals.add('kafka.tls_cert', followed);
  return (socket, onReady) =>
    void handshakes.begin(socket, (secure) => {
      CARRIERS.set(secure, socket);
      const certificate = secure.authorized ? peerCertificateOf(secure) : undefined;
      const serverName = typeof secure.servername === 'string' ? secure.servername : undefined;
      onReady(secure, { serverName, subject: certificate && subjectOf(certificate) });
    });
}
