/** Runs the pytest files of this folder against a real service, with a store and a Kafka broker. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { pythonEnvironment } from '../../setup/python-tools.js';
import { issueIdentity, makeIdentity } from '../../support/certificates.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { HttpTls } from '../../support/http-tls.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { stageScans } from '../client/scan-stage.js';

const TEN = Array.from({ length: 10 }, (_, n) => `{"n":${n}}`);

/** The payloads of each partition in the store's stream `shop`. */
const PARTITIONS = {
  'orders/0': TEN,
  'orders/1': TEN,
  'broken/0': ['{"n":0}', '{"n":1,', '{"n":2}'],
  'broken/1': TEN,
  'numbers/0': ['{"id":18446744073709551615,"price":19.99,"sum":12345678901234567.89}'],
  'odd/0': [`{"n":${'9'.repeat(5000)}}`, '{"n":1e99999999999999999999}', '{"n":2}'],
  'large/0': [JSON.stringify({ text: 'é'.repeat(100_000) })],
};

const ROUND_TIME_MS = Math.floor(Date.now() / 1e6 - 1) * 1e6;

/** The records of `python-values`, a second apart. The last has the key of the first, but in another partition. */
const VALUES = Array.from({ length: 150 }, (_, id) => ({
  key: String(id % 149),
  value: `{"id":${id}${['', ',"v":1', ',"v":1.0', ',"v":true', ',"v":null', ',"v":[1]'][id % 6]}}`,
  timestamp: ROUND_TIME_MS + id * 1000,
}));

const folder = mkdtempSync(join(tmpdir(), 'winnow-python-'));
const tls = new HttpTls();
const laxCa = issueIdentity(folder, 'lax-ca', '/CN=lax');
const variables = {
  TLS_LAX_CA: laxCa.cert,
  TLS_FROM_LAX_CA: issueIdentity(folder, 'from-lax-ca', '/CN=service', laxCa).both,
  TLS_IDENTITY: makeIdentity(folder, 'service').both,
  TLS_EXPIRED: makeIdentity(folder, 'expired', -1).both,
};
let address: string;

beforeAll(async () => {
  for (const [name, payloads] of Object.entries(PARTITIONS)) {
    const path = join(folder, 'store/shop', name);
    const records = payloads.map((payload, offset) => ({ offset, payload: Buffer.from(payload) }));
    mkdirSync(path, { recursive: true });
    writeFileSync(join(path, '00000000000000000000.log'), encodeIggySegment(records));
  }
  Object.assign(variables, await stageScans(join(folder, 'store'), tls));
  const kafka = KafkaClient.start(sharedBroker().address);
  try {
    await kafka.createTopic('python-users');
    const records = [
      { key: 'a', value: '{"region":"eu","email":"a@example.com"}', headers: [['via', 'web']] as const },
      { key: 'b', value: '{"region":"us","email":"b@example.com"}' },
      { key: 'a', value: null },
    ];
    await kafka.produce({ topic: 'python-users', records });
    // A view of a topic with tombstones would have to state `as_table`.
    await kafka.createTopic('python-signups');
    await kafka.produce({ topic: 'python-signups', records: records.filter(({ value }) => value !== null) });
    await kafka.createTopic('python-values', {}, 2);
    await kafka.produce({ topic: 'python-values', records: VALUES.slice(0, 10) });
    await kafka.produce({ topic: 'python-values', partition: 1, records: VALUES.slice(10) });
  } finally {
    await kafka.stop();
  }
  ({ address } = await serviceWith({
    // A JSON body can't hold a payload that is over the default limit.
    WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '1 MiB',
    WINNOW_STORES_DATA: join(folder, 'store'),
    WINNOW_CATALOG_FILE: join(folder, 'catalog.db'),
    WINNOW_KAFKA_BROKER: sharedBroker().address,
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_SETTLE_TIME: '0s',
    WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32),
  }));
}, 120_000);

afterAll(() => stopServices().finally(() => rmSync(folder, { recursive: true })));

const FILES = readdirSync(import.meta.dirname).filter((name) => /^test_.*\.py$/.test(name));

it.for(FILES)('the Python client passes %s', { timeout: 120_000 }, async (file, { signal }) => {
  const pytest = ['-m', 'pytest', '--verbose', '--tb=short', '-p', 'no:cacheprovider', '-W', 'error', file];
  const env = { ...pythonEnvironment(), ...variables, PYTEST_DISABLE_PLUGIN_AUTOLOAD: '1', WINNOW_ADDRESS: address };
  const options = { cwd: import.meta.dirname, env, signal, timeout: 100_000 };
  const failure = await new Promise<string | null>((resolve) => {
    execFile('python3', pytest, options, (fault, out) => resolve(fault && fault.message + out));
  });
  if (failure !== null) expect.fail(failure);
});

it("the Python client has the package's version and licence", () => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  expect(readFileSync('src/python/pyproject.toml', 'utf8')).toContain(`\nversion = "${version}"\n`);
  expect(readFileSync('src/python/LICENSE', 'utf8')).toBe(readFileSync('LICENSE', 'utf8'));
});
