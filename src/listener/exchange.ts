/** What the listener's connections hand to the code that filters fetches. */
import type { BrokerAddress } from '../config/broker-url.js';

export type { BrokerAddress };

/** Who is reading, as far as the listener knows. */
export type Reader =
  | { readonly is: 'group'; readonly group: string }
  /** The configuration names the client id, with a saved filter or with none. */
  | { readonly is: 'named'; readonly filter: string | null }
  | { readonly is: 'unknown' }
  | { readonly is: 'unclear'; readonly groups: readonly string[] };

/** One Fetch or ShareFetch request. Bodies have neither the length prefix nor the header. */
export interface FetchCall {
  readonly kind: 'Fetch' | 'ShareFetch';
  readonly version: number;
  readonly clientId: string;
  readonly body: Buffer;
  /** Aborts when the client's connection ends. */
  readonly gone: AbortSignal;
  /** The answer can change while the broker waits for records. A ShareFetch names its group itself. */
  reader(): Reader;
  /** `id` is 32 hex digits. */
  topicNamed(id: string): string | undefined;
  /** Returns the address under which clients reach that broker through the listener. */
  advertised(nodeId: number, address: BrokerAddress): Promise<BrokerAddress>;
  /**
   * Sends a body to the broker under the request's header. The reply is in shared memory, which is used again after
   * the next `forward`, or once the handler has returned and its parts are sent.
   */
  forward(body: Uint8Array): Promise<Buffer>;
}

/**
 * Returns the reply's body in parts. If it rejects, the connection is closed.
 * It must not settle while a worker still reads the broker's reply, even if the client is gone.
 */
export type FetchHandler = (call: FetchCall) => Promise<readonly Uint8Array[]>;
