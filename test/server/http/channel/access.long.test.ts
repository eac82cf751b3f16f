/** Keys, tokens and grants on a channel (docs/contract/channel.md "Access"). */
import { createHash } from 'node:crypto';
import { SignJWT } from 'jose';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { type ApiKey, readApiKeys } from '../../../../src/config/grant.js';
import { WALL_CLOCK } from '../../../../src/core/clock.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { add, batch, matchesOf, openChannel, type TestChannel } from '../../../support/channel.js';
import { ask, serviceWith, stopServices, type TestService } from '../../../support/http-service.js';
import { MockRegistry } from '../../../support/mock-registry.js';

/** A key's name is also its secret. */
const KEYS = {
  owner: 'scan stream:*/* filter:admin:*/*/* filter:write:*/*/* filter:read:*/*/*',
  broker: 'scan stream:s/t',
  consumer: 'source:read:s/t/*',
  denied: 'scan stream:*/* deny:source:read:s/t/*',
};
const SECRET = 'a-secret-of-at-least-32-characters';
const [OWN, FOREIGN] = [1, 2];

const registry = new MockRegistry();
const { catalog, remove } = await newCatalog();
let service: TestService;

function keyLines(keys: Record<string, string>): string[] {
  return Object.entries(keys).map(
    ([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`,
  );
}

const renew = (keys: Record<string, string>): void => service.renewKeys(readApiKeys(keyLines(keys)) as ApiKey[]);
const openAs = (key: string, query?: string): Promise<TestChannel> =>
  openChannel(service, { authorization: `Bearer ${key}` }, query);

beforeAll(async () => {
  const schema = '{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}';
  registry.add(OWN, schema, [], undefined, { subject: 't-value' });
  registry.add(FOREIGN, schema, [], undefined, { subject: 'payroll-value' });
  const env = {
    WINNOW_SCHEMAS_REGISTRY_URL: (await registry.start()).url,
    WINNOW_AUTH_KEYS: keyLines(KEYS).join(','),
    WINNOW_AUTH_JWT_ALGORITHM: 'HS256',
    WINNOW_AUTH_JWT_KEY: SECRET,
    WINNOW_AUTH_JWT_ISSUER: 'issuer',
    WINNOW_AUTH_JWT_AUDIENCE: 'winnow',
  };
  service = await serviceWith(env, { catalog });
});
afterEach(() => {
  vi.restoreAllMocks();
  renew(KEYS);
});
afterAll(async () => {
  await stopServices();
  await Promise.all([registry.stop(), remove()]);
});

it.each([
  ['stranger', 'stream=s&topic=t', 401],
  ['consumer', 'stream=s&topic=t', 403],
  ['denied', 'stream=s&topic=t', 403],
  ['broker', 'stream=s&topic=other', 403],
])('the key %s cannot open a channel for %s', async (key, query, status) => {
  await expect(openAs(key, query)).rejects.toMatchObject({ status });
});

it('a revoked key gets no further reply, and its idle channel is closed too', async () => {
  const [busy, idle, other] = await Promise.all([openAs('broker'), openAs('broker'), openAs('owner')]);
  await busy.send(add('a', 'true'));
  renew({ owner: KEYS.owner });
  expect(await busy.send(batch({}))).toBe('closed');
  expect(await Promise.all([busy.closed, idle.closed])).toEqual([1008, 1008]);
  expect(await other.send({ remove: 'a' })).toEqual({ removed: 'a' });
});

it.each([
  ['scan stream:s/other', 1008],
  ['scan stream:s/t deny:filter:read:*/*/*', 1001],
])('a key whose grants change to "%s" is closed with %i', async (grants, code) => {
  const channel = await openAs('broker');
  renew({ broker: grants });
  expect(await channel.send(batch({}))).toBe('closed');
  expect(await channel.closed).toBe(code);
});

it('an expired token gets no further reply', async () => {
  const token = await new SignJWT({ iss: 'issuer', aud: 'winnow', sub: 'b', scope: 'scan', streams: ['s/*'] })
    .setProtectedHeader({ alg: 'HS256' })
    .setExpirationTime('1 hour')
    .sign(new TextEncoder().encode(SECRET));
  const channel = await openAs(token);
  expect(await channel.send(add('a', 'true'))).toMatchObject({ added: 'a' });
  vi.spyOn(WALL_CLOCK, 'unixMs').mockReturnValue(Date.now() + 2 * 3_600_000);
  expect(await channel.send(batch({}))).toBe('closed');
  expect(await channel.closed).toBe(1008);
});

it('a saved filter needs `filter:read`, and drops the records at which it would stop', async () => {
  const body = JSON.stringify({ name: 'large', dialect: 'cel', filter_text: 'n > 10', fault_policy: 'stop' });
  const saved = await ask(service, { path: '/v1/filters', headers: { authorization: 'Bearer owner' }, body });
  expect(saved.status, saved.text).toBe(200);
  const join = (revision: number): object => ({ add: { id: 'a', revision: { filter_id: 1, revision } } });
  const [owner, broker] = await Promise.all([openAs('owner'), openAs('broker')]);
  expect(await broker.send(join(1))).toMatchObject({ problem: { code: 'forbidden' } });
  expect(await owner.send(join(2))).toMatchObject({ problem: { code: 'not_found', field: '/add/revision' } });
  expect(await owner.send(join(1))).toEqual({ added: 'a' });
  expect(await owner.send(batch('{', { n: 11 }))).toMatchObject({
    matches: [{ id: 'a', offsets: [1] }],
    left_out: [{ offset: 0 }],
  });
});

it("a caller can't read with another topic's schema, also after a worker has learned it", async () => {
  const records = [OWN, FOREIGN].map((id) => ({ payload: Buffer.from([0, 0, 0, 0, id, 2]).toString('base64') }));
  const [owner, broker] = await Promise.all([openAs('owner'), openAs('broker')]);
  const listing = (id: number): object => add('listed', 'n == 1', { codec: 'avro', schema_refs: [id] });
  expect(await owner.send(listing(FOREIGN))).toMatchObject({ added: 'listed' });
  await owner.send(add('a', 'n == 1'));
  expect(matchesOf(await owner.send({ records }))).toMatchObject({ a: [0, 1] });

  expect(await broker.send(listing(FOREIGN))).toMatchObject({ problem: { code: 'forbidden' } });
  expect(await broker.send(listing(OWN))).toMatchObject({ added: 'listed' });
  await broker.send(add('a', 'n == 1'));
  expect(matchesOf(await broker.send({ records }))).toEqual({ listed: [0], a: [0] });
});
