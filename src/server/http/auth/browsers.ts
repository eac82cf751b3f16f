/**
 * Blocks requests from other sites' web pages to a service without authentication (docs/operating/access-control.md
 * "Browsers").
 *
 * A cross-origin request carries the page's `Origin`. With DNS rebinding, the page points its own name at the service,
 * and only `Host` shows that. Programs may use any host name, so `Host` is checked only if a browser sent the request.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import type { Config } from '../../../config/load.js';
import { shown } from '../../../config/setting.js';
import { refuse } from '../../../core/error-codes.js';
import { isGuarded } from './access.js';

/** Throws `forbidden` for a browser's request whose `Host` or `Origin` is neither the service's own nor allowed. */
export function refuseForeignPage(headers: IncomingHttpHeaders, { http, auth }: Config): void {
  // With authentication the check is optional, since a page has no key. If a reverse proxy adds the key, setting
  // `http.allowed_hosts` turns the check on.
  if (!isFromBrowser(headers) || (isGuarded(auth) && http.allowed_hosts.length === 0)) return;
  const { host = '', origin } = headers;
  const isListed = (authority: string): boolean => http.allowed_hosts.some((entry) => covers(entry, authority));
  const asked = normalizeAuthority(host);
  if (!isListed(asked) && !isOwn(nameOf(asked), http.host)) refuseHeader('Host', host, asked);
  if (origin === undefined) return;
  // Another port is another site, also on localhost. `null` names no site, and an extension has its own scheme.
  const page = normalizeAuthority(/^[\w+.-]+:\/\/(.+)$/.exec(origin)?.[1] ?? '');
  if (!(page === asked && /^https?:/i.test(origin)) && !isListed(page)) refuseHeader('Origin', origin, page);
}

/**
 * Guesses from the headers whether a browser sent the request. Over plain HTTP, a same-origin GET has neither `Origin`
 * nor `Sec-Fetch-*`, and some browsers let the page choose `User-Agent`. But it always has `Accept-Language`, which a
 * page can change but not remove. Two programs send that header too: Node's fetch, recognised by a lone
 * `Sec-Fetch-Mode`, and Deno's, which sends no `Connection`. No page can imitate either, but a proxy replaces
 * `Connection`.
 */
function isFromBrowser(headers: IncomingHttpHeaders): boolean {
  if (headers.origin !== undefined || headers['sec-fetch-site'] !== undefined) return true;
  if (headers['sec-fetch-mode'] !== undefined) return false;
  if (/^Mozilla\/.*Gecko/.test(headers['user-agent'] ?? '')) return true;
  const language = headers['accept-language'];
  return language !== undefined && (language !== '*' || headers.connection?.toLowerCase() === 'keep-alive');
}

/** True for localhost, IPs and `http.host`, which DNS rebinding can't use. Ports are ignored: tunnels change them. */
function isOwn(name: string, listening: string): boolean {
  return (
    /(^|\.)localhost$/.test(name) || isIP(name.replace(/^\[(.*)\]$/, '$1')) > 0 || name === listening.toLowerCase()
  );
}

/** An entry without a port covers all ports. */
function covers(entry: string, authority: string): boolean {
  const compared = entry === nameOf(entry) ? nameOf(authority) : authority;
  return entry.startsWith('*') ? compared.endsWith(entry.slice(1)) : compared === entry;
}

/** Returns `NAME` or `NAME:PORT` as the setting has it: in lower case, and without the dot that may end a name. */
function normalizeAuthority(text: string): string {
  return text.toLowerCase().replace(/\.(:\d+)?$/, '$1');
}

function nameOf(authority: string): string {
  return authority.replace(/:\d+$/, '');
}

function refuseHeader(header: string, value: string, authority: string): never {
  // `shown` would cut a long name. DNS allows 253 characters, and a port takes 6.
  const isEntry = /^[\w.:[\]-]{1,259}$/.test(authority);
  const advice = isEntry ? `add "${authority}"` : 'load it from a web server, and add the name of that server';
  refuse(
    'forbidden',
    `This service doesn't answer browsers with the ${header} ${shown(value)}. If the page is yours, ${advice} to ` +
      'the setting http.allowed_hosts.',
  );
}
