/** Where `npm run test:setup` puts the Kafka clients that `npm ci` doesn't bring. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { cacheFolder, outputOf } from '../installed.js';
import { KAFKA_VERSION } from '../kafka/kafka-broker.js';

export const CONFLUENT_VERSION = '2.16.2';

/** The version is the one in `platformatic/package.json`. */
export const PLATFORMATIC_FOLDER = cacheFolder('platformatic-kafka-2.20.0');

/** The jars of Kafka Streams, which are fetched for its reader in `test/integration/clients/programs/`. */
export const STREAMS_FOLDER = cacheFolder(`reader-streams-${KAFKA_VERSION}`);

/** It is built from `test/integration/clients/programs/`. */
export const GO_PROGRAM = join(cacheFolder('reader-go'), 'reader');
/** The same with sarama 1.45, which doesn't tell the broker its name. */
export const OLDER_GO_PROGRAM = join(cacheFolder('reader-go-older'), 'reader');

/** The library is outside the checkout, so untyped. */
export function loadPlatformatic() {
  return import(createRequire(join(PLATFORMATIC_FOLDER, 'package.json')).resolve('@platformatic/kafka'));
}

/** The library is compiled for one version of Python, so each version has its own folder. */
export function confluentFolder(): string {
  const python = outputOf('python3', '-c', 'import sys; print(sys.implementation.cache_tag)');
  return cacheFolder(`confluent-kafka-${CONFLUENT_VERSION}-${python}`);
}
