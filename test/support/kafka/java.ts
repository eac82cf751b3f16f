/**
 * Starts Java programs on Kafka's jars, and keeps beside the jars what makes the next start cheap: the compiled classes
 * of our own programs, and an archive of the thousands of classes that a broker loads.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { endingWithUs, JAVA_VERSION_MIN } from '../installed.js';

/**
 * Small and quick to compile, because a test's program lives for seconds. Java's own log is off: it would write into
 * the program's output, for example that the archive is from another version of Java and isn't used.
 */
export const JAVA_OPTIONS = [
  '-Xmx512m',
  '-XX:+UseSerialGC',
  '-XX:TieredStopAtLevel=1',
  '-XX:-UsePerfData',
  '-Xlog:disable',
  // Without these two, Java warns of libraries such as Snappy and Netty, and a reader's warnings count as errors.
  '--enable-native-access=ALL-UNNAMED',
  '--sun-misc-unsafe-memory-access=allow',
];

export function hasClassArchive(jars: string): boolean {
  return existsSync(archiveOf(jars));
}

/** Starts Java with these jars, and with the folder `classes` if one is given. It ends when this process does. */
export function spawnJava(jars: string, parameters: readonly string[], classes?: string): ChildProcess {
  const archive = hasClassArchive(jars) ? [`-XX:SharedArchiveFile=${archiveOf(jars)}`] : [];
  const path = classes === undefined ? `${jars}/*` : `${jars}/*${delimiter}${classes}`;
  return spawn(...endingWithUs('KILL', 'java', [...JAVA_OPTIONS, ...archive, '-cp', path, ...parameters]));
}

/** Like `spawnJava`. If there is no archive yet and the program ends in order, its classes become the archive. */
export function spawnArchivingJava(jars: string, parameters: readonly string[]): ChildProcess {
  if (hasClassArchive(jars)) return spawnJava(jars, parameters);
  const draft = `${archiveOf(jars)}.${crypto.randomUUID()}`;
  const child = spawnJava(jars, [`-XX:ArchiveClassesAtExit=${draft}`, ...parameters]);
  child.once('exit', (_, signal) => {
    if (signal === null && existsSync(draft)) renameSync(draft, archiveOf(jars));
    else rmSync(draft, { force: true });
  });
  return child;
}

/** Starts the program in the file `source`. Kafka's log is off, because it would only repeat what the program says. */
export function spawnJavaProgram(jars: string, source: string, parameters: readonly string[] = []): ChildProcess {
  const quiet = '-Dorg.slf4j.simpleLogger.defaultLogLevel=off';
  return spawnJava(jars, [quiet, basename(source, '.java'), ...parameters], compiled(jars, source));
}

/** Returns the folder with a program's classes. Compiling takes seconds, so each text of a program is compiled once. */
export function compiled(jars: string, source: string): string {
  const digest = createHash('sha256').update(readFileSync(source)).digest('hex').slice(0, 16);
  const folder = join(jars, `${basename(source, '.java')}-${digest}`);
  if (existsSync(folder)) return folder;
  const draft = `${folder}.${process.pid}`;
  const options = ['--release', String(JAVA_VERSION_MIN)];
  execFileSync('javac', [...options, '-cp', `${jars}/*`, '-d', draft, source], { stdio: 'pipe' });
  try {
    renameSync(draft, folder);
  } catch (thrown) {
    // Another test may have compiled it at the same time.
    if (!existsSync(folder)) throw thrown;
    rmSync(draft, { recursive: true });
  }
  return folder;
}

function archiveOf(jars: string): string {
  return join(jars, 'classes.jsa');
}
