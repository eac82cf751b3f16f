/** The switch between clusters. `shop` and `staging` have a registry each, and in both the id 1 is another schema. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, expect, it } from 'vitest';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { expectAccessible, expectSoon, expectTidy, retype, Stage } from './stage.js';

async function registryWith(field: string): Promise<string> {
  const registry = await new MockRegistry().start();
  const fields = ['id', field].map((name) => ({ name, type: 'string' }));
  registry.add(1, JSON.stringify({ type: 'record', name: 'Order', fields }), [], undefined, {
    subject: 'orders-value',
  });
  afterAll(() => registry.stop());
  return registry.url;
}

const registries = {
  WINNOW_REGISTRIES_SHOP: await registryWith('buyer'),
  WINNOW_REGISTRIES_STAGING: await registryWith('tester'),
};
const stage: Stage = new Stage(() => ({
  ...registries,
  WINNOW_STORES_STAGING: `kafka ${join(stage.folder, 'staging')}`,
}));

const order = (...texts: string[]) => ({
  value: Buffer.from([0, 0, 0, 0, 1, ...texts.flatMap((text) => [text.length * 2, ...Buffer.from(text)])]),
});
for (const topic of ['orders', 'refunds']) stage.write(topic, [order('a', 'real-a'), order('b', 'real-b')]);
for (const topic of ['orders', 'test.refunds']) {
  const folder = join(stage.folder, 'staging', `${topic}-0`);
  mkdirSync(folder, { recursive: true });
  const records = [order('a', 'trial-a'), order('b', 'trial-b')];
  writeFileSync(join(folder, `${'0'.repeat(20)}.log`), kafkaBatch({ baseOffset: 0, records }));
}

const switchTo = (page: Page, label: string) => page.getByRole('combobox', { name: 'Cluster' }).selectOption({ label });
const textOf = (page: Page): Promise<string> => page.getByRole('main').innerText();
const rowsOf = async (page: Page) => (await page.getByRole('grid').innerText()).match(/(real|trial)-./g);

it('keeps the search, and shows nothing of the cluster before while the next is slow', async () => {
  const page = await stage.search('orders', { q: 'id == "a"', order: 'oldest', record: '0:0' });
  await expectSoon(() => rowsOf(page)).toEqual(['real-a']);
  await page.locator('.search-fields').getByText('buyer').waitFor();
  await retype(page.getByRole('textbox', { name: 'Filter', exact: true }), 'id == "b"');
  let answer!: () => void;
  const mayAnswer = new Promise<void>((resolve) => (answer = resolve));
  await page.route('**/v1/**', (route) => mayAnswer.then(() => route.continue()));
  await switchTo(page, 'staging');
  await expectSoon(() => page.title()).toBe('staging · orders · Winnow');
  expect(await textOf(page)).toBe('Loading…');
  answer();
  await expectSoon(() => rowsOf(page)).toEqual(['trial-b']);
  await page.locator('.search-fields').getByText('tester').waitFor();
  expect(await textOf(page)).not.toMatch(/buyer|real-/);
  expect(Object.fromEntries(new URLSearchParams(page.url().split('?')[1]))).toEqual({
    store: 'staging',
    stream: 'staging',
    topic: 'orders',
    q: 'id == "b"',
    order: 'oldest',
  });
  await expectTidy(page, 'cluster-search');
  await page.goBack();
  await expectSoon(() => rowsOf(page)).toEqual(['real-a']);
});

it("checks the filter against the cluster's own registry", async () => {
  const page = await stage.search('orders', { q: 'buyer == "real-a"' });
  await switchTo(page, 'staging');
  await expectSoon(() => page.locator('.filter-editor').innerText()).toMatch(/buyer.*schema|schema.*buyer/);
});

it('says that a topic is missing, and keeps the search for the way back or a similar topic', async () => {
  const page = await stage.search('refunds', { q: 'id == "a"' });
  await switchTo(page, 'staging');
  await page.getByRole('heading', { name: 'staging has no topic "refunds" that you may read' }).waitFor();
  await expectTidy(page, 'cluster-missing');
  await expectAccessible(page);
  await switchTo(page, 'shop');
  await expectSoon(() => rowsOf(page)).toEqual(['real-a']);
  await page.goBack();
  await page.getByRole('link', { name: 'Search test.refunds' }).click();
  await expectSoon(() => rowsOf(page)).toEqual(['trial-a']);
});

it('lists and searches the topics of one cluster, and returns to it from other screens', async () => {
  const page = await stage.open('topics', { filter: 'id == "a"' });
  const topics = (): Promise<string[]> => page.getByRole('rowheader').allTextContents();
  await expectSoon(topics).toEqual(['orders', 'refunds']);
  expect(page.url()).toContain('store=shop');
  await page.getByRole('button', { name: 'Search all topics' }).click();
  await switchTo(page, 'staging');
  await expectSoon(() => rowsOf(page)).toEqual(['trial-a', 'trial-a']);
  await page.getByRole('link', { name: 'Advanced' }).click();
  await expectSoon(() => page.locator('.cluster :checked').textContent()).toBe('All clusters');
  await page.getByRole('link', { name: 'Search', exact: true }).click();
  await expectSoon(topics).toEqual(['orders', 'test.refunds']);
  await expectTidy(page, 'cluster-topics');
});
