/** For `node --import`: the host names in TEST_HOSTS resolve to 127.0.0.1, and no other name resolves. */
import dns from 'node:dns';

const hosts = (process.env['TEST_HOSTS'] ?? '').split(',');
const { lookup } = dns;

dns.lookup = ((host: string, options: dns.LookupOptions, done: (error: Error | null) => void): void => {
  if (hosts.includes(host)) lookup('127.0.0.1', options, done);
  else process.nextTick(done, Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' }));
}) as typeof lookup;
