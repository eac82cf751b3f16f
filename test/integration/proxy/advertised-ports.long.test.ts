/** A real client reaches the proxy through relays that have other ports, as behind a NodePort. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { PATIENT_SETTINGS, startService } from '../../support/service-process.js';
import { startDelayingRelay } from '../../support/delaying-relay.js';
import { freePorts } from '../../support/free-ports.js';
import { startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { Host } from '../deploy/host.js';

it('kcat is told the mapped ports, and writes and reads through them', { timeout: 300_000 }, async () => {
  const broker = await startKafkaBroker({ settings: ['auto.create.topics.enable=true'] });
  onTestFinished(() => broker.stop());
  const ports = await freePorts(2);
  const relays = await Promise.all(ports.map((port) => startDelayingRelay({ port })));
  onTestFinished(() => relays.forEach((relay) => relay.stop()));
  const host = new Host();
  const settings = {
    ...PATIENT_SETTINGS,
    WINNOW_POOL_WORKERS: '1',
    WINNOW_CATALOG_FILE: host.path('catalog.db'),
    WINNOW_KAFKA_BROKER: broker.address,
    WINNOW_KAFKA_LISTEN: `127.0.0.1:${ports[0]}`,
    WINNOW_KAFKA_PORTS: `1=${ports[1]}`,
    WINNOW_KAFKA_ADVERTISED_PORTS: relays.map(({ port }, at) => `${ports[at]}=${port}`).join(),
  };
  const service = await startService(settings, [], 'dist/src/cli/main.js');
  onTestFinished(() => service.stop());
  const common = ['-b', `127.0.0.1:${relays[0]!.port}`, '-t', 'events', '-m', '60', '-d', 'broker'];
  const kcat = (...more: string[]) => promisify(execFile)('kcat', [...common, ...more], { timeout: 120_000 });

  host.write('record', 'alarm');
  await kcat('-P', host.path('record'));
  const { stdout, stderr } = await kcat('-C', '-c', '1');
  expect(stdout).toBe('alarm\n');
  const dialled = [...stderr.matchAll(/Connecting to ipv4#127\.0\.0\.1:(\d+)/g)].map(([, port]) => Number(port));
  expect(new Set(dialled)).toEqual(new Set(relays.map(({ port }) => port)));
});
