/** The manual's examples for callers of a service with mutual TLS: real Prometheus, and the client with real undici. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, symlinkSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { blocksOf, ROOT } from '../../docs/pages.js';
import { issueIdentity } from '../../support/certificates.js';
import { freePorts } from '../../support/free-ports.js';
import { HttpTls } from '../../support/http-tls.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { Host, PAGE_BLOCKS, run, serve } from './host.js';

const tls = new HttpTls();
const FILES = { 'ca.pem': tls.ca.cert, 'client.pem': tls.client.cert, 'client.key': tls.client.key };

function copyTo(host: Host, files: Record<string, string>): void {
  for (const [name, path] of Object.entries(files)) host.write(name, readFileSync(path, 'utf8'));
}

/** Returns its port. */
async function serveAs(name: string, host: Host): Promise<string> {
  const { cert, key } = issueIdentity(tls.folder, name, '/CN=winnow', tls.ca, [name]);
  const own = { WINNOW_HTTP_TLS_CERT: cert, WINNOW_HTTP_TLS_KEY: key, WINNOW_STORES_DATA: host.root };
  const { address } = await serve(['winnow', 'serve'], host.withWinnow({ ...TEST_SETTINGS, ...tls.mutual, ...own }));
  copyTo(host, FILES);
  return new URL(address).port;
}

it('Prometheus scrapes', async () => {
  const host = new Host();
  const targets = [`127.0.0.1:${await serveAs('winnow.example', host)}`];
  const added = parse(PAGE_BLOCKS.find(({ file }) => file === 'scrape-tls.yml')!.text);
  const job = { job_name: 'winnow', scrape_interval: '2s', static_configs: [{ targets }], ...added };
  host.write('prometheus.yml', JSON.stringify({ scrape_configs: [job] }));
  const address = `127.0.0.1:${await freePorts(1)}`;
  const prometheus = spawn(
    'prometheus',
    [`--web.listen-address=${address}`, '--config.file=prometheus.yml', '--storage.tsdb.path=data'],
    { cwd: host.root, stdio: 'ignore' },
  );
  const closed = once(prometheus, 'close');
  onTestFinished(async () => {
    prometheus.kill();
    await closed;
  });
  const up = async (): Promise<unknown> => (await fetch(`http://${address}/api/v1/query?query=up`)).json();
  const one = { data: { result: [{ value: [expect.anything(), '1'] }] } };
  await vi.waitFor(async () => expect(await up()).toMatchObject(one), { timeout: 60_000, interval: 500 });
});

it('the TypeScript client gets in, and names the cause of each mistake', async () => {
  const host = new Host();
  const port = await serveAs('localhost', host);
  const { text } = blocksOf('docs/reference/client.md').find(({ file }) => file === 'mutual-tls.mjs')!;
  host.write('example.mjs', text);
  host.write('package.json', '{}');
  await run(['npm', 'install', '--no-audit', '--no-fund', '--ignore-scripts', 'undici@7'], { cwd: host.root });
  symlinkSync(ROOT, host.path('node_modules/winnow'));
  const call = (origin = 'https://localhost'): Promise<string> =>
    run([process.execPath, 'example.mjs'], { cwd: host.root, env: { WINNOW_ADDRESS: `${origin}:${port}` } });
  expect(await call()).toContain("name: 'data'");

  const mistakes: [string, Record<string, string>, string?][] = [
    ['Write https://', {}, 'http://localhost'],
    ['a certificate for another host', {}, 'https://127.0.0.1'],
    ['has its own CAs, add it there', { 'ca.pem': tls.client.cert }],
    ["aren't swapped", { 'client.pem': tls.client.key, 'client.key': tls.client.cert }],
    ["aren't swapped", { 'client.key': tls.client.cert }],
    ['belong together', { 'client.key': tls.server.key }],
  ];
  for (const [words, files, origin] of mistakes) {
    copyTo(host, { ...FILES, ...files });
    await expect(call(origin)).rejects.toThrow(new RegExp(`${words}.*retryable: false`, 's'));
  }
});
