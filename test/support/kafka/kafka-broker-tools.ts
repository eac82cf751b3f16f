/** Kafka's own commands, for tests that follow a guide or printed advice. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Download } from '../../setup/download.js';
import { cacheFolder } from '../installed.js';
import { JAVA_OPTIONS } from './java.js';
import { fetchKafkaCommand, KAFKA_VERSION } from './kafka-broker.js';

const JARS = cacheFolder(`kafka-tools-${KAFKA_VERSION}`);

export const KAFKA_TOOLS: Download = {
  what: "Kafka's commands",
  tool: 'Maven',
  folder: JARS,
  commands: [[...fetchKafkaCommand(KAFKA_VERSION), '-Ptools', `-DoutputDirectory=${JARS}`]],
};

const CLASSES = {
  'kafka-acls': 'org.apache.kafka.tools.AclCommand',
  'kafka-configs': 'org.apache.kafka.tools.ConfigCommand',
  'kafka-console-consumer': 'org.apache.kafka.tools.consumer.ConsoleConsumer',
  'kafka-console-producer': 'org.apache.kafka.tools.ConsoleProducer',
  'kafka-consumer-groups': 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
  'kafka-server-start': 'kafka.Kafka',
  'kafka-storage': 'kafka.tools.StorageTool',
  'kafka-topics': 'org.apache.kafka.tools.TopicCommand',
};

/** Only errors, and the line with which a server says that it has started. */
const LOG_OPTIONS = ['logFile=System.out', 'defaultLogLevel=error', 'log.kafka.server.KafkaRaftServer=info'].map(
  (option) => `-Dorg.slf4j.simpleLogger.${option}`,
);

/** Writes a script for each command into `folder`, which the caller puts on `PATH`. */
export function writeKafkaTools(folder: string): void {
  for (const [name, main] of Object.entries(CLASSES)) {
    const java = `java ${JAVA_OPTIONS.join(' ')} ${LOG_OPTIONS.join(' ')} -cp "${JARS}/*" ${main}`;
    writeFileSync(join(folder, name), `#!/bin/sh\nexec ${java} "$@"\n`, { mode: 0o755 });
  }
}
