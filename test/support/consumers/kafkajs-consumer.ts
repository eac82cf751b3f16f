/** An ordinary kafkajs consumer, for `node-driver.ts`. */
import { readFileSync } from 'node:fs';
import kafkajs, { type SASLOptions } from 'kafkajs';
import { fromLz4, fromSnappy, fromZstd } from './missing-codecs.js';
import type { NodeConsumer, Opening, Report } from './protocol.js';

const { CompressionCodecs, CompressionTypes, Kafka, logLevel } = kafkajs;
CompressionCodecs[CompressionTypes.Snappy] = () => ({ decompress: fromSnappy });
CompressionCodecs[CompressionTypes.LZ4] = () => ({ decompress: fromLz4 });
CompressionCodecs[CompressionTypes.ZSTD] = () => ({ decompress: fromZstd });

export async function open(options: Opening, report: (report: Report) => void): Promise<NodeConsumer> {
  const { topic, login } = options;
  const retry = { retries: options.retries, maxRetryTime: 1000 };
  const consumer = new Kafka({
    brokers: [options.address],
    clientId: options.clientId,
    logLevel: logLevel.WARN,
    logCreator: () => (entry) => report({ note: `${entry.log.message} ${entry.log['error'] ?? ''}` }),
    connectionTimeout: 10_000,
    retry,
    ...(login && {
      ssl: login.ca !== undefined && { ca: readFileSync(login.ca) },
      sasl: { ...login, mechanism: login.mechanism.toLowerCase() } as SASLOptions,
    }),
  }).consumer({
    groupId: options.group!,
    readUncommitted: options.isolation === 'read_uncommitted',
    maxBytesPerPartition: options.partitionBytesMax,
    metadataMaxAge: options.metadataMs,
    maxWaitTimeInMs: options.waitMs,
    heartbeatInterval: options.heartbeatMs,
    sessionTimeout: options.sessionMs,
    retry,
  });
  consumer.on('consumer.group_join', ({ payload }) => report({ assigned: payload.memberAssignment[topic] ?? [] }));
  consumer.on('consumer.crash', ({ payload }) => report({ error: String(payload.error) }));
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: options.start === 'earliest' });
  await consumer.run({
    // Without this, kafkajs commits past a control batch only with the next record that it delivers.
    autoCommitThreshold: options.commits === 'position' ? 1 : null,
    eachMessage: async ({ partition, message }) => {
      const record = {
        partition,
        offset: Number(message.offset),
        timestamp: Number(message.timestamp),
        key: message.key?.toString() ?? null,
        value: message.value?.toString() ?? null,
        headers: Object.entries(message.headers ?? {}).map(
          ([name, value]) => [name, value?.toString() ?? null] as const,
        ),
      };
      report({ record });
    },
  });
  return {
    seek: (partition, offset) => consumer.seek({ topic, partition, offset: String(offset) }),
    close: () => consumer.disconnect(),
  };
}
