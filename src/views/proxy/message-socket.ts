/**
 * Reads and writes Kafka's messages on one socket: a length (i32), then that many bytes.
 *
 * Invariants:
 * - A message's length is validated before memory is allocated for it. While no `read` is pending, or a message waits
 *   for memory, the socket is read only a little ahead, so TCP's backpressure slows the sender.
 * - Messages that arrived before the peer closed can still be read.
 */
import type { Duplex } from 'node:stream';
import { copyBytes } from '../../core/copy-bytes.js';
import { NO_BYTES } from '../../connectors/kafka/protocol/fields.js';
import type { Receiver } from '../../connectors/remote/socket-reads.js';
import { afterLastRead } from '../../connectors/remote/thread-socket.js';
import { LINGER_MS_MAX, SMALL_MESSAGE_BYTES, TRANSFER_STEP_BYTES } from './limits.js';
import { ConnectionFault } from './connection-fault.js';
import { foreignProtocol } from './foreign-protocol.js';
import type { PooledBuffer, MessageMemory } from './message-memory.js';

const LENGTH_BYTES = 4;
/** The shortest message consists of a correlation id. */
const MESSAGE_BYTES_MIN = 4;
/** Up to this size, copying a message costs less than writing its parts. Such a copy comes from Node's pool. */
const COPIED_BYTES_MAX = 4000;

export interface MessageSocketOptions<Socket> {
  readonly peer: 'client' | 'broker';
  readonly memory: MessageMemory;
  /** Returns the socket. A new socket should use `receiver`, to read large messages without a new buffer per read. */
  open(receiver: Receiver): Socket;
  /** May return a promise that a large message awaits before it asks for memory. The promise must not reject. */
  holdBack?(length: number): Promise<void> | undefined;
}

/** A message that is partly read or written. */
export interface Transfer {
  readonly peer: 'client' | 'broker';
  readonly length: number;
  moved: number;
}

interface Reading {
  resolve(message: PooledBuffer | undefined): void;
  reject(fault: ConnectionFault): void;
  /** The buffer being filled: first the length field, then the message. Undefined while waiting for memory. */
  target: Buffer | undefined;
  transfer: Transfer;
  readonly mayWait: boolean;
  pooled?: PooledBuffer;
  stopWaiting?: () => void;
}

export class MessageSocket<Socket extends Duplex = Duplex> {
  readonly socket: Socket;
  /** The socket's first error, for the log. */
  error: NodeJS.ErrnoException | undefined;
  writing: Transfer | undefined;
  private readonly options: MessageSocketOptions<Socket>;
  private readonly lengthField = Buffer.alloc(LENGTH_BYTES);
  private unread: Buffer = NO_BYTES;
  private reading: Reading | undefined;

  constructor(options: MessageSocketOptions<Socket>) {
    this.options = options;
    this.socket = options.open({
      aheadBytes: SMALL_MESSAGE_BYTES,
      unfilled: () => this.reading?.pooled?.bytes.subarray(this.reading.transfer.moved),
      advance: (bytes) => this.reading && this.advance(this.reading, bytes),
      receive: (chunk) => {
        this.receive(chunk);
        if (this.hasUnread && this.unread.buffer === chunk.buffer) this.unread = Buffer.from(this.unread);
      },
    });
    this.socket.on('data', (chunk: Buffer) => this.receive(chunk));
    this.socket.on('error', (error) => (this.error ??= error));
    this.socket.on('close', () => this.consume());
  }

  get hasUnread(): boolean {
    return this.unread.length > 0;
  }

  get isWaitingForMemory(): boolean {
    return this.reading !== undefined && this.reading.target === undefined;
  }

  /** The messages that are partly read or written. Waiting for the next message or for memory doesn't count. */
  get transfers(): Transfer[] {
    const { reading } = this;
    const hasBegun = reading?.target !== undefined && (reading.pooled !== undefined || reading.transfer.moved > 0);
    return [this.writing, hasBegun ? reading.transfer : undefined].filter((one) => one !== undefined);
  }

  /**
   * Returns the next message, or undefined if the socket closes first. Only one call may be pending. If `mayWait` is
   * false, the message gets its buffer at once, even beyond the memory limit.
   */
  read(mayWait = true): Promise<PooledBuffer | undefined> {
    return new Promise((resolve, reject) => {
      const transfer = { peer: this.options.peer, length: LENGTH_BYTES, moved: 0 };
      this.reading = { resolve, reject, target: this.lengthField, transfer, mayWait };
      this.consume();
    });
  }

  /** Resolves when the kernel has taken the whole message, or the socket has closed. */
  write(parts: readonly Uint8Array[]): Promise<void> {
    return lengthOf(parts) <= COPIED_BYTES_MAX ? this.writeCopy(parts) : this.writeInSteps(parts);
  }

  /** Like `write`, but copies a small message into one buffer, so the caller can reuse `parts` at once. */
  writeCopy(parts: readonly Uint8Array[]): Promise<void> {
    if (!this.socket.writable) return Promise.resolve();
    const message = copyOf(parts);
    this.writing = { peer: this.options.peer, length: message.length - LENGTH_BYTES, moved: 0 };
    return new Promise((resolve) => {
      this.socket.write(message, () => {
        this.writing = undefined;
        resolve();
      });
    });
  }

  /** Closes the socket, and drops what is unread. */
  destroy(): void {
    this.socket.destroy();
    this.unread = NO_BYTES;
    this.stopReading();
  }

  /**
   * Closes our side, and discards what the peer sends until it closes too. After `destroy`, incoming data would cause a
   * TCP reset, which can make the peer lose our last message.
   */
  async close(): Promise<void> {
    this.stopReading();
    if (!this.socket.destroyed) {
      const timer = setTimeout(() => this.destroy(), LINGER_MS_MAX);
      await new Promise((resolve) => this.socket.removeAllListeners('data').once('close', resolve).resume().end());
      clearTimeout(timer);
    }
    this.destroy();
  }

  /** Like `write`, for a request that will get a reply. A small request waits only if the socket's buffer is full. */
  protected async writeRequest(parts: readonly Uint8Array[]): Promise<void> {
    if (lengthOf(parts) > COPIED_BYTES_MAX || this.socket.writableNeedDrain) await this.writeInSteps(parts);
    else if (this.socket.writable) this.socket.write(copyOf(parts));
  }

  private async writeInSteps(parts: readonly Uint8Array[]): Promise<void> {
    const lengthField = Buffer.allocUnsafe(LENGTH_BYTES);
    const transfer = { peer: this.options.peer, length: lengthOf(parts), moved: 0 };
    lengthField.writeInt32BE(transfer.length);
    this.writing = transfer;
    for (const step of stepsOf([lengthField, ...parts])) {
      if (!this.socket.writable) break;
      await new Promise((resolve) => {
        this.socket.cork();
        for (const [index, part] of step.entries())
          this.socket.write(part, index === step.length - 1 ? resolve : undefined);
        this.socket.uncork();
      });
      transfer.moved += TRANSFER_STEP_BYTES;
    }
    this.writing = undefined;
  }

  private receive(chunk: Buffer): void {
    this.unread = this.hasUnread ? Buffer.concat([this.unread, chunk]) : chunk;
    this.consume();
  }

  private consume(): void {
    while (this.reading?.target !== undefined && this.hasUnread) {
      const { target, transfer } = this.reading;
      const wanted = transfer.length - transfer.moved;
      const part = wanted < this.unread.length ? this.unread.subarray(0, wanted) : this.unread;
      this.unread = part === this.unread ? NO_BYTES : this.unread.subarray(wanted);
      copyBytes(part, target, transfer.moved);
      this.advance(this.reading, part.length);
    }
    if (this.socket.destroyed && !this.hasUnread) this.stopReading();
    else if (this.unread.length >= SMALL_MESSAGE_BYTES) this.socket.pause();
    else if (this.socket.isPaused()) this.socket.resume();
  }

  private advance(reading: Reading, bytes: number): void {
    reading.transfer.moved += bytes;
    if (reading.transfer.moved < reading.transfer.length) return;
    if (reading.pooled === undefined) return this.begin(reading);
    this.reading = undefined;
    reading.resolve(reading.pooled);
  }

  private begin(reading: Reading): void {
    const { peer, memory } = this.options;
    const bytesMax = memory.messageBytesMax;
    const length = this.lengthField.readInt32BE();
    if (length < MESSAGE_BYTES_MIN || length > bytesMax) {
      const fault =
        foreignProtocol(length) ??
        `sent a message whose length isn't between ${MESSAGE_BYTES_MIN} and ${bytesMax} bytes`;
      this.reading = undefined;
      return reading.reject(new ConnectionFault(`the ${peer} ${fault}`));
    }
    reading.target = undefined;
    const grant = (pooled: PooledBuffer): void => {
      reading.pooled = pooled;
      reading.target = pooled.bytes;
      reading.transfer = { peer, length, moved: 0 };
      this.consume();
    };
    if (!reading.mayWait) return grant(memory.borrowNow(length));
    const borrow = (): void => {
      if (this.reading === reading) reading.stopWaiting = memory.borrow(length, grant);
    };
    const held = length > SMALL_MESSAGE_BYTES ? this.options.holdBack?.(length) : undefined;
    if (held === undefined) borrow();
    else void held.then(borrow);
  }

  private stopReading(): void {
    const { reading } = this;
    this.reading = undefined;
    reading?.stopWaiting?.();
    if (reading?.pooled !== undefined) afterLastRead(this.socket, reading.pooled.release);
    reading?.resolve(undefined);
  }
}

function lengthOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0);
}

/** Returns a message with its length, in one buffer. */
function copyOf(parts: readonly Uint8Array[]): Buffer {
  const length = lengthOf(parts);
  const message = Buffer.allocUnsafe(LENGTH_BYTES + length);
  let at = message.writeInt32BE(length);
  for (const part of parts) {
    message.set(part, at);
    at += part.length;
  }
  return message;
}

/** Splits a message into writes of TRANSFER_STEP_BYTES, because a socket reports progress only per completed write. */
function* stepsOf(parts: readonly Uint8Array[]): Generator<readonly Uint8Array[]> {
  let step: Uint8Array[] = [];
  let room = TRANSFER_STEP_BYTES;
  for (let part of parts) {
    while (part.length > room) {
      yield [...step, part.subarray(0, room)];
      [part, step, room] = [part.subarray(room), [], TRANSFER_STEP_BYTES];
    }
    step.push(part);
    room -= part.length;
  }
  yield step;
}
