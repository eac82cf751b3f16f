/**
 * compose.yaml, with the commands of docs/operating/deploy.md. No container runs: each service is a process on
 * loopback.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { read } from '../../docs/pages.js';
import { freePorts } from '../../support/free-ports.js';
import { KAFKA_VERSION, startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { blockWith, DEPLOY, Host, PAGE_BLOCKS, run, serve, type Variables } from './host.js';

interface Container {
  readonly image?: string;
  readonly environment: Variables;
  readonly ports: readonly string[];
  readonly volumes: readonly string[];
}

const SERVICES: Record<'kafka' | 'winnow' | 'prometheus', Container> = parse(
  read('config/deploy/compose.yaml'),
).services;

it('publishes ports on loopback only, each under its own number', () => {
  for (const { ports } of Object.values(SERVICES))
    for (const port of ports) expect(port).toMatch(/^127\.0\.0\.1:(\d+):\1$/);
});

it('has settings with which a consumer on the host reads a view', async () => {
  const { kafka, winnow } = SERVICES;
  const host = new Host();
  mkdirSync(host.path(winnow.volumes[0]!.split(':')[1]!), { recursive: true });
  const asWritten = Object.entries(winnow.environment).map(([name, value]) => [name, host.local(value)]);
  const inImage = { WINNOW_HTTP_HOST: '0.0.0.0', ...Object.fromEntries(asWritten) };
  await run(['winnow', 'config', 'check'], host.withWinnow(inImage));

  const ports = ['9092', '9093', '9094', '9192'];
  const free = await freePorts(ports.length);
  const onLoopback = (text: string): string =>
    text
      .replaceAll(/\b(0\.0\.0\.0|kafka)(?=:\d)/g, '127.0.0.1')
      .replaceAll(new RegExp(`\\b(${ports.join('|')})\\b`, 'g'), (port) => String(free[ports.indexOf(port)]));
  // Kafka's image turns KAFKA_NODE_ID into node.id.
  const { KAFKA_LOG_DIRS: dataFolder, ...environment } = kafka.environment;
  const settings = Object.entries(environment).map(
    ([name, value]) =>
      `${name.slice('KAFKA_'.length).toLowerCase().replaceAll('_', '.')}=${onLoopback(host.local(value))}`,
  );
  expect(kafka.image).toBe(`apache/kafka:${KAFKA_VERSION}`);
  // The test's broker keeps its own data folder.
  expect(kafka.volumes.map((volume) => volume.split(':')[1])).toContain(dataFolder);
  const broker = await startKafkaBroker({ settings });
  onTestFinished(() => broker.stop());
  const variables = Object.fromEntries(asWritten.map(([name, value]) => [name, onLoopback(value!)]));
  const { address } = await serve(['winnow', 'serve'], host.withWinnow({ ...variables, ...TEST_SETTINGS }));

  const [, commands] = blockWith('docker compose up').split(/^docker compose up.*\n/m);
  for (const [used] of commands!.matchAll(/127\.0\.0\.1:\d+/g))
    expect([kafka.ports, winnow.ports].join()).toContain(used);
  const script = onLoopback(commands!.replace('docker compose exec winnow ', ''));
  const output = await run(['bash', '-ec', script], host.withWinnow({ ...variables, WINNOW_ADDRESS: address }));
  expect(output.match(/^\{.*/gm)).toEqual(['{"mode":"safe"}']);
});

it("mounts files that pass promtool, as does the page's example with a key", async () => {
  const host = new Host();
  for (const [from, to] of SERVICES.prometheus.volumes.map((volume) => volume.split(':')))
    if (from!.startsWith('./')) host.write(to!, readFileSync(join(DEPLOY, from!), 'utf8'));
  host.write('/etc/prometheus/page.yml', PAGE_BLOCKS.find(({ file }) => file === 'prometheus.yml')!.text);
  host.write('/etc/prometheus/prometheus.key', 'key');
  for (const file of ['prometheus.yml', 'page.yml']) {
    const said = await run(['promtool', 'check', 'config', host.path(`/etc/prometheus/${file}`)]);
    expect(said).toMatch(/[1-9]\d* rules found/);
  }
});

it('has alerts that the page turns into a PrometheusRule', async () => {
  const { text } = PAGE_BLOCKS.find((block) => block.text.includes('kind: PrometheusRule'))!;
  const rule = await run(['bash', '-ec', text.replace('kubectl apply -f -', 'cat')], { cwd: join(DEPLOY, '../..') });
  expect(parse(rule).spec).toEqual({ groups: parse(read('config/deploy/alerts.yaml')).groups });
});
