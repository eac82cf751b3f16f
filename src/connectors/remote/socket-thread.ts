/**
 * The entry point of a socket thread. It holds sockets to brokers for the main thread, and only moves their bytes.
 * `thread-socket.ts` has the other end, and describes the messages.
 */
import type { Socket } from 'node:net';
import type { SecureContextOptions, TLSSocket } from 'node:tls';
import { parentPort } from 'node:worker_threads';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { copyBytes } from '../../core/copy-bytes.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { startCollection } from '../../core/shared-garbage.js';
import { connectBroker, type Endpoint } from './connect-broker.js';
import type { Receiver } from './socket-reads.js';
import type { SocketEvent, SocketCommand } from './thread-socket.js';

interface OpenCommand {
  readonly kind: 'open';
  readonly endpoint: Endpoint;
  /** Equal for copies of the same `endpoint.tls`. */
  readonly tlsId: string | undefined;
  readonly aheadBytes: number;
}

export type ToThread = readonly [socketId: number, order: OpenCommand | SocketCommand] | 'collect';
export type FromThread = readonly [socketId: number, event: SocketEvent] | 'ready';

/** A slow reply reports its progress this often, because the Kafka proxy treats 2 s without progress as a stall. */
const PROGRESS_MS = 100;

/** Parsed TLS options in the cache. `kafka.logins_file` can give each client its own. A miss costs about 1 ms. */
const TLS_OPTIONS_KEPT = 256;

const sockets = new Map<number, HeldSocket>();
const tlsOptions = new RecentlyUsed<SecureContextOptions>(TLS_OPTIONS_KEPT, Infinity);

class HeldSocket implements Receiver {
  readonly aheadBytes: number;
  readonly #id: number;
  readonly #socket: Socket;
  /** The bytes posted to the main thread since its last `read` command. */
  #postedBytes = 0;
  /** Data that arrived while waiting for a `read` command. A paused TLS socket still delivers what it has buffered. */
  readonly #early: Buffer[] = [];
  #unfilled: Buffer | undefined;
  #unreportedBytes = 0;
  #reportedAtMs = 0;
  #error: NodeJS.ErrnoException | undefined;

  constructor(id: number, endpoint: Endpoint, aheadBytes: number) {
    this.#id = id;
    this.aheadBytes = aheadBytes;
    const socket = (this.#socket = connectBroker(endpoint, this));
    socket.on('connect', () => post(id, { kind: 'connect' }));
    socket.on('secureConnect', () =>
      post(id, { kind: 'secureConnect', sigalgs: (socket as TLSSocket).getSharedSigalgs() }),
    );
    socket.on('error', (error) => {
      this.#error ??= error;
      // A TLS alert after the handshake doesn't close the socket, but errors are reported only with `close`.
      socket.destroy();
    });
    socket.on('close', () => {
      for (const chunk of this.#early) this.#postBytes(chunk);
      end(id, this.#error);
    });
  }

  get #isWaiting(): boolean {
    return this.#postedBytes >= this.aheadBytes;
  }

  runCommand(order: SocketCommand): void {
    if (order.kind === 'read') this.#read(order.into);
    else if (order.kind === 'destroy') this.#socket.destroy();
    else if (!order.isAwaited) this.#socket.write(order.bytes);
    else this.#socket.write(order.bytes, (error) => error || post(this.#id, { kind: 'written' }));
  }

  unfilled(): Buffer | undefined {
    return this.#unfilled;
  }

  advance(bytes: number): void {
    this.#unfilled = bytes < this.#unfilled!.length ? this.#unfilled!.subarray(bytes) : undefined;
    this.#unreportedBytes += bytes;
    const nowMs = PROCESS_CLOCK.nowMs();
    if (this.#unfilled !== undefined && nowMs - this.#reportedAtMs < PROGRESS_MS) return;
    post(this.#id, { kind: 'filled', length: this.#unreportedBytes });
    this.#unreportedBytes = 0;
    this.#reportedAtMs = nowMs;
  }

  receive(chunk: Buffer): void {
    const unfilled = this.#unfilled;
    if (this.#isWaiting) {
      this.#early.push(Buffer.from(chunk));
    } else if (unfilled === undefined) {
      this.#postBytes(chunk);
    } else if (chunk.length <= unfilled.length) {
      copyBytes(chunk, unfilled, 0);
      this.advance(chunk.length);
    } else {
      this.receive(chunk.subarray(0, unfilled.length));
      this.receive(chunk.subarray(unfilled.length));
    }
  }

  #postBytes(chunk: Buffer): void {
    this.#postedBytes += chunk.length;
    // Copy the chunk: posting a view would clone its whole underlying buffer.
    post(this.#id, { kind: 'bytes', bytes: new Uint8Array(chunk), isWaiting: this.#isWaiting });
    if (this.#isWaiting) this.#socket.pause();
  }

  #read(into: Uint8Array | undefined): void {
    this.#postedBytes = 0;
    this.#unfilled = into && Buffer.from(into.buffer, into.byteOffset, into.length);
    this.#reportedAtMs = PROCESS_CLOCK.nowMs();
    for (const chunk of this.#early.splice(0)) this.receive(chunk);
    if (!this.#isWaiting) this.#socket.resume();
  }
}

function open(id: number, { endpoint, tlsId, aheadBytes }: OpenCommand): void {
  let { tls } = endpoint;
  if (tlsId !== undefined) tlsOptions.set(tlsId, (tls = tlsOptions.get(tlsId) ?? tls!), 0);
  try {
    sockets.set(id, new HeldSocket(id, { ...endpoint, tls }, aheadBytes));
  } catch (thrown) {
    // A broker may advertise an invalid port, which mustn't cost the other sockets their thread.
    end(id, thrown as Error);
  }
}

function end(id: number, error: NodeJS.ErrnoException | undefined): void {
  sockets.delete(id);
  post(id, { kind: 'close', error: error && { code: error.code, message: error.message } });
}

function post(id: number, event: SocketEvent): void {
  parentPort!.postMessage([id, event] satisfies FromThread, []);
}

parentPort!.on('message', (message: ToThread) => {
  if (message === 'collect') return startCollection();
  const [id, order] = message;
  if (order.kind === 'open') open(id, order);
  else sockets.get(id)?.runCommand(order);
});
parentPort!.postMessage('ready' satisfies FromThread, []);
