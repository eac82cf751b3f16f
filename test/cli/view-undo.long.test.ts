/** What `winnow view undo` restores and refuses, and the slips that lead to it, against a mock broker. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { cel, Winnow } from '../../src/client/client.js';
import { View } from '../../src/client/view.js';
import { TENANT_HEADER } from '../../src/api/tenant-sample.js';
import { serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { AdminBroker } from '../support/kafka/admin-broker.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';
import { runHere } from './run-here.js';

/** A key's name is also its secret. */
const KEYS = { owner: 'owner:kafka/*', 'not-billing': 'operator:kafka/* deny:offset:store:kafka/*/billing' };

let broker: AdminBroker;
let service: TestService;
let tokenFile: string;
let view: View;
let name: string;
let tests = 0;

beforeAll(async () => {
  broker = await AdminBroker.start();
  broker.add('orders');
  writeFileSync((tokenFile = join(newFolder(), 'token')), 'owner');
  const keys = Object.entries(KEYS).map(
    ([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`,
  );
  service = await serviceWith({
    ...broker.env,
    WINNOW_VIEWS_HASH_SECRET: 'only-for-tests-0123456789abcdefghijklmnop',
    WINNOW_AUTH_KEYS: keys.join(),
    WINNOW_CATALOG_FILE: join(newFolder(), 'catalog.db'),
  });
});
afterAll(async () => {
  await stopServices();
  broker.stop();
  removeFolders();
});
beforeEach(async () => {
  name = `view-${(tests += 1)}`;
  view = new Winnow({ address: service.address, token: 'owner', onWarning() {} }).view(name);
  await view.create('orders', cel`a == 1`);
});

const run = (...words: string[]) => runHere([...words, '--address', service.address, '--token-file', tokenFile]);
const undo = (...words: string[]) => run('view', 'undo', name, ...words);
const refusal = (text: string | RegExp) => ({ code: 2, error: expect.stringMatching(text) });
const running = async () => (await view.status()).revision!;
const follow = (advice: string) => runHere(/: winnow (.*)/.exec(advice)![1]!.split(' '));

it('a second undo brings the wrong filter back only if it is named', async () => {
  expect(await undo()).toMatchObject(refusal('no earlier definition'));
  await view.change(cel`a == 2`);
  expect((await undo()).out).toMatch(/^filter +a == 1$[^]*^was +a == 2$/m);
  expect(await undo()).toMatchObject(refusal('already restored.*--to 2'));
  expect((await undo('--to', '2')).out).toMatch(/^filter +a == 2$/m);
  expect((await undo('--to', '3')).out).toMatch(/^filter +a == 1$/m);
  expect(await undo('--to', '9')).toMatchObject(refusal('It has: 1, 2, 3, 4, 5'));
  await view.change(cel`a == 3`);
  await undo('--to', '2');
  expect(await undo()).toMatchObject(refusal('already restored'));
});

it('after two changes, says how to go further back', async () => {
  for (const wrong of [cel`a == 2`, cel`a == 3`]) await view.change(wrong);
  const advice = /^If that was wrong too.*/m.exec((await undo()).out)![0];
  expect((await follow(advice)).out).toContain('a == 1');
  expect((await undo('--to', '1')).out).not.toContain('wrong too');
});

it('leaves a change that comes while it runs', async () => {
  await view.change(cel`a == 2`);
  const history = await view.history();
  const spy = vi
    .spyOn(View.prototype, 'history')
    .mockImplementation(() => view.change(cel`a == 3`).then(() => history));
  onTestFinished(() => spy.mockRestore());
  expect(await undo()).toMatchObject(refusal('changed'));
  expect((await running()).filter_text).toBe('a == 3');
});

it('removes a list only with --widen, and restores lists and options', async () => {
  await view.change({ ...cel`a == 1`, hide: ['card'], fault_policy: 'drop' });
  const hiding = await running();
  expect(await undo()).toMatchObject(refusal(/were hidden: card[^]*--widen/));
  expect((await undo('--widen')).out).toMatch(/^was +a == 1, with .*hide=card/m);
  expect((await running()).revision).toBe(1);
  await undo('--to', '2');
  expect(await running()).toEqual(hiding);
});

it.each([
  [{ hide: ['card'] }, { hide: ['card', 'phone'] }],
  [{ hash: ['card'] }, { hash: ['card', 'phone'] }],
  [{ keep: ['a', 'phone'] }, { keep: ['a'] }],
  [
    { keep: ['a'], hash: ['email', 'phone'] },
    { keep: ['a'], hash: ['email'] },
  ],
])('goes back to %j from %j only with --widen', async (earlier, later) => {
  for (const lists of [earlier, later]) await view.change({ ...cel`a == 1`, ...lists }, { widen: true });
  expect(await undo()).toMatchObject(refusal(/may show more.*phone[^]*--widen/));
  await undo('--widen');
  expect((await running()).beside).toMatchObject(earlier);
});

it('selects more records of a view that hides fields only with --widen, which --yes does not replace', async () => {
  for (const filter of [cel`a > 1`, cel`a > 5`]) await view.change({ ...filter, hide: ['card'] }, { widen: true });
  expect(await undo('--yes')).toMatchObject(refusal(/may select records[^]*--widen/));
  expect(await undo('--widen')).toMatchObject({ code: 0 });
});

it("keeps a tenant's view to its tenant", async () => {
  await fetch(`${service.address}/v1/views/${name}?replace=true`, {
    method: 'PUT',
    headers: { authorization: 'Bearer owner', 'content-type': 'application/json', [TENANT_HEADER]: 'true' },
    body: JSON.stringify({ dialect: 'cel', filter_text: 'org == "acme" && (a == 1)', operation_id: '1' }),
  });
  await view.change(cel`org == "acme" && (a == 2)`);
  expect((await undo()).out).toMatch(/^tenant +acme.*\nfilter .*a == 1/m);
  expect(await undo('--to', '1', '--widen')).toMatchObject(refusal('belongs to the tenant acme'));
});

it('other ways to go back lead to commands that work', async () => {
  await view.change(cel`a == 2`);
  expect((await follow((await run('filter', 'show', name)).error)).out).toContain('a == 1');
  for (const partition of ['all', '0'])
    expect(
      await run('group', 'reset', 'kafka', name, 'billing', '--partition', partition, '--to', '2026-01-31T08:00Z'),
    ).toMatchObject(refusal(`winnow view rewind ${name} --group=billing`));
  await follow((await run('view', 'change', name, '--revision', '1')).error);
  expect((await running()).filter_text).toBe('a == 1');
});

it('a rewind needs offset:store for each of its groups', async () => {
  const words = ['view', 'rewind', name, '--group', 'audit', '--group', 'billing', '--to-change', '1'];
  expect(await runHere([...words, '--address', service.address, '--token', 'not-billing'])).toMatchObject(
    refusal('offset:store'),
  );
});
