/** HAProxy before the replicas or relays of a scene. Each function returns the one that stops it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { endingWithUs, findHaproxy } from '../installed.js';
import type { GroupScene } from './scene.js';

export const HOSTS = ['127.0.0.2', '127.0.0.3', '127.0.0.4'];

/** `onLine` gets HAProxy's line for each connection that has ended. */
export type StartBalancer = (scene: GroupScene, onLine?: (line: string) => void) => () => Promise<unknown>;

/** Cuts the shipped files down to two replicas, as their comment says. */
export const balanceByBroker: StartBalancer = (scene, onLine) => {
  const shipped = readFileSync('config/deploy/haproxy/replicas.cfg', 'utf8');
  const file = join(scene.folder, 'replicas.cfg');
  writeFileSync(file, shipped.replace(/^backend winnow-first-2.*/ms, '').replaceAll(/^.*REPLICA_2.*\n/gm, ''));
  return startHaproxy(scene, [file, 'config/deploy/haproxy/ports.cfg'], onLine);
};

export const balanceInTurn: StartBalancer = (scene, onLine) =>
  startHaproxy(scene, ['config/deploy/haproxy/round-robin.cfg'], onLine);

function startHaproxy({ port, http }: GroupScene, files: readonly string[], onLine?: (line: string) => void) {
  const program = findHaproxy();
  if (program === undefined) throw new Error('This needs HAProxy. Run `npm run test:setup`.');
  const env = {
    ...process.env,
    ...Object.fromEntries(HOSTS.map((host, at) => [`REPLICA_${at}`, host])),
    BIND_ADDRESS: '127.0.0.1',
    REPLICAS: '2',
    HTTP_PORT: String(http),
    KAFKA_PORTS: String(port),
  };
  const child = spawn(...endingWithUs('KILL', program, ['-db', ...files.flatMap((file) => ['-f', file])]), { env });
  const closed = once(child, 'close');
  createInterface(child.stdout).on('line', (line) => line.includes(' winnow-ports ') && onLine?.(line));
  createInterface(child.stderr).on('line', (line) => /ALERT.*(config|bind)/.test(line) && console.error(line));
  return () => (child.kill(), closed);
}
