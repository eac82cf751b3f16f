/** The service serves the console's files. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { startProvider, stopProviders } from '../../support/identity-provider.js';

let service: TestService;

const get = (path: string, headers: Record<string, string> = {}, from = service) =>
  ask(from, { method: 'GET', path, headers });

beforeAll(async () => void (service = await serviceWith({})));
afterAll(stopServices);
afterAll(stopProviders);

it.each(['/', '/console'])('leads from %s to the console, also below the path of a proxy', async (path) => {
  expect(await get(path)).toMatchObject({ status: 302, headers: { location: 'console/' } });
});

it('forbids inline code, other hosts and frames', async () => {
  const { status, headers, text } = await get('/console/');
  expect({ status, type: headers['content-type'] }).toEqual({ status: 200, type: 'text/html; charset=utf-8' });
  expect(text).toContain('<script type="module" src="console.js">');
  expect(headers['content-security-policy']).toMatch(/^default-src 'none';.*frame-ancestors 'none'/);
  expect(headers['content-security-policy']).not.toMatch(/unsafe|\*|https?:/);
});

it('lets the page call the identity provider only if the console is its client', async () => {
  const { issuer, settings } = await startProvider();
  const policyWith = async (given: Record<string, string>) =>
    (await get('/console/', {}, await serviceWith(given))).headers['content-security-policy'];
  expect(await policyWith(settings)).toContain(`; connect-src 'self' ${issuer};`);
  expect(await policyWith({ ...settings, WINNOW_AUTH_OIDC_CLIENT_ID: '' })).toContain("; connect-src 'self';");
});

it.each([
  ['gzip, deflate, br', 'gzip'],
  ['gzip;q=0.5', 'gzip'],
  ['gzip;q=0, identity', undefined],
  ['br', undefined],
])('answers Accept-Encoding: %s with %s', async (accepted, encoding) => {
  const { headers, text } = await get('/console/icon.svg', { 'accept-encoding': accepted });
  expect(headers['content-encoding']).toBe(encoding);
  expect(text.startsWith('<svg')).toBe(encoding === undefined);
});

it("doesn't send a file that the browser has", async () => {
  const { etag } = (await get('/console/console.css')).headers;
  expect((await get('/console/console.css', { 'if-none-match': etag! })).status).toBe(304);
  expect((await get('/console/icon.svg', { 'if-none-match': etag! })).status).toBe(200);
});

it.each(['/console/other.js', '/console/console.js.gz', '/console/..%2Fprogram.cjs'])('has no %s', async (path) => {
  expect((await get(path)).status).toBe(404);
});

it('weighs at most 250 kB gzipped', () => {
  const folder = join(import.meta.dirname, '../../../dist/bundle/console');
  const sizes = readdirSync(folder).map((name) => statSync(join(folder, name)).size);
  expect(sizes).toHaveLength(4);
  expect(sizes.reduce((a, b) => a + b)).toBeLessThanOrEqual(250_000);
});

it('can be turned off, and / then leads to the docs', async () => {
  const without = await serviceWith({ WINNOW_CONSOLE_ENABLED: 'false' });
  expect((await get('/console/', {}, without)).status).toBe(404);
  expect((await get('/console/console.js', {}, without)).status).toBe(404);
  expect(await get('/', {}, without)).toMatchObject({ status: 302, headers: { location: '/docs' } });
});
