/** Caches topic names by topic id. Lookups use a client's broker connection, so that client's ACLs apply. */
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { type Writable, NO_UUID, type ValueOf } from '../../connectors/kafka/protocol/fields.js';
import { METADATA, METADATA_BY_ID_FROM, METADATA_IDS_FROM } from '../../connectors/kafka/protocol/messages.js';
import type { Base } from './exchange.js';
import { BASE_TRUSTED_MS, TOPIC_NAME_CHARACTERS_MAX, TOPIC_NAMES_MAX } from './limits.js';
import { requestAfter, type Request } from './request.js';

export type TopicMetadata = ValueOf<typeof METADATA.reply>['topics'][number];

/** Sends a Metadata request of the proxy's own, which creates no topic, and returns the reply's topics. */
export type RequestTopics = (
  topics: Writable<ValueOf<typeof METADATA.request>['topics']>,
  version: number,
  wantsOperations?: boolean,
) => Promise<readonly TopicMetadata[]>;

/** Builds the Metadata request for an {@link RequestTopics}, with the client id of `request`. */
export function topicsRequest(
  request: Request,
  ...[topics, version, wantsTopicOperations = false]: Parameters<RequestTopics>
): Request {
  const body = METADATA.request.write({ topics, createsTopics: false, wantsTopicOperations }, version);
  return requestAfter(request, 'Metadata', version, body);
}

export class TopicIds {
  private readonly clock: Clock;
  private readonly seen = new RecentlyUsed<{ name: string; atMs: number }>(TOPIC_NAMES_MAX, TOPIC_NAME_CHARACTERS_MAX);

  constructor(clock: Clock) {
    this.clock = clock;
  }

  note(id: string, name: string): void {
    this.seen.set(id, { name, atMs: this.clock.nowMs() }, name.length);
  }

  nameOf(id: string): string | undefined {
    return this.seen.get(id)?.name;
  }

  /** Looks up the ids that aren't cached. Behind a balancer, another replica may have served the client's Metadata. */
  async learn(ids: readonly string[], ask: RequestTopics): Promise<void> {
    const unknown = [...new Set(ids)].filter((id) => id !== NO_UUID && this.nameOf(id) === undefined);
    const topics = unknown.map((id) => ({ id }));
    if (topics.length > 0) await ask(topics, METADATA_BY_ID_FROM);
  }

  async isReplaced({ topic, base_id }: Base, ask: RequestTopics): Promise<boolean> {
    if (this.clock.nowMs() - (this.seen.get(base_id)?.atMs ?? -Infinity) < BASE_TRUSTED_MS) return false;
    const [found] = await ask([{ name: topic }], METADATA_IDS_FROM);
    // An authorization error doesn't count as replaced: the broker also refuses this client's Fetch, and that error
    // must reach the client.
    return found?.id !== base_id && found?.error !== KAFKA_ERRORS.topicForbidden;
  }
}
