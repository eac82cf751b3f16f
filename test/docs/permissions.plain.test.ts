/** Compares what the documentation says about permissions and tokens with a running service. */
import { SignJWT } from 'jose';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { LIST_PAGE_MAX } from '../../src/core/limits/catalog-limits.js';
import { LIST_PAGE_DEFAULT } from '../../src/server/http/routes/catalog-request.js';
import { ask, serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { blocksOf, read, sectionOf } from './pages.js';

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

it('gives lists of the catalog their page sizes', () => {
  expect(sectionOf('docs/contract/catalog.md', 'Lists')).toContain(
    `\`page_size\` (${LIST_PAGE_DEFAULT}, at most ${LIST_PAGE_MAX})`,
  );
});

it('asks for the permissions that the docs list for each route', async () => {
  const told = new Map<string, readonly string[]>();
  for (const [, route, needs] of read('docs/reference/routes.md').matchAll(/^\| `([A-Z].*?)` \| .* \| (.*?) \|$/gm)) {
    told.set(
      route!,
      [...needs!.matchAll(/`([^`]+)`/g)].map(([, grant]) => grant!),
    );
  }
  const { paths } = JSON.parse((await ask(service, { method: 'GET', path: '/openapi.json' })).text) as {
    paths: Record<string, Record<string, { security: { caller: string[] }[] }>>;
  };
  const asked = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { security }]) => [
      `${method.toUpperCase()} ${path}`,
      security.flatMap(({ caller }) => caller),
    ]),
  ) as [string, string[]][];
  expect(asked.length).toBeGreaterThan(15);
  const sorted = (entries: Iterable<[string, readonly string[]]>): object =>
    Object.fromEntries([...entries].map(([route, actions]) => [route, actions.toSorted()]));
  expect(sorted(told)).toEqual(sorted(asked));
});
