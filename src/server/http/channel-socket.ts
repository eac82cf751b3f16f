/**
 * The WebSocket of one channel (docs/contract/channel.md): backpressure, pings, and the reasons to close it. It also
 * reports the channel's work to the audit and the metrics. Only this file imports the WebSocket library.
 *
 * Invariants:
 * - The caller's permission is checked before any reply is sent, and once a second.
 * - A large message is read only as far as it has reserved memory.
 * - Time counts against the caller only while Winnow reads, or waits for the caller to read.
 */
import type { Socket } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';
import { Refusal, refuse } from '../../core/error-codes.js';
import { FREED_CHUNK_BYTES_MIN, freeBytes } from '../../core/free-bytes.js';
import { UNCOUNTED_CHANNEL_BYTES } from '../../core/limits/channel-limits.js';
import { MSGPACK_BODY_BYTES_MAX } from '../../core/limits/service-limits.js';
import type { BatchesReply } from '../../engine/scan/channel/task.js';
import type { BodyBudget } from '../run/body-budget.js';
import { untilAvailable } from '../run/channel/channel-scope.js';
import type { Channel, ChannelPeer, Reply } from '../run/channel/channel.js';
import { stackWithoutMessage } from './log.js';
import type { RouteCall } from './route.js';

/** The close codes of RFC 6455 that a channel uses, with their reasons, which may have 123 bytes. */
const CLOSINGS = {
  shutdown: { code: 1001, outcome: 'ok', reason: 'The service is shutting down. Connect again.' },
  renewed: { code: 1001, outcome: 'ok', reason: 'Your grants or the TLS settings have changed. Connect again.' },
  revoked: { code: 1008, outcome: 'forbidden', reason: 'Your API key or token no longer allows this channel.' },
  tooLarge: { code: 1009, outcome: 'too_large', reason: 'The message is too large. Send smaller batches.' },
  fault: {
    code: 1011,
    outcome: 'backend',
    reason: "The channel can't go on. See the service's log, and connect again.",
  },
  slowMessage: { code: 1011, outcome: 'client_gone', reason: 'A message took longer than http.request_timeout.' },
  unread: { code: 1011, outcome: 'client_gone', reason: 'No reply was read within http.reply_timeout.' },
  silent: { code: 1011, outcome: 'client_gone', reason: 'No ping was answered.' },
} as const;

type Closing = keyof typeof CLOSINGS;

const CHECK_MS = 1000;

/** Proxies close a connection after 30 to 60 s without traffic. */
const PING_MS = 15_000;
const SILENT_MS_MAX = 4 * PING_MS;

/** How long the caller has to confirm a close. */
const CLOSE_MS = 1000;

/** The largest message may come in fragments of this size. Some libraries cut every message into pieces of 4 KiB. */
const FRAGMENT_BYTES_MIN = 1024;

/** The bytes of a client's ping or pong beside its payload. */
const CONTROL_HEAD_BYTES = 6;

/** Returns why the channel must be closed, if the caller's rights have ended or changed. */
export type AccessCheck = () => 'revoked' | 'renewed' | undefined;

/** Node's native handle of a socket. With TLS, `_parent` is that of the TCP connection. */
interface SocketHandle {
  readonly bytesWritten: number;
  readonly writeQueueSize: number;
  readonly _parent?: SocketHandle;
}

export class ChannelSocket implements ChannelPeer {
  readonly #call: RouteCall;
  readonly #socket: Socket;
  readonly #closing: AbortController;
  readonly #checkAccess: AccessCheck;
  #webSocket!: WebSocket;
  #channel!: Channel;
  /** The message that is still arriving: about how many of its bytes are read, and how many may be. */
  #partialBytes = 0;
  #allowedBytes = UNCOUNTED_CHANNEL_BYTES;
  /** The socket's chunks that can be freed once the arriving message is complete. */
  readonly #innerChunks: Buffer[] = [];
  /** True if a message, ping or pong has ended in the current chunk. Its bytes may point into that chunk. */
  #isChunkShared = false;
  #budget: BodyBudget | undefined;
  #isReserving = false;
  /** The time for which the caller has shown no sign of life, a message has been arriving, and no reply has left. */
  #silentMs = 0;
  #partialMs = 0;
  #unreadMs = 0;
  #sincePingMs = 0;
  /** At the last check: the bytes that the kernel had taken, and whether more were waiting for it. */
  #flushedBytes = 0;
  #hadUnsent = false;
  #countedFilters = 0;

  /** Closing the channel aborts `closing`. */
  constructor(call: RouteCall, closing: AbortController, checkAccess: AccessCheck) {
    this.#call = call;
    this.#socket = call.request.socket;
    this.#closing = closing;
    this.#checkAccess = checkAccess;
  }

  get unsentBytes(): number {
    return this.#socket.writableLength;
  }

  /** Answers the handshake, and serves `channel` from then on. Throws `invalid_request` for a bad handshake. */
  open(channel: Channel, head: Buffer): void {
    const { request, trace, config } = this.#call;
    const maxPayload = Math.max(config.http.json_body_max, config.http.msgpack_body_max);
    // Workers check that a text is UTF-8, and say where it isn't.
    const options = { maxPayload, skipUTF8Validation: true, closeTimeout: CLOSE_MS, clientTracking: false };
    const maxFragments = Math.ceil(MSGPACK_BODY_BYTES_MAX / FRAGMENT_BYTES_MIN);
    const server = new WebSocketServer({ ...options, maxFragments, noServer: true, handleProtocols: () => false });
    server.on('headers', (headers) => headers.push(`x-request-id: ${trace.requestId}`));
    server.on('wsClientError', ({ message }) => refuse('invalid_request', `Invalid WebSocket handshake: ${message}.`));
    this.#channel = channel;
    server.handleUpgrade(request.raw, this.#socket, head, (webSocket) => this.#serve(webSocket));
  }

  send(replies: readonly Reply[]): void {
    if (this.#closeIfForbidden()) return;
    this.#socket.cork();
    for (const { bytes, isMsgpack } of replies) this.#webSocket.send(bytes, { binary: isMsgpack });
    this.#socket.uncork();
  }

  updateFlow(): void {
    if (this.#closing.signal.aborted) return;
    this.#countFilters(this.#channel.filterCount);
    const mustPause = this.#isReserving || this.#channel.isFull;
    if (mustPause === this.#webSocket.isPaused) return;
    if (mustPause) this.#webSocket.pause();
    else this.#webSocket.resume();
  }

  onTask({ counters, matched, results }: BatchesReply): void {
    const { trace, metrics } = this.#call;
    metrics.recordSlice(counters, []);
    metrics.recordScanPage(trace.shard, 'end_of_visible', counters.leftOut);
    if (results.length > 0 && !this.#closeIfForbidden()) trace.audit.note({ inline: true }, 0, matched);
  }

  onBatch(isRefused: boolean, messageBytes: number, replyBytes: number): void {
    this.#call.metrics.recordScan(this.#call.trace.shard, isRefused ? 'invalid' : 'ok', messageBytes, replyBytes);
  }

  onRefusedFilter(): void {
    this.#call.metrics.recordRefusedFilters(this.#call.trace.shard, 1);
  }

  onFault(thrown: unknown): void {
    if (this.#closing.signal.aborted) return;
    const { log, trace } = this.#call;
    const fault = thrown instanceof Refusal ? thrown.code : stackWithoutMessage(thrown);
    log.error({ request_id: trace.requestId, route: trace.route, fault }, 'internal fault');
    this.#close('fault');
  }

  #serve(webSocket: WebSocket): void {
    const { trace, runner, metrics } = this.#call;
    const { stopped } = runner();
    const shutDown = (): void => this.#close('shutdown');
    const timer = setInterval(() => this.#check(), CHECK_MS);
    this.#webSocket = webSocket;
    trace.isUpgraded = true;
    metrics.countChannels(1, 0);
    stopped.addEventListener('abort', shutDown);
    this.#closing.signal.addEventListener('abort', () => {
      clearInterval(timer);
      stopped.removeEventListener('abort', shutDown);
      this.#budget?.release();
      this.#countFilters(0);
      metrics.countChannels(-1, 0);
    });
    const skipControl = ({ length }: Buffer): void => {
      this.#partialBytes -= length + CONTROL_HEAD_BYTES;
      this.#isChunkShared = true;
    };
    webSocket.on('message', (bytes: Buffer, isBinary) => this.#receive(bytes, isBinary));
    webSocket.on('ping', skipControl).on('pong', skipControl);
    // The library has closed the connection already, with the code for the caller's mistake.
    webSocket.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
      trace.outcome = code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH' ? 'too_large' : 'invalid_request';
      trace.reason = code;
      this.#closing.abort();
    });
    // This listener comes after the library's, which has passed on the chunk's messages by then.
    this.#socket.on('data', (chunk: Buffer) => this.#countChunk(chunk)).on('drain', () => this.#channel.advance());
    if (stopped.aborted) shutDown();
  }

  #receive(bytes: Buffer, isMsgpack: boolean): void {
    if (this.#closing.signal.aborted) return;
    const { json_body_max: jsonMax, msgpack_body_max: msgpackMax } = this.#call.config.http;
    if (bytes.length > (isMsgpack ? msgpackMax : jsonMax)) return this.#close('tooLarge');
    const budget = this.#budget;
    budget?.countArrived(bytes.length);
    this.#budget = undefined;
    this.#allowedBytes = UNCOUNTED_CHANNEL_BYTES;
    // The rest of this chunk stays uncounted.
    this.#partialBytes = -Infinity;
    this.#partialMs = 0;
    this.#isChunkShared = true;
    // PERF: the library has copied these chunks into the message. Freeing them now avoids garbage collections.
    for (const chunk of this.#innerChunks.splice(0)) if (chunk.buffer !== bytes.buffer) freeBytes(chunk);
    this.#channel.receive(bytes, isMsgpack, budget);
  }

  #countChunk(chunk: Buffer): void {
    if (this.#closing.signal.aborted) return;
    if (!this.#isChunkShared && chunk.length >= FREED_CHUNK_BYTES_MIN) this.#innerChunks.push(chunk);
    this.#isChunkShared = false;
    this.#silentMs = 0;
    this.#partialBytes = Math.max(this.#partialBytes + chunk.length, 0);
    if (this.#partialBytes > this.#allowedBytes && !this.#isReserving)
      this.#reserve().catch((thrown: unknown) => this.onFault(thrown));
    this.updateFlow();
  }

  /** A message's size is known only at its end, so its share of the memory doubles, like that of a chunked body. */
  async #reserve(): Promise<void> {
    const { runner, trace } = this.#call;
    const closed = this.#closing.signal;
    const budget = (this.#budget ??= runner().newBodyBudget(trace.shard, Infinity, closed));
    this.#allowedBytes = 2 * this.#partialBytes;
    const bytes = Math.min(this.#allowedBytes, MSGPACK_BODY_BYTES_MAX);
    this.#isReserving = true;
    await untilAvailable({ options: runner().settings, closed }, () => budget.reserve(bytes));
    this.#isReserving = false;
    this.updateFlow();
  }

  #check(): void {
    const { config, tls } = this.#call;
    if (this.#closeIfForbidden()) return;
    if (tls?.isStale(this.#socket) === true) return this.#close('renewed');
    const readingMs = this.#webSocket.isPaused ? 0 : CHECK_MS;
    const flushedBytes = flushedBytesOf(this.#socket);
    const hasFlushed = flushedBytes !== this.#flushedBytes;
    // A caller that is reading a backlog is alive. It can't answer a ping that waits behind that backlog.
    this.#silentMs = hasFlushed && this.#hadUnsent ? 0 : this.#silentMs + readingMs;
    this.#partialMs = this.#partialBytes > 0 ? this.#partialMs + readingMs : 0;
    this.#unreadMs = this.unsentBytes > 0 && !hasFlushed ? this.#unreadMs + CHECK_MS : 0;
    this.#flushedBytes = flushedBytes;
    this.#hadUnsent = this.unsentBytes > 0;
    if (this.#silentMs > SILENT_MS_MAX) return this.#close('silent');
    if (this.#partialMs - CHECK_MS > config.http.request_timeout) return this.#close('slowMessage');
    if (this.#unreadMs - CHECK_MS > config.http.reply_timeout) return this.#close('unread');
    this.#sincePingMs = (this.#sincePingMs + CHECK_MS) % PING_MS;
    if (this.#sincePingMs === 0) this.#webSocket.ping();
    // The memory of others may have become free.
    this.#channel.advance();
  }

  #countFilters(count: number): void {
    if (count === this.#countedFilters) return;
    this.#call.metrics.countChannels(0, count - this.#countedFilters);
    this.#countedFilters = count;
  }

  /** Returns true if the channel is closed. */
  #closeIfForbidden(): boolean {
    const closing = this.#checkAccess();
    if (closing !== undefined) this.#close(closing);
    return this.#closing.signal.aborted;
  }

  #close(closing: Closing): void {
    if (this.#closing.signal.aborted) return;
    const { code, outcome, reason } = CLOSINGS[closing];
    Object.assign(this.#call.trace, { outcome, reason });
    this.#closing.abort();
    // The caller's confirmation comes after the messages that it has sent already.
    this.#webSocket.resume();
    this.#webSocket.close(code, reason);
  }
}

/**
 * Returns how many bytes the kernel has taken from the socket. The public counters move only when a whole write is done,
 * so with them a caller that slowly reads a large reply would seem to read nothing.
 */
function flushedBytesOf(socket: Socket): number {
  const handle = Reflect.get(socket, '_handle') as SocketHandle | null;
  const tcp = handle?.['_parent'] ?? handle;
  return tcp === null ? 0 : tcp.bytesWritten - tcp.writeQueueSize;
}
