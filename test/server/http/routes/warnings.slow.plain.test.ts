/** Every route that takes a filter returns its warnings (docs/contract/scan-protocol.md §2 "Warnings"). */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  BIG,
  openRegistryStage,
  orderSchema,
  type RegistryStage,
  segmentsOf,
  SOURCE,
} from '../../../support/scan/registry-stage.js';
import { ANY_MISTAKE } from '../../../support/overrule.js';

const MISSPELT = { dialect: 'cel', filter_text: 'qyt > 5' };
const CONTRADICTORY = { dialect: 'cel', filter_text: 'qty == 1 && qty == 2' };
const NOT_IN_SCHEMA = [{ reason: 'path_not_in_schema', hint: expect.stringContaining('qty') }];
const NOT_CHECKED = [{ reason: 'not_checked' }];
const segments = segmentsOf(['{"qty":9}', '{"qty":8}']);

const KEYS = {
  owner:
    'scan stream:*/* broker:main/orders broker:main/later broker:main/notes filter:admin:*/*/* filter:write:*/*/* filter:read:*/*/*',
  neighbour: 'scan stream:mine/* broker:main/other',
  denied: 'scan stream:*/* broker:*/* deny:source:read:shop/orders/*',
  administrator: 'filter:admin:shop/orders/*',
  consumer: 'filter:admin:shop/orders/* source:read:shop/orders/*',
};

let stage: RegistryStage;

function send(method: string, path: string, body: object, key: keyof typeof KEYS = 'owner') {
  return stage.send(method, path, body, { authorization: `Bearer ${key}` });
}

async function configure(group: string, filter: object, key?: keyof typeof KEYS) {
  await send('PUT', `/v1/groups/shop/orders/${group}`, {}, key);
  return send('PUT', `/v1/groups/shop/orders/${group}/filter`, filter, key);
}

beforeAll(async () => {
  const keys = Object.entries(KEYS).map(
    ([key, grant]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grant}`,
  );
  stage = await openRegistryStage({ WINNOW_AUTH_KEYS: keys.join(',') });
  stage.registry.add(1, orderSchema(1), [], undefined, { subject: 'orders-value' });
});

afterAll(() => stage.close());

it.each([
  ['validate', SOURCE],
  ['test', { ...SOURCE, record: { payload_text: '{}' } }],
  ['preview', { source: SOURCE, segments }],
])("%s checks fields against the topic's latest schema", async (route, more) => {
  expect((await send('POST', `/v1/filters/${route}`, { ...MISSPELT, ...more })).warnings).toMatchObject(NOT_IN_SCHEMA);
});

it('a topic with a JSON Schema says that its fields are not checked', async () => {
  stage.registry.add(30, '{"type":"object"}', [], 'JSON', { subject: 'notes-value' });
  const reply = await send('POST', '/v1/filters/validate', { ...MISSPELT, ...SOURCE, topic: 'notes' });
  expect(reply.warnings).toMatchObject([{ reason: 'not_checked', hint: expect.stringContaining('JSON Schema') }]);
});

it('a diff has the warnings of each filter', async () => {
  const { warnings } = await send('POST', '/v1/filters/diff', { a: BIG, b: MISSPELT, source: SOURCE, segments });
  expect(warnings).toEqual({ b: [expect.objectContaining(NOT_IN_SCHEMA[0])] });
});

it("the routes of a group check against its topic's schema", async () => {
  const configured = await configure('misspelt', { ...MISSPELT, ...ANY_MISTAKE });
  const path = '/v1/groups/shop/orders/misspelt/filter';
  const replies = [
    configured,
    await send('POST', `${path}/test`, { record: { payload_text: '{}' } }),
    await send('POST', `${path}/preview`, { segments }),
    await send('POST', `${path}/revise`, { ...MISSPELT, expected_revision: 1 }),
    await send('POST', `/v1/filters/${configured.result.binding.filter_id}/revisions`, {
      ...MISSPELT,
      expected_revision: 2,
    }),
  ];
  for (const { warnings } of replies) expect(warnings.slice(0, 1)).toMatchObject(NOT_IN_SCHEMA);
});

it('a saved filter meets a schema when a group takes it, and only its readers are told', async () => {
  const saved = await send('POST', '/v1/filters', { name: 'misspelt', ...MISSPELT });
  const revision = { filter_id: saved.result.id, revision: 1 };
  expect(saved).not.toHaveProperty('warnings');
  expect((await configure('shared', { ...revision, ...ANY_MISTAKE })).warnings.slice(0, 1)).toMatchObject(
    NOT_IN_SCHEMA,
  );
  expect(Object.keys(await configure('shared', revision, 'consumer'))).not.toContain('warnings');
});

it('saving and scanning return the warnings of validate, but a continued scan does not', async () => {
  const { warnings } = await send('POST', '/v1/filters/validate', CONTRADICTORY);
  const scan = (more: object) => stage.scanOf(['{}'], { filters: [{ id: 'f', ...CONTRADICTORY }], ...more });
  const page = await send('POST', '/v1/scan', scan({}));

  expect(warnings).toHaveLength(1);
  expect((await send('POST', '/v1/filters', { name: 'never', ...CONTRADICTORY })).warnings).toEqual(warnings);
  expect(page.warnings).toEqual(warnings);
  const continued = await send('POST', '/v1/scan', scan({ start: { continue: page.continuation } }));
  expect([continued.stop, continued.warnings]).toEqual(['end_of_visible', undefined]);
});

it("a group's reader is not shown the warnings about its filter", async () => {
  await configure('hidden', CONTRADICTORY);
  const page = await send('POST', '/v1/scan', stage.scanOf(['{}'], { filters: [{ id: 'f', group: 'hidden' }] }));
  expect([page.stop, page.warnings]).toEqual(['end_of_visible', undefined]);
});

it('a registry that is down gives a warning, not a refusal', async () => {
  stage.failOnce();
  const reply = await send('POST', '/v1/filters/validate', { ...MISSPELT, stream: 'shop', topic: 'later' });
  expect(reply.warnings).toMatchObject(NOT_CHECKED);
});

it.each([
  ['names the topic under its own stream', 'neighbour', 'mine'],
  ['is denied the topic', 'denied', 'shop'],
] as const)('a caller who %s learns nothing of the schema', async (_, key, stream) => {
  const reply = await send('POST', '/v1/filters/validate', { ...MISSPELT, stream, topic: 'orders' }, key);
  expect(reply.warnings).toMatchObject(NOT_CHECKED);
});

it("a group's administrator learns of the schema only if it may read the group", async () => {
  expect((await configure('blind', MISSPELT, 'administrator')).warnings).toMatchObject(NOT_CHECKED);
  expect((await configure('blind', MISSPELT, 'consumer')).warnings).toMatchObject(NOT_IN_SCHEMA);
});
