/** A search offers only those ways to deliver its filter that the key allows. */
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { pressAdvanced, Stage } from './stage.js';

const KEY = 'billing-key'.padEnd(32, '0');
const GRANTS = 'scan stream:*/* store:*/* filter:admin:shop/orders/billing';
const hashOf = (key: string): string => `sha256:${createHash('sha256').update(key).digest('hex')}`;
const WRITER = `writer ${hashOf('writer')} scan stream:*/* store:*/* filter:write:*/*/*`;
const stage = new Stage(() => ({
  WINNOW_AUTH_KEYS: `billing ${hashOf(KEY)} ${GRANTS},${WRITER}`,
}));
stage.write('orders', [{ value: '{"id":1}' }]);

it('lets the owner of one group give a filter only to that group', async () => {
  const page = await stage.search('orders', { q: 'id == 1', secret: KEY });
  await pressAdvanced(page, 'Give to a group');
  expect(await page.getByRole('button', { name: /Make a view|Save filter|Saved filters/ }).count()).toBe(0);
  const dialog = page.getByRole('dialog');
  expect(await dialog.getByLabel('Name').inputValue()).toBe('billing');
  await dialog.getByLabel('Name').fill('other');
  await dialog.getByText('You may not give other a filter. Your grants cover billing.').waitFor();
  await dialog.getByText('ask for the role owner:shop/orders.').waitFor();
  expect(await dialog.getByRole('button', { name: 'Give the filter' }).isDisabled()).toBe(true);
  await dialog.getByLabel('Name').fill('billing');
  await dialog.getByRole('button', { name: 'Give the filter' }).click();
  await dialog.getByText('token: process.env.WINNOW_TOKEN').waitFor();
  expect(await dialog.innerText()).not.toContain(KEY);
});

it('saves a filter for a key that may write filters but not read them', async () => {
  const page = await stage.search('orders', { q: 'id == 1', secret: 'writer' });
  await pressAdvanced(page, 'Save filter');
  const dialog = page.getByRole('dialog');
  await dialog.getByRole('button', { name: 'Save' }).click();
  await dialog.getByText('The saved filter filtered-orders is ready').waitFor();
  expect(await dialog.getByRole('link').count()).toBe(0);
});
