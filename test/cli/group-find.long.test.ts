/** `winnow group find`, with a service that has never seen the group's consumers. Only the broker has its commits. */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { newCatalog } from '../support/catalog/catalog.js';
import type { Ended } from '../support/command.js';
import { serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { AdminBroker } from '../support/kafka/admin-broker.js';
import { stickView } from '../support/kafka/example-views.js';
import { runHere } from './run-here.js';

const GRANTS = {
  owner: 'source:read:*/*/* filter:read:*/*/* filter:write:*/*/* filter:admin:*/*/*',
  other: 'source:read:kafka/small/*',
};

let broker: AdminBroker;
let service: TestService;
let removeCatalog: () => Promise<void>;

function run(command: string, key: keyof typeof GRANTS = 'owner'): Promise<Ended> {
  return runHere([...command.split(' '), '--address', service.address, '--token', key]);
}

beforeAll(async () => {
  broker = await AdminBroker.start();
  broker.add('orders', { partitions: 1, end: 1 });
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const keys = Object.entries(GRANTS).map(
    ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
  );
  service = await serviceWith({ ...broker.env, WINNOW_AUTH_KEYS: keys.join(',') }, { catalog });
  for (const view of ['large', 'small'])
    expect(await run(`view create ${view} --topic orders --where a==1`)).toMatchObject({ code: 0 });
  expect(await run('group create kafka orders audit')).toMatchObject({ code: 0 });
  broker.commits.set('billing', 'large').set('audit', 'large').set('team/ä*', 'small');
  await stickView(catalog, 'large');
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
});

it('names the view, the lag, that no consumer runs, and how to go on', async () => {
  const { code, out } = await run('group find billing');
  expect(code).toBe(0);
  expect(out).toMatch(/^view +large\n.*state +stuck\ngroup +billing, lag 0\nmembers +0\n.*winnow view skip large/s);
  expect(out).not.toContain('audit');
});

it('finds a name both on a view and in the catalog, and any name that Kafka allows', async () => {
  const lines = (await run('group find audit --json')).out.trimEnd().split('\n');
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject([
    { view: { name: 'large', groups: [{ group: 'audit' }] } },
    { group: { topic: 'orders', group: 'audit' } },
  ]);
  expect(await run('group find team/ä*', 'other')).toMatchObject({ code: 0, out: expect.stringContaining('small') });
});

it('neither finds nor suggests a group of a view that the caller may not see', async () => {
  expect(await run('group find biling')).toMatchObject({ code: 1, error: expect.stringContaining('mean billing?') });
  expect(await run('group find audit', 'other')).toMatchObject({ code: 1, out: '' });
  expect((await run('group find biling', 'other')).error).not.toMatch(/billing|large/);
});

it("fails instead of finding nothing if the broker doesn't list its groups", async () => {
  broker.denied.add('ListGroups');
  onTestFinished(() => broker.denied.clear());
  expect(await run('group find billing')).toMatchObject({ code: 2, error: expect.stringContaining('may be missing') });
});

it.each(['group list billing', 'group show kafka large billing'])('%s points to it', async (command) => {
  expect((await run(command)).error).toContain('winnow group find ');
});
