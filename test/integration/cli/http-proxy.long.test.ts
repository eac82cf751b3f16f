/** The command and the service behind an HTTP proxy (docs/operating/deploy.md). Only the proxy knows the servers' name. */
import { spawn } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, connect, createServer as createTcpServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Duplex, pipeline } from 'node:stream';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { fetchWithTls } from '../../../src/config/fetch-with-tls.js';
import { type Identity, makeIdentity } from '../../support/certificates.js';
import { type Ended, MAIN } from '../../support/command.js';
import { browse, startProvider, stopProviders } from '../../support/identity-provider.js';
import { GLUE_RECORDED, MockGlue } from '../../support/mock-glue.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';

const HOST = 'outside.test';
const NAMES = join(MAIN, '../../../test/support/loopback-names.js');
const folder = mkdtempSync(join(tmpdir(), 'winnow-proxy-'));
const trusted = makeIdentity(folder, 'trusted', 2, [HOST]);
const own = makeIdentity(folder, 'own', 2, [HOST]);
const servers: Server[] = [];
const tunnels: string[] = [];
const [registry, glue] = [new MockRegistry(), new MockGlue()];
let proxyUrl: string;
let registryUrl: string;

const pemOf = ({ cert, key }: Identity) => ({ cert: readFileSync(cert), key: readFileSync(key) });
const failure = (text: string): object => ({ code: 2, error: expect.stringContaining(text) });

async function listen(server: Server): Promise<number> {
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

function relay(socket: Duplex, url: string): void {
  pipeline(socket, connect(Number(new URL(url).port), '127.0.0.1'), socket, () => {});
}

/** Puts TLS and the name in front of a server on loopback. */
async function outside(url: string, tls: TlsOptions = pemOf(trusted)): Promise<string> {
  return `https://${HOST}:${await listen(createTlsServer(tls, (socket) => relay(socket, url)))}`;
}

function start(parts: readonly string[], variables: NodeJS.ProcessEnv = {}) {
  const env = {
    HOME: folder,
    TEST_HOSTS: '127.0.0.1',
    HTTPS_PROXY: proxyUrl,
    NODE_EXTRA_CA_CERTS: trusted.cert,
    ...variables,
  };
  const child = spawn(process.execPath, ['--import', NAMES, MAIN, ...parts], { env, cwd: folder });
  onTestFinished(() => void child.kill());
  let [out, error] = ['', ''];
  child.stdout.on('data', (chunk) => (out += chunk));
  child.stderr.on('data', (chunk) => (error += chunk));
  const ended = once(child, 'close').then(([code]): Ended => ({ code, out, error }));
  const printed = (pattern: RegExp): Promise<string> =>
    vi.waitFor(() => pattern.exec(out + error)?.[1] ?? expect.fail(error), { timeout: 50_000 });
  return { ended, printed };
}

function count(url: string, variables?: NodeJS.ProcessEnv, hex = '00000000630261'): Promise<Ended> {
  const file = join(folder, '00000000000000000000.log');
  writeFileSync(file, encodeIggySegment([{ offset: 0, payload: Buffer.from(hex, 'hex') }]));
  return start(['grep', '--count', 'has(status)', file, '--schema-registry', url], variables).ended;
}

/** Asks the registry from this process, in which a lookup of a name fails, hangs or takes 4 s. */
async function ask(
  proxy: string,
  lookup: 'fails' | 'hangs' | 'is slow',
  host = HOST,
  signal = new AbortController().signal,
): Promise<number> {
  const url = new URL(await outside(registry.url, pemOf(own)));
  const lookups = vi.spyOn(dns, 'lookup').mockImplementation((...parts: any[]) => {
    if (lookup === 'is slow') setTimeout(parts.at(-1), 4000, null, [{ address: '127.0.0.1', family: 4 }]);
    if (lookup === 'fails') process.nextTick(parts.at(-1), Object.assign(new Error(), { code: 'ENOTFOUND' }));
  });
  vi.stubEnv('https_proxy', proxy).stubEnv('no_proxy', 'inside.test');
  try {
    const request = { headers: {}, signal };
    return (await fetchWithTls(`https://${host}:${url.port}/schemas/ids/99`, request, { ca: pemOf(own).cert })).status;
  } finally {
    lookups.mockRestore();
    vi.unstubAllEnvs();
  }
}

beforeAll(async () => {
  const proxy = createServer().on('connect', ({ url, headers }, socket) => {
    tunnels.push(url!);
    if (headers['proxy-authorization'] !== `Basic ${btoa('me:s@cret')}`)
      return void socket.end('HTTP/1.1 407 No\r\n\r\n');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    relay(socket, `https://${url}`);
  });
  proxyUrl = `http://me:s%40cret@127.0.0.1:${await listen(proxy)}`;
  await Promise.all([registry.start(), glue.start()]);
  registry.add(99, '{"type":"record","name":"Order","fields":[{"name":"status","type":"string"}]}');
  const mutual = { ...pemOf(own), ca: pemOf(trusted).cert, requestCert: true };
  registryUrl = `${await outside(registry.url, mutual)}?ca=${own.cert}&cert=${trusted.cert}&key=${trusted.key}`;
});
beforeEach(() => void tunnels.splice(0));
afterAll(async () => {
  for (const server of servers) server.close();
  await Promise.all([registry.stop(), glue.stop(), stopProviders()]);
  rmSync(folder, { recursive: true, maxRetries: 5 });
});

it('reads a registry with its own CA and a client certificate, and trusts no other', async () => {
  expect(await count(registryUrl)).toMatchObject({ code: 0, out: '1\n' });
  expect(await count(registryUrl.split('?')[0]!)).toMatchObject(failure("isn't trusted"));
});

it('leaves the proxy out if the server can be reached directly, unless NODE_USE_ENV_PROXY is set', async () => {
  expect(await count(registryUrl, { TEST_HOSTS: HOST })).toMatchObject({ code: 0 });
  expect(await count(registryUrl, { TEST_HOSTS: HOST, HTTPS_PROXY: 'socks5://%' })).toMatchObject({ code: 0 });
  expect(tunnels).toEqual([]);
  expect(await count(registryUrl, { TEST_HOSTS: HOST, NODE_USE_ENV_PROXY: '1' })).toMatchObject({ code: 0 });
  expect(tunnels).toContain(new URL(registryUrl).host);
});

it('uses the proxy if the direct attempt gets no answer', async () => {
  expect(await ask(proxyUrl.replace('http://', ''), 'hangs')).toBe(200);
});

it("waits for a slow direct connection if the proxy refuses, or shows a certificate that isn't trusted", async () => {
  expect(await ask(proxyUrl.replace('me:', 'you:'), 'is slow')).toBe(200);
  const inspector = await outside(registry.url);
  const inspecting = createServer().on('connect', (_, socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    relay(socket, inspector);
  });
  expect(await ask(`127.0.0.1:${await listen(inspecting)}`, 'is slow')).toBe(200);
});

it.each(['destroy', 'resume'] as const)('uses the proxy if a firewall accepts TCP but not TLS (%s)', async (act) => {
  let relayed = 0;
  const firewall = createTcpServer((socket) => {
    if (relayed === tunnels.length) return void socket.on('error', () => {}).once('data', () => socket[act]());
    relayed += 1;
    relay(socket, registryUrl);
  });
  const url = Object.assign(new URL(registryUrl), { port: await listen(firewall) });
  expect(await count(url.href, { TEST_HOSTS: HOST })).toMatchObject({ code: 0, out: '1\n' });
});

it("checks the server's name in a tunnel, and opens none to a host in NO_PROXY", async () => {
  await expect(ask(proxyUrl, 'fails', 'inside.test')).rejects.toHaveProperty('code', 'ENOTFOUND');
  expect(tunnels).toEqual([]);
  await expect(ask(proxyUrl, 'fails', 'other.test')).rejects.toHaveProperty('code', 'ERR_TLS_CERT_ALTNAME_INVALID');
});

it("names the fault of each route, and never the proxy's password", async () => {
  const login = start(['login', `https://${HOST}`], { HTTPS_PROXY: proxyUrl.replace('me:', 'you:') });
  expect(await login.ended).toMatchObject(
    failure('(ENOTFOUND), and the proxy in HTTPS_PROXY answered with status 407'),
  );
  expect((await login.ended).error).not.toContain('cret');
  await expect(ask(proxyUrl.replace('%40', '%'), 'fails')).rejects.toThrow('has no valid URL');
  const silent = await listen(createServer().on('connect', (_, socket) => socket.resume()));
  await expect(ask(`127.0.0.1:${silent}`, 'hangs', HOST, AbortSignal.timeout(3500))).rejects.toThrow(
    'HTTPS_PROXY failed (ETIMEDOUT)',
  );
});

it("gets a registry's token from a token endpoint", async () => {
  const token = JSON.stringify({ access_token: 'made-up', token_type: 'Bearer', expires_in: 600 });
  const port = await listen(createHttpsServer(pemOf(trusted), (_, reply) => reply.end(token)));
  const url = `${registryUrl.replace('://', '://client:secret@')}&token_url=https://${HOST}:${port}/token`;
  expect(await count(url)).toMatchObject({ code: 0, out: '1\n' });
  expect(registry.lastHeaders.authorization).toBe('Bearer made-up');
});

it('reads Glue with keys from STS', async () => {
  const keys =
    '<Credentials><AccessKeyId>ASSUMED</AccessKeyId><SecretAccessKey>made-up</SecretAccessKey></Credentials>';
  const result = `<Response><AssumeRoleWithWebIdentityResult>${keys}</AssumeRoleWithWebIdentityResult></Response>`;
  const sts = await listen(createHttpsServer(pemOf(trusted), (_, reply) => reply.end(result)));
  writeFileSync(join(folder, 'token'), 'made-up');
  const variables = {
    ...glue.variables,
    AWS_ACCESS_KEY_ID: undefined,
    AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/winnow',
    AWS_WEB_IDENTITY_TOKEN_FILE: 'token',
    AWS_ENDPOINT_URL_STS: `https://${HOST}:${sts}`,
    AWS_ENDPOINT_URL_GLUE: await outside(glue.endpoint),
  };
  expect(await count(glue.url, variables, GLUE_RECORDED.records[0]!.hex)).toEqual({ code: 0, out: '1\n', error: '' });
  expect(glue.lastHeaders.authorization).toContain('Credential=ASSUMED/');
});

it('leaves no error unhandled if a request is aborted just as its reply ends', async () => {
  const server = createHttpsServer(pemOf(own), (_, reply) => reply.writeHead(404).end('none'));
  const closed = once(server, 'secureConnection').then(([socket]) => once(socket, 'close'));
  const url = `https://${HOST}:${await listen(server)}`;
  vi.stubEnv('https_proxy', proxyUrl).stubEnv('no_proxy', 'inside.test').stubEnv('NODE_USE_ENV_PROXY', '1');
  const uncaught = vi.fn();
  process.on('uncaughtExceptionMonitor', uncaught);
  onTestFinished(() => {
    process.off('uncaughtExceptionMonitor', uncaught);
    vi.unstubAllEnvs();
  });
  const ended = new AbortController();
  const { body } = await fetchWithTls(url, { headers: {}, signal: ended.signal }, { ca: pemOf(own).cert });
  await body![Symbol.asyncIterator]().next();
  ended.abort();
  await closed;
  expect(uncaught).not.toHaveBeenCalled();
});

it('creates and deletes in the catalog of a service', async () => {
  const service = start(['serve'], {
    ...TEST_SETTINGS,
    WINNOW_HTTP_PORT: '0',
    WINNOW_CATALOG_FILE: join(folder, 'changed.db'),
    WINNOW_HTTP_ALLOWED_HOSTS: HOST,
  });
  const address = await outside(await service.printed(/"address":"([^"]+)"/));
  const filter = (...parts: string[]): Promise<Ended> => start(['filter', ...parts, '--address', address]).ended;
  expect(await filter('register', 'swiss', '--where', 'city == "Zürich"')).toMatchObject({ code: 0, error: '' });
  expect(await filter('drop', 'swiss')).toMatchObject({ code: 0, error: '' });
});

it('signs in and out, while the service gets discovery and keys', async () => {
  const provider = await startProvider({ accounts: { analyst: { groups: ['support'] } }, hasRefreshTokens: true });
  const plain = provider.issuer;
  const secured = createHttpsServer(pemOf(trusted), (request, reply) => provider['answer'](request, reply));
  vi.spyOn(provider, 'issuer', 'get').mockReturnValue(`https://${HOST}:${await listen(secured)}`);
  writeFileSync(
    join(folder, 'winnow.toml'),
    'http.port = 0\ncatalog.file = "catalog.db"\nauth.groups.support = "filter:read:*/*/*"',
  );
  const service = start(['serve', '--config', 'winnow.toml'], { ...TEST_SETTINGS, ...provider.settings });
  const address = await outside(await service.printed(/"address":"([^"]+)"/));
  const login = start(['login', address, '--port', '0'], { BROWSER: 'true' });
  provider.allowRedirect(await login.printed(/redirect to (\S+)\n/));
  await browse((await login.printed(/^ {2}(http\S+)\n/m)).replace(provider.issuer, plain), { account: 'analyst' });
  expect(await login.ended, (await login.ended).error).toMatchObject({
    code: 0,
    out: `Signed in to ${address} as analyst.\n`,
  });
  expect(await start(['filter', 'list', '--address', address]).ended).toMatchObject({ code: 0 });
  expect(await start(['logout', address]).ended).toMatchObject({ code: 0, error: '' });
});
