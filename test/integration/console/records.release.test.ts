/** The table of records and the panel for one, on the search screen. */
import { readFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';
import { expectAccessible, expectSoon, shoot, Stage } from './stage.js';

const stage = new Stage(() => ({ WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '10 MiB' }));

const ID = '2252587866922698251';
const HTML = '<img src=x onerror="throw 1"><b id="planted">';
const START_MS = Date.UTC(2026, 0, 31, 8);

beforeAll(() => {
  const kinds = [
    {
      key: 'A1',
      value: `{"id":${ID},"note":"paid","items":[{"sku":"A-1","qty":2.50}],"ok":true}`,
      headers: [
        ['ce-type', 'order'],
        ['trace', Buffer.of(255, 0)],
      ] as const,
    },
    { key: 'A2', value: '{"id":2252587866922698252,"note":null}' },
    { key: Buffer.of(0, 0, 4, 210), value: '{"id":3}' },
    { key: 'A1', value: null },
    { value: Buffer.of(255, 254, 65) },
    { value: 'disk full' },
    { value: `{"id":6,"long":"${'x'.repeat(100_000)}","note":"late"}` },
    {
      key: HTML,
      value: JSON.stringify({ [HTML]: HTML, note: 'pay \u202egnp.exe\u200b' }),
      headers: [[HTML, HTML]] as const,
    },
  ];
  stage.write(
    'kinds',
    kinds.map((record, at) => ({ ...record, timestamp: START_MS + at })),
  );
  stage.write(
    'many',
    Array.from({ length: 900 }, (_, n) => ({ value: `{"n":${n}}` })),
  );
  stage.write(
    'gaps',
    [0, 5, 9].map((offset) => ({ offset, value: `{"n":${offset}}` })),
  );
});

const gridOf = (page: Page): Locator => page.getByRole('grid', { name: 'Records' });
const panelOf = (page: Page): Locator => page.getByRole('complementary', { name: 'Record' });
const button = (within: Page | Locator, name: string | RegExp): Locator => within.getByRole('button', { name });
const paramOf = (page: Page, name: string): string | null => new URLSearchParams(page.url().split('?')[1]).get(name);

/** The texts of a column's cells. The first three columns are the time, the partition and the offset. */
function column(page: Page, number: number): Promise<string[]> {
  return gridOf(page).locator(`[role=gridcell]:nth-child(${number})`).allTextContents();
}

test('each kind of value looks like what it is, and columns can be moved and removed', async () => {
  const page = await stage.search('kinds', { order: 'oldest', columns: 'note\nid' });
  await expectSoon(() => column(page, 4)).toEqual([
    '"paid"',
    'null',
    'absent',
    'tombstone',
    'not decoded',
    'not decoded',
    'cut off',
    '"pay \\u202egnp.exe\\u200b"',
  ]);
  await expectAccessible(page);
  await shoot(page, 'records-columns');
  await button(page, 'Move id left').click();
  await expectSoon(async () => (await column(page, 4))[0]).toBe(ID);
  await button(gridOf(page), 'Remove the column id').click();
  await button(gridOf(page), 'Remove the column note').click();
  await expectSoon(async () => (await column(page, 4)).slice(0, 5)).toEqual(['"A1"', '"A2"', '1234', '"A1"', 'null']);
  const payloads = await column(page, 5);
  expect(payloads.slice(3, 6)).toEqual(['tombstone', 'binaryff fe 41', 'textdisk full']);
  expect(payloads[6]).toMatch(/^cut\{"id":6,"long":"x{100,300}…$/);
  await shoot(page, 'records-table');
});

test('only the visible rows are in the page, and the keys reach all of them', async () => {
  const page = await stage.search('many', { order: 'oldest' });
  await expectSoon(() => gridOf(page).getAttribute('aria-rowcount')).toBe('901');
  await gridOf(page).press('End');
  await expectSoon(async () => (await column(page, 3)).at(-1)).toBe('899');
  expect(await gridOf(page).getByRole('row').count()).toBeLessThan(45);
  for (const key of ['ArrowUp', 'Enter']) await page.keyboard.press(key);
  await panelOf(page).getByRole('heading', { name: 'Partition 0, offset 898' }).waitFor();
  expect(await page.getByRole('row', { selected: true }).getAttribute('aria-rowindex')).toBe('900');
  await button(page, 'Close the record').press('Enter');
  await expectSoon(() => page.locator(':focus').getAttribute('role')).toBe('grid');
  for (const key of ['Home', 'ArrowDown', ...Array<string>(4).fill('ArrowRight'), 'Enter'])
    await page.keyboard.press(key);
  await expectSoon(() => paramOf(page, 'record')).toBe('0:1');
  await page.keyboard.press('Space');
  await button(page, /^Only this value/).waitFor();
  await page.keyboard.press('Escape');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  expect(paramOf(page, 'record')).toBe('0:1');
  await page.keyboard.press('Escape');
  await panelOf(page).waitFor({ state: 'detached' });
});

test('a click on an id of 19 digits finds its record, and the panel says why', async () => {
  const page = await stage.search('kinds', { record: '0:0' });
  await button(panelOf(page), ID).click();
  await button(page, /^Only this value/).waitFor();
  await expectAccessible(page);
  await shoot(page, 'records-menu');
  await button(page, /^Only this value/).click();
  await expectSoon(() => column(page, 3)).toEqual(['0']);
  expect(paramOf(page, 'q')).toBe(`id == ${ID}`);
  await panelOf(page).getByText('The filter selects it').waitFor();
  await button(panelOf(page), '"A-1"').click();
  await button(page, /^Show as column /).click();
  await expectSoon(() => column(page, 4)).toEqual(['"A-1"']);
  await button(page, 'Next record').click();
  await panelOf(page).getByText('The filter rejects it').waitFor();
  expect(
    await panelOf(page)
      .getByRole('group', { name: `id == ${ID}` })
      .textContent(),
  ).toContain('no match');
  await shoot(page, 'records-why');
});

test('excluding the value of a cell keeps the records that lack the field', async () => {
  const page = await stage.search('kinds', { order: 'oldest', columns: 'note' });
  await page.getByRole('gridcell', { name: '"paid"' }).getByTitle('Filter by this value').click();
  await button(page, /^Not this value/).click();
  await expectSoon(() => column(page, 3)).toEqual(['1', '2', '3', '6', '7']);
});

test('HTML in a payload, a key and a header stays text', async () => {
  const page = await stage.search('kinds', { record: '0:7' });
  const quoted = JSON.stringify(HTML);
  await expectSoon(() => button(panelOf(page), quoted).count()).toBe(3);
  expect(await panelOf(page).getByText(HTML, { exact: true }).count()).toBe(2);
  await page.getByRole('gridcell', { name: quoted, exact: true }).waitFor();
  expect(await page.locator('img[src=x], #planted').count()).toBe(0);
  await button(panelOf(page), /^JSON$/).click();
  await expectSoon(() => panelOf(page).locator('pre').textContent()).toBe(
    `{\n  ${quoted}: ${quoted},\n  "note": "pay \\u202egnp.exe\\u200b"\n}`,
  );
  await shoot(page, 'records-json');
  expect(await page.locator('img[src=x], #planted').count()).toBe(0);
  await button(panelOf(page), /^Bytes$/).click();
  await panelOf(page).getByRole('region', { name: 'Bytes of the key' }).getByText('3c 69 6d 67').waitFor();
  await shoot(page, 'records-bytes');
});

test('the panel says if a record is gone, and steps over gaps', async () => {
  const page = await stage.search('gaps', { record: '0:3' }, { permissions: ['clipboard-read'] });
  await panelOf(page).getByText('There is no record at this offset').waitFor();
  for (const [name, offset] of [
    ['Next', 5],
    ['Previous', 0],
  ] as const) {
    await button(page, `${name} record`).click();
    await panelOf(page)
      .getByRole('heading', { name: `offset ${offset}` })
      .waitFor();
  }
  await button(page, 'Previous record').click();
  await panelOf(page).getByText('The partition has no previous record.').waitFor();
  await button(panelOf(page), 'Copy JSON').click();
  expect(await page.evaluate('navigator.clipboard.readText()')).toBe('{"n":0}');
  await button(panelOf(page), 'Copy link').click();
  expect(await page.evaluate('navigator.clipboard.readText()')).toBe(page.url());
});

test('a record that the service does not read is neither called gone nor stepped over', async () => {
  stage.write('huge', [{ value: '1' }, { value: 'x'.repeat(11 * 2 ** 20) }, { value: '3' }]);
  const page = await stage.search('huge', { record: '0:0', fields: '0' });
  await button(page, 'Next record').click();
  await panelOf(page).getByText('raise limits.max_payload_bytes').waitFor();
  expect(paramOf(page, 'record')).toBe('0:1');
});

test('saving is not offered if export is turned off', async () => {
  const page = await stage.tabs.open(`${stage.address}/console/`);
  await page.route('**/v1/me', (route) => route.fulfill({ json: { has_catalog: true, may_export: false } }));
  await page.evaluate("location.hash = '#/search?store=shop&stream=shop&topic=gaps&record=0:0'");
  await page.reload();
  await button(panelOf(page), 'Copy JSON').waitFor();
  expect(await button(panelOf(page), /^Save/).count()).toBe(0);
});

test.each([
  ['string', `{"a":"${'x'.repeat(10_000_000)}","z":"the end"}`],
  ['list', `{"a":[${`"${'x'.repeat(97)}",`.repeat(100_000)}1],"z":"the end"}`],
  ['nesting', `{"a":${`{"${'x'.repeat(95)}":`.repeat(100_000)}1${'}'.repeat(100_000)},"z":"the end"}`],
])('a record with a %s of 10 MB is shown in parts, and can be saved', async (topic, value) => {
  stage.write(topic, [{ value }]);
  const page = await stage.search(topic, { record: '0:0', fields: '0' });
  const panel = panelOf(page);
  await button(panel, '"the end"').waitFor();
  await gridOf(page).waitFor();
  if (topic !== 'string') await button(panel, /^a$/).click();
  expect(await panel.getByRole('listitem').count()).toBeLessThan(110);
  await button(panel, /^JSON$/).click();
  await panel.getByRole('spinbutton', { name: 'Part of the payload' }).fill('611');
  await expectSoon(() => panel.locator('pre').textContent()).toBe(value.slice(610 * 16_384));
  const [download] = await Promise.all([page.waitForEvent('download'), button(panel, 'Save bytes').click()]);
  expect(readFileSync(await download.path(), 'utf8') === value).toBe(true);
});
