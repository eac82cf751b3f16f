/**
 * A client's connection to its broker. Kafka never answers a Produce with acks=0, but Event Hubs does. Such replies are
 * dropped as they come: left unread, they would pass for the next request's, or fill the socket.
 */
import { ConnectionFault } from './connection-fault.js';
import type { PooledBuffer } from './message-memory.js';
import { MessageSocket } from './message-socket.js';

/** In a request's header, after its key and version. */
const CORRELATION_ID_AT = 4;

export class BrokerSocket extends MessageSocket {
  /** Reads on to the reply that is awaited. Present from a request without a reply until the next `read`. */
  #next: Promise<PooledBuffer | undefined> | undefined;
  #awaitedId: number | undefined;
  #unanswered = 0;

  /** The first part has the request's header. */
  override write(parts: readonly Uint8Array[]): Promise<void> {
    if (this.#next !== undefined) this.#awaitedId ??= Buffer.from(parts[0]!).readInt32BE(CORRELATION_ID_AT);
    return this.writeQuestion(parts);
  }

  /** Call it only while no reply is awaited. */
  writeUnanswered(parts: readonly Uint8Array[]): Promise<void> {
    this.#awaitedId = undefined;
    if (this.#next === undefined) {
      this.#unanswered = 0;
      this.#next = this.#dropUnasked();
      // Nobody may be reading yet.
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
