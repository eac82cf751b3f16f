/** Makes clients from an OpenAPI document with the standard generators, and builds the programs in `programs/` on them. */
import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Download } from '../../setup/download.js';
import { cacheFolder } from '../../support/installed.js';
import { JAVA_OPTIONS } from '../../support/kafka/java.js';

const PROGRAMS = 'test/integration/generated-clients/programs';

const OPENAPI_GENERATOR = '7.27.0';
const JAVA_FOLDER = cacheFolder(`openapi-generator-${OPENAPI_GENERATOR}`);

/** The first is the generator's default. */
export const JAVA_LIBRARIES = ['okhttp-gson', 'native'] as const;
type JavaLibrary = (typeof JAVA_LIBRARIES)[number];

const OAPI_CODEGEN = 'v2.9.0';
const GO_FOLDER = cacheFolder(`oapi-codegen-${OAPI_CODEGEN}`);
const GO_MODULE = ['go.mod', 'go.sum'];

const maven = (goal: string, folder: string, setting: string): string[] => {
  return ['mvn', '-q', '-B', '-f', `${PROGRAMS}/pom.xml`, `dependency:${goal}`, setting, `-DoutputDirectory=${folder}`];
};

export const GENERATOR_DOWNLOADS: readonly Download[] = [
  {
    what: `openapi-generator ${OPENAPI_GENERATOR}`,
    tool: 'Maven',
    folder: JAVA_FOLDER,
    sources: [`${PROGRAMS}/pom.xml`],
    commands: [
      maven('copy', JAVA_FOLDER, `-Dartifact=org.openapitools:openapi-generator-cli:${OPENAPI_GENERATOR}`),
      ...JAVA_LIBRARIES.map((library) => maven('copy-dependencies', join(JAVA_FOLDER, library), `-P${library}`)),
    ],
  },
  {
    what: `oapi-codegen ${OAPI_CODEGEN}`,
    tool: 'Go',
    folder: GO_FOLDER,
    sources: GO_MODULE.map((file) => `${PROGRAMS}/${file}`),
    commands: [
      [
        'env',
        `GOBIN=${GO_FOLDER}`,
        'go',
        'install',
        `github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@${OAPI_CODEGEN}`,
      ],
      ['go', '-C', PROGRAMS, 'mod', 'download'],
    ],
  },
];

/** Returns what the command prints. */
export async function run([program, ...parameters]: readonly string[], cwd?: string): Promise<string> {
  return (await promisify(execFile)(program!, parameters, { cwd, maxBuffer: 2 ** 26 })).stdout;
}

/** Returns the command that runs `Calls.java`. */
export async function buildJava(document: string, folder: string, library: JavaLibrary): Promise<string[]> {
  const generator = join(JAVA_FOLDER, `openapi-generator-cli-${OPENAPI_GENERATOR}.jar`);
  const choice = library === JAVA_LIBRARIES[0] ? [] : ['--library', library];
  await run([
    'java',
    ...JAVA_OPTIONS,
    '-jar',
    generator,
    'generate',
    '-g',
    'java',
    '-i',
    document,
    '-o',
    folder,
    ...choice,
  ]);
  const generated = readdirSync(join(folder, 'src/main/java'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.java'))
    .map((file) => join('src/main/java', file));
  const own = ['Calls.java', `${library}/Library.java`].map((file) => resolve(PROGRAMS, file));
  const jars = join(JAVA_FOLDER, library, '*');
  const options = JAVA_OPTIONS.map((option) => `-J${option}`);
  await run(['javac', ...options, '-cp', jars, '-d', 'classes', ...generated, ...own], folder);
  return ['java', ...JAVA_OPTIONS, `-Djava.io.tmpdir=${folder}`, '-cp', `${folder}/classes:${jars}`, 'Calls'];
}

/** Returns the command that runs `calls.go`. */
export async function buildGo(document: string, folder: string): Promise<string[]> {
  mkdirSync(join(folder, 'winnow'), { recursive: true });
  for (const file of [...GO_MODULE, 'calls.go']) copyFileSync(join(PROGRAMS, file), join(folder, file));
  const options = ['-generate', 'types,client', '-package', 'winnow', '-o', 'winnow/client.go'];
  await run([join(GO_FOLDER, 'oapi-codegen'), ...options, document], folder);
  await run(['go', 'build', '-buildvcs=false', '-o', 'calls'], folder);
  return [join(folder, 'calls')];
}
