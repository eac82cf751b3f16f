/** The console's stage with a real identity provider, and the steps of signing in there. */
import { createHash } from 'node:crypto';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { type ProviderOptions, startProvider, type TestProvider } from '../../support/identity-provider.js';
import { Stage } from './stage.js';

export const KEY = 'the-key'.padEnd(32, '0');

const GROUPS = { analysts: 'searcher:shop/orders', owners: 'owner:shop/orders', operators: 'operator:*/*' };

const ACCOUNTS = {
  searcher: { groups: ['analysts'], email: 'searcher@example.com' },
  owner: { groups: ['owners'], email: 'owner@example.com' },
  operator: { groups: ['operators'], email: 'operator@example.com' },
  guest: { groups: ['visitors'], email: 'a-guest-with-a-very-long-address@subsidiary.example.com' },
};

type Account = keyof typeof ACCOUNTS;

export const ORDERS = { store: 'shop', stream: 'shop', topic: 'orders' };

/** The fragment of a shared link. */
export const LINK = `#/search?${new URLSearchParams({ ...ORDERS, q: 'customer == "c-4711"' })}`;

/** What a browser has asked for, and what the provider has given it. */
export interface Visit {
  readonly page: Page;
  readonly urls: URL[];
  /** The forms that went to the provider's endpoint for tokens, and the replies that had tokens. */
  readonly grants: URLSearchParams[];
  readonly tokens: Record<'access_token' | 'id_token' | 'refresh_token', string>[];
}

/** Construct it at the top of a test file or of a `describe`. */
export class SignOnStage {
  readonly stage: Stage;
  provider!: TestProvider;

  constructor(options: ProviderOptions = {}, settings: Record<string, string> = {}) {
    beforeAll(async () => {
      this.provider = await startProvider({ accounts: ACCOUNTS, hasRefreshTokens: true, ...options });
    });
    this.stage = new Stage(() => ({
      ...this.provider.settings,
      WINNOW_AUTH_GROUPS: JSON.stringify(GROUPS),
      WINNOW_AUTH_KEYS: `script sha256:${createHash('sha256').update(KEY).digest('hex')} owner:*/*`,
      WINNOW_LOG_LEVEL: 'debug',
      ...settings,
    }));
    beforeAll(() => this.provider.allowRedirect(this.console));
    afterAll(() => this.provider.stop());
    this.stage.write('orders', [{ value: '{"customer":"c-4711"}' }, { value: '{"customer":"c-1"}' }]);
    this.stage.write('payroll', [{ value: '{}' }]);
  }

  get console(): string {
    return `${this.stage.address}/console/`;
  }

  /** Opens the console in a new profile, and waits until it asks for a key. */
  async visit(url = this.console + LINK, options?: BrowserContextOptions): Promise<Visit> {
    const page = await this.stage.tabs.open(url, options);
    const visit: Visit = { page, urls: [], grants: [], tokens: [] };
    page.on('request', (request) => {
      visit.urls.push(new URL(request.url()));
      if (request.url().endsWith('/token')) visit.grants.push(new URLSearchParams(request.postData()!));
    });
    page.on('response', async (response) => {
      // The body is gone once the page has left.
      if (response.url().endsWith('/token') && response.ok())
        visit.tokens.push(await response.json().catch(() => ({})));
    });
    await page.getByLabel('API key or token').waitFor();
    return visit;
  }

  async signedIn(account: Account, url?: string): Promise<Visit> {
    const visit = await this.visit(url);
    await signIn(visit.page, account);
    await visit.page.getByRole('button', { name: `Sign out ${ACCOUNTS[account].email}` }).waitFor();
    return visit;
  }

  /**
   * Fails if a token of the visit was in a URL, or is in the service's log, `localStorage` or a cookie. The URL for signing
   * out may have one that the service refuses.
   */
  async expectNoLeak({ page, urls, tokens }: Visit): Promise<void> {
    const shown = urls.map((url) => new URL(url));
    for (const { searchParams } of shown.filter(({ pathname }) => pathname === '/session/end')) {
      const headers = { authorization: `Bearer ${searchParams.get('id_token_hint')}` };
      expect((await fetch(`${this.stage.address}/v1/me`, { headers })).status).toBe(401);
      searchParams.delete('id_token_hint');
    }
    const places = JSON.stringify([shown, this.stage.log, await page.context().storageState()]);
    const secrets = tokens.flatMap((one) => [one.access_token, one.id_token, one.refresh_token]);
    expect(secrets).not.toEqual([]);
    expect(this.stage.log).toContain('"caller"');
    // The end of a JWT is its signature.
    for (const secret of secrets) expect(places).not.toContain(secret.slice(-32));
  }
}

export function leave(page: Page): Promise<void> {
  return page.getByRole('button', { name: 'Continue with' }).click();
}

export async function signIn(page: Page, account: Account): Promise<void> {
  await leave(page);
  await page.getByLabel('Account').fill(account);
  await page.getByLabel('Account').press('Enter');
}

/** Waits for the match of {@link LINK}. */
export async function expectLinkShown(page: Page): Promise<void> {
  await page.locator('.search-status').getByText('1 match in all 2 records').waitFor();
  expect(new URL(page.url())).toMatchObject({ search: '', hash: LINK });
}
