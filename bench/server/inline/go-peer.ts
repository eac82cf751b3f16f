/** Builds and starts the Go program in cel-go/, which is both a filter service and a broker that calls Winnow. */
import { execFileSync, spawn } from 'node:child_process';
import { join } from 'node:path';
import { cacheFolder, endingWithUs, GO_MINOR_MIN, namesNewGo, outputOf } from '../../../test/support/installed.js';
import { serviceOf, type ServiceProcess } from '../../../test/support/service-process.js';

/** The build doesn't copy Go's sources to dist/. */
const SOURCES = join(import.meta.dirname, '../../../../bench/server/inline/cel-go');

export const GO_NEEDED = `The program with cel-go needs Go 1.${GO_MINOR_MIN} or newer on the PATH.`;

export function hasGo(): boolean {
  return namesNewGo(outputOf('go', 'version'));
}

/** The first build downloads cel-go. Later builds come from Go's cache. */
export function startGoPeer(): Promise<ServiceProcess> {
  if (!hasGo()) throw new Error(GO_NEEDED);
  const program = join(cacheFolder('bench-cel-go'), 'peer');
  execFileSync('go', ['-C', SOURCES, 'build', '-buildvcs=false', '-o', program], { stdio: 'inherit' });
  return serviceOf(spawn(...endingWithUs('KILL', program, []), { stdio: ['ignore', 'pipe', 'pipe'] }));
}
