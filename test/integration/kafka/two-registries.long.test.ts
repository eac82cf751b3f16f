/**
 * Two real brokers hold the same bytes, and schema 1 of their registries has the same fields in opposite order. With the
 * wrong registry, a filter selects the other record, and a view hides the other value. One worker serves both in turn.
 */
import { createHash } from 'node:crypto';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { winnow as command } from '../../support/command.js';
import { ask, framesOfText, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { MockRegistry } from '../../support/mock-registry.js';

const { Kafka, Partitioners } = kafkajs;
const [TOPIC, VIEW] = ['colliding-payments', 'colliding-view'];
const VALUES = ['\0\0\0\0\x01\x06ann\x06bob', '\0\0\0\0\x01\x06bob\x06ann'].map((text) => Buffer.from(text));
const FILTER = { dialect: 'cel', filter_text: 'payer == "ann"' };
const RECORD = { payload: VALUES[0]!.toString('base64') };
const SEGMENTS = [
  {
    format: 'kafka',
    bytes: Buffer.from(kafkaBatch({ baseOffset: 0, records: VALUES.map((value) => ({ value })) })).toString('base64'),
  },
];
/** Each cluster with the offset at which ann pays. */
const IN_TURN = [
  ['prod', 0],
  ['dev', 1],
  ['prod', 0],
  ['dev', 1],
] as const;
const GRANTS = {
  all: 'owner:*/*',
  dev: 'searcher:dev/*',
  prod: 'searcher:prod/*',
  label: 'scan stream:*/* broker:prod/*',
  mixed: 'searcher:prod/* searcher:dev/other',
};

const registries = { prod: new MockRegistry(), dev: new MockRegistry() };
let devBroker: KafkaBroker;
let service: TestService;
let removeCatalog: () => Promise<void>;

const kafkaAt = (address: string) => new Kafka({ brokers: [address], logLevel: 0, retry: { retries: 20 } });
const placeOf = (name: string, topic = TOPIC) => ({ broker: name, source: { stream: name, topic } });
const schemaOf = (...names: string[]) =>
  JSON.stringify({ type: 'record', name: 'Payment', fields: names.map((name) => ({ name, type: 'string' })) });

async function send(path: string, body: object, key: keyof typeof GRANTS = 'all', method = 'POST'): Promise<string> {
  const headers = { authorization: `Bearer ${key}` };
  return (await ask(service, { method, path: `/v1/${path}`, headers, body: JSON.stringify(body) })).text;
}
const post = async (...request: Parameters<typeof send>) => JSON.parse(await send(...request));
const search = async (body: object, kind = 'record') =>
  framesOfText(await send('search', body)).filter(({ frame }) => frame === kind);
const scan = (more: object, key?: keyof typeof GRANTS) =>
  post('scan', { v: 1, partition_id: 0, reply: 'offsets', filters: [{ id: 'f', ...FILTER }], ...more }, key);

beforeAll(async () => {
  devBroker = await startKafkaBroker();
  for (const { address } of [sharedBroker(), devBroker]) {
    const admin = kafkaAt(address).admin();
    await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 1 }], waitForLeaders: false });
    await admin.disconnect();
    const producer = kafkaAt(address).producer({ createPartitioner: Partitioners.DefaultPartitioner });
    await producer.connect();
    await producer.send({ topic: TOPIC, messages: VALUES.map((value) => ({ value })) });
    await producer.disconnect();
  }
  registries.prod.add(1, schemaOf('payer', 'payee'), [], undefined, { subject: `${TOPIC}-value` });
  registries.prod.add(2, schemaOf('payer'));
  registries.dev.add(1, schemaOf('payee', 'payer'), [], undefined, { subject: `${TOPIC}-value` });
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const keys = Object.entries(GRANTS).map(
    ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
  );
  const settings = {
    WINNOW_POOL_WORKERS: '1',
    WINNOW_AUTH_KEYS: keys.join(),
    WINNOW_BROKERS_PROD: `kafka://${sharedBroker().address}`,
    WINNOW_BROKERS_DEV: `kafka://${devBroker.address}`,
    WINNOW_STORES_FILES: devBroker.dataFolder,
    WINNOW_SCHEMAS_REGISTRY_URL: (await registries.prod.start()).url,
    WINNOW_SCHEMAS_REGISTRY_TOKEN: 'of-prod',
    WINNOW_REGISTRIES_DEV: (await registries.dev.start()).url,
    WINNOW_REGISTRIES_FILES: registries.dev.url,
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_BROKER: 'dev',
  };
  service = await serviceWith(settings, { catalog });
  for (const [name, value] of Object.entries({ ...settings, WINNOW_TOKEN: 'all' })) vi.stubEnv(name, value);
}, 300_000);
afterAll(async () => {
  vi.unstubAllEnvs();
  await stopServices();
  await Promise.all([removeCatalog(), devBroker.stop(), registries.prod.stop(), registries.dev.stop()]);
});

it.each(IN_TURN)('searches, counts and samples %s with its own schemas', async (name, offset) => {
  for (const listed of [{}, { schema_refs: [1] }]) {
    const request = { ...placeOf(name), ...FILTER, ...listed };
    expect(await search(request)).toMatchObject([{ offset, payload: { payer: 'ann', payee: 'bob' } }]);
    expect(await post('filters/preview', request)).toMatchObject({
      matched: 1,
      records: [{ offset, verdict: 'selected' }, {}],
    });
  }
  const payer = ['ann', 'bob'][offset];
  const first = { ...placeOf(name), dialect: 'cel', filter_text: 'record.offset == 0' };
  expect((await send('search', { ...first, count_by: ['payer'] })).match(/"(ann|bob)"/g)).toEqual([`"${payer}"`]);
  const { fields } = await post('fields', { ...placeOf(name), partition_id: 0, from_offset: 0, max_examined: 1 });
  expect(JSON.stringify(fields.find(({ path }) => path === 'payer'))).toContain(payer);
});

it('saves, tests and reads the filter of a group with the schemas of its cluster', async () => {
  for (const [name, offset] of IN_TURN) {
    const path = `groups/${name}/${TOPIC}/anns`;
    await send(path, {}, 'all', 'PUT');
    await send(`${path}/filter`, { ...FILTER, schema_refs: [1] }, 'all', 'PUT');
    expect(await scan({ ...placeOf(name), filters: [{ id: 'f', group: 'anns' }] })).toMatchObject({
      offsets: [offset],
    });
    expect(await post(`${path}/filter/test`, { record: RECORD })).toMatchObject({
      explanation: { verdict: ['selected', 'rejected'][offset] },
    });
  }
});

it("selects and hides with the schemas of the proxy's cluster", async () => {
  const winnow = new Winnow({ address: service.address, token: 'all' });
  await winnow.view(VIEW).create(TOPIC, { ...cel`payer == "ann"`, hide: ['payee'] });
  expect(await search({ ...placeOf('prod'), ...FILTER })).toMatchObject([{ offset: 0 }]);
  expect(await search({ ...placeOf('kafka', VIEW), ...FILTER })).toMatchObject([
    { offset: 1, payload: { payer: 'ann', payee: '' } },
  ]);
  expect(await search({ ...placeOf('prod'), ...FILTER })).toMatchObject([{ offset: 0 }]);
  const consumer = kafkaAt(service.kafkaAddress!).consumer({ groupId: VIEW, maxWaitTimeInMs: 100 });
  onTestFinished(() => consumer.disconnect());
  await consumer.subscribe({ topic: VIEW, fromBeginning: true });
  const first = await new Promise(
    (resolve) => void consumer.run({ eachMessage: async ({ message }) => resolve(message) }),
  );
  expect(first).toMatchObject({ offset: '1', value: Buffer.from('\0\0\0\0\x01\0\x06ann') });
});

it('reads stored files with the registry of their store, and sent bytes with the one that is named', async () => {
  const stored = [{ format: 'kafka', store: 'files', path: `${TOPIC}-0/${'0'.repeat(20)}.log` }];
  expect(await scan({ source: placeOf('prod').source, segments: stored })).toMatchObject({ offsets: [1] });
  const sent = { source: placeOf('dev').source, segments: SEGMENTS };
  expect(await scan(sent)).toMatchObject({ offsets: [0] });
  for (const [registry, offset] of IN_TURN)
    expect(await scan({ ...sent, registry })).toMatchObject({ offsets: [offset] });
  for (const place of [placeOf('dev'), { ...sent, segments: stored }])
    expect(await scan({ ...place, registry: 'prod' })).toMatchObject({ code: 'invalid_request', field: '/registry' });
});

it.each([['grep'], ['scan', '--where']])('%s reads two clusters, each with its own schemas', async (...words) => {
  const { out } = await command([...words, FILTER.filter_text, `prod/${TOPIC}`, `dev/${TOPIC}`, '--json']);
  expect(framesOfText(out).map(({ offset }) => offset)).toEqual([0, 1]);
  expect(out.match(/"payer":"\w+"/g)).toEqual(['"payer":"ann"', '"payer":"ann"']);
});

it('runs a saved filter that lists ids only with the registry that it was saved for', async () => {
  const options = ['--schema-ref', '1', '--schema-registry', 'dev', '--address', service.address, '--json'];
  const saved = await command(['filter', 'register', 'of-dev', '--where', FILTER.filter_text, ...options]);
  expect(saved).toMatchObject({ code: 0, error: '' });
  const filters = [{ id: 'f', revision: { filter_id: JSON.parse(saved.out).id, revision: 1 } }];
  expect(await scan({ ...placeOf('dev'), filters })).toMatchObject({ offsets: [1] });
  expect(await scan({ ...placeOf('prod'), filters })).toMatchObject({ code: 'conflict' });
});

it('applies a saved filter with the registry of its user, or with the one that it names', async () => {
  const saved = (name: string) => `[filters.${name}]\nfilter = '${FILTER.filter_text}'\nschema_refs = [1]`;
  const file = [
    `${saved('of-group')}\n[groups.dev.${TOPIC}.applied]\nsaved = "of-group"`,
    `${saved('of-view')}\n[views.colliding-applied]\ntopic = "${TOPIC}"\nsaved = "of-view"`,
    `${saved('of-nobody')}\nregistry = "dev"`,
  ];
  const { code, error } = await command(['apply', '-', '--address', service.address], file.join('\n'));
  expect(code, error).toBe(0);
  const { filters } = new Winnow({ address: service.address, token: 'all' });
  for (const name of ['of-group', 'of-view', 'of-nobody']) {
    const revision = { filter_id: (await filters.list({ name_contains: name }))[0]!.id, revision: 1 };
    expect(await scan({ ...placeOf('dev'), filters: [{ id: 'f', revision }] })).toMatchObject({ offsets: [1] });
  }
});

it('shares neither a miss nor a token between registries', async () => {
  const request = { ...FILTER, record: { payload: Buffer.from('\0\0\0\0\x02\x06ann').toString('base64') } };
  for (const registry of ['dev', 'prod', 'dev'])
    expect((await post('filters/test', { ...request, registry })).explanation.verdict).toBe(
      registry === 'dev' ? 'fault' : 'selected',
    );
  const tokensOf = ({ requests }: MockRegistry) => [...new Set(requests.map(({ authorization }) => authorization))];
  expect([tokensOf(registries.prod), tokensOf(registries.dev)]).toEqual([['Bearer of-prod'], [undefined]]);
});

it.each([
  ['prod', 'prod', 'dev'],
  ['label', 'prod', 'dev'],
  ['dev', 'dev', 'prod'],
] as const)('opens to the key "%s" the registry of %s, but not that of %s', async (key, own, other) => {
  const test = (more: object) => post('filters/test', { ...FILTER, record: RECORD, ...more }, key);
  expect((await test({ registry: own })).explanation.verdict).toBe(own === 'prod' ? 'selected' : 'rejected');
  for (const more of [{ registry: other }, { registry: 'none' }, { stream: other, schema_refs: [1] }])
    expect(await test(more)).toMatchObject({ code: 'forbidden' });
  expect(await test({ stream: other })).toMatchObject({ explanation: { verdict: 'fault' } });
});

it("doesn't open a store's registry to a role for another stream", async () => {
  const request = { ...FILTER, schema_refs: [1], store: 'files', source: placeOf('prod').source };
  expect(await post('filters/preview', request, 'prod')).toMatchObject({ code: 'forbidden', given: 1 });
});

it("suggests a topic's fields only from a cluster on which the caller may read it", async () => {
  const request = { dialect: 'cel', filter_text: 'payor == "ann"', stream: 'prod', topic: TOPIC };
  expect(await send('filters/validate', request, 'mixed')).toContain('payer');
  expect(await send('filters/validate', { ...request, registry: 'dev' }, 'mixed')).toMatch(/does not allow reading/);
});
