/**
 * Finds the view that a request names as its topic, and checks the extra grants that the caller needs on the view's
 * base, its source topic (docs/contract/search.md §5). A route that skips this lookup reads the view's empty
 * placeholder topic in Kafka, which is refused.
 */
import type { StoredView } from '../../catalog/views/view.js';
import type { KafkaTopics } from '../../catalog/views/views.js';
import { roleFor } from '../../../core/access/role.js';
import { topicAccess, type WantedLog } from '../../../core/access/scan-access.js';
import { asRefusal, isAllowed, Refusal, refuse } from '../../../core/error-codes.js';
import type { RemoteView } from '../../run/logs/logs.js';
import type { RouteCall } from '../route.js';

/** Without `kafka`, there are no views. */
export type ViewCall = Pick<RouteCall, 'trace' | 'runner'> & Partial<Pick<RouteCall, 'kafka'>>;

export interface NamedView {
  readonly log: RemoteView;
  /** False once the caller has lost a grant on the base that it needs. */
  mayRead(): boolean;
}

interface ViewRequest extends WantedLog {
  readonly schemas?: readonly unknown[] | undefined;
  readonly group?: string | undefined;
}

/** Returns undefined if the topic isn't a view. Check the caller's grants on the requested name before calling this. */
export async function namedView(call: ViewCall, request: ViewRequest): Promise<NamedView | undefined> {
  const view = await findView(call, request);
  if (view === undefined) return undefined;
  if (!mayReadView(call, view)) {
    // The caller hasn't named the base, and may not be meant to know it.
    const role = roleFor('searcher', { stream: view.stream, topic: 'BASE' });
    const detail =
      `The view ${view.name} isn't private here, so your API key or token also needs the stream: and broker: ` +
      `grants of its base. Ask its owner for the role ${role} with the base's name in place of BASE.`;
    refuse('forbidden', detail, { field: '/source' });
  }
  if (request.schemas !== undefined) {
    const detail = "A view is read with the schemas of the registry and the service's folder. Remove `schemas`.";
    refuse('invalid_request', detail, { field: '/schemas' });
  }
  if (request.group !== undefined)
    refuse('invalid_request', "A view isn't read through a group. Send a filter instead.", { field: '/group' });
  const log = await openView(call, view);
  call.trace.audit.registerView(view.stream, view.name, log);
  return { log, mayRead: () => mayReadView(call, view) };
}

/** Returns a broker's views. Returns undefined while the catalog is down, so that other topics stay readable. */
export async function viewsOn({ kafka }: ViewCall, broker: string | undefined): Promise<KafkaTopics | undefined> {
  if (kafka === undefined || broker !== kafka.settings.stream) return undefined;
  const topics = await kafka.topics().catch(asRefusal);
  return topics instanceof Refusal ? undefined : topics;
}

/** Returns the view that a name stands for. Pass `views` to look up many. */
export async function findView(
  call: ViewCall,
  { broker, source }: WantedLog,
  views?: KafkaTopics,
): Promise<StoredView | undefined> {
  const view = (views ?? (await viewsOn(call, broker)))?.viewNamed(source.topic);
  if (view === undefined || view.stream !== source.stream) return undefined;
  if (broker === call.trace.proxyBroker) return view;
  // A `[brokers]` entry has the name of the proxy's stream. It may be another cluster, where this topic is real.
  const { remote } = call.runner().logs.broker(view.stream);
  return (await remote.isViewTopic?.(view.name, true, call.trace.disconnected)) === true ? view : undefined;
}

export function mayReadView(call: ViewCall, view: StoredView): boolean {
  const isPublished = view.private === true && call.kafka!.isPrivateBase(view.topic);
  return isPublished || mayReadBase(call, view);
}

export function openView(call: ViewCall, view: StoredView): Promise<RemoteView> {
  return call.kafka!.openView(view, { shard: call.trace.shard, mayReadBase: mayReadBase(call, view) });
}

/**
 * Returns a view's base, if the caller's filter may be checked against the base's latest schema. Warnings name the
 * schema's fields. So if the view hides fields, the caller must be allowed to read the base.
 */
export async function baseForWarnings(call: ViewCall, source: WantedLog['source']): Promise<string | undefined> {
  const log = { source, broker: source.stream };
  if (!isAllowed(() => topicAccess(call.trace, log))) return undefined;
  const view = await findView(call, log).catch(asRefusal);
  if (view === undefined || view instanceof Refusal || !mayReadView(call, view)) return undefined;
  if (mayReadBase(call, view)) return view.topic;
  const opened = await openView(call, view).catch(asRefusal);
  return opened instanceof Refusal || opened.hidesFields ? undefined : view.topic;
}

function mayReadBase({ trace }: ViewCall, { stream, topic }: StoredView): boolean {
  return isAllowed(() => topicAccess(trace, { source: { stream, topic }, broker: stream }));
}
