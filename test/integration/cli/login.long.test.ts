/** `winnow login` and `logout` with a real provider, against `winnow serve` (docs/operating/single-sign-on.md). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { tokenOption } from '../../../src/cli/admin/token-file.js';
import { LoginFile } from '../../../src/cli/login/login-file.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { type Ended, MAIN } from '../../support/command.js';
import {
  browse,
  CONSOLE_CLIENT,
  startProvider,
  stopProviders,
  type TestProvider,
} from '../../support/identity-provider.js';
import { HttpTls } from '../../support/http-tls.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { Host } from '../mcp/host.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-login-'));
const tls = new HttpTls();
const PATIENT = { timeout: 50_000 };
/** More than the sockets hold, so a search stays open until its reply is read. */
const RECORDS = Array.from({ length: 600 }, (_, offset) => ({
  offset,
  payload: Buffer.from(JSON.stringify({ n: offset, text: 'x'.repeat(50_000) })),
}));
const CONFIG = `
http.port = 0
stores.data = "store"
catalog.file = "catalog.db"
audit.file = "audit.log"
auth.jwt_clock_tolerance = "0s"
auth.groups.support = "searcher:shop/orders filter:read:*/*/*"
`;

let provider: TestProvider;
let service: ReturnType<typeof start>;
let address: string;
let file: LoginFile;

/** The command finds no browser, as over SSH. */
function start(parts: readonly string[], variables: Record<string, string> = {}) {
  const { XDG_CONFIG_HOME, XDG_CACHE_HOME } = process.env;
  const env = { XDG_CONFIG_HOME, XDG_CACHE_HOME, WINNOW_ADDRESS: address, SSH_CONNECTION: 'yes', ...variables };
  const child = spawn(process.execPath, [MAIN, ...parts], { env, timeout: 600_000 });
  let [out, error] = ['', ''];
  child.stdout.on('data', (chunk) => (out += chunk));
  child.stderr.on('data', (chunk) => (error += chunk));
  const ended = once(child, 'close').then(([code]): Ended => ({ code, out, error }));
  const printed = (pattern: RegExp): Promise<string> =>
    vi.waitFor(() => pattern.exec(out + error)?.[1] ?? expect.fail(error), PATIENT);
  return { child, ended, printed };
}

const run = (...parts: string[]): Promise<Ended> => start(parts).ended;
const failure = (text: string): object => ({ code: 2, error: expect.stringContaining(text) });
const expire = (): void => file.write({ ...file.read(), renewAtMs: 0, endsAtMs: 0 });
const client = (): Winnow => new Winnow({ address, ...tokenOption({ address }) });
const storedToken = (of = address): Promise<string> => (tokenOption({ address: of }).token as () => Promise<string>)();

async function logIn(typed: Record<string, string> = { account: 'analyst' }, to = address): Promise<Ended> {
  const login = start(['login', to, '--port', '0'], { BROWSER: 'true' });
  onTestFinished(() => void login.child.kill());
  const redirectUri = await login.printed(/redirect to (\S+)\n/);
  provider.allowRedirect(redirectUri);
  expect((await fetch(`${redirectUri}?code=old&state=old`)).status).toBe(400);
  expect(await browse(await login.printed(/^ {2}(http\S+)\n/m), typed)).toContain('return to the terminal');
  return login.ended;
}

function serve(settings: Record<string, string>): Promise<string> {
  const other = start(['serve'], { ...TEST_SETTINGS, ...settings, WINNOW_HTTP_PORT: '0' });
  onTestFinished(() => void other.child.kill());
  return other.printed(/"address":"([^"]+)"/);
}

/** Types one of `answers` into each page that the command shows. */
async function logInAt(at: TestProvider, parts: string[], ...answers: Record<string, string>[]): Promise<Ended> {
  const login = start(['login', ...parts], { BROWSER: 'true' });
  onTestFinished(() => void login.child.kill());
  for (const [index, typed] of answers.entries()) {
    const url = await login.printed(new RegExp(`^(?:.*? {2}(http\\S+)\\n){${index + 1}}`, 's'));
    for (const uri of new URL(url).searchParams.getAll('redirect_uri')) at.allowRedirect(uri);
    await browse(url, typed);
  }
  return login.ended;
}

async function untilExpired(token: string): Promise<void> {
  const me = (): Promise<unknown> => new Winnow({ address, token }).me();
  await vi.waitFor(() => expect(me()).rejects.toThrow('has expired'), PATIENT);
}

function auditLines(): Record<string, unknown>[] {
  return readFileSync(join(folder, 'audit.log'), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

beforeAll(async () => {
  provider = await startProvider({ accounts: { analyst: { groups: ['support'] } }, hasRefreshTokens: true });
  mkdirSync(join(folder, 'store/shop/orders/0'), { recursive: true });
  writeFileSync(join(folder, 'store/shop/orders/0/00000000000000000000.log'), encodeIggySegment(RECORDS));
  writeFileSync(join(folder, 'winnow.toml'), CONFIG);
  service = start(['serve', '--config', join(folder, 'winnow.toml')], { ...TEST_SETTINGS, ...provider.settings });
  address = await service.printed(/"address":"([^"]+)"/);
});
beforeEach(() => {
  vi.stubEnv('XDG_CONFIG_HOME', mkdtempSync(join(folder, 'user-')));
  file = LoginFile.of(address)!;
  provider.tokenLifeS = 3600;
});
afterAll(async () => {
  vi.unstubAllEnvs();
  service.child.kill();
  await Promise.all([service.ended, stopProviders()]);
  rmSync(folder, { recursive: true });
});

it('signs in to a service with mutual TLS', async () => {
  const secure = await serve({ ...provider.settings, ...tls.mutual });
  const flags = ['--tls-ca', tls.ca.cert, '--tls-cert', tls.client.both];
  expect(await run('login', secure)).toMatchObject(failure('--tls-ca'));
  expect(await run('login', secure, ...flags.slice(0, 2))).toMatchObject(failure('--tls-cert'));
  const { out, error } = await logInAt(provider, [secure, '--port', '0', ...flags], { account: 'analyst' });
  expect(out, error).toBe(`Signed in to ${secure} as analyst.\n`);
});

it('commands use a private login until logout revokes it, and WINNOW_TOKEN wins', async () => {
  expect(await run('filter', 'list')).toMatchObject(failure(`run: winnow login ${address}`));
  const { code, out, error } = await logIn();
  expect([code, out], error).toEqual([0, `Signed in to ${address} as analyst.\n`]);
  expect(error).toContain(`another origin, https://winnow.example. With it, ${address} can act as you`);
  const login = file.read();
  for (const secret of [login.bearer, login.refresh!]) expect(error).not.toContain(secret);
  expect([file.path, dirname(file.path)].map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o700]);
  expect(await run('filter', 'list')).toMatchObject({ code: 0 });
  expect(await start(['filter', 'list'], { WINNOW_TOKEN: 'wrong' }).ended).toMatchObject(failure('leave out --token'));
  const host = await Host.start(['--address', address], { env: { XDG_CONFIG_HOME: process.env['XDG_CONFIG_HOME']! } });
  onTestFinished(() => host.close());
  expect((await host.call('topics')).text).toContain('orders');

  expect(await run('logout', `${address}/`)).toEqual({ code: 0, out: `Signed out of ${address}.\n`, error: '' });
  expect(readdirSync(dirname(file.path))).toEqual([]);
  expect(await host.refusal('topics', {})).toContain('winnow login');
  file.write(login);
  expire();
  expect((await run('filter', 'list')).error).toMatch(/has expired.*invalid_grant.*Sign in again: winnow login/);
});

it('a terminal without a browser signs in with a device code', async () => {
  const login = start(['login']);
  onTestFinished(() => void login.child.kill());
  const url = await login.printed(/^ {2}(http\S+)\n/m);
  provider.requests.length = 0;
  await vi.waitUntil(() => provider.requests.includes('/token'), PATIENT);
  expect(await browse(url, { account: 'analyst' })).toBe('Signed in');
  expect(await login.ended).toMatchObject({ code: 0 });
  expect((await client().me()).info.name).toBe('analyst');
});

it('an opaque token leads to a second sign-in that names the resource, as renewals then do', async () => {
  provider.needsResource = true;
  onTestFinished(() => void (provider.needsResource = false));
  const login = start(['login', '--port', '0'], { BROWSER: 'true' });
  onTestFinished(() => void login.child.kill());
  for (const page of [/ {2}(http\S+)\n/, /once more.* {2}(http\S+)\n/s]) {
    const url = await login.printed(page);
    provider.allowRedirect(new URL(url).searchParams.get('redirect_uri')!);
    expect(await browse(url, { account: 'analyst' })).toContain('return to the terminal');
  }
  expect(await login.ended).toMatchObject({ code: 0 });
  expire();
  expect((await client().me()).info.name).toBe('analyst');
});

it('a service whose audience is the client gets the ID token, also after a renewal', async () => {
  const to = await serve({ ...provider.settings, WINNOW_AUTH_OIDC_AUDIENCE: CONSOLE_CLIENT });
  const otherClient = await logInAt(provider, [to, '--port', '0', '--client-id', 'terminal'], { account: 'analyst' });
  expect(otherClient).toMatchObject(failure('Leave out --client-id'));
  expect(await logIn({ account: 'analyst' }, to)).toMatchObject({ code: 0 });
  file = LoginFile.of(to)!;
  expire();
  expect((await new Winnow({ address: to, token: await storedToken(to) }).me()).info.name).toBe('analyst');
  expect(file.read().endsAtMs - Date.now()).toBeCloseTo(3_600_000, -5);
});

it('a strict provider gives a refresh token after consent, and a session without it', async () => {
  const strict = await startProvider({ hasRefreshTokens: 'strict' });
  const [to, person] = [await serve(strict.settings), { account: 'analyst' }];
  file = LoginFile.of(to)!;
  const declined = await logInAt(strict, [to, '--port', '0'], person, { cancel: '' });
  expect(declined).toMatchObject({ code: 0, error: expect.stringContaining('gave no refresh token') });
  for (const [flag, ...answers] of [
    ['--port=0', person, person],
    ['--device', person],
  ] as const) {
    expect(await logInAt(strict, [to, flag, '--client-id', 'terminal'], ...answers)).toMatchObject({ code: 0 });
    expire();
    expect((await new Winnow({ address: to, token: await storedToken(to) }).me()).info.name).toBe('analyst');
  }
});

it('a service gets no token that lacks the audience which it named', async () => {
  const to = await serve({ ...provider.settings, WINNOW_AUTH_OIDC_AUDIENCE: 'dev' });
  expect(await logIn({ account: 'analyst' }, to)).toMatchObject(failure("so it wasn't sent"));
});

it('a sign-in that fails says why, and stores nothing', async () => {
  expect(await logIn({ cancel: '' })).toMatchObject(failure('access_denied'));
  expect(await run('login', '--client-id', 'unknown')).toMatchObject(failure('must be public'));
  expect(await run('login', '--browser', '--port', new URL(address).port)).toMatchObject(failure('is in use'));
  expect(file.exists).toBe(false);
});

it("a search gives each record once across a token's expiry, under the person's role and in the audit", async () => {
  await logIn();
  const options = { store: 'data', filter: cel`n >= 0` };
  const search = (topic: string) => client().search({ ...options, source: { stream: 'shop', topic } });
  await expect(search('payments').finish()).rejects.toMatchObject({ code: 'forbidden' });
  await search('orders').finish();
  provider.tokenLifeS = 4;
  expire();
  const offsets: number[] = [];
  for await (const { offset } of search('orders')) {
    if (offsets.push(offset) > 1) continue;
    provider.tokenLifeS = 3600;
    await untilExpired(file.read().bearer);
  }
  expect(offsets).toEqual(RECORDS.map(({ offset }) => offset));
  // The reply in which the token expired counts as forbidden. Its audit line may take a second to be written.
  for (const outcome of ['ok', 'forbidden']) {
    const line = expect.objectContaining({ caller: 'analyst', topic: 'orders', outcome });
    await vi.waitFor(() => expect(auditLines()).toContainEqual(line), PATIENT);
  }
});

it('grep --follow outlasts a token, and ends with advice after logout', async () => {
  await logIn();
  provider.tokenLifeS = 3;
  expire();
  const grep = start([
    'grep',
    'n == 599',
    'data/shop/orders',
    '--address',
    address,
    '--follow',
    '--since',
    '1970-01-01',
  ]);
  onTestFinished(() => void grep.child.kill());
  await grep.printed(/("n":599)/);
  const { bearer } = file.read();
  await vi.waitUntil(() => file.read().bearer !== bearer, PATIENT);
  await run('logout');
  const { code, out, error } = await grep.ended;
  expect({ code, error }).toMatchObject(failure('You have signed out. Sign in again: winnow login'));
  expect(out).toBe(`${RECORDS[599]!.payload}\n`);
});

it('commands at once use a rotating refresh token once, also after one was killed', async () => {
  await logIn();
  const { refresh } = file.read();
  expire();
  provider.requests.length = 0;
  const ended = await Promise.all([1, 2, 3].map(() => run('filter', 'list')));
  expect(ended.map(({ code }) => code)).toEqual([0, 0, 0]);
  expect(file.read().refresh).not.toBe(refresh);
  expire();
  writeFileSync(`${file.path}.lock`, '');
  utimesSync(`${file.path}.lock`, 1, 1);
  await Promise.all([client().me(), client().me()]);
  expect(provider.requests.filter((path) => path === '/token')).toHaveLength(2);
});

it('while the provider is down, a token serves until its end, and logout says that it revoked nothing', async () => {
  await logIn();
  await provider.stop();
  onTestFinished(() => provider.start());
  file.write({ ...file.read(), renewAtMs: 0 });
  expect(await storedToken()).toBe(file.read().bearer);
  expire();
  await expect(storedToken()).rejects.toMatchObject({ code: 'unavailable', retryable: true });
  expect(await run('logout')).toMatchObject(failure('removed here, but not revoked'));
  expect(file.exists).toBe(false);
});

it('a file of version 1 serves only its own address, and a damaged one is not quoted', async () => {
  const own = LoginFile.of('http://127.0.0.1:1')!;
  await own.locked(async () => copyFileSync(join(import.meta.dirname, '../../fixtures/login-1.json'), own.path));
  expect(await storedToken('http://127.0.0.1:1/')).toBe('made.up.token');
  for (const other of ['http://127.0.0.1:11', 'https://127.0.0.1:1', 'http://localhost:1', 'http://127.0.0.1:1/other'])
    expect(tokenOption({ address: other })).toEqual({});
  expect(LoginFile.of('http://winnow.example')).toBeUndefined();
  for (const text of [readFileSync(own.path), '{"bearer":secret']) {
    writeFileSync(file.path, text);
    await expect(storedToken()).rejects.toMatchObject({
      message: `The tokens in ${file.path} can't be read. Sign in again: ${file.command}`,
    });
  }
});
