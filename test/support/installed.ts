/** Finds the programs outside npm that tests need. `test/setup/` installs the ones that are missing. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';

/** The tests' Java programs are compiled for this release. */
export const JAVA_VERSION_MIN = 25;

/** As in the `go` line of each `go.mod`: Go 1.27. */
export const GO_MINOR_MIN = 27;

/** As in `src/python/pyproject.toml`: Python 3.15. */
export const PYTHON_MINOR_MIN = 15;

/** Maven 3.10. */
export const MAVEN_MINOR_MIN = 10;

/** The version of Helm that the set-up fetches if `PATH` has none. */
export const HELM_VERSION = '4.2.0';

/** Iggy's Python clients run on this version, because none of them has a wheel for Python 3.14 or later. */
export const IGGY_PYTHON_VERSION = '3.13';

/** With this library in `LD_PRELOAD`, a program takes its host names from the file in `NSS_WRAPPER_HOSTS`. */
export const NSS_WRAPPER = 'libnss_wrapper.so';

/** Debian and Ubuntu keep the server off `PATH`, in one folder for each version. */
const DEBIAN_POSTGRES = '/usr/lib/postgresql';

let pythonTag: string | undefined;

/** Returns the folder for a download. It is outside the checkout, so a new clone finds it too. */
export function cacheFolder(name: string): string {
  return join(homedir(), '.cache/winnow', name);
}

/** A library may be compiled for one version of Python, so each version has its own folder. */
export function pythonFolder(library: string, version: string): string {
  pythonTag ??= outputOf('python3', '-c', 'import sys; print(sys.implementation.cache_tag)');
  return cacheFolder(`${library}-${version}-${pythonTag}`);
}

/** Returns what a command prints, or `undefined` if it is missing or fails. */
export function outputOf(command: string, ...parameters: string[]): string | undefined {
  const { status, stdout } = spawnSync(command, parameters, { encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}

/** Returns the file that `PATH` leads to for this name, with links resolved. */
export function findOnPath(name: string): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const path = folders.map((folder) => join(folder, name)).find((candidate) => existsSync(candidate));
  return path === undefined ? undefined : realpathSync(path);
}

/** Returns the folder with PostgreSQL's server programs. Tries `PATH`, then `pg_config`, then Debian's folders. */
export function findPostgres(): string | undefined {
  const initdb = findOnPath('initdb');
  const versions = existsSync(DEBIAN_POSTGRES) ? readdirSync(DEBIAN_POSTGRES) : [];
  const folders = [
    initdb === undefined ? undefined : dirname(initdb),
    outputOf('pg_config', '--bindir'),
    ...versions.sort((a, b) => Number(b) - Number(a)).map((version) => join(DEBIAN_POSTGRES, version, 'bin')),
  ];
  // A client package has `pg_config` and some of these programs too.
  const programs = ['initdb', 'postgres', 'createdb'];
  return folders.find((folder) => folder !== undefined && programs.every((name) => existsSync(join(folder, name))));
}

/** Debian keeps PgBouncer in a folder that only root has on `PATH`. */
export function findPgBouncer(): string | undefined {
  return findOnPath('pgbouncer') ?? ['/usr/sbin/pgbouncer'].find((path) => existsSync(path));
}

/** Debian keeps HAProxy there too. */
export function findHaproxy(): string | undefined {
  return findOnPath('haproxy') ?? ['/usr/sbin/haproxy'].find((path) => existsSync(path));
}

export function findNginx(): string | undefined {
  return findOnPath('nginx') ?? ['/usr/sbin/nginx'].find((path) => existsSync(path));
}

/** Debian has its own name for Prometheus's node exporter. */
export function findNodeExporter(): string | undefined {
  return findOnPath('prometheus-node-exporter') ?? findOnPath('node_exporter');
}

/** Returns the Helm on `PATH`, or else the place where the set-up puts one. */
export function helmProgram(): string {
  return findOnPath('helm') ?? join(cacheFolder(`helm-${HELM_VERSION}`), 'bin/helm');
}

/** Returns the Python for Iggy's clients if `PATH` has one. It is run, because pyenv also lists inactive versions. */
export function findIggyPython(): string | undefined {
  const name = `python${IGGY_PYTHON_VERSION}`;
  return outputOf(name, '-c', 'import pip') === undefined ? undefined : name;
}

/** Returns that Python, or else the place where the set-up puts one. */
export function iggyPythonProgram(): string {
  return findIggyPython() ?? join(cacheFolder(`python-${IGGY_PYTHON_VERSION}`), 'bin/python3');
}

/** True if the `java` on `PATH` is new enough and has a compiler: tests run Java programs from their source. */
export function hasJdk(): boolean {
  const compiler = /^jdk\.compiler@(\d+)/m.exec(outputOf('java', '--list-modules') ?? '');
  return compiler !== null && Number(compiler[1]) >= JAVA_VERSION_MIN;
}

/** True if the `python3` on `PATH` is new enough and has pip, which prints "pip 26.0 from FOLDER (python 3.15)". */
export function hasPython(): boolean {
  const minor = /\(python 3\.(\d+)\)$/.exec(outputOf('python3', '-m', 'pip', '--version') ?? '')?.[1];
  return Number(minor) >= PYTHON_MINOR_MIN;
}

/** True if the `mvn` on `PATH` is new enough. */
export function hasMaven(): boolean {
  const [, major, minor] = /Apache Maven (\d+)\.(\d+)/.exec(outputOf('mvn', '--version') ?? '') ?? [];
  return Number(major) > 3 || (Number(major) === 3 && Number(minor) >= MAVEN_MINOR_MIN);
}

export function hasNssWrapper(): boolean {
  return outputOf('env', `LD_PRELOAD=${NSS_WRAPPER}`, 'cat', '/proc/self/maps')?.includes(NSS_WRAPPER) === true;
}

/** True if the text names a version of Go that is new enough, as in "go1.27.2" or in apt's "Version: 2:1.27~1". */
export function namesNewGo(text = ''): boolean {
  return Number(/(?:\bgo|^Version: \d+:)1\.(\d+)/m.exec(text)?.[1]) >= GO_MINOR_MIN;
}

/**
 * Returns the arguments for `spawn` that make a server get `signal` when this process dies, so that a killed test leaves
 * nothing running. That takes Linux's `setpriv`; without it the command is returned unchanged.
 */
export function endingWithUs(signal: 'KILL' | 'QUIT', command: string, parameters: string[]): [string, string[]] {
  const option = `--pdeathsig=${signal}`;
  if (outputOf('setpriv', option, 'true') === undefined) return [command, parameters];
  return ['setpriv', [option, command, ...parameters]];
}

/** Returns Chromium or Chrome: the program that `CHROMIUM` names, or else the first on `PATH`. */
export function findChromium(): string | undefined {
  const names = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];
  return process.env['CHROMIUM'] ?? names.map(findOnPath).find(Boolean);
}
