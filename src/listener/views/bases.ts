/** Finds out from the broker whether views still have their bases. */
import type { StoredView } from '../../catalog/views/view.js';
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import { METADATA_IDS_FROM } from '../../kafka/protocol/messages.js';
import type { Request } from '../request.js';
import type { AskTopics, TopicMetadata } from '../topic-ids.js';
import type { FindsLostViews } from './lost-views.js';

/** A client's request, and its connection to the broker. */
export interface ViewCall {
  readonly request: Request;
  readonly ask: AskTopics;
  readonly lostViews: FindsLostViews;
  topicNamed(id: string): string | undefined;
  /** Sends another body under the request's header. The reply before it is then no longer valid. */
  forward(body: Uint8Array): Promise<Buffer>;
  warn(view: StoredView, reason: string): void;
}

/** A view's base, or the error that the client gets in its place. */
export type FoundBase = Pick<TopicMetadata, 'error'> & Partial<Pick<TopicMetadata, 'partitions'>>;

/** Every client tries again after this error, and none moves its position or takes the topic for deleted. */
export const TRY_AGAIN = KAFKA_ERRORS.leaderNotAvailable;

/**
 * Returns the bases by view name, and asks only for the topics that aren't in `known`. A deleted view is left out once
 * its empty topic is gone, because a new topic of that name is an ordinary one.
 */
export async function findBases(
  call: ViewCall,
  views: readonly StoredView[],
  known: readonly Pick<TopicMetadata, 'name' | 'id' | 'error' | 'partitions'>[] = [],
): Promise<Map<string, FoundBase>> {
  const topics = new Map(known.map((topic) => [topic.name, topic]));
  const needed = new Set(views.flatMap(({ name, topic, state }) => (state === 'deleted' ? [name, topic] : [topic])));
  const missing = [...needed].filter((name) => !topics.has(name)).map((name) => ({ name }));
  for (const topic of missing.length > 0 ? await call.ask(missing, METADATA_IDS_FROM) : [])
    topics.set(topic.name, topic);
  const bases = new Map<string, FoundBase>();
  for (const view of views) {
    const [own, base] = [topics.get(view.name), topics.get(view.topic)];
    if (view.state === 'deleted' && own?.error === KAFKA_ERRORS.none && own.id !== view.topic_id) continue;
    const isAnswer = base?.id === view.base_id || base?.error === KAFKA_ERRORS.topicForbidden;
    bases.set(view.name, isAnswer ? base : { error: TRY_AGAIN });
    if (isAnswer || view.state === 'deleted') continue;
    call.warn(view, `the base of the view ${view.name} is gone, or is a new topic with the old name`);
  }
  return bases;
}
