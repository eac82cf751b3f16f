/**
 * TLS and client certificates on the HTTP port (docs/operating/deploy.md "TLS").
 *
 * A connection without TLS, or without a good client certificate, is accepted, and its requests are refused. So the
 * caller is told why, and health checks get through: a kubelet has no certificate.
 *
 * Invariants:
 * - A connection is trusted only if this file has recorded a `Verdict` for it.
 * - Every connection presents its certificate, because no session is resumed or renegotiated.
 */
import { constants, X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { FollowedTls } from '../../config/followed-tls.js';
import { Handshakes, type OnHandshakeFault, peerCertificateOf } from '../../config/handshakes.js';
import type { Renewals } from '../../config/renewals.js';
import { readServerTlsFiles } from '../../config/server-certificate.js';
import type { ServerTls } from '../../config/tls-settings.js';
import { PROCESS_CLOCK, WALL_CLOCK } from '../../core/clock.js';
import type { Problem } from '../../core/error-codes.js';
import type { TlsOptions } from '../../core/tls/options.js';
import type { Logger } from './log.js';

/** The first byte of every TLS connection. No HTTP request begins with it. */
const HANDSHAKE_RECORD = 0x16;

const NOT_TLS: Problem = { code: 'invalid_request', detail: 'This port uses TLS. Write https:// instead of http://.' };

const NO_CERTIFICATE =
  'This service requires a client certificate from a CA in its http.tls_ca, and got none. Give your client one. ' +
  'The winnow command takes --tls-cert and --tls-key, or WINNOW_TLS_CERT and WINNOW_TLS_KEY.';

/** By OpenSSL's reason. */
const CERTIFICATE_ADVICE: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "It or its issuer's has expired. Renew it.",
  CERT_NOT_YET_VALID: "It isn't valid yet. Wait, or correct the clock of the service.",
  CERT_REVOKED: "A revocation list in the service's http.tls_ca names it or its issuer. Get a new one.",
  INVALID_PURPOSE: 'Use one whose extended key usage has clientAuth.',
  UNABLE_TO_GET_ISSUER_CERT:
    "Its issuer is in the service's http.tls_ca, but is out of date, isn't a CA, or has an extended key usage without " +
    'clientAuth. Put a valid CA for clients there.',
};
const UNTRUSTED_ADVICE =
  "Send it with its intermediate certificates, and put the CA that issued it in the service's http.tls_ca.";

/** Anybody can make handshakes fail, so each reason is logged at most once in this time. */
const FAULT_LOG_INTERVAL_MS = 10_000;
/** OpenSSL has a few dozen reasons that a client can cause. */
const FAULT_REASONS_MAX = 64;

/** The result of a handshake. */
interface Verdict {
  readonly refusal?: Problem;
  /** When the client's certificate expires. */
  readonly endsAtMs?: number;
  /** The CAs that it was checked against. */
  readonly ca?: TlsOptions['ca'];
}

export class TlsPort {
  readonly #handshakes: Handshakes;
  readonly #files: FollowedTls;
  readonly #verdicts = new WeakMap<Socket, Verdict>();

  /** Refuses if a file can't be used. */
  constructor(paths: ServerTls, renewals: Renewals, log: Pick<Logger, 'info'>) {
    const requestCert = paths.ca !== undefined;
    this.#handshakes = new Handshakes({ requestCert, rejectUnauthorized: false }, createFaultLog(log));
    const secureOptions = constants.SSL_OP_NO_RENEGOTIATION | (requestCert ? constants.SSL_OP_NO_TICKET : 0);
    const use = (files: TlsOptions): void => this.#handshakes.use({ ...files, secureOptions });
    const narrow = (authorities: string): void => this.#handshakes.narrow(authorities);
    this.#files = renewals.follow('http.tls_cert', (read) => readServerTlsFiles('http', paths, read, narrow), use);
    use(this.#files.value);
  }

  /** Runs the TLS handshake, if any, then calls `onReady` with the socket for HTTP. Closes it after `timeoutMs`. */
  acceptConnection(socket: Socket, timeoutMs: number, onReady: (httpSocket: Socket) => void): void {
    // A connection that has sent nothing isn't logged, because browsers and balancers open such connections in advance.
    let abort: (cause: string) => void = () => socket.destroy();
    const timer = setTimeout(() => abort(`it took longer than http.headers_timeout, ${timeoutMs} ms`), timeoutMs);
    const pass = (httpSocket: Socket): void => {
      clearTimeout(timer);
      httpSocket.allowHalfOpen = true;
      onReady(httpSocket);
    };
    // Until the HTTP server has the socket, nothing else would close it when the client leaves.
    socket.allowHalfOpen = false;
    socket.on('error', () => socket.destroy()).once('close', () => clearTimeout(timer));
    socket.once('data', (first: Buffer) => {
      socket.pause().unshift(first);
      if (first[0] !== HANDSHAKE_RECORD) return pass(socket.resume());
      const { ca } = this.#files.value;
      abort = this.#handshakes.begin(socket, (secure) => {
        this.#verdicts.set(secure, ca === undefined ? {} : { ca, ...judgeClient(secure) });
        pass(secure);
      });
    });
  }

  /** Replaces the IP address in a URL by the certificate's first DNS name, unless the certificate lists that IP. */
  addressInCertificate(address: string): string {
    const certificate = new X509Certificate(this.#files.value.cert as Buffer);
    const name = /(?:^|, )DNS:([\w.-]+)(?:,|$)/.exec(certificate.subjectAltName ?? '')?.[1];
    const [, ip = ''] = /^https:\/\/\[?([\da-f.:]+?)\]?:\d+$/.exec(address) ?? [];
    if (name === undefined || ip === '' || certificate.checkIP(ip) !== undefined) return address;
    return `https://${name}${address.slice(address.lastIndexOf(':'))}`;
  }

  /** Returns why this connection gets nothing but health checks, or undefined if it is trusted. */
  refusalOf(socket: Socket): Problem | undefined {
    const verdict = this.#verdicts.get(socket);
    return verdict === undefined ? NOT_TLS : verdict.refusal;
  }

  /** True if the connection should be closed: it is untrusted, its certificate has expired, or the CAs have changed. */
  isStale(socket: Socket): boolean {
    const { ca, endsAtMs = Infinity } = this.#verdicts.get(socket) ?? {};
    return this.refusalOf(socket) !== undefined || ca !== this.#files.value.ca || WALL_CLOCK.unixMs() > endsAtMs;
  }
}

/** A line's `suppressed` counts the failures with the same reason that weren't logged since the line before. */
function createFaultLog(log: Pick<Logger, 'info'>): OnHandshakeFault {
  const lastLines = new Map<string, { readonly atMs: number; suppressed: number }>();
  return (reason, client) => {
    const [last, nowMs] = [lastLines.get(reason), PROCESS_CLOCK.nowMs()];
    if (last !== undefined && nowMs - last.atMs < FAULT_LOG_INTERVAL_MS) return void last.suppressed++;
    if (last === undefined && lastLines.size >= FAULT_REASONS_MAX) lastLines.delete(lastLines.keys().next().value!);
    lastLines.set(reason, { atMs: nowMs, suppressed: 0 });
    log.info({ reason, ...client, suppressed: last?.suppressed ?? 0 }, 'an HTTP connection was closed');
  };
}

function judgeClient(socket: TLSSocket): Verdict {
  const certificate = peerCertificateOf(socket);
  if (certificate === undefined) return { refusal: { code: 'forbidden', detail: NO_CERTIFICATE } };
  if (socket.authorized) return { endsAtMs: Date.parse(certificate.valid_to) };
  const reason = String(socket.authorizationError);
  const detail = `The service refuses the client certificate (${reason}). ${CERTIFICATE_ADVICE[reason] ?? UNTRUSTED_ADVICE}`;
  return { refusal: { code: 'forbidden', detail } };
}
