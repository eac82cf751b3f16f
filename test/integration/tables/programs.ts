/** Debezium in Kafka Connect, and a program with KTables. Only the release suite fetches them. */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Download } from '../../setup/download.js';
import { cacheFolder, endingWithUs } from '../../support/installed.js';
import { JAVA_OPTIONS } from '../../support/kafka/java.js';

const PROGRAMS = 'test/integration/tables/programs';
const [POM, CODE] = [`${PROGRAMS}/pom.xml`, `${PROGRAMS}/Tables.java`];

const VERSION = '3.6.0.Final';
const JARS = cacheFolder(`debezium-${VERSION}`);
const MAVEN = ['mvn', '-q', '-B', '-f', POM, '-gs', `${PROGRAMS}/central-only.xml`];

const ONLY_ERRORS = ['-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-Dorg.jboss.logging.provider=slf4j'];

/** For Connect's `plugin.path`. */
export const PLUGINS = `${JARS}/plugins`;

export const DEBEZIUM: Download = {
  what: `Debezium ${VERSION}`,
  tool: 'Maven',
  folder: JARS,
  sources: [POM, CODE],
  commands: [
    [...MAVEN, 'dependency:copy-dependencies', `-DoutputDirectory=${JARS}`],
    ['mkdir', PLUGINS],
    ...['debezium-connector-postgres', 'debezium-connector-jdbc'].flatMap((name) => [
      [
        ...MAVEN,
        'dependency:copy',
        `-Dartifact=io.debezium:${name}:${VERSION}:tar.gz:plugin`,
        `-DoutputDirectory=${JARS}`,
      ],
      ['tar', '-xzf', `${JARS}/${name}-${VERSION}-plugin.tar.gz`, '-C', PLUGINS],
    ]),
    ['javac', '-cp', `${JARS}/*`, '-d', JARS, CODE],
  ],
};

/** Starts a class of those jars, which keeps its files in `folder` and logs only errors. */
export function spawnClass(folder: string, name: string, ...words: string[]): ChildProcess {
  const options = [...JAVA_OPTIONS, ...ONLY_ERRORS, `-Djava.io.tmpdir=${folder}`];
  const java = [...options, '-cp', `${JARS}:${JARS}/*`, name, ...words];
  return spawn(...endingWithUs('KILL', 'java', java), { cwd: folder, stdio: ['pipe', 'pipe', 'inherit'] });
}
