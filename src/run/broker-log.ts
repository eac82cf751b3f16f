/**
 * Opens the partition that a request wants from a Kafka broker.
 */
import type { Cluster } from '../kafka/client/cluster.js';
import { LogReading } from '../kafka/client/log-reading.js';
import { PartitionLog } from '../kafka/client/partition-log.js';
import { refuse } from '../core/error-codes.js';
import type { LogState, ReaderPlace } from '../core/same-log.js';
import type { ScanRequest } from '../wire/scan-request.js';

export interface BrokerLog {
  readonly reading: Pick<LogReading, 'next'>;
  readonly state: LogState;
}

/** `continued` has the identities in the request's tokens. The log's end costs a request, and only `stored` needs it. */
export async function openBrokerLog(
  clusters: ReadonlyMap<string, Cluster> | undefined,
  broker: string,
  { source: { topic }, partition_id: partition, isolation }: ScanRequest,
  stored: readonly ReaderPlace[],
  continued: readonly (string | undefined)[],
  gone: AbortSignal,
): Promise<BrokerLog> {
  const cluster = clusterNamed(clusters, broker);
  const log = await PartitionLog.open(cluster, { topic, partition, isCommitted: isolation !== 'uncommitted' }, gone);
  const state = {
    ...(await log.stateFor([...stored.map((place) => place.log_identity), ...continued], gone)),
    ...(stored.length > 0 ? { end: await log.highWatermark(gone) } : {}),
  };
  return { reading: new LogReading(log), state };
}

/** Throws `not_found` for a broker that isn't configured. */
export function clusterNamed(clusters: ReadonlyMap<string, Cluster> | undefined, broker: string): Cluster {
  const cluster = clusters?.get(broker);
  if (cluster === undefined) {
    return refuse(
      'not_found',
      `No broker named ${JSON.stringify(broker)} is configured. Use a name from the service's [brokers] section.`,
      { field: '/broker', given: broker },
    );
  }
  return cluster;
}
