/**
 * Keeps the Fetches of one connection to the byte rates of their views (docs/contract/kafka-progress.md "Byte rates").
 *
 * Invariants:
 * - The wait comes before the view is read. So it holds no memory, and doesn't age the checks of rights and filters.
 * - A Fetch waits no longer than its client allows. Then it is answered without the views that are still throttled.
 */
import { PAUSE_MS } from '../../../core/limits/fetch-limits.js';
import { FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import type { RateAccount } from '../../status/byte-rates.js';
import type { FetchCall } from '../exchange.js';
import type { FetchRequest, ReplyTopic } from '../fetch-messages.js';
import type { FilteringOptions } from '../fetch-options.js';
import { viewWithId } from './routes.js';
import type { TimedCall } from './timed-call.js';

/**
 * From this version of Fetch on, the throttle time is for the client to wait (KIP-219). Before, it is the time waited.
 */
const CLIENT_WAITS_FROM = 8;

/** Topics are named as in the request. */
export class Throttle {
  /** The topics that the present Fetch must leave out. */
  held: ReadonlySet<string> = new Set();
  /** How long the present Fetch has waited because of the rates. */
  waitedMs = 0;
  readonly #options: FilteringOptions;
  /** The rate accounts of the present Fetch's views, by topic. */
  readonly #accounts = new Map<string, RateAccount>();
  readonly #entered = new Set<RateAccount>();
  #topicCount = 0;

  constructor(options: FilteringOptions) {
    this.#options = options;
  }

  /** Begins a Fetch. Returns true if one of its topics has a rate, and the Fetch then needs {@link admit}. */
  begin(call: FetchCall, names: readonly string[]): boolean {
    const { policies, settings, proxyState } = this.#options;
    const topics = policies.lastKafkaTopics(settings.stream);
    if (this.#accounts.size > 0) {
      this.#accounts.clear();
      this.held = new Set();
      this.waitedMs = 0;
    }
    this.#topicCount = names.length;
    for (const name of names) {
      const view = call.version >= FETCH_TOPIC_IDS_FROM ? viewWithId(name, call, topics) : topics?.viewNamed(name);
      if (view?.byte_rate === undefined) continue;
      call.disconnected.throwIfAborted();
      if (this.#entered.size === 0)
        call.disconnected.addEventListener('abort', () => this.#entered.forEach((one) => one.leave(this)));
      const account = proxyState.byteRates.accountOf(view.name, view.byte_rate);
      account.enter(this, view.byte_rate);
      this.#entered.add(account);
      this.#accounts.set(name, account);
    }
    return this.#accounts.size > 0;
  }

  /** Waits until some view's rate allows a read, and returns the request with byte limits that fit the rates. */
  async admit(request: FetchRequest, timed: TimedCall): Promise<FetchRequest> {
    const dueInMs = new Map(Array.from(this.#accounts, ([name, account]) => [name, account.msUntilTurnOf(this)]));
    const mayWaitMs = timed.leftOf(Math.min(request.waitMs, PAUSE_MS));
    this.waitedMs = Math.min(this.#soonestOf([...dueInMs.values()]), mayWaitMs);
    this.held = new Set([...dueInMs].flatMap(([name, ms]) => (ms > this.waitedMs ? [name] : [])));
    await timed.sleep(this.waitedMs);
    return this.#limited(request);
  }

  /** Counts a reply, and returns its throttle time. A short one lets the client soon profit from a higher rate. */
  end({ version }: FetchCall, reply: readonly ReplyTopic[]): number {
    if (this.#accounts.size === 0) return 0;
    for (const { name, id, partitions } of reply) {
      const bytes = partitions.reduce((sum, { records }) => sum + (records?.length ?? 0), 0);
      this.#accounts.get(version >= FETCH_TOPIC_IDS_FROM ? id : name)?.noteSent(this, bytes);
    }
    const accounts = [...this.#accounts.values()];
    const dueInMs = accounts.map((account) => account.msUntilTurnOf(this));
    const throttled = accounts.filter((_, at) => dueInMs[at]! > 0);
    for (const account of throttled) account.noteThrottled();
    if (throttled.length > 0) this.#options.metrics.fetches.recordThrottled();
    return version < CLIENT_WAITS_FROM ? this.waitedMs : Math.min(this.#soonestOf(dueInMs), PAUSE_MS);
  }

  /** The shortest of the waits. It is 0 if any topic has no rate, because a wait blocks the whole connection. */
  #soonestOf(dueInMs: readonly number[]): number {
    return dueInMs.length < this.#topicCount ? 0 : dueInMs.reduce((least, ms) => Math.min(least, ms));
  }

  /** Caps the request's bytes. A Fetch has no limit per topic, so with several topics each partition gets a cap. */
  #limited(request: FetchRequest): FetchRequest {
    if (this.#topicCount === 1) {
      const shareBytes = this.#accounts.values().next().value!.shareBytesOf(this);
      const [bytesMin, bytesMax] = [Math.min(request.bytesMin, shareBytes), Math.min(request.bytesMax, shareBytes)];
      return { ...request, bytesMin, bytesMax };
    }
    const counts = new Map<string, number>();
    for (const { topic } of request.partitions) counts.set(topic, (counts.get(topic) ?? 0) + 1);
    const partitions = request.partitions.map((one) => {
      const shareBytes = this.#accounts.get(one.topic)?.shareBytesOf(this) ?? Infinity;
      return { ...one, bytesMax: Math.min(one.bytesMax, Math.ceil(shareBytes / counts.get(one.topic)!)) };
    });
    return { ...request, partitions };
  }
}
