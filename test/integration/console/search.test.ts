/** The search screen: what it asks, what its status line says, its URL, and a live search. */
import type { Page } from 'playwright-core';
import { beforeAll, expect, it } from 'vitest';
import { releaseTest } from '../../support/release-test.js';
import { expectAccessible, expectSoon, retype, shoot, Stage } from './stage.js';

const stage = new Stage();
const START_MS = Date.parse('2026-01-31T08:00:00Z');

const statusOf = (page: Page): Promise<string> => page.locator('.search-status').getByRole('status').innerText();
const expectStatus = (page: Page, text: string | RegExp): Promise<void> =>
  expectSoon(() => statusOf(page)).toMatch(text);
const paramsOf = (page: Page): Record<string, string> =>
  Object.fromEntries(new URLSearchParams(page.url().split('?')[1]));
const click = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole('button', { name, exact: true }).click();
const row = (page: Page, index: number) =>
  page
    .getByRole('grid')
    .getByRole('row')
    .nth(index + 1);
const numbered = (from: number, count: number) =>
  Array.from({ length: count }, (_, at) => ({
    timestamp: START_MS + (from + at) * 1000,
    key: `order-${from + at}`,
    value: JSON.stringify({ n: from + at, state: (from + at) % 7 < 2 ? 'paid' : 'open' }),
  }));

async function searchFor(page: Page, text: string): Promise<void> {
  await retype(page.getByRole('textbox', { name: 'Filter', exact: true }), text);
  await page.keyboard.press('Enter');
}

beforeAll(() => {
  stage.write('orders', numbered(0, 2500));
  stage.write('mixed', [{ value: '{"n":1}' }, { value: '{"n":' }, { value: '{"n":"3"}' }]);
  stage.write('lines', [{ value: 'GET /cart 200' }, { value: 'GET /pay 503' }]);
});

it('opens with the newest records, counts all, and loads the rest on scrolling', async () => {
  const page = await stage.search('orders');
  await expectStatus(page, '1,000 matches so far in 1,000 of 2,500 records, back to 2026-01-31 08:2');
  expect(await row(page, 0).innerText()).toContain('order-2499');
  await page.getByText('Counted all 2,500 matches').waitFor();
  expect(await page.getByTitle('Not read').count()).toBe(0);
  await shoot(page, 'search');
  await expectAccessible(page);
  await row(page, 0).hover();
  await expectSoon(() => page.mouse.wheel(0, 100_000).then(() => statusOf(page))).toMatch(
    '2,500 matches in all 2,500 records.',
  );
});

it('hatches the time that it has not counted, and counts it on request', async () => {
  const page = await stage.search('orders', { q: 'n < 0' });
  await page.route('**/v1/search', (route) =>
    'every_ms' in route.request().postDataJSON() ? undefined : route.continue(),
  );
  await searchFor(page, 'n >= 0');
  const histogram = page.getByRole('region', { name: 'Histogram' });
  await histogram.getByRole('button', { name: 'Pause counting' }).click();
  await histogram.getByText('Counted 1,000 matches so far, from 40% of the range').waitFor();
  expect(await page.getByTitle('Not read').count()).toBe(1);
  await page.unrouteAll();
  await histogram.getByRole('button', { name: 'Count the rest' }).click();
  await histogram.getByText('Counted all 2,500 matches').waitFor();
});

releaseTest('keeps its whole state in the URL, also for back, forward and a reload', async () => {
  const page = await stage.search('orders', { columns: 'n' });
  await row(page, 0).waitFor();
  await page.keyboard.press('/');
  await page.keyboard.type('ORDER-249');
  await page.keyboard.press('Enter');
  await expectStatus(page, '11 matches in all 2,500 records.');
  await page.getByText('Finds this text').waitFor();
  await page.getByRole('combobox', { name: 'Order' }).selectOption('oldest');
  await expectSoon(() => row(page, 0).innerText()).toMatch(/\b249\s*$/);
  await row(page, 0).getByRole('gridcell').first().click();
  await click(page, 'Explain');
  expect(paramsOf(page)).toMatchObject({
    q: 'ORDER-249',
    order: 'oldest',
    record: '0:249',
    explain: '1',
    columns: 'n',
  });
  await page.reload();
  await page.getByRole('heading', { name: 'Partition 0, offset 249' }).waitFor();
  await expectStatus(page, '11 matches');
  await shoot(page, 'search-panel');
  await page.evaluate('history.go(-4)');
  await expectStatus(page, '1,000 matches');
  await page.goForward();
  await expectSoon(() => row(page, 0).innerText()).toContain('2499');
  await expectStatus(page, '11 matches');
});

it('takes a range from exact times or a drag, and refuses one that it cannot read', async () => {
  const page = await stage.search('orders', { since: 'yesterday' });
  await page.getByText('"yesterday" is not a time').waitFor();
  const range = page.getByRole('combobox', { name: 'Time range' });
  await range.selectOption('exact');
  await page.getByLabel('From').fill('2026-01-31T08:00');
  await page.getByLabel('To', { exact: true }).fill('2026-01-31T08:10');
  await shoot(page, 'search-times');
  await page.getByRole('dialog').getByRole('button', { name: 'Search' }).click();
  await expectStatus(page, '600 matches in all 600 records.');
  const { x, y, width } = (await page.getByRole('img', { name: 'Matches by time' }).boundingBox())!;
  await page.mouse.move(x + width / 2, y + 9);
  await page.mouse.down();
  await page.mouse.move(x + width / 4, y + 9);
  await page.mouse.up();
  await expectStatus(page, /^15\d matches in all/);
  expect(paramsOf(page)).toMatchObject({
    since: expect.stringMatching(/T08:02:/),
    until: expect.stringMatching(/T08:0[45]:/),
  });
  await range.selectOption('5m');
  await expectStatus(page, 'This time range is empty.');
});

it('says "no match" for a whole range, and shows a broken expression as an error', async () => {
  const page = await stage.search('orders', { q: 'state == "piad"' });
  await expectStatus(page, 'No match in 2,500 records. The whole topic was read.');
  await page.locator('.search-pane').getByText('piad').first().waitFor();
  await shoot(page, 'search-none');
  await searchFor(page, 'state == ');
  await expectStatus(page, /^The search failed\. Expected .* choose "Plain text"\./);
  expect(await page.locator('.search-pane').count()).toBe(0);
  await shoot(page, 'search-failed');
  await click(page, 'Plain text');
  await expectStatus(page, 'No match');
  expect(paramsOf(page)).toMatchObject({ q: 'state == ', as: 'text' });
});

it('counts broken and left-out records, links to them, and offers another codec', async () => {
  const page = await stage.search('mixed', { q: 'n > 0' });
  await page.locator('summary', { hasText: '1 unreadable record, 1 record left out (type_mismatch)' }).click();
  await page.getByRole('link', { name: '0:1' }).click();
  await page.getByRole('heading', { name: 'Partition 0, offset 1' }).waitFor();
  await shoot(page, 'search-broken');
  await expectAccessible(page);

  const lines = await stage.search('lines', { q: 'payload.endsWith("503")' });
  await expectStatus(lines, "The filter couldn't evaluate 2 of 2 records.");
  await lines.getByRole('combobox', { name: 'Codec' }).selectOption('text');
  await expectStatus(lines, '1 match in all 2 records.');
});

it('never shows a search that was cut off or stopped as "no match"', async () => {
  const page = await stage.search('orders');
  await page.getByText('Counted all 2,500 matches').waitFor();
  await page.route(
    '**/v1/search',
    async (route) => {
      const body = (await (await route.fetch()).text()).replace(/[^\n]*\n$/, '');
      await route.fulfill({ body, contentType: 'application/x-ndjson' });
    },
    { times: 1 },
  );
  await searchFor(page, 'n < 0');
  await expectStatus(page, /^The search was cut off\.|so far .* The search was cut off\./);
  expect(await page.getByText(/no match|nothing matche/i).count()).toBe(0);
  await shoot(page, 'search-cut');
  const asked = page.waitForRequest('**/v1/search');
  await page.route('**/v1/search', () => undefined, { times: 1 });
  await click(page, 'Continue');
  await asked;
  await click(page, 'Stop');
  await expectStatus(page, 'Stopped. The rest was not read.');
  await click(page, 'Continue');
  await expectStatus(page, 'No match in 2,500 records.');
});

it('shows the latest records live, puts new ones on top, and holds still while one is open', async () => {
  stage.write('busy', numbered(0, 3));
  const page = await stage.search('busy', { live: '1' });
  await expectStatus(page, 'Live: 0 new matches in 0 new records. Before that: 3 matches in all 3 records.');
  stage.write('busy', numbered(3, 2));
  await expectSoon(() => row(page, 0).innerText()).toContain('order-4');
  await row(page, 0).getByRole('gridcell').first().click();
  await page.getByRole('heading', { name: 'Partition 0, offset 4' }).waitFor();
  stage.write('busy', numbered(5, 2));
  await page.getByRole('button', { name: 'Show 2 new records' }).waitFor();
  expect(await row(page, 0).innerText()).toContain('order-4');
  await shoot(page, 'search-live');
  await click(page, 'Show 2 new records');
  await expectSoon(async () => (await page.getByRole('grid').innerText()).match(/(?<=order-)\d/g)?.join('')).toBe(
    '6543210',
  );
});
