/** The brokers and client libraries that tests need beside `node_modules`. Every version is pinned. */
import { CONFLUENT_VERSION, confluentFolder, PLATFORMATIC_FOLDER } from '../support/consumers/libraries.js';
import { fetchKafkaCommand, KAFKA_VERSIONS, kafkaFolder } from '../support/kafka/kafka-broker.js';

export interface Download {
  readonly what: string;
  readonly tool: 'Maven' | 'pip' | 'npm';
  readonly folder: string;
  readonly commands: readonly (readonly string[])[];
}

/** Where each tool is told about a proxy or mirror. */
export const TOOL_SETTINGS = { Maven: '~/.m2/settings.xml', pip: '~/.config/pip/pip.conf', npm: '~/.npmrc' };

export function downloads(): Download[] {
  const confluent = confluentFolder();
  const pip = ['python3', '-m', 'pip', 'install', '--quiet', '--upgrade', '--only-binary=:all:'];
  const manifests = ['package.json', 'package-lock.json'].map((name) => `test/support/consumers/platformatic/${name}`);
  return [
    ...KAFKA_VERSIONS.map((version): Download => ({
      what: `Kafka ${version}`,
      tool: 'Maven',
      folder: kafkaFolder(version),
      commands: [fetchKafkaCommand(version)],
    })),
    {
      what: `confluent-kafka ${CONFLUENT_VERSION}`,
      tool: 'pip',
      folder: confluent,
      commands: [[...pip, '--target', confluent, `confluent-kafka==${CONFLUENT_VERSION}`]],
    },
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
  ];
}
