/** A running service whose keys, groups, token key and certificates change. */
import { createHash, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { copyFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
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
const ignore = (): void => undefined;
const SILENT = { debug: ignore, info: ignore, warn: ignore, error: ignore };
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
  expect(await admits(...callers, await tokenOf(publicKey))).toEqual([false, true, false, false, false]);
  expect(faults().sort()).toEqual([expect.stringContaining('no secret'), expect.stringContaining('no line end')]);
  expect(await metrics('new', 'renewal_failing')).toEqual([
    'winnow_renewal_failing{setting="auth.keys"} 1',
    'winnow_renewal_failing{setting="auth.jwt_key"} 1',
  ]);

  await reload(env);
  await service.renewFiles();
  expect(await admits(...callers)).toEqual([true, true, false, false]);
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

it.each([
  ['is empty', ''],
  ['is empty', '\r\n'],
  ['the hash must be', entry('b').replace('sha256:', '')],
])('revokes the last key, by itself and at the signal, for a file that %s', async (fault, text) => {
  const env = { WINNOW_AUTH_KEYS_FILE: join(newFolder(), 'keys') };
  writeFileSync(env.WINNOW_AUTH_KEYS_FILE, `${entry('a')}\n`);
  const { service, admits, reload, faults } = await started(env);
  for (const renew of [() => service.renewFiles(), () => reload(env)]) {
    writeFileSync(env.WINNOW_AUTH_KEYS_FILE, text);
    await renew();
    expect([await admits('a', ''), faults()]).toEqual([[false, false], [expect.stringContaining(fault)]]);
    writeFileSync(env.WINNOW_AUTH_KEYS_FILE, `${entry('a')}\n`);
    await renew();
    expect(await admits('a', '')).toEqual([true, false]);
    faults();
  }
});

it('keeps the keys while their file is empty for only one periodic check', async () => {
  const env = { WINNOW_AUTH_KEYS_FILE: join(newFolder(), 'keys') };
  writeFileSync(env.WINNOW_AUTH_KEYS_FILE, `${entry('a')}\n`);
  const { auth } = loadConfig('', env);
  const [keys, renewals] = [new KeyRing(auth.keys), new Renewals(SILENT)];
  await new RenewedAccess({ auth, keys, renewals, clock: WALL_CLOCK, log: SILENT }).start(givenIn('', env));
  writeFileSync(env.WINNOW_AUTH_KEYS_FILE, '');
  await renewals.check(true);
  expect(keys.findKey('a')).toBeDefined();
  await renewals.check(true);
  expect(keys.findKey('a')).toBeUndefined();
});

it.each(['', '\n', 'short'])('revokes the secret of tokens for the file %j, which signs no token', async (text) => {
  const file = join(newFolder(), 'jwt');
  writeFileSync(file, OLD);
  const { service, admits, faults } = await started({ ...JWT, WINNOW_AUTH_JWT_KEY_FILE: file });
  writeFileSync(file, text);
  await service.renewFiles();
  expect(await admits(await tokenOf(OLD), await tokenOf(text || ' '))).toEqual([false, false]);
  expect(faults()).toEqual([expect.stringContaining('No token works now')]);
});

it('revokes the last token key for any file that lacks it', async () => {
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
  const commented = ['# nobody', `# ${pem}`, pem.replaceAll(/^/gm, '#')];
  for (const revoking of [...commented, '', '{"keys": []}', '{"keys": [', pem.slice(0, 60)]) {
    for (const text of [pem, revoking]) {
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

it('reloads each setting that is given, whatever else is wrong, and revokes one whose name is misspelt', async () => {
  const { admits, reload, faults } = await started({
    ...JWT,
    WINNOW_AUTH_KEYS: entry('old'),
    WINNOW_AUTH_JWT_KEY: OLD,
  });
  const callers = ['old', 'new', await tokenOf(OLD), await tokenOf(NEW)];
  await reload({ ...JWT, WINNOW_AUTH_KEYS: 'broken', WINNOW_AUTH_JWT_KEY: NEW, WINNOW_HTTP_PORT: 'none' });
  expect(await admits(...callers)).toEqual([false, false, false, true]);
  await reload({ ...JWT, WINNOW_AUTH_KEYS: entry('new'), WINNOW_AUTH_JWT_KEY: OLD, WINNOW_AUTH_JWT_ISSUER: 'other' });
  expect(await admits(...callers)).toEqual([false, true, false, true]);
  await reload({ ...JWT, WINNOW_AUTH_JWT_KEY: OLD }, '[auth]\nkyes = []');
  expect(await admits(...callers)).toEqual([false, false, true, false]);
  await reload({ ...JWT, WINNOW_AUTH_KEYS: entry('new'), WINNOW_AUTH_JWT_KEY: 'short' });
  expect(await admits(...callers)).toEqual([false, true, false, false]);
  const parts = ['auth.keys:', 'jwt_issuer has changed', 'kyes', 'kyes', 'at least 32 bytes'];
  expect(faults()).toEqual(parts.map((part) => expect.stringContaining(part)));
});

it.each([
  ['[pool]\nwrokers = 1', false, 'wrokers'],
  ['[auth]\nalow_anonymous = false', false, 'alow_anonymous'],
  ['[auth', true, 'not valid TOML'],
])('after a reload of %j, which lacks the keys, they still work: %s', async (text, isKept, fault) => {
  const { admits, reload, faults } = await started({ ...JWT, WINNOW_AUTH_KEYS: entry('a'), WINNOW_AUTH_JWT_KEY: OLD });
  await reload(JWT, text);
  expect(await admits('a', await tokenOf(OLD), '')).toEqual([isKept, isKept, false]);
  expect(faults()).toContainEqual(expect.stringContaining(fault));
});

it('revokes all tokens if their settings are removed', async () => {
  const { admits, reload } = await started({ ...JWT, WINNOW_AUTH_KEYS: entry('a'), WINNOW_AUTH_JWT_KEY: OLD });
  await reload({ WINNOW_AUTH_KEYS: entry('a') });
  expect(await admits('a', await tokenOf(OLD))).toEqual([true, false]);
});

describe.each(['groups', 'clients'])('an invalid entry of auth.%s', (name) => {
  async function reloaded(lines: string) {
    const env = { WINNOW_AUTH_OIDC_ISSUER: 'https://login.example', WINNOW_AUTH_OIDC_AUDIENCE: 'winnow' };
    const [keys, renewals] = [new KeyRing([]), new Renewals(SILENT)];
    const { auth } = loadConfig('', env);
    const access = new RenewedAccess({ auth, keys, renewals, clock: WALL_CLOCK, log: SILENT });
    const everybody = name === 'groups' ? '' : '[auth.groups]\n';
    for (const table of ['removed = "admin"\nnarrowed = "admin index"', lines])
      await access.reload(async () => givenIn(`[auth.${name}]\n${table}\n${everybody}everybody = "index"`, env));
    const scopesOf = (entryName: string, ...groups: string[]): readonly string[] => {
      const caller = name === 'groups' ? { groups: [entryName, ...groups] } : { client: entryName, groups };
      return keys.withRights(caller as never).grant.scopes;
    };
    return { scopesOf, fault: renewals.faults.get(`auth.${name}`) };
  }

  it.each(['"broken"', '""', '7'])('keeps no removed right alive: %s', async (value) => {
    const { scopesOf, fault } = await reloaded(`typo = ${value}\nnarrowed = "index"\nadded = "admin"`);
    expect(['removed', 'narrowed', 'added'].map((one) => scopesOf(one))).toEqual([[], ['index'], ['admin']]);
    expect(fault).toContain('"typo"');
  });

  it.each([
    ['guests', 'guests = "deny:source:raed:kafka/payroll/*"'],
    ['data.eu', 'data.eu = "deny:source:read:kafka/payroll/*"'],
    ['data.eu', 'data.eu = "deny:source:read:kafka/payroll/*"\n"data.eu" = "index"'],
    ['guests', 'guests = { deny = "source:read:kafka/payroll/*" }'],
    ['guests', 'guests = {}'],
    ['data.eu', 'data.eu = { deny = "source:read:kafka/payroll/*" }'],
  ])("cancels all rights of %s, since it may be meant to deny some of another entry's", async (entryName, line) => {
    const { scopesOf } = await reloaded(line);
    expect([scopesOf(entryName, 'everybody'), scopesOf('other', 'everybody')]).toEqual([[], ['index']]);
  });
});

describe.each(['groups', 'clients'])('a mistake in a file that had a denial in auth.%s', (name) => {
  const DENIAL = 'guests = "deny:source:read:kafka/payroll/*"';
  const env = { WINNOW_AUTH_OIDC_ISSUER: 'https://login.example', WINNOW_AUTH_OIDC_AUDIENCE: 'winnow' };
  const other = name === 'groups' ? 'clients' : 'groups';

  it.each([
    `[auth.${name}.guests]\nroles = "deny:source:read:kafka/payroll/*"`,
    `[auth.${name}.ops]\n${DENIAL}`,
    `[auth.${name}]\n[pool]\n${DENIAL}`,
    `[auth.${name.slice(0, -1)}]\n${DENIAL}`,
    `[[auth.${name}]]\n${DENIAL}`,
    '[pool]\nwrokers = 1',
  ])('keeps no removed role, and lifts the denial only once it is corrected: %j', async (mistake) => {
    const keys = new KeyRing([]);
    const { auth } = loadConfig('', env);
    const access = new RenewedAccess({ auth, keys, renewals: new Renewals(SILENT), clock: WALL_CLOCK, log: SILENT });
    const scopesAfter = async (text: string) => {
      await access.reload(async () => givenIn(`[auth.${other}]\nstaff = "index"\n${text}`, env));
      const callerOf = (one: string) =>
        name === 'groups' ? { groups: [one], client: 'staff' } : { groups: ['staff'], client: one };
      return ['guests', 'removed'].map((one) => keys.withRights(callerOf(one) as never).grant.scopes.join());
    };
    expect(await scopesAfter(`[auth.${name}]\nremoved = "admin"\n${DENIAL}`)).toEqual([
      'index',
      expect.stringContaining('admin'),
    ]);
    for (const reload of ['first', 'second']) expect(await scopesAfter(mistake), reload).toEqual(['', 'index']);
    expect(await scopesAfter('')).toEqual(['index', 'index']);
  });
});

it.each(['oidc_issuer', 'oidc_audience', 'oidc_groups_claim'])(
  'takes no table of groups that is meant for another auth.%s, but takes an empty one',
  async (name) => {
    const settingsOf = (more: object): string =>
      Object.entries({ oidc_issuer: 'https://login.example', oidc_audience: 'winnow', ...more })
        .map(([key, value]) => `auth.${key} = "${value}"`)
        .join('\n');
    const [keys, faults] = [new KeyRing([]), [] as object[]];
    const log = { ...SILENT, error: (fields: object) => void faults.push(fields) };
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
