/**
 * Parses `kafka://HOST:PORT[/TOPIC[/PARTITION]]`, which commands accept instead of a file.
 *
 * The part before the topic and any options after a `?` have the same syntax as `[brokers]` in the configuration.
 */
import { type BrokerSettings, ENCODING_ADVICE, readBrokerUrl } from '../../config/broker-url.js';
import { refuse } from '../../core/error-codes.js';

const PATTERN = /^(kafkas?:\/\/[^/?]+)(?:\/([^/?]+)(?:\/([0-9]{1,9}))?)?\/?(\?.*)?$/;

export interface BrokerArgument {
  /** The cluster's settings, under the name `broker`. */
  readonly brokers: Readonly<Record<string, BrokerSettings>>;
  readonly broker: string;
  /** The cluster's URL, which may hold a password. */
  readonly url: string;
  /** The address without its password and options, for messages. */
  readonly name: string;
  readonly topic: string | undefined;
  readonly partition: number | undefined;
}

/** Returns undefined for a file name, and refuses a malformed address. `broker` is its name in the local engine. */
export function brokerOf(argument: string, broker = 'kafka'): BrokerArgument | undefined {
  if (!/^kafkas?:\/\//.test(argument)) return undefined;
  const [, cluster, topic, partition, options = ''] = PATTERN.exec(argument) ?? [];
  if (cluster === undefined || topic?.includes('@')) {
    const advice = argument.includes('@') ? ENCODING_ADVICE : '';
    return refuse(
      'invalid_request',
      `Expected kafka://HOST:PORT/TOPIC or kafka://HOST:PORT/TOPIC/PARTITION, for example kafka://localhost:9092/orders${advice}.`,
    );
  }
  const settings = readBrokerUrl(cluster + options);
  if ('fault' in settings) return refuse('invalid_request', `Invalid broker address: ${settings.fault}.`);
  return {
    brokers: { [broker]: settings },
    broker,
    url: cluster + options,
    name: argument.replaceAll(/[^/?]*@|\/?\?.*|\/$/g, ''),
    topic,
    partition: partition === undefined ? undefined : Number(partition),
  };
}
