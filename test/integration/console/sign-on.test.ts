/** People sign in to the console at a real identity provider, and can do what their role allows. */
import { expect, it } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { AUDIENCE } from '../../support/identity-provider.js';
import { expectLinkShown, KEY, leave, ORDERS, SignOnStage, type Visit } from './sign-on-stage.js';
import { expectSoon, pressAdvanced } from './stage.js';

const scene = new SignOnStage();

const groupOf = (token: string, name: string) =>
  new Winnow({ address: scene.stage.address, token })
    .stream('shop')
    .topic('orders', { store: 'shop' })
    .consumerGroup(name);

const statusOf = async ({ tokens }: Visit, path: string): Promise<number> =>
  (await fetch(scene.stage.address + path, { headers: { authorization: `Bearer ${tokens[0]!.access_token}` } })).status;

it('brings a searcher to a shared link that the provider never sees, offers no change, and signs out', async () => {
  const visit = await scene.signedIn('searcher');
  const { page, urls, tokens } = visit;
  await expectLinkShown(page);
  const toProvider = urls.filter(({ origin }) => origin === scene.provider.issuer);
  expect(Object.fromEntries(toProvider.find(({ pathname }) => pathname === '/auth')!.searchParams)).toEqual({
    response_type: 'code',
    client_id: 'winnow-console',
    redirect_uri: scene.console,
    scope: 'openid profile email',
    audience: AUDIENCE,
    code_challenge_method: 'S256',
    code_challenge: expect.stringMatching(/^[\w-]{43}$/),
    state: expect.stringMatching(/^[\w-]{43}$/),
    nonce: expect.stringMatching(/^[\w-]{43}$/),
  });
  expect(toProvider.join()).not.toMatch(/orders|c-4711/);
  const history = await (await page.context().newCDPSession(page)).send('Page.getNavigationHistory');
  expect(history.entries.map(({ url }) => url).join()).not.toContain('code=');

  expect(await page.getByRole('button', { name: /Make a view|Advanced/ }).count()).toBe(0);
  await expect(groupOf(tokens[0]!.access_token, 'mine').create({ filter: cel`true` })).rejects.toMatchObject({
    code: 'forbidden',
  });
  await page.getByRole('link', { name: 'Search', exact: true }).click();
  await page.reload();
  await expectSoon(() => page.getByRole('rowheader').allTextContents()).toEqual(['orders']);
  await scene.expectNoLeak(visit);

  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByRole('button', { name: 'Sign out', exact: true }).click();
  await page.getByLabel('API key or token').waitFor();
  expect(await page.evaluate('sessionStorage.length')).toBe(0);
  expect(urls.filter(({ pathname }) => pathname === '/token/revocation')).toHaveLength(2);
  expect(Object.fromEntries(urls.find(({ pathname }) => pathname === '/session/end')!.searchParams)).toMatchObject({
    id_token_hint: tokens[0]!.id_token,
    logout_uri: scene.console,
  });
  await scene.expectNoLeak(visit);
  await leave(page);
  await page.getByLabel('Account').waitFor();
});

it("lets an owner give a filter to a group, but not read another topic or the service's metrics", async () => {
  const visit = await scene.signedIn('owner');
  const { page } = visit;
  await pressAdvanced(page, 'Give to a group');
  await page.getByRole('dialog').getByRole('button', { name: 'Give the filter' }).click();
  await page.getByRole('dialog').getByText('token: process.env.WINNOW_TOKEN').waitFor();
  await page.goto(`${scene.console}#/topics`);
  await expectSoon(() => page.getByRole('rowheader').allTextContents()).toEqual(['orders']);
  expect(await statusOf(visit, '/metrics')).toBe(403);
});

it('lets an operator see saved filters and metrics, but no record', async () => {
  const { filters } = new Winnow({ address: scene.stage.address, token: KEY });
  await filters.register({ name: 'billing', ...cel`customer == "c-1"` });
  const visit = await scene.signedIn('operator', `${scene.console}#/filters`);
  const { page } = visit;
  await page.getByRole('link', { name: 'billing' }).click();
  await page.getByRole('heading', { name: 'billing' }).waitFor();
  expect(await page.getByRole('button', { name: /Change filter|Delete/ }).count()).toBe(0);
  await page.goto(`${scene.console}#/search?${new URLSearchParams(ORDERS)}`);
  await page.getByText('you need the role searcher').waitFor();
  expect(await page.getByText('c-4711').count()).toBe(0);
  await page.getByRole('link', { name: 'Show the topics' }).click();
  await page.getByText('You can already watch the views.').waitFor();
  expect(await statusOf(visit, '/metrics')).toBe(200);
});
