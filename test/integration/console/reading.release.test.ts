/** What makes records easy to read: the first columns, their widths, highlights, lines and zones. */
import type { Locator, Page } from 'playwright-core';
import { beforeAll, expect, it } from 'vitest';
import { DESKTOP, expectAccessible, expectSoon, PHONE, Stage } from './stage.js';

const stage = new Stage();
const KEY = '7f3c9a52-1b6e-4d08-9c41-e25a80d7b3f6';
const TRACE = `IOException: reset${'\n\tat shop.Client.read(Client.java:21)'.repeat(40)}\nCaused by: Timeout`;

beforeAll(() => {
  const line = {
    host: 'h'.repeat(500),
    level: 'ERROR',
    service: 'pay',
    message: 'No reply',
    stack: TRACE,
    dir: 'C:\\new',
  };
  stage.write('logs', [{ value: JSON.stringify(line), timestamp: Date.UTC(2026, 6, 1, 8) }]);
  stage.write('plain', [{ value: TRACE }]);
  const order = { note: 'n'.repeat(900), state: 'timeout' };
  stage.write('orders', [{ key: KEY, value: JSON.stringify(order), headers: [['trace', 'span-17']] }]);
});

const panelOf = (page: Page): Locator => page.getByRole('complementary', { name: 'Record' });
const headings = (page: Page): Promise<string[]> => page.getByRole('columnheader').allTextContents();
const widthOf = async (shown: Locator): Promise<number> => (await shown.boundingBox())!.width;

/** False if the end of the text is cut off, covered or scrolled away. */
function isInSight(text: Locator): Promise<boolean> {
  return text.evaluate((element) => {
    const { right, top, height } = element.getBoundingClientRect();
    return document.elementsFromPoint(right - 1, top + height / 2).includes(element);
  });
}

async function drag(edge: Locator, rightwards: number): Promise<void> {
  const { x, y } = (await edge.boundingBox())!;
  const { mouse } = edge.page();
  await mouse.move(x + 4, y + 9);
  await mouse.down();
  await mouse.move(x + 4 + rightwards, y + 60);
  await mouse.up();
}

it("starts a log with its level, service and message, and names the zone of the record's own time", async () => {
  const page = await stage.search('logs', {}, { timezoneId: 'America/St_Johns' });
  await expectSoon(() => headings(page)).toEqual([
    'Time UTC-2:30',
    'Partition',
    'Offset',
    'level',
    'service',
    'message',
    'Payload',
  ]);
  await page.setViewportSize(PHONE);
  const message = page.getByRole('grid').getByText('"No reply"');
  await expectSoon(() => isInSight(message)).toBe(true);
  await message.click();
  await panelOf(page).getByText('2026-07-01 05:30:00.000 UTC-2:30').waitFor();
});

it('shows a match far into the payload or in a header, and the whole key, beside an open record', async () => {
  const page = await stage.search('orders', { q: 'TIMEOUT', record: '0:0' }, { viewport: DESKTOP });
  const found = page.getByRole('grid').locator('mark');
  expect(await found.innerText()).toBe('timeout');
  expect(await isInSight(found)).toBe(true);
  expect(await isInSight(page.getByRole('grid').getByText(KEY))).toBe(true);
  await page.goto(page.url().replace('TIMEOUT', 'span-17'));
  await expectSoon(() => page.locator('mark.found').allInnerTexts()).toEqual(['span-17', 'span-17']);
  await panelOf(page).getByRole('button', { name: 'Show more' }).click();
  await panelOf(page).getByText('n'.repeat(900)).waitFor();
});

it.each(['logs', 'plain'])(
  'gives a stack trace in %s its lines and its highlight, as a tree and as text',
  async (topic) => {
    const panel = panelOf(await stage.search(topic, { q: 'timeout', record: '0:0' }));
    for (const form of ['Tree', 'JSON']) {
      await panel.getByRole('button', { name: form, exact: true }).click();
      expect(await panel.innerText()).toContain(TRACE);
      expect(await panel.locator('mark').allInnerTexts()).toEqual(['Timeout']);
      if (topic === 'logs') expect(await panel.innerText()).toContain(String.raw`"C:\\new"`);
    }
  },
);

it("puts a field's name level with its value in the tree", async () => {
  const panel = panelOf(await stage.search('logs', { record: '0:0' }));
  const topOf = (text: string): Promise<number> =>
    panel.getByText(text, { exact: true }).evaluate((element) => {
      const range = document.createRange();
      range.selectNodeContents(element);
      return range.getBoundingClientRect().top;
    });
  expect(await topOf('service')).toBeCloseTo(await topOf('"pay"'), 0);
});

it('tells records at the same offset of several topics apart', async () => {
  const page = await stage.open('search', { store: 'shop', stream: 'shop', q: 'timeout' });
  await page.getByRole('gridcell', { name: 'orders', exact: true }).click();
  await panelOf(page).getByText(KEY).waitFor();
  expect(await panelOf(page).getByRole('heading').innerText()).toBe('orders\nPartition 0, offset 0');
  expect(await page.getByRole('row', { selected: true }).allInnerTexts()).toEqual([expect.stringContaining(KEY)]);
});

it('resizes a column and the panel by pointer and keyboard, and remembers their widths', async () => {
  const page = await stage.search('orders', { q: 'timeout', record: '0:0' }, { viewport: DESKTOP });
  const key = page.getByRole('gridcell', { name: KEY });
  const edge = (name: string): Locator => page.getByRole('separator', { name: `Width of ${name}` });
  const widths = (): Promise<number[]> => Promise.all([key, panelOf(page)].map(widthOf));
  const [keyPx, panelPx] = await widths();
  await expectAccessible(page);
  await drag(edge('Key'), -100);
  await drag(edge('the record'), -150);
  await expectSoon(widths).toEqual([keyPx - 100, panelPx + 150]);
  await page.reload();
  await edge('Key').press('ArrowRight');
  await edge('the record').press('ArrowLeft');
  await expectSoon(widths).toEqual([keyPx - 76, panelPx + 174]);
  await edge('Key').press('Enter');
  await edge('the record').dblclick();
  await expectSoon(widths).toEqual([keyPx, panelPx]);
});
