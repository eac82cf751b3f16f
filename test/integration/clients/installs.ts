/** How `npm run test:setup` installs the readers in `programs/`, and the command that starts each one afterwards. */
import { dirname } from 'node:path';
import { type Download, pipDownload } from '../../setup/download.js';
import { CONFLUENT_VERSION, GO_PROGRAM, OLDER_GO_PROGRAM } from '../../support/consumers/libraries.js';
import { cacheFolder } from '../../support/installed.js';
import { JAVA_OPTIONS } from '../../support/kafka/java.js';
import { KAFKA_VERSION } from '../../support/kafka/kafka-broker.js';

const PROGRAMS = 'test/integration/clients/programs';

export interface Install {
  readonly download?: Download;
  /** Returns the start of the command. The reader may keep files in `scratch`. */
  readonly command: (scratch: string) => readonly string[];
}

/** `name` is the start of the class's name. `profile` is in `pom.xml`. */
function java(name: string, version: string, profile = name.toLowerCase()): Install {
  const folder = cacheFolder(`reader-${profile}-${version}`);
  const [pom, ...code] = ['pom.xml', 'Program.java', `${name}Reader.java`].map((file) => `${PROGRAMS}/${file}`);
  const settings = [`-P${profile}`, `-Dclient.version=${version}`, `-DoutputDirectory=${folder}`];
  const commands = [
    ['mvn', '-q', '-B', '-f', pom!, 'dependency:copy-dependencies', ...settings],
    ['javac', '-cp', `${folder}/*`, '-d', folder, ...code],
  ];
  const options = ['-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp', `${folder}:${folder}/*`];
  return {
    download: { what: `the ${profile} reader (${version})`, tool: 'Maven', folder, sources: [pom!, ...code], commands },
    command: (scratch) => ['java', ...JAVA_OPTIONS, `-Djava.io.tmpdir=${scratch}`, ...options, `${name}Reader`],
  };
}

function python(library: string, version: string): Install {
  const download = pipDownload(library, version);
  return {
    download,
    command: () => ['env', `PYTHONPATH=${download.folder}`, 'python3', `${PROGRAMS}/reader.py`, library],
  };
}

const REQUIREMENTS = `${PROGRAMS}/registry-requirements.txt`;

/** confluent-kafka with its serializers. Its folder is not that of the bare library. */
const SERIALIZERS: Download = {
  ...pipDownload('confluent-kafka[avro,json,protobuf]', CONFLUENT_VERSION, ['--requirement', REQUIREMENTS]),
  sources: [REQUIREMENTS],
};

/** One program has all of Go's libraries. The file `VERSIONS.mod` has their versions. */
function goBuild(what: string, program: string, versions: string): Download {
  const files = [`${versions}.mod`, `${versions}.sum`, 'driver.go', 'reader.go', 'security.go'];
  // Without optimisation, the first build takes much less time.
  const flags = [`-modfile=${versions}.mod`, '-buildvcs=false', '-gcflags=all=-N -l'];
  return {
    what,
    tool: 'Go',
    folder: dirname(program),
    sources: files.map((file) => `${PROGRAMS}/${file}`),
    commands: [['go', '-C', PROGRAMS, 'build', ...flags, '-o', program]],
  };
}

const GO = goBuild('franz-go, sarama and kafka-go', GO_PROGRAM, 'go');

export function go(library: string): Install {
  return { download: GO, command: () => [GO_PROGRAM, library] };
}

/** The other tests of the proxy install these libraries. */
export function node(library: string): Install {
  // kafkajs sets negative timeouts. Newer Nodes warn of that, and a reader's warnings count as errors.
  const quietly = '--disable-warning=TimeoutNegativeWarning';
  return { command: () => [process.execPath, quietly, `dist/${PROGRAMS}/node-reader.js`, library] };
}

export const INSTALLS = {
  consumer: java('Consumer', KAFKA_VERSION),
  iam: java('Consumer', KAFKA_VERSION, 'iam'),
  streams: java('Streams', KAFKA_VERSION),
  spring: java('Spring', '4.2.1'),
  connect: java('Connect', KAFKA_VERSION),
  mirror: java('Mirror', KAFKA_VERSION),
  // The newest Flink that has a Kafka connector.
  flink: java('Flink', '2.2.1'),
  confluent: python('confluent-kafka', CONFLUENT_VERSION),
  deserializing: {
    download: SERIALIZERS,
    command: () => [
      'env',
      `PYTHONPATH=${SERIALIZERS.folder}`,
      'python3',
      `${PROGRAMS}/reader.py`,
      'confluent-registry',
    ],
  },
  kafkaPython: python('kafka-python', '3.0.13'),
  // The last version that shows control records to its program. Earlier ones don't run on a current Python.
  oldKafkaPython: python('kafka-python', '2.0.3'),
  aiokafka: python('aiokafka', '0.15.0'),
  olderSarama: {
    download: goBuild('sarama 1.45', OLDER_GO_PROGRAM, 'older'),
    command: () => [OLDER_GO_PROGRAM, 'sarama'],
  },
  kcat: { command: () => ['sh', `${PROGRAMS}/kcat.sh`] },
} satisfies Record<string, Install>;
