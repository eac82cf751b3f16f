/** Finds the log that a group reads, for the routes and gauges that need more than its stored offsets. */
import type { Config } from '../../config/load.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { LagMeasurement, type LagOptions } from '../../run/groups/group-lag.js';
import type { WantedPlace } from '../../run/groups/locate-offset.js';
import type { ResetOffsetRequest } from '../../wire/groups.js';
import type { AppOptions } from '../app-options.js';

/**
 * Chooses where to read the log: the place in the request, else the broker or store named like the stream, else the
 * only store.
 */
export function logOf(
  { store, broker }: Pick<ResetOffsetRequest, 'store' | 'broker'>,
  stream: string,
  { stores, brokers }: Config,
): WantedPlace['log'] {
  if (store !== undefined && broker !== undefined) {
    refuse('invalid_request', 'Both "store" and "broker" are given. Send only one of them.', { field: '/broker' });
  }
  if (store !== undefined) return { store };
  if (broker !== undefined) return { broker };
  if (Object.hasOwn(brokers, stream)) return { broker: stream };
  return { store: Object.hasOwn(stores, stream) ? stream : onlyStore(stores) };
}

function onlyStore(stores: Config['stores']): string {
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

export function lagMeasurementOf(
  { runner, clock, config }: Pick<AppOptions, 'runner' | 'clock' | 'config'>,
  more: Pick<LagOptions, 'gone' | 'groupMsMax' | 'checkAccess'>,
): LagMeasurement {
  const defaultPlace: LagOptions['defaultPlace'] = (stream) => {
    try {
      return logOf({}, stream, config);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return refuse('not_found', "The group's log is not known until it reads from a store or a broker.");
    }
  };
  return new LagMeasurement({ runner: runner(), clock, defaultPlace, ...more });
}
