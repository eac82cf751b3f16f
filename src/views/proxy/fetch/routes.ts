/**
 * Resolves a topic in a Fetch to the topic to read and to whose filter applies. `gate.ts` then says who may read it.
 *
 * Invariants:
 * - A view is read from its source topic and under its own filter, whoever the reader is.
 * - A reader whose group isn't known reads a topic only if no group that it may be in has a filter there.
 */
import type { KafkaTopics } from '../../../server/catalog/views/views.js';
import type { StoredView } from '../../../server/catalog/views/view.js';
import { FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import type { FetchCall } from '../exchange.js';
import type { FilteringOptions } from '../fetch-options.js';
import { closed, type ClosedRoute, type Route } from './gate.js';

/** `topic` is a name or an id, as the client sent it. `topics` is undefined until the catalog has answered once. */
export function resolveRoute(
  topic: string,
  call: FetchCall,
  topics: KafkaTopics | undefined,
  settings: FilteringOptions['settings'],
): Route | ClosedRoute {
  const hasIds = call.version >= FETCH_TOPIC_IDS_FROM;
  const view = hasIds ? viewWithId(topic, call, topics) : topics?.viewNamed(topic);
  if (view !== undefined)
    return { is: 'open', reader: { is: 'view', view }, topic: view.topic, source: hasIds ? view.base_id : view.topic };
  const name = hasIds ? call.topicNamed(topic) : topic;
  if (name === undefined) return closed({ reason: 'topic_unknown' });
  const reader = call.reader(topics && (topics.hasGroupFilter(name) || settings.require_filter));
  if (reader.is === 'group' || reader.is === 'named') return { is: 'open', reader, topic: name, source: topic };
  const { otherwise } = reader;
  const candidates = reader.is === 'unclear' ? reader.candidates : undefined;
  if (topics?.hasGroupFilter(name, candidates) === false && (otherwise !== undefined || !settings.require_filter))
    return { is: 'open', reader: { is: 'named', filter: otherwise ?? null }, topic: name, source: topic };
  return closed({
    reason: `group_${reader.is}`,
    topic: name,
    ...(reader.is === 'unclear' && { groups: reader.groups }),
  });
}

/** A broker may create a view's empty topic anew after someone has deleted it. It is still the view, under a new id. */
export function viewWithId(id: string, call: FetchCall, topics: KafkaTopics | undefined): StoredView | undefined {
  return topics?.viewWithId(id) ?? topics?.viewNamed(call.topicNamed(id) ?? '');
}
