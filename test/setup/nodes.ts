/**
 * The versions of Node that tests try beside the one that runs them. They come from npm, which has a package for each.
 *
 * A major version is not pinned, and stands for its newest release. Users get that one, and even a minor
 * release can change how sockets or buffers work.
 */
import { existsSync, readdirSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { cacheFolder, outputOf } from '../support/installed.js';
import type { Download } from './download.js';

/** The image has this one. */
export const MAINTAINED_NODE = '24';
/** CI runs the main jobs on these. */
export const NEWEST_NODES = [MAINTAINED_NODE, '26'];
/** `npm test` must pass on these. The oldest comes first. */
export const SUPPORTED_NODES = ['20.19.0', '22.13.0', '22', ...NEWEST_NODES];
/** The oldest that a Linux distribution still brings, and the last in 20 and 22 that can't work. */
export const OLD_NODES = ['12.22.12', '20.18.3', '22.11.0'];
export const RELEASE_NODES = [...SUPPORTED_NODES, ...OLD_NODES];

const PLATFORM = `${process.platform}-${process.arch}`;
const PACKAGE = PLATFORM === 'darwin-arm64' ? `node-bin-${PLATFORM}` : `node-${PLATFORM}`;
const PROGRAM = 'package/bin/node';

/** Asks npm for the newest release of a major version. If npm doesn't answer, the one from last time will do. */
export function nodeDownload(wanted: string): Download {
  const version = wanted.includes('.')
    ? wanted
    : (newestOf(publishedVersions(wanted)) ?? newestFetched(wanted) ?? wanted);
  const folder = cacheFolder(`node-${version}`);
  // Installing the package would also unpack thousands of header files.
  const commands = [
    ['mkdir', '-p', folder],
    ['npm', 'pack', '--loglevel=error', '--pack-destination', folder, `${PACKAGE}@${version}`],
    ['tar', '-xzf', join(folder, `${PACKAGE}-${version}.tgz`), '-C', folder, PROGRAM],
  ];
  return { what: `Node ${version}`, tool: 'npm', folder, commands };
}

/** Returns the program `node` that the set-up has fetched for an entry of the lists above. */
export function findNode(wanted: string): string {
  const version = newestFetched(wanted);
  if (version === undefined) throw new Error(`Node ${wanted} is missing. Run "npm run test:setup".`);
  return programOf(version);
}

/**
 * If this Node is older than the maintained one, makes all further child processes run on that. They include Vitest's
 * workers, and so everything that a test loads or starts. Node 20 has no zstd of its own, so Winnow takes other paths
 * there.
 */
export function useMaintainedNode(): void {
  if (parseInt(process.versions.node) >= Number(MAINTAINED_NODE)) return;
  process.execPath = findNode(MAINTAINED_NODE);
  process.env['PATH'] = dirname(process.execPath) + delimiter + process.env['PATH'];
}

function programOf(version: string): string {
  return join(cacheFolder(`node-${version}`), PROGRAM);
}

function publishedVersions(major: string): string[] {
  const answer = outputOf('npm', 'view', `${PACKAGE}@${major}`, 'version', '--json');
  return answer ? [JSON.parse(answer)].flat() : [];
}

function newestFetched(wanted: string): string | undefined {
  const names = existsSync(cacheFolder('')) ? readdirSync(cacheFolder('')) : [];
  const versions = names
    .filter((name) => `${name}.`.startsWith(`node-${wanted}.`))
    .map((name) => name.slice('node-'.length));
  return newestOf(versions.filter((version) => existsSync(programOf(version))));
}

function newestOf(versions: readonly string[]): string | undefined {
  return versions.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true })).at(-1);
}
