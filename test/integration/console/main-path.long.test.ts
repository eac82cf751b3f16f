/** The console's main path on a real broker: from a search of Avro records to a view that a real consumer reads. */
import kafkajs from 'kafkajs';
import type { Locator } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { releaseTest } from '../../support/release-test.js';
import { Scene } from '../proxy/scene.js';
import { expectAccessible, expectBrief, expectSoon, retype, shoot, Tabs } from './stage.js';

const TIMEOUT_MS = 300_000;
const SCHEMA_ID = 7;
const REGIONS = ['eu', 'us', 'uk', 'us'];
const FIELDS = [
  { name: 'region', type: 'string' },
  { name: 'quantity', type: 'int' },
];

const tabs = new Tabs();
const registry = new MockRegistry();
let scene: Scene;
beforeAll(async () => {
  scene = await Scene.start({});
  await scene.listen({
    WINNOW_SCHEMAS_REGISTRY_URL: (await registry.start()).url,
    WINNOW_KAFKA_DRIFT_INTERVAL: '200ms',
  });
}, TIMEOUT_MS);
afterAll(async () => {
  await scene.closeConsumers();
  await Promise.all([scene.stop(), registry.stop()]);
}, TIMEOUT_MS);

/** Avro writes a small number, and a short text's length, as one byte of twice the value. */
function order(region: string, quantity: number): Buffer {
  return Buffer.of(0, 0, 0, 0, SCHEMA_ID, 2 * region.length, ...Buffer.from(region), 2 * quantity);
}

function orders(count: number): Buffer[] {
  return Array.from({ length: count }, (_, at) => order(REGIONS[at % REGIONS.length]!, at));
}

it('leads from a search to a view, and gets its consumer exactly the matches', { timeout: TIMEOUT_MS }, async () => {
  const topic = await scene.topic();
  const schema = JSON.stringify({ type: 'record', name: 'Order', fields: FIELDS });
  registry.add(SCHEMA_ID, schema, [], undefined, { subject: `${topic.name}-value` });
  const { Kafka, logLevel, Partitioners } = kafkajs;
  const producer = new Kafka({ brokers: [scene.broker.address], logLevel: logLevel.NOTHING }).producer({
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  const write = (values: Buffer[]): Promise<unknown> =>
    producer.send({ topic: topic.name, messages: values.map((value) => ({ value })) });
  await write(orders(12));

  const page = await tabs.open(`${scene.httpAddress}/`);
  const dialog = page.getByRole('dialog');
  const button = (name: string, within: Locator = page.getByRole('main')): Locator =>
    within.getByRole('button', { name, exact: true });
  const lag = (): Promise<string> => page.getByRole('group', { name: 'Highest lag' }).locator('strong').innerText();

  await page.getByRole('link', { name: topic.name }).click();
  await page.getByRole('button', { name: 'region is "eu"' }).click();
  await page.getByText(/^3 matches/).waitFor();
  await shoot(page, 'path-1-search');

  await button('Make a view').click();
  await dialog.getByLabel('Name').fill('eu-orders');
  await expectBrief(page, 'path-2-make');
  await button('Make the view', dialog).click();
  await dialog.getByText(scene.address).first().waitFor();
  await expectBrief(page, 'path-3-made');
  await dialog.getByRole('link', { name: 'Open the view eu-orders' }).click();
  await expectSoon(lag).toBe('no commits');

  const view = { ...topic, name: 'eu-orders' };
  const first = scene.open('java', view, { group: 'billing' });
  await scene.expectCommitted('billing', { 0: 12 });
  await scene.closeConsumers();
  await write(orders(8));
  await expectSoon(lag).toBe('8');
  const second = scene.open('java', view, { group: 'billing' });
  await expectSoon(lag).toBe('0');
  await page.getByText('1 member').click();
  await expectAccessible(page);
  await expectBrief(page, 'path-4-view');

  await button('Change filter').click();
  await retype(dialog.getByRole('textbox', { name: 'New filter' }), 'region in ["eu", "uk"]');
  await expectSoon(() => dialog.innerText()).toMatch(/\b5 records would come/);
  await expectBrief(page, 'path-5-change');
  await button('Change the filter', dialog).click();
  await dialog.waitFor({ state: 'detached' });

  // The record at 24 lacks its quantity.
  await write([...orders(4), order('eu', 1).subarray(0, -1), ...orders(4)]);
  const stuck = page.getByRole('region', { name: 'Stuck at offset 24 of partition 0' });
  await stuck.getByText('malformed').first().waitFor();
  const { records } = await scene.log(topic);
  const at = (...offsets: number[]): typeof records => offsets.map((offset) => records[offset]!);
  await scene.expectReceived([second], at(12, 16, 20, 22));
  await expectAccessible(page);
  await expectBrief(page, 'path-6-stuck');
  await page.goto(`${scene.httpAddress}/console/#/groups`);
  await expectSoon(() => page.getByRole('row', { name: 'eu-orders' }).innerText()).toMatch(/stuck/);
  await shoot(page, 'path-7-list');
  await page.getByRole('link', { name: 'eu-orders' }).click();
  await button('Skip', stuck).click();
  // It names a schema, so it might be a sound record of another registry's schema.
  await button('Skip anyway', dialog).click();
  await stuck.waitFor({ state: 'detached' });
  await expectSoon(lag).toBe('0');
  await scene.expectReceived([first, second], at(0, 4, 8, 12, 16, 20, 22, 25, 27));

  await button('Reset').click();
  expect(await dialog.locator('pre').innerText()).toBe(
    `kafka-consumer-groups --bootstrap-server ${scene.address} --group billing --topic eu-orders --reset-offsets --to-earliest --execute`,
  );
  await expectBrief(page, 'path-8-reset');
  await button('Close', dialog).click();
  await scene.closeConsumers();
  for (const [action, state] of Object.entries({ Pause: 'paused', Resume: 'ok', Delete: 'deleted' })) {
    await button(action).click();
    await expectBrief(page, `path-9-${action}`);
    await button(action, dialog).click();
    await page.locator('header').getByText(state, { exact: true }).waitFor();
  }
  await page.getByText('The view is deleted').waitFor();
});

it(
  'dates a rename after a skipped record, and still names the missed offsets after its repair',
  { timeout: TIMEOUT_MS },
  async () => {
    const topic = await scene.topic();
    const write = (values: string[]): Promise<unknown> =>
      scene.official.produce({ topic: topic.name, partition: 0, records: values.map((value) => ({ value })) });
    const sales = (from: number, to: number, name: string): string[] =>
      Array.from({ length: to - from }, (_, at) =>
        JSON.stringify({ id: from + at, total: 5, [name]: REGIONS[at % 4] }),
      );
    await write(sales(0, 94, 'region'));
    const EU = cel`region == "eu"`;
    const [view, group] = [await scene.view(topic, EU), await scene.group(topic, 'audit', EU)];
    await write(['{"region":"eu"']);
    scene.open('java', topic, { group });
    scene.open('java', view, { group: 'sales' });

    const page = await tabs.open(
      `${scene.httpAddress}/console/#/group?stream=kafka&topic=${topic.name}&group=${group}`,
    );
    const [dialog, stuck] = [page.getByRole('dialog'), page.getByRole('region', { name: 'Stuck at offset 94' })];
    const button = (name: string, within: Locator = page.getByRole('main')): Locator =>
      within.getByRole('button', { name, exact: true });
    await button('Copy link', stuck).waitFor();
    expect(await button('Who got it, and why?').count()).toBe(0);
    await page.goto(`${scene.httpAddress}/console/#/view?name=${view.name}`);
    await button('Who got it, and why?', stuck).waitFor();
    expect(await stuck.innerText()).not.toMatch(/winnow |--/);
    await button('Skip', stuck).click();
    await button('Skip', dialog).click();
    await stuck.waitFor({ state: 'detached' });
    await scene.winnow.view(view.name).change(cel`region == "eu" && total > 0`);

    await write([...sales(95, 123, 'region'), ...sales(123, 163, 'area')]);
    await page
      .getByRole('region', { name: 'Schema drift' })
      .getByText('began near offset 123 of partition 0')
      .waitFor();
    await button('Use the suggested filter').click();
    await dialog.getByRole('heading', { name: '10 records would come' }).waitFor();
    await button('Change the filter', dialog).click();
    const past = page.getByRole('region', { name: 'Past drift' });
    await past.getByText(/missed at offsets 12[1-3] to 162 of partition 0/).waitFor();
    await button('Rewind', past).waitFor();
    await shoot(page, 'path-past-drift');
    await scene.closeConsumers();
  },
);

releaseTest('calls the figures unavailable while the broker is down', { timeout: TIMEOUT_MS }, async () => {
  const topic = await scene.topic();
  const [view, group] = [await scene.view(topic), await scene.group(topic, 'audit')];
  const page = await tabs.open(`${scene.httpAddress}/console/#/group?stream=kafka&topic=${topic.name}&group=${group}`);
  await page.getByRole('button', { name: 'Reset' }).click();
  await page.getByRole('dialog').getByText(`--group ${group} --topic ${topic.name} --reset-offsets`).waitFor();
  await page.keyboard.press('Escape');

  await scene.broker.kill();
  await page.getByText('Partitions: unavailable').waitFor();
  await page.getByText('Members: unavailable').waitFor();
  await expectBrief(page, 'down-group');
  await page.getByRole('main').getByRole('link', { name: 'Groups' }).click();
  const row = (name: string): Promise<string> => page.getByRole('row', { name }).innerText();
  await expectSoon(() => row(group)).toMatch(/not measured\s+level == "alarm"\s+unavailable/);
  await expectSoon(() => row(view.name)).toMatch(/broker unavailable\s+level == "alarm"\s+unavailable/);
  await shoot(page, 'down-list');
  await page.getByRole('link', { name: view.name }).click();
  await page.getByText('Groups may be missing').waitFor();
  await expectBrief(page, 'down-view');
});
