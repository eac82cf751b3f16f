/**
 * Decides what a topic in a Fetch stands for, and whether this reader may read it (docs/contract/kafka-fetches.md).
 *
 * Invariants:
 * - A view is read from its base and under its own filter, whoever the reader is.
 * - A private view is open only while the broker says, on the reader's own connection, that it may read the view.
 * - A reader whose group isn't known reads a topic only if no group has a filter there, so its group can't matter.
 */
import type { KafkaTopics } from '../../catalog/views/views.js';
import type { StoredView } from '../../catalog/views/view.js';
import { isListed } from '../../config/name-patterns.js';
import { FETCH_TOPIC_IDS_FROM } from '../../kafka/protocol/messages.js';
import type { FetchCall } from '../exchange.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { ReaderOfTopic } from './selections.js';
import type { Closed } from './warnings.js';

export interface OpenRoute extends ReaderOfTopic {
  /** The name or id that the broker is asked for. */
  readonly source: string;
}

export type FetchRoute = OpenRoute | Closed;

/** `topic` is a name or an id, as the client sent it. `topics` is undefined until the catalog has answered once. */
export function routeOf(
  topic: string,
  call: FetchCall,
  topics: KafkaTopics | undefined,
  settings: FilteringOptions['settings'],
): FetchRoute {
  const hasIds = call.version >= FETCH_TOPIC_IDS_FROM;
  const view = hasIds ? viewWithId(topic, call, topics) : topics?.viewNamed(topic);
  if (view !== undefined) return routeOfView(view, hasIds, settings.private_bases);
  const name = hasIds ? call.topicNamed(topic) : topic;
  if (name === undefined) return { reason: 'topic_unknown' };
  const reader = call.reader();
  if (reader.is === 'group' || reader.is === 'named') return { reader, topic: name, source: topic };
  const { otherwise } = reader;
  if (topics?.hasGroupFilter(name) === false && (otherwise !== undefined || !settings.require_filter))
    return { reader: { is: 'named', filter: otherwise ?? null }, topic: name, source: topic };
  return { reason: `group_${reader.is}`, topic: name, ...(reader.is === 'unclear' && { groups: reader.groups }) };
}

function routeOfView(view: StoredView, hasIds: boolean, privateBases: readonly string[]): FetchRoute {
  const { name, topic, state } = view;
  if (state !== 'active') return { reason: `view_${state}`, view: name, ...(view.private && { private: true }) };
  if (view.private && !isListed(privateBases, topic)) return { reason: 'base_forbidden', view: name, private: true };
  return { reader: { is: 'view', view }, topic, source: hasIds ? view.base_id : topic };
}

/** Closes the private views that this connection may not read, whatever their state. */
export async function closeForbidden(routes: Map<string, FetchRoute>, call: FetchCall): Promise<void> {
  const views = [...routes.values()].map(privateViewOf).filter((view) => view !== undefined);
  if (views.length === 0) return;
  const rights = await call.mayRead(views);
  for (const [name, route] of routes) {
    const view = privateViewOf(route);
    if (view === undefined || rights.get(view) === 'granted') continue;
    routes.set(name, { reason: rights.get(view) === 'no topic' ? 'view_deleted' : 'view_forbidden', view });
  }
}

export function isForbidden(route: FetchRoute): boolean {
  return 'reason' in route && route.reason === 'view_forbidden';
}

function privateViewOf(route: FetchRoute): string | undefined {
  if ('reason' in route) return route.private && route.view;
  return route.reader.is === 'view' && route.reader.view.private ? route.reader.view.name : undefined;
}

/** A broker may create a view's empty topic anew after someone has deleted it. It is still the view, under a new id. */
export function viewWithId(id: string, call: FetchCall, topics: KafkaTopics | undefined): StoredView | undefined {
  return topics?.viewWithId(id) ?? topics?.viewNamed(call.topicNamed(id) ?? '');
}
