/** What a Kafka client's id proves. The proxy and `winnow kafka check` both go by this file. */
import { isPattern } from './name-patterns.js';

/**
 * The ids that programs have if nobody sets `client.id`. Unrelated programs on one host share such an id. Java's
 * `consumer-GROUP-1` isn't among them, because it contains the group.
 */
const DEFAULT_CLIENT_IDS: readonly RegExp[] = [
  // No id at all
  /^$/,
  // librdkafka, and so kcat and the clients that wrap it
  /^rdkafka$/,
  // Go: sarama, franz-go and kafka-go
  /^(sarama|kgo)$/,
  / \(github\.com\/segmentio\/kafka-go\)$/,
  // Node: kafkajs, also within NestJS, and kafka-node
  /^(kafkajs|nestjs-consumer(-server|-client)?|kafka-node-client)$/,
  // Python
  /^(kafka-python|aiokafka)-\d\S*$/,
  // Ruby
  /^(ruby-kafka|karafka)$/,
  // Kafka's console tools, and old Java consumers
  /^(console-consumer|perf-consumer-client|consumer-\d+)$/,
];

export function isDefaultClientId(clientId: string): boolean {
  return DEFAULT_CLIENT_IDS.some((pattern) => pattern.test(clientId));
}

/**
 * True if an entry of `kafka.clients` applies even to a client whose group has a filter. For that, the entry must name
 * one program, and give it a filter: `audit=cards` does, but `audit=*`, `flink-*=cards` and `rdkafka=cards` don't.
 */
export function overridesGroup([key, filter]: readonly [string, string | null]): boolean {
  return filter !== null && !isPattern(key) && !isDefaultClientId(key);
}
