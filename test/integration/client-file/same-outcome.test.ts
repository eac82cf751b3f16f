/** Random client files on a real broker: Winnow connects if Java's Admin or kcat does, and distrusts what they distrust. */
import { type ChildProcess, execSync, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { readClientFile } from '../../../src/config/client-file/client-file.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { CLUSTER_METADATA } from '../../../src/connectors/kafka/client/requests.js';
import { issueIdentity } from '../../support/certificates.js';
import { winnow } from '../../support/command.js';
import { freePorts } from '../../support/free-ports.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { spawnJavaProgram } from '../../support/kafka/java.js';
import { KAFKA_VERSION, type KafkaBroker, kafkaJars, startKafkaBroker } from '../../support/kafka/kafka-broker.js';

type Client = 'java' | 'kcat';

const folder = mkdtempSync(join(tmpdir(), 'winnow-same-outcome-'));
const at = (name: string): string => join(folder, name);
const [mutualPort, saslPort] = (await freePorts(2)) as [number, number];
/** The root issues `issuing` and `other`, and `issuing` the broker's certificate. */
const ANCHORS = ['root', 'issuing', 'other', 'broker'];
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const DISTRUST = /PKIX path|certificate verify failed|isn't trusted/;

const store = (use: string, name: string, password = 'hunter2'): string =>
  `ssl.${use}.location=${at(name)}\nssl.${use}.password=${password}`;
const pemStore = (use: string, name: string): string => `ssl.${use}.location=${at(name)}\nssl.${use}.type=PEM`;
const MUTUAL = `bootstrap.servers=localhost:${mutualPort}\nsecurity.protocol=SSL\n`;
const SASL = `bootstrap.servers=localhost:${saslPort}\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n`;
const JAAS = `${SASL}sasl.jaas.config=${PLAIN} username="me" password="a+b/c=" unused="x";\n`;

const PARTS = {
  java: {
    trust: [
      ...ANCHORS.flatMap((name) => ['jks', 'p12', 'odd'].map((kind) => store('truststore', `${name}.${kind}`))),
      ...ANCHORS.map((name) => pemStore('truststore', `${name}.crt`)),
      `${store('truststore', 'other.jks')}\nssl.ca.location=${at('root.crt')}`,
      // The issuer in a key's chain isn't trusted.
      store('truststore', 'me.p12'),
      '',
    ],
    logins: [
      JAAS,
      ...['other.jks', 'other.odd'].map((name) => JAAS + store('keystore', name)),
      JAAS + JAAS.replaceAll(/^s/gm, 'producer.s'),
      ...['me.p12', 'legacy.p12', 'pss.p12'].map((name) => MUTUAL + store('keystore', name)),
      MUTUAL + pemStore('keystore', 'chain.pem'),
    ],
    extras: [
      'ssl.client.auth=required',
      'sasl.enabled.mechanisms=GSSAPI',
      'security.inter.broker.protocol=SSL',
      'ssl.secure.random.implementation=SHA1PRNG',
      'ssl.enabled.protocols=TLSv1.2',
      'ssl.endpoint.identification.algorithm=',
      'consumer.security.protocol=PLAINTEXT',
      `ssl.trustore.location=${at('root.jks')}`,
      'schema.registry.url=https://{{ SR_ENDPOINT }}',
      'basic.auth.credentials.source=USER_INFO',
    ],
  },
  kcat: {
    trust: [...ANCHORS.flatMap((name) => ['crt', 'd'].map((kind) => `ssl.ca.location=${at(`${name}.${kind}`)}`)), ''],
    logins: [
      `${SASL}sasl.username=me\nsasl.password=a+b/c=`,
      MUTUAL + store('keystore', 'pss.p12'),
      MUTUAL + store('keystore', 'umlaut.p12', 'grün'),
      `${MUTUAL}ssl.certificate.location=${at('chain.pem')}\nssl.key.location=${at('me.key')}`,
    ],
    extras: [
      'ssl.providers=default',
      'enable.ssl.certificate.verification=1',
      'ssl.endpoint.identification.algorithm=none',
    ],
  },
};

let broker: KafkaBroker;
let java: ChildProcess;
let answers: AsyncIterator<string>;

beforeAll(async () => {
  const root = issueIdentity(folder, 'root', '/CN=root');
  const issuing = issueIdentity(folder, 'issuing', '/CN=issuing', root);
  issueIdentity(folder, 'other', '/CN=other', root);
  for (const name of ['broker', 'me']) issueIdentity(folder, name, `/CN=${name}`, issuing);
  const [pkcs12, rsa] = ['openssl pkcs12 -export -passout pass:', 'openssl req -x509 -nodes -newkey rsa:2048'];
  const pss = '-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:20';
  const commands = [
    `${rsa} -subj /CN=rsa -keyout rsa.key -out rsa.crt`,
    `${rsa} -subj /CN=pss -CA rsa.crt -CAkey rsa.key ${pss} -keyout pss.key -out pss.crt`,
    'cat me.pem issuing.crt > chain.pem && cat issuing.crt >> broker.pem && cat root.crt rsa.crt > clients.crt',
    `${pkcs12}hunter2 -in chain.pem -out me.p12`,
    `${pkcs12}hunter2 -in chain.pem -legacy -out legacy.p12`,
    `${pkcs12}hunter2 -in pss.crt -inkey pss.key -out pss.p12`,
    `${pkcs12}grün -in pss.crt -inkey pss.key -out umlaut.p12`,
    `${pkcs12}hunter2 -in chain.pem -certfile root.crt -out unmarked.p12`,
    // The root that comes last has no hashed name.
    ...ANCHORS.map(
      (name) => `mkdir ${name}.d && cp ${name}.crt ${name}.d && openssl rehash ${name}.d && cp root.crt ${name}.d`,
    ),
  ];
  execSync(commands.join(' && '), { cwd: folder, stdio: 'pipe' });
  java = spawnJavaProgram(kafkaJars(KAFKA_VERSION), join(import.meta.dirname, 'TryFiles.java'), ANCHORS.map(at));
  answers = createInterface(java.stdout!)[Symbol.asyncIterator]();
  broker = await startKafkaBroker({
    ports: { MUTUAL: { port: mutualPort, protocol: 'SSL' }, USERS: { port: saslPort, protocol: 'SASL_SSL' } },
    settings: [
      pemStore('keystore', 'broker.pem'),
      pemStore('truststore', 'clients.crt'),
      'listener.name.mutual.ssl.client.auth=required',
      'listener.name.users.sasl.enabled.mechanisms=PLAIN',
      `listener.name.users.plain.sasl.jaas.config=${PLAIN} user_me="a+b/c=";`,
    ],
  });
}, 240_000);

afterEach(() => vi.unstubAllEnvs());

afterAll(async () => {
  java.kill();
  await broker.stop();
  rmSync(folder, { recursive: true });
});

async function tryJava(file: string): Promise<string> {
  java.stdin!.write(`${file}\n`);
  return (await answers.next()).value;
}

function tryKcat(file: string): Promise<string> {
  const kcat = spawn('kcat', ['-F', file, '-L', '-m', '30'], { stdio: ['ignore', 'ignore', 'pipe'] });
  let said = '';
  // It would try again until its time is over.
  kcat.stderr.on('data', (chunk) => DISTRUST.test((said += chunk)) && kcat.kill('SIGKILL'));
  return new Promise((resolve) => kcat.on('close', (code) => resolve(code === 0 ? 'connects' : said)));
}

async function tryWinnow(file: string): Promise<string> {
  const settings = readClientFile(file);
  if ('fault' in settings) return settings.fault;
  const cluster = new Cluster('prod', settings, 60_000);
  const outcome = await cluster.send(undefined, CLUSTER_METADATA).then(() => 'connects', String);
  await cluster.close();
  return outcome;
}

/** Returns the client's outcome, and then ours. */
async function outcomes(client: Client, lines: readonly string[]): Promise<string[]> {
  const file = at(client === 'java' ? 'client.properties' : 'kcat.conf');
  writeFileSync(file, Buffer.concat([Buffer.from('# für alle\n', 'latin1'), Buffer.from(`${lines.join('\n')}\n`)]));
  const both = [await (client === 'java' ? tryJava : tryKcat)(file), await tryWinnow(file)];
  return both.map((said) => (DISTRUST.test(said) ? 'distrusts' : said));
}

it.each(['java', 'kcat'] as const)('connects and distrusts as %s does', FUZZ_SUITE, async (client) => {
  const { trust, logins, extras } = PARTS[client];
  const rest = fc.tuple(fc.constantFrom('root', 'issuing'), fc.constantFrom(...logins), fc.shuffledSubarray(extras));
  const rounds = await fc.sample(rest, { seed: fuzzSeed(1), numRuns: trust.length * fuzzScale(8, 60) });
  const seen = new Set<string>();
  for (const [round, [systemCa, login, more]] of rounds.entries()) {
    vi.stubEnv('SSL_CERT_FILE', at(`${systemCa}.crt`));
    const lines = [trust[round % trust.length]!, login, ...more];
    const [theirs, ours] = await outcomes(client, lines);
    expect(ours, [systemCa, ...lines].join('\n')).toBe(theirs);
    seen.add(theirs!);
  }
  expect(seen).toEqual(new Set(['connects', 'distrusts']));
});

it.each(['java', 'kcat'] as const)('authenticates in each way that %s does', FUZZ_SUITE, async (client) => {
  const { trust, logins } = PARTS[client];
  for (const login of logins)
    expect(await outcomes(client, [trust[0]!, login]), login).toEqual(['connects', 'connects']);
});

it.each([
  ['SSL_CERT_FILE', 'root.crt'],
  ['SSL_CERT_DIR', 'root.d'],
])("trusts the system's CAs in %s, as kcat does", async (variable, name) => {
  vi.stubEnv(variable, at(name));
  expect(await outcomes('kcat', [PARTS.kcat.logins[0]!])).toEqual(['connects', 'connects']);
});

it('runs a command without a registry whose lines are unfinished, and says so once', async () => {
  const lines = [JAAS, store('truststore', 'issuing.jks'), 'schema.registry.url=https://{{ SR_ENDPOINT }}'];
  writeFileSync(at('template.properties'), lines.join('\n'));
  const { code, error } = await winnow(['topics', '--command-config', 'template.properties'], '', folder);
  expect([code, error.match(/schema registry isn't used/g)?.length], error).toEqual([0, 1]);
});

it.each<[string, Client, string]>([
  ['ssl.cipher.suites', 'java', 'TLS_AES_256_GCM_SHA384'],
  ['ssl.provider', 'java', 'SunJSSE'],
  ['enable.ssl.certificate.verification', 'kcat', 'false'],
])('as an exception, refuses %s, with which %s connects', async (key, client, value) => {
  const { trust, logins } = PARTS[client];
  const lines = [trust[0]!, logins[0]!, `${key}=${value}`];
  expect(await outcomes(client, lines)).toEqual(['connects', expect.stringContaining(key)]);
});

it("as an exception, trusts a root that a Java file names in librdkafka's way", async () => {
  expect(await outcomes('java', [JAAS, `ssl.ca.location=${at('root.crt')}`])).toEqual(['distrusts', 'connects']);
});

it("as an exception, trusts a root in a PKCS#12 store without keytool's mark", async () => {
  expect(await outcomes('java', [JAAS, store('truststore', 'unmarked.p12')])).toEqual(['distrusts', 'connects']);
});
