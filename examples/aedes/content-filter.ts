/**
 * A plug-in for the MQTT broker Aedes 1.2: a subscriber gets only the messages that its filter selects
 * (docs/guides/call-from-a-broker.md). Aedes decodes no payload. It hands Winnow a list of records, and gets offsets back.
 *
 * Invariants:
 * - A subscriber's messages wait in its queue until a page has passed them, so a failed scan can be repeated.
 * - A message is never dropped in silence. It is rejected by the filter or reported, or its subscriber is disconnected.
 */
import { setTimeout } from 'node:timers/promises';
import type { Aedes, Client } from 'aedes';
import { type ScanPage, ServiceError, type Winnow, WinnowError } from 'winnow/client';

/** One page can then hold all matches, and the body stays below 8 MiB in base64. */
const SCAN_RECORDS_MAX = 1000;
const SCAN_BYTES_MAX = 4 * 2 ** 20;
/** At a second or more each, they outlast a restart of Winnow. */
const ATTEMPTS_MAX = 30;
/** Half of what a shard may run by default. */
const CALLS_AT_ONCE = 8;

/** MQTT's reasons for refusing a connection. */
const [SERVER_UNAVAILABLE, NOT_AUTHORIZED] = [3, 5] as const;

export interface ContentFilterOptions {
  readonly winnow: Winnow;
  /** Returns the filter in CEL for a client that has logged in, or undefined if it gets every message. */
  readonly filterOf: (client: Client, username: string | undefined) => string | undefined;
  /** Gets the number of messages that a filter couldn't evaluate, by reason. They aren't delivered. */
  readonly onLeftOut: (client: Client, counts: Readonly<Record<string, number>>) => void;
  /** Waits before a retry. The default is a timer. */
  readonly wait?: (delayMs: number) => Promise<void>;
}

interface Message {
  readonly topic: string;
  readonly payload: Buffer | string;
}

/** Aedes calls `deliver0` or `deliverQoS` for each message of a subscriber, and slows publishers down until `done`. */
type Deliver = (message: Message, done: () => void) => void;
type Subscriber = Client & Record<'deliver0' | 'deliverQoS', Deliver>;

interface Waiting {
  readonly offset: number;
  readonly message: Message;
  readonly settle: (isSelected: boolean) => void;
}

/** Call it after you have set `broker.authenticate`, and before clients connect. */
export function filterByContent(broker: Aedes, options: ContentFilterOptions): void {
  const authenticate = broker.authenticate.bind(broker);
  const turns = new Turns();
  broker.authenticate = (client, username, password, done) =>
    authenticate(client, username, password, (error, isKnown) => {
      const filter = isKnown ? options.filterOf(client, username) : undefined;
      if (filter === undefined) return done(error, isKnown);
      const refuse = (returnCode: 3 | 5, message: string): void =>
        done(Object.assign(new Error(message), { returnCode }), false);
      // Aedes sends a stored session's messages by another way, on which nothing can wait for a scan.
      if (!client.clean) return refuse(NOT_AUTHORIZED, 'A filter needs a clean session.');
      new FilteredQueue(client as Subscriber, filter, options, turns).attach();
      turns
        .take(() => options.winnow.filters.validate({ dialect: 'cel', filter }))
        .then(
          () => done(null, true),
          ({ retryable, message }: WinnowError) => refuse(retryable ? SERVER_UNAVAILABLE : NOT_AUTHORIZED, message),
        );
    });
}

/** Keeps the broker within its shard's limit, however many subscribers it has. */
class Turns {
  readonly #waiting: (() => void)[] = [];
  #free = CALLS_AT_ONCE;

  async take<T>(call: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((begin) => this.#waiting.push(begin));
    try {
      return await call();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free += 1;
      else next();
    }
  }
}

class FilteredQueue {
  readonly #client: Subscriber;
  readonly #filter: string;
  readonly #options: ContentFilterOptions;
  readonly #turns: Turns;
  readonly #waiting: Waiting[] = [];
  #nextOffset = 0;
  #isDraining = false;

  constructor(client: Subscriber, filter: string, options: ContentFilterOptions, turns: Turns) {
    this.#client = client;
    this.#filter = filter;
    this.#options = options;
    this.#turns = turns;
  }

  attach(): void {
    // `deliverQoS` passes some messages on to `deliver0`, and they must not queue twice.
    let isDelivering = false;
    for (const name of ['deliver0', 'deliverQoS'] as const) {
      const deliver = this.#client[name].bind(this.#client);
      this.#client[name] = (message, done) => {
        if (isDelivering) return deliver(message, done);
        this.#add(message, (isSelected) => {
          if (!isSelected) return done();
          isDelivering = true;
          deliver(message, done);
          isDelivering = false;
        });
      };
    }
  }

  #add(message: Message, settle: Waiting['settle']): void {
    this.#waiting.push({ offset: this.#nextOffset++, message, settle });
    // Messages that arrive together then share a scan.
    if (!this.#isDraining) setImmediate(() => void this.#drain());
    this.#isDraining = true;
  }

  async #drain(): Promise<void> {
    try {
      while (this.#waiting.length > 0 && !this.#client.closed)
        await this.#retried(() => this.#turns.take(() => this.#filterNext()));
    } catch (error) {
      // Aedes disconnects the client, and emits `clientError`.
      this.#client.emit('error', error);
    }
    this.#isDraining = false;
    for (const { settle } of this.#waiting.splice(0)) settle(false);
  }

  async #filterNext(): Promise<void> {
    let bytes = 0;
    const batch = this.#waiting.slice(0, SCAN_RECORDS_MAX).filter(({ message }) => {
      bytes += Buffer.byteLength(message.topic) + Buffer.byteLength(message.payload);
      return bytes <= SCAN_BYTES_MAX;
    });
    if (batch.length === 0) {
      this.#options.onLeftOut(this.#client, { too_large: 1 });
      return this.#settle(this.#waiting[0]!.offset + 1, []);
    }
    // Each page moves the queue on. If the scan ends early or breaks, the next one takes the rest.
    for await (const { leftOut, fault, nextScanOffset = 0, offsets } of this.#scan(batch)) {
      if (leftOut !== undefined) this.#options.onLeftOut(this.#client, leftOut);
      this.#settle(nextScanOffset, offsets);
      if (fault !== undefined) throw new Error(`The filter stopped at a message: ${fault.reason}.`);
    }
  }

  #settle(endOffset: number, selected: readonly number[]): void {
    const matches = new Set(selected);
    while (this.#waiting.length > 0 && this.#waiting[0]!.offset < endOffset) {
      const { offset, settle } = this.#waiting.shift()!;
      settle(matches.has(offset));
    }
  }

  #scan(batch: readonly Waiting[]): AsyncIterable<ScanPage> {
    const records = batch.map(({ offset, message: { topic, payload } }) => ({
      offset,
      key_text: topic,
      payload: Buffer.from(payload),
    }));
    return this.#options.winnow.scan({
      v: 1,
      source: { stream: 'mqtt', topic: 'messages' },
      partition_id: 0,
      segments: [{ records }],
      filters: [{ id: 'subscriber', dialect: 'cel', filter_text: this.#filter, codec: 'json', fault_policy: 'drop' }],
      reply: 'offsets',
      count: SCAN_RECORDS_MAX,
    });
  }

  /** Repeats a scan after a 429, a lost connection, and whatever else is `retryable`. */
  async #retried(scan: () => Promise<void>): Promise<void> {
    const { wait = setTimeout } = this.#options;
    for (let attempt = 1; ; attempt++) {
      try {
        return await scan();
      } catch (error) {
        if (!(error instanceof WinnowError && error.retryable) || attempt === ATTEMPTS_MAX) throw error;
        const delayMs = (error instanceof ServiceError ? error.retryAfterMs : undefined) ?? 1000;
        // Up to half as long again, so that refused scans don't all come back at once.
        await wait(delayMs * (1 + Math.random() / 2));
        if (this.#client.closed) throw error;
      }
    }
  }
}
