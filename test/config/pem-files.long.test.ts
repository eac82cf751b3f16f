/** PEM files as people paste them, and certificates that are out of date. */
import { execSync } from 'node:child_process';
import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { followCatalog } from '../../src/config/followed-tls.js';
import { Renewals } from '../../src/config/renewals.js';
import { readTlsFiles } from '../../src/config/tls-files.js';
import { WALL_CLOCK } from '../../src/core/clock.js';
import { makeIdentity } from '../support/certificates.js';
import { winnow } from '../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);
afterEach(() => void vi.restoreAllMocks());

type Texts = Record<string, string>;

const made = newFolder();
function pair(name: string, days?: number): Texts {
  const { cert, key } = makeIdentity(made, name, days);
  return { cert: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') };
}
const [ENDED, A, B] = [pair('a', -1), pair('a'), pair('b')];
const damaged = (pem: string): string => pem.replace(/\n.{8}/, '\n');

function followed(texts: Texts, follow?: typeof followCatalog) {
  const [folder, warnings] = [newFolder(), [] as string[]];
  const paths = Object.fromEntries(Object.keys(texts).map((use) => [use, join(folder, use)]));
  const write = (now: Texts): void => Object.entries(now).forEach(([use, text]) => writeFileSync(paths[use], text));
  const renewals = new Renewals({ info() {}, warn: ({ fault }) => warnings.push(fault) });
  write(texts);
  const files = follow?.(paths, renewals) ?? renewals.follow('tls', (read) => readTlsFiles('tls', paths, read));
  const inUse = (): Texts => Object.fromEntries(Object.entries(files.value).map(([use, pem]) => [use, String(pem)]));
  const renew = async (now: Texts): Promise<Texts> => {
    write(now);
    await renewals.check();
    return inUse();
  };
  return { warnings, inUse, renew };
}

it.each<[string, (pem: string) => string]>([
  ['no last line end', (pem) => pem.trimEnd()],
  ['an indent', (pem) => pem.replaceAll(/^/gm, '    ')],
  ['spaces for line ends', (pem) => pem.replaceAll('\n', ' ')],
  ['escaped line ends', (pem) => JSON.stringify(pem)],
  ['blank lines', (pem) => pem.replaceAll('\n', '\r\n\r\n')],
  ['no END line', (pem) => pem.replace(/-----END.*/, '')],
  ['a byte order mark', (pem) => `\uFEFF${pem}`],
  ['been appended as UTF-16', (pem) => `# ours\n${Buffer.from(pem, 'utf16le')}`],
  ['remarks', (pem) => `Bag Attributes\n# a well-known one\n${pem}`],
])('uses every block that has %s', (_, slip) => {
  const { inUse, warnings } = followed({ ca: slip(A.cert) + slip(B.cert), cert: slip(A.cert), key: slip(A.key) });
  expect([inUse(), warnings]).toEqual([{ ca: A.cert + B.cert, ...A }, []]);
});

it.each(['#', '  # ', '// ', '; '])('trusts no authority behind "%s"', (mark) => {
  for (const removed of [mark + B.cert, B.cert.replaceAll(/^(?=.)/gm, mark)])
    expect(followed({ ca: removed + A.cert }).inUse()).toEqual({ ca: A.cert });
});

it.each<[RegExp, Texts]>([
  [/ca has the CERTIFICATE at line 2 cut off/, { ca: `\n${damaged(B.cert)}${A.cert}` }],
  [/ca has the block without a valid BEGIN/, { ca: B.cert.slice(1) + A.cert }],
  [/ca has the block without a valid BEGIN line/, { ca: A.cert + B.cert.replaceAll('-----', '\u2014\u2013') }],
  [/ca has the X509 CRL .* ignored/, { ca: A.cert + B.cert.replaceAll('CERTIFICATE', 'X509 CRL') }],
  [/key has the PRIVATE KEY at line 6, which is ignored/, { ...A, key: A.key + B.key }],
  [/cert has a further certificate, for CN=b/, { ...A, cert: A.cert + B.cert }],
  [/cert has a certificate for CN=a that expired/, ENDED],
])('starts with the warning %s', (warning, texts) => {
  expect(followed(texts).warnings).toEqual([expect.stringMatching(warning)]);
});

it.each(['ca', 'cert', 'key'])('names a %s file of which nothing can be used', (use) => {
  const texts: Texts = { ca: B.cert, ...A };
  expect(() => followed({ ...texts, [use]: damaged(texts[use]) })).toThrow(new RegExp(`/${use} has .* line 1 cut off`));
});

it.each([
  ['ca', 'openssl x509 -in a.crt -outform DER'],
  ['ca', 'openssl crl2pkcs7 -nocrl -certfile a.crt'],
  ['ca', 'openssl crl2pkcs7 -nocrl -certfile a.crt -outform DER'],
  ['ca', 'base64 < a.crt'],
  ['key', 'openssl pkey -in a.key -outform DER'],
])('gives a command that converts a %s from %s', async (use, command) => {
  const load = async (name: string) => String(readTlsFiles('tls', { [use]: join(made, name) })[use]);
  execSync(`${command} > other`, { cwd: made });
  const [, advice] = (await load('other').catch(String)).split('from: ');
  execSync(advice, { cwd: made });
  expect(await load(advice.split(' ').at(-1)!)).toBe(use === 'ca' ? A.cert : A.key);
});

it.each<[string, Texts]>([
  ['pair', ENDED],
  ['chain', { ...B, cert: B.cert + ENDED.cert }],
  ['authority', { ca: ENDED.cert + B.cert }],
])('keeps a valid %s in place of an expired one', async (_, expired) => {
  const valid = { ca: A.cert + B.cert, ...A };
  const { renew, warnings } = followed(valid);
  expect(await renew(expired)).toEqual(valid);
  expect(warnings).toEqual([expect.stringContaining('CN=a that expired')]);
});

it('loads a certificate that came early as soon as it is valid', async () => {
  const { renew, warnings } = followed(A);
  const clock = vi.spyOn(WALL_CLOCK, 'unixMs').mockReturnValue(Date.now() - 3_600_000);
  expect(await renew(B)).toEqual(A);
  expect(warnings[0]).toContain("CN=b that isn't valid before");
  clock.mockRestore();
  expect(await renew({})).toEqual(B);
});

it.each<[string, Texts]>([
  ['a damaged one', { ca: damaged(ENDED.cert) + A.cert }],
  ['its empty block', { ca: A.cert + B.cert.replaceAll(/^(?=[^-])/gm, '#') }],
  ['an expired pair', { ca: A.cert, ...ENDED }],
  ["a key that doesn't fit", { ca: A.cert, key: B.key }],
])('stops trusting a removed authority beside %s', async (_, texts) => {
  for (const follow of [undefined, followCatalog]) {
    const { renew, warnings } = followed({ ca: A.cert + B.cert, ...A }, follow);
    expect(await renew(texts)).toEqual({ ca: A.cert, ...A });
    expect(warnings).toHaveLength(1);
  }
});

it('only warns of a pair that PostgreSQL may not need, and still renews its authority', async () => {
  const { renew, warnings } = followed({ ca: A.cert, cert: A.cert }, followCatalog);
  expect(warnings).toEqual([expect.stringContaining('needs a key')]);
  expect(await renew({ ca: `  ${B.cert}` })).toEqual({ ca: B.cert, cert: A.cert });
});

it('config check names each file with a block that is left out, in every setting', async () => {
  const [folder, paths] = [newFolder(), [] as string[]];
  const file = (text = damaged(B.cert) + A.cert): string => {
    paths.push(writeUnder(folder, `${paths.length}.pem`, text));
    return paths.at(-1)!;
  };
  const client = `bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SSL\nssl.truststore.location=${file()}`;
  const logins = `["CN=a"]\ncert = "${file(A.cert + B.cert)}"\nkey = "${file(A.key + B.key)}"`;
  const settings = `
    catalog.url = "postgres://127.0.0.1:1/c?sslrootcert=${file()}"
    brokers.iggy = "iggys://u:p@127.0.0.1:1?ca=${file()}"
    brokers.client = "file:${writeUnder(folder, 'client.properties', client)}"
    schemas.registry_url = "https://127.0.0.1:1?ca=${file()}"
    [auth]
    jwt_algorithm = "ES256"
    jwt_issuer = "i"
    jwt_audience = "a"
    jwt_key_file = "${file(createPublicKey(A.key).export({ type: 'spki', format: 'pem' }) + B.cert)}"
    [kafka]
    listen = "127.0.0.1:0"
    broker = "kafkas://127.0.0.1:1?ca=${file()}"
    logins_file = "${writeUnder(folder, 'logins.toml', logins)}"
    tls_ca = "${file()}"
    tls_cert = "${file(ENDED.cert)}"
    tls_key = "${file(ENDED.key + B.key)}"`;
  const { code, error } = await winnow(['config', 'check', '--config', writeUnder(folder, 'w.toml', settings)]);
  for (const path of paths) expect(error).toContain(path);
  expect(code).toBe(0);
});

it.each([['topics'], ['grep', 'a == 1']])(
  '%s warns once of a damaged authority beside a good one',
  async (...words) => {
    const server = createServer((socket) =>
      socket
        .on('error', () => {})
        .resume()
        .end('not TLS'),
    );
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const ca = writeUnder(newFolder(), 'ca.pem', damaged(B.cert) + A.cert);
    const { error } = await winnow([
      ...words,
      `kafkas://127.0.0.1:${(server.address() as AddressInfo).port}/t?ca=${ca}`,
    ]);
    expect(error.match(/^warning: .*/gm)).toEqual([
      expect.stringContaining(`${ca} has the CERTIFICATE at line 1 cut off`),
    ]);
  },
);
