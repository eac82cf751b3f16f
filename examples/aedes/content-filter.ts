/**
 * A plug-in for the MQTT broker Aedes 1.2: a subscriber gets only the messages that its filter selects
 * (docs/guides/call-from-a-broker.md). Aedes decodes no payload. Its hooks give one message at a time, so the plug-in
 * queues the messages, and hands Winnow all that have arrived since the last scan.
 *
 * Invariants:
 * - One batch is scanned at a time, so each subscriber gets its messages in order.
 * - A message is never dropped in silence. It is rejected by the filter or reported, or its subscriber is disconnected.
 */
import type { Aedes, Client } from 'aedes';
import type { Warning, Winnow, WinnowError } from 'winnow/client';
import { type Subscriber, Subscribers } from './subscribers.js';

const BATCH_MESSAGES_MAX = 1000;
/** In base64, a batch of this size fits into a JSON body of 8 MiB, beside the filters. */
export const BATCH_BYTES_MAX = 4 * 2 ** 20;

/** MQTT's reasons for refusing a connection. */
const [SERVER_UNAVAILABLE, NOT_AUTHORIZED] = [3, 5] as const;

export interface Message {
  readonly topic: string;
  readonly payload: Buffer | string;
}

export interface ContentFilterOptions {
  readonly winnow: Winnow;
  /** Returns the filter in CEL for a client that has logged in, or undefined if it gets every message. */
  readonly filterOf: (client: Client, username: string | undefined) => string | undefined;
  /** Gets a message that some filters couldn't judge, such as a `too_large` one. Their subscribers don't get it. */
  readonly onLeftOut: (message: Message, reason: string, filterCount: number) => void;
  /** Gets a likely mistake in a client's filter, such as a field that none of the first messages has. */
  readonly onWarning?: (client: Client, warning: Warning) => void;
}

/** Aedes calls `deliver0` or `deliverQoS` for each message of a subscriber, and slows publishers down until `done`. */
type Deliver = (message: Message, done: () => void) => void;
type DeliveringClient = Client & Record<'deliver0' | 'deliverQoS', Deliver>;

/** A message, with the subscribers of its topic. */
interface Queued {
  readonly message: Message;
  readonly deliveries: { readonly subscriber: Subscriber; readonly settle: (isSelected: boolean) => void }[];
}

/** Call it after you have set `broker.authenticate`, and before clients connect. */
export function filterByContent(broker: Aedes, { winnow, filterOf, onLeftOut, onWarning }: ContentFilterOptions): void {
  const subscribers = new Subscribers(winnow);
  const queue = new MessageQueue(subscribers, onLeftOut);
  const authenticate = broker.authenticate.bind(broker);
  broker.authenticate = (client, username, password, done) =>
    authenticate(client, username, password, (error, isKnown) => {
      const filter = isKnown ? filterOf(client, username) : undefined;
      if (filter === undefined) return done(error, isKnown);
      const refuse = (returnCode: 3 | 5, message: string): void =>
        done(Object.assign(new Error(message), { returnCode }), false);
      // Aedes sends a stored session's messages by another way, on which nothing can wait for a scan.
      if (!client.clean) return refuse(NOT_AUTHORIZED, 'A filter needs a clean session.');
      // On an error, Aedes disconnects the client and emits `clientError`.
      subscribers
        .add(
          filter,
          (failure) => client.closed || client.emit('error', failure),
          (warning) => onWarning?.(client, warning),
        )
        .then(
          (subscriber) => {
            if (client.closed) subscribers.remove(subscriber);
            else client.conn.once('close', () => subscribers.remove(subscriber));
            queue.intercept(client as DeliveringClient, subscriber);
            done(null, true);
          },
          ({ retryable, message }: WinnowError) => refuse(retryable ? SERVER_UNAVAILABLE : NOT_AUTHORIZED, message),
        );
    });
}

class MessageQueue {
  readonly #subscribers: Subscribers;
  readonly #onLeftOut: ContentFilterOptions['onLeftOut'];
  readonly #queued: Queued[] = [];
  #isDraining = false;

  constructor(subscribers: Subscribers, onLeftOut: ContentFilterOptions['onLeftOut']) {
    this.#subscribers = subscribers;
    this.#onLeftOut = onLeftOut;
  }

  /** Makes the client's messages wait in this queue. */
  intercept(client: DeliveringClient, subscriber: Subscriber): void {
    // `deliverQoS` passes some messages on to `deliver0`, and they must not queue twice.
    let isDelivering = false;
    for (const name of ['deliver0', 'deliverQoS'] as const) {
      const deliver = client[name].bind(client);
      client[name] = (message, done) => {
        if (isDelivering) return deliver(message, done);
        const settle = (isSelected: boolean): void => {
          if (!isSelected || client.closed) return done();
          isDelivering = true;
          deliver(message, done);
          isDelivering = false;
        };
        this.#enqueue(message).deliveries.push({ subscriber, settle });
      };
    }
  }

  /** Aedes hands a message to all its subscribers in a row, as copies that share the payload. It is queued once. */
  #enqueue(message: Message): Queued {
    const last = this.#queued.at(-1);
    if (last?.message.payload === message.payload && last.message.topic === message.topic) return last;
    if (!this.#isDraining) setImmediate(() => void this.#drain());
    this.#isDraining = true;
    this.#queued.push({ message, deliveries: [] });
    return this.#queued.at(-1)!;
  }

  async #drain(): Promise<void> {
    while (this.#queued.length > 0) {
      let bytes = 0;
      const fitting = this.#queued.slice(0, BATCH_MESSAGES_MAX).filter(({ message }) => {
        bytes += Buffer.byteLength(JSON.stringify(message.topic)) + Buffer.byteLength(message.payload);
        return bytes <= BATCH_BYTES_MAX;
      });
      // A message that fits into no request goes alone and without its payload, to the filters that test only topics.
      await this.#deliver(this.#queued.splice(0, Math.max(fitting.length, 1)), fitting.length > 0);
    }
    this.#isDraining = false;
  }

  async #deliver(batch: readonly Queued[], hasPayloads: boolean): Promise<void> {
    const records = batch.map(({ message: { topic, payload } }, offset) => ({
      offset,
      key_text: topic,
      payload: Buffer.from(hasPayloads ? payload : ''),
    }));
    const canJudge = ({ needsPayload }: Subscriber): boolean => hasPayloads || !needsPayload;
    const verdicts = await this.#subscribers.judge(records, canJudge);
    for (const [offset, { message, deliveries }] of batch.entries()) {
      const { selectedBy, leftOut } = verdicts[offset]!;
      const unasked = deliveries.filter(({ subscriber }) => !canJudge(subscriber)).length;
      if (unasked > 0) this.#onLeftOut(message, 'too_large', unasked);
      for (const [reason, filterCount] of leftOut) this.#onLeftOut(message, reason, filterCount);
      for (const { subscriber, settle } of deliveries) settle(selectedBy.has(subscriber));
    }
  }
}
