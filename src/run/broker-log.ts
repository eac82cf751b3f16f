/** Opens the partition that a request wants from a broker. */
import type { LogState, ReaderPlace } from '../core/same-log.js';
import { LogReading } from '../source/remote/log-reading.js';
import type { RemoteLog, RemoteTopic } from '../source/remote/remote-log.js';
import type { ScanRequest } from '../wire/scan-request.js';

export interface BrokerLog {
  readonly reading: Pick<LogReading, 'next'>;
  readonly state: LogState;
}

/** `continued` has the identities in the request's tokens. */
export async function openBrokerLog(
  remote: RemoteLog,
  request: ScanRequest,
  stored: readonly ReaderPlace[],
  continued: readonly (string | undefined)[],
  gone: AbortSignal,
): Promise<BrokerLog> {
  const log = await remote.open(remoteTopicOf(request), request.partition_id, gone);
  return { reading: new LogReading(log), state: await log.stateFor(stored, continued, gone) };
}

export function remoteTopicOf({ source, isolation }: Pick<ScanRequest, 'source' | 'isolation'>): RemoteTopic {
  return { stream: source.stream, topic: source.topic, isCommitted: isolation !== 'uncommitted' };
}
