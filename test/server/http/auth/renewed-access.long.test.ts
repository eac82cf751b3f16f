/** A running service whose keys, groups, token key and certificates change. */
import { createHash, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { copyFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import { afterAll, afterEach, expect, it } from 'vitest';
import { narrowedLastEntry, usableApiKeys } from '../../../../src/config/grant.js';
import { givenIn, loadConfig } from '../../../../src/config/load.js';
import { Renewals } from '../../../../src/config/renewals.js';
import { WALL_CLOCK } from '../../../../src/core/clock.js';
import { KeyRing } from '../../../../src/server/http/auth/key-ring.js';
import { RenewedAccess } from '../../../../src/server/http/auth/renewed-access.js';
import { makeIdentity } from '../../../support/certificates.js';
import { ask, serviceWith, stopServices } from '../../../support/http-service.js';
import { newFolder, removeFolders } from '../../../support/scan/column-store.js';
import { publish } from '../../../support/secret-volume.js';

afterEach(stopServices);
afterAll(removeFolders);

const [OLD, NEW] = ['o'.repeat(32), 'n'.repeat(32)];
const JWT = { WINNOW_AUTH_JWT_ALGORITHM: 'HS256', WINNOW_AUTH_JWT_ISSUER: 'i', WINNOW_AUTH_JWT_AUDIENCE: 'a' };
const entry = (key: string, words = 'admin'): string =>
  `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${words}`;
const tokenOf = (secret: string): Promise<string> =>
  new SignJWT({ scope: 'admin', iss: 'i', aud: 'a' })
    .setProtectedHeader({ alg: 'HS256' })
    .setExpirationTime('1h')
    .sign(Buffer.from(secret));

async function started(env: Record<string, string>) {
  const options = { given: givenIn('', env), isTrial: false };
  const service = await serviceWith(env, options);
  const get = (path: string, key: string) =>
    ask(service, { method: 'GET', path, headers: { authorization: `Bearer ${key}` } });
  return {
    service,
    admits: (...keys: string[]) => Promise.all(keys.map(async (key) => (await get('/stats', key)).status === 200)),
    metrics: async (key: string, name: string) =>
      (await get('/metrics', key)).text.split('\n').filter((line) => line.startsWith(`winnow_${name}`)),
    reload: (now: Record<string, string>, text = '') => service.renewAccess(async () => givenIn(text, now)),
    faults: () => service.lines.splice(0).flatMap((line) => (line['fault'] as string) ?? []),
  };
}

it('follows the files of keys and of the token key, but takes no cut line and no public key as a secret', async () => {
  const folder = newFolder();
  publish(folder, { keys: entry('old'), jwt: OLD });
  const env = { ...JWT, WINNOW_AUTH_KEYS_FILE: join(folder, 'keys'), WINNOW_AUTH_JWT_KEY_FILE: join(folder, 'jwt') };
  const { service, admits, metrics, reload, faults } = await started(env);
  const callers = ['old', 'new', await tokenOf(OLD), await tokenOf(NEW)];
  expect(await admits(...callers)).toEqual([true, false, true, false]);

  publish(folder, { keys: `${entry('new')}\n`, jwt: `${NEW}\n` });
  await service.renewFiles();
  expect(await admits(...callers)).toEqual([false, true, false, true]);

  const publicKey = `-----BEGIN PUBLIC KEY-----\n${OLD}\n-----END PUBLIC KEY-----`;
  writeFileSync(join(folder, 'keys'), `${entry('new')}\n${entry('old')}`);
  writeFileSync(join(folder, 'jwt'), publicKey);
  await service.renewFiles();
  expect(await admits(...callers, await tokenOf(publicKey))).toEqual([false, true, false, true, false]);
  expect(faults().sort()).toEqual([expect.stringContaining('no secret'), expect.stringContaining('no line end')]);
  expect(await metrics('new', 'renewal_failing')).toEqual([
    'winnow_renewal_failing{setting="auth.keys"} 1',
    'winnow_renewal_failing{setting="auth.jwt_key"} 1',
  ]);

  await reload(env);
  await service.renewFiles();
  expect(await admits(...callers)).toEqual([true, true, false, true]);
  expect(await metrics('old', 'renewal_failing')).toContain('winnow_renewal_failing{setting="auth.keys"} 0');
});

it('takes a file without a last line end whole if it was swapped in, and otherwise gives no new rights', async () => {
  const folder = newFolder();
  const file = join(folder, 'keys');
  publish(folder, { keys: entry('a', 'index') });
  const { service, admits, faults } = await started({ WINNOW_AUTH_KEYS_FILE: file });
  const link = (keys: string): void => publish(folder, { keys });
  const overwrite = (text: string): void => writeFileSync(file, text);
  const rename = (text: string): void => {
    writeFileSync(`${file}.new`, text);
    renameSync(`${file}.new`, file);
  };
  for (const [write, text, admitted, faultCount] of [
    [link, entry('b'), [false, true], 0],
    [overwrite, entry('a'), [true, false], 0],
    [overwrite, entry('a', 'admin index'), [true, false], 1],
    [rename, `${entry('a')}\n${entry('b')}`, [true, true], 0],
    [rename, entry('a', 'index'), [false, false], 0],
    [rename, entry('a', 'index'), [false, false], 0],
    [overwrite, entry('a', 'index admin'), [false, false], 1],
  ] as const) {
    write(text);
    await service.renewFiles();
    expect([await admits('a', 'b'), faults().length], text).toEqual([admitted, faultCount]);
  }
});

it('keeps the denial and the patterns of a rotated key, wherever its line is cut', () => {
  const words = ['searcher:shop/*-public', 'filter:read:*/*/*', 'deny:filter:read:shop/cards/*'];
  const { keys } = usableApiKeys([entry('old', words.join(' '))], String);
  const line = entry('new', words.join(' '));
  const taken = [...line].flatMap(
    (_, at) => usableApiKeys([narrowedLastEntry([line.slice(0, at + 1)], keys)], String).keys,
  );
  expect(taken.at(-1)!.words).toEqual(words);
  for (const key of taken) {
    expect(key.words).toContain(words[2]);
    expect(words).toEqual(expect.arrayContaining([...key.words!]));
  }
});

it('takes no line that is cut before the broker that limits its schemas', () => {
  const line = entry('a', 'scan stream:*/* broker:kafka/public');
  const { keys } = usableApiKeys([line], String);
  const taken = [...line].flatMap(
    (_, at) => usableApiKeys([narrowedLastEntry([line.slice(0, at + 1)], keys)], String).keys,
  );
  expect(taken).toEqual(keys);
});

it('revokes a key whatever else is wrong with its file, by itself and at the signal', async () => {
  const file = join(newFolder(), 'keys');
  const [env, both] = [{ WINNOW_AUTH_KEYS_FILE: file }, `# Keys, by team\r\n${entry('a')} # ours\r\n${entry('b')}\r\n`];
  writeFileSync(file, both);
  const { service, admits, reload, faults } = await started(env);
  for (const [text, ...expected] of [
    [`${entry('a')}\n# ${entry('b')}\n`],
    [entry('a')],
    [`${entry('a')}\n\n// ${entry('b')}\n`, `line 3 of ${file}`],
    [`${entry('b', 'admin deny:misspelt')}\n${entry('a')}\n`, 'line 1'],
    [`# caf\xe9\n${entry('a')}\n`, 'not UTF-8'],
  ]) {
    for (const renew of [() => service.renewFiles(), () => reload(env).then(service.renewFiles)]) {
      expect(await admits('a', 'b')).toEqual([true, true]);
      writeFileSync(file, text, 'latin1');
      await renew();
      expect(await admits('a', 'b')).toEqual([true, false]);
      expect(faults().slice(0, 1)).toEqual(expected.map((part) => expect.stringContaining(part)));
      writeFileSync(file, both);
      await renew();
    }
  }
  writeFileSync(file, '# nobody\n');
  await service.renewFiles();
  expect(await admits('a', '')).toEqual([false, false]);
  expect(() => loadConfig('', env)).toThrow('would turn authentication off');
});

it.each(['utf8', 'latin1', 'utf16le'] as const)('revokes the last key for a comment in %s', async (encoding) => {
  const file = join(newFolder(), 'keys');
  writeFileSync(file, entry('a'));
  const { service, admits } = await started({ WINNOW_AUTH_KEYS_FILE: file });
  writeFileSync(file, `${encoding === 'latin1' ? '' : '\uFEFF'}# révoqué\r\n`, encoding);
  await service.renewFiles();
  expect(await admits('a', '')).toEqual([false, false]);
});

it('revokes the last token key, but not for a file that is half written', async () => {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const [file, pem] = [join(newFolder(), 'jwt'), String(publicKey.export({ type: 'spki', format: 'pem' }))];
  const token = await new SignJWT({ scope: 'admin', iss: 'i', aud: 'a' })
    .setProtectedHeader({ alg: 'ES256' })
    .setExpirationTime('1h')
    .sign(privateKey);
  writeFileSync(file, pem);
  const { service, admits } = await started({
    ...JWT,
    WINNOW_AUTH_JWT_ALGORITHM: 'ES256',
    WINNOW_AUTH_JWT_KEY_FILE: file,
  });
  for (const revoking of ['# nobody', `# ${pem}`, pem.replaceAll(/^/gm, '#'), '{"keys": []}']) {
    for (const text of [pem, pem.slice(0, 60), '{"keys": [', revoking]) {
      writeFileSync(file, text);
      await service.renewFiles();
      expect(await admits(token, '')).toEqual([text !== revoking, false]);
    }
  }
});

it('revokes a key of a list or a JWK set beside a faulty one', async () => {
  const envOf = (keys: string[], secrets: string[]) => ({
    ...JWT,
    WINNOW_AUTH_KEYS: keys.join(),
    WINNOW_AUTH_JWT_KEY: JSON.stringify({
      keys: secrets.map((one) => ({ kty: 'oct', k: Buffer.from(one).toString('base64url') })),
    }),
  });
  const { admits, reload, faults } = await started(envOf([entry('old'), entry('new')], [OLD, NEW]));
  await reload(envOf(['broken', entry('new')], ['short', NEW]));
  expect(await admits('old', 'new', await tokenOf(OLD), await tokenOf(NEW))).toEqual([false, true, false, true]);
  expect(faults()).toEqual([expect.stringContaining('entry 0'), expect.stringContaining('key 0')]);
});

it('reloads each part that is right, and none if a name is misspelt', async () => {
  const { admits, reload, faults } = await started({
    ...JWT,
    WINNOW_AUTH_KEYS: entry('old'),
    WINNOW_AUTH_JWT_KEY: OLD,
  });
  const callers = ['old', 'new', await tokenOf(OLD), await tokenOf(NEW)];
  await reload({ ...JWT, WINNOW_AUTH_KEYS: 'broken', WINNOW_AUTH_JWT_KEY: NEW, WINNOW_HTTP_PORT: 'none' });
  expect(await admits(...callers)).toEqual([true, false, false, true]);
  await reload({ ...JWT, WINNOW_AUTH_KEYS: entry('new'), WINNOW_AUTH_JWT_KEY: 'short' });
  expect(await admits(...callers)).toEqual([false, true, false, true]);
  await reload({ ...JWT, WINNOW_AUTH_KEYS: entry('new'), WINNOW_AUTH_JWT_KEY: OLD, WINNOW_AUTH_JWT_ISSUER: 'other' });
  await reload({ ...JWT, WINNOW_AUTH_JWT_KEY: OLD }, '[auth]\nkyes = []');
  expect(await admits(...callers)).toEqual([false, true, false, true]);
  const parts = ['auth.keys:', 'at least 32 bytes', 'jwt_issuer has changed', 'kyes', 'kyes'];
  expect(faults()).toEqual(parts.map((part) => expect.stringContaining(part)));
});

it('reloads the table of groups although the keys are faulty, and keeps it if it is faulty itself', async () => {
  const env = { WINNOW_AUTH_OIDC_ISSUER: 'https://login.example', WINNOW_AUTH_OIDC_AUDIENCE: 'winnow' };
  const [keys, ignore] = [new KeyRing([]), () => {}];
  const log = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  const { auth } = loadConfig('', env);
  const access = new RenewedAccess({ auth, keys, renewals: new Renewals(log), clock: WALL_CLOCK, log });
  for (const text of ['auth.keys = ["broken"]\nauth.groups.ops = "admin"', 'auth.groups.ops = "broken"']) {
    await access.reload(async () => givenIn(text, env));
    expect(keys.withRights({ groups: ['ops'] } as never).grant.scopes).toEqual(['admin']);
  }
});

it.each(['oidc_issuer', 'oidc_audience', 'oidc_groups_claim'])(
  'takes no table of groups that is meant for another auth.%s, but takes an empty one',
  async (name) => {
    const settingsOf = (more: object): string =>
      Object.entries({ oidc_issuer: 'https://login.example', oidc_audience: 'winnow', ...more })
        .map(([key, value]) => `auth.${key} = "${value}"`)
        .join('\n');
    const [keys, ignore, faults] = [new KeyRing([]), () => {}, [] as object[]];
    const log = { debug: ignore, info: ignore, warn: ignore, error: (fields: object) => void faults.push(fields) };
    const { auth } = loadConfig(settingsOf({}), {});
    const access = new RenewedAccess({ auth, keys, renewals: new Renewals(log), clock: WALL_CLOCK, log });
    const scopesAfter = async (text: string) => {
      await access.reload(async () => givenIn(text, {}));
      return keys.withRights({ groups: ['ops'] } as never).grant.scopes;
    };
    expect(await scopesAfter(settingsOf({ 'groups.ops': 'index' }))).toEqual(['index']);
    expect(await scopesAfter(settingsOf({ 'groups.ops': 'admin', [name]: 'https://other.example' }))).toEqual([
      'index',
    ]);
    expect(faults).toEqual([{ fault: `auth.${name} has changed, which needs a restart.` }]);
    expect(await scopesAfter('')).toEqual([]);
  },
);

it('a service without keys takes the signal without an error, and reports only the certificate in use', async () => {
  const folder = newFolder();
  const [old, renewed] = [makeIdentity(folder, 'old', 2), makeIdentity(folder, 'new', 90)];
  const ca = join(folder, 'ca');
  copyFileSync(old.cert, ca);
  const env = { WINNOW_BROKERS_MAIN: `kafkas://127.0.0.1:1?ca=${ca}` };
  const { service, metrics, reload, faults } = await started(env);
  const lineOf = (path: string): string => {
    const { subject, validTo } = new X509Certificate(readFileSync(path));
    const labels = `setting="brokers.main",file="${ca}",kind="authority",subject="${subject}"`;
    return `winnow_certificate_end_seconds{${labels}} ${Date.parse(validTo) / 1000}`;
  };
  await reload(env);
  expect(faults()).toEqual([]);
  writeFileSync(ca, '');
  await service.renewFiles();
  expect(await metrics('', 'certificate_end')).toEqual([lineOf(old.cert)]);
  copyFileSync(renewed.cert, ca);
  await service.renewFiles();
  expect(await metrics('', 'certificate_end')).toEqual([lineOf(renewed.cert)]);
});

it('says which keys work after a faulty change of the file', async () => {
  const file = join(newFolder(), 'keys');
  writeFileSync(file, entry('a'));
  const { service, admits, faults } = await started({ WINNOW_AUTH_KEYS_FILE: file });
  for (const [text, admitted, message] of [
    ['', [true, false], /old keys still work/],
    ['other text\n', [true, false], /old keys still work/],
    [entry('a', 'admin index'), [true, false], /no new permissions until.*in use: 1/],
    [`${entry('a')}\n${entry('b')}`, [true, false], /doesn't work until.*in use: 1/],
    [entry('b', 'index'), [false, false], /doesn't work until.*No API key works/],
    ['a sha256:0 admin\n', [false, false], /No API key works/],
  ] as const) {
    writeFileSync(file, text);
    await service.renewFiles();
    expect([await admits('a', 'b'), faults()], text).toEqual([admitted, [expect.stringMatching(message)]]);
  }
});
