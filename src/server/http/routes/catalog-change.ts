/**
 * Handles a request that changes the catalog (docs/contract/catalog.md §2).
 *
 * Invariants:
 * - The permission is checked again inside the transaction.
 * - Every refusal includes the operation id, so that a client can retry without applying the change twice.
 * - A rejected change is returned as a problem, with the HTTP status of its code.
 */
import type { FilterWithGroups, Mutation, Operation, OperationOutcome, StoredOffset } from '../../catalog/catalog.js';
import { isRuledOut, type Action, type Resource } from '../../../core/access/permission.js';
import { Refusal } from '../../../core/error-codes.js';
import { viewKey } from '../../../core/view-key.js';
import { OutcomeSchema } from '../../../api/catalog.js';
import type { Warning } from '../../../api/warnings.js';
import type { RouteCall, Route } from '../route.js';
import { operationIdOf } from './catalog-request.js';
import { tagReply, wantedPositions } from './etag.js';

/** A requested change and the permission that it requires. */
export interface WantedChange {
  /** The `operation_id` from the body. */
  readonly operationId: string | number | undefined;
  readonly actions: readonly Action[];
  readonly resource: Resource;
  /** Throws if the caller lacks something else that the change needs. It runs in the transaction too. */
  readonly permitMore?: (() => void) | undefined;
  /** If this is a function, its refusals include the operation id too. */
  readonly mutation: Mutation | (() => Mutation | Promise<Mutation>);
  /** Finds the target of an offset reset in the log. Skipped on a retry, because the log may have grown since. */
  readonly locate?: () => Promise<StoredOffset | null>;
  /** Becomes the operation's `checked_against`. */
  readonly checkedAgainst?: string | undefined;
  readonly snapshot?: Operation['snapshot'];
}

/** Returns the `headers` and the `reply` of a route that calls {@link applyChange}, with this example outcome. */
export function describeChangeRoute(
  operation_id: string,
  catalog_position: number,
  result: object,
  warnings?: readonly Warning[],
): Pick<Required<Route>, 'headers' | 'reply'> {
  return {
    headers: {
      'idempotency-key': {
        type: 'string',
        description: 'An alternative to `operation_id` in the body: that number, a UUID, or a string in double quotes.',
      },
      'if-match': {
        type: 'string',
        description: 'Fail with `conflict` unless the object still has one of these ETags.',
      },
    },
    reply: {
      description: 'The change was applied. A rejected change returns an error.',
      schema: OutcomeSchema,
      example: { operation_id, status: 'applied', result, catalog_position, ...(warnings && { warnings }) },
    },
  };
}

/** Returns the log fields that say who made a change. */
export function authorFields({ trace }: Pick<RouteCall, 'trace'>): { request_id: string; caller: string } {
  return { request_id: trace.requestId, caller: trace.caller?.name ?? 'anybody' };
}

/** Returns the identity that owns the request's operations. Without authentication, all callers share one. */
export function callerOf({ trace }: RouteCall): string {
  return trace.caller?.identity ?? 'anybody';
}

/** Applies a change and returns its outcome. */
export async function applyChange(
  call: RouteCall,
  { operationId: inBody, actions, resource, permitMore, mutation, locate, checkedAgainst, snapshot }: WantedChange,
): Promise<OperationOutcome> {
  const { request, trace, catalog } = call;
  const operation_id = operationIdOf(request, inBody);
  try {
    const wanted = typeof mutation === 'function' ? await mutation() : mutation;
    const positions = wantedPositions(request, 'group' in wanted);
    const isNew = locate !== undefined && (await firstOutcome(call, operation_id)) === undefined;
    const operation = {
      operation_id,
      caller: callerOf(call),
      author: trace.caller?.name,
      mutation: wanted,
      snapshot,
      ...(positions === undefined ? {} : { if_changed_at: positions }),
      ...(checkedAgainst === undefined ? {} : { checked_against: checkedAgainst }),
      ...(isNew ? { located: await locate() } : {}),
    };
    const who = authorFields(call);
    const log = (fields: object, message: string): void => call.log.info({ ...who, ...fields }, message);
    const permit = (): void => {
      trace.permit(actions, resource);
      permitMore?.();
    };
    const outcome = await catalog().apply(operation, permit, log);
    return appliedOutcome(call, outcome);
  } catch (thrown) {
    if (thrown instanceof Refusal) throw new Refusal({ ...thrown.problem, operation_id });
    throw thrown;
  }
}

/** Returns an applied outcome and sets its ETag. Throws the problem of a rejected one. */
export function appliedOutcome(call: RouteCall, outcome: OperationOutcome): OperationOutcome {
  if (outcome.status === 'rejected') {
    const { problem, operation_id, catalog_position } = outcome;
    // A rejection is final for this operation id. Trying again requires a new id.
    throw new Refusal({ ...problem, retryable: false, operation_id, catalog_position });
  }
  if ('changed_at' in outcome.result) tagReply(call, [outcome.result.changed_at]);
  return visibleOutcome(call, outcome);
}

/** The outcome of an operation of this caller, if there is one. */
export async function firstOutcome(call: RouteCall, operationId: string): Promise<OperationOutcome | undefined> {
  return unlessNotFound(() => call.catalog().outcome(operationId, callerOf(call)));
}

/** Runs a catalog lookup and turns `not_found` into `undefined`. */
export async function unlessNotFound<T>(readCatalog: () => Promise<T>): Promise<T | undefined> {
  try {
    return await readCatalog();
  } catch (thrown) {
    if (thrown instanceof Refusal && thrown.code === 'not_found') return undefined;
    throw thrown;
  }
}

/**
 * Leaves out the names of groups and views on which the caller is denied `filter:read`. They are still counted. Access
 * to the filter covers the other groups: an owned filter has only its owner, and a shared one needs permission on all
 * groups.
 */
export function visibleFilter({ trace: { caller } }: RouteCall, filter: FilterWithGroups): FilterWithGroups {
  if (caller === undefined) return filter;
  const isShown = (key: Resource): boolean => !isRuledOut(caller.grant.permissions, 'filter:read', key);
  const { groups, views } = filter;
  return {
    ...filter,
    ...(groups && { groups: groups.filter(isShown) }),
    ...(views && { views: views.filter(({ stream, name }) => isShown(viewKey(stream, name))) }),
  };
}

/** Applies {@link visibleFilter} to the outcome of a drop. */
export function visibleOutcome(call: RouteCall, outcome: OperationOutcome): OperationOutcome {
  if (outcome.status !== 'applied' || !('groups' in outcome.result)) return outcome;
  return { ...outcome, result: visibleFilter(call, outcome.result) };
}
