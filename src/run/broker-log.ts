/**
 * Opens the partition that a request wants from a Kafka broker.
 */
import type { Cluster } from '../kafka/client/cluster.js';
import { LogReading } from '../kafka/client/log-reading.js';
import { PartitionLog } from '../kafka/client/partition-log.js';
import { refuse } from '../core/error-codes.js';
import type { LogState } from '../core/same-log.js';
import type { ScanRequest } from '../wire/scan-request.js';

export interface BrokerLog {
  readonly reading: Pick<LogReading, 'next'>;
  readonly state: LogState;
}

/** The log's end costs one more request to the broker, so it is asked for only if `needsEnd`. */
export async function openBrokerLog(
  clusters: ReadonlyMap<string, Cluster> | undefined,
  broker: string,
  { source: { topic }, partition_id: partition, isolation }: ScanRequest,
  needsEnd: boolean,
  gone: AbortSignal,
): Promise<BrokerLog> {
  const cluster = clusterNamed(clusters, broker);
  const log = await PartitionLog.open(cluster, { topic, partition, isCommitted: isolation !== 'uncommitted' }, gone);
  const state = {
    ...(log.topicId === '' ? {} : { topicId: log.topicId }),
    ...(needsEnd ? { end: await log.highWatermark(gone) } : {}),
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
