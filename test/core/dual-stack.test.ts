/** Listening on `::`, with and without IPv6. */
import { expect, it } from 'vitest';
import { clientAddress, listenOn } from '../../src/core/dual-stack.js';

function failingIpv6(code: string): (host: string) => Promise<string> {
  return (host) =>
    host.includes(':') ? Promise.reject(Object.assign(new Error(code), { code })) : Promise.resolve(host);
}

it('falls back from :: to IPv4 only if the kernel has no IPv6', async () => {
  expect(await listenOn('::', (host) => Promise.resolve(host))).toBe('::');
  expect(await listenOn('::', failingIpv6('EAFNOSUPPORT'))).toBe('0.0.0.0');
  await expect(listenOn('::', failingIpv6('EADDRINUSE'))).rejects.toThrow('EADDRINUSE');
});

it('never widens one address to all', async () => {
  await expect(listenOn('::1', failingIpv6('EAFNOSUPPORT'))).rejects.toThrow('EAFNOSUPPORT');
});

it.each([
  ['::ffff:10.0.0.1', '10.0.0.1'],
  ['10.0.0.1', '10.0.0.1'],
  ['::ffff:1', '::ffff:1'],
  [undefined, ''],
])('shows the client %s as "%s"', (remoteAddress, shown) => {
  expect(clientAddress({ remoteAddress })).toBe(shown);
});
