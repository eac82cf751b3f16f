/**
 * Permissions on consumer groups and their filters (docs/contract/catalog.md §5). Each one allows or denies an action
 * on `STREAM/TOPIC/GROUP`.
 *
 * Invariants:
 * - Everything is forbidden unless granted, and a denial overrides every grant.
 * - Each part is a whole name or `*`, so a pattern never covers more than it appears to.
 * - A filter without a group is covered only by a permission on all groups.
 */
import { escapedName } from './grant-pattern.js';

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

/** One grant or denial. A `null` part matches every name. */
export interface Permission {
  readonly action: Action;
  readonly isDenied: boolean;
  readonly parts: readonly [stream: string | null, topic: string | null, group: string | null];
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
export function permissionText({ action, isDenied, parts }: Permission): string {
  return `${isDenied ? DENY : ''}${action}:${parts.map((part) => (part === null ? '*' : escapedName(part))).join('/')}`;
}

/**
 * Builds a permission on `STREAM/TOPIC/GROUP`. Returns `undefined` if the resource is invalid. In names, `/`, `*` and
 * `%` are written as `%XX`. In the configuration, so are spaces and commas.
 */
export function permissionOn(action: Action, resource: string, isDenied: boolean): Permission | undefined {
  const written = resource.split('/');
  // Refuse `shop*`: its author means a prefix, but it would be matched as a literal name.
  if (written.length !== 3 || written.some((part) => part === '' || (part !== '*' && part.includes('*')))) {
    return undefined;
  }
  try {
    const [stream, topic, group] = written.map((part) => (part === '*' ? null : decodeURIComponent(part)));
    return { action, isDenied, parts: [stream!, topic!, group!] };
  } catch {
    // Invalid percent-encoding.
    return undefined;
  }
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

function covers({ parts: [stream, topic, group] }: Permission, resource: Resource): boolean {
  if (resource === undefined) return stream === null && topic === null && group === null;
  return (
    (stream === null || stream === resource.stream) &&
    (topic === null || topic === resource.topic) &&
    (group === null || group === resource.group)
  );
}
