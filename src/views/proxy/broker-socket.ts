/**
 * The proxy's connection to a broker for one client. Kafka never answers a Produce with acks=0, but Azure Event Hubs
 * does. Such replies are dropped on arrival: left unread, they would be mistaken for the reply to the next request, or
 * fill the socket's buffer.
 */
import { ConnectionFault } from './connection-fault.js';
import type { PooledBuffer } from './message-memory.js';
import { MessageSocket } from './message-socket.js';

/** Byte offset in a request's header, after the API key and version. */
const CORRELATION_ID_AT = 4;

export class BrokerSocket extends MessageSocket {
  /** Skips replies to acks=0, and resolves with the awaited reply. Set from `writeUnanswered` to the next `read`. */
  #next: Promise<PooledBuffer | undefined> | undefined;
  #awaitedId: number | undefined;
  #unanswered = 0;

  /** `parts[0]` must contain the request's header. */
  override write(parts: readonly Uint8Array[]): Promise<void> {
    if (this.#next !== undefined) this.#awaitedId ??= Buffer.from(parts[0]!).readInt32BE(CORRELATION_ID_AT);
    return this.writeRequest(parts);
  }

  /** Writes a request that expects no reply (acks=0). Call it only while no other reply is outstanding. */
  writeUnanswered(parts: readonly Uint8Array[]): Promise<void> {
    this.#awaitedId = undefined;
    if (this.#next === undefined) {
      this.#unanswered = 0;
      this.#next = this.#dropUnasked();
      // `read` may not have been called yet, so a failure has to be handled here.
      this.#next.catch(() => this.socket.destroy());
    }
    this.#unanswered += 1;
    return super.write(parts);
  }

  override read(mayWait = true): Promise<PooledBuffer | undefined> {
    const next = this.#next ?? super.read(mayWait);
    this.#next = undefined;
    return next;
  }

  async #dropUnasked(): Promise<PooledBuffer | undefined> {
    for (;;) {
      const reply = await super.read();
      if (reply === undefined || reply.bytes.readInt32BE() === this.#awaitedId) return reply;
      reply.release();
      if (--this.#unanswered < 0) throw new ConnectionFault('the broker answered another request');
    }
  }
}
