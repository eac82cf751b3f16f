/** The file of logins: how subjects are written, what an entry may hold, and what a slip is told. */
import { X509Certificate } from 'node:crypto';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { KafkaFindings } from '../../src/cli/admin/kafka-report.js';
import { checkLogins } from '../../src/cli/admin/kafka-rights.js';
import { loadConfig } from '../../src/config/load.js';
import { entryLine, type LoginTable, readLoginsFile } from '../../src/config/logins-file.js';
import { subjectOf } from '../../src/config/subject.js';
import { issueIdentity, makeIdentity } from '../support/certificates.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-logins-'));
afterAll(() => rmSync(folder, { recursive: true }));
const issuer = makeIdentity(folder, 'issuer');
const own = makeIdentity(folder, 'winnow');
makeIdentity(folder, 'shop');
const FILE = join(folder, 'logins.toml');
const PLAIN = 'sasl = "plain"\nuser = "billing"\npassword = "s3cret"';
const BY_CERTIFICATE = `kafkas://broker:9093?cert=${own.cert}&key=${own.key}`;

function settingsOf(changes: Record<string, string>) {
  const given = { listen: '127.0.0.1:0', tls_cert: own.cert, tls_key: own.key, tls_ca: issuer.cert, logins_file: FILE };
  const all = Object.entries({ ...given, broker: BY_CERTIFICATE, ...changes });
  return loadConfig('', Object.fromEntries(all.map(([key, value]) => [`WINNOW_KAFKA_${key.toUpperCase()}`, value])))
    .kafka!;
}

function read(content: string | Buffer, broker = BY_CERTIFICATE): LoginTable {
  writeFileSync(FILE, content);
  return readLoginsFile(settingsOf({ broker }));
}

test('the file of release 0.5.0 gives each subject the same login', () => {
  cpSync(join(import.meta.dirname, '../fixtures/release-0.5.0/logins'), folder, { recursive: true });
  const table = readLoginsFile(settingsOf({}));
  expect([...table].map(([subject, { user, sasl, tls }]) => [subject, user, sasl, tls?.cert])).toEqual([
    [
      'CN=billing,O=Example',
      'billing',
      { mechanism: 'scram-sha-512', user: 'billing', password: 'from a file' },
      undefined,
    ],
    ['CN=Jürgen', 'juergen', { mechanism: 'plain', user: 'juergen', password: 'only-for-tests' }, undefined],
    [String.raw`CN=shop\,north,O=Example`, 'CN=shop', undefined, readFileSync(join(folder, 'shop.crt'))],
  ]);
});

test("kafka check notes an entry with another principal's certificate or another entry's user", async () => {
  const notesFor = async (login: string, ...names: string[]): Promise<readonly string[]> => {
    const findings = new KafkaFindings();
    read(names.map((name) => `["CN=${name}"]\n${login}\n`).join(''));
    await checkLogins(settingsOf({}), undefined, findings);
    return findings.members().notes ?? [];
  };
  const ofShop = 'cert = "shop.crt"\nkey = "shop.key"';
  expect(await notesFor(ofShop, 'shop')).toEqual([]);
  expect(await notesFor(`${ofShop}\n${PLAIN}`, 'billing')).toEqual([]);
  expect(await notesFor(ofShop, 'shop', 'fraud')).toEqual([
    expect.stringContaining(': ["CN=fraud"] has that of CN=shop.'),
  ]);
  expect(await notesFor(PLAIN, 'billing', 'fraud')).toEqual([
    expect.stringContaining(': ["CN=fraud"] is billing like ["CN=billing"].'),
  ]);
});

describe('subjects', () => {
  // The right side is what X500Principal.getName() of Java 17 gives.
  test.each([
    ['/O=Example/CN=billing', 'CN=billing,O=Example'],
    ['/CN=billing/O=Example', 'O=Example,CN=billing'],
    ['/CN=billing,O=Example', String.raw`CN=billing\,O\=Example`],
    ['/CN=a+O=b', 'CN=a+O=b'],
    [String.raw`/CN=a\+O=b`, String.raw`CN=a\+O\=b`],
    ['/CN=a\nO=b', 'CN=a\nO\\=b'],
    ['/CN=Jürgen 日本', 'CN=Jürgen 日本'],
    ['/CN= a ', String.raw`CN=\ a\ `],
    ['/CN=#0c0161', String.raw`CN=\#0c0161`],
    [String.raw`/O=b/CN=a\\`, String.raw`CN=a\\,O=b`],
    ['/CN=a"<>;', String.raw`CN=a\"\<\>\;`],
    ['/CN=a/emailAddress=a@b.example', '1.2.840.113549.1.9.1=#160b6140622e6578616d706c65,CN=a'],
    ['/serialNumber=12/title=t/CN=x', 'CN=x,2.5.4.12=#0c0174,2.5.4.5=#13023132'],
    ['/DC=com/UID=u/street=s/ST=x/L=l/C=DE/OU=o', 'OU=o,C=DE,L=l,ST=x,STREET=s,UID=u,DC=com'],
  ])('%j is named as Kafka names it, and the line that the log shows lists it', (given, subject) => {
    const { cert } = issueIdentity(folder, 'one', given, issuer);
    expect(subjectOf(new X509Certificate(readFileSync(cert)))).toBe(subject);
    expect([...read(`${entryLine(subject)}\n${PLAIN}`).keys()]).toEqual([subject]);
  });

  test('bytes that are no text stay apart, and a certificate that is cut off names nobody', () => {
    const { raw } = new X509Certificate(readFileSync(issueIdentity(folder, 'one', '/CN=zzzz', issuer).cert));
    const changed = (byte: number): Buffer => Buffer.from(raw).fill(byte, raw.indexOf('zzzz'), raw.indexOf('zzzz') + 1);
    expect([0xfe, 0xff, 0].map((byte) => subjectOf({ raw: changed(byte) }))).toEqual([
      'CN=#0c04fe7a7a7a',
      'CN=#0c04ff7a7a7a',
      String.raw`CN=\00zzz`,
    ]);
    expect(subjectOf({ raw: raw.subarray(0, 100) })).toBeUndefined();
  });

  test('an empty subject names nobody', () => {
    const { cert } = issueIdentity(folder, 'one', '/', issuer);
    expect(subjectOf(new X509Certificate(readFileSync(cert)))).toBeUndefined();
  });

  test.each([
    ['O = Example, CN = billing', '["CN=billing,O=Example"]'],
    ['subject=O = "A, B", CN = billing', String.raw`['CN=billing,O=A\, B']`],
    ['/O=Example/CN=billing', '["CN=billing,O=Example"]'],
    ['CN=billing, O=Example', '["CN=billing,O=Example"]'],
    ['cn=billing,o=Example', '["CN=billing,O=Example"]'],
    [String.raw`CN=J\C3\BCrgen`, '["CN=Jürgen"]'],
    ['emailAddress=a@b.example,CN=a', '["1.2.840.113549.1.9.1=#160b6140622e6578616d706c65,CN=a"]'],
  ])('%s is refused with the line to write', (given, line) => {
    expect(() => read(`['${given}']\n${PLAIN}`)).toThrow(`Write ${line}`);
  });
});

describe('entries', () => {
  test('a login is a password, one in a file, or a certificate, and paths start at the file', () => {
    writeFileSync(join(folder, 'password'), '\uFEFFfrom a file\r\n');
    const text = `\uFEFF["User:CN=a"]\n${PLAIN}
      ["CN=b"]\nsasl = "SCRAM-SHA-512"\nuser = "b"\npassword_file = "password"
      ["CN=c"]\ncert = "shop.crt"\nkey = "shop.key"\n`;
    expect(Object.fromEntries(read(Buffer.from(text.replaceAll('\n', '\r\n'), 'utf16le')))).toEqual({
      'CN=a': { user: 'billing', sasl: { mechanism: 'plain', user: 'billing', password: 's3cret' } },
      'CN=b': { user: 'b', sasl: { mechanism: 'scram-sha-512', user: 'b', password: 'from a file' } },
      'CN=c': { user: 'CN=shop', tls: { cert: expect.any(Buffer), key: expect.any(Buffer) } },
    });
    expect(read('# nobody').size).toBe(0);
  });

  const SHOP = '["CN=a"]\ncert = "shop.crt"\nkey = "shop.key"';
  test.each([
    ['', 'is empty'],
    ['["CN=a"]\npassword = s3cret', 'not valid TOML at line 2'],
    [`["CN=a"]\n${PLAIN}\n["User:CN=a"]\n${PLAIN}`, 'listed twice'],
    [`[billing]\n${PLAIN}`, 'whole subject'],
    [`["serialNumber=1,CN=a"]\n${PLAIN}`, 'The log then shows the line to add'],
    ['["CN=a"]', 'expected only sasl'],
    ['"CN=a" = "billing:s3cret"', 'expected only sasl'],
    [`["CN=a"]\n${PLAIN}\ns3cret = ""`, 'expected only sasl'],
    ['["CN=a"]\nuser = "billing"\npassword = "s3cret"', 'sasl must be one of'],
    ['["CN=a"]\nsasl = "plain"\nuser = "billing"\npassword = 1234', 'password must be a string'],
    [`["CN=a"]\n${PLAIN}\npassword_file = "password"`, 'either password or password_file'],
    [`["CN=a"]\n${PLAIN.replace('password', 'password_file')}`, "password_file can't be read"],
    ['["CN=a"]\ncert = "shop.crt"', 'given together'],
    ['["CN=a"]\ncert = "shop.crt"\nkey = "-----BEGIN s3cret"', 'paths of PEM files'],
    ['["CN=a"]\ncert = "shop.crt"\nkey = "winnow.key"', "isn't that of the first certificate"],
    [SHOP.replaceAll('shop', 'winnow'), "would have Winnow's permissions"],
    [`["CN=a"]\n${PLAIN}`, "would have Winnow's permissions", 'kafka://billing:other@broker:9092?sasl=scram-sha-512'],
    [SHOP, 'needs TLS to the broker', 'kafka://broker:9092'],
    [SHOP, "a certificate doesn't authenticate", 'kafkas://winnow:other@broker:9092?sasl=plain'],
  ])('%j is refused without a secret in the message', (text, fault, broker = BY_CERTIFICATE) => {
    expect(() => read(text, broker)).toThrow(fault);
    expect(() => read(text, broker)).not.toThrow(/s3cret|1234/);
  });
});

describe('the other settings', () => {
  test('the file needs kafka.tls_ca', () => {
    expect(() => settingsOf({ tls_ca: '' })).toThrow('kafka.logins_file: needs kafka.tls_ca');
  });

  test("clients with logins of their own don't fetch with Winnow's unless that is asked for", () => {
    const changes = [{}, { logins_file: '' }, { fetch_once: 'true' }];
    expect(changes.map((one) => settingsOf(one).fetch_once)).toEqual([false, true, true]);
  });

  test("private bases may be read with Winnow's certificate only if clients don't share it", () => {
    expect(settingsOf({ private_bases: 'orders' }).private_bases).toEqual(['orders']);
    expect(() => settingsOf({ private_bases: 'orders', logins_file: '' })).toThrow('set kafka.logins_file');
    expect(() => settingsOf({ private_bases: 'orders', broker: 'broker:9092' })).toThrow('or a certificate');
  });
});
