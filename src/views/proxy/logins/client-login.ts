/**
 * The login that `kafka.logins_file` gives one connection (docs/guides/kafka-listener.md "Mutual TLS").
 *
 * Invariants:
 * - A broker connection carries the client's requests only after `logIn` has succeeded on it. Any failure closes it,
 *   because a broker without SASL refuses a login but then serves the connection as ANONYMOUS.
 * - The connection stays one user for life. Only that user's password or certificate can change.
 */
import type { SecureContextOptions, TLSSocket } from 'node:tls';
import type { PasswordLogin } from '../../../config/broker-url.js';
import { entryLine, type LoginTable, type MappedLogin } from '../../../config/logins-file.js';
import { reversed } from '../../../config/subject.js';
import type { Clock } from '../../../core/clock.js';
import { tlsTrouble } from '../../../core/tls/diagnosis.js';
import { MAPPED_ADVICE } from '../../../connectors/kafka/client/connection.js';
import { prepareLogin } from '../../../connectors/kafka/client/login.js';
import type { SendRequest } from '../../../connectors/kafka/client/requests.js';
import { RENEWAL_SHARE } from '../../../connectors/kafka/client/tokens.js';
import { BrokerFault } from '../../../connectors/remote/retries.js';
import type { ThreadSocket } from '../../../connectors/remote/thread-socket.js';
import { ConnectionFault } from '../connection-fault.js';
import type { MessageSocket } from '../message-socket.js';
import { requestAfter, replyBody, type Request } from '../request.js';

/** The subject isn't listed, or the broker doesn't take its login. */
export class LoginRefusal extends ConnectionFault {}

const NO_CERTIFICATE: SecureContextOptions = {};

export class ClientLogin {
  readonly subject: string;
  readonly #clock: Clock;
  #login: MappedLogin;
  #renewAtMs = Infinity;

  /** Throws a {@link LoginRefusal} if the table lacks the subject. */
  constructor(subject: string | undefined, table: LoginTable, clock: Clock) {
    if (subject === undefined)
      throw new LoginRefusal("the client's certificate has no subject, which kafka.logins_file needs");
    const login = table.get(subject);
    if (login === undefined) throw new LoginRefusal(describeUnlistedSubject(subject, table));
    this.subject = subject;
    this.#login = login;
    this.#clock = clock;
  }

  /** The SASL user, or the subject of the certificate, with which the proxy logs in. */
  get user(): string {
    return this.#login.user;
  }

  /** The client certificate for the TLS handshake with the broker. It never defaults to Winnow's own certificate. */
  get certificate(): SecureContextOptions {
    return this.#login.tls ?? NO_CERTIFICATE;
  }

  /** True if the broker's session ends soon or has ended. A broker takes a new login then, but no other request. */
  get isDue(): boolean {
    return this.#clock.nowMs() >= this.#renewAtMs;
  }

  /** True if the broker has ended TLS because of the certificate. With TLS 1.3, that comes after the handshake. */
  isCertificateRefused(broker: MessageSocket | undefined): boolean {
    return tlsTrouble(broker?.error, MAPPED_ADVICE)?.kind === 'client_certificate';
  }

  /** Takes a renewed password or certificate. Returns false if the connection must end instead. */
  updateCredentials(table: LoginTable): boolean {
    const next = table.get(this.subject);
    // A broker lets no connection change its mechanism.
    if (next?.user !== this.#login.user || next.sasl?.mechanism !== this.#login.sasl?.mechanism) return false;
    this.#login = next;
    return true;
  }

  /**
   * Logs in ahead of the request `next`, in its client's name. Returns how many ms the login is valid, 0 if it doesn't
   * expire, or undefined if the broker has closed the connection or was silent for `waitMsMax`.
   */
  async logIn(broker: MessageSocket, next: Request, waitMsMax: number): Promise<number | undefined> {
    const { sasl } = this.#login;
    const timer = setTimeout(() => broker.destroy(), waitMsMax);
    try {
      return sasl === undefined
        ? checkCertificateUse(broker)
        : await this.#logInBy(sasl, createSaslSender(broker, next));
    } catch (thrown) {
      broker.destroy();
      if (thrown instanceof NoReplyError) return undefined;
      if (!(thrown instanceof BrokerFault)) throw thrown;
      throw new LoginRefusal(`authentication for ${this.subject} failed: the broker ${thrown.message}`);
    } finally {
      clearTimeout(timer);
    }
  }

  async #logInBy(sasl: PasswordLogin, send: SendRequest): Promise<number> {
    const startMs = this.#clock.nowMs();
    const lifeMs = await (await prepareLogin(sasl, MAPPED_ADVICE))(send);
    this.#renewAtMs = lifeMs > 0 ? startMs + lifeMs * RENEWAL_SHARE : Infinity;
    return lifeMs;
  }
}

class NoReplyError extends Error {}

function describeUnlistedSubject(subject: string, table: LoginTable): string {
  const [line, other] = [entryLine(subject), reversed(subject)];
  const advice = table.has(other)
    ? `Kafka's order is the reverse of openssl's. If ${entryLine(other)} is meant for it, change that line to ${line}`
    : `To let it in, add its credentials under the line ${line}`;
  return `kafka.logins_file doesn't list the client's subject. ${advice}`;
}

/**
 * Throws unless the broker asked for a client certificate. A broker that doesn't ask treats everyone as ANONYMOUS. A
 * TLS client learns the server's signature algorithms only from the CertificateRequest, so an empty list means none
 * came.
 */
function checkCertificateUse({ socket }: MessageSocket): 0 {
  if ((socket as TLSSocket | ThreadSocket).getSharedSigalgs().length > 0) return 0;
  throw new BrokerFault("doesn't ask for a certificate. Set ssl.client.auth=required on its port");
}

/** Returns a function that sends SASL requests. Every broker since Kafka 2.2 supports their newest versions. */
function createSaslSender(broker: MessageSocket, next: Request): SendRequest {
  return async ({ api, write, read }) => {
    const saslRequest = requestAfter(next, api.name, api.newest, Buffer.from(write(api.newest)));
    await broker.write([saslRequest.header, saslRequest.body]);
    // Don't wait for the memory budget: the caller may already hold some of it, which could deadlock.
    const reply = await broker.read(false);
    if (reply === undefined) throw new NoReplyError();
    try {
      return read(Buffer.from(replyBody(saslRequest, reply.bytes)), api.newest);
    } finally {
      reply.release();
    }
  };
}
