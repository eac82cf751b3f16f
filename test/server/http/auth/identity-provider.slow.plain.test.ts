/** How the service follows a provider's keys and reads its claims. The provider is real, and the clock is not. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { SignJWT } from 'jose';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type GroupGrants, readGroupGrants } from '../../../../src/config/group-grants.js';
import { loadConfig } from '../../../../src/config/load.js';
import { WALL_CLOCK } from '../../../../src/core/clock.js';
import { problemOf } from '../../../../src/core/error-codes.js';
import {
  CHECK_GAP_MS,
  CHECK_PERIOD_MS,
  IdentityProvider,
  KEYS_AGE_MS_MAX,
} from '../../../../src/server/http/auth/identity-provider.js';
import { KeyRing } from '../../../../src/server/http/auth/key-ring.js';
import { verifyProviderToken, whyNoRights } from '../../../../src/server/http/auth/provider-tokens.js';
import {
  AUDIENCE,
  type Claims,
  startProvider,
  stopProviders,
  type TestProvider,
} from '../../../support/identity-provider.js';

let real: TestProvider;

beforeAll(async () => void (real = await startProvider()));
afterAll(stopProviders);

/** The service's side. Its waits only move its clock. */
function follower(settings: Record<string, string> = {}) {
  const time = { ms: 0 };
  const warnings: string[] = [];
  const provider = new IdentityProvider(loadConfig('', { ...real.settings, ...settings }).auth.oidc!, {
    clock: { nowMs: () => time.ms },
    log: { info: () => undefined, warn: (_fields: object, message: string) => void warnings.push(message) },
    wait: async (ms) => void (time.ms += ms),
  });
  const read = (token: string) => verifyProviderToken(token, provider, WALL_CLOCK, new Map());
  const outcome = (token: string) =>
    read(token).then(
      () => 'ok',
      (thrown: unknown) => problemOf(thrown).code,
    );
  return { provider, time, warnings, read, outcome };
}

describe('keys', () => {
  it('a new key works with its first token, and a removed one stops after the next check', async () => {
    const { provider, time, outcome } = follower();
    const old = await real.ciToken();
    expect(await outcome(old)).toBe('ok');
    real.rotateKeys();
    const renewed = await real.ciToken();
    expect([await outcome(renewed), await outcome(old)]).toEqual(['ok', 'ok']);
    expect(await outcome(await real.sign({}, { kid: undefined }))).toBe('ok');

    const idle = follower();
    expect(await idle.outcome(old)).toBe('ok');
    real.dropOldKeys();
    time.ms += CHECK_PERIOD_MS;
    expect(await outcome(renewed)).toBe('ok');
    await provider.check();
    expect(await outcome(old)).toBe('unauthenticated');
    idle.time.ms += 2 * CHECK_PERIOD_MS;
    expect(await idle.outcome(old)).toBe('unauthenticated');
  });

  it('known keys cost no request, and made-up ones share one after a pause', async () => {
    const { time, outcome } = follower();
    const token = await real.sign({});
    await outcome(token);
    const madeUp = await Promise.all(Array.from({ length: 30 }, (_, at) => real.sign({}, { kid: `made-up-${at}` })));
    real.requests.length = 0;
    expect(await outcome(token)).toBe('ok');
    expect(real.requests).toEqual([]);
    expect(new Set(await Promise.all(madeUp.map(outcome)))).toEqual(new Set(['unauthenticated']));
    expect(real.requests).toEqual(['/jwks']);
    for (const one of madeUp.slice(0, 3)) await outcome(one);
    expect(real.requests).toHaveLength(4);
    expect(time.ms).toBe(4 * CHECK_GAP_MS);
  });

  it('a key verifies only the algorithm that it is published for', async () => {
    expect(await follower().outcome(await real.sign({}, { alg: 'PS256' }))).toBe('unauthenticated');
  });

  it('known keys outlast an outage for a day, with warnings, and unknown ones are not called wrong', async () => {
    const { time, warnings, outcome } = follower();
    const [token, unknown] = [await real.sign({}), await real.sign({}, { kid: 'next' })];
    await outcome(token);
    await real.stop();
    time.ms = KEYS_AGE_MS_MAX - 10 * 60_000;
    expect([await outcome(token), await outcome(unknown), await outcome(token)]).toEqual(['ok', 'unavailable', 'ok']);
    expect(warnings).toEqual([expect.stringContaining('known keys work for 10 more minutes')]);
    time.ms = KEYS_AGE_MS_MAX;
    expect(await outcome(token)).toBe('unavailable');
    expect(warnings[1]).toContain('503');
    await real.start();
    expect(await outcome(token)).toBe('ok');
  });
});

describe('discovery', () => {
  type Answer = object | ((reply: ServerResponse) => void);

  /** A provider that answers as it is told. `document` is added to a good discovery document. */
  async function scripted(document: Answer, keys: Answer = { keys: [] }) {
    const paths: string[] = [];
    const server = createServer(({ url }, reply) => {
      paths.push(url!);
      const answer = url === '/keys' ? keys : document;
      if (typeof answer === 'function') return answer(reply);
      return reply.end(JSON.stringify({ issuer, jwks_uri: `${issuer}keys`, ...answer }));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close().closeAllConnections());
    const issuer: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    return { issuer, paths, ...follower({ WINNOW_AUTH_OIDC_ISSUER: issuer }) };
  }

  it.each<[string, Answer, Answer | undefined, string]>([
    ['another issuer', { issuer: 'https://other.example' }, undefined, 'calls itself "https://other.example"'],
    ['keys in a file', { jwks_uri: 'file:///keys' }, undefined, 'no https URL as jwks_uri'],
    ['no keys', { jwks_uri: undefined }, undefined, 'no https URL as jwks_uri'],
    ['an endpoint without TLS', { token_endpoint: 'http://id.example/token' }, undefined, 'as token_endpoint'],
    ['a script as an endpoint', { authorization_endpoint: 'javascript:0' }, undefined, 'as authorization_endpoint'],
    ['a host that would end a rule of a policy', { token_endpoint: 'https://a;b/' }, undefined, 'as token_endpoint'],
    ['a redirect', (reply) => reply.writeHead(302, { location: '/moved' }).end(), undefined, 'status 302'],
    ['a web page', (reply) => reply.end('<html>'), undefined, 'no JSON object'],
    ['a huge reply', { padding: 'x'.repeat(2 ** 20) }, undefined, 'over 1048576 bytes'],
    ['too many keys', {}, { keys: Array.from({ length: 129 }, () => ({})) }, 'at most 128 keys'],
  ])('refuses %s', async (_name, document, keys, trouble) => {
    const { provider, paths } = await scripted(document, keys);
    await provider.check();
    expect(provider.trouble).toContain(trouble);
    expect(paths).not.toContain('/moved');
  });

  it('closing ends a request that hangs, without a warning', async () => {
    const { provider, warnings } = await scripted(() => provider.close());
    await provider.check();
    expect(warnings).toEqual([]);
  });

  it('takes an issuer with a last slash, no endpoints and several kinds of keys, but no short key', async () => {
    const pairs = {
      ES256: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
      EdDSA: generateKeyPairSync('ed25519'),
    };
    const short = generateKeyPairSync('rsa', { modulusLength: 1024 }).publicKey;
    const keys = [pairs.ES256.publicKey, pairs.EdDSA.publicKey, short].map((key) => key.export({ format: 'jwk' }));
    const { issuer, paths, outcome } = await scripted({}, { keys });
    for (const [alg, { privateKey }] of Object.entries(pairs)) {
      const token = new SignJWT({ iss: issuer, aud: [AUDIENCE, 'other'], sub: 'job' }).setExpirationTime('1h');
      expect(await outcome(await token.setProtectedHeader({ alg }).sign(privateKey))).toBe('ok');
    }
    expect(await outcome(await real.sign({ iss: issuer }, { kid: undefined }))).toBe('unauthenticated');
    expect(paths).toEqual(['/.well-known/openid-configuration', '/keys']);
  });
});

describe('claims', () => {
  it.each<[string, Claims, string[]]>([
    ['groups', { groups: ['a', 'b', 'a'] }, ['a', 'b']],
    ['groups', { groups: 'Team A, Berlin' }, ['Team A, Berlin']],
    ['realm_access.roles', { realm_access: { roles: ['a'] } }, ['a']],
    ['resource_access.my.app.roles', { resource_access: { my: {}, 'my.app': { roles: ['a'] } } }, ['a']],
    ['https://example.com/groups', { 'https://example.com/groups': ['a'] }, ['a']],
    ['sub', { sub: 'repo:shop/views:ref:refs/heads/main' }, ['repo:shop/views:ref:refs/heads/main']],
    ['constructor.name', {}, []],
  ])('finds the groups in %s', async (claim, claims, groups) => {
    const { read } = follower({ WINNOW_AUTH_OIDC_GROUPS_CLAIM: claim });
    expect((await read(await real.sign(claims))).groups).toEqual(groups);
  });

  it.each<[Claims, string]>([
    [{}, 'no claim groups'],
    [{ groups: [] }, 'in no group'],
    [{ groups: Array.from({ length: 23 }, (_, at) => `g${at}`) }, '"g19" and 3 more'],
    [{ _claim_names: { groups: 'src1' } }, 'group overage'],
    [{ hasgroups: true }, 'group overage'],
  ])('says why %j gives nothing', async (claims, why) => {
    const member = await follower().read(await real.sign(claims));
    expect(whyNoRights(new KeyRing([]).withRights(member))).toContain(why);
  });

  it('tells callers apart by their subjects, not by their names', async () => {
    const { read } = follower({ WINNOW_AUTH_OIDC_NAME_CLAIM: 'email' });
    const identityOf = async (sub: string, email: string) => (await read(await real.sign({ sub, email }))).identity;
    expect(await identityOf('1', 'a')).toBe(await identityOf('1', 'b'));
    expect(await identityOf('1', 'a')).not.toBe(await identityOf('2', 'a'));
  });

  it('a request under way follows a new table of groups', async () => {
    const ring = new KeyRing([]);
    ring.replaceGroups(readGroupGrants({ a: 'searcher:s/*' }) as GroupGrants);
    const caller = ring.withRights(await follower().read(await real.sign({ groups: ['a'] })));
    expect(ring.current(caller)!.grant.roles).toEqual(['searcher:s/*']);
    ring.replaceGroups(readGroupGrants({ b: 'searcher:s/*' }) as GroupGrants);
    expect(ring.current(caller)!.grant.scopes).toEqual([]);
  });
});

it.each<[Record<string, string>, string]>([
  [{ AUDIENCE: '' }, 'auth.oidc_audience: required'],
  [{ ISSUER: '' }, 'auth.oidc_issuer: required'],
  [{ ISSUER: 'http://id.example' }, 'expected https'],
  [{ ISSUER: 'https://user:password@id.example' }, 'without credentials'],
  [{ ISSUER: 'https://id.example/.well-known/openid-configuration' }, 'leave out'],
  [{ SCOPE: 'openid,profile' }, 'must include openid'],
])('the settings %j are refused', (changes, fault) => {
  const variables = Object.entries(changes).map(([name, value]) => [`WINNOW_AUTH_OIDC_${name}`, value]);
  expect(() => loadConfig('', { ...real.settings, ...Object.fromEntries(variables) })).toThrow(fault);
});

it("the provider can't also be auth.jwt_issuer, whose tokens give themselves rights", () => {
  expect(() => loadConfig('', { ...real.settings, WINNOW_AUTH_JWT_ISSUER: real.issuer })).toThrow('must differ');
});

it('a table of groups needs an issuer', () => {
  expect(() => loadConfig('[auth.groups]\na = "searcher:s/*"', {})).toThrow('required with auth.groups');
});
