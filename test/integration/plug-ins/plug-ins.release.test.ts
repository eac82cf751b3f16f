/** The plug-in of examples/nats/ in a real NATS server, and both plug-ins behind the proxies of the manual. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setDefaultCACertificates } from 'node:tls';
import { afterEach, describe, expect, it } from 'vitest';
import { blocksOf } from '../../docs/pages.js';
import { freePorts } from '../../support/free-ports.js';
import { eventually, serviceWith, stopServices } from '../../support/http-service.js';
import { HttpTls } from '../../support/http-tls.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { shippedConfig, startHaproxy } from '../deploy/haproxy.js';
import { startNginx } from '../deploy/nginx.js';
import { startAedesBroker } from './aedes-broker.js';
import { KEYS } from './keys.js';
import { serveManySubscribers } from './many-subscribers.js';
import { startNatsBroker } from './nats-broker.js';
import { NATS_FOLDER } from './nats-program.js';
import type { Relay } from './relay.js';

const tls = new HttpTls();
// A release test has its own process.
setDefaultCACertificates([readFileSync(tls.ca.cert, 'utf8')]);

afterEach(stopServices);

async function behindHaproxy(relay: Relay): Promise<string> {
  const [port] = (await freePorts(1)) as [number];
  const replicas = { REPLICA_0: '127.0.0.1', REPLICA_1: '127.0.0.1', HTTP_PORT: `${relay.port}` };
  await startHaproxy(
    shippedConfig('http.cfg'),
    { ...replicas, HTTPS_PORT: `${port}`, SERVER_PEM: tls.server.both },
    port,
  );
  return `https://127.0.0.1:${port}`;
}

async function behindNginx(relay: Relay): Promise<string> {
  const [port] = (await freePorts(1)) as [number];
  const { text } = blocksOf('docs/operating/reverse-proxy.md').find(({ file }) => file === 'winnow-nginx.conf')!;
  await startNginx(text.replaceAll(':7373', `:${relay.port}`), port);
  return `http://127.0.0.1:${port}`;
}

const startNats = (address: string) => startNatsBroker({ WINNOW_ADDRESS: address, SSL_CERT_FILE: tls.ca.cert });

it.each([
  ['NATS', 'no proxy', startNats, async (relay: Relay) => relay.address],
  ['NATS', 'HAProxy', startNats, behindHaproxy],
  ['NATS', 'nginx', startNats, behindNginx],
  ['Aedes', 'HAProxy', startAedesBroker, behindHaproxy],
  ['Aedes', 'nginx', startAedesBroker, behindNginx],
])('gives each of 1,000 subscribers of %s exactly its messages through %s', (_broker, _proxy, start, addressOf) =>
  serveManySubscribers(async (relay) => start(await addressOf(relay))),
);

describe('the NATS example', () => {
  it('starts its own Winnow, which ends with it', async () => {
    const nats = await startNatsBroker(TEST_SETTINGS);
    const got: string[] = [];
    await nats.subscribe('total > 20', (subject) => got.push(subject));
    for (const total of [15, 40]) await nats.publish(`orders.${total}`, `{"total":${total}}`);
    await eventually(() => got.length > 0);
    expect(got).toEqual(['orders.40']);
    await nats.stop();
    await expect(fetch(`${nats.address}/livez`)).rejects.toThrow();
  });

  it('refuses a filter that would close the channel, and lets no filter mistake a message that was too large for an empty one', async () => {
    const nats = await startNats((await serviceWith()).address);
    await expect(nats.subscribe(`a == "${'x'.repeat(9 * 2 ** 20)}"`, () => undefined)).rejects.toThrow('64 KiB');
    const got: number[] = [];
    for (const filter of ['record.size < 10', '!search("x")'])
      await nats.subscribe(filter, (_subject, bytes) => got.push(bytes));
    for (const payload of ['x'.repeat(9 * 2 ** 20), '1']) await nats.publish('orders.a', payload);
    await eventually(() => got.length > 1);
    expect(got).toEqual([1, 1]);
  });

  it('logs the status with which Winnow refuses its key', async () => {
    const nats = await startNatsBroker({ WINNOW_ADDRESS: (await serviceWith(KEYS)).address, WINNOW_TOKEN: 'wrong' });
    await eventually(() => nats.log.length > 0);
    expect(nats.log[0]).toContain('401');
  });

  it('is formatted by gofmt', () => {
    expect(execFileSync('gofmt', ['-l', NATS_FOLDER], { encoding: 'utf8' })).toBe('');
  });
});
