/**
 * Checks with the broker that the bases of views still exist, with the same topic ids.
 *
 * Invariant: Winnow's own Kafka client looks up the base of a private view only after the broker has described that
 * view on the user's connection, which proves the user's right. The user never sees an error that Winnow's client got.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { METADATA_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import type { BrokerAddress } from '../exchange.js';
import type { Request } from '../request.js';
import type { RequestTopics, TopicMetadata } from '../topic-ids.js';
import type { FindsLostViews } from './lost-views.js';
import type { PrivateBases } from './private-bases.js';

/** A client's request, and its connection to the broker. */
export interface ViewCall {
  readonly request: Request;
  readonly ask: RequestTopics;
  readonly lostViews: FindsLostViews;
  readonly privateBases: PrivateBases;
  /** The broker that this connection leads to. Call it only after that broker has answered a request. */
  broker(): BrokerAddress;
  topicNamed(id: string): string | undefined;
  /** Sends another body under the request's header. That invalidates the buffer of the previous reply. */
  forward(body: Uint8Array): Promise<Buffer>;
  warn(view: StoredView, reason: string): void;
  /** Asks the broker for the names of the topic ids that `topicNamed` doesn't know. */
  learnTopics(ids: readonly string[]): Promise<void>;
}

type Described = Pick<TopicMetadata, 'name' | 'id' | 'error' | 'partitions' | 'operations'>;

/** A view's base, or the error that the client gets in its place. */
export type FoundBase = Pick<Described, 'error'> & Partial<Pick<Described, 'partitions' | 'operations'>>;

/** Every client tries again after this error, and none moves its position or takes the topic for deleted. */
export const TRY_AGAIN = KAFKA_ERRORS.leaderNotAvailable;

/**
 * Returns the bases by view name, and asks only for the topics that aren't in `known` or `knownToWinnow`. A deleted
 * view is left out once its empty topic is gone, because a new topic of that name is an ordinary one.
 */
export async function findBases(
  call: ViewCall,
  views: readonly StoredView[],
  known: readonly Described[] = [],
  knownToWinnow?: ReadonlyMap<string | null, Described>,
): Promise<Map<string, FoundBase>> {
  const describedToClient = new Map(known.map((topic) => [topic.name, topic]));
  const missing = [...new Set(views.flatMap(topicsToDescribe))].flatMap((name) =>
    describedToClient.has(name) ? [] : { name },
  );
  for (const topic of missing.length > 0 ? await call.ask(missing, METADATA_IDS_FROM) : [])
    describedToClient.set(topic.name, topic);
  const isDescribed = ({ name }: StoredView): boolean => describedToClient.get(name)?.error === KAFKA_ERRORS.none;
  const allowed = views.filter((view) => view.private && isDescribed(view)).map(({ topic }) => topic);
  const describedToWinnow =
    allowed.length > 0 ? (knownToWinnow ?? (await call.privateBases.describe(call.broker(), allowed))) : undefined;
  const bases = new Map<string, FoundBase>();
  for (const view of views) {
    const own = describedToClient.get(view.name);
    if (view.state === 'deleted' && isDescribed(view) && own!.id !== view.topic_id) continue;
    if (!view.private) bases.set(view.name, ordinaryBase(call, view, describedToClient.get(view.topic)));
    else if (isDescribed(view)) bases.set(view.name, privateBase(call, view, describedToWinnow?.get(view.topic)));
    else bases.set(view.name, { error: own?.error === KAFKA_ERRORS.topicForbidden ? own.error : TRY_AGAIN });
  }
  return bases;
}

/** Lets the readers of a private view wait, because Winnow's client lacks a right on its base. */
export function forbiddenBase(call: ViewCall, view: StoredView): FoundBase {
  return warnAndRetry(
    call,
    view,
    `the principal in kafka.broker may not read the base of the private view ${view.name}`,
  );
}

function topicsToDescribe(view: StoredView): string[] {
  if (view.private) return [view.name];
  return view.state === 'deleted' ? [view.name, view.topic] : [view.topic];
}

function ordinaryBase(call: ViewCall, view: StoredView, base: Described | undefined): FoundBase {
  return base?.id === view.base_id || base?.error === KAFKA_ERRORS.topicForbidden ? base : missingBase(call, view);
}

function privateBase(call: ViewCall, view: StoredView, base: Described | undefined): FoundBase {
  if (!call.privateBases.isListed(view.topic))
    return warnAndRetry(call, view, `kafka.private_bases lacks the base of the private view ${view.name}`);
  // Winnow's own client failed, and has already reported that.
  if (base === undefined) return { error: TRY_AGAIN };
  if (base.error === KAFKA_ERRORS.topicForbidden) return forbiddenBase(call, view);
  return base.error === KAFKA_ERRORS.none && base.id === view.base_id ? base : missingBase(call, view);
}

function missingBase(call: ViewCall, view: StoredView): FoundBase {
  return warnAndRetry(
    call,
    view,
    `a broker says that the base of the view ${view.name} is gone, or is a new topic with the old name`,
  );
}

function warnAndRetry(call: ViewCall, view: StoredView, reason: string): FoundBase {
  if (view.state !== 'deleted') call.warn(view, reason);
  return { error: TRY_AGAIN };
}
