/** Views that are stuck at one record, against a mock cluster. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { Consumer } from '../../views/proxy/view-logs/consumer.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { expectAccessible, expectSoon, Stage } from './stage.js';

const TENANTS = ['acme', 'birch', 'cedar'];

let broker: LogBroker;
beforeAll(async () => void (broker = await LogBroker.start(1)));
afterAll(() => broker.stop());
const stage = new Stage(() => broker.env);

it('shows them as one problem, which one skip ends', async () => {
  broker.add('orders', { partitions: 1 });
  broker.log('orders').append(['{"tenant":', ...TENANTS.map((tenant) => JSON.stringify({ tenant }))]);
  const winnow = new Winnow({ address: stage.address });
  for (const name of TENANTS) await winnow.view(name).create('orders', { ...cel`tenant == ${name}`, validate: 'all' });
  const status = () => winnow.view('acme').status();
  const consumer = await Consumer.open((await status()).address, { acme: 0, birch: 0, cedar: 0 }, {});
  await expectSoon(async () => (await consumer.poll().then(status)).partitions[0]?.last_fault?.other_views).toBe(2);

  const page = await stage.open('views');
  await page.getByText('3 views are stuck at offset 0 of orders, partition 0 (malformed).').waitFor();
  await expectAccessible(page);
  await page.getByRole('link', { name: 'See what to do' }).click();
  await page.getByRole('button', { name: 'Skip', exact: true }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Skip' }).click();
  expect(await consumer.read(3)).toEqual([1, 2, 3]);
});
