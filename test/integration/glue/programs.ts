/** AWS's serializer for Glue in a small program, and `moto` as its registry. Only the release suite fetches them. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import { type Download, pipDownload } from '../../setup/download.js';
import { cacheFolder, endingWithUs } from '../../support/installed.js';
import { JAVA_OPTIONS } from '../../support/kafka/java.js';

const PROGRAMS = 'test/integration/glue/programs';
const [POM, CODE] = [`${PROGRAMS}/pom.xml`, `${PROGRAMS}/GlueClient.java`];
const REQUIREMENTS = `${PROGRAMS}/moto-requirements.txt`;

const SERDE_VERSION = '1.1.27';
const JARS = cacheFolder(`glue-client-${SERDE_VERSION}`);
const MAVEN_SETTINGS = [`-Dserde.version=${SERDE_VERSION}`, `-DoutputDirectory=${JARS}`];

const SERDE: Download = {
  what: `AWS's serializer for Glue (${SERDE_VERSION})`,
  tool: 'Maven',
  folder: JARS,
  sources: [POM, CODE],
  commands: [
    ['mvn', '-q', '-B', '-f', POM, 'dependency:copy-dependencies', ...MAVEN_SETTINGS],
    ['javac', '-cp', `${JARS}/*`, '-d', JARS, CODE],
  ],
};

const MOTO: Download = { ...pipDownload('moto', '5.2.7', ['--requirement', REQUIREMENTS]), sources: [REQUIREMENTS] };

export const GLUE_DOWNLOADS: readonly Download[] = [SERDE, MOTO];

/** Starts `moto` on loopback. It answers a few seconds later. */
export function spawnMoto(port: number): ChildProcess {
  const words = ['-m', 'moto.server', '-H', '127.0.0.1', '-p', String(port)];
  const env = { ...process.env, PYTHONPATH: MOTO.folder };
  return spawn(...endingWithUs('KILL', 'python3', words), { env, stdio: 'ignore' });
}

/** Runs `GlueClient.java` to its end, and returns what it printed. */
export async function runGlueClient(words: readonly string[], input = ''): Promise<string> {
  const java = [...JAVA_OPTIONS, '-cp', `${JARS}:${JARS}/*`, 'GlueClient', ...words];
  const running = promisify(execFile)(...endingWithUs('KILL', 'java', java));
  running.child.stdin!.end(input);
  return (await running).stdout;
}
