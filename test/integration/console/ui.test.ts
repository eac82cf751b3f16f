/** From `winnow ui FILE` to its records in a real browser, by the file that the browser is given. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { MAIN } from '../../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { UiProcess } from '../../support/console/ui-process.js';
import { expectSoon, retype, shoot, Tabs } from './stage.js';

const tabs = new Tabs();

afterAll(removeFolders);

it('reads the lines as text with --codec text, also from the list of topics', async () => {
  const cwd = newFolder();
  for (const name of ['a.log', 'b.log']) writeUnder(cwd, name, 'disk full\n');
  const ui = new UiProcess(['a.log', 'b.log', '--codec', 'text', '--no-open'], { cwd });
  onTestFinished(async () => void (await ui.stop()));
  await ui.ready();
  const page = await tabs.open(ui.url);
  await page.getByRole('link', { name: 'b.log' }).click();
  expect(await page.getByLabel('Codec').inputValue()).toBe('text');
});

it('opens the search of its only input, takes the secret out of the address, and follows the file', async () => {
  const cwd = newFolder();
  writeUnder(cwd, 'my logs/a&b.json', '[\n  {"id": 2252587866922698251}\n]\n');
  writeUnder(cwd, 'browser', `#!/bin/sh\necho "$1" > ${cwd}/given\n`);
  chmodSync(join(cwd, 'browser'), 0o755);
  const ui = new UiProcess(['my logs/a&b.json'], { cwd, env: { BROWSER: join(cwd, 'browser') } });
  onTestFinished(async () => void (await ui.stop()));
  await ui.ready();
  const given = (): string => /^(\S+)\n/.exec(readFileSync(join(cwd, 'given'), 'utf8'))![1]!;
  const page = await tabs.open(ui.address);
  await page.goto(await vi.waitFor(given, { timeout: 60_000 }), { waitUntil: 'commit' });
  await page.getByText('2252587866922698251').first().waitFor();
  expect(page.url()).toContain(`${ui.address}/console/#/search?store=files`);
  expect(page.url()).not.toContain(ui.secret);
  expect(await page.getByRole('columnheader').allTextContents()).toEqual(['Offset', 'Payload']);
  await page.getByRole('button', { name: 'Live' }).click();
  appendFileSync(join(cwd, 'my logs/a&b.json'), '[{"id": "appended"}]\n');
  await page.getByText('appended').first().waitFor();
});

describe('a search of JSON lines', () => {
  const START_MS = Date.parse('2026-01-31T00:00:00Z');
  // One order for each minute of 20 hours, out of order. Every sixth is acme's, and half of acme's are above 500.
  const orders = Array.from({ length: 1200 }, (_, n) => ({
    time: new Date(START_MS + ((n * 7) % 1200) * 60_000).toISOString(),
    customer: n % 6 === 0 ? 'acme' : 'globex',
    amount: n % 12 === 0 ? 900 : 100,
    city: n % 6 === 0 ? 'Köln' : 'Oslo',
  }));
  let ui: UiProcess;

  beforeAll(async () => {
    const cwd = newFolder();
    const lines = [{ note: 'started' }, ...orders].map((line) => `${JSON.stringify(line)}\n`);
    writeUnder(cwd, 'orders.jsonl', lines.join(''));
    for (const name of ['a,b.jsonl', 'c.jsonl']) writeUnder(cwd, name, `{"in":"${name}"}\n`);
    ui = await new UiProcess(['orders.jsonl', 'a,b.jsonl', 'c.jsonl', '--no-open'], { cwd }).ready();
  });
  afterAll(async () => void (await ui.stop()));

  function search(params: Record<string, string>): Promise<Page> {
    const topic = 'topics' in params ? {} : { topic: 'orders.jsonl' };
    const query = new URLSearchParams({ store: 'files', stream: 'files', ...topic, ...params, secret: ui.secret });
    return tabs.open(`${ui.address}/console/#/search?${query}`);
  }
  const click = (page: Page, name: string): Promise<void> => page.getByRole('button', { name }).last().click();
  const type = (page: Page, text: string): Promise<void> =>
    retype(page.getByRole('textbox', { name: 'Filter', exact: true }), text);
  const expectStatus = (page: Page, text: string | RegExp): Promise<void> =>
    expectSoon(() => page.locator('.search-status').getByRole('status').innerText()).toMatch(text);

  async function save(page: Page, button: string): Promise<[name: string, text: string]> {
    const [download] = await Promise.all([page.waitForEvent('download'), click(page, button)]);
    await click(page, 'Close');
    return [download.suggestedFilename(), readFileSync(await download.path(), 'utf8')];
  }

  async function runCommand(page: Page): Promise<string[]> {
    await click(page, 'Copy as command');
    const line = await page.getByRole('dialog').locator('pre').innerText();
    const script = `winnow() { "${process.execPath}" "${MAIN}" "$@"; }; ${line}`;
    const env = { ...process.env, WINNOW_TOKEN: ui.secret };
    return execFileSync('sh', ['-c', script], { encoding: 'utf8', env }).trim().split('\n');
  }

  it('exports and copies the filter in the box, although it was not searched for', async () => {
    const page = await search({ q: 'customer == "acme"', columns: 'city' });
    await expectStatus(page, '200 matches');
    await type(page, 'customer == "acme" && amount > 500');
    await click(page, 'Export');
    await page.getByRole('radio', { name: /CSV/ }).check();
    const [name, text] = await save(page, 'Export');
    expect([name, text[0], text.match(/Köln/g)?.length]).toEqual(['orders.csv', '\uFEFF', 100]);
    await expectStatus(page, '100 matches');
    await type(page, 'customer == "acme" && amount > 500 && time < "2026-01-31T06"');
    expect(await runCommand(page)).toHaveLength(30);
  });

  it('copies a command for several files if a name has a comma', async () => {
    const lines = await runCommand(await search({ topics: 'a,b.jsonl\nc.jsonl' }));
    expect(lines.map((line) => /"in":"(.*)"/.exec(line)?.[1])).toEqual(['a,b.jsonl', 'c.jsonl']);
  });

  it('calls an export incomplete if the filter can evaluate no record', async () => {
    const page = await search({ q: 'amount > "500"' });
    await click(page, 'Export');
    await click(page, 'Export');
    expect(await save(page, 'Save as')).toEqual(['INCOMPLETE-orders.jsonl', '']);
  });

  it.each([
    ['custmer == "acme"', '200 matches'],
    ['amount > "500"', '100 matches'],
  ])('offers a correction for %s', async (q, status) => {
    const page = await search({ q });
    await click(page, 'Search with this');
    await expectStatus(page, status);
  });

  it('names a misspelt field although another branch has matches', async () => {
    const page = await search({ q: 'customer == "acme" || custmer == "globex"' });
    await expectStatus(page, /^200 matches.*custmer.*customer/);
  });

  it.each([
    ['customer == "acme" && amount > 5000', 'amount > 5000', '200 matches'],
    ['(amount > 500 && city == "Oslo") && customer == "globex"', 'amount > 500', '1,000 matches'],
  ])('marks the condition of %s whose removal finds records', async (q, marked, status) => {
    const page = await search({ q });
    const report = page.getByRole('region', { name: 'Why nothing matched' });
    expect(await report.locator('.no_match').getAttribute('aria-label')).toBe(marked);
    await shoot(page, 'why-removal');
    await click(page, 'Search without it');
    await expectStatus(page, status);
  });

  it('takes the histogram and the time range from the field `time`, and keeps a line without one', async () => {
    const page = await search({});
    const histogram = page.getByRole('region', { name: 'Histogram' });
    await histogram.getByRole('combobox', { name: 'Split by' }).selectOption('customer');
    await histogram.getByText(/Counted all 1,201 matches, per \d+ min.*Not drawn: 1 without a usable time/).waitFor();
    expect(await histogram.getByRole('listitem').allTextContents()).toEqual(['"globex" 1,000', '"acme" 200']);
    expect(await page.getByRole('columnheader').allTextContents()).toEqual(['Time UTC', 'Offset', 'Payload']);
    await page.getByRole('combobox', { name: 'Time range' }).selectOption('exact');
    await page.getByLabel('From').fill('2026-01-31T06:00');
    await page.getByLabel('To', { exact: true }).fill('2026-01-31T12:00');
    await page.getByRole('dialog').getByRole('button', { name: 'Search' }).click();
    await expectStatus(page, '361 matches in all 361 records.');
    await histogram.getByText('Not drawn: 1 without a usable time').waitFor();
    await page.getByRole('gridcell').first().click();
    await page.getByText(/2026-01-31 \d\d:\d\d:00.000 UTC/).waitFor();
    await shoot(page, 'file-times');
  });
});
