/** The console names a view's filters by the numbers of its changes, against a mock cluster. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { expectAccessible, expectSoon, Stage } from './stage.js';

let broker: LogBroker;
beforeAll(async () => void (broker = await LogBroker.start(1)));
afterAll(() => broker.stop());
const stage = new Stage(() => broker.env);

beforeAll(async () => {
  broker.add('orders', { partitions: 1 });
  broker.log('orders').append(['{"total":30}', '{"total":80}']);
  const view = stage.winnow.view('large');
  await view.create('orders', cel`total > 50`);
  await view.setByteRate(2_000_000);
  await view.change(cel`total > 100`);
  for (const group of ['billing', 'shipping']) {
    broker.commits.set(group, 'large');
    broker.offsets.set(group, [2]);
  }
});

it("lists a view's changes and no revisions, and tries a change on records", async () => {
  const page = await stage.open('view', { name: 'large' });
  await page.getByText('History').click();
  await expectSoon(() => page.getByRole('region', { name: 'History' }).innerText()).toMatch(
    /Change 3.*> 100.*Change 2.*Byte rate: 2 MB a second.*Change 1/s,
  );
  expect(await page.getByText(/revision/i).count()).toBe(0);
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Compare on records' }).click();
  await page.getByRole('heading', { name: '1 record would go' }).waitFor();
});

it('says once why several groups lack a record', async () => {
  const page = await stage.open('search', { broker: 'kafka', stream: 'kafka', topic: 'orders', record: '0:0' });
  await page.getByRole('button', { name: 'Who got it, and why?' }).click();
  const said = () => page.getByRole('dialog').innerText();
  await expectSoon(said).toMatch(
    /billing\s+rejected\s+shipping\s+rejected\s+Change 3 needs total > 100, but total is 30/,
  );
  expect((await said()).match(/Change \d/g)).toHaveLength(1);
});
