/**
 * A foreign web page gets nothing from a service without keys, and programs use any name
 * (docs/operating/access-control.md).
 */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { loadConfig } from '../../../../src/config/load.js';
import { problemOf } from '../../../../src/core/error-codes.js';
import { refuseForeignPage } from '../../../../src/server/http/auth/browsers.js';
import { allRoutes } from '../all-routes.js';
import { ask, serviceWith, stopServices, type TestService } from '../../../support/http-service.js';

/** What Chromium 156 sent for a page's GET and HEAD of its own site, with rebound.example mapped to 127.0.0.1. */
const REBOUND = {
  host: 'rebound.example:7373',
  connection: 'keep-alive',
  'user-agent':
    'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) HeadlessChrome/156.0.0.0 Safari/537.36',
  accept: '*/*',
  referer: 'http://rebound.example:7373/page',
  'accept-encoding': 'gzip, deflate',
  'accept-language': 'en-US,en;q=0.9',
};
/** The page could drop `Referer` and set `Accept-Language`, but not `Connection` or `Sec-Fetch-Mode`. */
const { referer: _referer, ...DISCREET } = REBOUND;
/** Its `no-cors` POST to 127.0.0.1. */
const CROSS_SITE = {
  ...DISCREET,
  host: '127.0.0.1:7373',
  'content-type': 'text/plain;charset=UTF-8',
  origin: 'http://rebound.example:7373',
  'sec-fetch-site': 'cross-site',
  'sec-fetch-mode': 'no-cors',
  'sec-fetch-dest': 'empty',
};

function isServed(headers: Record<string, string>, env: Record<string, string> = {}): boolean {
  const config = loadConfig('', env);
  try {
    refuseForeignPage(headers, config);
    return true;
  } catch (thrown) {
    expect(problemOf(thrown).code).toBe('forbidden');
    return false;
  }
}

function pageAt(host: string, origin = `http://${host}`): Record<string, string> {
  return { ...DISCREET, host, origin };
}

describe('a service without keys', () => {
  let service: TestService;
  beforeAll(async () => void (service = await serviceWith()));
  afterAll(stopServices);

  it.each([REBOUND, CROSS_SITE])('refuses a foreign page on every route, and names the setting', async (headers) => {
    const others = ['/', '/console/', '/docs', '/docs/json', '/unknown'].map((path) => ({ method: 'GET', path }));
    for (const { method, path } of [...allRoutes(), ...others]) {
      const { status, text } = await ask(service, { method, path, headers });
      expect([path, status, text]).toEqual([path, 403, expect.stringContaining('http.allowed_hosts')]);
    }
    expect((await ask(service, { method: 'HEAD', path: '/metrics', headers })).status).toBe(403);
  });

  it('serves its own page, also after a link from another site', async () => {
    const linked = { ...DISCREET, host: 'localhost:7373', 'sec-fetch-site': 'cross-site' };
    for (const headers of [linked, pageAt('localhost:7373')])
      expect((await ask(service, { method: 'GET', path: '/docs', headers })).status).toBe(200);
  });
});

it.each([
  ['an empty language', { ...DISCREET, 'user-agent': 'curl/8.5.0', 'accept-language': '' }],
  ["the headers of Node's fetch that it can set", { ...DISCREET, 'user-agent': 'node', 'accept-language': '*' }],
  ["Deno's language, behind a proxy", { ...DISCREET, connection: 'close', 'accept-language': '*' }],
  ['a foreign name that ends with a dot', pageAt('rebound.example.:7373')],
  ['another scheme than HTTP', pageAt('localhost', 'app://localhost')],
  ['another port on localhost', pageAt('localhost:7373', 'http://localhost:3000')],
  ['the origin null', pageAt('localhost:7373', 'null')],
  ['a foreign address as its origin', pageAt('127.0.0.1:7373', 'http://192.0.2.1:7373')],
  ['a name that begins like an own one', pageAt('127.0.0.1.localhost.example:7373')],
  ['a name that ends like an own one', pageAt('notlocalhost:7373')],
])('a page with %s is refused', (_, headers) => {
  expect(isServed(headers)).toBe(false);
});

it.each(['localhost:7373', 'LOCALHOST:9000', 'winnow.localhost', '127.0.0.1:7373', '[::1]:7373', '192.0.2.1'])(
  'a page of the service at %s is served',
  (host) => expect(isServed(pageAt(host))).toBe(true),
);

it.each([
  { 'user-agent': 'curl/8.5.0', accept: '*/*' },
  { 'user-agent': 'Prometheus/3.5.0', 'accept-encoding': 'gzip' },
  { 'user-agent': 'kube-probe/1.33', connection: 'close' },
  { 'user-agent': 'node', connection: 'keep-alive', 'accept-language': '*', 'sec-fetch-mode': 'cors' },
  { 'user-agent': 'Deno/2.4.0', 'accept-language': '*' },
  { 'user-agent': 'Mozilla/5.0 (Windows NT 10.0; Microsoft Windows 10.0.19045; en-US) PowerShell/7.4.0' },
])('the program $user-agent is served under any name', (headers) => {
  expect(isServed({ ...headers, host: 'winnow.example' }, { WINNOW_HTTP_ALLOWED_HOSTS: 'other.example' })).toBe(true);
});

it.each([
  ['Winnow.example', pageAt('winnow.example:8443', 'https://winnow.example:8443'), true],
  ['winnow.example', pageAt('127.0.0.1:7373', 'https://winnow.example'), true],
  ['winnow.example', pageAt('notwinnow.example'), false],
  ['winnow.example', pageAt('winnow.example', 'https://other.example'), false],
  ['*.corp.example', pageAt('a.corp.example'), true],
  ['*.corp.example', pageAt('acorp.example'), false],
  ['localhost:3000', pageAt('localhost:7373', 'http://localhost:3000'), true],
  ['localhost:3000', pageAt('localhost:7373', 'http://localhost:3001'), false],
  ['*', REBOUND, true],
])('http.allowed_hosts = %s decides about a page (%#)', (allowed, headers, expected) => {
  expect(isServed(headers, { WINNOW_HTTP_ALLOWED_HOSTS: allowed })).toBe(expected);
});

it.each([
  pageAt('Winnow.example.:8443'),
  pageAt(`${'a'.repeat(63)}.example`),
  pageAt('localhost:7373', 'http://localhost:3000'),
  pageAt('localhost:7373', 'chrome-extension://abcdefghijklmnop'),
])('the entry that a refusal names lets $origin in', (headers) => {
  let entry = '';
  try {
    refuseForeignPage(headers, loadConfig('', {}));
  } catch (thrown) {
    entry = /add "(.+)" to/.exec(problemOf(thrown).detail)![1]!;
  }
  expect(entry).not.toBe('');
  expect(isServed(headers, { WINNOW_HTTP_ALLOWED_HOSTS: entry })).toBe(true);
});

it('a service with keys checks pages only once names are listed', () => {
  const keyed = { WINNOW_AUTH_KEYS: `a sha256:${createHash('sha256').update('a').digest('hex')} admin` };
  expect(isServed(REBOUND, keyed)).toBe(true);
  expect(isServed(REBOUND, { ...keyed, WINNOW_HTTP_ALLOWED_HOSTS: 'winnow.example' })).toBe(false);
});

it('a URL is refused as an allowed host', () => {
  expect(() => loadConfig('', { WINNOW_HTTP_ALLOWED_HOSTS: 'https://winnow.example' })).toThrow('expected NAME');
});
