/** The search screen with records and links that are made to mislead or to stall it, and after a restart. */
import type { Page } from 'playwright-core';
import { beforeAll, expect, it } from 'vitest';
import { expectSoon, retype, Stage } from './stage.js';

const stage = new Stage();
/** Shows the text after it from right to left. */
const TURN = '\u202e';

const statusOf = (page: Page): Promise<string> => page.locator('.search-status').getByRole('status').innerText();

beforeAll(() => {
  stage.write('files', [{ value: `{"name":"a${TURN}gnp.exe","n${TURN}":1}` }, { value: '{"name":"logged in user"}' }]);
  stage.write('sums', [{ value: '{"sum":0.12345678901234567890123}' }]);
  stage.write('names', [{ value: `{"${'k'.repeat(20_000)}":1}` }]);
  for (const timestamp of [1.7e12, 9e15]) stage.write('times', [{ value: '1', timestamp }]);
});

it('shows a character that turns text around as an escape', async () => {
  const page = await stage.search('files', { q: `name == "b${TURN}" || x == 1` });
  await page.getByRole('button', { name: /^name string/ }).click();
  await page.getByRole('button', { name: String.raw`name is "a\u202egnp.exe"` }).waitFor();
  await page.getByText('None matches.').waitFor();
  expect(await page.locator('.search-body').innerText()).not.toContain(TURN);
  const box = page.getByRole('textbox', { name: 'Filter', exact: true });
  expect(await box.innerText()).toBe(String.raw`name == "b\u202e" || x == 1`);
  await retype(box, '');
  await box.pressSequentially('name == ');
  await page.getByRole('option', { name: String.raw`"a\u202egnp.exe"` }).waitFor();
});

it('says that a top value with more digits than a double is rounded', async () => {
  const page = await stage.search('sums');
  await page.getByRole('button', { name: /^sum double/ }).click();
  await page.getByText('Long numbers may be rounded here.').waitFor();
});

it('bounds the columns of a link', async () => {
  const columns = Array.from({ length: 20_000 }, (_, at) => `a${at >> 1}`).join('\n');
  const page = await stage.search('files', { columns });
  await expectSoon(() => page.getByRole('columnheader').count()).toBe(103);
  expect(await page.getByRole('columnheader', { name: 'a0', exact: true }).count()).toBe(1);
});

it('leaves a filter with thousands of conditions or steps as text', async () => {
  const page = await stage.search('files', { q: `a${' && a'.repeat(2000)}`, conditions: '1' });
  await page.getByText('This filter has more than 50 conditions.').waitFor();
  await retype(page.getByRole('textbox', { name: 'Filter', exact: true }), `a${'.a'.repeat(7000)} == 1`);
  await page.getByTitle("Edit this part in the filter's text.").waitFor();
});

it('offers the text that was probably meant', async () => {
  const page = await stage.search('files', { q: 'logged in user' });
  await page.getByRole('button', { name: 'Search for it as text' }).click();
  await expectSoon(() => statusOf(page)).toMatch('1 match');
  await retype(page.getByRole('textbox', { name: 'Filter', exact: true }), '"gnp.exe" ');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Search without the quotes' }).click();
  await expectSoon(() => statusOf(page)).toMatch('1 match');
});

it('makes no condition and no column of a huge name', async () => {
  const page = await stage.search('names', { record: '0:0' });
  await page.getByRole('list', { name: 'Fields of the record' }).getByRole('button', { name: '1' }).click();
  await page.getByText('This name is too long').waitFor();
  expect(await page.getByRole('dialog').getByRole('button').allInnerTexts()).toEqual(['Copy value']);
});

it('takes a range from a drag although a record claims a time beyond all dates', async () => {
  const page = await stage.search('times');
  await expectSoon(() => statusOf(page)).toMatch('2 matches');
  await page.getByText('Not drawn: 1 without a usable time.').waitFor();
  const chart = page.getByRole('img', { name: /Matches by time/ });
  const { width } = (await chart.boundingBox())!;
  await chart.dragTo(chart, { sourcePosition: { x: width - 2, y: 9 }, targetPosition: { x: 0, y: 9 } });
  await expectSoon(() => statusOf(page)).toMatch('1 match in 1 record');
});

it('keeps the focus near the rows when a condition replaces them', async () => {
  const page = await stage.search('files', { columns: 'name' });
  await page.getByRole('grid').focus();
  for (const key of ['ArrowRight', 'ArrowRight', 'ArrowRight', 'Space']) await page.keyboard.press(key);
  await page.getByRole('button', { name: /^Only this value/ }).press('Enter');
  await expectSoon(() => statusOf(page)).toMatch('1 match in all 2');
  expect(await page.locator('.search-results :focus').count()).toBe(1);
});

it('offers to start again if the service no longer takes the continuation, as after a restart', async () => {
  const page = await stage.search('files', { live: '1' });
  await expectSoon(() => statusOf(page)).toMatch('Before that: 2 matches');
  await page.getByRole('button', { name: 'Stop' }).click();
  await page.route('**/v1/search', (route) => {
    const body = route.request().postDataJSON() as { continuation?: string };
    return route.continue({ postData: { ...body, continuation: body.continuation?.slice(4) } });
  });
  await page.getByRole('button', { name: 'Continue' }).click();
  await expectSoon(() => statusOf(page)).toMatch(/^Live is off.* the service has restarted/);
  await page.getByRole('button', { name: 'Start again' }).click();
  await expectSoon(() => statusOf(page)).toMatch(/^Live: .* Before that: 2 matches/);
});
