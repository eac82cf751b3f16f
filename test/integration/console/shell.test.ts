/** The frame of the console, and its list of topics. */
import { it } from 'vitest';
import { expectAccessible, shoot, Stage } from './stage.js';

const stage = new Stage();

it('opens the search of the topic that the URL names', async () => {
  stage.write('orders', [{ value: '{"id":1}' }]);
  const page = await stage.search('orders');
  await page.getByText('orders').first().waitFor();
  await expectAccessible(page);
  await shoot(page, 'shell');
});
