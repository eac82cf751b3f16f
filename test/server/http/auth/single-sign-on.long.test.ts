/** The service with a real OpenID Connect provider (docs/operating/single-sign-on.md). */
import { createHash, createPublicKey, generateKeyPairSync, type JsonWebKey } from 'node:crypto';
import { decodeJwt, decodeProtectedHeader, SignJWT, UnsecuredJWT } from 'jose';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { givenIn } from '../../../../src/config/load.js';
import { ask, scanBody, serviceWith, stopServices, type TestService } from '../../../support/http-service.js';
import {
  AUDIENCE,
  CONSOLE_CLIENT,
  startProvider,
  stopProviders,
  type TestProvider,
} from '../../../support/identity-provider.js';

const GROUPS = { analysts: 'searcher:s/*', operators: 'operator:*/*', ci: 'searcher:s/single' };
const OWN_SECRET = 'a secret of thirty-two bytes, or more';
const OWN_ISSUER = 'https://own.example';
const SETTINGS = {
  WINNOW_AUTH_GROUPS: JSON.stringify(GROUPS),
  WINNOW_AUTH_CLIENTS: JSON.stringify({ job: 'operator:*/*' }),
  WINNOW_AUTH_OIDC_NAME_CLAIM: 'email',
  WINNOW_AUTH_KEYS: `key sha256:${createHash('sha256').update('key').digest('hex')} admin`,
};
const OWN_TOKENS = {
  WINNOW_AUTH_JWT_ALGORITHM: 'HS256',
  WINNOW_AUTH_JWT_KEY: OWN_SECRET,
  WINNOW_AUTH_JWT_ISSUER: OWN_ISSUER,
  WINNOW_AUTH_JWT_AUDIENCE: AUDIENCE,
};
/** All that a token of `auth.jwt_*` can give itself. */
const OWN_RIGHTS = {
  scope: 'scan admin index',
  streams: ['*/*'],
  stores: ['*/*'],
  brokers: ['*/*'],
  grants: [{ action: 'filter:admin', resource: '*/*/*' }],
};

let provider: TestProvider;
let service: TestService;

beforeAll(async () => {
  provider = await startProvider({
    accounts: {
      analyst: { groups: ['analysts', 'others'], email: 'analyst@example.com' },
      guest: { groups: ['guests'], ...OWN_RIGHTS, roles: ['operator:*/*'] },
      ci: { groups: 'ci' },
    },
  });
  service = await serviceWith({ ...provider.settings, ...SETTINGS, ...OWN_TOKENS });
});
afterAll(async () => {
  await stopServices();
  await stopProviders();
});

async function get(path: string, token?: string, at = service) {
  const reply = await ask(at, { method: 'GET', path, headers: token ? { authorization: `Bearer ${token}` } : {} });
  return { ...reply, body: JSON.parse(reply.text) };
}

function scan(token: string, topic = 'single') {
  return ask(service, {
    headers: { authorization: `Bearer ${token}` },
    body: scanBody({ source: { stream: 's', topic } }),
  });
}

function withSecret(claims: object, secret: string, kid?: string): Promise<string> {
  return new SignJWT({ aud: AUDIENCE, sub: 'analyst', ...claims })
    .setProtectedHeader({ alg: 'HS256', ...(kid && { kid }) })
    .setExpirationTime('1h')
    .sign(Buffer.from(secret));
}

it('tells anybody how to sign in', async () => {
  expect((await get('/v1/sign-in')).body.oidc).toMatchObject({
    issuer: provider.issuer,
    audience: AUDIENCE,
    client_id: CONSOLE_CLIENT,
    scope: 'openid profile email',
    metadata: { issuer: provider.issuer, token_endpoint: `${provider.issuer}/token` },
  });
});

describe('rights', () => {
  it('a person has the roles of their groups, and the name in the chosen claim', async () => {
    const { access_token: token } = await provider.signIn('analyst');
    const { body } = await get('/v1/me', token);
    expect(body).toMatchObject({ name: 'analyst@example.com', groups: ['analysts', 'others'] });
    expect(body.grants.roles).toEqual([GROUPS.analysts]);
    expect(body).not.toHaveProperty('notice');
    expect((await scan(token)).status).toBe(200);
    expect((await get('/stats', token)).status).toBe(403);
  });

  it('CI has the role of its one group, and its subject as a name', async () => {
    const token = await provider.ciToken();
    expect((await get('/v1/me', token)).body).toMatchObject({ name: 'ci', groups: ['ci'] });
    expect((await scan(token)).status).toBe(200);
    expect((await scan(token, 'other')).status).toBe(403);
  });

  it('claims such as grants give nothing, and the caller is told which groups it has', async () => {
    const issued = (await provider.signIn('guest')).access_token;
    for (const token of [issued, await provider.sign({ groups: ['guests'], ...OWN_RIGHTS })]) {
      const { body } = await get('/v1/me', token);
      expect(body.grants).toMatchObject({ scopes: [], streams: [], stores: [], brokers: [], permissions: [] });
      expect(body.notice).toContain(`Your groups are "guests". They come from the token's claim groups.`);
      expect((await scan(token)).status).toBe(403);
      for (const path of ['/stats', '/v1/capabilities', '/v1/schemas'])
        expect(await get(path, token)).toMatchObject({
          status: 403,
          body: { detail: expect.stringContaining(body.notice) },
        });
    }
  });

  it('a token of auth.jwt_* has its own claims, and nothing from the table', async () => {
    expect((await get('/stats', await withSecret({ iss: OWN_ISSUER, ...OWN_RIGHTS }, OWN_SECRET))).status).toBe(200);
    const ofGroup = await withSecret({ iss: OWN_ISSUER, groups: ['operators'] }, OWN_SECRET);
    expect((await get('/stats', ofGroup)).status).toBe(403);
  });
});

describe('auth.clients', () => {
  const okta = { sub: 'job', cid: 'job' };
  const cognito = { sub: 'job', client_id: 'job', token_use: 'access', aud: undefined };

  it.each([
    ["Okta's program", 200, okta],
    ["Cognito's program", 200, cognito],
    ['a person of that client', 403, { ...okta, sub: 'analyst' }],
    ['a person at Okta whose login is the client id', 403, { ...okta, uid: '00u1' }],
    ['that subject from another client', 403, { ...okta, cid: 'other' }],
    ['that subject without a client', 403, { sub: 'job' }],
    ['a group with the name of the client', 403, { groups: ['job'] }],
    ['a client with the name of a group', 403, { sub: 'operators', cid: 'operators' }],
    ['a person at Cognito', 401, { ...cognito, username: 'job', groups: ['operators'] }],
    ['another program at Cognito', 401, { ...cognito, sub: 'other', client_id: 'other', groups: ['operators'] }],
    ['the program with another audience', 401, { ...cognito, aud: ['api://default'] }],
    ["Okta's program without an audience", 401, { ...okta, aud: undefined }],
  ])('%s gets %i', async (_name, status, claims) => {
    expect((await get('/stats', await provider.sign(claims))).status).toBe(status);
  });

  it('is reloaded, and a program that it lacks is told so', async () => {
    const own = await serviceWith({ ...provider.settings, ...SETTINGS });
    await own.renewAccess(async () => givenIn('auth.clients.ci = "operator:*/*"', provider.settings));
    expect((await get('/stats', await provider.ciToken(), own)).status).toBe(200);
    for (const claims of [okta, cognito])
      expect((await get('/stats', await provider.sign(claims), own)).body.detail).toContain('auth.clients');
  });
});

describe('a token is refused', () => {
  const groups = ['operators'];
  const nowS = Math.floor(Date.now() / 1000);
  const publishedKey = async (): Promise<JsonWebKey> =>
    ((await (await fetch(`${provider.issuer}/jwks`)).json()) as { keys: JsonWebKey[] }).keys[0]!;

  it.each<[string, () => Promise<string>, string]>([
    ['of another issuer', () => provider.sign({ groups, iss: `${provider.issuer}/` }), 'Invalid token'],
    ['without an issuer', () => provider.sign({ groups, iss: undefined }), 'Invalid token'],
    [
      'of the provider in the name of auth.jwt_issuer',
      () => provider.sign({ ...OWN_RIGHTS, iss: OWN_ISSUER }),
      'Invalid token',
    ],
    ['for another audience', async () => (await provider.signIn('analyst')).id_token, `aud has "${AUDIENCE}"`],
    ['without an audience', () => provider.sign({ groups, aud: undefined }), `aud has "${AUDIENCE}"`],
    ['after its end', () => provider.sign({ groups, exp: nowS - 60 }), 'has expired'],
    ['without an end', () => provider.sign({ groups, exp: undefined }), 'claim exp'],
    ['before its start', () => provider.sign({ groups, nbf: nowS + 3000 }), 'claim nbf'],
    ['without a subject', () => provider.sign({ groups, sub: undefined }), 'claim sub'],
    ['with groups that are no texts', () => provider.sign({ groups: [...groups, {}] }), 'list of strings'],
    ['that is opaque', async () => 'opaque', 'must be a JWT'],
    [
      'without a signature',
      async () => new UnsecuredJWT(decodeJwt(await provider.sign({ groups }))).encode(),
      "algorithm isn't accepted",
    ],
    [
      "with the secret of auth.jwt_key in the provider's name",
      () => withSecret({ groups, iss: provider.issuer }, OWN_SECRET),
      "algorithm isn't accepted",
    ],
    [
      'with the public key as a secret',
      async () => {
        const key = await publishedKey();
        const pem = createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'pem' });
        return withSecret({ groups, iss: provider.issuer }, String(pem), key['kid'] as string);
      },
      "algorithm isn't accepted",
    ],
    [
      'with a key that it brings along',
      async () => {
        const usual = await provider.sign({ groups });
        const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
        const header = { ...decodeProtectedHeader(usual), alg: 'RS256', jwk: publicKey.export({ format: 'jwk' }) };
        return new SignJWT(decodeJwt(usual)).setProtectedHeader(header).sign(privateKey);
      },
      'not signed with a usable key',
    ],
  ])('%s', async (_name, make, detail) => {
    const token = await make();
    const { status, headers, text, body } = await get('/stats', token);
    expect(status).toBe(401);
    expect(headers['www-authenticate']).toContain('invalid_token');
    expect(body.detail).toContain(detail);
    await expect.poll(() => service.lines.at(-1)).toMatchObject({ outcome: 'unauthenticated', reason: body.detail });
    expect(text + JSON.stringify(service.lines)).not.toContain(token);
  });

  it('that is too large for http.headers_max, with advice about groups', async () => {
    const token = await provider.sign({ groups: Array.from({ length: 400 }, (_, at) => `${at}`.padEnd(36, 'x')) });
    const { status, body } = await get('/v1/me', token);
    expect(status).toBe(431);
    expect(body.detail).toMatch(/http\.headers_max.*many groups/);
  });
});

it('a token in a URL is no login, and neither it nor a code reaches the log', async () => {
  const token = await provider.ciToken();
  expect((await get(`/v1/me?access_token=${token}`)).status).toBe(401);
  await ask(service, { method: 'GET', path: '/console/?code=one-time-code&state=x' });
  await ask(service, { method: 'GET', path: '/nowhere?code=one-time-code' });
  expect(JSON.stringify(service.lines)).not.toMatch(new RegExp(`one-time-code|${token.split('.')[2]}`));
});

it('a service starts while the provider is down, serves keys, and has tokens retried until it is back', async () => {
  const token = await provider.ciToken();
  await provider.stop();
  const late = await serviceWith({ ...provider.settings, ...SETTINGS });
  expect((await get('/readyz', undefined, late)).status).toBe(200);
  expect((await get('/stats', 'key', late)).status).toBe(200);
  const [refused, signIn] = await Promise.all([get('/v1/me', token, late), get('/v1/sign-in', undefined, late)]);
  expect(refused).toMatchObject({ status: 503, headers: { 'retry-after': '2' }, body: { retryable: true } });
  expect(refused.headers).not.toHaveProperty('www-authenticate');
  expect(signIn.body.oidc.trouble).toContain("can't be reached");
  expect(late.lines).toContainEqual(expect.objectContaining({ level: 'warn', issuer: provider.issuer }));
  // The first service knows the key.
  expect((await get('/v1/me', token)).status).toBe(200);

  await provider.start();
  expect((await get('/v1/me', token, late)).status).toBe(200);
});
