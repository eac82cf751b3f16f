/**
 * Starts and replaces the threads that read and decrypt brokers' replies, and spreads sockets over them. Like the
 * memory for replies, they serve all of the process's clients of brokers.
 *
 * Invariants:
 * - A thread starts only when a socket needs it.
 * - It keeps the process alive exactly while it has a socket, as that socket would on the main thread.
 * - If it dies, its sockets fail like lost connections, but only once it can't write into shared memory any more.
 *
 * All scans share one connection for their fetches from a Kafka broker, so they use at most one thread for each broker.
 */
import type { SecureContextOptions } from 'node:tls';
import type { Worker } from 'node:worker_threads';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { onceForEach } from '../../core/once-for-each.js';
import { SentMemory } from '../../core/shared-garbage.js';
import type { Endpoint } from './connect-broker.js';
import type { Receiver } from './socket-reads.js';
import type { FromThread, ToThread } from './socket-thread.js';
import { type SocketCommand, ThreadSocket } from './thread-socket.js';

/** Reading and decrypting a record takes about half as long as filtering it. */
const WORKERS_PER_THREAD = 2;

/** Each decrypts some 5 Gbit/s, so this many outrun most networks. */
const THREADS_MAX = 8;

/** A thread's objects die young, so a larger space for them would only cost memory. */
const YOUNG_MIB_MAX = 3;

/** After a thread has failed to start, new sockets stay on the main thread for longer than any request is retried. */
const START_PAUSE_MS = 60_000;

const LOST = { code: undefined, message: 'Winnow lost the thread of this connection' };

export interface SocketThreadsOptions {
  /** The number of filter workers that these threads supply with data. */
  readonly workers: number;
  /** No thread starts for this long. */
  readonly delayMs?: number;
  /** Called when a thread has died or couldn't start. */
  onLost(fault: Error): void;
}

interface Thread {
  readonly worker: Worker;
  readonly sockets: Map<number, ThreadSocket>;
  readonly sentMemory: SentMemory;
}

/** The instances that aren't closed yet. A process usually has one: that of the service, or of a long command. */
const opened = new Set<SocketThreads>();

let lastId = 0;
const tlsIdOf = onceForEach((_tls: SecureContextOptions) => String((lastId += 1)));

export class SocketThreads {
  readonly #options: SocketThreadsOptions;
  /** One slot per thread. A slot is empty until its thread is needed, and after the thread has died. */
  readonly #threads: (Thread | undefined)[];
  #pausedUntilMs: number;
  #losses = 0;

  /** The new instance is {@link SocketThreads.available} after `delayMs`, and until `close`. */
  constructor(options: SocketThreadsOptions) {
    this.#options = options;
    this.#threads = Array.from({ length: Math.min(Math.ceil(options.workers / WORKERS_PER_THREAD), THREADS_MAX) });
    this.#pausedUntilMs = PROCESS_CLOCK.nowMs() + (options.delayMs ?? 0);
    opened.add(this);
  }

  /** Undefined if sockets must stay on the main thread. */
  static get available(): SocketThreads | undefined {
    return [...opened].findLast((threads) => PROCESS_CLOCK.nowMs() >= threads.#pausedUntilMs);
  }

  /** How many threads have died or couldn't start. */
  get losses(): number {
    return this.#losses;
  }

  /** For each slot, how long its thread's event loop has been active. */
  get busyMs(): (number | undefined)[] {
    return this.#threads.map((thread) => thread?.worker.performance.eventLoopUtilization().active);
  }

  /** Opens a socket on the thread that has the fewest. Returns undefined if the system refuses a new thread. */
  connect(endpoint: Endpoint, receiver: Receiver): ThreadSocket | undefined {
    const loads = this.#threads.map((thread) => thread?.sockets.size ?? 0);
    const slot = loads.indexOf(Math.min(...loads));
    const thread = (this.#threads[slot] ??= this.#start(slot));
    if (thread === undefined) return undefined;
    const id = (lastId += 1);
    const socket = new ThreadSocket(receiver, (order) => post(thread, id, order));
    const [{ aheadBytes }, tlsId] = [receiver, endpoint.tls && tlsIdOf(endpoint.tls)];
    thread.sockets.set(id, socket);
    thread.worker.ref();
    thread.worker.postMessage([id, { kind: 'open', endpoint, tlsId, aheadBytes }] satisfies ToThread, []);
    return socket;
  }

  /** Each thread ends with its last socket. */
  close(): void {
    opened.delete(this);
    for (const thread of this.#threads) if (thread !== undefined) this.#releaseIfIdle(thread);
  }

  #start(slot: number): Thread | undefined {
    let worker: Worker;
    try {
      worker = newWorker();
    } catch (thrown) {
      return void this.#noteLoss(thrown as Error, false);
    }
    const sentMemory = new SentMemory(() => worker.postMessage('collect' satisfies ToThread, []));
    const thread: Thread = { worker, sockets: new Map(), sentMemory };
    let hasStarted = false;
    let fault: Error | undefined;
    worker.on('message', (message: FromThread) => {
      if (message === 'ready') return void (hasStarted = true);
      const [id, event] = message;
      thread.sockets.get(id)!.handle(event);
      if (event.kind !== 'close') return;
      thread.sockets.delete(id);
      this.#releaseIfIdle(thread);
    });
    worker.on('error', (error: Error) => (fault = error));
    // Node emits a thread's last messages before this.
    worker.on('exit', (code) => {
      this.#threads[slot] = undefined;
      if (opened.has(this)) this.#noteLoss(fault ?? new Error(`the thread exited with code ${code}`), hasStarted);
      for (const socket of thread.sockets.values()) socket.handle({ kind: 'close', error: LOST });
    });
    return thread;
  }

  #releaseIfIdle({ worker, sockets }: Thread): void {
    if (sockets.size > 0) return;
    if (opened.has(this)) worker.unref();
    else void worker.terminate();
  }

  #noteLoss(fault: Error, hasStarted: boolean): void {
    if (!hasStarted) this.#pausedUntilMs = PROCESS_CLOCK.nowMs() + START_PAUSE_MS;
    this.#losses += 1;
    this.#options.onLost(fault);
  }
}

/** Loads `node:worker_threads` only now, so that a short command never does. */
function newWorker(): Worker {
  const threads = process.getBuiltinModule('node:worker_threads');
  const resourceLimits = { maxYoungGenerationSizeMb: YOUNG_MIB_MAX };
  return new threads.Worker(new URL('socket-thread.js', import.meta.url), { resourceLimits });
}

function post(thread: Thread, id: number, order: SocketCommand): void {
  if (order.kind === 'read' && order.into !== undefined) thread.sentMemory.note(order.into.buffer);
  thread.worker.postMessage([id, order] satisfies ToThread, order.kind === 'write' ? [order.bytes.buffer] : []);
}
