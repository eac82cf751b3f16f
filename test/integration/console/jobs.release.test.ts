/** Three everyday questions about a cluster, answered in the browser as the guide says. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { MAIN } from '../../support/command.js';
import { UiProcess } from '../../support/console/ui-process.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { removeFolders } from '../../support/scan/column-store.js';
import { expectAccessible, expectSoon, retype, shoot, Tabs } from './stage.js';

const START_MS = Date.parse('2026-01-31T08:03:07Z');
const PREFIX = `jobs-${process.pid}-`;

const tabs = new Tabs();
let ui: UiProcess;

beforeAll(async () => {
  const { address } = sharedBroker();
  const client = KafkaClient.start(address);
  const inputs: string[] = [];
  const write = async (name: string, policy: string, values: readonly { id: string; second: number }[]) => {
    const topic = PREFIX + name;
    await client.createTopic(topic, { 'cleanup.policy': policy, 'retention.ms': -1 });
    await client.read({ topic });
    const records = values.map(({ second, ...value }) => ({
      key: value.id,
      value: JSON.stringify(value),
      timestamp: START_MS + 1000 * second,
    }));
    await client.produce({ topic, records });
    inputs.push(`kafka://${address}/${topic}`);
  };
  const step = (id: string, state: string, second: number) => ({ id, state, second });
  await write('orders', 'delete', [
    step('ORD-7', 'placed', 1),
    step('ORD-8', "it's $HOME", 2),
    step('ORD-7', 'held', 5),
  ]);
  await write('payments', 'delete', [step('ORD-7', 'declined', 3), step('ORD-8', 'paid', 4)]);
  // The newest records blame the wrong service, and the errors are more than a page.
  const line = (second: number) => ({
    id: `trace-${second}`,
    level: second < 1200 || second % 100 === 0 ? 'ERROR' : 'INFO',
    service: second < 1200 ? 'gateway' : ['checkout', 'cart'][second % 2],
    second,
  });
  await write(
    'logs',
    'delete',
    Array.from({ length: 3000 }, (_, at) => line(at)),
  );
  const customer = (at: number) => ({ id: `C-${at % 1200}`, tier: at < 1200 ? 'free' : 'gold', second: at });
  await write(
    'customers',
    'compact',
    Array.from({ length: 1500 }, (_, at) => customer(at)),
  );
  await client.stop();
  ui = await new UiProcess([...inputs, '--no-open']).ready();
});
afterAll(async () => {
  await ui.stop();
  removeFolders();
});

const button = (page: Page, name: string): Locator => page.getByRole('button', { name, exact: true });
const fieldsOf = (page: Page): Locator => page.getByRole('region', { name: 'Fields' });
const statesIn = (text: string): string[] => text.match(/placed|declined|held|paid|it's \$HOME/g) ?? [];
const shownStates = async (page: Page): Promise<string[]> => statesIn(await page.getByRole('grid').innerText());

async function openTopic(name: string, filter = ''): Promise<Page> {
  const page = await tabs.open(ui.url, { timezoneId: 'Asia/Kolkata' });
  await page.getByRole('textbox', { name: 'Search all topics' }).fill(filter);
  await page.getByRole('link', { name: PREFIX + name }).click();
  return page;
}

/** Some fields are open from the start. */
async function openField(page: Page, path: string): Promise<void> {
  const field = button(page, `${path} string 100%`);
  if ((await field.getAttribute('aria-expanded')) === 'false') await field.click();
}

/** Pastes the page's command into a shell, and returns what it prints. */
async function outputOfCommand(page: Page): Promise<string> {
  await button(page, 'Copy as command').click();
  const line = await page.getByRole('dialog').locator('pre').innerText();
  await page.keyboard.press('Escape');
  expect(line).toMatch(/^winnow grep /);
  const script = `winnow() { "${process.execPath}" "${MAIN}" "$@"; }; ${line}`;
  return (await promisify(execFile)('sh', ['-c', script])).stdout;
}

it('follows a pasted id through all topics, and keeps it when the topics change', async () => {
  const page = await tabs.open(ui.url);
  await page.getByRole('textbox', { name: 'Search all topics' }).fill('ord-7 ');
  await page.keyboard.press('Enter');
  await page.getByText('3 matches in all 4,505 records of 4 topics.').waitFor();
  await expectSoon(() => shownStates(page)).toEqual(['held', 'declined', 'placed']);
  await button(page, `record.topic is "${PREFIX}orders" 2`).waitFor();
  await page
    .getByRole('row', { name: /declined/ })
    .getByRole('gridcell')
    .first()
    .click();
  await page.reload();
  await page.getByRole('list', { name: 'Fields of the record' }).getByText('declined').waitFor();
  await shoot(page, 'job-order');

  await button(page, 'All topics').click();
  await page.getByRole('dialog').getByRole('searchbox').fill(`${PREFIX}orders, ${PREFIX}pay*`);
  await page.keyboard.press('Enter');
  await page.getByText('3 matches in all 5 records of 2 topics.').waitFor();
  expect(statesIn(await outputOfCommand(page))).toEqual(['held', 'declined', 'placed']);

  await page.getByRole('link', { name: 'Search', exact: true }).click();
  await page.getByRole('link', { name: `${PREFIX}payments` }).click();
  await expectSoon(() => shownStates(page)).toEqual(['declined']);
});

it('tells which service has the errors, by counting all matches', async () => {
  const page = await openTopic('logs', 'level == "ERROR"');
  await fieldsOf(page).getByText('In all 1,218 matches').waitFor();
  await openField(page, 'service');
  await button(page, 'service is "gateway" 1,200').waitFor();
  expect(await fieldsOf(page).innerText()).not.toContain('INFO');
  await openField(page, 'id');
  await fieldsOf(page).getByText('many different values').waitFor();
  expect(await fieldsOf(page).innerText()).not.toContain('trace-');

  await page.getByLabel('Split by').selectOption('service');
  const histogram = page.getByRole('region', { name: 'Histogram' });
  await expectSoon(() => histogram.getByRole('listitem').allTextContents()).toEqual([
    '"gateway" 1,200',
    '"checkout" 18',
  ]);
  expect(await histogram.innerText()).toMatch(/all 1,218 matches.* UTC\+5:30[^]*13:40/);
  await shoot(page, 'job-errors');
  await expectAccessible(page);
});

it('tells how many customers each tier has, by the latest record of each key', async () => {
  const page = await openTopic('customers');
  await openField(page, 'tier');
  await button(page, 'tier is "free" 1,200').waitFor();
  await button(page, 'Only the latest').click();
  await fieldsOf(page).getByText('In all 1,200 matches').waitFor();
  await button(page, 'tier is "gold" 300').waitFor();
  await button(page, 'tier is "free" 900').click();
  await fieldsOf(page).getByText('In all 900 matches').waitFor();
  expect((await outputOfCommand(page)).match(/"free"/g)).toHaveLength(900);
});

it('searches some offsets of a partition, and so does its command', async () => {
  const page = await openTopic('orders', `id == "ORD-7" || state == "it's $HOME"`);
  await button(page, 'Partition and offset').click();
  await page.getByLabel('Partitions').fill('0');
  await page.getByLabel('First offset').fill('1');
  await page.getByLabel('Last offset').fill('0');
  await page.keyboard.press('Enter');
  await page.getByText('The last offset lies before the first.').waitFor();
  await page.getByLabel('Last offset').fill('1');
  await page.keyboard.press('Enter');
  await button(page, 'Partition 0, offset 1').waitFor();
  await expectSoon(() => shownStates(page)).toEqual(["it's $HOME"]);
  expect(statesIn(await outputOfCommand(page))).toEqual(["it's $HOME"]);
});

it('leaves most of a phone to the results, and has the other controls behind one button', async () => {
  const page = await openTopic('logs');
  await page.setViewportSize({ width: 390, height: 844 });
  await retype(page.getByRole('textbox', { name: 'Filter', exact: true }), 'gateway');
  await page.keyboard.press('Enter');
  await page.getByText('Counted all 1,200 matches').waitFor();
  expect((await page.locator('.search-body').boundingBox())!.y).toBeLessThan(844 / 4);
  await button(page, 'More').click();
  await button(page, 'Copy as command').waitFor();
});
