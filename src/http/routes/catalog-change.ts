/**
 * Handles a request that changes the catalog (docs/contract/catalog.md §2).
 *
 * Invariants:
 * - The permission is checked again inside the transaction.
 * - Every refusal includes the operation id, so that a client can retry without applying the change twice.
 * - A rejected change is returned as a problem, with the HTTP status of its code.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Catalog, Mutation, Outcome, StoredOffset } from '../../catalog/catalog.js';
import type { Action, Resource } from '../../config/permission.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import type { AppOptions } from '../app-options.js';
import { operationIdOf } from './catalog-request.js';
import { etagOf, tagReply, wantedPositions } from './etag.js';
import { visibleOutcome } from './filter-groups.js';
import { sendObject } from './filters.js';

/** A requested change and the permission that it requires. */
export interface WantedChange {
  /** The `operation_id` from the body. */
  readonly operationId: string | number | undefined;
  readonly actions: readonly Action[];
  readonly resource: Resource;
  readonly mutation: () => Mutation | Promise<Mutation>;
  /** Finds the target of an offset reset in the log. Skipped on a retry, because the log may have grown since. */
  readonly locate?: () => Promise<StoredOffset | null>;
  /** Called if the change was applied, whether by this request or by an earlier attempt. */
  readonly onApplied?: (outcome: Extract<Outcome, { status: 'applied' }>) => void;
}

/** Returns the catalog. Throws `unsupported` if the service has none. */
export function catalogOf({ catalog }: Pick<AppOptions, 'catalog'>): Catalog {
  return (
    catalog ??
    refuse(
      'unsupported',
      'Saved filters and groups need a catalog, and this service has none: configure catalog.file or catalog.url.',
    )
  );
}

/** Returns the identity that owns the request's operations. Without authentication, all callers share one. */
export function callerOf({ trace }: FastifyRequest): string {
  return trace.caller?.identity ?? 'anybody';
}

/** Applies a change and answers with its outcome. */
export async function applyChange(
  request: FastifyRequest,
  reply: FastifyReply,
  catalog: Catalog,
  { operationId: inBody, actions, resource, mutation, locate, onApplied }: WantedChange,
): Promise<FastifyReply> {
  const operation_id = operationIdOf(request, inBody);
  try {
    const wanted = await mutation();
    const positions = wantedPositions(request, 'group' in wanted);
    const isNew = locate !== undefined && (await firstOutcome(request, catalog, operation_id)) === undefined;
    const operation = {
      operation_id,
      caller: callerOf(request),
      mutation: wanted,
      ...(positions === undefined ? {} : { if_changed_at: positions }),
      ...(isNew ? { located: await locate() } : {}),
    };
    const outcome = await catalog.apply(operation, () => request.trace.permit(actions, resource));
    if (outcome.status === 'applied') onApplied?.(outcome);
    return sendOutcome(request, reply, outcome);
  } catch (thrown) {
    if (thrown instanceof Refusal) throw new Refusal({ ...thrown.problem, operation_id });
    throw thrown;
  }
}

/** Answers with an applied outcome; throws the problem of a rejected one. */
export function sendOutcome(request: FastifyRequest, reply: FastifyReply, outcome: Outcome): FastifyReply {
  if (outcome.status === 'rejected') {
    const { problem, operation_id, catalog_position } = outcome;
    // A rejection is final for this operation id. Trying again requires a new id.
    throw new Refusal({ ...problem, retryable: false, operation_id, catalog_position });
  }
  if ('changed_at' in outcome.result) tagReply(request, reply, etagOf(outcome.result.changed_at));
  return sendObject(request, reply, visibleOutcome(request, outcome));
}

/** The outcome of an operation of this caller, if there is one. */
export async function firstOutcome(
  request: FastifyRequest,
  catalog: Catalog,
  operationId: string,
): Promise<Outcome | undefined> {
  return ifThere(() => catalog.outcome(operationId, callerOf(request)));
}

/** Runs a catalog lookup and turns `not_found` into `undefined`. */
export async function ifThere<T>(question: () => Promise<T>): Promise<T | undefined> {
  try {
    return await question();
  } catch (thrown) {
    if (thrown instanceof Refusal && thrown.code === 'not_found') return undefined;
    throw thrown;
  }
}
