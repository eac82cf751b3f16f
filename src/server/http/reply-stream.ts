/**
 * The two sinks that deliver a scan over HTTP. One writes reply frames straight to the socket. The other keeps a single
 * page until the scan has ended.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { EncodedSink, ScanBegin, ScanEnd, ScanFailure, ScanStatus } from '../run/sink.js';
import type { LeftOutFrame } from '../../api/reply-frames.js';
import type { ScanReplyForm } from './accept.js';
import { beginFrame, encodeReplyFrame, endFrame, errorFrame, ProgressReport } from './scan-reply.js';

/**
 * Calls `onCut` and closes the connection if the client hasn't read a finished reply within `timeoutMs`. The scan has
 * already released its slot, so nothing else limits how long the reply stays in memory. An unfinished reply is closed
 * only if it is blocked on the client. Returns a function that restarts the timeout.
 */
export function closeIfUnread(reply: ServerResponse, timeoutMs: number, onCut: () => void): () => void {
  if (reply.closed) return () => undefined;
  const cut = setTimeout(() => {
    if (!reply.writableEnded && !reply.writableNeedDrain) return;
    onCut();
    reply.destroy();
  }, timeoutMs);
  reply.once('close', () => clearTimeout(cut));
  return () => void cut.refresh();
}

/** Writes frames as they arrive. The status line is sent with the first one. */
export class ReplyStream {
  protected readonly reply: ServerResponse;
  private readonly type: string;

  constructor(reply: ServerResponse, type: string) {
    this.reply = reply;
    this.type = type;
  }

  write(frames: Uint8Array): void {
    // Without the second header, nginx holds frames back until it has 4 kB of them.
    if (!this.reply.headersSent) this.reply.writeHead(200, { 'content-type': this.type, 'x-accel-buffering': 'no' });
    this.reply.write(frames);
  }

  get isDrained(): boolean {
    return !this.reply.writableNeedDrain && !this.reply.destroyed;
  }

  /** Also resolves when `stop` aborts. */
  drained(stop?: AbortSignal): Promise<void> {
    if (this.isDrained || this.reply.destroyed || stop?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        this.reply.off('drain', done).off('close', done);
        stop?.removeEventListener('abort', done);
        resolve();
      };
      this.reply.on('drain', done).on('close', done);
      stop?.addEventListener('abort', done);
    });
  }
}

/** Writes a scan as frames. Its pages come encoded from the workers, and all other frames are encoded here. */
export class ScanStream extends ReplyStream implements EncodedSink {
  private readonly encoding: ScanReplyForm['encoding'];
  private readonly requestId: string;
  private readonly report = new ProgressReport();

  constructor(reply: ServerResponse, { type, encoding }: ScanReplyForm, requestId: string) {
    super(reply, type);
    this.encoding = encoding;
    this.requestId = requestId;
  }

  begin(begin: ScanBegin): void {
    this.write(encodeReplyFrame(this.encoding, beginFrame(begin)));
  }

  encodedPage(bytes: Uint8Array): void {
    this.write(bytes);
  }

  borrowPage(bytes: Uint8Array, giveBack: () => void): void {
    this.reply.write(bytes, untilWritten(this.reply.req.socket, giveBack));
  }

  get unsentBytes(): number {
    return this.reply.writableLength;
  }

  whenSent(done: () => void): void {
    this.reply.once('finish', untilWritten(this.reply.req.socket, done));
  }

  progress(status: ScanStatus): void {
    this.write(encodeReplyFrame(this.encoding, this.report.frame(status)));
  }

  leftOut(records: LeftOutFrame['records']): void {
    this.write(encodeReplyFrame(this.encoding, { frame: 'left_out', records }));
  }

  end(end: ScanEnd): void {
    this.reply.end(encodeReplyFrame(this.encoding, endFrame(end, this.requestId)));
  }

  error(failure: ScanFailure): void {
    this.reply.end(encodeReplyFrame(this.encoding, errorFrame(failure, this.requestId)));
  }
}

/** Keeps the page of a single-page reply. */
export class SinglePageSink implements EncodedSink {
  /** The reply body, set when the page arrives. */
  body: Uint8Array | undefined;
  private readonly reply: ServerResponse;

  /** The page may be sent only as the body of `reply`. */
  constructor(reply: ServerResponse) {
    this.reply = reply;
  }

  encodedPage(frame: Uint8Array): void {
    if (this.body !== undefined) throw new Error('a single-page reply has one page');
    this.body = frame;
  }

  borrowPage(frame: Uint8Array, giveBack: () => void): void {
    this.whenSent(giveBack);
    this.encodedPage(frame);
  }

  get unsentBytes(): number {
    return this.body?.length ?? 0;
  }

  whenSent(done: () => void): void {
    this.reply.once('finish', untilWritten(this.reply.req.socket, done));
  }
}

/**
 * For each connection, the functions that release the memory of pages that it has yet to write. They are called when
 * it closes, because Node then drops some write callbacks, such as those of a queued pipelined reply.
 */
const borrowed = new WeakMap<Socket, Set<() => void>>();

/** Returns the function to call once the page is written. `giveBack` runs then or when the socket has closed. */
function untilWritten(socket: Socket, giveBack: () => void): () => void {
  // A destroyed socket takes no new writes, so it never reads this page.
  if (socket.destroyed) {
    giveBack();
    return () => undefined;
  }
  const pages = borrowed.get(socket) ?? trackPages(socket);
  pages.add(giveBack);
  return () => {
    if (pages.delete(giveBack)) giveBack();
  };
}

function trackPages(socket: Socket): Set<() => void> {
  const pages = new Set<() => void>();
  borrowed.set(socket, pages);
  socket.once('close', () => {
    for (const giveBack of pages) giveBack();
    pages.clear();
  });
  return pages;
}
