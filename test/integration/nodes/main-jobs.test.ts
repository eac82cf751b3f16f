/** Searches and views work against a real broker, with each codec, and on Node's fast paths for gzip and zstd. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startService } from '../../support/service-process.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { makeIdentity } from '../../support/certificates.js';
import { MAIN, winnow } from '../../support/command.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';

const TOPIC = 'main-jobs';
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];
const RECORDS = 500;
const FILTER = 'n % 10 == 0 && text.matches("^x+$")';
const MATCHES = Array.from({ length: RECORDS / 10 }, (_, index) => index * 10);

const broker = sharedBroker();

/** Each codec has a hundred records. Those without one fill a reply that takes several reads of the socket. */
beforeAll(async () => {
  const client = KafkaClient.start(broker.address);
  await client.createTopic(TOPIC);
  for (const [index, codec] of CODECS.entries()) {
    const values = Array.from({ length: 100 }, (_, n) =>
      JSON.stringify({ n: index * 100 + n, text: 'x'.repeat(9000) }),
    );
    const records = values.map((value) => ({ value }));
    await client.produce({ topic: TOPIC, partition: 0, records, config: { 'compression.type': codec } });
  }
  await client.stop();
});

afterAll(removeFolders);

function valuesOf(lines: string): Record<string, unknown>[] {
  return lines
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
}

async function kcat(address: string, topic: string, options: readonly string[]): Promise<Record<string, unknown>[]> {
  const words = ['-C', '-e', '-q', '-b', address, '-t', topic, ...options];
  return valuesOf((await promisify(execFile)('kcat', words, { maxBuffer: 2 ** 23, timeout: 100_000 })).stdout);
}

describe('on a real broker', () => {
  it('grep finds the matches of a topic', async () => {
    const { code, out, error } = await winnow(['grep', FILTER, `kafka://${broker.address}/${TOPIC}`]);
    expect(code, error).toBe(0);
    expect(valuesOf(out).map(({ n }) => n)).toEqual(MATCHES);
  });

  it.each([
    ['fetching once', true, false],
    ["with each client's own fetches, and TLS", false, true],
  ])('the service serves a view, its base and a search, %s', async (_way, fetchOnce, hasTls) => {
    const folder = newFolder();
    const identity = hasTls ? makeIdentity(folder, 'proxy', 2, ['127.0.0.1']) : undefined;
    const settings = {
      ...TEST_SETTINGS,
      WINNOW_POOL_WORKERS: '1',
      WINNOW_CATALOG_FILE: join(folder, 'catalog.db'),
      WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
      WINNOW_KAFKA_BROKER: broker.address,
      WINNOW_KAFKA_SETTLE_TIME: '0ms',
      WINNOW_KAFKA_FETCH_ONCE: String(fetchOnce),
      ...(identity && { WINNOW_KAFKA_TLS_CERT: identity.cert, WINNOW_KAFKA_TLS_KEY: identity.key }),
    };
    const service = await startService(settings, [], MAIN);
    onTestFinished(service.stop);
    const get = (path: string): Promise<Response> => fetch(service.address + path);
    const metrics = await (await get('/metrics')).text();
    for (const codec of ['gzip', 'zstd'])
      expect(metrics).toContain(`winnow_decompression_info{codec="${codec}",path="direct"} 1`);

    const view = `${TOPIC}-${fetchOnce}`;
    const client = new Winnow({ address: service.address });
    const filter = cel`n % 10 == 0`;
    await client.view(view).create(TOPIC, filter);
    const { address } = await (await get('/v1/kafka')).json();
    const tls = identity ? ['-X', 'security.protocol=ssl', '-X', `ssl.ca.location=${identity.cert}`] : [];
    expect((await kcat(address, view, tls)).map(({ n }) => n)).toEqual(MATCHES);
    expect(await kcat(address, TOPIC, tls)).toHaveLength(RECORDS);

    const found = [];
    for await (const { offset } of client.search({
      broker: 'kafka',
      source: { stream: 'kafka', topic: TOPIC },
      filter,
    }))
      found.push(offset);
    expect(found).toEqual(MATCHES);
  });
});
