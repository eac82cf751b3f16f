/** The console with 1,000 tenants, each with a consumer group, against a mock cluster. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { runHere } from '../../cli/run-here.js';
import { Consumer } from '../../views/proxy/view-logs/consumer.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { expectAccessible, expectBrief, expectSoon, expectTidy, retype, Stage } from './stage.js';

const TENANTS = Array.from({ length: 1000 }, (_, at) => `t${at}`);
const ORDERS = { broker: 'kafka', stream: 'kafka', topic: 'orders' };

let broker: LogBroker;
beforeAll(async () => void (broker = await LogBroker.start(1)));
afterAll(() => broker.stop());
const stage = new Stage(() => broker.env);

beforeAll(async () => {
  broker.add('orders', { partitions: 1 });
  broker.log('orders').append(TENANTS.map((org, at) => JSON.stringify({ org, total: 10 + at })));
  const file = join(stage.folder, 'views.toml');
  const table = [
    'topic = "orders"',
    'filter = "total > 5"',
    'tenant_field = "org"',
    `tenants = ${JSON.stringify(TENANTS)}`,
  ];
  writeFileSync(file, ['[views."orders-{tenant}"]', ...table].join('\n'));
  expect(await runHere(['apply', file, '--address', stage.address])).toMatchObject({ code: 0 });
  await stage.winnow.view('large-orders').create('orders', cel`total > 900`);
  await stage.winnow.view('orders-t40').pause();
  // Each group but one has committed just behind its only match.
  for (const [at, tenant] of TENANTS.entries()) {
    broker.commits.set(`app-${tenant}`, `orders-${tenant}`);
    broker.offsets.set(`app-${tenant}`, [tenant === 't700' ? 1 : at + 1]);
  }
}, 180_000);

it('gives each tenant that has its matches the lag 0 in `view list`', async () => {
  const list = async (): Promise<string> => (await runHere(['view', 'list', '--address', stage.address])).out;
  const upToDate = async (): Promise<number | undefined> =>
    (await list()).match(/^orders-t\d+ +orders +1 +0 /gm)?.length;
  // On a busy machine the first search takes several measurements.
  await expect.poll(upToDate, { interval: 5000, timeout: 240_000 }).toBe(999);
}, 250_000);

it('folds tenants into one row, and counts, narrows and sorts them', async () => {
  const consumer = await Consumer.open(
    (await stage.winnow.view('large-orders').status()).address,
    { 'large-orders': 0 },
    {},
  );
  await consumer.read(109);
  const page = await stage.open('views');
  const rows = async (): Promise<string[]> =>
    (await page.locator('tbody tr').allInnerTexts()).map((row) => row.replace(/\s+/g, ' '));
  const first = (selector: string) => async () => (await page.locator(selector).allInnerTexts()).slice(0, 3);
  await expectSoon(rows).toEqual([
    'orders-{tenant} 1,000 tenants of orders paused: 1 ok: 999 org == {tenant} && total > 5 300 0 0 B 0 0 B 0',
    expect.stringMatching(/^large-orders view of orders ok total > 900 no commits [1-9]/),
  ]);
  await expectAccessible(page);
  await expectTidy(page, 'tenants-folded');
  await page.getByRole('button', { name: 'Delivered/s' }).click();
  await expectSoon(first('tbody a')).toEqual(['large-orders', 'orders-{tenant}']);
  await page.getByRole('link', { name: 'orders-{tenant}' }).click();
  await page.getByRole('button', { name: 'Records to scan' }).click();
  await expectSoon(first('[data-label="Records to scan"]')).toEqual(['300', '0', '0']);
  await expectTidy(page, 'tenants-listed');
  await page.getByRole('button', { name: 'paused: 1' }).click();
  await expectSoon(first('tbody a')).toEqual(['orders-t40']);
});

it('keeps the views out of the list of topics until they are asked for', async () => {
  const page = await stage.open('topics', { broker: 'kafka' });
  await expectSoon(() => page.locator('tbody th').allInnerTexts()).toEqual(['orders']);
  await expectTidy(page, 'tenants-topics');
  await page.getByRole('button', { name: 'Show 1,001 views too' }).click();
  await page.getByRole('link', { name: 'large-orders' }).waitFor();
});

it("names one sample before a change, and has the change in the view's history", async () => {
  const page = await stage.open('view', { name: 'orders-t7' });
  await page.getByRole('button', { name: 'Change filter' }).click();
  const dialog = page.getByRole('dialog');
  await retype(dialog.getByRole('textbox', { name: 'New filter' }), 'org == "t7" && total > 100');
  await dialog.getByRole('heading', { name: '1 record would go' }).waitFor();
  await expectBrief(page, 'tenants-change');
  expect(await dialog.locator('p', { hasText: '1,000' }).count()).toBe(1);
  await dialog.getByRole('button', { name: 'Change the filter' }).click();
  await page.getByText('History').click();
  await expectSoon(() => page.getByRole('region', { name: 'History' }).innerText()).toMatch(
    /Change 2.*> 100.*Change 1/s,
  );
  await expectTidy(page, 'tenants-history');
});

it("says what became of a record in each view's groups", async () => {
  const page = await stage.open('search', { ...ORDERS, record: '0:700' });
  await page.getByRole('button', { name: 'Who got it, and why?' }).click();
  const dialog = page.getByRole('dialog');
  const answers = { t700: /app-t700\s+not read/, t800: /app-t800\s+rejected.*org == "t800"/s };
  for (const [tenant, answer] of Object.entries(answers)) {
    await dialog.getByLabel('View').fill(`orders-${tenant}`);
    await expectSoon(() => dialog.innerText()).toMatch(answer);
  }
  await expectAccessible(page);
  await expectTidy(page, 'tenants-why');
});

it('lists and counts the fields of matches that are unlike the newest records', async () => {
  broker.log('orders').append(TENANTS.map(() => '{"beat":true}'));
  const page = await stage.open('search', { ...ORDERS, q: 'total > 220' });
  await expectSoon(() => page.getByRole('region', { name: 'Fields' }).innerText()).toMatch(
    /In all 789 matches.*org\s+string\s+100%\s+total\s+int\s+100%/s,
  );
  await expectTidy(page, 'tenants-fields');
});
