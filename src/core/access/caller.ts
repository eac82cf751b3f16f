/**
 * A caller's grants, and what they allow it to do with a consumer group and its filter
 * (docs/operating/access-control.md). The client asks the same functions, so its answers agree with the routes.
 *
 * The check runs on every route, again inside the transaction of a change, and before every slice of a read. It caches
 * nothing, because a token can expire or a key can be revoked in between.
 */
import { isAllowed, refuse } from '../error-codes.js';
import { viewKey } from '../view-key.js';
import { askForAction, resourceText } from './advice.js';
import { type Grant, partsOf } from './grant.js';
import { isGranted } from './grant-pattern.js';
import { type Action, isPermitted, isRuledOut, type Resource } from './permission.js';

export { type Grant, type Scope, SCOPES } from './grant.js';

/** An authenticated caller. */
export interface Caller {
  /** For the log: the name of a key, the subject of a token. */
  readonly name: string;
  /** Identifies the owner of catalog operations. A key and a token never share one, even if their names are equal. */
  readonly identity: string;
  readonly grant: Grant;
  /** When the token expires, in ms since the epoch. API keys don't expire. */
  readonly endsAtMs?: number;
}

/** Any of these actions lets a caller see a view, including the Kafka proxy's address. */
export const SEE_VIEW: readonly Action[] = ['source:read', 'filter:read', 'filter:admin'];

/** Any of these actions lets a caller see who may read a private view. */
export const MANAGE_VIEW: readonly Action[] = ['filter:read', 'filter:admin'];

/** Throws `forbidden` unless one of `actions` is allowed on `resource`. */
export type PermissionCheck = (actions: readonly Action[], resource: Resource) => void;

/** Implements {@link PermissionCheck} at the time of day `unixMs`. `caller` is `undefined` if its key was revoked. */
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
  const open = actions.filter((action) => !isRuledOut(caller.grant.permissions, action, resource));
  if (open.length === 0) refuseDenied(actions[0]!, resource);
  refuse(
    'forbidden',
    `Your API key or token needs the permission ${actions.join(' or ')} on ${resourceText(resource)}. ` +
      askForAction(open, resource),
  );
}

/**
 * Checks a permission on a group that the request doesn't name, such as the owner of a filter. The refusal doesn't name
 * it either, but asks for the permission on `wider`, by default on all groups.
 */
export function permitUnnamed(
  check: PermissionCheck,
  actions: readonly Action[],
  resource: Resource,
  wider?: Resource,
): void {
  if (isAllowed(() => check(actions, resource))) return;
  check(actions, wider);
  refuseDenied(actions[0]!);
}

export function refuseDenied(action: Action, resource?: Resource): never {
  refuse(
    'forbidden',
    `Your API key or token is denied ${action} ${resource ? `on ${resourceText(resource)}` : 'here'}. No role or grant ` +
      `helps, so ask to have its deny:${action} removed.`,
  );
}

/** True if the caller might be allowed `action` on some group. Used before the group is known. */
export function mayDoSomewhere({ grant }: Caller, action: Action): boolean {
  if (grant.permissions.some((one) => one.action === action && !one.isDenied)) return true;
  return action === 'source:read' && grant.scopes.includes('scan');
}

/** True if the caller may do `action` on `resource`. */
export function mayDo({ grant }: Pick<Caller, 'grant'>, action: Action, resource: Resource): boolean {
  const { permissions } = grant;
  if (isPermitted(permissions, action, resource)) return true;
  // A caller that may scan a topic with any filter may also read it with a group's filter.
  return (
    action === 'source:read' &&
    resource !== undefined &&
    partsOf(grant).some(
      ({ scopes, streams }) => scopes.includes('scan') && isGranted(streams, resource.stream, resource.topic),
    ) &&
    !isRuledOut(permissions, action, resource)
  );
}

/** A view's status reveals its source topic's name and faults, so the right to read a private view isn't enough. */
export function maySeeView(
  caller: Caller | undefined,
  view: { readonly stream: string; readonly name: string; readonly topic: string; readonly private?: boolean },
): boolean {
  const may = (actions: readonly Action[], topic: string): boolean =>
    caller === undefined || actions.some((action) => mayDo(caller, action, viewKey(view.stream, topic)));
  return may(SEE_VIEW, view.name) && (!view.private || may(MANAGE_VIEW, view.name) || may(SEE_VIEW, view.topic));
}
