/** From `winnow ui FILE` to its records in a real browser, by the file that the browser is given. */
import { appendFileSync, chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { launchBrowser } from '../../support/console/browser.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { UiProcess } from '../../support/console/ui-process.js';

afterAll(removeFolders);

it('reads the lines as text with --codec text, also from the list of topics', async () => {
  const cwd = newFolder();
  for (const name of ['a.log', 'b.log']) writeUnder(cwd, name, 'disk full\n');
  const ui = new UiProcess(['a.log', 'b.log', '--codec', 'text', '--no-open'], { cwd });
  onTestFinished(async () => void (await ui.stop()));
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  await ui.ready();
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  await page.goto(ui.url);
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
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  await ui.ready();
  const given = (): string => /^(\S+)\n/.exec(readFileSync(join(cwd, 'given'), 'utf8'))![1]!;
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  await page.goto(await vi.waitFor(given, { timeout: 60_000 }), { waitUntil: 'commit' });
  await page.getByText('2252587866922698251').first().waitFor();
  expect(page.url()).toContain(`${ui.address}/console/#/search?store=files`);
  expect(page.url()).not.toContain(ui.secret);
  expect(await page.getByRole('columnheader').allTextContents()).toEqual(['Offset', 'Payload']);
  await page.getByRole('button', { name: 'Live' }).click();
  appendFileSync(join(cwd, 'my logs/a&b.json'), '[{"id": "appended"}]\n');
  await page.getByText('appended').first().waitFor();
});
