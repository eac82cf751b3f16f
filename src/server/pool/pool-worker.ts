/**
 * One worker thread of the pool, with a message port of its own. It runs one task at a time.
 *
 * Piscina starts, replaces and stops the threads. It sees a worker as a single task that never ends, and that fails
 * when its thread does. Our tasks bypass Piscina's queue, whose bookkeeping, abort signal and extra wake-up cost the
 * main thread 110 to 150 µs per slice. A message on a port costs 15.
 *
 * Invariants: a task is answered exactly once, with `null` if the thread was lost. When `ended` resolves, no task
 * waits for its answer. A killed thread may still run until `threadStopped` resolves.
 */
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import type { Piscina } from 'piscina';
import { SentMemory } from '../../core/shared-garbage.js';
import type { WorkerReply, WorkerTask } from '../../engine/scan/task.js';
import { sharedBodyOf, taskBuffers } from './carried.js';
import { cpuMsOf } from './cpu-time.js';
import type { ThreadMessage, ThreadOrder, ThreadTask } from './thread.js';

/** The result of a task: its reply, the exception that it threw, or `null` if its thread was lost. */
export type Answer = { readonly reply: WorkerReply<unknown> } | { readonly thrown: Error } | null;

export class PoolWorker {
  /** True once the thread has loaded its code. `ready` resolves at that point, and never if loading fails. */
  isReady = false;
  readonly ready: Promise<void>;
  /** True once the thread was killed by {@link kill}. */
  isKilled = false;
  /** True once the pool has stopped waiting for this worker to get a thread ({@link giveUp}). */
  isGivenUp = false;
  /** Resolves with the thread's fault when the thread is gone. */
  readonly ended: Promise<Error>;
  /** Resolves when the thread can't run any more code. Its end of the port closes only then. */
  readonly threadStopped: Promise<void>;
  private isGone = false;
  private cpuFile: string | undefined;
  private readonly port: MessagePort;
  private readonly largeRecord = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  private readonly extraTime = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  private readonly killer = new AbortController();
  private readonly sentMemory = new SentMemory(() => this.askToCollect());
  private resolveReady: () => void = () => undefined;
  private settle: ((answer: Answer) => void) | undefined;

  /** Waits for a thread of `threads` and takes it for itself. */
  constructor(threads: Piscina) {
    const { port1, port2 } = new MessageChannel();
    this.port = port1;
    this.ready = new Promise((resolve) => {
      this.resolveReady = resolve;
    });
    port1.on('message', (message: ThreadMessage) => this.receive(message));
    this.threadStopped = new Promise((resolve) => port1.once('close', () => resolve()));
    const task: ThreadTask = { port: port2, largeRecord: this.largeRecord, extraTime: this.extraTime };
    // Piscina's type follows the last overload of `postMessage`, which takes options. Piscina itself takes an array.
    const transferList = [port2] as never;
    this.ended = threads.run(task, { transferList, signal: this.killer.signal }).then(
      () => this.end(new Error('a thread stopped serving')),
      (thrown: unknown) => this.end(thrown instanceof Error ? thrown : new Error(String(thrown))),
    );
  }

  /** Runs one task. The worker must be ready and idle. */
  run(task: WorkerTask): Promise<Answer> {
    return new Promise((resolve) => {
      if (this.isGone) return resolve(null);
      this.settle = resolve;
      try {
        this.port.postMessage(task, taskBuffers(task));
        for (const memory of sharedBodyOf(task)) this.sentMemory.note(memory);
      } catch (thrown) {
        this.answer({ thrown: thrown as Error });
      }
    });
  }

  /** Has the thread collect its garbage after the task that it is running. */
  askToCollect(): void {
    this.port.postMessage('collect' satisfies ThreadOrder, []);
  }

  cpuMs(): number {
    return cpuMsOf(this.cpuFile);
  }

  extraMs(): number {
    return Atomics.load(this.extraTime, 0);
  }

  largeRecordBytes(): number {
    return Atomics.load(this.largeRecord, 0);
  }

  /**
   * Kills the thread; its task is answered soon after. If the reply is already waiting on the port, the thread is
   * spared, because it was the main thread that was late.
   */
  kill(): void {
    const waiting = receiveMessageOnPort(this.port);
    if (waiting !== undefined) return this.receive(waiting.message as ThreadMessage);
    this.isKilled = true;
    this.killer.abort();
  }

  /** Ends a worker that will never get a thread. */
  giveUp(): void {
    this.isGivenUp = true;
    this.killer.abort();
  }

  private receive(message: ThreadMessage): void {
    if ('ready' in message) {
      this.isReady = true;
      this.cpuFile = message.cpuFile;
      this.resolveReady();
    } else if ('reply' in message) {
      this.answer(message);
    } else {
      const { name, message: text, stack } = message.thrown;
      this.answer({ thrown: Object.assign(new Error(text), { name, stack }) });
    }
  }

  private answer(answer: Answer): void {
    const { settle } = this;
    this.settle = undefined;
    settle?.(answer);
  }

  private end(fault: Error): Error {
    this.isGone = true;
    if (this.isReady) this.port.unref();
    else this.port.close();
    this.answer(null);
    return fault;
  }
}
