/**
 * Tracks who is logged in on one client connection. The audit log, `kafka.user_connections_max`, `readers.ts` and
 * `commits/` all use it.
 *
 * Invariant: the user name in a SASL request is trusted only once the broker has accepted every step of that login.
 * Anyone can claim a name, and a broker without SASL answers a login with an error but keeps the connection open.
 */
import type { Reader } from '../../server/audit/read.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../connectors/kafka/protocol/messages.js';
import { type Request, shortened, userNamed } from './request.js';
import type { GuardedClient } from './rights-guard.js';
import { type TokenOwner, tokenOwner } from './token-owner.js';

/** A SASL login whose SaslHandshake the broker has accepted. */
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
  /** The owner of an OAUTHBEARER token. Until `#reader.login` is `sasl`, the broker may still refuse the token. */
  #token: TokenOwner | undefined;

  /** `subject` is that of the client's certificate, if the proxy has verified one. */
  constructor(address: string, subject: string | undefined) {
    this.#subject = subject;
    this.#reader = { caller: subject ?? null, login: subject === undefined ? 'none' : 'certificate', address };
  }

  get reader(): Reader {
    return this.#reader;
  }

  /** The SASL mechanism that the client last requested, whether or not the broker accepted it. */
  get mechanism(): string | undefined {
    return this.#mechanism;
  }

  /** True once the broker has accepted a SaslHandshake. It then serves the connection only as the SASL user. */
  get usesSasl(): boolean {
    return this.#attempt !== undefined;
  }

  /**
   * A string that is different for each of the broker's principals. Undefined if the login doesn't reveal the
   * principal, as with Kerberos, an opaque token or an IAM role. Trust it only once the broker has answered a request after login.
   */
  get principal(): string | undefined {
    const token = this.#token;
    // Winnow's replicas compare hashes of this string, so its format must never change.
    const user = this.#user ?? (token && (token.issuer === undefined ? [token.name] : [token.issuer, token.name]));
    const isUntold = this.hasTemporaryKey || (this.#mechanism !== undefined && user === undefined);
    return isUntold ? undefined : JSON.stringify([this.#subject, user]);
  }

  /** The SASL user, if it stays the same while the client runs. Undefined for an IAM access key, which can rotate. */
  get lastingUser(): string | undefined {
    return this.#user ?? (this.#token?.issuer === undefined ? undefined : shortened(this.#token.name));
  }

  /** True for the temporary access key of an IAM role. AWS's signer libraries get a new key for each connection. */
  get hasTemporaryKey(): boolean {
    return this.#token?.issuer === undefined && this.#token?.name.startsWith('ASIA') === true;
  }

  /** Says who the broker takes the client for. `login` is the client's entry in `kafka.logins_file`, if it has one. */
  describe(login: { readonly user: string } | undefined): Pick<GuardedClient, 'address' | 'hasLogin' | 'user'> {
    const { address, caller } = this.#reader;
    const user = login?.user ?? (this.#reader.login === 'sasl' ? caller! : undefined);
    return { address, hasLogin: login !== undefined || this.usesSasl, user };
  }

  /**
   * Marks the token as accepted. Call it when the broker has answered a request after the login. Returns true if this
   * call made the user known.
   */
  confirmToken(): boolean {
    if (this.#token === undefined || this.#reader.login === 'sasl') return false;
    this.#reader = { ...this.#reader, caller: shortened(this.#token.name), login: 'sasl' };
    return true;
  }

  /** Updates the identity from a SASL request and the broker's reply. Returns false if the broker refused it. */
  noteLogin(request: Request, reply: Buffer): boolean {
    // The replies to SaslHandshake and SaslAuthenticate both begin with the error code.
    const isAccepted = reply.length >= 2 && reply.readInt16BE() === KAFKA_ERRORS.none;
    // A broker doesn't allow re-authentication to change the user.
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
      // An empty reply means success. A broker refuses a token with a non-empty message, and sends the error code only
      // after the client's next step (RFC 7628).
      if (SASL_AUTHENTICATE.reply.read(reply, request.version).bytes.length === 0) this.confirmToken();
    }
    if (!isComplete || attempt.user === undefined) return;
    this.#reader = { ...this.#reader, caller: attempt.user, login: 'sasl' };
    this.#user = attempt.user;
  }
}
