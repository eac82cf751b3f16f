/** Opens the partition that a request wants from a broker. */
import type { LogState, ReaderPlace } from '../core/same-log.js';
import type { ScanSpec } from '../scan/plan/spec.js';
import { LogReading } from '../source/remote/log-reading.js';
import type { RemoteLog, RemoteTopic } from '../source/remote/remote-log.js';
import { peekContinuation } from '../wire/continuation.js';
import type { ScanRequest } from '../wire/scan-request.js';

export interface BrokerLog {
  readonly reading: Pick<LogReading, 'next'>;
  readonly state: LogState;
}

export async function openBrokerLog(
  remote: RemoteLog,
  request: ScanRequest,
  stored: readonly ReaderPlace[],
  { filters }: ScanSpec,
  keys: readonly Uint8Array[],
  signal: AbortSignal,
): Promise<BrokerLog> {
  const continued = filters.map(({ start }) =>
    start.at === 'continue' ? peekContinuation(keys, start.token, request.partition_id)?.logIdentity : undefined,
  );
  const before = filters.flatMap(({ start }) => (start.at === 'offset' ? start.offset - 1 : []));
  const log = await remote.open(remoteTopicOf(request), request.partition_id, signal);
  return { reading: new LogReading(log), state: await log.stateFor(stored, continued, signal, before) };
}

export function remoteTopicOf({ source, isolation }: Pick<ScanRequest, 'source' | 'isolation'>): RemoteTopic {
  return { stream: source.stream, topic: source.topic, isCommitted: isolation !== 'uncommitted' };
}
