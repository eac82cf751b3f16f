/** What leaves the search screen: a clicked value, files and a command. Every digit must stay. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { beforeAll, expect, it } from 'vitest';
import { MAIN } from '../../support/command.js';
import { expectAccessible, expectSoon, shoot, Stage } from './stage.js';

const stage = new Stage();
const ID = '2252587866922698251';
const LONG = 'x'.repeat(70_000);

async function startExport(page: Page, format: RegExp): Promise<void> {
  await page.getByRole('button', { name: 'Export' }).click();
  await page.getByRole('radio', { name: format }).check();
  await page.getByRole('dialog').getByRole('button', { name: 'Export' }).click();
}

async function saved(page: Page, act: () => Promise<void>): Promise<{ name: string; text: string }> {
  const [download] = await Promise.all([page.waitForEvent('download'), act()]);
  await shoot(page, 'search-export');
  await page.getByRole('button', { name: 'Close', exact: true }).click();
  return {
    name: download.suggestedFilename(),
    text: readFileSync(await download.path(), 'utf8').replace(LONG, 'LONG'),
  };
}

beforeAll(() => {
  stage.write('ids', [
    { value: `{"id":${ID},\n"note":"=1+1","sum":-5}` },
    { value: '{"id":2252587866922698252,"note":"it\'s $HOME é"}' },
    { value: `{"id":${ID},"note":"${LONG}"}` },
  ]);
  stage.write(
    'many',
    Array.from({ length: 1500 }, (_, n) => ({ value: n === 7 ? '{"n":' : `{"n":${n}}` })),
  );
});

it('keeps a 19-digit id exact in the table, a click, the URL and both exports, and cuts no value', async () => {
  const page = await stage.search('ids', {
    columns: 'id\nnote\nsum',
    q: 'has(sum) || has(note) // all',
    order: 'oldest',
  });
  const cell = page.getByRole('gridcell').filter({ hasText: ID }).first();
  await cell.hover();
  await cell.getByTitle('Filter by this value').click();
  await page.getByRole('button', { name: 'Only this value' }).click();
  await page.getByText('2 matches in all 3 records.').waitFor();
  expect(new URLSearchParams(page.url()).get('q')).toBe(`(has(sum) || has(note) // all\n) && id == ${ID}`);

  const lines = await saved(page, () => startExport(page, /JSON/));
  expect(lines.name).toBe('ids.jsonl');
  expect(lines.text.split('\n').map((line) => line.split('"payload":')[1])).toEqual([
    `{"id":${ID},"note":"=1+1","sum":-5}}`,
    `{"id":${ID},"note":"LONG"}}`,
    undefined,
  ]);
  const csv = await saved(page, () => startExport(page, /CSV/));
  expect(csv.text.split('\r\n').map((line) => line.replace(/^1970[^,]*/, 'TIME'))).toEqual([
    '\uFEFFrecord.time,record.partition,record.offset,id,note,sum',
    `TIME,0,0,${ID},'=1+1,-5`,
    `TIME,0,2,${ID},LONG,`,
    '',
  ]);
});

it('exports more than the table holds, and says how many broken records the file lacks', async () => {
  const page = await stage.search('many', { q: 'n >= 0' });
  const { name, text } = await saved(page, async () => {
    await startExport(page, /JSON/);
    await page.getByText("The file lacks 1 record that the filter couldn't evaluate.").waitFor();
    await expectAccessible(page);
  });
  expect([name, text.trim().split('\n').length]).toEqual(['many.jsonl', 1499]);
});

it('saves an export that was cut short only on request, and under such a name', async () => {
  const page = await stage.search('many', { q: 'n >= 0' });
  await page.getByRole('gridcell').first().waitFor();
  await page.route('**/v1/search', async (route) => {
    const response = await route.fetch({ postData: { ...route.request().postDataJSON(), limit: 5 } });
    await route.fulfill({ response });
  });
  await startExport(page, /JSON/);
  await page.getByText('The export is incomplete').waitFor();
  const { name } = await saved(page, () => page.getByRole('button', { name: 'Save as' }).click());
  expect(name).toBe('INCOMPLETE-many.jsonl');
  // Another search of the page may still be in the handler when the page closes.
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

it('gives a command that finds the same records when it is pasted into a shell', async () => {
  const page = await stage.search('ids', { q: "it's $HOME é", since: '1970-01-01T00:00:00Z' });
  await page.getByRole('button', { name: 'Copy as command' }).click();
  await shoot(page, 'search-command');
  const pasted = async (): Promise<string> => {
    const line = await page.getByRole('dialog').locator('pre').innerText();
    const script = `winnow() { "${process.execPath}" "${MAIN}" "$@"; }; ${line}`;
    return execFileSync('sh', ['-c', script], { encoding: 'utf8' });
  };
  expect((await pasted()).match(/"id":\d+/g)).toEqual(['"id":2252587866922698252']);
  await page.getByRole('button', { name: 'curl' }).click();
  const output = await pasted();
  expect(output.match(/"id":\d+/g)).toEqual(['"id":2252587866922698252']);
  expect(output).toContain('"is_complete":true');
});

it('offers no export and no search that the caller may not use', async () => {
  const page = await stage.search('ids');
  const reloadAs = async (changes: object): Promise<void> => {
    const json = { ...(await stage.winnow.me()).info, ...changes };
    await page.route('**/v1/me', (route) => route.fulfill({ json }));
    await page.reload();
  };
  await reloadAs({ may_export: false });
  await page.getByRole('button', { name: 'Copy as command' }).waitFor();
  expect(await page.getByRole('button', { name: 'Export' }).count()).toBe(0);
  await reloadAs({
    name: 'reader',
    grants: { scopes: ['scan'], streams: [], stores: [], brokers: [], permissions: [] },
  });
  await expectSoon(() => page.getByRole('main').innerText()).toMatch(
    /You may not search ids[^]*the role searcher:shop\/ids, or the grants scan stream:shop\/ids store:shop\/shop\/ids\/\*/,
  );
});
