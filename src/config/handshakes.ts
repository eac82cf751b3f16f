/** Does the server's side of TLS handshakes, on connections that the HTTP port or the Kafka proxy has accepted. */
import type { Socket } from 'node:net';
import {
  createServer,
  type PeerCertificate,
  type SecureContextOptions,
  type Server,
  type TlsOptions,
  type TLSSocket,
} from 'node:tls';
import { WALL_CLOCK } from '../core/clock.js';
import { clientAddress } from '../core/dual-stack.js';
import { onceForEach } from '../core/once-for-each.js';
import { trustIntermediates } from './client-authorities.js';
import { narrowAuthorities, Revocations } from './revocations.js';
import { subjectOf } from './subject.js';

/** What a client claims to be. It is only for the log. */
interface TlsClient {
  readonly address: string | undefined;
  subject?: string | undefined;
}

/**
 * Anybody can send a certificate, so we limit the size that we parse and the length of the subject that we log. A usual
 * certificate has 2 KB, and a subject of 100 characters.
 */
const CLAIM_MAX = { certificateBytes: 16 * 1024, subjectLength: 256 };

/** Names both possible causes: OpenSSL has consumed the first bytes, so we can't tell which applies. */
const NO_HANDSHAKE = ". The client doesn't use TLS, or a balancer sends a PROXY protocol header, which must be off";

/** OpenSSL's name for this reason. */
const REVOKED = 'CERT_REVOKED';

export type OnHandshakeFault = (reason: string, client: TlsClient) => void;

interface Handshake {
  readonly client: TlsClient;
  readonly onReady: (secure: TLSSocket) => void;
  /** True once we know its TLS socket, whose `tlsClientError` then reports any failure. */
  hasTlsSocket: boolean;
  /** True once it has succeeded, or its failure has been reported. */
  isOver: boolean;
}

export class Handshakes {
  /** This server never listens on a port. `begin` hands it connections that were accepted elsewhere. */
  readonly #server: Server;
  readonly #onFault: OnHandshakeFault;
  /** Keyed by the local and remote address and port of the TCP connection (`endsOf`). */
  readonly #handshakes = new Map<string, Handshake>();
  /** The open connections whose client certificate was accepted, each with its chain in DER. */
  readonly #chains = new Map<TLSSocket, readonly Buffer[]>();
  #revocations = new Revocations('');
  #context: SecureContextOptions = {};
  #contextChangesAtMs = Infinity;

  constructor(options: TlsOptions, onFault: OnHandshakeFault) {
    this.#onFault = onFault;
    const server = (this.#server = createServer(options));
    // A closed socket no longer reports its addresses, so the lookup is cached for each socket.
    const handshakeOf = onceForEach((socket: TLSSocket) => {
      const handshake = this.#handshakes.get(endsOf(socket));
      if (handshake !== undefined) watchClient(socket, handshake);
      return { handshake };
    });
    server.on('secureConnection', (socket) => {
      const { handshake } = handshakeOf(socket);
      if (handshake === undefined || handshake.isOver) return void socket.destroy();
      if (socket.authorized && !this.#admit(socket)) {
        Object.assign(socket, { authorized: false, authorizationError: REVOKED });
        if (options.rejectUnauthorized !== false) this.#fail(handshake, REVOKED);
      }
      if (handshake.isOver) return void socket.destroy();
      handshake.isOver = true;
      handshake.onReady(socket);
    });
    // Node closes a refused connection before it emits `tlsClientError`. Only `keylog` gives us the TLS socket earlier,
    // while its addresses can still be read.
    server.on('keylog', (_line, socket) => handshakeOf(socket));
    server.on('tlsClientError', ({ code, message }: NodeJS.ErrnoException, socket) => {
      const { handshake } = handshakeOf(socket);
      const hint = code === 'ERR_SSL_WRONG_VERSION_NUMBER' ? NO_HANDSHAKE : '';
      if (handshake !== undefined) this.#fail(handshake, String(socket.authorizationError ?? code ?? message), hint);
      socket.destroy();
    });
  }

  /**
   * Sets the certificates for the handshakes that begin from now on, and closes the connections of clients whose
   * certificate was revoked or whose CA was removed. `context.ca` is as `readTlsFiles` returns it.
   */
  use(context: SecureContextOptions): void {
    const ca = context.ca?.toString();
    const trusted = ca === undefined ? undefined : trustIntermediates(ca, WALL_CLOCK.unixMs());
    // For an empty text, Node would trust the public CAs.
    this.#server.setSecureContext(trusted ? { ...context, ca: trusted.ca || [] } : context);
    if (ca !== undefined && ca !== this.#context.ca?.toString()) {
      this.#revocations = new Revocations(ca);
      // A client may have hundreds of connections with one certificate.
      const verdicts = new Map<string, boolean>();
      for (const [socket, chain] of this.#chains) {
        const key = Buffer.concat(chain).toString('latin1');
        if (!verdicts.getOrInsertComputed(key, () => this.#revocations.admits(chain))) socket.destroy();
      }
    }
    this.#context = context;
    this.#contextChangesAtMs = trusted ? trusted.changesAtMs : Infinity;
  }

  /** Applies the removals and revocations in a file of CAs that can't be loaded as a whole. */
  narrow(faultyFile: string): void {
    const { ca } = this.#context;
    if (ca !== undefined) this.use({ ...this.#context, ca: narrowAuthorities(ca.toString(), faultyFile) });
  }

  /** Calls `onReady`, unless the handshake fails. Returns a function that closes the connection, and reports the cause. */
  begin(socket: Socket, onReady: (secure: TLSSocket) => void): (cause: string) => void {
    if (WALL_CLOCK.unixMs() >= this.#contextChangesAtMs) this.use(this.#context);
    const ends = endsOf(socket);
    const handshake = { client: { address: clientAddress(socket) }, onReady, hasTlsSocket: false, isOver: false };
    this.#handshakes.set(ends, handshake);
    socket.once('close', () => {
      this.#handshakes.delete(ends);
      if (!handshake.hasTlsSocket) this.#fail(handshake, 'ECONNRESET');
    });
    this.#server.emit('connection', socket);
    return (cause) => {
      this.#fail(handshake, cause);
      socket.destroy();
    };
  }

  /** Takes a connection whose client certificate OpenSSL has verified. Returns false if that certificate is revoked. */
  #admit(socket: TLSSocket): boolean {
    const chain = new Set<Buffer>();
    // A root is its own issuer.
    for (let one = socket.getPeerCertificate(true); one?.raw && !chain.has(one.raw); one = one.issuerCertificate)
      chain.add(one.raw);
    this.#chains.set(socket, [...chain]);
    socket.once('close', () => this.#chains.delete(socket));
    return this.#revocations.isEmpty || this.#revocations.admits([...chain]);
  }

  /** Reports only a handshake's first failure. */
  #fail(handshake: Handshake, cause: string, hint = ''): void {
    if (handshake.isOver) return;
    handshake.isOver = true;
    const { client } = handshake;
    // Repeats of the same reason are logged only now and then. With the subject in the reason, one client's failures
    // don't hide another's.
    const whose = client.subject === undefined ? '' : ` for ${client.subject}`;
    this.#onFault(`the TLS handshake failed (${cause})${whose}${hint}`, client);
  }
}

/** Undefined if the client sent no certificate. */
export function peerCertificateOf(socket: TLSSocket): PeerCertificate | undefined {
  // Node gives an empty object without a certificate, and null for a closed socket.
  const certificate: PeerCertificate | null = socket.getPeerCertificate();
  return certificate?.raw === undefined ? undefined : certificate;
}

/**
 * Records the subject of the client's certificate for the log, at the end of the handshake and just before Node accepts
 * or rejects the certificate.
 */
function watchClient(socket: TLSSocket, handshake: Handshake): void {
  handshake.hasTlsSocket = true;
  socket.prependOnceListener('secure', () => {
    const certificate = peerCertificateOf(socket);
    if (certificate !== undefined && certificate.raw.length <= CLAIM_MAX.certificateBytes)
      handshake.client.subject = subjectOf(certificate)?.slice(0, CLAIM_MAX.subjectLength);
  });
}

/** Identifies a TCP connection. Node doesn't tell which socket a TLS socket wraps. */
function endsOf({ localAddress, localPort, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${localPort} ${remoteAddress} ${remotePort}`;
}
