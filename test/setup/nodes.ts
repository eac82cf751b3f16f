/** Versions of Node that are too old for Winnow, which the release suite tries. npm has a package for each. */
import { join } from 'node:path';
import { cacheFolder } from '../support/installed.js';
import type { Download } from './download.js';

/** The oldest that a Linux distribution still brings, and the last long-term release before the one that Winnow needs. */
export const OLD_NODES = ['12.22.12', '24.24.0'];

const PLATFORM = `${process.platform}-${process.arch}`;
const PACKAGE = PLATFORM === 'darwin-arm64' ? `node-bin-${PLATFORM}` : `node-${PLATFORM}`;
const PROGRAM = 'package/bin/node';

export function nodeDownload(version: string): Download {
  const folder = cacheFolder(`node-${version}`);
  // Installing the package would also unpack thousands of header files.
  const commands = [
    ['mkdir', '-p', folder],
    ['npm', 'pack', '--loglevel=error', '--pack-destination', folder, `${PACKAGE}@${version}`],
    ['tar', '-xzf', join(folder, `${PACKAGE}-${version}.tgz`), '-C', folder, PROGRAM],
  ];
  return { what: `Node ${version}`, tool: 'npm', folder, commands };
}

/** Returns the program `node` that the set-up has fetched. */
export function findNode(version: string): string {
  return join(cacheFolder(`node-${version}`), PROGRAM);
}
