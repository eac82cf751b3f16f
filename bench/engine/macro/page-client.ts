/**
 * A client for timing single pages, which reads every reply into the same buffer. Node's own client allocates twice a
 * page's size, and its garbage collections would be counted as the service's slowest replies.
 */
import { connect, type Socket } from 'node:net';

const REPLY_BYTES_MAX = 2 << 20;

export class PageClient {
  private readonly socket: Socket;
  private readonly headers: string;
  private readonly reply = Buffer.alloc(REPLY_BYTES_MAX);
  private received = 0;
  private waiting: { resolve(body: Buffer): void; reject(fault: Error): void } | undefined;

  constructor(address: string, shard?: string) {
    const { host, hostname, port } = new URL(address);
    this.headers = `host: ${host}\r\n${shard === undefined ? '' : `winnow-shard: ${shard}\r\n`}`;
    const onread = { buffer: () => this.reply.subarray(this.received), callback: (bytes: number) => this.read(bytes) };
    this.socket = connect({ host: hostname, port: Number(port), noDelay: true, onread });
    this.socket.on('error', (fault) => this.waiting?.reject(fault));
    this.socket.on('close', () => this.waiting?.reject(new Error('the service closed the connection')));
  }

  /** Posts a scan. The reply's body is valid until the next call. Rejects unless the status is 200. */
  post(body: Uint8Array, accept: string): Promise<Buffer> {
    const head =
      `POST /v1/scan HTTP/1.1\r\n${this.headers}accept: ${accept}\r\n` +
      `content-type: application/msgpack\r\ncontent-length: ${body.length}\r\n\r\n`;
    return new Promise((resolve, reject) => {
      this.waiting = { resolve, reject };
      this.socket.write(Buffer.concat([Buffer.from(head), body]), (fault) => fault && reject(fault));
    });
  }

  /** All that went through the socket, in both directions. */
  get socketBytes(): number {
    return this.socket.bytesRead + this.socket.bytesWritten;
  }

  close(): void {
    this.socket.destroy();
  }

  /** Returns true, which tells the socket to go on reading. */
  private read(bytes: number): boolean {
    this.received += bytes;
    const reply = this.reply.subarray(0, this.received);
    const headEnd = reply.indexOf('\r\n\r\n');
    if (headEnd < 0) return true;
    const head = reply.toString('latin1', 0, headEnd);
    const length = /^HTTP\/1\.1 200 .*\ncontent-length: (\d+)/is.exec(head)?.[1];
    if (length === undefined) {
      this.waiting?.reject(new Error(`a scan was answered: ${head}`));
    } else if (reply.length === headEnd + 4 + Number(length)) {
      this.received = 0;
      this.waiting?.resolve(reply.subarray(headEnd + 4));
    }
    return true;
  }
}
