/**
 * One connection to a Kafka broker. Each request and reply has its length before it. No record is parsed here.
 *
 * Invariants: a reply with an invalid length ends the connection. A `BrokerFault` without `isFinal` is worth retrying.
 */
import { type BrokerSettings, optionNeedingTls } from '../../../config/broker-url.js';
import { PROCESS_CLOCK } from '../../../core/clock.js';
import type { Destination } from '../../../core/destination.js';
import { BROKER_REPLY_BYTES_MAX, BROKER_THROTTLE_MS_MAX } from '../../../core/limits/broker-limits.js';
import { isLoopback } from '../../../core/loopback.js';
import type { TlsAdvice } from '../../../core/tls/diagnosis.js';
import { ReplySocket, type SocketOptions } from '../../remote/reply-socket.js';
import { BrokerFault } from '../../remote/retries.js';
import { type Api, headerVersions } from '../protocol/apis.js';
import { BrokenMessage } from '../protocol/message-reader.js';
import { REPLY_HEADER, REQUEST_HEADER } from '../protocol/messages.js';
import { type LoginAdvice, prepareLogin } from './login.js';
import { APIS_NEEDED, type BrokerRequest, VERSIONS, type Versions } from './requests.js';
import { RENEWAL_SHARE } from './tokens.js';

/** The TLS and login settings, with the TLS files already read. */
export interface BrokerConnectionOptions extends SocketOptions {
  readonly login: BrokerSettings['login'];
  /** The default is `winnow`. */
  readonly clientId?: string | undefined;
  /** For credentials that don't come from the broker's URL. */
  readonly advice?: TlsAdvice & LoginAdvice;
}

/** At its limit of connections per address, a broker accepts a connection and closes it without an error. */
export const ADDRESS_LIMIT = "Winnow's address may have reached the broker's max.connections.per.ip";

export const BROKER_TLS_ADVICE: TlsAdvice = {
  hangUp: ADDRESS_LIMIT,
  trust: "Add ca=FILE with its issuer's certificate to the URL, or add that to a client file's truststore",
  identify:
    "Give cert=FILE&key=FILE in the URL or a keystore in a client file, with a valid certificate from an issuer in the broker's truststore",
  plain: 'write kafka:// instead of kafkas://',
  rename:
    "Use a host name that the certificate lists, in the URL or bootstrap.servers, and in the broker's advertised.listeners",
};

/** For the credentials in `kafka.logins_file`. */
export const MAPPED_ADVICE: TlsAdvice & LoginAdvice = {
  ...BROKER_TLS_ADVICE,
  identify: "Give the subject a cert and key in kafka.logins_file, from an issuer in the broker's truststore",
  password: 'Check both in kafka.logins_file',
  noSasl: 'name a SASL port in kafka.broker, or give the subject only a cert and key in kafka.logins_file',
};

export const CLIENT_ID = 'winnow';
const LENGTH_BYTES = 4;
/** Correlation id: the shortest reply. */
const REPLY_BYTES_MIN = 4;
/** The first bytes of a TLS alert, which a TLS port sends in answer to plain text. */
const TLS_ALERT = 0x1503;

export class BrokerConnection extends ReplySocket {
  /** The shortest time that a reply has taken. */
  roundTripMs = Infinity;
  protected readonly headerBytes = LENGTH_BYTES;
  protected readonly tlsAdvice: TlsAdvice;
  /** When to replace the connection because its login expires, on the process clock. */
  private endsAtMs = Infinity;
  private readonly options: BrokerConnectionOptions;
  private versions: Versions = new Map();
  private lastId = 0;

  private constructor(address: Destination, options: BrokerConnectionOptions) {
    super(address, options);
    this.options = options;
    this.tlsAdvice = options.advice ?? BROKER_TLS_ADVICE;
  }

  /** Connects, agrees on versions and logs in. Throws a {@link BrokerFault}. */
  static async open(address: Destination, options: BrokerConnectionOptions): Promise<BrokerConnection> {
    // The URL's own hosts were checked earlier, but a broker on loopback may advertise remote ones.
    const exposed =
      options.login && options.tls === undefined && !isLoopback(address.host) && optionNeedingTls(options.login);
    if (exposed)
      throw new BrokerFault(`isn't on this machine, so ${exposed} needs TLS: use a TLS port, and kafkas://`, true);
    const logIn = options.login && (await prepareLogin(options.login, options.advice));
    const connection = new BrokerConnection(address, options);
    return connection.handshake(async () => {
      connection.versions = await connection.send(VERSIONS);
      for (const api of APIS_NEEDED) connection.versionOf(api);
      if (logIn === undefined) return;
      const lifeMs = await logIn((request) => connection.send(request));
      // Asking for a new connection early enough is simpler than logging in again on this one.
      if (lifeMs > 0) connection.endsAtMs = PROCESS_CLOCK.nowMs() + lifeMs * RENEWAL_SHARE;
    });
  }

  /** Also false if the broker would soon want another login. */
  override get isUsable(): boolean {
    return super.isUsable && PROCESS_CLOCK.nowMs() < this.endsAtMs;
  }

  /** Sends a request in the newest version that both sides speak, and reads its reply. Throws a {@link BrokerFault}. */
  async send<Answer>(
    { api, write, read, memory, answerMsMax, otherwise }: BrokerRequest<Answer>,
    onThrottle?: (ms: number) => void,
    onClusterId?: (id: string) => void,
  ): Promise<Answer> {
    if (otherwise !== undefined && this.sharedVersionOf(api) < 0)
      return otherwise((next) => this.send(next, onThrottle, onClusterId));
    const version = this.versionOf(api);
    const headers = headerVersions(api, version);
    const id = (this.lastId = (this.lastId + 1) & 0x7fff_ffff);
    const header = { key: api.key, version, correlationId: id, clientId: this.options.clientId ?? CLIENT_ID };
    const message = Buffer.concat([REQUEST_HEADER.write(header, headers.request), write(version)]);
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeInt32BE(message.length);
    const sentAtMs = PROCESS_CLOCK.nowMs();
    const { body: reply } = await this.exchange(length, message, memory, answerMsMax);
    this.roundTripMs = Math.min(this.roundTripMs, PROCESS_CLOCK.nowMs() - sentAtMs);
    if (reply.readInt32BE() !== id) throw this.end(new BrokerFault('sent a reply that belongs to another request'));
    const mute = (toldMs: number): void => {
      const ms = Math.min(toldMs, BROKER_THROTTLE_MS_MAX);
      this.mutedUntilMs = PROCESS_CLOCK.nowMs() + ms;
      onThrottle?.(ms);
    };
    try {
      return read(REPLY_HEADER.split(reply, headers.reply)[1], version, mute, onClusterId);
    } catch (thrown) {
      if (!(thrown instanceof BrokenMessage)) throw thrown;
      throw this.end(new BrokerFault(`sent an invalid reply to ${api.name}: ${thrown.message}`));
    }
  }

  /** The highest version that both sides speak, or −1. */
  private sharedVersionOf(api: Api): number {
    if (api === VERSIONS.api) return api.newest;
    const { oldest, newest } = this.versions.get(api.key) ?? { oldest: 0, newest: -1 };
    const version = Math.min(api.newest, newest);
    return version >= Math.max(api.oldest, oldest) ? version : -1;
  }

  private versionOf(api: Api): number {
    const version = this.sharedVersionOf(api);
    if (version >= 0) return version;
    const { oldest, newest = -1 } = this.versions.get(api.key) ?? {};
    const theirs = newest < 0 ? "doesn't know" : `speaks versions ${oldest} to ${newest} of`;
    const ours = `${api.oldest} to ${api.newest}`;
    throw new BrokerFault(`${theirs} ${api.name}, but Winnow needs ${ours} for this, as in Kafka 3.0 or later`, true);
  }

  protected bodyBytesOf(header: Buffer): number | BrokerFault {
    const length = header.readInt32BE();
    if (length >= REPLY_BYTES_MIN && length <= BROKER_REPLY_BYTES_MAX) return length;
    return header.readUInt16BE() === TLS_ALERT
      ? new BrokerFault(
          "speaks TLS: write kafkas:// instead of kafka://, or change a client file's security.protocol",
          true,
        )
      : new BrokerFault(`sent an unexpected reply of ${length} bytes. Check that this is the port of a Kafka broker`);
  }

  protected hangUpHint(): string {
    const { tls, login, advice } = this.options;
    if (this.replies === 0 && tls === undefined)
      return `. ${ADDRESS_LIMIT}. If the broker uses TLS, write kafkas:// instead of kafka://`;
    if (this.replies === 0)
      return `. ${ADDRESS_LIMIT}. Or the broker may want a client certificate. ${this.tlsAdvice.identify}`;
    // Only ApiVersions is answered without a login.
    const lacksLogin = this.replies === 1 && login === undefined;
    return lacksLogin && advice === undefined
      ? '. If it needs authentication, add USER:PASSWORD@ and sasl= to the URL, or only sasl=aws-iam for IAM. In a client file, set security.protocol to SASL_SSL or SASL_PLAINTEXT, with the sasl.* settings'
      : '';
  }
}
