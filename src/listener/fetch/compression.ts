/** Chooses how a client's filtered batches may be compressed (docs/contract/kafka-fetches.md). */
import type { ListenerSettings } from '../../config/listener-settings.js';
import type { Compression } from '../../scan/fetch/fetch-task.js';
import type { FetchCall } from '../exchange.js';

/** Java, franz-go, sarama and librdkafka. Others, such as kafkajs and kafka-python, need a plug-in for all but gzip. */
const HAS_EVERY_CODEC = /^(?:apache-kafka-java|kgo|sarama)$|rdkafka|^confluent-kafka-/;

/** A program that reads only plain batches of a view must not fail once more records match. */
export function compressionFor(
  { software = '' }: FetchCall,
  { compression }: Pick<ListenerSettings, 'compression'>,
): Compression {
  return compression === 'auto' && !HAS_EVERY_CODEC.test(software) ? 'auto_gzip' : compression;
}
