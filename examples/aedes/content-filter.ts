/**
 * A plug-in for the MQTT broker Aedes: a subscriber gets only the messages that its filter selects
 * (docs/guides/call-from-a-broker.md). Aedes decodes no payload. Its hooks give one message at a time, so the plug-in
 * collects the messages of one turn of the event loop, and sends them as a batch.
 *
 * Invariants:
 * - Batches are answered in order, so each subscriber gets its messages in order.
 * - A message is never dropped in silence. It is rejected by the filter or reported, or its subscriber is disconnected.
 */
import type { Aedes, Client } from 'aedes';
import type { Channel } from './channel.js';

/** In base64, a batch of this size fits into a JSON message of 8 MiB. */
const BATCH_BYTES_MAX = 4 * 2 ** 20;
const BATCH_MESSAGES_MAX = 1000;
/** Messages times filters. Even if all match, the reply then stays below Winnow's limit. */
const BATCH_MATCHES_MAX = 2_000_000;

/** The header says that the payload is stored elsewhere, so no filter that reads payloads takes it for an empty one. */
const NO_PAYLOAD = { payload: '', headers: [{ key: 'agdx.ct', value: { kind: 'uint', value: 8 } }] };

/** MQTT's reason for refusing a connection. */
const NOT_AUTHORIZED = 5;

export interface Message {
  readonly topic: string;
  readonly payload: Buffer | string;
}

export interface ContentFilterOptions {
  readonly channel: Channel;
  /** Returns the filter in CEL for a client that has logged in, or undefined if it gets every message. */
  readonly filterOf: (client: Client, username: string | undefined) => string | undefined;
  /** Gets a message that some filters couldn't judge, such as a `too_large` one. Their subscribers don't get it. */
  readonly onLeftOut: (message: Message, reason: string, filterCount: number) => void;
  /** Gets a likely mistake in a client's filter. */
  readonly onWarning?: (client: Client, warning: { reason: string; hint: string }) => void;
}

/** Aedes calls `deliver0` or `deliverQoS` for each message of a subscriber, and slows publishers down until `done`. */
type Deliver = (message: Message, done: () => void) => void;
type DeliveringClient = Client & Record<'deliver0' | 'deliverQoS', Deliver>;

interface Subscriber {
  readonly id: string;
  readonly filter: string;
}

/** A message, with the subscribers of its topic. */
interface Queued {
  readonly message: Message;
  readonly deliveries: { readonly subscriber: Subscriber; readonly settle: (isSelected: boolean) => void }[];
}

/** Call it after you have set `broker.authenticate`, and before clients connect. */
export function filterByContent(
  broker: Aedes,
  { channel, filterOf, onLeftOut, onWarning }: ContentFilterOptions,
): void {
  const queue = new MessageQueue(channel, onLeftOut);
  const authenticate = broker.authenticate.bind(broker);
  let nextId = 0;
  broker.authenticate = (client, username, password, done) =>
    authenticate(client, username, password, (error, isKnown) => {
      const filter = isKnown ? filterOf(client, username) : undefined;
      if (filter === undefined) return done(error, isKnown);
      const refuse = (message: string): void =>
        done(Object.assign(new Error(message), { returnCode: NOT_AUTHORIZED }), false);
      // Aedes sends a stored session's messages by another way, on which nothing can wait for Winnow.
      if (!client.clean) return refuse('A filter needs a clean session.');
      const id = String(nextId++);
      let isAccepted = false;
      channel.add(id, filter, ({ problem, warnings = [] }) => {
        if (isAccepted) {
          // After a reconnection, another version of Winnow may refuse the filter. Aedes disconnects on an error.
          if (problem !== undefined && !client.closed) client.emit('error', new Error(problem.detail));
          return;
        }
        if (problem !== undefined) return refuse(problem.detail);
        isAccepted = true;
        for (const warning of warnings) onWarning?.(client, warning);
        queue.intercept(client as DeliveringClient, { id, filter });
        done(null, true);
      });
      queue.filterCount += 1;
      const remove = (): void => {
        channel.remove(id);
        queue.filterCount -= 1;
      };
      if (client.closed) remove();
      else client.conn.once('close', remove);
    });
}

class MessageQueue {
  /** The filters that will judge the next batch, or more. */
  filterCount = 0;
  readonly #channel: Channel;
  readonly #onLeftOut: ContentFilterOptions['onLeftOut'];
  readonly #queued: Queued[] = [];

  constructor(channel: Channel, onLeftOut: ContentFilterOptions['onLeftOut']) {
    this.#channel = channel;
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
    if (last === undefined) setImmediate(() => this.#flush());
    this.#queued.push({ message, deliveries: [] });
    return this.#queued.at(-1)!;
  }

  #flush(): void {
    const messagesMax = Math.min(BATCH_MESSAGES_MAX, Math.ceil(BATCH_MATCHES_MAX / this.filterCount));
    while (this.#queued.length > 0) {
      let bytes = 0;
      const fitting = this.#queued.slice(0, messagesMax).filter(({ message }) => {
        bytes += Buffer.byteLength(JSON.stringify(message.topic)) + Buffer.byteLength(message.payload);
        return bytes <= BATCH_BYTES_MAX;
      });
      // A message that fits into no batch goes alone and without its payload, for the filters that test only topics.
      this.#send(this.#queued.splice(0, Math.max(fitting.length, 1)), fitting.length > 0);
    }
  }

  #send(batch: readonly Queued[], hasPayloads: boolean): void {
    const records = batch.map(({ message: { topic, payload } }) => ({
      key_text: topic,
      ...(hasPayloads ? { payload: Buffer.from(payload).toString('base64') } : NO_PAYLOAD),
    }));
    this.#channel.match(records, ({ matches = [], left_out = [], problem }) => {
      const selectedBy = batch.map(() => new Set<string>());
      for (const { id, offsets } of matches) for (const offset of offsets) selectedBy[offset]!.add(id);
      const leftOut = Map.groupBy(left_out, ({ offset }) => offset);
      for (const [offset, { message, deliveries }] of batch.entries()) {
        // `record.size` doesn't read the payload, but is wrong without it.
        const isSelected = ({ id, filter }: Subscriber): boolean =>
          selectedBy[offset]!.has(id) && (hasPayloads || !filter.includes('size'));
        if (problem !== undefined || !hasPayloads) {
          const missed = deliveries.filter(({ subscriber }) => !isSelected(subscriber)).length;
          if (missed > 0) this.#onLeftOut(message, problem?.code ?? 'too_large', missed);
        } else {
          for (const { reason, filter_count } of leftOut.get(offset) ?? [])
            this.#onLeftOut(message, reason, filter_count);
        }
        for (const { subscriber, settle } of deliveries) settle(isSelected(subscriber));
      }
    });
  }
}
