/** Does the server's side of TLS handshakes, on connections that the HTTP port or the Kafka listener has accepted. */
import type { Socket } from 'node:net';
import { createServer, type SecureContextOptions, type Server, type TlsOptions, type TLSSocket } from 'node:tls';
import { clientAddress } from '../core/dual-stack.js';
import { onceForEach } from '../core/once-for-each.js';
import { subjectOf } from './subject.js';

/** What a client claims to be. It is only for the log. */
interface TlsClient {
  readonly address: string | undefined;
  subject?: string | undefined;
}

/** Anybody can send a certificate, so both are bounded. A usual one has 2 KB, and a subject of 100 characters. */
const CLAIM_MAX = { certificateBytes: 16 * 1024, subjectLength: 256 };

/** OpenSSL has taken the first bytes, so we can't tell which it was. */
const NO_HANDSHAKE = ". The client doesn't use TLS, or a balancer sends a PROXY protocol header, which must be off";

export type OnHandshakeFault = (reason: string, client: TlsClient) => void;

export class Handshakes {
  /** It never listens. */
  readonly #server: Server;
  readonly #waiting = new Map<string, (secure: TLSSocket) => void>();

  constructor(options: TlsOptions, onFault: OnHandshakeFault) {
    const server = (this.#server = createServer(options));
    server.on('secureConnection', (socket) => {
      const onReady = this.#waiting.get(endsOf(socket));
      if (onReady === undefined) socket.destroy();
      else onReady(socket);
    });
    // Node closes a refused connection before it reports it. Only this event hands out the socket earlier.
    const clientOf = onceForEach(watchClient);
    server.on('keylog', (_line, socket) => clientOf(socket));
    server.on('tlsClientError', ({ code, message }: NodeJS.ErrnoException, socket) => {
      const client = clientOf(socket);
      // Equal reasons are logged only now and then, and one client mustn't hide another.
      const whose = client.subject === undefined ? '' : ` for ${client.subject}`;
      const hint = code === 'ERR_SSL_WRONG_VERSION_NUMBER' ? NO_HANDSHAKE : '';
      onFault(
        `the TLS handshake failed (${String(socket.authorizationError ?? code ?? message)})${whose}${hint}`,
        client,
      );
      socket.destroy();
    });
  }

  /** Sets the certificates for the handshakes that begin from now on. */
  use(context: SecureContextOptions): void {
    this.#server.setSecureContext(context);
  }

  /** Calls `onReady`, unless the handshake fails. */
  begin(socket: Socket, onReady: (secure: TLSSocket) => void): void {
    const ends = endsOf(socket);
    this.#waiting.set(ends, onReady);
    socket.once('close', () => this.#waiting.delete(ends));
    this.#server.emit('connection', socket);
  }
}

/** The result gets its subject at the end of the handshake, just before Node judges the certificate. */
function watchClient(socket: TLSSocket): TlsClient {
  const client: TlsClient = { address: clientAddress(socket) };
  socket.prependOnceListener('secure', () => {
    const certificate = socket.getPeerX509Certificate();
    if (certificate !== undefined && certificate.raw.length <= CLAIM_MAX.certificateBytes)
      client.subject = subjectOf(certificate)?.slice(0, CLAIM_MAX.subjectLength);
  });
  return client;
}

/** Identifies a TCP connection. Node doesn't tell which socket a TLS socket wraps. */
function endsOf({ localAddress, localPort, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${localPort} ${remoteAddress} ${remotePort}`;
}
