/**
 * Parses `kafka://HOST:PORT/TOPIC/PARTITION`, which a command accepts instead of a segment file.
 *
 * The part before the topic and any options after a `?` have the same syntax as `[brokers]` in the configuration.
 */
import { type BrokerSettings, readBrokerUrl } from '../../config/broker-url.js';
import { refuse } from '../../core/error-codes.js';
import type { ScanRequest } from '../../wire/scan-request.js';

const PATTERN = /^(kafkas?:\/\/[^/?]+)\/([^/?]+)\/([0-9]{1,9})(\?.*)?$/;

/** The cluster's settings, and the request members that refer to it. */
export interface BrokerArgument {
  readonly brokers: Readonly<Record<string, BrokerSettings>>;
  readonly request: Pick<ScanRequest, 'broker' | 'source' | 'partition_id'>;
}

/**
 * Returns undefined for a file name. Refuses a broker address that is malformed or has no partition. `name` is the
 * cluster's name in the local engine.
 */
export function brokerOf(argument: string, name = 'kafka'): BrokerArgument | undefined {
  if (!/^kafkas?:\/\//.test(argument)) return undefined;
  const [, cluster, topic, partition, options = ''] = PATTERN.exec(argument) ?? [];
  if (cluster === undefined) {
    return refuse(
      'invalid_request',
      'Expected kafka://HOST:PORT/TOPIC/PARTITION, for example kafka://localhost:9092/orders/0.',
    );
  }
  const settings = readBrokerUrl(cluster + options);
  if ('fault' in settings) return refuse('invalid_request', `Invalid broker address: ${settings.fault}.`);
  return {
    brokers: { [name]: settings },
    request: { broker: name, source: { stream: name, topic: topic! }, partition_id: Number(partition) },
  };
}
