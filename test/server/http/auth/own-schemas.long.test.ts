/** Which schemas a key for some topics or views can name (docs/operating/access-control.md "Schemas"). */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cel, Winnow } from '../../../../src/client/client.js';
import { Stage } from '../../../views/proxy/view-logs/stage.js';
import { MockRegistry } from '../../../support/mock-registry.js';
import { encodeIggySegment } from '../../../support/segment/iggy-frames.js';

/** A key's name is also its secret. */
const KEYS = {
  owner: 'scan stream:*/* broker:*/* filter:admin:*/*/*',
  view: 'scan stream:kafka/shared broker:kafka/shared',
  role: 'searcher:kafka/shared searcher:kafka/other*',
  'any-stream': 'scan stream:*/* broker:kafka/shared',
  topic: 'scan stream:kafka/orders broker:kafka/orders',
  cluster: 'searcher:kafka/*',
  'of-store': 'searcher:data/orders',
  'with-files': 'scan stream:data/orders store:data/*',
  'with-export': 'owner:kafka/orders filter:read:*/*/*',
  'other-stream': 'searcher:kafka/orders owner:shop/*',
  denied: 'searcher:*/* deny:source:read:kafka/orders-hr/*',
};
type Key = keyof typeof KEYS;
const WINNOW_AUTH_KEYS = Object.entries(KEYS)
  .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
  .join(',');

const [OWN, FOREIGN, OF_NO_TOPIC, OWN_FILE, OTHER_FILE, UNKNOWN] = [101, 102, 103, 104, 105, 106];
const [FOREIGN_RECORD, FOREIGN_FILE, OWN_RECORD] = [107, 108, 109];
const LOWER_CASE_SUBJECTS = { 110: 'payroll-hr.pay_slip', 111: 'payroll-slip', 112: 'payroll-hr._Slip' };
const FOREIGN_GUID = '00000000-0000-4000-8000-000000000012';

const schemaOf = (id: number): string =>
  JSON.stringify({ type: 'record', name: 'R', fields: [{ name: `marker_${id}`, type: 'int' }] });
const payloadOf = (id: number): Buffer => Buffer.from([0, 0, 0, 0, id, 2]);

const registry = new MockRegistry();
const folder = mkdtempSync(join(tmpdir(), 'winnow-own-schemas-'));

beforeAll(async () => {
  await registry.start();
  registry.add(OWN, schemaOf(OWN), [], undefined, { subject: 'orders-value' });
  registry.add(FOREIGN, schemaOf(FOREIGN), [], undefined, { subject: 'orders-hr-value', guid: FOREIGN_GUID });
  registry.add(OF_NO_TOPIC, schemaOf(OF_NO_TOPIC), [], undefined, { subject: 'com.example.R' });
  registry.add(FOREIGN_RECORD, schemaOf(FOREIGN_RECORD), [], undefined, { subject: 'orders-hr-com.example.R' });
  for (const [id, subject] of Object.entries({ ...LOWER_CASE_SUBJECTS, [OWN_RECORD]: 'orders-shop.order' }))
    registry.add(Number(id), schemaOf(Number(id)), [], undefined, { subject });
  writeFileSync(join(folder, `${FOREIGN_FILE}.orders-hr.avsc`), schemaOf(FOREIGN_FILE));
  writeFileSync(join(folder, `${OWN_FILE}.orders.avsc`), schemaOf(OWN_FILE));
  writeFileSync(join(folder, `${OTHER_FILE}.avsc`), schemaOf(OTHER_FILE));
});
afterAll(async () => {
  await registry.stop();
  rmSync(folder, { recursive: true });
});

/** Returns the reply without what differs between any two requests. */
async function reply(stage: Stage, key: Key, route: string, body?: object): Promise<string> {
  const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' };
  const sent = body && { method: 'POST', body: JSON.stringify(body) };
  const text = await (await fetch(`${stage.service.address}/v1/${route}`, { headers, ...sent })).text();
  return text.replaceAll(/"(request_id|instance|continuation|digest)":"[^"]*"/g, '');
}

/** Returns each way to name a schema. Each reply shows its field, if the caller gets it. */
function requestsFor(topic: string, id: number): [string, object][] {
  const source = { stream: 'kafka', topic };
  const filter = { dialect: 'cel', filter_text: 'marker == 1' };
  const [listing, reading] = [
    { ...filter, schema_refs: [id] },
    { ...filter, reader_schema: id },
  ];
  const bytes = Buffer.from(encodeIggySegment([{ offset: 0, payload: payloadOf(id) }])).toString('base64');
  const inline = { source, partition_id: 0, segments: [{ format: 'iggy', bytes }] };
  const record = { payload: payloadOf(id).toString('base64') };
  return [
    ['filters/validate', listing],
    ['filters/validate', reading],
    ['search', { source, broker: 'kafka', ...listing }],
    ['filters/preview', { source, broker: 'kafka', ...reading }],
    ['filters/diff', { ...inline, a: filter, b: listing }],
    ['filters/test', { ...filter, filter_text: 'payload != null', record }],
    ['fields', inline],
  ];
}

function stageWith(env: () => Record<string, string>): Stage {
  const settings = { WINNOW_AUTH_KEYS, WINNOW_SCHEMAS_FOLDER: folder, WINNOW_POOL_WORKERS: '1' };
  const stage = new Stage({ kafka: { private_bases: 'orders' }, env: () => ({ ...settings, ...env() }) });
  beforeAll(async () => {
    stage.broker.add('orders', { partitions: 1 });
    stage.broker.log('orders').append([payloadOf(OTHER_FILE)]);
    const owner = new Winnow({ address: stage.service.address, token: 'owner' });
    await owner.view('shared').create('orders', cel`true`, { private: true, overrule: ['no_acl'] });
  });
  return stage;
}

async function repliesTo(stage: Stage, key: Key, id: number): Promise<string[]> {
  const replies = [];
  for (const [route, body] of requestsFor(key === 'topic' ? 'orders' : 'shared', id))
    replies.push(await reply(stage, key, route, body));
  return replies;
}

async function expectAsUnknown(stage: Stage, key: Key, id: number): Promise<void> {
  // The owner's requests leave the schema in every cache.
  expect((await repliesTo(stage, 'owner', id)).at(-1)).toContain(`marker_${id}`);
  const unnumbered = async (one: number) =>
    (await repliesTo(stage, key, one)).map((text) => text.replaceAll(new RegExp(`\\b${one}\\b`, 'g'), 'ID'));
  expect(await unnumbered(id)).toEqual(await unnumbered(UNKNOWN));
}

describe('with a registry', () => {
  const stage = stageWith(() => ({ WINNOW_SCHEMAS_REGISTRY_URL: registry.url }));

  it.each([
    ['view', FOREIGN],
    ['view', OF_NO_TOPIC],
    ['view', OTHER_FILE],
    ['role', FOREIGN],
    ['role', OF_NO_TOPIC],
    ['any-stream', FOREIGN],
  ] as const)("the key %s can't tell schema %i from one that doesn't exist", (key, id) =>
    expectAsUnknown(stage, key, id),
  );

  it.each([
    ['view', OWN],
    ['view', OWN_FILE],
    ['role', OWN],
    ['topic', OWN],
    ['topic', OF_NO_TOPIC],
    ['topic', OTHER_FILE],
  ] as const)('the key %s uses schema %i', async (key, id) => {
    const replies = await repliesTo(stage, key, id);
    expect(replies.join()).not.toMatch(/"forbidden"/);
    expect([replies[0], replies.at(-1)]).toEqual(Array(2).fill(expect.stringContaining(`marker_${id}`)));
  });

  it("a key for one topic gets nothing of another topic's schema, by id or GUID", async () => {
    expect((await repliesTo(stage, 'topic', FOREIGN)).join()).not.toContain(`marker_${FOREIGN}`);
    const payload = Buffer.from(`01${FOREIGN_GUID.replaceAll('-', '')}02`, 'hex').toString('base64');
    const test = { dialect: 'cel', filter_text: `marker_${FOREIGN} == 1`, record: { payload } };
    expect(await reply(stage, 'owner', 'filters/test', test)).toContain('"selected"');
    expect(await reply(stage, 'topic', 'filters/test', test)).toContain('unknown_schema');
  });

  it("asking for an id before it exists doesn't open another topic's schema", async () => {
    const validate = () => reply(stage, 'topic', 'filters/validate', requestsFor('orders', 18)[0]![1]);
    expect(await validate()).not.toContain('"forbidden"');
    registry.add(18, schemaOf(18), [], undefined, { subject: 'salaries-value' });
    stage.skipTime(2000);
    expect(await validate()).toContain('"forbidden"');
  });

  it('a schema that was refused can be named once it is registered for the view, and then without the registry', async () => {
    const validate = () => reply(stage, 'view', 'filters/validate', requestsFor('shared', 17)[0]![1]);
    expect(await validate()).toContain('"forbidden"');
    registry.add(17, schemaOf(17), [], undefined, { subject: 'shared-value' });
    stage.skipTime(2000);
    expect(await validate()).toContain('marker_17');
    registry.isDown = true;
    stage.skipTime(2000);
    expect(await validate()).toContain('marker_17');
    registry.isDown = false;
  });
});

describe('with only a folder', () => {
  const stage = stageWith(() => ({}));

  it("a view's key neither names nor lists another's schema", async () => {
    await expectAsUnknown(stage, 'view', OTHER_FILE);
    expect(JSON.parse(await reply(stage, 'view', 'schemas'))).toMatchObject({ schemas: [{ id: OWN_FILE }] });
    expect(JSON.parse(await reply(stage, 'topic', 'schemas')).schemas).toHaveLength(2);
  });

  it("the view's own records are read with whatever schema they name", async () => {
    const search = {
      source: { stream: 'kafka', topic: 'shared' },
      broker: 'kafka',
      dialect: 'cel',
      filter_text: 'true',
    };
    expect(await reply(stage, 'view', 'search', search)).toContain(`"marker_${OTHER_FILE}":1`);
  });
});

describe('without views', () => {
  const settings = { WINNOW_AUTH_KEYS, WINNOW_SCHEMAS_FOLDER: folder };
  const stage = new Stage({ env: () => ({ ...settings, WINNOW_SCHEMAS_REGISTRY_URL: registry.url }) });
  beforeAll(() => stage.broker.add('orders', { partitions: 1 }));
  const shows = async (key: Key, id: number): Promise<boolean> => {
    const replies = [];
    for (const [route, body] of requestsFor('orders', id)) replies.push(await reply(stage, key, route, body));
    return replies.join().includes(`marker_${id}`);
  };
  const shown = (key: Key, ids: number[]) => Promise.all(ids.map((id) => shows(key, id)));
  const FOREIGN_IDS = [FOREIGN, FOREIGN_RECORD, FOREIGN_FILE];
  const LOWER_CASE_IDS = Object.keys(LOWER_CASE_SUBJECTS).map(Number);

  it('a key for the whole cluster names any schema', async () => {
    expect(await shown('cluster', FOREIGN_IDS)).toEqual([true, true, true]);
  });

  it.each(['topic', 'of-store', 'with-files', 'with-export', 'other-stream', 'denied'] as const)(
    "the key %s gets its own and shared schemas, and another topic's on no route",
    async (key) => {
      expect(await shown(key, [OWN, OF_NO_TOPIC, OWN_FILE, OTHER_FILE])).toEqual([true, true, true, true]);
      expect(await shown(key, FOREIGN_IDS)).toEqual([false, false, false]);
      expect(JSON.parse(await reply(stage, key, 'schemas')).schemas).toMatchObject([
        { id: OWN_FILE },
        { id: OTHER_FILE },
      ]);
    },
  );

  it("a subject belongs to the topic before its last hyphen, however the record's name is spelt", async () => {
    expect(await shown('cluster', LOWER_CASE_IDS)).toEqual([true, true, true]);
    expect(await shown('of-store', [OWN_RECORD, ...LOWER_CASE_IDS])).toEqual([true, false, false, false]);
  });

  it("a denied topic's schema isn't shown under the name of another stream", async () => {
    const validate = { dialect: 'cel', filter_text: 'marker == 1', stream: 'elsewhere', topic: 'orders-hr' };
    expect(await reply(stage, 'owner', 'filters/validate', validate)).toContain(`marker_${FOREIGN}`);
    expect(await reply(stage, 'denied', 'filters/validate', validate)).not.toContain(`marker_${FOREIGN}`);
  });
});
