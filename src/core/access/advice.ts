/**
 * Builds the last sentence of a `forbidden` error, which names the role or grants to ask an administrator for. For
 * example: "Ask for the role operator:shop/orders or the grant filter:read:shop/orders/billing to do this." Roles and
 * grants are written so that they can be pasted into `auth.keys` or `auth.groups`.
 *
 * The advice lists every grant needed, so it works whatever the caller already has, unless a `deny:` applies. For
 * example, it never names only a `broker:` grant, which would have no effect next to a role.
 *
 * The advice uses only names that the caller sent, so it doesn't reveal which topics or groups exist.
 */
import { isViewKey, viewKey } from '../view-key.js';
import type { Scope } from './grant.js';
import { escapedName } from './grant-pattern.js';
import type { Action, Resource } from './permission.js';
import { ACTIONS_OF, roleFor } from './role.js';

/** Without `topic`, this means all topics of the stream. */
interface Topic {
  readonly stream: string;
  readonly topic?: string;
}

/** A topic, and the store or broker that has it. */
interface TopicLocation {
  readonly source: Topic;
  readonly store?: string | undefined;
  readonly broker?: string | undefined;
}

export function formatGrantRequest(grants: readonly string[], role?: string): string {
  const words = `the grant${grants.length > 1 ? 's' : ''} ${grants.join(' ')}`;
  // The sentence doesn't end with a grant, so that nobody copies the full stop along with the grant.
  return `Ask for ${role === undefined ? words : `the role ${role} or ${words}`} to do this.`;
}

/** Advice when any of `actions` would do. It names the grant for the first, on all groups if there is no `resource`. */
export function askForAction(actions: readonly Action[], resource: Resource): string {
  const isIn = (role: 'operator' | 'owner'): boolean => actions.some((action) => ACTIONS_OF[role].includes(action));
  const role = actions[0] === 'source:read' ? 'searcher' : (['operator', 'owner'] as const).find(isIn);
  return formatGrantRequest([actionGrant(actions[0]!, resource)], role && roleFor(role, resource ?? {}));
}

/**
 * Advice for an HTTP route that requires any one of the `asked` scopes or actions. `params` are its path parameters.
 */
export function askForRoute(asked: readonly (Scope | Action)[], params: unknown, streamOfViews?: string): string {
  const { name, stream = streamOfViews, topic = name, group } = params as Partial<Record<string, string>>;
  const resource = stream && topic ? { ...viewKey(stream, topic), ...(group && { group }) } : undefined;
  const [first] = asked;
  if (first === 'admin' || first === 'index') return formatGrantRequest([first], roleFor('operator', {}));
  const advice =
    first === 'scan'
      ? formatGrantRequest(['scan', 'stream:*/*'], roleFor('searcher', {}))
      : askForAction(asked as readonly Action[], resource);
  return resource === undefined ? `${advice} For less, put a stream and a topic in place of */*.` : advice;
}

/** Advice for reading a topic with any filter. */
export function askToSearch(place: TopicLocation): string {
  return formatGrantRequest(grantsToSearch(place), roleToSearch(place));
}

export function roleToSearch({ source, broker }: TopicLocation): string {
  return roleFor('searcher', source) + (broker === undefined || broker === source.stream ? '' : `@${broker}`);
}

export function grantsToSearch({ source, store, broker }: TopicLocation): string[] {
  const path = topicText(source);
  return [
    'scan',
    `stream:${path}`,
    ...(store === undefined ? [] : [`store:${escapedName(store)}/${path}/*`]),
    ...(broker === undefined ? [] : [brokerGrantFor(broker, source)]),
  ];
}

export function brokerGrantFor(broker: string, { stream, topic }: Topic): string {
  return `broker:${escapedName(broker)}/${stream === broker && topic !== undefined ? escapedName(topic) : '*'}`;
}

export function storeGrantFor(store: string, path: string): string {
  return `store:${escapedName(store)}/${path.split('/').map(escapedName).join('/')}`;
}

export function actionGrant(action: Action, resource: Resource): string {
  return `${action}:${resourceText(resource)}`;
}

export function resourceText(resource: Resource): string {
  if (resource === undefined) return '*/*/*';
  return `${topicText(resource)}/${isViewKey(resource) ? '*' : escapedName(resource.group)}`;
}

function topicText({ stream, topic }: Topic): string {
  return `${escapedName(stream)}/${topic === undefined ? '*' : escapedName(topic)}`;
}
