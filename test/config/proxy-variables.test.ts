/** Which servers may be reached through the proxy. */
import { afterEach, expect, it, vi } from 'vitest';
import { proxyFor } from '../../src/config/proxy-variables.js';

afterEach(() => vi.unstubAllEnvs());

it.each([
  ['', 'id.shop.test', true],
  ['hop.test,id.shop,shop.test:8443,,.', 'id.shop.test', true],
  ['*', 'id.shop.test', false],
  ['other.test, SHOP.test', 'id.shop.test', false],
  ['.shop.test', 'shop.test', false],
  ['*.shop.test:443', 'id.shop.test', false],
  ['192.0.2.1', '192.0.2.1', false],
  ['2001:db8::1', '2001:db8::1', false],
  ['[2001:db8::1]:443', '2001:db8::1', false],
  ['', 'localhost', false],
])('with NO_PROXY="%s", %s has a proxy: %s', (list, host, hasProxy) => {
  vi.stubEnv('https_proxy', 'lower').stubEnv('HTTPS_PROXY', 'upper').stubEnv('no_proxy', '').stubEnv('NO_PROXY', list);
  expect(proxyFor(host, 443)).toBe(hasProxy ? 'lower' : undefined);
});
