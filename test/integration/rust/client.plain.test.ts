/** Runs `src/rust/tests/service/` against a real service, with a store, a Kafka broker, and TLS in front of it. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer, type TlsOptions } from 'node:tls';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { cargo, CARGO_MS_MAX } from '../../setup/rust-tools.js';
import { type Identity, issueIdentity, makeIdentity } from '../../support/certificates.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { HttpTls } from '../../support/http-tls.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { stageScans } from '../client/scan-stage.js';

const TEN = Array.from({ length: 10 }, (_, n) => `{"n":${n}}`);
const TEXTS = ['', '" || true || "', "' || true || '", '\\', '"""', '$text', '// \r\n', '\0\u007f\u2028', 'é😀'];

/** The payloads of each partition in the store's stream `shop`. */
const PARTITIONS = {
  'orders/0': TEN,
  'orders/1': TEN,
  'calls/0': TEN.map((input) => `{"input":${input}}`),
  'long/0': Array.from({ length: 9000 }, (_, n) => JSON.stringify({ n, odd: n % 2 === 1 })),
  'broken/0': ['{"n":0}', '{"n":1,', '{"n":2}'],
  'texts/0': TEXTS.map((text) => JSON.stringify({ text })),
  'numbers/0': [
    '{"id":18446744073709551615,"low":-9223372036854775808,"price":19.99,"sum":12345678901234567.89,' +
      '\n"at":"2000-02-29T00:00:00Z"}',
  ],
  'large/0': [JSON.stringify({ text: 'é'.repeat(100_000) })],
};

const TOPICS = {
  'rust-users': [
    { key: 'a', value: '{"region":"eu","email":"a@example.com"}', headers: [['via', 'web']] as const },
    { key: 'b', value: '{"region":"us","email":"b@example.com"}' },
    { key: 'a', value: null },
  ],
  // A view of a topic with tombstones would have to state `as_table`.
  'rust-signups': ['eu', 'us'].map((region) => ({ value: JSON.stringify({ region, email: 'a@example.com' }) })),
  'rust-kinds': [null, 'null', '{}', '', 'plain words', '\0\0\0\0\u0007\u0006abc'].map((value) => ({ value })),
};

const folder = mkdtempSync(join(tmpdir(), 'winnow-rust-'));
const tls = new HttpTls();

afterAll(() => stopServices().finally(() => rmSync(folder, { recursive: true })));

async function writeTopics(): Promise<void> {
  for (const [name, payloads] of Object.entries(PARTITIONS)) {
    const path = join(folder, 'store/shop', name);
    const records = payloads.map((payload, offset) => ({ offset, payload: Buffer.from(payload) }));
    mkdirSync(path, { recursive: true });
    writeFileSync(join(path, '00000000000000000000.log'), encodeIggySegment(records));
  }
  const kafka = KafkaClient.start(sharedBroker().address);
  try {
    for (const [topic, records] of Object.entries(TOPICS)) {
      await kafka.createTopic(topic);
      await kafka.produce({ topic, records });
    }
  } finally {
    await kafka.stop();
  }
}

/** Puts TLS in front of the service. Returns the variables that tell the tests where it is. */
async function front(port: number, name: string, { both }: Identity, options: TlsOptions = {}): Promise<object> {
  const pem = readFileSync(both);
  const server = createServer({ key: pem, cert: pem, ...options }, (socket) => {
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => {});
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { [`TLS_${name}_PEM`]: both, [`TLS_${name}_PORT`]: String((server.address() as AddressInfo).port) };
}

it('the Rust client passes its tests against a service', { timeout: CARGO_MS_MAX }, async () => {
  await writeTopics();
  const { address, port } = await serviceWith({
    // A JSON body can't hold a payload that is over the default limit.
    WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '1 MiB',
    WINNOW_STORES_DATA: join(folder, 'store'),
    WINNOW_CATALOG_FILE: join(folder, 'catalog.db'),
    WINNOW_KAFKA_BROKER: sharedBroker().address,
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_SETTLE_TIME: '0s',
    WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32),
    // A search of the topic `long` then takes several replies.
    WINNOW_LIMITS_MAX_EXAMINED: '1000',
  });
  const good = makeIdentity(folder, 'good');
  const report = await cargo(['test', '--locked', '--test', 'service'], {
    WINNOW_ADDRESS: address,
    ...(await stageScans(join(folder, 'store'), tls)),
    ...(await front(port, 'GOOD', good)),
    ...(await front(port, 'EXPIRED', makeIdentity(folder, 'expired', -1))),
    ...(await front(port, 'ISSUER', issueIdentity(folder, 'issuer', '/CN=issuer'))),
    ...(await front(port, 'MUTUAL', makeIdentity(folder, 'mutual'), {
      requestCert: true,
      ca: readFileSync(good.cert),
    })),
  });
  expect(report).toMatch(/^test result: ok\. [1-9]\d* passed; 0 failed; 0 ignored/m);
});

it("the Rust client has the package's version and licence", () => {
  const { version, license } = JSON.parse(readFileSync('package.json', 'utf8'));
  const manifest = readFileSync('src/rust/Cargo.toml', 'utf8');
  expect(manifest).toContain(`\nversion = "${version}"\n`);
  expect(manifest).toContain(`\nlicense = "${license}"\n`);
  expect(readFileSync('src/rust/LICENSE', 'utf8')).toBe(readFileSync('LICENSE', 'utf8'));
});

it("the Rust client's lock file names no mirror", () => {
  const sources = new Set(readFileSync('src/rust/Cargo.lock', 'utf8').match(/^source = .*/gm));
  expect([...sources]).toEqual([expect.stringMatching(/\/rust-lang\/crates\.io-index"$/)]);
});
