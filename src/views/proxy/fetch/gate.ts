/**
 * The one gate for access: when may this reader get bytes, and from where? A Fetch passes it before its wait and again
 * after it, and gets only what both answers allow. No other file of the fetch path knows that a view is private.
 *
 * | The topic is      | and the broker says that the reader | Way                                                    |
 * |-------------------|-------------------------------------|--------------------------------------------------------|
 * | a private view    | may read the view                   | `shared only`, unless it is paused, deleted or unlisted |
 * | a private view    | may not, or doesn't say             | closed, whatever the view's state                      |
 * | an ordinary view  | may read the base                   | `shared or client`, unless it is paused or deleted     |
 * | an ordinary view  | may not, or wasn't asked            | `client`, where the broker gives its own answer        |
 * | any other topic   |                                     | `client`                                               |
 *
 * `shared` is what Winnow's own login has fetched, and `client` is the reader's own connection to the broker.
 * A closed topic gets no records and no offsets. Unlisted means that the base isn't in `kafka.private_bases`.
 *
 * The broker's word on a right is at most a second old, unless the reply tells nothing new (silence.ts). It is asked about
 * an ordinary view's base only if the view `mayShare`: before the wait, if `kafka.fetch_once` is on and Winnow's client can
 * fetch the base; after it, if view logs were read for the view. The first pass has the views as the catalog last gave
 * them, and the second has them confirmed.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import type { ListenerSettings } from '../../../config/listener-settings.js';
import { isListed } from '../../../config/name-patterns.js';
import type { FetchCall, ReadRight } from '../exchange.js';
import type { ReaderOfTopic } from './selections.js';
import type { Closed } from './warnings.js';

export type Way = 'client' | 'shared or client' | 'shared only';

/** What a topic in a Fetch stands for. */
export interface Route extends ReaderOfTopic {
  readonly is: 'open';
  /** The name or id that the broker is asked for. */
  readonly source: string;
}

export interface OpenRoute extends Route {
  readonly way: Way;
}

export interface ClosedRoute {
  readonly is: 'closed';
  readonly why: Closed;
}

export type FetchRoute = OpenRoute | ClosedRoute;

/** Both are by the client's name or id of the topic. */
export type Routes = ReadonlyMap<string, Route | ClosedRoute>;
export type Gates = ReadonlyMap<string, FetchRoute>;

type GateSettings = Pick<ListenerSettings, 'private_bases'>;

/** `right` is the reader's on the topic that {@link guardOf} names, or undefined if nobody has asked. */
export function gate(route: Route | ClosedRoute, right: ReadRight | undefined, settings: GateSettings): FetchRoute {
  if (route.is === 'closed') return route;
  const { is, reader, topic, source } = route;
  if (reader.is !== 'view') return { is, reader, topic, source, way: 'client' };
  const { name: view, state, private: isPrivate } = reader.view;
  if (isPrivate && right !== 'granted')
    return closed({ reason: right === 'no topic' ? 'view_deleted' : 'view_forbidden', view });
  const marked = { view, ...(isPrivate && { private: isPrivate }) };
  if (state !== 'active') return closed({ reason: `view_${state}`, ...marked });
  if (!isPrivate) return { is, reader, topic, source, way: right === 'granted' ? 'shared or client' : 'client' };
  if (!isListed(settings.private_bases, topic)) return closed({ reason: 'base_forbidden', ...marked });
  return { is, reader, topic, source, way: 'shared only' };
}

/** Returns the topic on which a reader needs Read to get shared records. An ordinary view has one only if it `mayShare`. */
export function guardOf(view: StoredView, mayShare: (view: StoredView) => boolean): string | undefined {
  if (view.private) return view.name;
  return view.state === 'active' && mayShare(view) ? view.topic : undefined;
}

export interface Gated {
  readonly routes: Gates;
  /** The ordinary views about whose bases the broker doesn't tell. */
  readonly untold: readonly StoredView[];
}

/** Asks the broker for the rights that these routes need, on the reader's own connection, and lets each pass the gate. */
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
    const guard = view && guardOf(view, mayShare);
    if (guard !== undefined) guards.set(route, guard);
  }
  const rights = guards.size === 0 ? undefined : await call.mayRead([...guards.values()], trustedMs);
  const gated = new Map<string, FetchRoute>();
  const untold: StoredView[] = [];
  for (const [name, route] of routes) {
    const right = guards.has(route) ? rights!.get(guards.get(route)!) : undefined;
    gated.set(name, gate(route, right, settings));
    if (right === 'untold' && !viewOf(route)!.private) untold.push(viewOf(route)!);
  }
  return { routes: gated, untold };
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
