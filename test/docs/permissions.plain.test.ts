/** Compares what the documentation says about permissions and tokens with a running service. */
import { SignJWT } from 'jose';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SCOPES } from '../../src/core/access/caller.js';
import { LIST_PAGE_MAX } from '../../src/core/limits/catalog-limits.js';
import { LIST_PAGE_DEFAULT } from '../../src/http/routes/catalog-request.js';
import { ask, serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { blocksOf, sectionOf } from './pages.js';

const SECRET = 'a secret that only this test signs with';

let service: TestService;

beforeAll(async () => {
  service = await serviceWith({
    WINNOW_AUTH_JWT_ALGORITHM: 'HS256',
    WINNOW_AUTH_JWT_KEY: SECRET,
    WINNOW_AUTH_JWT_ISSUER: 'https://issuer.example',
    WINNOW_AUTH_JWT_AUDIENCE: 'winnow',
  });
});
afterAll(stopServices);

it('accepts a token with the claims that docs/operating/access-control.md shows', async () => {
  const { text } = blocksOf('docs/operating/access-control.md').find(({ file }) => file === 'claims.json')!;
  const token = await new SignJWT(JSON.parse(text) as Record<string, unknown>)
    .setProtectedHeader({ alg: 'HS256' })
    .setExpirationTime('1h')
    .sign(Buffer.from(SECRET));
  const reply = await ask(service, {
    method: 'GET',
    path: '/v1/schemas',
    headers: { authorization: `Bearer ${token}` },
  });
  expect(reply.status).toBe(200);
});

it('asks for the permissions that the docs list for each route', async () => {
  const section = ['docs/guides/groups-over-http.md', 'docs/contract/views.md']
    .map((page) => sectionOf(page, 'Routes'))
    .join('\n');
  expect(section).toContain(`\`page_size\` (${LIST_PAGE_DEFAULT}, at most ${LIST_PAGE_MAX})`);
  const told = new Map<string, readonly string[]>();
  for (const [, routes, actions] of section.matchAll(/^\| (`[A-Z].*?) \| .* \| (.*?) \|$/gm)) {
    for (const [, route] of routes!.matchAll(/`([^`]+)`/g)) {
      told.set(
        route!.replace('…', '/v1/groups/{stream}/{topic}/{group}'),
        [...actions!.matchAll(/`([^`]+)`/g)].map(([, action]) => action!),
      );
    }
  }
  const { paths } = JSON.parse((await ask(service, { method: 'GET', path: '/openapi.json' })).text) as {
    paths: Record<string, Record<string, { security: { caller: string[] }[] }>>;
  };
  const asked = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods)
      .map(([method, { security }]) => [`${method.toUpperCase()} ${path}`, security.flatMap(({ caller }) => caller)])
      .filter(([, scopes]) => scopes!.length > 0 && !SCOPES.some((scope) => scopes!.includes(scope))),
  ) as [string, string[]][];
  expect(asked.length).toBeGreaterThan(15);
  const sorted = (entries: Iterable<[string, readonly string[]]>): object =>
    Object.fromEntries([...entries].map(([route, actions]) => [route, actions.toSorted()]));
  expect(sorted(told)).toEqual(sorted(asked));
});
