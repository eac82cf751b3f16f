/**
 * The access check of a Fetch: may this reader get data of a topic, and from which source? A Fetch passes the gate
 * before its wait and again after it, and gets only what both checks allow. No other file of the fetch path knows that
 * a view is private.
 *
 * | The topic is     | and the broker says that the reader | Mode                                                    |
 * |------------------|-------------------------------------|---------------------------------------------------------|
 * | a private view   | may read the view                   | `shared only`, unless it is paused, deleted or unlisted |
 * | a private view   | may not, or doesn't say             | closed, whatever the view's state                       |
 * | an ordinary view | may read the base                   | `shared or client`, unless it is paused or deleted      |
 * | an ordinary view | may not, or wasn't asked            | `client`, where the broker gives its own answer         |
 * | any other topic  |                                     | `client`                                                |
 *
 * `shared` is what Winnow has fetched with its own login, and `client` is the reader's own connection to the broker. A
 * closed topic gets no records and no offsets. Unlisted means that the base isn't in `kafka.private_bases`.
 *
 * A reader's rights are cached for at most a second, or longer while its replies contain nothing new (silence.ts). The
 * right on an ordinary view's base is checked only if `mayShare` is true. Before the wait, that means that
 * `kafka.fetch_once` is on and Winnow's client can fetch the base. After the wait, it means that view logs were read
 * for the view. The first check uses the cached catalog, and the second uses the confirmed catalog.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import type { KafkaProxySettings } from '../../../config/kafka-proxy-settings.js';
import { isListed } from '../../../config/name-patterns.js';
import type { FetchCall, ReadRight } from '../exchange.js';
import type { ReaderOfTopic } from './selections.js';
import type { Closed } from './warnings.js';

export type FetchMode = 'client' | 'shared or client' | 'shared only';

/** What a topic in a Fetch stands for. */
export interface Route extends ReaderOfTopic {
  readonly is: 'open';
  /** The name or id that the broker is asked for. */
  readonly source: string;
}

export interface OpenRoute extends Route {
  readonly mode: FetchMode;
}

export interface ClosedRoute {
  readonly is: 'closed';
  readonly why: Closed;
}

export type FetchRoute = OpenRoute | ClosedRoute;

/** `Routes` and `Gates` are keyed by the topic name or id that the client sent. `Gates` are routes after the check. */
export type Routes = ReadonlyMap<string, Route | ClosedRoute>;
export type Gates = ReadonlyMap<string, FetchRoute>;

type GateSettings = Pick<KafkaProxySettings, 'private_bases'>;

/**
 * Applies the table above to one route. `right` is the reader's right on the topic that {@link topicToAuthorize}
 * returns, or undefined if the broker wasn't asked.
 */
export function gate(route: Route | ClosedRoute, right: ReadRight | undefined, settings: GateSettings): FetchRoute {
  if (route.is === 'closed') return route;
  const { is, reader, topic, source } = route;
  if (reader.is !== 'view') return { is, reader, topic, source, mode: 'client' };
  const { name: view, state, private: isPrivate } = reader.view;
  if (isPrivate && right !== 'granted')
    return closed({ reason: right === 'no topic' ? 'view_deleted' : 'view_forbidden', view });
  const marked = { view, ...(isPrivate && { private: isPrivate }) };
  if (state !== 'active') return closed({ reason: `view_${state}`, ...marked });
  if (!isPrivate) return { is, reader, topic, source, mode: right === 'granted' ? 'shared or client' : 'client' };
  if (!isListed(settings.private_bases, topic)) return closed({ reason: 'base_forbidden', ...marked });
  return { is, reader, topic, source, mode: 'shared only' };
}

/**
 * Returns the topic on which a reader needs the Read right to get shared records: a private view's own topic, or an
 * ordinary view's base. Returns undefined for an ordinary view that isn't active or can't be shared.
 */
export function topicToAuthorize(view: StoredView, mayShare: (view: StoredView) => boolean): string | undefined {
  if (view.private) return view.name;
  return view.state === 'active' && mayShare(view) ? view.topic : undefined;
}

export interface Gated {
  readonly routes: Gates;
  /** The ordinary views for which the broker didn't report the reader's rights on the base. */
  readonly unreported: readonly StoredView[];
}

/** Asks the broker, on the reader's own connection, for the rights that the routes need. Then checks each route. */
export async function passGate(
  routes: Routes,
  call: Pick<FetchCall, 'mayRead'>,
  mayShare: (view: StoredView) => boolean,
  settings: GateSettings,
  trustedMs?: number,
): Promise<Gated> {
  const guards = new Map<Route | ClosedRoute, string>();
  for (const route of routes.values()) {
    const view = viewOf(route);
    const guard = view && topicToAuthorize(view, mayShare);
    if (guard !== undefined) guards.set(route, guard);
  }
  const rights = guards.size === 0 ? undefined : await call.mayRead([...guards.values()], trustedMs);
  const gated = new Map<string, FetchRoute>();
  const unreported: StoredView[] = [];
  for (const [name, route] of routes) {
    const right = guards.has(route) ? rights!.get(guards.get(route)!) : undefined;
    gated.set(name, gate(route, right, settings));
    if (right === 'unreported' && !viewOf(route)!.private) unreported.push(viewOf(route)!);
  }
  return { routes: gated, unreported };
}

export function closed(why: Closed): ClosedRoute {
  return { is: 'closed', why };
}

export function viewOf(route: Route | ClosedRoute): StoredView | undefined {
  return route.is === 'open' && route.reader.is === 'view' ? route.reader.view : undefined;
}

export function isForbidden(route: FetchRoute): boolean {
  return route.is === 'closed' && route.why.reason === 'view_forbidden';
}
