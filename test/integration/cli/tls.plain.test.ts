/** The command and a service with mutual TLS (docs/operating/deploy.md "TLS"). */
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { commandFor } from '../../../src/cli/admin/service-command.js';
import { tlsOptions } from '../../../src/cli/admin/service-tls.js';
import { Winnow } from '../../../src/client/client.js';
import { issueIdentity, makeIdentity } from '../../support/certificates.js';
import { winnow } from '../../support/command.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { HttpTls } from '../../support/http-tls.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';

const tls = new HttpTls();
const stranger = makeIdentity(tls.folder, 'stranger');
const CA = ['--tls-ca', tls.ca.cert];
const pair = (cert: string, key: string): string[] => [...CA, '--tls-cert', cert, '--tls-key', key];
const ALL = pair(tls.client.cert, tls.client.key);

let service: TestService;
let address: string;

beforeAll(async () => {
  const partition = join(tls.folder, 'store/data/orders/0');
  mkdirSync(partition, { recursive: true });
  const records = ['{"a":1}', '{"a":2}'].map((text, offset) => ({ offset, payload: Buffer.from(text) }));
  writeFileSync(join(partition, `${'0'.repeat(20)}.log`), encodeIggySegment(records));
  const named = issueIdentity(tls.folder, 'named', '/CN=winnow', tls.ca, ['localhost']);
  service = await serviceWith({
    ...tls.mutual,
    WINNOW_HTTP_TLS_CERT: named.cert,
    WINNOW_HTTP_TLS_KEY: named.key,
    WINNOW_STORES_DATA: join(tls.folder, 'store'),
    WINNOW_CATALOG_FILE: join(tls.folder, 'catalog.db'),
    // The same shell may have set these for commands.
    WINNOW_TLS_CA: tls.ca.cert,
  });
  address = `https://localhost:${service.port}`;
});
afterEach(() => void vi.unstubAllEnvs());
afterAll(stopServices);

it('changes the catalog and searches with the flags', async () => {
  const made = await winnow(['filter', 'register', 'two', '--where', 'a == 2', '--address', address, ...ALL]);
  expect(made.code, made.error).toBe(0);
  const found = await winnow(['grep', 'a == 2', 'data/orders', '--address', address, ...ALL]);
  expect(found, found.error).toMatchObject({ code: 0, out: expect.stringContaining('{"a":2}') });
});

it('serves an assistant with the variables, and takes the key from the file of the certificate', async () => {
  vi.stubEnv('WINNOW_ADDRESS', address).stubEnv('WINNOW_TLS_CA', tls.ca.cert);
  expect(await winnow(['mcp'])).toMatchObject({ code: 2, error: expect.stringContaining('WINNOW_TLS_CERT') });
  vi.stubEnv('WINNOW_TLS_CERT', tls.client.both);
  expect(await winnow(['mcp'])).toEqual({ code: 0, out: '', error: '' });
});

it.each<[string, string[], string, string?]>([
  ['no CA', [], 'in --tls-ca'],
  ['another CA', ['--tls-ca', stranger.cert], 'in --tls-ca'],
  ['no certificate', CA, 'takes --tls-cert and --tls-key'],
  ["a stranger's certificate", pair(stranger.cert, stranger.key), 'put the CA that issued it'],
  ['swapped files', pair(tls.client.key, tls.client.cert), 'client.key has no certificate'],
  ['another key', pair(tls.client.cert, stranger.key), "isn't that of the first certificate"],
  ['no key', [...CA, '--tls-cert', tls.client.cert], 'client.crt has no private key'],
  ['only a key', [...CA, '--tls-key', tls.client.key], 'needs --tls-cert'],
  ['a wrong name', ALL, 'Use a host name that the certificate lists', 'https://127.0.0.1'],
  ['http://', [], 'Write https://', 'http://localhost'],
  ['http:// with files', ALL, 'need an address with https://', 'http://localhost'],
])('says what to do about %s, without a retry', async (_, flags, advice, origin = 'https://localhost') => {
  const { code, error } = await winnow(['filter', 'list', '--address', `${origin}:${service.port}`, ...flags]);
  expect([code, error]).toEqual([2, expect.stringContaining(advice)]);
  expect(error).not.toContain('Trying again');
});

it('shows a renewed certificate from the next request on', async () => {
  const tlsCert = join(tls.folder, 'renewed.pem');
  copyFileSync(stranger.both, tlsCert);
  const client = new Winnow({ address, ...(await tlsOptions(address, { tlsCa: tls.ca.cert, tlsCert })) });
  await expect(client.sources()).rejects.toMatchObject({ code: 'forbidden' });
  copyFileSync(tls.client.both, tlsCert);
  expect(await client.sources()).toMatchObject([{ name: 'data' }]);
});

it('prints commands and links that work with the certificates', () => {
  expect(commandFor({ address, tlsCa: 'my ca.pem', tlsCert: 'own.pem' }, 'winnow view history', ['eu'])).toBe(
    `winnow view history eu --address ${address} --tls-ca 'my ca.pem' --tls-cert own.pem`,
  );
  expect(service).toMatchObject({ address: `https://127.0.0.1:${service.port}`, linkAddress: address });
});
