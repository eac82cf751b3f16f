/**
 * One connection to a Kafka broker. Replies arrive in the order of the requests.
 *
 * Replies are received into shared memory, so that a worker gets fetched batches without another copy. This runs on the
 * main thread, where a reply of 4 MiB costs about a millisecond in some sixty steps. No record is parsed here.
 *
 * Invariants: a reply with an invalid length ends the connection. The first failure closes it and fails every request.
 * A `BrokerFault` without `isFinal` is worth retrying.
 */
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { connect as connectTls, type SecureContextOptions } from 'node:tls';
import type { BrokerAddress, BrokerSettings } from '../../config/broker-url.js';
import { readLoginFile, readTlsFiles } from '../../config/tls-files.js';
import { PROCESS_CLOCK } from '../../core/clock.js';
import {
  BROKER_ANSWER_MS_MAX,
  BROKER_CONNECT_MS_MAX,
  BROKER_REPLY_BYTES_MAX,
  BROKER_THROTTLE_MS_MAX,
} from '../../core/limits/broker-limits.js';
import { copyBytes } from '../../core/copy-bytes.js';
import { type TlsAdvice, tlsTrouble } from '../../core/tls/diagnosis.js';
import { BrokerFault } from '../../source/remote/retries.js';
import { type Api, headerVersions } from '../protocol/apis.js';
import { BrokenMessage } from '../protocol/message-reader.js';
import { REPLY_HEADER, REQUEST_HEADER } from '../protocol/messages.js';
import { prepareLogin } from './login.js';
import { APIS_NEEDED, type Question, VERSIONS, type Versions } from './questions.js';
import { RENEWAL_SHARE } from './tokens.js';

/** The TLS and login settings, with the TLS files already read. */
export interface ConnectionOptions {
  readonly tls: SecureContextOptions | undefined;
  readonly login: BrokerSettings['login'];
  /** The default is `winnow`. */
  readonly clientId?: string;
  readonly answerMsMax?: number;
}

/** Reads the files that a cluster's URL names. Refuses if one can't be used. */
export function connectionOptions(name: string, { tls, login }: BrokerSettings): ConnectionOptions {
  if (login?.mechanism === 'oauthbearer' && 'file' in login.source) readLoginFile(`Broker ${name}`, login.source.file);
  return { login, tls: tls && readTlsFiles(`Broker ${name}`, tls) };
}

export const BROKER_TLS_ADVICE: TlsAdvice = {
  trust: "Add ca=FILE with its issuer's certificate to the URL",
  identify: "Give cert=FILE&key=FILE in the URL, with a valid certificate from an issuer in the broker's truststore",
  plain: 'write kafka:// instead of kafkas://',
  rename: "Use a host name that the certificate lists, in the URL and in the broker's advertised.listeners",
};

const CLIENT_ID = 'winnow';
const LENGTH_BYTES = 4;
/** Correlation id: the shortest reply. */
const REPLY_BYTES_MIN = 4;
/** The first bytes of a TLS alert, which a TLS port sends in answer to plain text. */
const TLS_ALERT = 0x1503;

interface Waiting {
  readonly id: number;
  timer: NodeJS.Timeout;
  resolve(reply: Buffer): void;
  reject(fault: BrokerFault): void;
}

export class BrokerConnection {
  /** When to replace the connection because its login expires, on the process clock. */
  private endsAtMs = Infinity;
  private readonly socket: Socket;
  private readonly options: ConnectionOptions;
  private readonly waiting: Waiting[] = [];
  private versions: Versions = new Map();
  /** A broker reads no request while a quota makes its client wait. On the process clock. */
  private mutedUntilMs = -Infinity;
  private lastId = 0;
  private replies = 0;
  private isReplaced = false;
  private fault: BrokerFault | undefined;
  private readonly lengthField = Buffer.alloc(LENGTH_BYTES);
  /** Bytes of the length field, or of the reply after it, that have arrived. */
  private arrived = 0;
  private reply: Buffer | undefined;

  private constructor(socket: Socket, options: ConnectionOptions) {
    this.options = options;
    this.socket = socket;
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.receive(chunk));
    socket.on('error', (error: NodeJS.ErrnoException) => this.end(this.faultOf(error)));
    socket.on('close', () => this.end(this.faultOf()));
  }

  /** Connects, agrees on versions and logs in. Throws a {@link BrokerFault}. */
  static async open({ host, port }: BrokerAddress, options: ConnectionOptions): Promise<BrokerConnection> {
    const { tls, login } = options;
    const logIn = login && (await prepareLogin(login));
    // TLS server names must be host names, not IP addresses.
    const servername = isIP(host) === 0 ? { servername: host } : {};
    const socket = tls === undefined ? connectTcp({ host, port }) : connectTls({ ...tls, host, port, ...servername });
    const connection = new BrokerConnection(socket, options);
    const late = new BrokerFault(`doesn't answer within ${BROKER_CONNECT_MS_MAX} ms`);
    const timer = setTimeout(() => connection.end(late), BROKER_CONNECT_MS_MAX);
    try {
      connection.versions = await connection.ask(VERSIONS);
      for (const api of APIS_NEEDED) connection.versionOf(api);
      if (logIn !== undefined) {
        const lifeMs = await logIn((question) => connection.ask(question));
        // Asking for a new connection early enough is simpler than logging in again on this one.
        if (lifeMs > 0) connection.endsAtMs = PROCESS_CLOCK.nowMs() + lifeMs * RENEWAL_SHARE;
      }
      return connection;
    } catch (thrown) {
      connection.close();
      throw thrown;
    } finally {
      clearTimeout(timer);
    }
  }

  /** False once it has failed, or the broker would soon want another login. */
  get isUsable(): boolean {
    return this.fault === undefined && PROCESS_CLOCK.nowMs() < this.endsAtMs;
  }

  /** Sends a request in the newest version that both sides speak, and reads its reply. Throws a {@link BrokerFault}. */
  async ask<Answer>(
    { api, write, read, otherwise }: Question<Answer>,
    onThrottle?: (ms: number) => void,
  ): Promise<Answer> {
    if (otherwise !== undefined && this.sharedVersionOf(api) < 0)
      return otherwise((next) => this.ask(next, onThrottle));
    const version = this.versionOf(api);
    const headers = headerVersions(api, version);
    const id = (this.lastId = (this.lastId + 1) & 0x7fff_ffff);
    const header = { key: api.key, version, correlationId: id, clientId: this.options.clientId ?? CLIENT_ID };
    const reply = await this.exchange(
      id,
      Buffer.concat([REQUEST_HEADER.write(header, headers.request), write(version)]),
    );
    try {
      return read(REPLY_HEADER.split(reply, headers.reply)[1], version, (toldMs) => {
        const ms = Math.min(toldMs, BROKER_THROTTLE_MS_MAX);
        this.mutedUntilMs = PROCESS_CLOCK.nowMs() + ms;
        onThrottle?.(ms);
      });
    } catch (thrown) {
      if (!(thrown instanceof BrokenMessage)) throw thrown;
      throw this.end(new BrokerFault(`sent an invalid reply to ${api.name}: ${thrown.message}`));
    }
  }

  /** Ends it; requests that wait for their reply fail. */
  close(): void {
    this.end(new BrokerFault('was disconnected by Winnow'));
  }

  /** Ends it as soon as no request waits for its reply. */
  closeWhenIdle(): void {
    this.isReplaced = true;
    if (this.waiting.length === 0) this.close();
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

  private exchange(id: number, request: Uint8Array): Promise<Buffer> {
    if (this.fault !== undefined) return Promise.reject(this.fault);
    return new Promise((resolve, reject) => {
      const { answerMsMax = BROKER_ANSWER_MS_MAX } = this.options;
      const onLate = (): void => {
        const leftMs = this.mutedUntilMs + answerMsMax - PROCESS_CLOCK.nowMs();
        if (leftMs > 0) asked.timer = setTimeout(onLate, leftMs);
        else this.end(new BrokerFault(`doesn't answer within ${answerMsMax} ms`));
      };
      const asked: Waiting = { id, timer: setTimeout(onLate, answerMsMax), resolve, reject };
      this.waiting.push(asked);
      const length = Buffer.alloc(LENGTH_BYTES);
      length.writeInt32BE(request.length);
      this.socket.cork();
      this.socket.write(length);
      this.socket.write(request);
      this.socket.uncork();
    });
  }

  private receive(chunk: Buffer): void {
    for (let at = 0; at < chunk.length && this.fault === undefined;) {
      const target = this.reply ?? this.lengthField;
      const part = chunk.subarray(at, at + target.length - this.arrived);
      copyBytes(part, target, this.arrived);
      at += part.length;
      this.arrived += part.length;
      if (this.arrived < target.length) return;
      this.arrived = 0;
      if (this.reply === undefined) this.begin();
      else this.answer(this.reply);
    }
  }

  /** Checks a reply's length and allocates its buffer. */
  private begin(): void {
    const length = this.lengthField.readInt32BE();
    if (length >= REPLY_BYTES_MIN && length <= BROKER_REPLY_BYTES_MAX && this.waiting.length > 0) {
      // Untouched pages cost no memory, so a large length alone uses none.
      this.reply = Buffer.from(new SharedArrayBuffer(length));
      return;
    }
    const isTls = this.lengthField.readUInt16BE() === TLS_ALERT;
    this.end(
      isTls
        ? new BrokerFault('speaks TLS: write kafkas:// instead of kafka://', true)
        : new BrokerFault(`sent an unexpected reply of ${length} bytes. Check that this is the port of a Kafka broker`),
    );
  }

  private answer(reply: Buffer): void {
    this.reply = undefined;
    this.replies += 1;
    const asked = this.waiting.shift()!;
    clearTimeout(asked.timer);
    if (reply.readInt32BE() === asked.id) {
      asked.resolve(reply);
      if (this.isReplaced) this.closeWhenIdle();
      return;
    }
    const fault = new BrokerFault('sent a reply that belongs to another request');
    asked.reject(fault);
    this.end(fault);
  }

  /** Says why the socket failed or closed. A broker that just hangs up gives a hint by when it does. */
  private faultOf(error?: NodeJS.ErrnoException): BrokerFault {
    const trouble = tlsTrouble(error, BROKER_TLS_ADVICE);
    if (trouble !== undefined) return new BrokerFault(trouble.text, trouble.isFinal);
    if (error !== undefined && error.code !== 'ECONNRESET' && error.code !== 'EPIPE')
      return new BrokerFault(`can't be reached: ${error.code ?? error.message}`);
    const { tls, login } = this.options;
    let hint = '';
    if (this.replies === 0 && tls === undefined) hint = '. If it uses TLS, write kafkas:// instead of kafka://';
    else if (this.replies === 0) hint = `. It may want a client certificate. ${BROKER_TLS_ADVICE.identify}`;
    // Only ApiVersions is answered without a login.
    else if (this.replies === 1 && login === undefined)
      hint = '. If it needs a login, add USER:PASSWORD@ and sasl= to the URL';
    return new BrokerFault(`closed the connection${hint}`);
  }

  /** Only the first fault counts: what follows is its consequence. */
  private end(fault: BrokerFault): BrokerFault {
    if (this.fault !== undefined) return this.fault;
    this.fault = fault;
    this.socket.destroy();
    for (const { timer, reject } of this.waiting.splice(0)) {
      clearTimeout(timer);
      reject(fault);
    }
    return fault;
  }
}
