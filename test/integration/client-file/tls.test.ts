/** The TLS settings of a client's file, with stores from keytool and OpenSSL, against a server that wants mTLS. */
import { execSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { TokenLogin } from '../../../src/config/broker-url.js';
import { type ClientFile, readClientFile } from '../../../src/config/client-file/client-file.js';
import { fetchWithTls } from '../../../src/config/fetch-with-tls.js';
import { followedTls } from '../../../src/config/followed-tls.js';
import { configFrom, givenIn } from '../../../src/config/load.js';
import { readTlsFiles } from '../../../src/config/tls-files.js';
import { tokenFor } from '../../../src/connectors/kafka/client/tokens.js';
import { createConnector } from '../../../src/views/proxy/transport.js';
import { connectBroker } from '../../../src/connectors/remote/connect-broker.js';
import { issueIdentity } from '../../support/certificates.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-stores-'));
const run = (command: string): unknown => execSync(command, { cwd: folder, stdio: 'pipe' });
const content = (name: string): string => readFileSync(join(folder, name), 'utf8');
const inline = (name: string): string => content(name).trim().replaceAll('\n', ' \\\n  ');
const root = issueIdentity(folder, 'root', '/CN=root');
issueIdentity(folder, 'server', '/CN=server', root, ['localhost']);
issueIdentity(folder, 'me', '/CN=me', issueIdentity(folder, 'middle', '/CN=middle', root));
const server = createServer(
  { cert: content('server.crt'), key: content('server.key'), ca: content('root.crt'), requestCert: true },
  (request, reply) => {
    const socket = request.socket as TLSSocket;
    reply.end(
      JSON.stringify({ access_token: `${String(socket.getPeerCertificate().subject.CN)}/${socket.getProtocol()}` }),
    );
  },
);
let port: number;

const TRUST = 'ssl.truststore.location=root.crt';
const keystore = (name: string): string[] => [`ssl.keystore.location=${name}`, 'ssl.keystore.password=hunter2'];
const OWN = keystore('me.p12');

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  ({ port } = server.address() as AddressInfo);
  const [pkcs12, keytool] = [
    'openssl pkcs12 -export -passout pass:hunter2',
    'keytool -J-XX:TieredStopAtLevel=1 -noprompt',
  ];
  run('cat me.crt middle.crt > chain.crt && cat root.crt server.crt middle.crt > others.crt');
  run(
    'openssl req -x509 -nodes -newkey rsa:2048 -subj /CN=me -CA root.crt -CAkey root.key -keyout rsa.key -out rsa.crt',
  );
  run('openssl pkey -in me.key -aes256 -passout pass:hunter3 -out locked.key && cat locked.key chain.crt > locked.pem');
  run('openssl pkey -in rsa.key -traditional -des3 -passout pass:hunter3 -out old.key');
  run(`${pkcs12} -in me.pem -certfile others.crt -name me -out me.p12`);
  run(`${pkcs12} -legacy -in rsa.crt -inkey rsa.key -out old.p12`);
  run(`${keytool} -importcert -file root.crt -keystore ca.p12 -storepass hunter2`);
  run(`${keytool} -importcert -file root.crt -keystore ca.jks -storepass hunter2 -storetype JKS`);
  const copy = `${keytool} -importkeystore -srckeystore me.p12 -srcstorepass hunter2 -srcalias me -deststorepass hunter2`;
  run(`${copy} -destkeystore me.jks -deststoretype JKS -destkeypass hunter3`);
  run(`cp old.p12 two.p12 && ${copy} -destkeystore two.p12`);
  run('head -c 200 ca.jks > cut.jks');
}, 120_000);

afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

function read(lines: readonly string[]): ClientFile {
  const file = join(folder, 'client.properties');
  writeFileSync(file, ['bootstrap.servers=localhost:9093', 'security.protocol=SSL', ...lines].join('\r\n'));
  const settings = readClientFile(file);
  if ('fault' in settings) throw new Error(settings.fault);
  return settings;
}

/** The reply has the client's name and the version of TLS. */
async function visit(lines: readonly string[], host = 'localhost'): Promise<string> {
  const socket = connectBroker({ host, port, tls: readTlsFiles('prod', read(lines).tls!) });
  socket.write('GET / HTTP/1.0\r\n\r\n');
  return text(socket);
}

it.each<[string, () => string[]]>([
  ['PKCS#12 stores', () => ['ssl.truststore.location=ca.p12', 'ssl.truststore.password=hunter2', ...OWN]],
  ['PKCS#12 with RSA and the ciphers of Java 8', () => [TRUST, ...keystore('old.p12')]],
  ['JKS stores', () => ['ssl.truststore.location=ca.jks', ...keystore('me.jks'), 'ssl.key.password=hunter3']],
  [
    'a PEM store',
    () => [TRUST, 'ssl.keystore.type=PEM', 'ssl.keystore.location=locked.pem', 'ssl.key.password=hunter3'],
  ],
  [
    'inline PEM',
    () => [
      `ssl.truststore.certificates=${inline('root.crt')}`,
      `ssl.keystore.certificate.chain=${inline('chain.crt')}`,
      `ssl.keystore.key=${inline('locked.key')}`,
      'ssl.key.password=hunter3',
    ],
  ],
  [
    "kcat's files",
    () => [
      'ssl.ca.location=root.crt',
      'ssl.certificate.location=rsa.crt',
      'ssl.key.location=old.key',
      'ssl.key.password=hunter3',
    ],
  ],
])('connects with %s', async (_, lines) => {
  expect(await visit(lines())).toContain('me/TLSv1.3');
});

it.each([
  ['Check ssl.truststore.password', ['ssl.truststore.location=ca.p12']],
  ['Check ssl.truststore.password', ['ssl.truststore.location=ca.jks', 'ssl.truststore.password=hunter1']],
  ['damaged', ['ssl.truststore.location=cut.jks']],
  ['has no certificate', ['ssl.truststore.location=me.key']],
  ['ssl.truststore.location: the file', ['ssl.truststore.location=none.jks']],
  ['Check ssl.key.password', keystore('me.jks')],
  ['Check ssl.key.password', ['ssl.keystore.location=locked.pem']],
  ['has more than', keystore('/dev/zero')],
])('says "%s" for %j', async (message, lines) => {
  const fault = await visit(lines).catch(String);
  expect(fault).toContain(message);
  expect(fault).not.toContain('hunter');
});

it('prints a command that picks one of several keys', async () => {
  const [command] = /keytool .*/.exec(await visit(keystore('two.p12')).catch(String))!;
  run(`${command.replace('ALIAS', 'me')} -srcstorepass hunter2 -deststorepass hunter2`);
  expect(await visit([TRUST, ...keystore('one.p12')])).toContain('me/');
});

it('keeps to the listed version of TLS', async () => {
  expect(await visit([TRUST, ...OWN, 'ssl.enabled.protocols=TLSv1.2,TLSv1.1'])).toContain('me/TLSv1.2');
});

it("checks the host's name unless the file says not to, and always the issuer", async () => {
  const off = 'ssl.endpoint.identification.algorithm=';
  await expect(visit([TRUST, ...OWN], '127.0.0.1')).rejects.toMatchObject({ code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
  expect(await visit([TRUST, ...OWN, off], '127.0.0.1')).toContain('me/');
  await expect(visit([...OWN, off])).rejects.toMatchObject({ code: 'SELF_SIGNED_CERT_IN_CHAIN' });
});

it("gives the proxy's connections the stores and the rules", async () => {
  read(['ssl.truststore.location=ca.jks', ...OWN, 'ssl.enabled.protocols=TLSv1.2']);
  const toml = 'brokers.prod = "file:client.properties"\nkafka.listen = "127.0.0.1:9192"\nkafka.broker = "prod"';
  const { kafka } = configFrom(givenIn(toml, {}, join(folder, 'winnow.toml')));
  const socket = createConnector(kafka!)({ host: 'localhost', port }, undefined as never, () => undefined);
  socket.write('GET / HTTP/1.0\r\n\r\n');
  expect(await text(socket)).toContain('me/TLSv1.2');
});

it('gives a registry its own stores, and lends no unchecked connection to another', async () => {
  const ask = async (...more: string[]): Promise<string> => {
    const lines = [`url=https://127.0.0.1:${port}`, TRUST, ...OWN, ...more];
    const { url, tls } = read(lines.map((line) => `schema.registry.${line}`)).registry!;
    const request = { headers: {}, signal: new AbortController().signal };
    return text((await fetchWithTls(url, request, readTlsFiles('prod', tls!))).body!);
  };
  expect(await ask('ssl.endpoint.identification.algorithm=')).toContain('me/');
  await expect(ask()).rejects.toMatchObject({ code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
});

it("trusts a registry's own certificate only in a truststore, also after a connection by that rule", async () => {
  const ask = async (trust: string): Promise<string> => {
    const lines = [`url=https://localhost:${port}`, `ssl.${trust}.location=server.crt`, ...OWN];
    const { url, tls } = read(lines.map((line) => `schema.registry.${line}`)).registry!;
    const request = { headers: {}, signal: new AbortController().signal };
    return text((await fetchWithTls(url, request, readTlsFiles('prod', tls!))).body!);
  };
  expect(await ask('truststore')).toContain('me/');
  await expect(ask('ca')).rejects.toMatchObject({ code: 'SELF_SIGNED_CERT_IN_CHAIN' });
});

it("doesn't trust the root of a key's chain, in a store that marks another CA as trusted", async () => {
  issueIdentity(folder, 'other', '/CN=other');
  run('cp me.p12 both.p12 && keytool -noprompt -importcert -file other.crt -keystore both.p12 -storepass hunter2');
  const lines = ['ssl.truststore.location=both.p12', 'ssl.truststore.password=hunter2', ...OWN];
  await expect(visit(lines)).rejects.toMatchObject({ code: 'SELF_SIGNED_CERT_IN_CHAIN' });
});

it('finds the certificate of an RSA-PSS key', async () => {
  run(
    'openssl req -x509 -nodes -newkey rsa-pss -subj /CN=pss -CA root.crt -CAkey root.key -keyout pss.key -out pss.crt',
  );
  run('openssl pkcs12 -export -passout pass:hunter2 -in pss.crt -inkey pss.key -out pss.p12');
  expect(await visit([TRUST, ...keystore('pss.p12')])).toContain('pss/');
});

it('gives a token endpoint the stores of the JAAS line', async () => {
  const options = [
    'client.id=me',
    'client.secret=hunter2',
    `token.endpoint.uri="https://localhost:${port}"`,
    TRUST,
    ...OWN,
  ];
  const module = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule';
  const jaas = `sasl.jaas.config=${module} required oauth.${options.join(' oauth.')};`;
  const { login } = read(['security.protocol=SASL_SSL', 'sasl.mechanism=OAUTHBEARER', jaas]);
  expect((await tokenFor(login as TokenLogin)).text).toBe('me/TLSv1.3');
});

it('follows a store that is renewed, and reports its certificates', async () => {
  copyFileSync(join(folder, 'old.p12'), join(folder, 'renewed.p12'));
  const files = followedTls('prod', read(keystore('renewed.p12')).tls!);
  copyFileSync(join(folder, 'me.p12'), join(folder, 'renewed.p12'));
  await files.check();
  expect(files.pemFiles[0]!.certificates.map((one) => one.subject)).toEqual(['CN=me', 'CN=middle', 'CN=root']);
});
