/** Connections that run out, in Winnow or at the broker, are counted and explained. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../../../src/connectors/kafka/protocol/messages.js';
import { serviceWith, stopServices } from '../../../support/http-service.js';
import { newFolder, removeFolders } from '../../../support/scan/column-store.js';
import { HOST, loginOf, MockBroker, RawClient, text, until } from '../relay/stage.js';

afterEach(() => stopServices().then(removeFolders));

async function serve(broker: string, env: Record<string, string> = {}) {
  const { address, kafkaAddress, lines } = await serviceWith({
    WINNOW_KAFKA_LISTEN: `${HOST}:0`,
    WINNOW_KAFKA_BROKER: broker,
    WINNOW_CATALOG_FILE: join(newFolder(), 'catalog.db'),
    ...env,
  });
  const connect = () => new RawClient(Number(kafkaAddress!.split(':')[1]));
  return { lines, connect, metrics: async () => (await (await fetch(`${address}/metrics`)).text()).split('\n') };
}

it('names the user who holds all connections, and counts them and the refusal', async () => {
  const broker = await MockBroker.start();
  broker.answers.SaslHandshake = ({ version }) => SASL_HANDSHAKE.reply.write({ error: 0 }, version);
  broker.answers.SaslAuthenticate = ({ version }) => SASL_AUTHENTICATE.reply.write({ error: 0 }, version);
  const { lines, connect, metrics } = await serve(`${HOST}:${broker.port}`, { WINNOW_KAFKA_CONNECTIONS_MAX: '3' });
  for (const user of ['bob', 'ann', 'ann']) {
    const client = connect();
    await client.ask('SaslHandshake', 1, text('PLAIN'));
    await client.ask('SaslAuthenticate', 1, loginOf('secret', user));
  }
  await connect().closed;
  expect(lines).toContainEqual(expect.objectContaining({ held_by: 'the user ann (2), the user bob (1)' }));
  expect(await metrics()).toContain('winnow_kafka_connections 3');
  expect(await metrics()).toContain('winnow_kafka_connections_refused_total{reason="connections_max"} 1');
});

it.each([
  ['kafka', 'end', 'true'],
  ['kafka', 'resetAndDestroy', 'true'],
  ['kafkas', 'end', 'true'],
  ['kafkas', 'resetAndDestroy', 'false'],
] as const)('names max.connections.per.ip if %s:// hangs up with %s (fetch_once %s)', async (scheme, hangUp, isOn) => {
  const broker = createServer((socket) => socket.on('error', () => {}).once('data', () => socket[hangUp]()));
  await once(broker.listen(0, HOST), 'listening');
  onTestFinished(() => void broker.close());
  const url = `${scheme}://${HOST}:${(broker.address() as AddressInfo).port}`;
  const { lines, connect, metrics } = await serve(url, { WINNOW_KAFKA_FETCH_ONCE: isOn });
  expect(await connect().ask('ApiVersions', 0)).toBeUndefined();
  for (const about of ['connection was closed', "can't list the brokers"])
    await until(() => expect(lines.find(({ message }) => message.includes(about))?.['reason']).toMatch(/per\.ip/));
  expect(await metrics()).toContain('winnow_kafka_connections_refused_total{reason="broker_closed"} 1');
});
