/**
 * One connection to an Iggy server of version 0.8, 0.9 or 0.10. It sends one request at a time.
 *
 *            0.8                              0.9 and 0.10: a header of 256 bytes
 *   request  length of the rest u32, code u32   48 size with the header u32, 60 kind u8, 128 client u128,
 *                                               168 number u64, 176 operation u8, 184 session u64, 196 code u32;
 *                                               0.10 adds 144 id of a login u128, 200 context of a partition
 *   reply    status u32, length u32             48 size, 60 kind, 208 operation u8, 216 status u32
 *   eviction                                    48 size, 60 kind, 144 highest and lowest protocol u32, 255 reason u8
 *
 * Finding the version: a server of either protocol would wait for ever for the rest of a request in the other. So the
 * first request is complete in both. 0.9 reads it as a ping, ignoring its first 8 bytes. 0.8 reads those bytes as a
 * request for its nodes, and rejects it for lack of a login. Older servers close the connection.
 *
 * 0.10 answers the ping as 0.9 does, but rejects the login of 0.9. Winnow then logs in as 0.10 on a new connection.
 *
 * A partition's "context" in 0.10 holds its incarnation: a number that changes when the partition is created again.
 */
import { randomBytes } from 'node:crypto';
import type { BrokerAddress } from '../../config/broker-url.js';
import type { IggySettings } from '../../config/iggy-url.js';
import { readSecretFile } from '../../config/secret-file.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { VERSION } from '../../core/version.js';
import { type Reply, ReplySocket, type SocketOptions } from '../remote/reply-socket.js';
import { BrokerFault } from '../remote/retries.js';
import { ROSTER, type Roster } from './cluster-commands.js';
import { type Command, BodyReader, name, NAME_BYTES_MAX, STREAMS } from './messages.js';
import { FORBIDDEN, PING, RELEASE, routeOf, u32 } from './messages.js';
import { OtherProtocol, type Protocol, PROTOCOL_NUMBERS, unsupportedVersion } from './versions.js';

const HEADER_BYTES = { '0.8': 8, '0.9': 256, '0.10': 256 } as const;
const KIND = { request: 5, reply: 8, eviction: 13 } as const;
const OPERATION = { login: 1, read: 2 } as const;
const CODE = { password: 38, token: 44 } as const;
/** Reasons of evictions are negated, so that they differ from statuses. */
const WRONG_PROTOCOL = -14;
/** These say that a login is wrong, inactive or expired. */
const WRONG_LOGIN = [-9, -10, -11, 20, 42, 43, 44, 47, 53, 54];
/** The status of 0.10 for a poll without the partition's current context. */
const OTHER_CONTEXT = 87;
/** The size of a secret with which a 0.10 client could use its session on other connections. Winnow never does. */
const BIND_SECRET_BYTES = 32;
/** How many partitions' contexts are cached. A cache miss costs two more requests. */
const CONTEXTS_KEPT = 4096;
/** Iggy's statuses have at most five digits, which tells a reply of 0.8 from a checksum. */
const STATUS_MAX = 99_999;

/** A list of 4,096 topics with the longest names and some options has 2 MB, and a topic's partitions 4 MB. */
const LIST_BYTES_MAX = 8 * 1024 * 1024;
/** What is received of a poll reply that is too long: enough for the header of its first record. */
const START_BYTES = 40 + 256 + 48;

/** A command wasn't sent, because Winnow had closed the connection in the middle of a long reply to another. */
export class CommandNotSent extends Error {}

export class IggyConnection extends ReplySocket {
  /** The cluster's nodes, as the server listed them after the login. Undefined for a standalone server. */
  roster: Roster | undefined;
  protected headerBytes: number = HEADER_BYTES['0.8'];
  protected readonly tlsAdvice = {
    trust: "Add ca=FILE with its issuer's certificate to the URL. Iggy needs its own cert_file and key_file for that",
    identify: "Winnow can't show one to Iggy, so use an address that needs none",
    plain: 'write iggy:// instead of iggys://',
  };
  #protocol: Protocol | undefined;
  readonly #isPlain: boolean;
  /** The client's id and its session, as they stand in each long header. */
  readonly #client = randomBytes(16);
  readonly #session = Buffer.alloc(8);
  readonly #contexts = new RecentlyUsed<Uint8Array>(CONTEXTS_KEPT, Infinity);
  #bytesMax: number | undefined;
  #hasDroppedReply = false;
  #turn: Promise<unknown> = Promise.resolve();

  private constructor(address: BrokerAddress, options: SocketOptions) {
    super(address, options);
    this.#isPlain = options.tls === undefined;
  }

  /** Connects, logs in, and checks that Winnow can read this server. Throws a {@link BrokerFault}. */
  static async open({ address, login }: IggySettings, options: SocketOptions): Promise<IggyConnection> {
    const secrets = secretsOf(login);
    const connection = new IggyConnection(address, options);
    try {
      return await connection.handshake(async () => connection.#begin(await connection.#findProtocol(), secrets));
    } catch (thrown) {
      if (thrown instanceof OtherProtocol && thrown.accepts10) {
        const second = new IggyConnection(address, options);
        return second.handshake(() => second.#begin('0.10', secrets));
      }
      if (!connection.hasHungUp || connection.replies > 0) throw thrown;
      // An earlier server answers a plain ping, and then tells its version. So does 0.8 if it has just restarted.
      const second = new IggyConnection(address, options);
      return second.handshake(async () => {
        second.#protocol = '0.8';
        await second.send(PING).catch(() => Promise.reject(thrown));
        await second.#begin('0.8', secrets, 'before 0.8');
      });
    }
  }

  /** Sends a command once the earlier ones are answered. Throws a {@link BrokerFault} or {@link CommandNotSent}. */
  send<Answer>(command: Command<Answer>): Promise<Answer> {
    const asked = this.#turn.then(() => this.#sendNow(command));
    this.#turn = asked.then(
      () => undefined,
      () => undefined,
    );
    return asked;
  }

  /** The commands that wait for their turn are still sent. */
  override closeWhenIdle(): void {
    void this.#turn.then(() => super.closeWhenIdle());
  }

  protected bodyBytesOf(header: Buffer): number | BrokerFault {
    if (this.#protocol === undefined) return isShortReply(header) ? 0 : HEADER_BYTES['0.9'] - header.length;
    const size = this.#sizeOf(header);
    const isKnown = this.#protocol === '0.8' || isLongReply(header);
    if (isKnown && size >= 0 && size <= (this.#bytesMax ?? LIST_BYTES_MAX)) return size;
    if (isKnown && size >= 0 && this.#bytesMax !== undefined) return START_BYTES;
    return new BrokerFault(`sent a reply with an invalid header, which announces ${size} bytes`);
  }

  protected hangUpHint(): string {
    if (this.replies > 0) return '';
    const other = this.#isPlain ? 'uses TLS, write iggys:// instead of iggy://' : `has no TLS, ${this.tlsAdvice.plain}`;
    return `. Check that this is the TCP port of Iggy. If it ${other}`;
  }

  async #findProtocol(): Promise<Protocol> {
    const ping = this.#longHeader(OPERATION.read, PING.code, 0).subarray(HEADER_BYTES['0.8']);
    const { header, body } = await this.exchange(shortHeader(ROSTER.code, ping.length), ping);
    if (body.length === 0) return '0.8';
    if (isLongReply(Buffer.concat([header, body]))) return '0.9';
    throw new BrokerFault("doesn't answer as Iggy does. Check that this is its TCP port", true);
  }

  /** `assumed` is the version of a server that doesn't tell it. */
  async #begin(protocol: Protocol, secrets: readonly string[], assumed = `${protocol}.x`): Promise<void> {
    this.#protocol = protocol;
    this.headerBytes = HEADER_BYTES[protocol];
    const release = (await this.#logIn(protocol, secrets)) || assumed;
    // A newer server has accepted our protocol number, which guarantees the message layouts. Only 0.8 is checked.
    if (protocol === '0.8' && !release.startsWith('0.8.')) throw unsupportedVersion(`is Iggy ${release.slice(0, 32)}`);
    this.roster = await this.send(ROSTER);
  }

  /** Returns the server's version, or nothing if it doesn't tell. */
  async #logIn(protocol: Protocol, secrets: readonly string[]): Promise<string> {
    const isToken = secrets.length === 1;
    const given = secrets.map(name);
    const bindSecret = randomBytes(protocol === '0.10' ? BIND_SECRET_BYTES : 0);
    // Each 0 is the length of an optional text.
    const body = Buffer.concat(
      protocol === '0.8'
        ? [...given, ...(isToken ? [] : [u32(0), u32(0)])]
        : [u32(PROTOCOL_NUMBERS[protocol]), name('winnow'), name(VERSION), bindSecret, ...given, u32(0)],
    );
    const reply = await this.#sendFrame(OPERATION.login, isToken ? CODE.token : CODE.password, body);
    const status = this.#statusOf(reply);
    if (status === WRONG_PROTOCOL)
      throw new OtherProtocol(reply.header.readUInt32LE(148), reply.header.readUInt32LE(144));
    if (WRONG_LOGIN.includes(status)) {
      const advice = isToken
        ? "the token. Check it, and that it hasn't expired"
        : 'the credentials. Check the user and the password, and that the user is active';
      throw new BrokerFault(`refuses ${advice}`, true);
    }
    if (status !== 0) throw faultOf(status, 'a login');
    if (protocol === '0.8') return this.send(RELEASE);
    // Failures u32, each an index and a status; user u32, session u64, protocol u32, version.
    const fields = new BodyReader(reply.body, reply.body.length, 'a login');
    if (fields.u32() > 0) throw faultOf(reply.body.readUInt32LE(fields.skip(8) + 4), 'a login');
    reply.body.copy(this.#session, 0, fields.skip(16) + 4);
    return fields.name();
  }

  async #sendNow<Answer>(command: Command<Answer>): Promise<Answer> {
    if (this.#hasDroppedReply) throw new CommandNotSent();
    const { what, read, refused } = command;
    const reply = await this.#sendInContext(command);
    const [status, size] = [this.#statusOf(reply), this.#sizeOf(reply.header)];
    // The rest of a long reply isn't waited for.
    this.#hasDroppedReply = reply.body.length < size;
    if (this.#hasDroppedReply) this.close();
    const answer = status === 0 ? undefined : refused?.(status);
    if (answer !== undefined) return answer;
    try {
      if (status !== 0) throw faultOf(status, what);
      // Iggy can send a producer's write confirmation to a reader's connection after a change of primary.
      if (this.#protocol !== '0.8' && reply.header[208]! > OPERATION.read)
        throw new BrokerFault(`sent another client's reply after a request for ${what}`);
      return read(new BodyReader(reply.body, size, what), this.#protocol!);
    } catch (thrown) {
      // After most errors, the session is over or the next reply can't be found.
      if (status !== FORBIDDEN) this.close();
      throw thrown;
    }
  }

  /**
   * 0.10 refuses a poll that doesn't name the partition's incarnation: the first one, and the first after the topic was
   * created again. It is then sent once more. The reader notices a new log by its records, as on the other versions.
   */
  async #sendInContext({ code, body, bytesMax, place, context: given }: Command<unknown>): Promise<Reply> {
    const sendRead = (context?: Uint8Array): Promise<Reply> => {
      this.#bytesMax = bytesMax;
      return this.#sendFrame(OPERATION.read, code, body, context);
    };
    if (place === undefined || given !== undefined || this.#protocol !== '0.10') return sendRead(given);
    const key = JSON.stringify([place.stream, place.topic, place.partition]);
    const reply = await sendRead(this.#contexts.get(key));
    if (this.#statusOf(reply) !== OTHER_CONTEXT) return reply;
    const route = await this.#sendNow(routeOf(place));
    if (route !== null) this.#contexts.set(key, route.context, 0);
    return sendRead(route?.context);
  }

  #sendFrame(operation: number, code: number, body: Uint8Array, context?: Uint8Array): Promise<Reply> {
    const isShort = this.#protocol === '0.8';
    return this.exchange(
      isShort ? shortHeader(code, body.length) : this.#longHeader(operation, code, body.length, context),
      body,
    );
  }

  #longHeader(operation: number, code: number, bodyBytes: number, context?: Uint8Array): Buffer {
    const header = Buffer.alloc(HEADER_BYTES['0.9']);
    header.writeUInt32LE(header.length + bodyBytes, 48);
    header[60] = KIND.request;
    header.set(this.#client, 128);
    header[176] = operation;
    if (operation === OPERATION.login && this.#protocol === '0.10') header.set(randomBytes(16), 144);
    if (operation === OPERATION.login) return header;
    header[168] = 1;
    header.set(this.#session, 184);
    header.writeUInt32LE(code, 196);
    if (context !== undefined) header.set(context, 200);
    return header;
  }

  #sizeOf(header: Buffer): number {
    return this.#protocol === '0.8' ? header.readUInt32LE(4) : header.readUInt32LE(48) - header.length;
  }

  /** For an eviction it is the reason, negated. */
  #statusOf({ header }: Reply): number {
    if (this.#protocol === '0.8') return header.readUInt32LE();
    return header[60] === KIND.eviction ? -(header[255]! || 255) : header.readUInt32LE(216);
  }
}

/** Returns the user and the password, or the token. A file is read for each login, so that the token can be renewed. */
export function secretsOf(login: IggySettings['login']): string[] {
  const token = 'tokenFile' in login ? readSecretFile(login.tokenFile) : 'token' in login ? login.token : '';
  if (typeof token !== 'string') throw new BrokerFault(`has no token: ${token.fault}`, true);
  const secrets = 'user' in login ? [login.user, login.password] : [token];
  if (secrets.every((one) => Buffer.byteLength(one) <= NAME_BYTES_MAX)) return secrets;
  throw new BrokerFault(`takes no user, password or token of more than ${NAME_BYTES_MAX} bytes`, true);
}

function shortHeader(code: number, bodyBytes: number): Buffer {
  return Buffer.concat([u32(4 + bodyBytes), u32(code)]);
}

function isShortReply(header: Buffer): boolean {
  return header.readUInt32LE() > 0 && header.readUInt32LE() <= STATUS_MAX && header.readUInt32LE(4) === 0;
}

function isLongReply(header: Buffer): boolean {
  return header[60] === KIND.reply || header[60] === KIND.eviction;
}

function faultOf(status: number, what: string): BrokerFault {
  if (status === FORBIDDEN) {
    const needed = what === STREAMS.what ? 'the global permission read_streams' : 'read_stream on that stream';
    return new BrokerFault(`refuses a request for ${what}. Give Winnow's user ${needed}`, true);
  }
  const answer = status < 0 ? `ends the session (reason ${-status})` : `answers with Iggy's error ${status}`;
  return new BrokerFault(`${answer} after a request for ${what}. See its log`);
}
