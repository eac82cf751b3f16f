/**
 * Caches which topics the broker lets one connection read. Only the Read bit in Metadata's "authorized operations"
 * grants access, so an error or an unfinished login grants nothing.
 *
 * Invariant: a cached answer is dropped when the login changes or expires, or is older than the caller's `trustedMs`.
 */
import type { Clock } from '../../core/clock.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { METADATA_IDS_FROM } from '../../connectors/kafka/protocol/messages.js';
import { isAuthorized } from '../../connectors/kafka/protocol/operations.js';
import type { ReadRight, ReadRights } from './exchange.js';
import { RIGHTS_TRUSTED_MS } from './limits.js';
import type { RequestTopics, TopicMetadata } from './topic-ids.js';

export class Rights {
  readonly #clock: Clock;
  /** Holds only views and their source topics, so the catalog limits its size. */
  #known = new Map<string, ReadRight>();
  #askedAtMs = -Infinity;
  #loginEndsAtMs = Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasLoginEnded(): boolean {
    return this.#clock.nowMs() >= this.#loginEndsAtMs;
  }

  known(name: string, trustedMs: number): ReadRight | undefined {
    this.#expire(trustedMs);
    return this.#known.get(name);
  }

  /** Returns the right to read each topic, asking the broker if it isn't cached. The map may have other topics too. */
  async toRead(names: readonly string[], ask: RequestTopics, trustedMs = RIGHTS_TRUSTED_MS): Promise<ReadRights> {
    const nowMs = this.#clock.nowMs();
    this.#expire(trustedMs);
    if (names.every((name) => this.#known.has(name))) return this.#known;
    const asked = [...new Set(names)].filter((name) => !this.#known.has(name)).map((name) => ({ name }));
    const topics = new Map((await ask(asked, METADATA_IDS_FROM, true)).map((topic) => [topic.name, topic]));
    if (this.#known.size === 0) this.#askedAtMs = nowMs;
    for (const { name } of asked) this.#known.set(name, rightOn(topics.get(name)));
    return this.#known;
  }

  /**
   * Records when the login expires. `lifeMs` is the session lifetime in the reply to a SASL request sent at `sentAtMs`,
   * or 0 for no expiry. After expiry nothing is cached, so each Fetch asks the broker, which closes the connection.
   */
  noteLogin(sentAtMs: number, lifeMs: number): void {
    this.#loginEndsAtMs = lifeMs === 0 ? Infinity : sentAtMs + lifeMs;
  }

  /** Call it at each step of a login. */
  forget(): void {
    this.#known = new Map();
  }

  #expire(trustedMs: number): void {
    if (this.#clock.nowMs() - this.#askedAtMs >= trustedMs || this.hasLoginEnded) this.forget();
  }
}

function rightOn(topic: TopicMetadata | undefined): ReadRight {
  if (topic?.error !== KAFKA_ERRORS.none) return topic?.error === KAFKA_ERRORS.unknownTopic ? 'no topic' : 'denied';
  const mayRead = isAuthorized(topic.operations, 'Read');
  if (mayRead === undefined) return 'unreported';
  return mayRead ? 'granted' : 'denied';
}
