/** What the console and `winnow login` make of a provider's tokens. */
import { afterEach, expect, it, vi } from 'vitest';
import { refreshTokens, type Tokens } from '../../../src/client/oidc/public-client.js';

const ISSUER = 'https://id.example';
const NOW_S = 1_000_000;

afterEach(() => void vi.restoreAllMocks());

function jwt(claims: object): string {
  const usual = { iss: ISSUER, sub: 'ü???>>>', aud: 'console', iat: NOW_S, exp: NOW_S + 600 };
  const parts = [{ alg: 'RS256' }, { ...usual, ...claims }, 'signature'];
  return parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
}

function received(audience: string, reply: object): Promise<Tokens> {
  vi.spyOn(Date, 'now').mockReturnValue(NOW_S * 1000);
  vi.spyOn(globalThis, 'fetch').mockResolvedValue(Response.json({ token_type: 'Bearer', access_token: 'a', ...reply }));
  const metadata = { issuer: ISSUER, token_endpoint: `${ISSUER}/token` };
  return refreshTokens({ issuer: ISSUER, audience, client_id: 'console', scope: 'openid', metadata }, 'refresh');
}

it.each([
  ['an ID token whose iat is dated back', 'console', { id_token: jwt({ iat: NOW_S - 300 }), expires_in: 5000 }],
  ['an ID token, on a slow clock', 'console', { id_token: jwt({ iat: NOW_S + 900, exp: NOW_S + 1500 }) }],
  ['an access token with expires_in', 'winnow', { expires_in: 600 }],
  ['an access token whose iat is dated back', 'winnow', { access_token: jwt({ iat: NOW_S - 300 }) }],
  ['an access token, on a clock that is days ahead', 'winnow', { access_token: jwt({ iat: 1000, exp: 1600 }) }],
])('finds the lifetime of %s', async (_name, audience, reply) => {
  expect((await received(audience, reply)).lifeMs).toBe(600_000);
});

it('offers an ID token for signing out only if the service would refuse it', async () => {
  const [own, shared] = [jwt({}), jwt({ aud: ['console', 'winnow'], azp: 'console' })];
  expect(await received('winnow', { id_token: own })).toHaveProperty('hint', own);
  expect(await received('console', { id_token: own })).not.toHaveProperty('hint');
  expect(await received('winnow', { id_token: shared })).not.toHaveProperty('hint');
});
