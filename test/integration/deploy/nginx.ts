/** A real nginx on 127.0.0.1. It has its built-in defaults, and keeps its files in a temporary folder. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished, vi } from 'vitest';
import { endingWithUs, findNginx } from '../../support/installed.js';
import { Host, statusOf } from './host.js';

const TEMPORARY_FOLDERS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];

/** Starts an nginx with `location` in its server block, and waits until it answers. It ends with the test. */
export async function startNginx(location: string, port: number): Promise<void> {
  const program = findNginx();
  if (program === undefined) throw new Error('This test needs nginx. Run `npm run test:setup`.');
  const host = new Host();
  host.write(
    'nginx.conf',
    `daemon off; master_process off; pid nginx.pid; events {}
    http {
      access_log off;
      ${TEMPORARY_FOLDERS.map((name) => `${name}_temp_path ${name};`).join(' ')}
      server { listen 127.0.0.1:${port}; ${location} }
    }`,
  );
  const child = spawn(...endingWithUs('KILL', program, ['-p', host.root, '-e', 'stderr', '-c', 'nginx.conf']));
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await closed;
  });
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  await vi.waitFor(() => child.exitCode ?? statusOf(`http://127.0.0.1:${port}/livez`), { timeout: 60_000 });
  if (child.exitCode !== null) throw new Error(`nginx ended with ${(await closed)[0]}: ${log}`);
}
