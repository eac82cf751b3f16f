/** Single sign-on in the console when replies are wrong, tokens end, or the provider is set up badly or down. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Page } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { AUDIENCE, CONSOLE_CLIENT } from '../../support/identity-provider.js';
import { expectLinkShown, KEY, leave, LINK, signIn, SignOnStage, type Visit } from './sign-on-stage.js';
import { expectAccessible, expectSoon, expectTidy, pressAdvanced } from './stage.js';

const trips = ({ urls }: Visit): URL[] => urls.filter(({ pathname }) => pathname === '/auth');
const grantTypes = ({ grants }: Visit): unknown[] => grants.map((form) => form.get('grant_type'));

async function expectAlert(page: Page, text: string): Promise<void> {
  await expectSoon(() => page.getByRole('alert').allInnerTexts().catch(String)).toEqual([
    expect.stringContaining(text),
  ]);
  await page.getByLabel('API key or token').waitFor();
}

/** Changes what the provider's endpoint for tokens answers. `undefined` removes a member. */
async function changeTokens(page: Page, change: (form: URLSearchParams) => object | Promise<object>): Promise<void> {
  await page.route('**/token', async (route) => {
    const response = await route.fetch();
    const changed = await change(new URLSearchParams(route.request().postData()!));
    await route.fulfill({ response, json: { ...(await response.json()), ...changed } });
  });
}

/** Moves the browser's clock to half a minute before the end of a token that was given just now. */
const nearEnd = (page: Page): Promise<void> => page.clock.setSystemTime(Date.now() + 3_570_000);

async function showTopics(page: Page): Promise<void> {
  await page.getByRole('link', { name: 'Search', exact: true }).click();
  await page.getByRole('rowheader', { name: 'orders' }).waitFor();
}

async function pasteKey(page: Page): Promise<void> {
  await page.getByLabel('API key or token').fill(KEY);
  await page.getByLabel('API key or token').press('Enter');
  await page.getByRole('button', { name: 'Sign out script' }).waitFor();
}

describe('with access tokens', () => {
  const scene = new SignOnStage();

  async function stopProvider(): Promise<void> {
    await scene.provider.stop();
    onTestFinished(async () => {
      await scene.provider.stop();
      await scene.provider.start();
    });
  }

  /** Starts a proxy that has the service below `/tools/winnow`, and returns its origin. */
  async function startProxy(): Promise<string> {
    const proxy = createServer((asked, reply) => {
      const path = /\/tools\/winnow(\/.*)/.exec(asked.url!)?.[1];
      if (path === undefined) return void reply.writeHead(404).end();
      const passed = request(scene.stage.address + path, { method: asked.method, headers: asked.headers }, (answer) =>
        answer.pipe(reply.writeHead(answer.statusCode!, answer.headers)),
      );
      asked.pipe(passed.on('error', () => reply.destroy()));
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void proxy.close().closeAllConnections());
    return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  }

  /** Goes to the provider, and returns a reply that fits the request, without its code. */
  async function begun(visit: Visit): Promise<Record<string, string>> {
    await leave(visit.page);
    await visit.page.getByLabel('Account').waitFor();
    return { state: trips(visit)[0]!.searchParams.get('state')!, iss: scene.provider.issuer };
  }

  describe('a reply', () => {
    it.each([
      ['a wrong state', { state: 'forged', code: 'x' }, "its state doesn't belong"],
      ['another issuer', { iss: 'https://other.example', code: 'x' }, "it doesn't name the issuer"],
      ['a made-up code', { code: 'x' }, 'gave no token: invalid_grant'],
      ['an error', { error: 'access_denied', error_description: '<b>no</b>' }, 'access_denied (<b>no</b>)'],
      ['an error from elsewhere', { state: 'forged', error: 'Call this number' }, "its state doesn't belong"],
    ])('with %s is refused, and the next try still leads to the link', async (_name, given, text) => {
      const visit = await scene.visit();
      const { page } = visit;
      await page.goto(`${scene.console}?${new URLSearchParams({ ...(await begun(visit)), ...given })}`);
      await expectAlert(page, text);
      expect(page.url()).toBe(scene.console + LINK);
      expect(trips(visit)).toHaveLength(1);
      await signIn(page, 'searcher');
      await expectLinkShown(page);
    });

    it('with a wrong nonce is refused', async () => {
      const visit = await scene.visit();
      const { page } = visit;
      await begun(visit);
      const other = new URL(trips(visit)[0]!);
      other.searchParams.set('nonce', 'of another request');
      await page.goto(other.href);
      await page.getByLabel('Account').fill('searcher');
      await page.getByLabel('Account').press('Enter');
      await expectAlert(page, "its nonce doesn't belong");
      expect(await page.evaluate('sessionStorage.length')).toBe(0);
    });

    it('counts only once, and signs nobody out', async () => {
      const visit = await scene.signedIn('searcher');
      const reply = visit.urls.find(({ searchParams }) => searchParams.has('code'))!.href;
      await visit.page.goto(reply);
      await visit.page.getByRole('rowheader', { name: 'orders' }).waitFor();
      expect(visit.page.url()).toBe(scene.console);
      expect(visit.grants).toHaveLength(1);
      await expectAlert((await scene.visit(reply)).page, "its state doesn't belong");
    });
  });

  describe('the way back', () => {
    it.each(['#//other.example/', '#https://other.example/', '?redirect_uri=https://other.example/#/none'])(
      'stays in the console for the link %s',
      async (link) => {
        const visit = await scene.signedIn('searcher', scene.console + link);
        await visit.page.getByText('This link leads nowhere').waitFor();
        expect(visit.page.url()).toBe(scene.console + link.slice(link.indexOf('#')));
        expect(trips(visit).join()).not.toContain('other.example');
      },
    );

    it('keeps the path of a proxy', async () => {
      const address = `${await startProxy()}/tools/winnow/console/`;
      scene.provider.allowRedirect(address);
      const { page } = await scene.signedIn('searcher', address + LINK);
      await expectLinkShown(page);
      await page.getByRole('button', { name: 'Sign out' }).click();
      await page.getByRole('button', { name: 'Sign out', exact: true }).click();
      await page.getByLabel('API key or token').waitFor();
      expect(page.url()).toBe(address);
    });
  });

  describe('a token', () => {
    it('is renewed once before it ends, without leaving the page', async () => {
      const visit = await scene.signedIn('searcher');
      await expectLinkShown(visit.page);
      await nearEnd(visit.page);
      await visit.page.reload();
      await expectLinkShown(visit.page);
      expect(grantTypes(visit)).toEqual(['authorization_code', 'refresh_token']);
      expect(trips(visit)).toHaveLength(1);
      await scene.expectNoLeak(visit);
    });

    it('is renewed if the service calls it expired, whatever the clock of the browser says', async () => {
      const visit = await scene.visit();
      const expired = { access_token: await scene.provider.sign({ exp: 1 }) };
      await changeTokens(visit.page, (form) => (form.has('code') ? expired : {}));
      await signIn(visit.page, 'searcher');
      await expectLinkShown(visit.page);
      expect(grantTypes(visit)).toEqual(['authorization_code', 'refresh_token']);
    });

    it.each([undefined, 'withdrawn'])('with the refresh token %s is replaced by signing in again', async (refresh) => {
      const visit = await scene.visit();
      const { page } = visit;
      await changeTokens(page, () => ({ refresh_token: refresh }));
      await signIn(page, 'searcher');
      await expectLinkShown(page);
      await nearEnd(page);
      await showTopics(page);
      expect(trips(visit)).toHaveLength(2);
      expect(page.url()).toContain('c-4711');
    });

    it("works after the provider's key has changed", async () => {
      const before = await scene.signedIn('searcher');
      await expectLinkShown(before.page);
      scene.provider.rotateKeys();
      scene.provider.dropOldKeys();
      await expectLinkShown((await scene.signedIn('owner')).page);
      await showTopics(before.page);
      expect(grantTypes(before)).toEqual(['authorization_code', 'refresh_token']);
    });

    it('is forgotten in every tab by signing out in one, and its refresh token is revoked', async () => {
      const { page, tokens } = await scene.signedIn('searcher');
      const other = await page.context().newPage();
      await other.goto(scene.console + LINK);
      await leave(other);
      await expectLinkShown(other);
      await page.getByRole('button', { name: 'Sign out' }).click();
      await other.getByLabel('API key or token').waitFor();
      expect(await other.evaluate('sessionStorage.length')).toBe(0);
      await page.getByRole('button', { name: 'Sign out', exact: true }).waitFor();
      const form = { grant_type: 'refresh_token', client_id: CONSOLE_CLIENT, refresh_token: tokens[0]!.refresh_token };
      const reply = await fetch(`${scene.provider.issuer}/token`, { method: 'POST', body: new URLSearchParams(form) });
      expect(await reply.json()).toMatchObject({ error: 'invalid_grant' });
    });

    it('is asked for again with the resource if it is opaque without', async () => {
      const visit = await scene.visit();
      await changeTokens(visit.page, (form) => (form.has('resource') ? {} : { access_token: 'opaque' }));
      await signIn(visit.page, 'searcher');
      await expectLinkShown(visit.page);
      expect(trips(visit).map(({ searchParams }) => searchParams.get('resource'))).toEqual([null, AUDIENCE]);
    });
  });

  it("after a sign-out that leaves the provider's session, the next sign-in asks who it is, and later ones don't", async () => {
    const { page } = await scene.signedIn('searcher');
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.waitForURL(/session\/end/);
    for (const enter of [(tab: Page) => signIn(tab, 'searcher'), leave]) {
      const tab = await page.context().newPage();
      await tab.goto(scene.console + LINK);
      await enter(tab);
      await expectLinkShown(tab);
    }
  });

  describe('a sign-in that ends while a dialog is open', () => {
    const question = (page: Page) => page.getByRole('dialog', { name: 'Sign in again' });

    /** Submits a dialog after the provider has forgotten the owner. `changes` are the requests that it causes. */
    async function submitted(group: string): Promise<{ page: Page; changes: string[] }> {
      const { page } = await scene.visit();
      await changeTokens(page, () => ({ refresh_token: 'withdrawn' }));
      await signIn(page, 'owner');
      await pressAdvanced(page, 'Give to a group');
      await page.getByRole('dialog').locator('input').first().fill(group);
      const button = page.getByRole('button', { name: 'Give the filter' });
      await button.click({ trial: true });
      const changes: string[] = [];
      page.on('request', (sent) => void (sent.method() === 'PUT' && changes.push(sent.url())));
      await page.context().clearCookies();
      await nearEnd(page);
      await button.dispatchEvent('click');
      await question(page).waitFor();
      return { page, changes };
    }

    async function answer(page: Page, account: string, button = 'Sign in'): Promise<void> {
      const opened = page.context().waitForEvent('page');
      await question(page).getByRole('button', { name: 'Sign in' }).click();
      const tab = await opened;
      await tab.getByLabel('Account').fill(account);
      await Promise.all([tab.waitForEvent('close'), tab.getByRole('button', { name: button }).dispatchEvent('click')]);
    }

    it('goes on after a sign-in in another tab, also at the second try', async () => {
      const { page, changes } = await submitted('typed-before');
      await expectAccessible(page);
      await page.clock.setSystemTime(Date.now());
      await answer(page, '', 'Cancel');
      await question(page).getByText('access_denied').waitFor();
      await answer(page, 'owner');
      await page.getByRole('dialog').getByText('token: process.env.WINNOW_TOKEN').waitFor();
      expect(changes.join()).toContain('typed-before');
    });

    it("sends nothing in another person's name", async () => {
      const { page, changes } = await submitted('never-made');
      await page.clock.setSystemTime(Date.now());
      await answer(page, 'searcher');
      await page.getByRole('button', { name: 'Sign out searcher' }).waitFor();
      expect(changes).toEqual([]);
    });

    it('uses the old token to its end if the person cancels', async () => {
      const { page } = await submitted('made-anyway');
      await question(page).getByRole('button', { name: 'Cancel' }).click();
      await page.getByRole('dialog').getByText('token: process.env.WINNOW_TOKEN').waitFor();
    });
  });

  describe('a message names the cause', () => {
    it('of a token that stays opaque', async () => {
      const visit = await scene.visit();
      await changeTokens(visit.page, () => ({ access_token: 'opaque' }));
      await signIn(visit.page, 'searcher');
      await expectAlert(visit.page, 'access token is no JWT');
      expect(trips(visit)).toHaveLength(2);
      await expectAccessible(visit.page);
      await expectTidy(visit.page, 'sign-on-refused');
    });

    it('of a wrong audience', async () => {
      const visit = await scene.visit();
      await changeTokens(visit.page, async () => ({ access_token: await scene.provider.sign({ aud: 'account' }) }));
      await signIn(visit.page, 'searcher');
      await expectAlert(visit.page, AUDIENCE);
      expect(trips(visit)).toHaveLength(1);
      expect(await visit.page.evaluate('sessionStorage.length')).toBe(0);
    });

    it("of a provider that doesn't allow the console's origin", async () => {
      const { page } = await scene.visit();
      const headers = { 'access-control-allow-origin': 'https://other.example' };
      await page.route(/\/token$|well-known/, (route) => route.fulfill({ headers, json: {} }));
      await signIn(page, 'searcher');
      await expectAlert(page, `(CORS). Add ${scene.stage.address} to the allowed origins`);
    });

    it('of a clock that is hours ahead', async () => {
      const { page } = await scene.visit();
      await page.clock.setSystemTime(Date.now() + 7_200_000);
      await signIn(page, 'searcher');
      await expectAlert(page, "Check this computer's clock");
    });

    it('of a page without Web Crypto', async () => {
      const proxy = { server: await startProxy() };
      const { page } = await scene.visit('http://winnow.test/tools/winnow/console/', { proxy });
      await page.getByText('Single sign-on needs https.').waitFor();
      expect(await page.getByRole('button', { name: 'Continue with' }).count()).toBe(0);
      await pasteKey(page);
    });

    it('of groups that give no rights', async () => {
      const { page } = await scene.signedIn('guest');
      await expectSoon(() => page.getByRole('main').innerText()).toMatch(
        /no permissions.*"visitors".*searcher.*shop\/orders/s,
      );
      await expectAccessible(page);
      await expectTidy(page, 'sign-on-no-rights');
    });
  });

  describe('while the provider is down', () => {
    it('the console says so, and takes a key', async () => {
      const { page } = await scene.visit();
      await page.getByRole('button', { name: 'Continue with' }).waitFor();
      await expectAccessible(page);
      await expectTidy(page, 'sign-on');
      await stopProvider();
      await leave(page);
      await expectAlert(page, "doesn't answer. Try again later, or use an API key.");
      await pasteKey(page);
      await expectLinkShown(page);
    });

    it("a pasted token that the service can't check gives way to a key", async () => {
      const { page } = await scene.visit();
      await stopProvider();
      await page.getByLabel('API key or token').fill(await scene.provider.sign({}, { kid: 'not known yet' }));
      await page.getByLabel('API key or token').press('Enter');
      await page.getByRole('button', { name: 'Sign out' }).click({ timeout: 60_000 });
      await pasteKey(page);
    });

    it('a token is used to its end, and signing out forgets it', async () => {
      const { page } = await scene.signedIn('searcher');
      await expectLinkShown(page);
      await expectTidy(page, 'sign-on-header');
      await stopProvider();
      await nearEnd(page);
      await showTopics(page);
      await page.getByRole('button', { name: 'Sign out' }).click();
      await expectAlert(page, 'your session there may go on');
      expect(await page.evaluate('sessionStorage.length')).toBe(0);
    });
  });
});

describe('with ID tokens that last seconds', () => {
  const settings = { WINNOW_AUTH_OIDC_AUDIENCE: CONSOLE_CLIENT, WINNOW_AUTH_JWT_CLOCK_TOLERANCE: '0s' };
  const scene = new SignOnStage({ tokenLifeS: 14 }, settings);

  it('keeps a live search going past the end of its first token', async () => {
    const visit = await scene.signedIn('searcher', `${scene.console}${LINK}&live=1`);
    const { page, tokens } = visit;
    await page.getByText('Live: 0 new matches').waitFor();
    const headers = { authorization: `Bearer ${tokens[0]!.id_token}` };
    await expectSoon(async () => (await fetch(`${scene.stage.address}/v1/me`, { headers })).status).toBe(401);
    scene.stage.write('orders', [{ value: '{"customer":"c-4711"}' }]);
    await page.getByText('Live: 1 new match').waitFor();
    expect(trips(visit).map(({ searchParams }) => searchParams.has('audience'))).toEqual([false]);
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.waitForURL(/session\/end/);
    await scene.expectNoLeak(visit);
  });
});
