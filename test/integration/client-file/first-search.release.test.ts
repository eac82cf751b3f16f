/** A file with which Kafka's own tools or kcat reach a real broker is all that a first search needs. */
import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { winnow } from '../../support/command.js';
import { KAFKA_PASSWORD, KAFKA_USER } from '../../support/kafka/kafka-broker-security.js';
import { writeKafkaTools } from '../../support/kafka/kafka-broker-tools.js';
import { Scene, type Topic } from '../proxy/scene.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-first-search-'));
const run = (command: string): string => execSync(command, { cwd: folder, stdio: 'pipe', encoding: 'utf8' });
const PASSWORD = 'a\\t"b @/%';
let scene: Scene;
let topic: Topic;

beforeAll(async () => {
  writeKafkaTools(folder);
  scene = await Scene.start({ isSecured: true });
  await scene.official.createUser('me', PASSWORD);
  topic = await scene.topic();
  await scene.write(topic, '..x..x');
}, 240_000);

afterAll(async () => {
  await scene.stop();
  rmSync(folder, { recursive: true });
});

function save(name: string, ...lines: string[]): void {
  const start = [
    `bootstrap.servers=${scene.broker.secure!.address}`,
    'security.protocol=SASL_SSL',
    'sasl.mechanism=SCRAM-SHA-512',
  ];
  writeFileSync(join(folder, name), [...start, ...lines, ''].join('\r\n'));
}

async function expectFound(file: string): Promise<void> {
  const { code, out, error } = await winnow(
    ['grep', 'level == "alarm"', topic.name, '--command-config', file],
    '',
    folder,
  );
  expect([code, out.trimEnd().split('\n').length], error).toEqual([0, 2]);
}

it.each(['JKS', 'PKCS12'])(
  'searches with a client.properties for SCRAM over TLS with a %s truststore',
  async (type) => {
    const { address, ca } = scene.broker.secure!;
    run(`keytool -importcert -noprompt -file ${ca} -keystore ca.${type} -storetype ${type} -storepass changeit`);
    save(
      'client.properties',
      `ssl.truststore.location=ca.${type}`,
      'ssl.truststore.password=changeit',
      'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\',
      String.raw`  username="me" password="a\\\\t\\"b @/%";`,
    );
    expect(run(`./kafka-topics --bootstrap-server ${address} --command-config client.properties --list`)).toContain(
      topic.name,
    );
    await expectFound('client.properties');
  },
);

it("searches with kcat's file", async () => {
  // An older librdkafka can't log in to Kafka 4 with SCRAM.
  const login = ['sasl.mechanism=PLAIN', `sasl.username=${KAFKA_USER}`, `sasl.password=${KAFKA_PASSWORD}`];
  save('kcat.conf', `ssl.ca.location=${scene.broker.secure!.ca}`, ...login);
  expect(run('kcat -F kcat.conf -L -m 30')).toContain(topic.name);
  await expectFound('kcat.conf');
});
