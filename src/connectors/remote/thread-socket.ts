/**
 * The main thread's end of a socket that another thread reads, writes and decrypts (`socket-thread.ts`).
 *
 * That thread knows no protocol. It posts what it reads until that adds up to `aheadBytes`, and then waits. By then the
 * receiver has checked the length of a large reply and found shared memory for it, and the thread fills the rest:
 *
 *   thread  bytes (16 KiB), waits                    filled (4 MiB)  bytes (90)  bytes (90) …
 *   main                           read into memory
 *
 * Invariants:
 * - While this socket is paused the thread stops reading, so TCP applies backpressure to the broker.
 * - The thread may write into the receiver's memory until `close` is emitted, even after `destroy`.
 */
import { Duplex } from 'node:stream';
import { copyBytes } from '../../core/copy-bytes.js';
import type { Receiver } from './socket-reads.js';

export type SocketCommand =
  | { readonly kind: 'write'; readonly bytes: Uint8Array<ArrayBuffer>; readonly isAwaited: boolean }
  | { readonly kind: 'read'; readonly into: Uint8Array | undefined }
  | { readonly kind: 'destroy' };

export type SocketEvent =
  | { readonly kind: 'connect' | 'written' }
  | { readonly kind: 'secureConnect'; readonly sigalgs: string[] }
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array; readonly isWaiting: boolean }
  | { readonly kind: 'filled'; readonly length: number }
  /** The error is plain data, because an `Error` loses its code between threads. */
  | { readonly kind: 'close'; readonly error: { code: string | undefined; message: string } | undefined };

export class ThreadSocket extends Duplex {
  /** Like `Socket.bytesRead`. */
  bytesRead = 0;
  readonly #receiver: Receiver;
  readonly #post: (order: SocketCommand) => void;
  #sigalgs: string[] = [];
  #isWriteAwaited = false;
  #isThreadWaiting = false;
  #isThreadDone = false;
  #onWritten: (() => void) | undefined;
  #onThreadDone: (() => void) | undefined;

  constructor(receiver: Receiver, post: (order: SocketCommand) => void) {
    super();
    this.#receiver = receiver;
    this.#post = post;
  }

  /** Like `TLSSocket.getSharedSigalgs`. */
  getSharedSigalgs(): string[] {
    return this.#sigalgs;
  }

  /** Takes the thread's next event. The last one is `close`. */
  handle(event: SocketEvent): void {
    if (this.destroyed && event.kind !== 'close') return;
    switch (event.kind) {
      case 'connect':
        return void this.emit('connect');
      case 'secureConnect':
        this.#sigalgs = event.sigalgs;
        return void this.emit('secureConnect');
      case 'written':
        return this.#endWrite();
      case 'bytes':
        this.bytesRead += event.bytes.length;
        this.#receiver.receive(Buffer.from(event.bytes.buffer, event.bytes.byteOffset, event.bytes.length));
        this.#isThreadWaiting = event.isWaiting;
        return this.#readOn();
      case 'filled':
        this.bytesRead += event.length;
        return this.#receiver.advance(event.length);
      case 'close':
        this.#isThreadDone = true;
        this.#onThreadDone?.();
        this.destroy(event.error && Object.assign(new Error(event.error.message), event.error));
        // Call a failed write's callback after the `error` event, so that its caller can see the cause.
        process.nextTick(() => this.#endWrite());
    }
  }

  /** PERF: each confirmation wakes the main thread, so only a write with a callback gets one. */
  override write(chunk: Uint8Array, done?: BufferEncoding | ((error: Error | null | undefined) => void)): boolean {
    if (typeof done !== 'function') return super.write(chunk);
    this.#isWriteAwaited = true;
    return super.write(chunk, done);
  }

  override resume(): this {
    super.resume();
    this.#readOn();
    return this;
  }

  /** Bytes go to the receiver, and never through the stream. */
  override _read(): void {}

  override _writev(parts: { chunk: Buffer }[], done: () => void): void {
    const bytes = Buffer.allocUnsafeSlow(parts.reduce((sum, { chunk }) => sum + chunk.length, 0));
    let at = 0;
    for (const { chunk } of parts) {
      copyBytes(chunk, bytes, at);
      at += chunk.length;
    }
    const isAwaited = this.#isWriteAwaited;
    this.#isWriteAwaited = false;
    this.#post({ kind: 'write', bytes, isAwaited });
    if (isAwaited) this.#onWritten = done;
    else done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (this.#isThreadDone) return done(error);
    this.#onThreadDone = () => done(error);
    this.#post({ kind: 'destroy' });
  }

  #endWrite(): void {
    const done = this.#onWritten;
    this.#onWritten = undefined;
    done?.();
  }

  #readOn(): void {
    if (!this.#isThreadWaiting || this.isPaused() || this.destroyed) return;
    this.#isThreadWaiting = false;
    const unfilled = this.#receiver.unfilled();
    // Posting unshared memory would give the thread only a copy to fill. In that case it keeps posting the bytes.
    this.#post({ kind: 'read', into: unfilled?.buffer instanceof SharedArrayBuffer ? unfilled : undefined });
  }
}

/** Calls `release` as soon as a destroyed socket can no longer write into its receiver's memory. */
export function afterLastRead(socket: Duplex, release: () => void): void {
  if (socket instanceof ThreadSocket && !socket.closed) socket.once('close', release);
  else release();
}
