/** librdkafka's idempotent and transactional producers write through Winnow to a real broker that is 30 ms away. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { readRequest } from '../../../src/views/proxy/request.js';
import { HOST, onMessages } from '../../views/proxy/relay/stage.js';
import { confluentFolder } from '../../support/consumers/libraries.js';
import { startDelayingRelay } from '../../support/delaying-relay.js';
import { freePorts } from '../../support/free-ports.js';
import { eventually, Scene } from './scene.js';

const KINDS = { idempotent: { 'enable.idempotence': true }, transactional: { 'transactional.id': 'numbers' } };
const NAMES = Object.keys(KINDS);
const LOGIN = {
  'security.protocol': 'SASL_PLAINTEXT',
  'sasl.mechanism': 'PLAIN',
  'sasl.username': 'ann',
  'sasl.password': 'test',
};

/** Watches Winnow's connections to the broker. The sets have client ids. */
async function startTap(port: number) {
  const tap = {
    /** Those with three writes in flight. */
    overlapped: new Set<string>(),
    /** The same, on a connection that has logged in again since an earlier write. */
    reauthenticated: new Set<string>(),
    /** These lose their connection, and the replies, when the broker has answered the first of three writes. */
    toCut: new Set<string>(),
  };
  const server = createServer((winnow) => {
    const broker = connect(port, HOST);
    let [writes, hasWritten, isRenewed, client] = [0, false, false, ''];
    onMessages(winnow, (message) => {
      const { name, clientId } = readRequest(message);
      isRenewed ||= hasWritten && name === 'SaslAuthenticate';
      if (name === 'Produce') [writes, hasWritten, client] = [writes + 1, true, clientId];
    });
    onMessages(broker, () => {
      if (writes >= 3) {
        tap.overlapped.add(client);
        if (isRenewed) tap.reauthenticated.add(client);
        if (tap.toCut.delete(client)) winnow.destroy();
      }
      writes = Math.max(writes - 1, 0);
    });
    winnow
      .on('close', () => broker.destroy())
      .pipe(broker)
      .pipe(winnow);
  });
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => void server.close());
  return { ...tap, port: (server.address() as AddressInfo).port };
}

test('nothing is lost, repeated or reordered by a cut connection, a reauthentication or a shutdown', async () => {
  const port = (await freePorts(1))[0]!;
  const sasl = [
    'sasl.enabled.mechanisms=PLAIN',
    'plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="test";',
    'plain.connections.max.reauth.ms=3000',
  ];
  const scene = await Scene.start({
    ports: { USERS: { port, protocol: 'SASL_PLAINTEXT' } },
    settings: sasl.map((line) => `listener.name.users.${line}`),
  });
  onTestFinished(() => scene.stop());
  const relay = await startDelayingRelay({ port });
  onTestFinished(() => relay.stop());
  relay.roundTripMs = 30;
  const tap = await startTap(relay.port);
  const url = `kafka://ann:test@localhost:${port}?sasl=plain&connect_to=localhost:${port}=${HOST}:${tap.port}`;
  let service = await scene.serve({ WINNOW_KAFKA_BROKER: url });
  onTestFinished(() => service.stop());
  const producers = [];
  for (const [name, own] of Object.entries(KINDS)) {
    const topic = await scene.topic(2);
    const settings = {
      ...LOGIN,
      ...own,
      'bootstrap.servers': scene.address,
      'client.id': name,
      'batch.num.messages': 1,
      'reconnect.backoff.max.ms': 500,
    };
    const words = [join(import.meta.dirname, 'numbered_producer.py'), topic.name, '2', JSON.stringify(settings)];
    const run = promisify(execFile)('python3', words, { env: { ...process.env, PYTHONPATH: confluentFolder() } });
    onTestFinished(() => void run.child.kill('SIGKILL'));
    producers.push({ topic, run });
  }
  const expectAnew = (seen: Set<string>): Promise<void> => {
    seen.clear();
    return eventually(() => expect(seen).toEqual(new Set(NAMES)));
  };

  await expectAnew(tap.reauthenticated);
  for (const name of NAMES) tap.toCut.add(name);
  await eventually(() => expect(tap.toCut.size).toBe(0));
  await expectAnew(tap.overlapped);
  await service.stop();
  service = await scene.serve({ WINNOW_KAFKA_BROKER: url });
  await expectAnew(tap.overlapped);

  for (const { run } of producers) run.child.stdin!.end();
  for (const { topic, run } of producers) {
    const { count, errors } = JSON.parse((await run).stdout);
    expect(errors).toEqual([]);
    const written = topic.partitions.flatMap((partition) =>
      Array.from({ length: count }, (_, n) => `${partition} ${n}`),
    );
    await eventually(async () => {
      const { records } = await scene.log(topic, true);
      expect(records.map(({ partition, value }) => `${partition} ${value}`)).toEqual(written);
    });
  }
}, 300_000);
