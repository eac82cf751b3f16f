/**
 * Handles a request to reset a group's offset in one partition (docs/contract/logs.md §3). The targets "latest" and a
 * timestamp are resolved by reading the log from its store or broker.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Catalog, Outcome, ResetTarget, StoredOffset } from '../../catalog/catalog.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { locateOffset, type WantedPlace } from '../../run/groups/locate-offset.js';
import type { ResetOffsetRequest } from '../../wire/groups.js';
import type { AppOptions } from '../app-options.js';
import { applyChange } from './catalog-change.js';
import { groupOf } from './catalog-request.js';

/** Answers with the outcome, and logs the old and the new offset. */
export async function resetOffset(
  request: FastifyRequest,
  reply: FastifyReply,
  { config, runner, log }: Pick<AppOptions, 'config' | 'runner' | 'log'>,
  catalog: Catalog,
  { partition_id, to: wanted, operation_id, ...named }: ResetOffsetRequest,
): Promise<FastifyReply> {
  const { trace } = request;
  const group = groupOf(request);
  const to = targetOf(wanted);
  const locate = async (): Promise<StoredOffset | null> => {
    if (to === 'earliest') return null;
    try {
      const place = { group, partitionId: partition_id, log: logOf(named, group.stream, config), to };
      return await locateOffset(runner(), place, trace, trace.gone);
    } catch (thrown) {
      // An explicit offset doesn't need the log, which may be damaged or only ever sent inline. The next read will
      // record the log's identity.
      if (thrown instanceof Refusal && to !== 'latest' && 'offset' in to) return null;
      throw thrown;
    }
  };
  return applyChange(request, reply, catalog, {
    operationId: operation_id,
    actions: ['offset:store'],
    resource: group,
    mutation: () => ({ kind: 'reset_offset', group, partition_id, to }),
    locate,
    onApplied: (outcome) => log.info({ request_id: trace.requestId, ...changeOf(outcome) }, 'offset reset'),
  });
}

function targetOf(to: ResetOffsetRequest['to']): ResetTarget {
  if (typeof to === 'string') return to;
  return 'offset' in to ? { offset: Number(to.offset) } : { timestamp: String(to.timestamp) };
}

/**
 * Chooses where to read the log: the place in the request, else the broker or store named like the stream, else the
 * only store.
 */
export function logOf(
  { store, broker }: Pick<ResetOffsetRequest, 'store' | 'broker'>,
  stream: string,
  { stores, brokers }: AppOptions['config'],
): WantedPlace['log'] {
  if (store !== undefined && broker !== undefined) {
    refuse('invalid_request', 'Both "store" and "broker" are given. Send only one of them.', { field: '/broker' });
  }
  if (store !== undefined) return { store };
  if (broker !== undefined) return { broker };
  if (Object.hasOwn(brokers, stream)) return { broker: stream };
  return { store: Object.hasOwn(stores, stream) ? stream : onlyStore(stores) };
}

function onlyStore(stores: AppOptions['config']['stores']): string {
  const names = Object.keys(stores);
  if (names.length === 1) return names[0]!;
  return refuse(
    'invalid_request',
    names.length === 0
      ? 'This service has no store in which to find the topic. Set "broker". A reset to an explicit offset needs neither.'
      : 'This service has several stores. Set "store" to the one that contains the partition.',
    { field: '/store' },
  );
}

/** Returns the fields to log for a reset. `null` means that no offset is stored. */
function changeOf({ operation_id, result }: Extract<Outcome, { status: 'applied' }>): object {
  if (!('reset' in result)) return { operation_id };
  const { stream, topic, group, reset } = result;
  const { partition_id, stored_before = null, stored_offset = null } = reset;
  return { operation_id, stream, topic, group, partition_id, stored_before, stored_offset };
}
