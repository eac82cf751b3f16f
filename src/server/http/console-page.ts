/**
 * Serves the files of the console (docs/guides/console.md) below `/console/`. They hold no data, so they need no key.
 *
 * All their links are relative, so a proxy may put the service below a path.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import type { FastifyInstance } from 'fastify';
import { refuse } from '../../core/error-codes.js';
import type { IdentityProvider } from './auth/identity-provider.js';

/** The same folder from `dist/src/server/http` and from the bundle, where the build rewrites this URL. */
const FOLDER = new URL('../../../bundle/console/', import.meta.url);

const UNBUILT = 'This build has no console. Run "npm run build", or if that fails, "npm ci" without --omit.';

const TYPES = {
  'index.html': 'text/html; charset=utf-8',
  'console.js': 'text/javascript; charset=utf-8',
  'console.css': 'text/css; charset=utf-8',
  'icon.svg': 'image/svg+xml',
};

const HEADERS = {
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  // The browser asks each time, so it never mixes the files of two versions.
  'cache-control': 'no-cache',
  vary: 'Accept-Encoding',
};

/** The options of a route that is for browsers, and no part of the API. */
export const PAGE_ROUTE = {
  schema: { hide: true },
  config: { route: { label: 'other', isOperation: true, access: 'open' } },
} as const;

export function registerConsolePage(app: FastifyInstance): void {
  app.get('/console', PAGE_ROUTE, async (_request, reply) => reply.redirect('console/'));
  for (const [name, type] of Object.entries(TYPES)) {
    app.get(`/console/${name === 'index.html' ? '' : name}`, PAGE_ROUTE, async ({ headers }, reply) => {
      const packed = await readFile(new URL(`${name}.gz`, FOLDER)).catch(refuseUnbuilt);
      const policy = policyWith(name === 'index.html' ? await originsOf(app.identityProvider) : []);
      // A cache may keep the old headers after a 304, so a page with another policy counts as another page.
      const etag = `W/"${createHash('sha256').update(packed).update(policy).digest('base64url')}"`;
      reply.headers({ ...HEADERS, 'content-security-policy': policy, etag });
      if (headers['if-none-match'] === etag) return reply.code(304).send();
      const takesGzip = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i.test(headers['accept-encoding'] ?? '');
      if (takesGzip) reply.header('content-encoding', 'gzip');
      return reply.type(type).send(takesGzip ? packed : await promisify(gunzip)(packed));
    });
  }
}

/** Builds the Content-Security-Policy. The page may also fetch from `origins`. Trusted Types forbid injecting HTML. */
function policyWith(origins: readonly string[]): string {
  const callable = ["'self'", ...origins].join(' ');
  return (
    `default-src 'none'; script-src 'self'; style-src 'self'; connect-src ${callable}; img-src 'self'; ` +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
  );
}

/** The provider's origins that the page fetches from (health, tokens, revocation). Redirects to it need no CSP rule. */
async function originsOf(provider: IdentityProvider | undefined): Promise<string[]> {
  if (provider?.settings.clientId === undefined) return [];
  const metadata = await provider.metadata();
  const urls = [provider.settings.issuer, metadata?.token_endpoint, metadata?.revocation_endpoint];
  return [...new Set(urls.flatMap((url) => (url === undefined ? [] : new URL(url).origin)))];
}

/** Returns a message if the console wasn't built, as after an interrupted build or `npm ci --omit=optional`. */
export function whyNoConsole(): string | undefined {
  return existsSync(new URL('index.html.gz', FOLDER)) ? undefined : UNBUILT;
}

function refuseUnbuilt(thrown: NodeJS.ErrnoException): never {
  if (thrown.code !== 'ENOENT') throw thrown;
  refuse('not_found', UNBUILT);
}
