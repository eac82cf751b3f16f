/** The addresses in `GET /v1/sources` have no user, secret or path of the service. */
import { expect, it } from 'vitest';
import { publicBrokerUrl, publicRegistryUrl } from '../../src/config/public-url.js';
import { readRegistry, type RegistrySettings } from '../../src/config/registry-url.js';
import { readRemoteUrl, type RemoteSettings } from '../../src/config/remote-url.js';

it.each([
  ['kafka://a:1,[::1]:2', 'kafka://a:1,[::1]:2'],
  ['kafkas://me:pw@a:1?sasl=plain&ca=/ca.pem', 'kafkas://USER:PASSWORD@a:1?sasl=plain&ca=CA_FILE'],
  ['kafka://me:pw@a:1?sasl=oauthbearer&token_url=https://b/c', 'kafka://a:1?sasl=oauthbearer&token_file=TOKEN_FILE'],
  ['iggys://a:1?token=pw&encrypted=true', 'iggys://USER:PASSWORD@a:1?encrypted=true'],
])('%s is told as %s', (url, told) => {
  expect(publicBrokerUrl(readRemoteUrl(url) as RemoteSettings)).toBe(told);
});

it("a registry's login is replaced", () => {
  expect(publicRegistryUrl(readRegistry('https://me:pw@a/b', '') as RegistrySettings)).toBe(
    'https://USER:PASSWORD@a/b',
  );
});
