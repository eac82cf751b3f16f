/** The reader for Node's libraries: `node-reader.js LIBRARY ADDRESS TOPICS GROUP`. See `../reader.ts`. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { SASLOptions } from 'kafkajs';
import { PLATFORMATIC_FOLDER } from '../../../support/consumers/libraries.js';

const [library, address, names, groupId] = process.argv.slice(2) as [string, string, string, string];
const topics = names.split(',');
const start = process.argv.includes('auto.offset.reset=latest') ? 'latest' : 'earliest';
const { READER_MECHANISM: mechanism, READER_USER: username = '', READER_SECRET: secret = '' } = process.env;

function show(topic: string, partition: number, offset: string | bigint, value: Buffer | null): void {
  console.log(`${topic} ${partition} ${offset} ${value?.toString()}`);
}

function kafkajsLogin(): SASLOptions {
  if (mechanism === 'PLAIN') return { mechanism: 'plain', username, password: secret };
  if (mechanism === 'SCRAM-SHA-512') return { mechanism: 'scram-sha-512', username, password: secret };
  return { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: secret }) };
}

/** Returns the function that stops the consumer. */
async function readKafkajs(): Promise<() => Promise<void>> {
  const { Kafka, logLevel } = (await import('kafkajs')).default;
  const login = mechanism === undefined ? {} : { sasl: kafkajsLogin() };
  const consumer = new Kafka({ brokers: [address], logLevel: logLevel.ERROR, ...login }).consumer({ groupId });
  await consumer.subscribe({ topics, fromBeginning: start === 'earliest' });
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => show(topic, partition, message.offset, message.value),
  });
  return () => consumer.disconnect();
}

/** The library is outside the checkout, so it is untyped. It has no default for the client id. */
async function readPlatformatic(more: object): Promise<() => Promise<void>> {
  const entry = createRequire(join(PLATFORMATIC_FOLDER, 'package.json')).resolve('@platformatic/kafka');
  const { Consumer } = await import(entry);
  const proof = mechanism === 'OAUTHBEARER' ? { token: secret } : { username, password: secret };
  const login = mechanism === undefined ? {} : { sasl: { mechanism, ...proof } };
  const consumer = new Consumer({ bootstrapBrokers: [address], clientId: 'platformatic', groupId, ...login, ...more });
  const stream = await consumer.consume({ topics, mode: 'committed', fallbackMode: start });
  stream.on('data', (message: { topic: string; partition: number; offset: bigint; value: Buffer }) =>
    show(message.topic, message.partition, message.offset, message.value),
  );
  return () => consumer.close(true);
}

const stop = await (library === 'kafkajs'
  ? readKafkajs()
  : readPlatformatic(library === 'platformatic-848' ? { groupProtocol: 'consumer' } : {}));
process.once('SIGTERM', () => void stop().then(() => process.exit()));
