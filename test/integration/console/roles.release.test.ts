/** Each role starts on a page that it can use, and is offered only what it may do. The cluster is a mock. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { winnow } from '../../support/command.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { expectSoon, expectTidy, PHONE, Stage } from './stage.js';

const GRANTS = {
  searcher: 'searcher:kafka/orders*',
  'store-searcher': 'searcher:shop/*',
  'owner-of-all-the-orders': 'owner:kafka/orders*',
  'base-owner': 'owner:kafka/orders',
  deployer: 'owner:*/*',
  operator: 'operator:kafka/orders*',
  'store-operator': 'operator:shop/*',
  consumer: 'source:read:shop/orders/billing',
};
const OWNER = 'owner-of-all-the-orders';
const SEARCH = { broker: 'kafka', stream: 'kafka', topic: 'orders', q: 'status == "failed"' };

const broker = await LogBroker.start(1);
broker.add('orders', { partitions: 1 });
broker.log('orders').append(['{"status":"failed"}', '{"status":"paid"}']);
afterAll(() => broker.stop());
const stage: Stage = new Stage(() => ({
  ...broker.env,
  WINNOW_KAFKA_BROKER: `kafka://service:password@${broker.address}?sasl=plain`,
  WINNOW_KAFKA_PRIVATE_BASES: '*',
  WINNOW_STORES_ARCHIVE: `kafka ${join(stage.folder, 'shop')}`,
  WINNOW_AUTH_KEYS: Object.entries(GRANTS)
    .map(([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`)
    .join(),
}));
stage.write('orders', [{ value: '{}' }]);

it.each([
  ['searcher', 'Topics of kafka', 'orders'],
  ['store-searcher', 'Topics of shop', 'orders'],
  [OWNER, 'Topics of kafka', 'orders'],
  ['operator', 'Views', "A topic's owner can make one."],
  ['store-operator', 'There is no topic for you to read', 'winnow group'],
  ['consumer', 'Groups and views', "A topic's owner can make one."],
])('starts the %s on "%s", below one row of a phone', async (key, name, text) => {
  const page = await stage.open('', {}, { viewport: PHONE, hasTouch: true });
  await page.getByRole('textbox', { name: /key/i }).fill(key);
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name, exact: true }).waitFor();
  await page.getByRole('main').getByText(text).waitFor();
  const signOut = (await page.getByRole('button', { name: `Sign out ${key}` }).boundingBox())!;
  expect(signOut.y).toBeLessThan(signOut.height);
  await expectTidy(page, `start-${key}`);
});

it('suggests a name that the service takes, and shows the grants for any other', async () => {
  const page = await stage.open('search', { ...SEARCH, secret: OWNER });
  await page.getByRole('button', { name: 'Make a view' }).click();
  const name = page.getByRole('dialog').getByLabel('Name');
  await expectSoon(() => name.inputValue()).toBe('orders-failed');
  await page.getByText('Consumers of the pattern orders.* would read it too.').waitFor();
  await name.fill('failed');
  await page.getByText('Your grants cover orders*. For another name, ask for the role owner:kafka/failed.').waitFor();
  await expectTidy(page, 'forbidden-name');
  await name.fill('orders-failed');
  await page.getByRole('button', { name: 'Make the view' }).click();
  await page.getByText('The view orders-failed is ready').waitFor();
});

it('suggests no name if the role allows none', async () => {
  const page = await stage.open('search', { ...SEARCH, secret: 'base-owner' });
  await page.getByRole('button', { name: 'Make a view' }).click();
  await page.getByText('Your grants cover orders. For another name, ask for the role owner:kafka/NAME.').waitFor();
  expect(await page.getByRole('dialog').getByLabel('Name').inputValue()).toBe('');
});

it('shows who made each revision of a view, but only to those who may read its filter', async () => {
  const name = 'orders-paid';
  const principal = 'User:CN=billing,OU=Payments,O=Example,C=DE';
  const acls = [{ principal, host: '*', operation: 3, permissionType: 3 }];
  broker.aclReply = { resources: [{ name, patternType: 3, acls }] };
  const viewOf = (token: string) => new Winnow({ address: stage.address, token }).view(name);
  await viewOf(OWNER).create('orders', cel`status == "paid"`, { private: true });
  await viewOf('deployer').change(cel`status == "paid" && has(status)`);
  const { revision } = await viewOf('operator').status();
  expect(revision).toMatchObject({ revision: 2, created_by: 'deployer' });
  expect(JSON.stringify(await viewOf('searcher').status())).not.toContain('deployer');

  const keyFile = join(stage.folder, 'key');
  writeFileSync(keyFile, 'operator', { mode: 0o600 });
  const run = async (...words: string[]) =>
    (await winnow([...words, '--address', stage.address, '--token-file', keyFile])).out;
  const shown = await run('view', 'show', name);
  expect(shown).toMatch(/^revision +2, made \S+ by deployer/m);
  const [, advised] = /For the others: winnow (.*)/.exec(shown)!;
  expect(await run(...advised!.split(' '))).toMatch(new RegExp(`2 .* deployer\n +1 .* ${OWNER}\n`));

  const page = await stage.open('view', { name, secret: OWNER });
  await page.getByText('History', { exact: true }).click();
  await page.getByLabel('Change 2').getByText('by deployer').waitFor();
  await page.getByLabel('Change 1').getByText(`by ${OWNER}`).waitFor();
  await page.getByRole('rowheader', { name: principal }).waitFor();
  await expectTidy(page, 'revision-authors');
});
