/** A real HAProxy on 127.0.0.1, before three replicas that share their ports on other addresses of Linux's loopback. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { endingWithUs, findHaproxy } from '../../support/installed.js';
import { DEPLOY, Host, run, type Variables } from './host.js';

export const REPLICA_HOSTS = ['127.0.0.2', '127.0.0.3', '127.0.0.4'];

/** Moves the shipped files to these addresses. */
const ADDRESSES = {
  BIND_ADDRESS: '127.0.0.1',
  ...Object.fromEntries(REPLICA_HOSTS.map((host, at) => [`REPLICA_${at}`, host])),
};

const PATIENCE = { timeout: 60_000, interval: 100 };

export interface Haproxy {
  /** Its warnings so far, which tell of each replica that went down or came up. */
  log(): string;
  /** Waits until the last that the checks have said of a replica is `state`. */
  expectReplica(at: number, state: 'UP' | 'DOWN'): Promise<void>;
}

/** The files of config/deploy/haproxy/, one after the other. */
export function shippedConfig(...names: string[]): string {
  return names.map((name) => readFileSync(join(DEPLOY, 'haproxy', name), 'utf8')).join('');
}

/** Has HAProxy check a configuration, and fails at any warning. Returns the command that loads it. */
export async function checkConfig(config: string, variables: Variables = {}): Promise<string[]> {
  const program = findHaproxy();
  if (program === undefined) throw new Error('This test needs HAProxy. Run `TEST_SUITE=release npm run test:setup`.');
  const host = new Host();
  host.write('haproxy.cfg', config);
  const command = [program, '-dW', '-f', host.path('haproxy.cfg')];
  await run([...command, '-c'], { env: variables });
  return command;
}

/** Starts an HAProxy, which ends with the test, and waits until it listens on `port`. */
export async function startHaproxy(config: string, variables: Variables, port: number): Promise<Haproxy> {
  const env = { ...ADDRESSES, ...variables, PATH: process.env['PATH']! };
  const [program, ...parameters] = await checkConfig(config, env);
  const child = spawn(...endingWithUs('KILL', program!, [...parameters, '-db']), { env });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill();
    await closed;
  });
  let log = '';
  child.stdout.resume();
  child.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  await vi.waitFor(async () => {
    if (child.exitCode !== null) return;
    const socket = connect(port, ADDRESSES.BIND_ADDRESS);
    await once(socket, 'connect');
    socket.destroy();
  }, PATIENCE);
  if (child.exitCode !== null) throw new Error(`HAProxy ended with ${(await closed)[0]}: ${log}`);
  return {
    log: () => log,
    expectReplica: (at, state) =>
      vi.waitFor(() => {
        const changes = [...log.matchAll(new RegExp(`winnow-(?:checks|http)/replica-${at} is (UP|DOWN)`, 'g'))];
        expect(changes.at(-1)?.[1], log).toBe(state);
      }, PATIENCE),
  };
}
