/**
 * A TCP or TLS connection to a broker whose replies arrive in the order of the requests. Each is a header of a fixed
 * size and a body. A subclass knows the protocol.
 *
 * Bodies are received into shared memory, so that a worker gets fetched records without another copy.
 *
 * A connection begins on the main thread, where small replies are quickest. One that turns out to carry many large ones
 * is replaced by one on a socket thread, because Node can't move an open TLS socket.
 *
 * Invariants:
 * - The first failure closes the connection and fails every request.
 * - Once a request has failed, nothing writes into the memory of its reply.
 */
import type { Duplex } from 'node:stream';
import type { SecureContextOptions } from 'node:tls';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { copyBytes } from '../../core/copy-bytes.js';
import type { Destination } from '../../core/destination.js';
import { BROKER_ANSWER_MS_MAX, BROKER_CONNECT_MS_MAX } from '../../core/limits/broker-limits.js';
import { BROKER_IDLE_MS_MAX } from '../../core/limits/broker-limits.js';
import { type TlsAdvice, tlsTrouble } from '../../core/tls/diagnosis.js';
import { connectBroker } from './connect-broker.js';
import { replyMemory } from './reply-memory.js';
import { BrokerFault } from './retries.js';
import type { Receiver } from './socket-reads.js';
import { SocketThreads } from './socket-threads.js';
import { afterLastRead, ThreadSocket } from './thread-socket.js';

export interface SocketOptions {
  /** With the files already read. */
  readonly tls: SecureContextOptions | undefined;
  readonly answerMsMax?: number;
  /** True to open it on a socket thread, if there can be one. */
  readonly wantsThread?: boolean;
}

export interface Reply {
  readonly header: Buffer;
  readonly body: Buffer<SharedArrayBuffer>;
}

/** Returns the memory for a reply's body. */
export type ReplyMemory = (bytes: number) => Reply['body'];

interface PendingRequest {
  readonly memory: ReplyMemory;
  readonly answerMsMax: number;
  resolve(reply: Reply): void;
  reject(fault: BrokerFault): void;
}

/** The size of a reply's first read. A small reply arrives whole in it, and a large one has little to copy. */
const AHEAD_BYTES = 16 * 1024;

/**
 * From this size on, a thread saves the main thread enough to be worth the latency of its messages. A backlog's replies
 * have about 1 MiB or more, and those at the end of a log are mostly far smaller.
 */
const LARGE_REPLY_BYTES = 768 * 1024;

/**
 * A connection moves to a socket thread once recent large replies have brought this many more bytes than small ones. It
 * never moves back, so a short burst must not be enough.
 */
const MOVE_AFTER_BYTES = 32 * 1024 * 1024;

export abstract class ReplySocket {
  /** The size of the next reply's header. */
  protected abstract headerBytes: number;
  protected abstract readonly tlsAdvice: TlsAdvice;
  /** Until this time on the process clock, the broker throttles this connection and reads no request from it. */
  protected mutedUntilMs = -Infinity;
  protected replies = 0;
  /** True if the broker has ended the connection. */
  protected hasHungUp = false;
  private readonly socket: Duplex;
  private readonly answerMsMax: number;
  private readonly waiting: PendingRequest[] = [];
  /** The timeout of the oldest pending request. The others can't be answered before it. */
  private answerTimer: NodeJS.Timeout | undefined;
  private answeredAtMs = Infinity;
  private largeReplySurplusBytes = 0;
  private hasTriedMoving = false;
  private isReplaced = false;
  private isInHandshake = false;
  private fault: BrokerFault | undefined;
  private header: Buffer | undefined;
  private body: Reply['body'] | undefined;
  /** Bytes of the header, or of the body after it, that have arrived. */
  private arrived = 0;

  protected constructor(destination: Destination, options: SocketOptions) {
    const { tls, answerMsMax, wantsThread } = options;
    this.answerMsMax = answerMsMax ?? BROKER_ANSWER_MS_MAX;
    const receiver: Receiver = {
      aheadBytes: AHEAD_BYTES,
      unfilled: () => this.body?.subarray(this.arrived),
      advance: (bytes) => this.advance(bytes),
      receive: (chunk) => this.receive(chunk),
    };
    const threads = wantsThread ? SocketThreads.available : undefined;
    const endpoint = { ...destination, tls };
    this.socket = threads?.connect(endpoint, receiver) ?? connectBroker(endpoint, receiver);
    this.socket.on('connect', () => (this.isInHandshake = tls !== undefined));
    this.socket.on('secureConnect', () => (this.isInHandshake = false));
    this.socket.on('error', (error: NodeJS.ErrnoException) => this.end(this.faultOf(error)));
    this.socket.on('close', () => this.end(this.faultOf()));
  }

  /** False once it has failed, or has been idle for so long that a gateway may have dropped it. */
  get isUsable(): boolean {
    const isStale = this.waiting.length === 0 && PROCESS_CLOCK.nowMs() - this.answeredAtMs >= BROKER_IDLE_MS_MAX;
    return this.fault === undefined && !isStale;
  }

  /** True if a connection on a socket thread should take its place. */
  get shouldMove(): boolean {
    const isHeavy = this.largeReplySurplusBytes >= MOVE_AFTER_BYTES && !this.hasTriedMoving;
    return isHeavy && !(this.socket instanceof ThreadSocket) && SocketThreads.available !== undefined;
  }

  /** Returns the new connection on a socket thread. If that can't be opened, keeps this one and never tries again. */
  async moveTo(opening: Promise<this>): Promise<this> {
    this.hasTriedMoving = true;
    const moved = await opening.catch((thrown: unknown) => {
      if (thrown instanceof BrokerFault && this.isUsable) return this;
      this.closeWhenIdle();
      throw thrown;
    });
    if (moved !== this) this.closeWhenIdle();
    return moved;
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

  /** Checks a header, and returns how many bytes to receive after it. A fault ends the connection. */
  protected abstract bodyBytesOf(header: Buffer): number | BrokerFault;

  /** Advice to append to "closed the connection". The moment at which a broker hangs up hints at the cause. */
  protected abstract hangUpHint(): string;

  /** Runs the first exchanges, such as the login. Closes the connection if they fail or take too long. */
  protected async handshake(exchanges: () => Promise<void>): Promise<this> {
    const timer = setTimeout(() => this.endWithTimeout(BROKER_CONNECT_MS_MAX), BROKER_CONNECT_MS_MAX);
    try {
      await exchanges();
      return this;
    } catch (thrown) {
      this.close();
      throw thrown;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Sends a request, and waits for its reply. Throws a {@link BrokerFault}. */
  protected exchange(
    header: Uint8Array,
    body: Uint8Array,
    memory: ReplyMemory = replyMemory,
    answerMsMax: number = this.answerMsMax,
  ): Promise<Reply> {
    if (this.fault !== undefined) return Promise.reject(this.fault);
    return new Promise((resolve, reject) => {
      this.waiting.push({ memory, answerMsMax, resolve, reject });
      if (this.waiting.length === 1) this.awaitAnswer();
      this.socket.cork();
      this.socket.write(header);
      this.socket.write(body);
      this.socket.uncork();
    });
  }

  /** Only the first fault counts: what follows is its consequence. */
  protected end(fault: BrokerFault): BrokerFault {
    if (this.fault !== undefined) return this.fault;
    this.fault = fault;
    this.socket.destroy();
    clearTimeout(this.answerTimer);
    afterLastRead(this.socket, () => {
      for (const { reject } of this.waiting.splice(0)) reject(fault);
    });
    return fault;
  }

  private awaitAnswer(waitMs: number = this.waiting[0]!.answerMsMax): void {
    const { answerMsMax } = this.waiting[0]!;
    this.answerTimer = setTimeout(() => {
      const leftMs = this.mutedUntilMs + answerMsMax - PROCESS_CLOCK.nowMs();
      if (leftMs > 0) this.awaitAnswer(leftMs);
      else this.endWithTimeout(answerMsMax);
    }, waitMs);
  }

  /** A port without TLS may take the start of a handshake for a long request, and wait for the rest. */
  private endWithTimeout(waitedMs: number): void {
    const hint = this.isInHandshake ? `. If it has no TLS, ${this.tlsAdvice.plain}` : '';
    this.end(new BrokerFault(`doesn't answer within ${waitedMs} ms${hint}`));
  }

  private receive(chunk: Buffer): void {
    for (let at = 0; at < chunk.length && this.fault === undefined;) {
      const target = this.body ?? (this.header ??= Buffer.alloc(this.headerBytes));
      const part = chunk.subarray(at, at + target.length - this.arrived);
      copyBytes(part, target, this.arrived);
      at += part.length;
      this.advance(part.length);
    }
  }

  private advance(bytes: number): void {
    const { header, body } = this;
    this.arrived += bytes;
    if (this.arrived < (body ?? header!).length || this.fault !== undefined) return;
    this.arrived = 0;
    if (body === undefined) this.begin(header!);
    else this.answer({ header: header!, body });
  }

  /** Allocates a body's buffer. Untouched pages cost no memory, so a large length alone uses none. */
  private begin(header: Buffer): void {
    const bytes = this.waiting.length === 0 ? new BrokerFault('sent an unexpected reply') : this.bodyBytesOf(header);
    if (bytes instanceof BrokerFault) return void this.end(bytes);
    this.body = this.waiting[0]!.memory(bytes);
    if (bytes === 0) this.answer({ header, body: this.body });
  }

  private answer(reply: Reply): void {
    this.header = this.body = undefined;
    this.replies += 1;
    const { length } = reply.body;
    this.largeReplySurplusBytes = Math.max(
      this.largeReplySurplusBytes + (length >= LARGE_REPLY_BYTES ? length : -length),
      0,
    );
    this.answeredAtMs = PROCESS_CLOCK.nowMs();
    const asked = this.waiting.shift()!;
    clearTimeout(this.answerTimer);
    if (this.waiting.length > 0) this.awaitAnswer();
    asked.resolve(reply);
    if (this.isReplaced) this.closeWhenIdle();
  }

  private faultOf(error?: NodeJS.ErrnoException): BrokerFault {
    const trouble = tlsTrouble(error, this.tlsAdvice);
    if (trouble !== undefined) return new BrokerFault(trouble.text, trouble.isFinal, trouble.kind);
    if (error !== undefined && error.code !== 'ECONNRESET' && error.code !== 'EPIPE')
      return new BrokerFault(`can't be reached: ${error.code ?? error.message}`, false, kindOf(error));
    this.hasHungUp ||= this.fault === undefined;
    return new BrokerFault(`closed the connection${this.hangUpHint()}`);
  }
}

/**
 * Keeps one connection for each key. One that can't be used any more, or should move, is replaced when it is needed.
 */
export class ConnectionPool<Connection extends ReplySocket> {
  private readonly all = new Map<string, Promise<Connection>>();

  async get(key: string, open: (wantsThread: boolean) => Promise<Connection>): Promise<Connection> {
    const existing = this.all.get(key);
    let moving: Connection | undefined;
    if (existing !== undefined) {
      const connection = await existing;
      // Another caller has already replaced the connection.
      if (this.all.get(key) !== existing) return this.get(key, open);
      if (connection.shouldMove) moving = connection;
      else if (connection.isUsable) return connection;
      else connection.closeWhenIdle();
    }
    const opened = moving?.moveTo(open(true)) ?? open(false);
    this.all.set(key, opened);
    try {
      return await opened;
    } catch (thrown) {
      if (this.all.get(key) === opened) this.all.delete(key);
      throw thrown;
    }
  }

  /** Closes a connection as soon as no request waits for its reply. */
  retire(key: string): void {
    this.all
      .get(key)
      ?.then((connection) => connection.closeWhenIdle())
      .catch(() => undefined);
  }

  /** Doesn't wait for logins, which can take longer than a shutdown may. Those connections are closed later. */
  async close(): Promise<void> {
    for (const opened of this.all.values()) opened.then((connection) => connection.close()).catch(() => undefined);
  }
}

function kindOf({ code = '' }: NodeJS.ErrnoException): BrokerFault['kind'] {
  if (code === 'ECONNREFUSED') return 'refused';
  return code === 'ENOTFOUND' || code.startsWith('EAI_') ? 'unresolved' : undefined;
}
