/** The report that says why nothing matched. */
import type { Locator, Page } from 'playwright-core';
import { beforeAll, expect, it } from 'vitest';
import { expectAccessible, expectSoon, retype, shoot, Stage } from './stage.js';

const stage = new Stage();

beforeAll(() => {
  const values = [
    '{"type":"é😀","mode":"safe","battery":{"percent":"18"}}',
    '{"type":"é😀","mode":"nominal","battery":{"percent":"17"}}',
    '{"type":"é😀","mode":"safe","battery":{"percent":"12"}}',
    '{"type":"command","name":"<b>reboot</b> now"}',
    '{"type":"é😀","mode":"safe","battery":{}}',
  ];
  const records = values.map((value) => ({ value }));
  stage.write('fleet', records);
  stage.write('damaged', [records[0]!, { value: '{"type":' }, ...records]);
});

const LOW = 'type == "é😀" && (mode == "safe" || mode == "off") && battery.percent < 20';

const reportOf = (page: Page): Locator =>
  page.getByRole('region', { name: /Why nothing matched|What the filter does/ });
const partOf = (page: Page, name: string): Locator => reportOf(page).getByRole('group', { name, exact: true });
const paramOf = (page: Page, name: string): string | null => new URLSearchParams(page.url().split('?')[1]).get(name);

it('appears by itself, draws the funnel on the text, and applies a hint', async () => {
  const page = await stage.search('fleet', { q: LOW });
  expect(await partOf(page, 'type == "é😀"').textContent()).toBe('type == "é😀"true for 4 of 5');
  expect(await partOf(page, 'battery.percent < 20').textContent()).toBe(
    'battery.percent < 20true for 0 of 3 · 1 unknown · 2 of the wrong type ▲ prevents a match',
  );
  const written = await partOf(page, '&&').locator('code').allTextContents();
  expect(written.join('').replaceAll(' ', '')).toBe(LOW.replaceAll(' ', ''));
  await reportOf(page).getByText('The sample is all 5 records of fleet. None matches.').waitFor();
  await expectAccessible(page);
  await shoot(page, 'why');
  await page.getByRole('button', { name: 'Search with this' }).click();
  await expectSoon(() => paramOf(page, 'q')).toBe(LOW.replace('battery.percent', 'double(battery.percent)'));
});

it('links to rejected records, and searches without the marked condition', async () => {
  const page = await stage.search('fleet', { q: LOW });
  await reportOf(page).getByRole('link', { name: '0:2' }).click();
  expect([paramOf(page, 'q'), paramOf(page, 'record')]).toEqual([LOW, '0:2']);
  await page.getByRole('button', { name: 'Search without it' }).click();
  await expectSoon(() => paramOf(page, 'q')).toBe('type == "é😀" && (mode == "safe" || mode == "off")');
});

it('does not offer to drop a condition whose loss would narrow the search', async () => {
  const page = await stage.search('fleet', { q: '!(type != "" || mode == "x")' });
  await reportOf(page).getByText('The marked condition rejects 5 records').waitFor();
  expect(await partOf(page, 'mode == "x"').textContent()).toContain('not reached');
  expect(await page.getByRole('button', { name: 'Search without it' }).count()).toBe(0);
});

it('reads on after a broken record, counts it, and compares with another filter', async () => {
  const page = await stage.search('damaged', { q: 'mode == "safe"', explain: '1' });
  const report = reportOf(page);
  await report.getByText('The sample is all 7 records of damaged. 4 match.').waitFor();
  await report.getByText("The filter can't evaluate 1 record (malformed), such as 0:1.").waitFor();
  await report.getByText(/delivers 57% of the sampled records, and \d\d% of their uncompressed bytes/).waitFor();
  await report.getByText('Compare with another filter').click();
  const other = report.getByRole('textbox', { name: 'Other filter' });
  await retype(other, 'mode == "nominal" ');
  await other.press('Enter');
  await report.getByText('4 records would go').waitFor();
  await report.getByText('1 record would come').waitFor();
  await shoot(page, 'compare');
});

it('blames the time range if only the sample has matches', async () => {
  stage.write('aged', [{ value: '{"mode":"safe"}' }]);
  stage.write('aged', [{ value: '{"mode":"off"}', timestamp: Date.now() }]);
  const page = await stage.search('aged', { q: 'mode == "safe"', since: '15m' });
  await reportOf(page).getByText('its time range is the likely cause').waitFor();
});

it('says how plain text is searched, and offers each word by itself', async () => {
  const page = await stage.search('fleet', { q: 'now <b>reboot', as: 'text' });
  await reportOf(page).getByText('Plain text is looked for as one piece').waitFor();
  await shoot(page, 'why-text');
  await page.getByRole('button', { name: 'Search for each word' }).click();
  await expectSoon(() => paramOf(page, 'q')).toBe('search("now", "i") && search("<b>reboot", "i")');
  await page.getByText('<b>reboot</b> now').first().waitFor();
});

it('shows the labels of a filter in a JSON language, and says where a broken record ends the sample', async () => {
  const expr = { all: [{ present: 'mode' }, { absent: 'battery' }] };
  const filter = { v: 1, evaluator_version: 1, codec: 'json', expr };
  const { id } = await stage.winnow.filters.register({ name: 'no-battery', dialect: 'laser', filter });
  const page = await stage.open('filter', { id: String(id), store: 'shop', stream: 'shop', topic: 'damaged' });
  expect(await partOf(page, 'battery is absent').textContent()).toContain('true for 0 of 1 ▲ prevents a match');
  await reportOf(page).getByText('The sample ends early, because record 0:1 stops the filter').waitFor();
  await shoot(page, 'why-laser');
});
