/** Runs Iggy's own Python client (`makers_client.py`), in the versions that fit each recorded server. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { type Download, pipInstall } from '../../setup/download.js';
import { cacheFolder, IGGY_PYTHON_VERSION, iggyPythonProgram } from '../installed.js';
import type { IggyVersion } from './stored-partition.js';

const LIBRARY = 'apache-iggy';

/**
 * Both read, but only the first writes. The release 0.8.0 can't write headers or purge, and 0.9.0 can't create a topic
 * on the server 0.9.0-edge.5.
 */
export const IGGY_CLIENTS: Readonly<Record<IggyVersion, readonly [writer: string, ...released: string[]]>> = {
  '0.8': ['0.8.1.dev4', '0.8.0'],
  '0.9': ['0.9.0.dev4', '0.9.0'],
  // The newest one. It speaks protocol 0.12.0, and no server was recorded for it.
  '0.10': ['0.9.1.dev5'],
};

export function iggyClientDownloads(): Download[] {
  const python = iggyPythonProgram();
  const clients = Object.values(IGGY_CLIENTS).flat();
  return clients.map((client) => ({
    what: `${LIBRARY} ${client}`,
    tool: 'pip',
    folder: folderOf(client),
    commands: [pipInstall(folderOf(client), [`${LIBRARY}==${client}`], python)],
  }));
}

function folderOf(client: string): string {
  return cacheFolder(`${LIBRARY}-${client}-python-${IGGY_PYTHON_VERSION}`);
}

/** A method of the program's `Steps`, and its arguments. */
export type Step = readonly [string, ...unknown[]];

/** Returns the result of each step. */
export function runMakersClient(client: string, port: number, steps: readonly Step[]): Promise<unknown[]> {
  const env = { ...process.env, PYTHONPATH: folderOf(client) };
  const words = [join(import.meta.dirname, 'makers_client.py'), `iggy+tcp://iggy:secret@127.0.0.1:${port}`];
  return new Promise((resolve, reject) => {
    const child = execFile(iggyPythonProgram(), words, { env, timeout: 100_000 }, (fault, out) =>
      fault === null ? resolve(JSON.parse(out) as unknown[]) : reject(fault),
    );
    child.stdin!.end(JSON.stringify(steps));
  });
}
