/**
 * Who is on one connection. The audit, `kafka.user_connections_max`, `readers.ts` and `floors/` all ask here.
 *
 * Invariant: the name in a SASL request counts only once the broker has accepted every step of that login. Anyone can
 * claim a name, and a broker without SASL answers a login with an error but keeps the connection.
 */
import type { Reader } from '../../server/audit/read.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../connectors/kafka/protocol/messages.js';
import { type Request, shortened, userNamed } from './request.js';
import { type TokenOwner, tokenOwner } from './token-owner.js';

/** A login that the broker has let begin. */
interface Attempt {
  readonly mechanism: string;
  /** How many SaslAuthenticate requests the broker has accepted. */
  steps: number;
  user?: string | undefined;
}

export class ClientIdentity {
  #reader: Reader;
  #attempt: Attempt | undefined;
  #mechanism: string | undefined;
  readonly #subject: string | undefined;
  /** The user of an accepted SASL login with a password. */
  #user: string | undefined;
  /** The broker may yet refuse it, until `#reader` says `sasl`. */
  #token: TokenOwner | undefined;

  /** `subject` is that of the client's certificate, if the listener has verified one. */
  constructor(address: string, subject: string | undefined) {
    this.#subject = subject;
    this.#reader = { caller: subject ?? null, login: subject === undefined ? 'none' : 'certificate', address };
  }

  get reader(): Reader {
    return this.#reader;
  }

  /** What the client has last asked to log in with, whatever the broker said. */
  get mechanism(): string | undefined {
    return this.#mechanism;
  }

  /**
   * A text that differs between any two of the broker's principals. It is undefined if the login doesn't show who that
   * is, as with Kerberos or an opaque token. Trust it only once the broker has answered a request after the login.
   */
  get principal(): string | undefined {
    const token = this.#token;
    // Replicas compare digests of this text, so its form never changes.
    const user = this.#user ?? (token && (token.issuer === undefined ? [token.name] : [token.issuer, token.name]));
    const isUntold = this.#mechanism !== undefined && user === undefined;
    return isUntold ? undefined : JSON.stringify([this.#subject, user]);
  }

  /** The SASL user, if a program keeps that for its whole life. An access key is replaced while the program runs. */
  get lastingUser(): string | undefined {
    return this.#user ?? (this.#token?.issuer === undefined ? undefined : shortened(this.#token.name));
  }

  /** True for the key of an IAM role. AWS's signers get another one for each connection. */
  get hasTemporaryKey(): boolean {
    return this.#token?.issuer === undefined && this.#token?.name.startsWith('ASIA') === true;
  }

  /** Call it when the broker has answered a request after the login. Returns true if the user is known only now. */
  confirmToken(): boolean {
    if (this.#token === undefined || this.#reader.login === 'sasl') return false;
    this.#reader = { ...this.#reader, caller: shortened(this.#token.name), login: 'sasl' };
    return true;
  }

  /** Follows a login by the broker's reply to one of its requests. Returns false if the broker has refused it. */
  noteLogin(request: Request, reply: Buffer): boolean {
    // Both replies begin with their error.
    const isAccepted = reply.length >= 2 && reply.readInt16BE() === KAFKA_ERRORS.none;
    // A broker lets no client become another user when it logs in again.
    if (this.#reader.login === 'sasl') return isAccepted;
    if (this.#reader.login === 'none') this.#reader = { ...this.#reader, login: 'unknown' };
    const asked =
      request.name === 'SaslHandshake'
        ? SASL_HANDSHAKE.request.read(request.body, request.version).mechanism
        : undefined;
    this.#mechanism = asked ?? this.#mechanism;
    if (!isAccepted) this.#attempt = this.#token = undefined;
    else if (asked !== undefined) this.#attempt = { mechanism: asked, steps: 0 };
    else if (this.#attempt !== undefined) this.#noteStep(this.#attempt, request, reply);
    return isAccepted;
  }

  #noteStep(attempt: Attempt, request: Request, reply: Buffer): void {
    attempt.steps += 1;
    if (attempt.steps === 1) attempt.user = userNamed(request, attempt.mechanism);
    // SCRAM names the user in its first step, and proves the password in its second.
    const isComplete = attempt.steps === (attempt.mechanism === 'PLAIN' ? 1 : 2);
    if (attempt.steps === 1 && attempt.mechanism === 'OAUTHBEARER') {
      this.#token = tokenOwner(request);
      // A broker refuses a token with a message, and gives the error only after the client's next step (RFC 7628).
      if (SASL_AUTHENTICATE.reply.read(reply, request.version).bytes.length === 0) this.confirmToken();
    }
    if (!isComplete || attempt.user === undefined) return;
    this.#reader = { ...this.#reader, caller: attempt.user, login: 'sasl' };
    this.#user = attempt.user;
  }
}
