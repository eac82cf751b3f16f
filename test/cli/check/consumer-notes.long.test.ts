/** What the check says of the consumers of a view that hides fields, against a mock cluster and a mock registry. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ViewDefinition } from '../../../src/client/view.js';
import { Winnow } from '../../../src/client/winnow.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { MockRegistry } from '../../support/mock-registry.js';

const REASONS = ['type_header', 'hash_misfit', 'schema_constraint', 'null_is_default'];

let broker: LogBroker;
let registry: MockRegistry;
let removeCatalog: () => Promise<void>;
let client: Winnow;
let [topic, tests] = ['', 0];

beforeAll(async () => {
  [broker, registry] = [await LogBroker.start(), await new MockRegistry().start()];
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const env = { WINNOW_SCHEMAS_REGISTRY_URL: registry.url, WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32) };
  client = new Winnow({ address: (await serviceWith({ ...broker.env, ...env }, { catalog })).address });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  await registry.stop();
  broker.stop();
});
beforeEach(() => {
  topic = `base${++tests}`;
  broker.add(topic, { partitions: 1 });
});

function register(kind: 'JSON' | 'AVRO', schema: object, ...uses: string[]): void {
  registry.add(tests, JSON.stringify(schema), uses, kind, { subject: `${topic}-value` });
}

/** Returns the findings with these reasons, each as one text. */
async function findingsOf(lists: Partial<ViewDefinition>, reasons = REASONS): Promise<string[]> {
  const { findings } = await client.filters.check(
    { view: 'view', topic },
    { dialect: 'cel', filter: 'true', ...lists },
  );
  return findings
    .filter(({ reason }) => reasons.includes(reason))
    .map((one) => `${one.level} ${one.reason} ${one.hint}`);
}

async function expectNotes(lists: Partial<ViewDefinition>, ...expected: RegExp[]): Promise<void> {
  expect(await findingsOf(lists)).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
}

describe('a header that names a class', () => {
  const write = (...names: string[]): unknown =>
    broker
      .log(topic, 0)
      .append(['{"id":1}'], { each: { key: 'k', headers: names.map((name) => [name, 'shop.Order']) } });

  it('is named with the path that keeps it, and the setting that replaces it', async () => {
    write('__TypeId__', '__ContentTypeId__', 'apicurio.value.msgType', 'trace');
    await expectNotes(
      { keep: ['id'] },
      /^note type_header Spring.*add `headers.__TypeId__,headers.__ContentTypeId__` to `keep`.*spring.json.value.default.type/,
      /^note type_header Apicurio.*add `headers\["apicurio.value.msgType"\]` to `keep`.*value.return-class/,
    );
    await expectNotes({
      keep: ['headers.__TypeId__', 'headers.__ContentTypeId__', 'headers["apicurio.value.msgType"]'],
    });
  });

  it('is named with the path that hides it', async () => {
    write('__TypeId__');
    await expectNotes({ hide: ['headers'] }, /take `headers` out of `hide` or `hash`, or have/);
    await expectNotes({ hide: ['id'] });
  });

  it('matters for a key only if the key is delivered', async () => {
    write('__Key_TypeId__');
    await expectNotes({ keep: ['id'] });
    await expectNotes({ keep: ['id', 'record.key'] }, /headers.__Key_TypeId__.*spring.json.key.default.type/);
  });
});

describe('a JSON Schema', () => {
  const text = (more: object): object => ({ type: 'string', ...more });
  const properties = {
    zip: text({ pattern: '^\\d+$' }),
    name: text({ minLength: 1, maxLength: 40 }),
    code: text({ maxLength: 8 }),
    mails: { type: 'array', items: text({ format: 'email' }) },
    age: { type: 'integer', minimum: 18 },
  };

  it('gets a note only for a rule that an empty value or a hash may break', async () => {
    register('JSON', { properties, required: Object.keys(properties) });
    await expectNotes({ keep: ['code'] }, /^note schema_constraint .*: `zip` \(pattern\)\. .*"validate": False/);
    await expectNotes(
      { hash: ['zip', 'code', 'mails'] },
      /: `zip` \(pattern\), `code` \(maxLength\), `mails` \(format\)\./,
    );
    await expectNotes({ hash: ['name'], hide: ['code', 'mails', 'age'] });
  });

  it('is checked with its references', async () => {
    registry.add('user.json', JSON.stringify({ properties, required: ['zip'] }), [], 'JSON');
    register('JSON', { properties: { users: { type: 'array', items: { $ref: 'user.json' } } } }, 'user.json');
    await expectNotes({ hide: ['users.zip'] }, /: `users.zip` \(pattern\)\./);
    expect(await findingsOf({ hide: ['users.zap'] }, ['path_not_found'])).toEqual([
      expect.stringContaining('`users.zip`?'),
    ]);
  });

  it('gets a note if a path leads into a reference that is gone', async () => {
    register('JSON', { properties: { id: {}, user: { $ref: 'gone.json' } } }, 'gone.json');
    await expectNotes({ hide: ['user.name'] }, /^note schema_constraint .*`\$ref`.*: `user`\./);
    await expectNotes({ hide: ['id'] });
  });
});

describe.each([
  [
    'JSON',
    {
      properties: {
        tier: { 'connect.index': 0, oneOf: [{ type: 'null' }, { type: 'string', default: 'gold' }] },
        note: { 'connect.index': 1, oneOf: [{ type: 'null' }, { type: 'string' }] },
        born: { 'connect.index': 2, type: 'string', title: 'io.debezium.time.ZonedTimestamp' },
        id: { 'connect.index': 3, type: 'string', title: 'io.debezium.data.Uuid' },
      },
    },
  ],
  [
    'AVRO',
    {
      type: 'record',
      name: 'Row',
      fields: [
        { name: 'tier', type: [{ type: 'string', 'connect.default': 'gold' }, 'null'], default: 'gold' },
        { name: 'note', type: ['null', 'string'], default: null },
        { name: 'born', type: { type: 'string', 'connect.name': 'io.debezium.time.ZonedTimestamp' } },
        { name: 'id', type: { type: 'string', 'connect.name': 'io.debezium.data.Uuid' } },
      ],
    },
  ],
] as const)("a table of Connect's in %s", (kind, schema) => {
  it('gets notes for a hidden default, a required column and a hash that is no value of its type', async () => {
    register(kind, schema);
    await expectNotes({ keep: ['id'] }, /^note null_is_default .*: `tier`\. .*ReplaceField/);
    expect(await findingsOf({ keep: ['id'] }, ['not_null'])).toEqual([expect.stringContaining(': `born`.')]);
    await expectNotes(
      { hash: ['tier', 'born', 'id'] },
      /^note hash_misfit .*: `born` \(io.debezium.time.ZonedTimestamp\)\./,
    );
  });
});

it.each([null, { type: 'struct', fields: [{ field: 'id', type: 'int32' }] }])(
  'the schema %j of an envelope is no hidden field',
  async (schema) => {
    broker.log(topic, 0).append([JSON.stringify({ schema, payload: { id: 1 } })], {});
    expect(await findingsOf({ keep: ['payload.payload.id'] }, ['not_null', 'still_visible'])).toEqual([]);
  },
);
