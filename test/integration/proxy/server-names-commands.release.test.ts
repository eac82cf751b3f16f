/** What the commands say about `kafka.server_names`, with the built service in front of a mock broker. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { startService } from '../../support/service-process.js';
import type { CheckReport } from '../../../src/cli/admin/kafka-report.js';
import { HOST, MockBroker } from '../../views/proxy/relay/stage.js';
import { makeIdentity } from '../../support/certificates.js';
import { MAIN, winnow } from '../../support/command.js';
import { UiProcess } from '../../support/console/ui-process.js';
import { freePorts } from '../../support/free-ports.js';
import { removeFolders } from '../../support/scan/column-store.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { Host } from '../deploy/host.js';

const NAMES = 'broker-{node}.winnow.test';
const ALL = ['kafka.winnow.test', 'broker-1.winnow.test', 'broker-2.winnow.test', 'broker-3.winnow.test'] as const;
const [BOOTSTRAP, ONE, TWO, THREE] = ALL;

afterEach(() => void vi.unstubAllEnvs());

/** Returns a configuration file for three brokers. Commands trust its certificate, which has the names `certified`. */
async function configure(certified: readonly string[], keys: object = {}): Promise<string> {
  const [host, broker] = [new Host(), await MockBroker.start()];
  broker.nodes.set(2, broker.port).set(3, broker.port);
  const { cert, key } = makeIdentity(host.root, 'proxy', 2, certified);
  vi.stubEnv('NODE_EXTRA_CA_CERTS', cert);
  const lines = Object.entries({
    listen: `${HOST}:${(await freePorts(1))[0]}`,
    broker: `${HOST}:${broker.port}`,
    advertised_host: BOOTSTRAP,
    server_names: NAMES,
    tls_cert: cert,
    tls_key: key,
    ...keys,
  }).map(([name, value]) => `${name} = ${JSON.stringify(value)}`);
  host.write('winnow.toml', ['[catalog]', `file = "${host.path('catalog.db')}"`, '[kafka]', ...lines].join('\n'));
  return host.path('winnow.toml');
}

/** Starts the service. The result runs `winnow kafka check`, which must say the same with and without the file. */
async function checkerOf(file: string): Promise<(resolving: readonly string[]) => Promise<CheckReport>> {
  const service = await startService({ ...TEST_SETTINGS, WINNOW_POOL_WORKERS: '1', WINNOW_CONFIG: file }, [], MAIN);
  onTestFinished(() => service.stop());
  async function check(...more: string[]): Promise<CheckReport> {
    const { code, out } = await winnow(['kafka', 'check', '--json', '--address', service.address, ...more]);
    const report: CheckReport = JSON.parse(out);
    expect(code).toBe(report.problems.length === 0 ? 0 : 1);
    return report;
  }
  return async (resolving) => {
    vi.stubEnv('NODE_OPTIONS', `--import "${join(MAIN, '../../../test/support/loopback-names.js')}"`);
    vi.stubEnv('TEST_HOSTS', resolving.join());
    const report = await check();
    expect(await check('--config', file)).toMatchObject(report);
    return report;
  };
}

it("kafka check names each host that doesn't resolve or that the certificate lacks", async () => {
  const check = await checkerOf(await configure([BOOTSTRAP, ONE, TWO]));
  expect((await check([BOOTSTRAP, ONE, THREE])).problems).toEqual([
    expect.stringContaining(`${TWO} of broker 2 (kafka.server_names) doesn't resolve. Add a DNS record`),
    expect.stringContaining(`${THREE} of broker 3 (kafka.server_names) isn't in the certificate`),
  ]);
  expect((await check([])).problems).toEqual([
    expect.stringContaining(`${BOOTSTRAP} for bootstrap.servers (kafka.advertised_host) doesn't resolve`),
  ]);
});

it("kafka check goes through the balancer's port, and says if that is closed", async () => {
  const balancer = createServer((client) => pipeline(client, connect(own!, HOST), client, () => client.destroy()));
  onTestFinished(() => void balancer.close());
  await once(balancer.listen(0, HOST), 'listening');
  const { port } = balancer.address() as AddressInfo;
  const [own] = await freePorts(1);
  const check = await checkerOf(
    await configure(['*.winnow.test'], { listen: `${HOST}:${own}`, server_names: `${NAMES}:${port}` }),
  );
  expect(await check(ALL)).toMatchObject({
    bootstrap_servers: `${BOOTSTRAP}:${port}`,
    brokers: [ONE, TWO, THREE].map((name) => ({ advertised: `${name}:${port}` })),
    problems: [],
  });
  balancer.close();
  expect((await check(ALL)).problems).toEqual([expect.stringContaining(`refuses connections on port ${port}`)]);
});

it('both checks point to a forgotten kafka.advertised_host', async () => {
  const file = await configure(['*.winnow.test'], { advertised_host: '' });
  expect(await winnow(['config', 'check', '--config', file])).toMatchObject({
    code: 0,
    error: expect.stringMatching(/^warning: .* Set kafka\.advertised_host/),
  });
  const check = await checkerOf(file);
  expect((await check(ALL)).problems).toEqual([
    expect.stringContaining(`${HOST} for bootstrap.servers (kafka.advertised_host) isn't in the certificate`),
  ]);
});

it("winnow ui takes the service's file, and leaves the names out of its own proxy", async () => {
  const ui = new UiProcess(['--no-open', '--config', await configure(['*.winnow.test'])]);
  onTestFinished(() => ui.stop().then(removeFolders));
  await ui.ready();
  const reply = await fetch(`${ui.address}/v1/kafka`, { headers: { authorization: `Bearer ${ui.secret}` } });
  expect(await reply.json()).toMatchObject({ address: expect.stringContaining(HOST), tls: false });
});

it.each(['config check', 'serve'])('%s refuses a certificate without the name of any broker', async (command) => {
  vi.stubEnv('WINNOW_HTTP_PORT', '0');
  expect(await winnow([...command.split(' '), '--config', await configure([BOOTSTRAP])])).toMatchObject({
    code: 2,
    error: expect.stringContaining(`doesn't cover ${NAMES}`),
  });
});
