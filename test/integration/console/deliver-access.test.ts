/** A search offers only those ways to deliver its filter that the key allows. */
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { Stage } from './stage.js';

const KEY = 'billing-key'.padEnd(32, '0');
const GRANTS = 'scan stream:*/* store:*/* filter:admin:shop/orders/billing';
const stage = new Stage(() => ({
  WINNOW_AUTH_KEYS: `billing sha256:${createHash('sha256').update(KEY).digest('hex')} ${GRANTS}`,
}));
stage.write('orders', [{ value: '{"id":1}' }]);

it('lets the owner of one group give a filter only to that group', async () => {
  const page = await stage.search('orders', { q: 'id == 1', secret: KEY });
  await page.getByRole('button', { name: 'Give to a group' }).click();
  expect(await page.getByRole('button', { name: /Make a view|Save filter|Saved filters/ }).count()).toBe(0);
  const dialog = page.getByRole('dialog');
  await dialog.getByText('You may not give filtered-orders a filter.').waitFor();
  expect(await dialog.getByRole('button', { name: 'Give the filter' }).isDisabled()).toBe(true);
  await dialog.getByLabel('Name').fill('billing');
  await dialog.getByRole('button', { name: 'Give the filter' }).click();
  await dialog.getByText('token: process.env.WINNOW_TOKEN').waitFor();
  expect(await dialog.innerText()).not.toContain(KEY);
});
