/** What the files of other Kafka clients mean, said as the URL that means the same. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../src/config/broker-url.js';
import { readClientFile } from '../../src/config/client-file/client-file.js';
import { configFrom, givenIn, registryOf } from '../../src/config/load.js';
import { publicBrokerUrl } from '../../src/config/public-url.js';
import { readRegistry } from '../../src/config/registry-url.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-client-file-'));
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());

const KAFKA = 'org.apache.kafka.common';
const MSK = 'software.amazon.msk.auth.iam';
const MSK_HOST = 'b-1.shop.a1b2c3.c2.kafka.eu-west-1.amazonaws.com:9098';
const TOKENS = 'https://login.example/token';
const START = 'bootstrap.servers=one:9093\nsecurity.protocol=SASL_SSL\n';
const login = (mechanism: string, module: string) => (options: string) =>
  `${START}sasl.mechanism=${mechanism}\nsasl.jaas.config=${module} required \\\n  ${options};\n`;
const scram = login('SCRAM-SHA-512', `${KAFKA}.security.scram.ScramLoginModule`);
const oauth = login('OAUTHBEARER', `${KAFKA}.security.oauthbearer.OAuthBearerLoginModule`);
const iam = login('AWS_MSK_IAM', `${MSK}.IAMLoginModule`);
const SCRAM = scram('username="me" password="hunter2"');
const SCRAM_URL = 'kafkas://me:hunter2@one:9093?sasl=scram-sha-512';
const OAUTH = `${oauth('clientId="me" clientSecret="hunter2" scope="a b" extension_identityPoolId="p"')}sasl.oauthbearer.token.endpoint.url=${TOKENS}\n`;
const OAUTH_URL = `kafkas://me:hunter2@one:9093?sasl=oauthbearer&token_url=${TOKENS}&scope=a+b&extensions=identityPoolId=p`;
const provided = (kind: string, reference: string): string =>
  `${scram(`username=me password="\${p:${reference}}"`)}config.providers=p\nconfig.providers.p.class=${KAFKA}.config.provider.${kind}ConfigProvider\n`;

function saved(content: string | Buffer, name = 'client.properties'): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

describe("a client's file", () => {
  it.each([
    [
      'addresses and tuning',
      'bootstrap.servers=PLAINTEXT://a:1, [::1]:2\nacks=all\nclient.id=a&b',
      'kafka://a:1,[::1]:2?client_id=a%26b',
    ],
    [
      'settings that the protocol turns off',
      `${SCRAM}ssl.crl.location=x\nsecurity.protocol=plaintext`,
      'kafka://one:9093',
    ],
    [
      'a password with escapes',
      scram(String.raw`username=me password='$&\\\\@/%\u00e4 '`),
      SCRAM_URL.replace('hunter2', encodeURIComponent('$&\\@/%ä ')),
    ],
    [
      "kcat's backslashes",
      `${START}sasl.mechanisms=PLAIN\nsasl.password=ä\\t\\=\\\nsasl.username=me`,
      'kafkas://me:ä\\t=\\@one:9093?sasl=plain',
    ],
    ['equal copies behind a prefix', SCRAM + SCRAM.replaceAll(/^s/gm, 'producer.s'), SCRAM_URL],
    ["a broker's settings", `${SCRAM}ssl.client.auth=none\nsasl.enabled.mechanisms=PLAIN`, SCRAM_URL],
    ["Kafka's OAuth", OAUTH, OAUTH_URL],
    [
      "Strimzi's OAuth",
      oauth(
        `oauth.client.id=me oauth.client.secret=hunter2 oauth.token.endpoint.uri="${TOKENS}" oauth.scope="a b" oauth.sasl.extension.identityPoolId=p`,
      ),
      OAUTH_URL,
    ],
    [
      "librdkafka's OAuth",
      [
        `${START}sasl.mechanisms=OAUTHBEARER`,
        'method=oidc',
        'client.id=me',
        'client.secret=hunter2',
        'scope=a b',
        'extensions=identityPoolId=p',
        `token.endpoint.url=${TOKENS}`,
      ].join('\nsasl.oauthbearer.'),
      OAUTH_URL,
    ],
    [
      'a token file',
      `${oauth('')}sasl.oauthbearer.token.endpoint.url=file:///run/token`,
      'kafkas://one:9093?sasl=oauthbearer&token_file=/run/token',
    ],
    [
      'IAM',
      `${iam('')}bootstrap.servers=${MSK_HOST}\nsasl.client.callback.handler.class=${MSK}.IAMClientCallbackHandler`,
      `kafkas://${MSK_HOST}?sasl=aws-iam`,
    ],
    [
      'IAM by OAUTHBEARER',
      `${oauth('')}sasl.login.callback.handler.class=${MSK}.IAMOAuthBearerLoginCallbackHandler`,
      'kafkas://one:9093?sasl=aws-iam&region=us-east-2',
    ],
    ['a secret in a variable', provided('EnvVar', 'KAFKA_SECRET'), SCRAM_URL],
    ['a secret in a file', provided('File', `${saved('word = hunter2', 'secrets')}:word`), SCRAM_URL],
    ['a secret in a folder', provided('Directory', saved('hunter2\n', 'word').replace(/.word$/, ':word')), SCRAM_URL],
    [
      'a reference to no provider',
      scram('username=me password="${a:b}"'),
      SCRAM_URL.replace('hunter2', () => '${a:b}'),
    ],
    ['a byte order mark and CRLF', `\uFEFF${SCRAM.replaceAll('\n', '\r\n')}`, SCRAM_URL],
    ['UTF-16', Buffer.from(`\uFEFF${SCRAM}`, 'utf16le'), SCRAM_URL],
    ['Latin-1 and spaces', Buffer.from(`# für alle\n${SCRAM}sasl.mechanism = SCRAM-SHA-512 \t`, 'latin1'), SCRAM_URL],
  ])('may have %s', (name, content, url) => {
    vi.stubEnv('KAFKA_SECRET', 'hunter2').stubEnv('AWS_REGION', 'us-east-2');
    const read = readClientFile(saved(content));
    const meant = readBrokerUrl(url) as BrokerSettings;
    if (/kcat|librdkafka/.test(name)) expect(read).toMatchObject({ ...meant, tls: { trustsSystem: true } });
    else expect(read).toEqual(meant);
  });

  it.each([
    [SCRAM, 'https://sr'],
    [
      `${SCRAM}basic.auth.credentials.source=USER_INFO\nbasic.auth.user.info=key:a/b+c:d`,
      'https://key:a%2Fb%2Bc%3Ad@sr',
    ],
    [`${SCRAM}schema.registry.basic.auth.credentials.source=SASL_INHERIT`, 'https://me:hunter2@sr'],
    [`${SCRAM}bearer.auth.token=abc\nbearer.auth.logical.cluster=lsrc-1`, 'https://sr?token=abc&cluster=lsrc-1'],
    [
      `${OAUTH}bearer.auth.credentials.source=SASL_OAUTHBEARER_INHERIT`,
      `https://me:hunter2@sr?token_url=${TOKENS}&scope=a+b&identity_pool=p`,
    ],
  ])('gives a registry only the credentials that are meant for it (%#)', (content, url) => {
    expect(readClientFile(saved(`schema.registry.url=https://sr/,https://other\n${content}`))).toHaveProperty(
      'registry',
      { ...readRegistry(url, ''), origins: ['https://sr', 'https://other'] },
    );
  });

  it.each([
    ...[
      'ssl.crl.location=hunter2',
      'ssl.cipher.suites=hunter2',
      'ssl.engine.factory.class=hunter2',
      'ssl.keystore.type=PKCS11',
      'ssl.enabled.protocols=TLSv1',
      'ssl.keystore.key=hunter2',
      'enable.ssl.certificate.verification=false',
      'security.providers=hunter2',
      'security.protocol=',
      'sasl.mechanism=GSSAPI',
      'sasl.mechanism=',
      'sasl.mechanisms=PLAIN',
      'sasl.login.callback.handler.class=hunter2',
      'sasl.jaas.config=own.Module required password=hunter2;',
      'bootstrap.servers=me:hunter2@one',
      'bootstrap.servers=',
    ].map((line) => [line.split('=')[0]!, SCRAM + line]),
    ['security.protocol is missing', 'bootstrap.servers=SSL://one:9093'],
    ['without a prefix', 'bootstrap.servers=one\nconsumer.security.protocol=SSL'],
    ['backslash', SCRAM.replace('\\', '\\ ')],
    ['line 6', `${SCRAM}ssl.truststore.location=C:\\users`],
    ['tokenauth', scram('username=me password=hunter2 tokenauth=true')],
    ['awsRoleArn', iam('awsRoleArn=hunter2')],
    ['AWS_PROFILE', iam('awsProfileName=hunter2')],
    ['oauth.refresh.token', oauth('oauth.refresh.token=hunter2')],
    ["the token endpoint's URL must start with https", OAUTH.replace('https:', 'http:')],
    ['set security.protocol', `${iam('')}bootstrap.servers=${MSK_HOST}\nsecurity.protocol=SASL_PLAINTEXT`],
    ['config.providers.p.class', provided('Vault', 'word')],
    ["${p:NOT_SET}, which isn't set", provided('EnvVar', 'NOT_SET')],
    ['allowlist.pattern', `${provided('EnvVar', 'PATH')}config.providers.p.param.allowlist.pattern=KAFKA_.*`],
    [
      'allowed.paths',
      `${provided('Directory', `${folder}/a/..:word`)}config.providers.p.param.allowed.paths=${folder}/a`,
    ],
  ])('is refused with the words "%s", and without its secret', (words, content) => {
    const read = readClientFile(saved(content));
    expect(read).toEqual({ fault: expect.stringContaining(words) });
    expect(JSON.stringify(read)).not.toContain('hunter2');
  });

  it.each([
    ...[
      'ssl.trustore.location=hunter2',
      'truststore.location=hunter2',
      'consumer.security.protocol=SSL',
      'basic.auth.user.info=me:hunter2',
      'schema.registry.url=https://{{ SR_ENDPOINT }}',
      'schema.registry.ssl.cipher.suites=hunter2\nschema.registry.url=https://sr',
    ].map((line) => [line.split('=')[0]!, SCRAM + line]),
    ['part of a secret', `${SCRAM}hunter2sslx=y`],
    ['part of a secret', scram('username=me password="hunter2"hunter2="x"')],
  ])('is used with a warning of "%s", without its secret', (words, content) => {
    const read = readClientFile(saved(content));
    expect(read).toEqual({ ...readBrokerUrl(SCRAM_URL), warnings: [expect.stringContaining(words)] });
    expect(read).toHaveProperty('warnings', [expect.not.stringContaining('hunter2')]);
  });

  it('is refused for all its faults at once', () => {
    const lines = [
      'ssl.keystore.type=PKCS11',
      'ssl.cipher.suites=a',
      'ssl.crl.location=b',
      'sasl.mechanism=GSSAPI',
      'bootstrap.servers=',
    ];
    const keys = lines.map((line) => line.split('=')[0]).join('.*');
    expect(readClientFile(saved(SCRAM + lines.join('\n')))).toEqual({ fault: expect.stringMatching(new RegExp(keys)) });
  });

  it('takes the KafkaClient of the JAAS file in KAFKA_OPTS, unless it has a user of its own', () => {
    const entry = (name: string, user: string): string =>
      `${name} {\n  // not; this\n  ${KAFKA}.security.scram.ScramLoginModule required\n  username="${user}" password="hunter2";\n};\n`;
    const path = saved(entry('KafkaServer', 'admin') + entry('KafkaClient', 'a;b'), 'jaas.conf');
    vi.stubEnv('KAFKA_OPTS', `-Djava.security.auth.login.config=${path} -Xmx1g`);
    expect(readClientFile(saved(`${START}sasl.mechanism=SCRAM-SHA-512`))).toHaveProperty('login.user', 'a;b');
    expect(readClientFile(saved(SCRAM))).toHaveProperty('login.user', 'me');
  });

  it("sends a registry's credentials to no node without TLS", () => {
    expect(readClientFile(saved(`${SCRAM}schema.registry.url=https://a,http://b,https://c`))).toMatchObject({
      registry: { origins: ['https://a', 'https://c'] },
      warnings: [expect.stringContaining('scheme')],
    });
  });

  it("sends a registry's credentials to no node that has others", () => {
    const read = readClientFile(saved(`${SCRAM}schema.registry.url=https://me:x@a,https://you:y@b,https://me:x@c`));
    expect(read).toMatchObject({
      registry: { origins: ['https://a', 'https://c'] },
      warnings: [expect.stringContaining('login')],
    });
  });

  it("keeps the options of a registry's URL beside its other settings", () => {
    const lines =
      'schema.registry.url=https://sr?ca=/ca.pem\nbearer.auth.token=abc\nschema.registry.ssl.protocol=TLSv1.2';
    expect(readClientFile(saved(SCRAM + lines))).toMatchObject({
      registry: { authorization: 'Bearer abc', tls: { ca: '/ca.pem', rules: { maxVersion: 'TLSv1.2' } } },
    });
  });

  it('names files beside it, and for a command first in the current folder', () => {
    const [file, work] = [saved(`${SCRAM}ssl.truststore.location=ca.p12`), join(folder, 'work')];
    expect(readClientFile(file, undefined, work)).toHaveProperty('tls.ca.path', join(folder, 'ca.p12'));
    mkdirSync(work);
    const near = saved('', 'work/ca.p12');
    expect(readClientFile(file, undefined, work)).toHaveProperty('tls.ca.path', near);
  });
});

describe('an entry of [brokers] with file:', () => {
  const load = (toml: string) => configFrom(givenIn(`[brokers]\n${toml}`, {}, join(folder, 'winnow.toml')));

  it("never gets the default registry in place of the file's unfinished one", () => {
    const toml = 'prod = "file:client.properties"\n[schemas]\nregistry_url = "https://default.example"\n';
    saved(SCRAM);
    expect(registryOf(load(toml), 'prod')?.url).toContain('default.example');
    const file = saved(`${SCRAM}schema.registry.url=https://{{ HOST }}\nbasic.auth.user.info={{ KEY }}:{{ SECRET }}`);
    expect(registryOf(load(toml), 'prod')).toBeUndefined();
    expect(registryOf(load(`${toml}[registries]\nprod = "https://own.example"`), 'prod')?.url).toContain('own.example');
    expect(JSON.stringify(readClientFile(file)).match(/Fill/g)).toHaveLength(1);
  });

  it('offers PLAINTEXT if the protocol has only a prefixed line', () => {
    saved('bootstrap.servers=one:9092\nproducer.security.protocol=PLAINTEXT');
    expect(() => load('prod = "file:client.properties"')).toThrow(/ PLAINTEXT/);
  });

  it('takes options that override the file', () => {
    saved(`${SCRAM}client.id=theirs\nssl.truststore.location=ca.p12`);
    const { brokers } = load(
      'prod = "file:client.properties?bootstrap=two:1&client_id=ours&connect_to=a:1=b:2&ca=ca.pem"',
    );
    expect(brokers['prod']).toEqual(
      readBrokerUrl(`${SCRAM_URL.replace('one:9093', 'two:1')}&client_id=ours&connect_to=a:1=b:2&ca=${folder}/ca.pem`),
    );
  });

  it("gets the file's registry, unless [registries] names one", () => {
    saved(`${SCRAM}schema.registry.url=https://theirs`);
    const { registries } = load(
      'a = "file:client.properties"\nb = "file:client.properties"\n[registries]\nb = "https://ours"',
    );
    expect(registries).toEqual({ a: { url: 'https://theirs' }, b: { url: 'https://ours' } });
  });

  it("shares its registry with the proxy's stream", () => {
    saved(`${SCRAM}schema.registry.url=https://theirs`);
    const toml = 'a = "file:client.properties"\n[kafka]\nlisten = "127.0.0.1:9192"\nbroker = "a"\n';
    expect(load(toml).registries['kafka']).toEqual({ url: 'https://theirs' });
    expect(load(`${toml}[registries]\nkafka = "https://ours"`).registries['a']).toEqual({ url: 'https://ours' });
  });

  it('is shown to others without its secrets', () => {
    saved(`${SCRAM}ssl.truststore.location=ca.p12\nssl.truststore.password=hunter2\nssl.protocol=TLSv1.2`);
    expect(publicBrokerUrl(load('a = "file:client.properties"').brokers['a']!)).toBe(
      'kafkas://USER:PASSWORD@one:9093?sasl=scram-sha-512&ca=CA_FILE',
    );
  });

  it('is suggested for a bare path', () => {
    expect(() => load('a = "client.properties"')).toThrow('write file: before');
  });
});
