/** The frame of the console: signing in, and the list of topics. */
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { expectAccessible, expectSoon, shoot, Stage } from './stage.js';

const entry = (name: string, grants: string): string =>
  `${name} sha256:${createHash('sha256').update(keyOf(name)).digest('hex')} ${grants}`;
const keyOf = (name: string): string => `${name}-key`.padEnd(32, '0');

const stage = new Stage(() => ({
  WINNOW_AUTH_KEYS: [
    entry('reader', 'scan stream:*/* store:*/*'),
    entry('narrow', 'scan stream:shop/refunds store:shop/*'),
    entry('watcher', 'admin'),
  ].join(),
}));

stage.write('orders', [{ value: '{"id":1}' }, { value: '{"id":2}', timestamp: Date.UTC(2020, 0, 31) }]);
stage.write('orders', [{ value: '{"id":3}' }], 1);
stage.write('refunds', [{ value: '{"id":1}' }]);
for (let topic = 0; topic < 300; topic++) stage.write(`sensor.${topic}`, [{ value: '{}' }]);

const openAs = (name: string) => stage.open('topics', { secret: keyOf(name) });

describe('signing in', () => {
  it('asks for a key, names a wrong one, and then shows what the link named', async () => {
    const page = await stage.open('topics', { q: 'refund' });
    const key = page.getByLabel('API key or token');
    await key.fill('wrong');
    await key.press('Enter');
    await page.getByRole('alert').getByText('Unknown API key or token.').waitFor();
    await expectAccessible(page);
    await shoot(page, 'sign-in');
    await key.fill(` ${keyOf('reader')} `);
    await key.press('Enter');
    await expectSoon(() => page.getByRole('rowheader').allTextContents()).toEqual(['refunds']);
    expect(page.url()).not.toContain(keyOf('reader'));
    expect(await page.evaluate('localStorage.length')).toBe(0);
    await page.reload();
    await page.getByRole('button', { name: 'Sign out reader' }).click();
    await key.waitFor();
    await page.reload();
    await key.waitFor();
  });

  it('takes a secret out of the URL, and keeps it for other tabs', async () => {
    const page = await openAs('reader');
    await page.getByRole('link', { name: 'orders' }).waitFor();
    expect(page.url()).toBe(`${stage.address}/console/#/topics`);
    const other = await page.context().newPage();
    await other.goto(page.url());
    await other.getByRole('link', { name: 'orders' }).waitFor();
  });

  it('asks again once the key is refused', async () => {
    const page = await openAs('narrow');
    await page.getByRole('cell', { name: '1970-01-01' }).waitFor();
    await page.route('**/v1/**', (route) => route.continue({ headers: { authorization: 'Bearer revoked' } }));
    await page.getByRole('link', { name: 'refunds' }).click();
    await page.getByLabel('API key or token').waitFor();
    expect(page.url()).toContain('topic=refunds');
  });
});

describe('the list of topics', () => {
  it('asks for the figures of visible rows only, and opens a search by keyboard', async () => {
    const page = await openAs('reader');
    await expectSoon(() => page.getByRole('row', { name: 'orders' }).getByRole('cell').allTextContents()).toEqual([
      '2',
      '3',
      '2020-01-31',
    ]);
    await page.getByRole('button', { name: 'Show more of 302 topics' }).waitFor();
    const asked = await page.evaluate<string[]>('performance.getEntriesByType("resource").map(({ name }) => name)');
    expect(asked.filter((url) => url.includes('topic=')).length).toBeLessThan(40);
    await shoot(page, 'topics');
    await page.getByLabel('Find a topic').fill('SENSOR.299');
    await expectSoon(() => page.getByRole('rowheader').count()).toBe(1);
    await expectAccessible(page);
    await page.keyboard.press('Enter');
    await page.getByRole('textbox', { name: 'Filter' }).waitFor();
    await expectSoon(() => page.title()).toBe('shop · sensor.299 · Winnow');
  });

  it('has only what the key may read', async () => {
    const page = await openAs('narrow');
    await expectSoon(() => page.getByRole('rowheader').allTextContents()).toEqual(['refunds']);
  });

  it('tells a key that may read nothing which grants it lacks', async () => {
    const page = await openAs('watcher');
    await page.getByText('To search, ask for the role searcher.').waitFor();
    await shoot(page, 'topics-none');
    await page.getByText('For whoever runs Winnow').click();
    await page.getByText('a key needs the scope scan').waitFor();
  });
});

it('leads back from a link to an unknown screen', async () => {
  const page = await stage.open('constructor', { secret: keyOf('narrow') });
  await page.getByRole('link', { name: 'Show the topics' }).click();
  await page.getByRole('link', { name: 'refunds' }).waitFor();
});
