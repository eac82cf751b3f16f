/** The brokers, client libraries and tools that tests need beside `node_modules`. All are pinned. */
import { CEL_GO } from '../engine/filter/dialect/cel/peers/cel-go.js';
import { CLIENTS, MIRRORS } from '../integration/clients/clients.js';
import { INSTALLS } from '../integration/clients/installs.js';
import { GENERATOR_DOWNLOADS } from '../integration/generated-clients/generators.js';
import { GLUE_DOWNLOADS } from '../integration/glue/programs.js';
import { NATS_EXAMPLE } from '../integration/plug-ins/nats-program.js';
import { DEBEZIUM } from '../integration/tables/programs.js';
import { PLATFORMATIC_FOLDER } from '../support/consumers/libraries.js';
import { testSuite } from '../support/fuzz-mode.js';
import { iggyClientDownloads } from '../support/iggy/makers-client.js';
import { findIggyPython, findOnPath } from '../support/installed.js';
import { KAFKA_TOOLS } from '../support/kafka/kafka-broker-tools.js';
import { fetchKafkaCommand, KAFKA_VERSION, kafkaFolder, testedKafkaVersions } from '../support/kafka/kafka-broker.js';
import { nodeDownload, OLD_NODES } from './nodes.js';
import type { Download } from './download.js';
import { DUCKDB } from './duckdb.js';
import { ARCHIVE_TOOLS, HELM, IGGY_PYTHON, KUBERNETES } from './conda.js';
import { PYTHON_TOOLS } from './python-tools.js';

export function downloads(): Download[] {
  const manifests = ['package.json', 'package-lock.json'].map((name) => `test/support/consumers/platformatic/${name}`);
  return [
    ...[...new Set([KAFKA_VERSION, ...testedKafkaVersions])].map((version): Download => ({
      what: `Kafka ${version}`,
      tool: 'Maven',
      folder: kafkaFolder(version),
      commands: [fetchKafkaCommand(version)],
    })),
    ...new Set([...CLIENTS, ...MIRRORS].flatMap(({ download }) => download ?? [])),
    INSTALLS.deserializing.download,
    KAFKA_TOOLS,
    INSTALLS.olderSarama.download,
    PYTHON_TOOLS,
    ...(findIggyPython() === undefined ? [IGGY_PYTHON] : []),
    ...iggyClientDownloads(),
    {
      what: '@platformatic/kafka',
      tool: 'npm',
      folder: PLATFORMATIC_FOLDER,
      commands: [
        ['mkdir', '-p', PLATFORMATIC_FOLDER],
        ['cp', ...manifests, PLATFORMATIC_FOLDER],
        ['npm', 'ci', '--prefix', PLATFORMATIC_FOLDER, '--ignore-scripts', '--no-audit', '--loglevel=error'],
      ],
    },
    ...(testSuite === 'release' ? OLD_NODES : []).map(nodeDownload),
    ...(testSuite === 'release'
      ? [
          CEL_GO,
          DEBEZIUM,
          DUCKDB,
          KUBERNETES,
          NATS_EXAMPLE,
          ARCHIVE_TOOLS,
          INSTALLS.iam.download!,
          ...GLUE_DOWNLOADS,
          ...GENERATOR_DOWNLOADS,
        ]
      : []),
    ...(findOnPath('helm') === undefined ? [HELM] : []),
  ];
}
