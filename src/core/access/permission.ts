/**
 * Permissions on consumer groups and their filters (docs/operating/access-control.md). Each one allows or denies an
 * action on `STREAM/TOPIC/GROUP`.
 *
 * Invariants:
 * - Everything is forbidden unless granted, and a denial overrides every grant.
 * - In a stream and a topic, `*` matches any characters. A group is a whole name or `*`.
 * - A filter without a group is covered only by a permission on all groups.
 */
import { escapedName, type GrantPattern, isGranted, matchesAll, partsText, readPattern } from './grant-pattern.js';
import { unlessThrown } from '../unless-thrown.js';

/** Consuming as a group needs `source:read`. `broker` allows setting a group's id. */
export const ACTIONS = [
  'source:read',
  'offset:store',
  'filter:read',
  'filter:write',
  'filter:delete',
  'filter:admin',
  'broker',
] as const;
export type Action = (typeof ACTIONS)[number];

/** The group that an action applies to, or `undefined` for a filter without a group. */
export type Resource = { readonly stream: string; readonly topic: string; readonly group: string } | undefined;

/** One grant or denial. */
export interface Permission {
  readonly action: Action;
  readonly isDenied: boolean;
  readonly topics: GrantPattern;
  /** `null` stands for all groups, and for the view that has the topic's name. */
  readonly group: string | null;
}

const DENY = 'deny:';

/** Reads `[deny:]ACTION:STREAM/TOPIC/GROUP`; `undefined` for anything else. */
export function readPermission(word: string): Permission | undefined {
  const isDenied = word.startsWith(DENY);
  const text = isDenied ? word.slice(DENY.length) : word;
  const action = ACTIONS.find((one) => text.startsWith(`${one}:`));
  return action === undefined ? undefined : permissionOn(action, text.slice(action.length + 1), isDenied);
}

/** The opposite of {@link readPermission}. */
export function permissionText({ action, isDenied, topics: { head, tail }, group }: Permission): string {
  const resource = [partsText(head), partsText(tail), group === null ? '*' : escapedName(group)].join('/');
  return `${isDenied ? DENY : ''}${action}:${resource}`;
}

/**
 * Builds a permission on `STREAM/TOPIC/GROUP`. Returns `undefined` if the resource is invalid. In names, `/`, `*` and
 * `%` are written as `%XX`. In the configuration, so are spaces and commas.
 */
export function permissionOn(action: Action, resource: string, isDenied: boolean): Permission | undefined {
  const [stream, topic, group = '', ...rest] = resource.split('/');
  // Refuse the group `shop*`: its author means a prefix, but it would be matched as a literal name.
  if (rest.length > 0 || group === '' || (group !== '*' && group.includes('*'))) return undefined;
  const topics = readPattern(`${stream}/${topic}`);
  const name = group === '*' ? null : unlessThrown(() => decodeURIComponent(group));
  return topics && name !== undefined ? { action, isDenied, topics, group: name } : undefined;
}

/** True if `action` on `resource` is granted and not denied. */
export function isPermitted(permissions: readonly Permission[], action: Action, resource: Resource): boolean {
  const covering = permissions.filter((one) => one.action === action && covers(one, resource));
  return covering.length > 0 && covering.every(({ isDenied }) => !isDenied);
}

/** True if `action` on `resource` is explicitly denied. */
export function isRuledOut(permissions: readonly Permission[], action: Action, resource: Resource): boolean {
  return permissions.some((one) => one.isDenied && one.action === action && covers(one, resource));
}

/** Returns the topics that the permissions forbid to read, by itself and through any group. */
export function deniedTopics(permissions: readonly Permission[]): GrantPattern[] {
  return permissions.flatMap((one) =>
    one.isDenied && one.action === 'source:read' && one.group === null ? one.topics : [],
  );
}

function covers({ topics, group }: Permission, resource: Resource): boolean {
  if (resource === undefined) return matchesAll(topics.head) && matchesAll(topics.tail) && group === null;
  return isGranted([topics], resource.stream, resource.topic) && (group === null || group === resource.group);
}
