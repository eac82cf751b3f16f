/** From the list of an Iggy server's topics to a search and a new group. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { IggyStandIn } from '../../support/iggy/stand-in.js';
import { expectSoon, pressAdvanced, Stage } from './stage.js';

let iggy: IggyStandIn;

beforeAll(async () => {
  iggy = await IggyStandIn.start();
  for (const stream of ['eu/shop', 'us shop']) iggy.createTopic(stream, 'orders', 2);
  iggy.append('eu/shop', 'orders', 0, ['{"item":"tea"}']);
  iggy.append('us shop', 'orders', 1, ['{"item":"corn"}', '{"item":"rice"}', '{"item":"corn"}']);
});
afterAll(() => iggy.close());

const stage = new Stage(() => ({ WINNOW_BROKERS_MAIN: iggy.url() }));

it('tells two topics of one name apart, searches one, and gives the filter to a group', async () => {
  const page = await stage.open('topics');
  const cellsOf = (name: string) => page.getByRole('row', { name }).getByRole('cell');
  await expectSoon(() => cellsOf('eu/shop/orders').nth(1).innerText()).toBe('1');
  await expectSoon(() => cellsOf('us shop/orders').nth(1).innerText()).toBe('3');
  await page.getByRole('link', { name: 'us shop/orders' }).click();
  await page.getByText('rice').first().waitFor();
  await page.getByText('in us shop on main').waitFor();
  // The stream survives a visit to a cluster that lacks it.
  await page.getByRole('combobox', { name: 'Cluster' }).selectOption({ label: 'shop' });
  await page.getByRole('link', { name: 'Show the topics of shop' }).waitFor();
  await page.getByRole('combobox', { name: 'Cluster' }).selectOption({ label: 'main' });
  await page.getByText('in us shop on main').waitFor();

  await page.goto(`${page.url()}&${new URLSearchParams({ q: 'item == "corn"' })}`);
  await pressAdvanced(page, 'Give to a group');
  const dialog = page.getByRole('dialog');
  await dialog.getByText('2 of all 3 records').waitFor();
  await dialog.getByLabel('Name').fill('mill');
  await dialog.getByRole('button', { name: 'Give the filter' }).click();
  const lines = await dialog.getByRole('region', { name: 'Lines for a consumer' }).innerText();
  expect(lines).toContain('winnow.stream("us shop").topic("orders", { broker: "main" })');
  expect(lines).not.toMatch(/kcat|Kafka|secret/);
  await dialog.getByRole('link', { name: 'Open the group mill' }).click();
  await page.getByRole('heading', { name: 'mill' }).waitFor();
});
