/** Reads `HTTPS_PROXY` and `NO_PROXY`. Their lower-case forms win, as in curl and Node. */
import { isLoopback } from '../core/loopback.js';

/** A name or an IPv6 address in brackets, and maybe a port. `.example.com` and `*.example.com` mean `example.com`. */
const ENTRY = /^(?:\*?\.)?([^:]+|\[.+\])(?::(\d+))?$/;

/** The value may be no valid URL, and may hold a password. */
export function givenProxy(): string | undefined {
  return process.env['https_proxy'] || process.env['HTTPS_PROXY'] || undefined;
}

/** Returns the proxy that a TLS connection to this server may use. An IPv6 address has no brackets. */
export function proxyFor(host: string, port: number): string | undefined {
  const entries = (process.env['no_proxy'] || process.env['NO_PROXY'] || '').toLowerCase().match(/[^\s,]+/g) ?? [];
  const isListed = entries.some((entry) => {
    const [, name = entry, listedPort = port] = ENTRY.exec(entry) ?? [];
    return Number(listedPort) === port && (['*', host, `[${host}]`].includes(name) || host.endsWith(`.${name}`));
  });
  return isListed || isLoopback(host) ? undefined : givenProxy();
}
