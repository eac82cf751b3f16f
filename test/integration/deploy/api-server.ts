/** A real kube-apiserver with its etcd, on loopback. It has no controllers and no nodes, so no pod runs. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, vi } from 'vitest';
import { KUBERNETES } from '../../setup/conda.js';
import { makeIdentity } from '../../support/certificates.js';
import { freePorts } from '../../support/free-ports.js';
import { endingWithUs } from '../../support/installed.js';
import type { Manifest } from './chart.js';
import { Host } from './host.js';

export interface ApiServer {
  /** The options that lead Helm to it. */
  readonly helmOptions: readonly string[];
  /** Gets `path`, or posts `body` to it. Rejects at an error or a warning. */
  ask(path: string, body?: object): Promise<Manifest>;
}

/** The server ends with the test. Its Services get their addresses from the family of `address`. */
export async function startApiServer(address: '127.0.0.1' | '::1'): Promise<ApiServer> {
  const host = new Host();
  const [port, ...etcdPorts] = await freePorts(3);
  const [clients, peers] = etcdPorts.map((one) => `http://127.0.0.1:${one}`);
  const url = `https://${address === '::1' ? '[::1]' : address}:${port}`;
  const { cert, key } = makeIdentity(host.root, 'api');
  const token = randomUUID();
  host.write('tokens.csv', `${token},admin,admin,system:masters`, 0o600);

  let log = '';
  const start = (program: string, options: object): void => {
    const parameters = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
    const child = spawn(...endingWithUs('KILL', join(KUBERNETES.folder, 'bin', program), parameters), {
      cwd: host.root,
      env: { PATH: process.env['PATH'] },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    child.stderr.on('data', (chunk: Buffer) => (log = (log + chunk.toString()).slice(-2000)));
    const closed = once(child, 'close');
    onTestFinished(async () => {
      child.kill('SIGKILL');
      await closed;
    });
  };
  start('etcd', {
    'listen-client-urls': clients,
    'advertise-client-urls': clients,
    'listen-peer-urls': peers,
    'initial-advertise-peer-urls': peers,
    'initial-cluster': `default=${peers}`,
  });
  start('kube-apiserver', {
    'etcd-servers': clients,
    // By default it listens on all addresses, and allows everything.
    'bind-address': address,
    'advertise-address': address,
    'secure-port': port,
    'authorization-mode': 'RBAC',
    'token-auth-file': 'tokens.csv',
    // An endpoint can't be on loopback.
    'endpoint-reconciler-type': 'none',
    'service-cluster-ip-range': address === '::1' ? '2001:db8::/112' : '192.0.2.0/24',
    'tls-cert-file': cert,
    'tls-private-key-file': key,
    'service-account-issuer': url,
    'service-account-key-file': cert,
    'service-account-signing-key-file': key,
  });

  const ask: ApiServer['ask'] = async (path, body) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const options = { method: body ? 'POST' : 'GET', headers, ca: readFileSync(cert), servername: 'localhost' };
    const [reply] = await once(request(url + path, options).end(JSON.stringify(body)), 'response');
    const answer = await text(reply);
    expect(reply.statusCode, answer).toBeLessThan(300);
    expect(reply.headers.warning).toBeUndefined();
    return reply.headers['content-type'] === 'application/json' ? JSON.parse(answer) : answer;
  };
  await vi
    .waitFor(() => ask('/readyz'), { timeout: 90_000, interval: 250 })
    .catch((thrown) => expect.fail(`${thrown}\n${log}`));
  const access = { apiserver: url, token, 'ca-file': cert, 'tls-server-name': 'localhost' };
  return { ask, helmOptions: Object.entries(access).map(([name, value]) => `--kube-${name}=${value}`) };
}
