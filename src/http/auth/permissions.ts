/**
 * Checks what a caller may do with a consumer group and its filter (docs/contract/catalog.md §5).
 *
 * The check runs on every route, again inside the transaction of a change, and before every slice of a read. It caches
 * nothing, because a token can expire or a key can be revoked in between.
 */
import type { Caller } from '../../config/grant.js';
import { isGranted } from '../../core/access/grant-pattern.js';
import { type Action, isPermitted, isRuledOut, type Resource } from '../../config/permission.js';
import { refuse } from '../../core/error-codes.js';
import { isViewKey } from '../../core/view-key.js';

/** Throws `forbidden` unless one of `actions` is allowed on `resource`. */
export type Permit = (actions: readonly Action[], resource: Resource) => void;

/** Implements {@link Permit} at the time of day `unixMs`. `caller` is `undefined` if its key was revoked. */
export function permit(
  caller: Caller | undefined,
  unixMs: number,
  actions: readonly Action[],
  resource: Resource,
): void {
  if (caller === undefined) refuse('forbidden', 'Your API key has been revoked. Use another key.');
  if (caller.endsAtMs !== undefined && unixMs > caller.endsAtMs) {
    refuse('forbidden', 'Your token expired during the request. Get a new token and try again.');
  }
  if (actions.some((action) => mayDo(caller, action, resource))) return;
  const what =
    resource === undefined
      ? 'filters that belong to no group'
      : isViewKey(resource)
        ? `${resource.stream}/${resource.topic}/*`
        : 'this group';
  refuse('forbidden', `Your API key or token needs the permission ${actions.join(' or ')} on ${what}.`);
}

/** True if the caller might be allowed `action` on some group. Used before the group is known. */
export function mayDoSomewhere({ grant }: Caller, action: Action): boolean {
  if (grant.permissions.some((one) => one.action === action && !one.isDenied)) return true;
  return action === 'source:read' && grant.scopes.includes('scan');
}

/** True if the caller may do `action` on `resource`. */
export function mayDo({ grant }: Caller, action: Action, resource: Resource): boolean {
  const { permissions, scopes, streams } = grant;
  if (isPermitted(permissions, action, resource)) return true;
  // A caller that may scan a topic with any filter may also read it with a group's filter.
  return (
    action === 'source:read' &&
    resource !== undefined &&
    scopes.includes('scan') &&
    isGranted(streams, resource.stream, resource.topic) &&
    !isRuledOut(permissions, action, resource)
  );
}
