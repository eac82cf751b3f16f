/**
 * Connect's `JsonConverter`, Spring's JSON deserializer and Confluent's validating one read private views that hide
 * fields. Where `view create` gives advice, the test takes it from what was printed.
 */
import { Kafka, logLevel, type Message, type Producer } from 'kafkajs';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { winnow } from '../../support/command.js';
import { MockRegistry } from '../../support/mock-registry.js';
import type { Client } from '../clients/clients.js';
import { INSTALLS, type Install } from '../clients/installs.js';
import { Reader } from '../clients/reader.js';
import { eventually } from '../proxy/scene.js';
import { loginOf, rightsToCreate, Stage } from './stage.js';

const BASES = ['all-connect', 'all-spring', 'all-jsonschema'];
const TIMEOUT_MS = 240_000;
const EMAIL = 'ann@example.org';

/** The Python reader needs some message, also for other formats: `message M {}` in the file `m`. */
const READER_PROTO = Buffer.from('0a016d22030a014d', 'hex').toString('base64');

const registry = new MockRegistry();
let stage: Stage;
let producer: Producer;
let groups = 0;

beforeAll(async () => {
  await registry.start();
  stage = await Stage.start({ users: ['analyst'] });
  for (const base of BASES) await stage.scene.official.createTopic(base);
  await stage.grant('winnow', ['Read', 'topic', 'all-*'], ...rightsToCreate('eu-*'));
  await stage.grant('analyst', ['Read', 'topic', 'eu-*'], ['Read', 'group', '*']);
  await stage.listen({ WINNOW_KAFKA_PRIVATE_BASES: BASES.join(), WINNOW_SCHEMAS_REGISTRY_URL: registry.url });
  producer = new Kafka({ brokers: [stage.scene.broker.address], logLevel: logLevel.NOTHING }).producer();
  await producer.connect();
}, TIMEOUT_MS);

afterAll(async () => {
  await producer.disconnect();
  await stage.scene.stop();
  await registry.stop();
});

/** Returns what the command printed, on one line. */
async function createView(view: string, topic: string, ...lists: string[]): Promise<string> {
  const words = ['view', 'create', view, '--topic', topic, '--private', ...lists, '--address', stage.scene.httpAddress];
  const { code, out, error } = await winnow(words);
  expect(code, error).toBe(0);
  return `${out} ${error}`.replaceAll(/\s+/g, ' ');
}

function read(install: Install, topics: string, ...settings: string[]): Reader {
  const client: Client = { name: 'a deserializer', ...install, commits: 'match', settings };
  const access = { login: loginOf('analyst'), env: { READER_REGISTRY: registry.url, READER_PROTO } };
  const reader = new Reader(client, stage.scene.address, topics, `app-${++groups}`, access);
  onTestFinished(() => reader.stop('SIGKILL'));
  return reader;
}

it("Connect's JsonConverter reads every kind of envelope, as a key and as a value", async () => {
  const decimal = { type: 'bytes', name: 'org.apache.kafka.connect.data.Decimal', parameters: { scale: '2' } };
  const fields = [
    { field: 'total', ...decimal },
    { field: 'email', type: 'string', default: EMAIL },
  ];
  const payload = { total: 'AfQ=', email: EMAIL };
  const withoutSchema = JSON.stringify({ schema: null, payload });
  const envelopes = [
    [withoutSchema, '{total=AfQ=}'],
    [withoutSchema.replace('{', '{"payload":{},'), '{total=AfQ=}'],
    [JSON.stringify({ payload, schema: { fields, type: 'struct', doc: EMAIL } }), 'Struct{total=5.00}'],
    [JSON.stringify({ schema: { type: 'struct', optional: false, fields }, payload }), 'Struct{total=5.00}'],
  ] as const;
  const messages = envelopes.map(([value]): Message => ({ key: value, value }));
  await producer.send({ topic: 'all-connect', messages });
  await createView('eu-kept', 'all-connect', '--keep', 'payload.payload.total,record.key.payload.total');
  await createView(
    'eu-hidden',
    'all-connect',
    '--keep',
    '*,record.key.*',
    '--hide',
    'payload.payload.email,record.key.payload.email',
  );
  // Each key repeats its value, so the key's total shows a text of the hidden payload.
  await createView('eu-none', 'all-connect', '--keep', 'record.key.payload.total', '--overrule', 'still_visible');

  const converters = ['key', 'value'].map((part) => `${part}.converter=org.apache.kafka.connect.json.JsonConverter`);
  await read(INSTALLS.connect, 'eu-kept,eu-hidden,eu-none', ...converters).expectLines(
    envelopes.flatMap(([, shown], offset) => [
      `eu-kept 0 ${offset} ${shown}`,
      `eu-hidden 0 ${offset} ${shown}`,
      `eu-none 0 ${offset} ${shown.replace(/\{.*/, '{}')}`,
    ]),
  );
});

it("Spring's JSON deserializer fails without its headers, and reads after either advice of the check", async () => {
  // Its serializer writes these for a map. At its defaults, the deserializer trusts only Java's own classes.
  const headers = {
    __TypeId__: 'java.util.LinkedHashMap',
    __ContentTypeId__: 'java.lang.Object',
    __KeyTypeId__: 'java.lang.Object',
  };
  await producer.send({
    topic: 'all-spring',
    messages: [{ value: JSON.stringify({ id: 'a', email: EMAIL }), headers }],
  });
  const deserializer = 'value.deserializer=org.springframework.kafka.support.serializer.JsonDeserializer';

  const printed = await createView('eu-bare', 'all-spring', '--keep', 'id');
  const failing = read(INSTALLS.spring, 'eu-bare', deserializer);
  await eventually(() => expect(failing.errors[0]).toContain('Value Deserializers with error'));
  await failing.stop('SIGKILL');

  const [, paths, settings] = /add `(\S+)` to `keep`, or have consumers set (\S+ and \S+)\./.exec(printed)!;
  expect(await createView('eu-typed', 'all-spring', '--keep', `id,${paths}`)).not.toContain('Spring');
  await read(INSTALLS.spring, 'eu-typed', deserializer).expectLines(['eu-typed 0 0 {id=a}']);
  const advised = settings!.replace('CLASS', () => 'SpringReader$Order').split(' and ');
  await read(INSTALLS.spring, 'eu-bare', deserializer, ...advised).expectLines(['eu-bare 0 0 Order[id=a, email=null]']);
});

it("Confluent's deserializer for Python finds the empty values valid, also in a referenced schema", async () => {
  const requiring = (properties: object): string =>
    JSON.stringify({ type: 'object', properties, required: Object.keys(properties) });
  const user = requiring({
    name: { type: 'string', minLength: 2 },
    age: { type: 'integer', minimum: 18 },
    mails: { type: 'array', minItems: 1, items: { type: 'string', format: 'email' } },
  });
  registry.add('user.json', user, [], 'JSON');
  const order = requiring({ buyer: { $ref: 'user.json' }, seller: { $ref: 'user.json' } });
  registry.add(1, order, ['user.json'], 'JSON', { subject: 'all-jsonschema-value' });
  const ann = { name: 'Ann', age: 40, mails: [EMAIL] };
  const value = Buffer.concat([Buffer.of(0, 0, 0, 0, 1), Buffer.from(JSON.stringify({ buyer: ann, seller: ann }))]);
  await producer.send({ topic: 'all-jsonschema', messages: [{ value }] });

  expect(await createView('eu-jsonschema', 'all-jsonschema', '--keep', 'buyer.age')).not.toContain('validation');
  const empty = { name: 'xx', age: 18, mails: ['hidden@hidden.invalid'] };
  const shown = { key: null, value: { buyer: { ...empty, age: 40 }, seller: empty }, headers: [] };
  await read(INSTALLS.deserializing, 'eu-jsonschema').expectLines([`eu-jsonschema 0 0 ${JSON.stringify(shown)}`]);
});
