/** Finds the log that a group reads, for the routes and gauges that need more than its stored offsets. */
import type { Catalog, GroupKey, LogSource, Progress } from '../../catalog/catalog.js';
import type { Config } from '../../../config/load.js';
import { hasStreams } from '../../../config/remote-url.js';
import { refuse } from '../../../core/error-codes.js';
import { LagMeasurement, type LagOptions } from '../../status/group-lag.js';
import type { WantedOffset } from '../../run/groups/locate-offset.js';
import type { ResetOffsetRequest } from '../../../api/groups.js';
import type { AppOptions } from '../app-options.js';
import type { RequestTrace } from '../trace.js';

export type Named = Pick<ResetOffsetRequest, 'store' | 'broker'>;

/**
 * Chooses where to read the log: the store or broker in the request, else the one named like the stream, else the only
 * one that can have several streams (a store or an Iggy server).
 */
export function logOf({ store, broker }: Named, stream: string, config: Config): WantedOffset['log'] {
  if (store !== undefined && broker !== undefined) {
    refuse('invalid_request', 'Both "store" and "broker" are given. Send only one of them.', { field: '/broker' });
  }
  if (store !== undefined) return { store };
  if (broker !== undefined) return { broker };
  return (
    defaultLogOf(stream, config) ??
    refuse(
      'invalid_request',
      Object.keys(config.stores).length === 0
        ? 'This service has no store in which to find the topic. Set "broker". A reset to an explicit offset needs neither.'
        : 'This service has several stores or brokers. Set "store" or "broker" to the one that contains the partition.',
      { field: '/store' },
    )
  );
}

export function defaultLogOf(stream: string, { stores, brokers }: Config): WantedOffset['log'] | undefined {
  if (Object.hasOwn(brokers, stream)) return { broker: stream };
  if (Object.hasOwn(stores, stream)) return { store: stream };
  const [only, ...others] = [
    ...Object.keys(stores).map((store) => ({ store })),
    ...Object.entries(brokers).flatMap(([broker, settings]) => (hasStreams(settings) ? { broker } : [])),
  ];
  return others.length === 0 ? only : undefined;
}

/**
 * True if the group last read through the Kafka proxy. Also true for a new group whose stream is `kafka.stream`,
 * unless a broker or store has that name too.
 */
export function isInKafka(
  { group: { stream }, place, offsets }: Progress,
  { config }: Pick<AppOptions, 'config'>,
): boolean {
  if (place !== undefined) return place === 'listener';
  const isNamed = Object.hasOwn(config.brokers, stream) || Object.hasOwn(config.stores, stream);
  return config.kafka?.stream === stream && offsets.size === 0 && !isNamed;
}

/**
 * Returns the store or broker that the group last read, or else its default. The proxy's broker has the name of its
 * stream.
 */
export async function findLastLog(
  { catalog, config, groupMonitor }: Pick<AppOptions, 'config' | 'groupMonitor'> & { catalog(): Catalog },
  key: GroupKey,
): Promise<LogSource> {
  await groupMonitor?.saved();
  const progress = await catalog().progress.of(key);
  if (progress !== undefined && isInKafka(progress, { config })) return { broker: key.stream };
  return typeof progress?.place === 'object' ? progress.place : logOf({}, key.stream, config);
}

export function lagMeasurementOf(
  options: Pick<AppOptions, 'runner' | 'clock' | 'config' | 'groupMonitor' | 'metrics'> & { trace?: RequestTrace },
  more: Pick<LagOptions, 'disconnected' | 'groupMsMax' | 'isEstimating' | 'checkAccess' | 'kafka'>,
): LagMeasurement {
  const { runner, clock, config, groupMonitor, metrics } = options;
  const defaultPlace: LagOptions['defaultLog'] = (stream) =>
    defaultLogOf(stream, config) ??
    refuse('not_found', "The group's log is not known until it reads from a store or a broker.");
  return new LagMeasurement({
    runner: runner(),
    clock,
    tallies: groupMonitor?.tallies,
    fetches: metrics.fetches,
    isInKafka: (progress) => isInKafka(progress, { config }),
    defaultLog: defaultPlace,
    rights: options.trace?.rights,
    callerId: options.trace?.callerId,
    ...more,
  });
}
