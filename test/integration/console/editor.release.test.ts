/** The filter editor and the list of fields, on the search screen. */
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { otherThan, presenceOf } from '../../../src/console/cel/paths.js';
import { fetchFindings } from '../../../src/console/editor/findings.js';
import type { KafkaRecordInput } from '../../support/kafka/kafka-writer.js';
import { RECORDED_RECORDS, startRecordedRegistry, writeTopic } from '../../support/kafka/recorded-topics.js';
import { expectAccessible, expectSoon, retype, shoot, Stage } from './stage.js';

const registry = await startRecordedRegistry();
const stage = new Stage(() => ({ WINNOW_SCHEMAS_REGISTRY_URL: registry.url }));
afterAll(() => registry.stop());

const ID = '2252587866922698251';
const HTML = '<img src=x onerror=alert(1)>';
const LONG = 'long '.repeat(20);

/** Each field is missing, null or of another type somewhere. */
const RAGGED: readonly KafkaRecordInput[] = [
  { value: `{"a": {"b": {"c": 1}}, "t": "${LONG}1", "l": [{"x": 1}], "x-y": 1}`, key: 'k' },
  { value: `{"a": {"b": {"c": 2}}, "t": "${LONG}2", "l": [{"x": 2}, 3]}`, key: '{"id": 7}' },
  { value: '{"a": {"b": 1}, "t": null, "l": [], "headers": {"h": 1}}', key: Buffer.from([0, 0, 0, 5]) },
  { value: '{"a": null, "t": 5, "l": null}', headers: [['ce-type', 'x']] },
  { value: '{"t": "short", "l": [{}]}' },
  { value: '{}' },
  { value: '"text"' },
  { value: null },
];

beforeAll(() => {
  const order = (at: number): string =>
    `{"id": ${at < 20 ? ID : at % 12}, "status": "${['paid', 'paid', 'open', 'lost'][at % 4]}", "total": ${at}.5,` +
    `"customer": {"country": "${at % 3 === 0 ? 'DE' : 'FR'}"}, "items": [{"sku": "A-${at % 9}"}]` +
    (at % 10 === 0 ? `, "${HTML}": "${HTML}"}` : '}');
  stage.write(
    'orders',
    Array.from({ length: 100 }, (_, at) => ({ key: `k${at}`, value: order(at) })),
  );
  stage.write('ragged', RAGGED);
  writeTopic(join(stage.folder, 'shop'), 'avro', RECORDED_RECORDS.filter(({ topic }) => topic === 'avro').slice(0, 1));
  const wide = (prefix: string): object =>
    Object.fromEntries(Array.from({ length: 250 }, (_, at) => [prefix + at, at]));
  const value = JSON.stringify(Object.fromEntries([...'abcde'].map((name) => [name, wide(name)])));
  stage.write('wide', [{ value }, { value: '{"cut": ' }]);
});

const boxOf = (page: Page): Locator => page.getByRole('textbox', { name: 'Filter', exact: true });
const fieldsOf = (page: Page): Locator => page.getByRole('region', { name: 'Fields' });
const offered = (page: Page): Promise<string[]> => page.locator('.cm-completionLabel').allTextContents();
const typed = async (page: Page): Promise<string> => (await page.locator('.cm-line').allTextContents()).join('\n');
const param = (page: Page, name: string): string | null => new URLSearchParams(page.url().split('?')[1]).get(name);

async function openOrders(): Promise<Page> {
  const page = await stage.search('orders', { fields: '1' });
  await fieldsOf(page).getByText('In all 100 records').waitFor();
  await boxOf(page).focus();
  return page;
}

describe('the editor', () => {
  test('offers the methods of a range after `cidr`, and not after a string', async () => {
    const page = await openOrders();
    await page.keyboard.type('status.con');
    await expectSoon(() => offered(page)).toEqual(['contains()']);
    await retype(boxOf(page), 'cidr("10.0.0.0/8")');
    await page.keyboard.type('.');
    await expectSoon(() => offered(page)).toContain('containsIP()');
    await page.keyboard.press('Tab');
    await expectSoon(() => typed(page)).toBe('cidr("10.0.0.0/8").containsIP()');
  });

  test('completes a field, an operator and a value by keyboard', async () => {
    const page = await openOrders();
    await page.keyboard.type('stat');
    await page.keyboard.press('Tab');
    await page.keyboard.type(' ');
    await expectSoon(() => offered(page)).toContain('.startsWith()');
    await page.keyboard.press('Tab');
    await page.getByRole('option', { name: '"paid"' }).waitFor();
    await page.keyboard.press('ArrowDown');
    await shoot(page, 'editor-values');
    await expectAccessible(page);
    await page.keyboard.press('Enter');
    expect(await typed(page)).toBe('status == "paid"');
    expect(param(page, 'q')).toBeNull();
    await page.keyboard.press('Enter');
    await expectSoon(() => param(page, 'q')).toBe('status == "paid"');
    await page.keyboard.press('Tab');
    expect(await page.locator('.cm-content:focus').count()).toBe(0);
  });

  test('Enter searches for what was typed, also while suggestions are open', async () => {
    const page = await openOrders();
    await page.keyboard.type('stat');
    await page.getByRole('option', { name: 'status string' }).waitFor();
    await page.keyboard.press('Enter');
    await expectSoon(() => param(page, 'q')).toBe('stat');
    await expectSoon(() => offered(page)).toEqual([]);
  });

  test('Shift+Enter adds a line, undo takes back a click, and Arrow Up recalls a filter', async () => {
    const page = await openOrders();
    await page.keyboard.type('total > 1');
    await page.keyboard.press('Shift+Enter');
    await page.keyboard.type('&& id == 4');
    await page.keyboard.press('Enter');
    await fieldsOf(page).getByRole('button', { name: 'status is "paid"' }).click();
    await expectSoon(() => typed(page)).toContain('"paid"');
    await boxOf(page).press('Control+z');
    expect(await typed(page)).toBe('total > 1\n&& id == 4');
    await page.reload();
    // Nothing is suggested for this text. In an open list of suggestions, Arrow Up would move.
    await retype(boxOf(page), 'qqq');
    await page.keyboard.press('ArrowUp');
    await page.getByRole('option', { name: /id == 4\s*recent/ }).click();
    expect(await typed(page)).toBe('total > 1\n&& id == 4');
    expect(await page.evaluate('localStorage.length')).toBe(0);
  });

  test('marks an error behind characters of several bytes, and fixes it on a click', async () => {
    const page = await openOrders();
    await retype(boxOf(page), 'status == "é😀" || status.startWith("p")');
    await page.getByText('Did you mean startsWith?').waitFor();
    expect(await boxOf(page).locator('.error').allTextContents()).toEqual(['startWith']);
    expect(await boxOf(page).getAttribute('aria-invalid')).toBe('true');
    await shoot(page, 'editor-error');
    await expectAccessible(page);
    await page.getByRole('button', { name: 'Fix it' }).click();
    expect(await typed(page)).toBe('status == "é😀" || status.startsWith("p")');
    await retype(boxOf(page), 'status == "é😀" && status == "paid"');
    await expectSoon(() => boxOf(page).locator('.warning').allTextContents()).toEqual(['status']);
  });

  test('in a dialog, the list is not clipped, and Escape closes only the list', async () => {
    const page = await stage.search('orders', { q: 'id == 4', explain: '1' });
    await page.getByRole('button', { name: 'Compare with another filter' }).click();
    const box = page.getByRole('dialog').getByRole('textbox');
    await retype(box, '');
    await box.press('ArrowDown');
    // Playwright would scroll a clipped option into view, so ask the browser what is at its place.
    const option = page.getByRole('option', { name: 'has()' });
    await expectSoon(async () => (await option.boundingBox())?.y).toBeGreaterThan(0);
    const { x, y, height } = (await option.boundingBox())!;
    expect(await page.evaluate(`document.elementFromPoint(${x + 9}, ${y + height / 2}).shadowRoot !== null`)).toBe(
      true,
    );
    await shoot(page, 'editor-dialog');
    await page.keyboard.press('Escape');
    await expectSoon(() => offered(page)).toEqual([]);
    expect(await page.getByRole('dialog').isVisible()).toBe(true);
    await page.keyboard.press('Escape');
    await page.getByRole('dialog').waitFor({ state: 'hidden' });
  });

  test('a check that fails marks nothing', async () => {
    const page = await openOrders();
    await page.route('**/v1/filters/validate', (route) => route.fulfill({ status: 403, body: 'no' }));
    await retype(boxOf(page), 'status == 1');
    await page.getByText('The filter was not checked.').waitFor();
    expect(await boxOf(page).getAttribute('aria-invalid')).toBe('false');
  });

  test.each([
    ['.status == "paid" and .total == 1', 'status == "paid" && total == 1'],
    ['select(.paid)', '!(paid in [null, false])'],
    ['total > 1 && siz(items) > 1', 'total > 1 && size(items) > 1'],
    ['"é😀" == "" || stauts == "PAID"', '"é😀" == "" || status == "PAID"'],
    ['payload["stauts"] == "PAID"', 'payload["status"] == "PAID"'],
    ['payload.stauts == "PAID"', 'payload.status == "PAID"'],
    ['status in ["OPEN", "PAYD"]', 'status in ["OPEN", "PAID"]'],
    ['total >', undefined],
  ])('the fix of %s is %s', async (text, fixed) => {
    const findings = await fetchFindings(stage.winnow, text, {
      kind: 'store',
      name: 'shop',
      stream: 'shop',
      topic: 'avro',
    });
    expect(findings.map((finding) => finding.fixed)).toEqual([fixed]);
  });
});

describe('the list of fields', () => {
  test('filters by a value of 19 digits, adds a column, and shows HTML as text', async () => {
    const page = await openOrders();
    const button = (name: string | RegExp): Locator => fieldsOf(page).getByRole('button', { name });
    await button(/^payload\["<img/).click();
    await button(`is "${HTML}"`).waitFor();
    expect(await fieldsOf(page).locator('img').count()).toBe(0);
    await button(/^id int 100%/).click();
    await shoot(page, 'editor-fields');
    await expectAccessible(page);
    await button('Show as column: id').click();
    await expectSoon(() => param(page, 'columns')).toBe('id');
    await button(/^id is 4 /).waitFor();
    await button(`id is ${ID}`).click();
    await expectSoon(() => param(page, 'q')).toBe(`id == ${ID}`);
  });

  test('is one stop for Tab, and the arrows move within it', async () => {
    const page = await openOrders();
    await fieldsOf(page).getByRole('button', { name: 'Sample again' }).focus();
    for (const key of ['Tab', 'ArrowDown', 'ArrowDown', 'Enter']) await page.keyboard.press(key);
    await expectSoon(() => param(page, 'q')).toBe('!has(status) || status != "paid"');
    await page.keyboard.press('Tab');
    expect(await fieldsOf(page).locator(':focus').count()).toBe(0);
  });

  test('says what it leaves out, and finds one of 1,000 fields', async () => {
    const fields = fieldsOf(await stage.search('wide'));
    await fields.getByText(/1 record didn't decode \(malformed\): byte/).waitFor();
    await fields.getByText("Some fields of 1 record aren't listed").waitFor();
    expect(await fields.getByRole('listitem').count()).toBe(100);
    await fields.getByRole('button', { name: 'Show more' }).click();
    await expectSoon(() => fields.getByRole('listitem').count()).toBe(200);
    await shoot(fields.page(), 'editor-wide');
    await fields.getByRole('searchbox').fill('C249');
    await expectSoon(() => fields.getByRole('listitem').allTextContents()).toEqual(['c.c249 int 50%']);
  });

  test('"is not" selects all other records, and "has it" those that were counted', async () => {
    const range = { store: 'shop', source: { stream: 'shop', topic: 'ragged' } };
    const matches = async (filter: string): Promise<number> =>
      (await stage.winnow.filters.preview({ dialect: 'cel', filter }, range)).matched;
    for (const { path, records, top_values } of (await stage.winnow.fields(range)).fields) {
      const presence = presenceOf(path);
      if (presence !== undefined && path !== 'record.key') expect.soft(await matches(presence), presence).toBe(records);
      for (const value of top_values) {
        const other = otherThan(path, value);
        expect.soft(await matches(other), other).toBe(RAGGED.length - value.records);
      }
    }
  });
});
