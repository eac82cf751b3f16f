/**
 * Consumers at their defaults read private views that hide fields, while the producer adds a field. Each format has its
 * own base, `all-FORMAT`, and its view `eu-FORMAT`. CI has Avro and JSON, and no Connect.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { FieldDescriptorProto_Type, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import avro from 'avsc';
import { Kafka, logLevel, type Producer } from 'kafkajs';
import protobuf from 'protobufjs';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { winnow } from '../../support/command.js';
import { fuzzSample } from '../../support/fuzz-mode.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { releaseTest } from '../../support/release-test.js';
import { type Client, JAVA } from '../clients/clients.js';
import { INSTALLS } from '../clients/installs.js';
import { Reader } from '../clients/reader.js';
import { loginOf, rightsToCreate, Stage } from './stage.js';

type Order = Readonly<Record<string, string>>;

const SECRET = 'cases-only-0123456789abcdefghijklmnopqrstuvwxyz';
const USER = 'USER-42';
/** The hash of `USER`, as the case `hash-joins` of the corpus has it. */
const HASH = '9457e6a3-0501-8640-bd94-fa6c44c80101';
const FIRST: Order = { id: 'first', region: 'eu', user: USER, email: 'ann@example.org' };
const LATER: Order = { ...FIRST, id: 'later', phone: '555-0100' };
const TIMEOUT_MS = 240_000;

const PYTHON: Client = { name: 'confluent-kafka with deserializers', ...INSTALLS.deserializing, commits: 'match' };
const CONNECT: Client = {
  name: 'Connect',
  ...INSTALLS.connect,
  commits: 'match',
  settings: ['value.converter=org.apache.kafka.connect.json.JsonConverter'],
};

const registry = new MockRegistry();
let stage: Stage;
let producer: Producer;
let groups = 0;

/** Registers a schema, and puts its id before the payload. */
function framed(type: string, schema: string, ...payload: Uint8Array[]): Buffer {
  const id = registry.bodies.size + 1;
  registry.add(id, schema, [], type);
  return Buffer.concat([Buffer.of(0, 0, 0, 0, id), ...payload]);
}

/** Each writes an order with a schema that requires all its fields. */
const WRITERS = {
  json: (order) => JSON.stringify(order),
  connect(order) {
    const fields = Object.keys(order).map((field) => ({ type: 'string', optional: false, field }));
    return JSON.stringify({ schema: { type: 'struct', optional: false, fields }, payload: order });
  },
  avro(order) {
    const fields = Object.keys(order).map((name) => ({ name, type: 'string' }));
    const schema = { type: 'record', name: 'Order', fields } as const;
    return framed('AVRO', JSON.stringify(schema), avro.Type.forSchema(schema).toBuffer(order));
  },
  protobuf(order) {
    const fields = Object.keys(order).map((name, at) => `string ${name} = ${at + 1};`);
    const schema = `syntax = "proto3"; message Order { ${fields.join(' ')} }`;
    return framed(
      'PROTOBUF',
      schema,
      Buffer.of(0),
      protobuf.parse(schema).root.lookupType('Order').encode(order).finish(),
    );
  },
  jsonschema(order) {
    const required = Object.keys(order);
    const properties = Object.fromEntries(required.map((name) => [name, { type: 'string' }]));
    return framed('JSON', JSON.stringify({ type: 'object', properties, required }), Buffer.from(JSON.stringify(order)));
  },
} satisfies Record<string, (order: Order) => string | Buffer>;

/** The reader's class knows the later field from the start, so it would show it. */
function readerProto(): string {
  const field = Object.keys(LATER).map((name, at) => ({
    name,
    number: at + 1,
    type: FieldDescriptorProto_Type.STRING,
  }));
  const file = { name: 'order.proto', syntax: 'proto3', messageType: [{ name: 'Order', field }] };
  return Buffer.from(toBinary(FileDescriptorProtoSchema, create(FileDescriptorProtoSchema, file))).toString('base64');
}

async function send(name: string, ...values: (string | Buffer)[]): Promise<void> {
  const messages = values.map((value) => ({ key: USER, value, headers: { token: 'abc' } }));
  await producer.send({ topic: `all-${name}`, messages });
}

async function createView(...words: string[]): Promise<void> {
  const { code, error } = await winnow(['view', 'create', ...words, '--address', stage.scene.httpAddress]);
  expect(code, error).toBe(0);
}

/** `root` is what the paths of an order's fields begin with. */
function createPrivateView(name: string, root = '', ...more: string[]): Promise<void> {
  const lists = ['--keep', `${root}id`, '--hash', `${root}user,record.key`];
  return createView(
    `eu-${name}`,
    '--topic',
    `all-${name}`,
    '--private',
    '--where',
    `${root}region == "eu"`,
    ...lists,
    ...more,
  );
}

function read(client: Client, topics: string, user = 'analyst'): Reader {
  const env = { READER_REGISTRY: registry.url, READER_PROTO: readerProto() };
  const reader = new Reader(client, stage.scene.address, topics, `app-${++groups}`, { login: loginOf(user), env });
  onTestFinished(() => reader.stop('SIGKILL'));
  return reader;
}

/** The client reads `FIRST`, and only then is `LATER` written. `shown` is what it should print for each. */
async function expectInMidStream(
  client: Client,
  format: keyof typeof WRITERS,
  shown: readonly string[],
): Promise<void> {
  const write = WRITERS[format];
  const lines = shown.map((text, at) => `eu-${format} 0 ${2 * at} ${text}`);
  await send(format, write(FIRST), write({ ...FIRST, region: 'us' }));
  await createPrivateView(format, format === 'connect' ? 'payload.payload.' : '');
  const reader = read(client, `eu-${format}`);
  await reader.expectLines(lines.slice(0, 1));
  await send(format, write(LATER));
  await reader.expectLines(lines);
}

beforeAll(async () => {
  await registry.start();
  stage = await Stage.start({ users: ['analyst', 'owner'] });
  const bases = [...Object.keys(WRITERS), 'mixed'].map((name) => `all-${name}`);
  for (const base of bases) await stage.scene.official.createTopic(base);
  await stage.grant('winnow', ['Read', 'topic', 'all-*'], ...rightsToCreate('eu-*'), ...rightsToCreate('faults'));
  await stage.grant('analyst', ['Read', 'topic', 'eu-*'], ['Read', 'group', '*']);
  await stage.grant('owner', ['Read', 'topic', 'all-mixed'], ['Read', 'topic', 'faults'], ['Read', 'group', '*']);
  await stage.listen({
    WINNOW_KAFKA_PRIVATE_BASES: bases.join(),
    WINNOW_SCHEMAS_REGISTRY_URL: registry.url,
    WINNOW_VIEWS_HASH_SECRET: SECRET,
  });
  producer = new Kafka({ brokers: [stage.scene.broker.address], logLevel: logLevel.NOTHING }).producer();
  await producer.connect();
}, TIMEOUT_MS);

afterAll(async () => {
  await producer.disconnect();
  await stage.scene.stop();
  await registry.stop();
});

const REMOVED = [
  { id: 'first', user: HASH },
  { id: 'later', user: HASH },
];
const EMPTIED = [
  { id: 'first', region: '', user: HASH, email: '' },
  { id: 'later', region: '', user: HASH, email: '', phone: '' },
];

it.each(
  fuzzSample([
    ['avro', EMPTIED],
    ['protobuf', REMOVED],
    ['jsonschema', EMPTIED],
  ] as const),
)(
  "Python's deserializer for %s gets no value of a new field, and the same key as in other views",
  async (format, values) => {
    await expectInMidStream(
      PYTHON,
      format,
      values.map((value) => JSON.stringify({ key: HASH, value, headers: [] })),
    );
  },
);

it("Java's consumer doesn't get a new field", async () => {
  await expectInMidStream(
    JAVA,
    'json',
    REMOVED.map((value) => JSON.stringify(value)),
  );
});

releaseTest("Connect's JsonConverter reads a narrower row, without a new field", async () => {
  await expectInMidStream(
    CONNECT,
    'connect',
    REMOVED.map(({ id, user }) => `Struct{id=${id},user=${user}}`),
  );
});

it('a view of faults delivers what its view leaves out, as stored and with the reason, and grep prints the same', async () => {
  const faults = { malformed: '{"region":"eu",', not_rewritable: '{"region":"eu","user":42}' };
  await send('mixed', ...Object.values(faults), WRITERS.json(FIRST));
  await createPrivateView('mixed', '', '--fault-policy', 'drop');
  await createView('faults', '--faults-of', 'eu-mixed');
  const value = JSON.stringify(REMOVED[0]);
  await read(PYTHON, 'eu-mixed').expectLines([`eu-mixed 0 2 ${JSON.stringify({ key: HASH, value, headers: [] })}`]);
  await read(PYTHON, 'faults', 'owner').expectLines(
    Object.entries(faults).map(([reason, stored], offset) => {
      const headers = Object.entries({ token: 'abc', 'winnow.fault': reason });
      return `faults 0 ${offset} ${JSON.stringify({ key: USER, value: stored, headers })}`;
    }),
  );

  vi.stubEnv('WINNOW_VIEWS_HASH_SECRET', SECRET);
  onTestFinished(() => void vi.unstubAllEnvs());
  const grep = [
    'grep',
    'region == "eu"',
    `kafka://${stage.scene.broker.address}/all-mixed`,
    '--keep=id',
    '--hash=user',
  ];
  expect(await winnow([...grep, '--follow', '-m1'])).toMatchObject({ code: 2, out: `${value}\n` });
  expect(await winnow([...grep, '--faults'])).toEqual({
    code: 0,
    out: `${Object.values(faults).join('\n')}\n`,
    error: '',
  });
});
