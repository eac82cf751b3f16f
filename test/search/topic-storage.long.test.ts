/** What `winnow topics` says about compaction, retention and size, also if the broker tells only a part. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { TopicEntry } from '../../src/api/browse/topics.js';
import { runHere } from '../cli/run-here.js';
import { AdminBroker } from '../support/kafka/admin-broker.js';

const settings = { 'retention.ms': '604800000', 'retention.bytes': '1048576' };
const RETENTION = { is_compacted: false, retention_ms: 604_800_000, retention_bytes: 3 * 1_048_576 };
const SIZE = { size_bytes: 1536 };

let broker: AdminBroker;

beforeEach(async () => {
  broker = await AdminBroker.start(3);
  broker.add('orders', { replicas: 3, bytes: 512, settings });
});
afterEach(() => broker.stop());

async function topics(...flags: string[]): Promise<string> {
  const { code, out } = await runHere(['topics', `kafka://${broker.address}`, ...flags]);
  expect(code).toBe(0);
  return out;
}

it('the table counts one replica, and shows only the limits that the broker applies', async () => {
  broker.add('users', { cleanup: 'compact', bytes: 0, settings });
  broker.add('windows', { cleanup: 'compact,delete', settings: { ...settings, 'retention.bytes': '-1' } });
  broker.add('audit', { settings: { 'retention.ms': '9223372036854775807', 'retention.bytes': '-1' } });
  broker.add('a-view', { limit: '1', bytes: 0, settings });
  expect((await topics()).trimEnd().replaceAll(/ +/g, ' ').split('\n')).toEqual([
    'TOPIC PARTITIONS RECORDS NEWEST SIZE RETENTION COMPACTED',
    'a-view 3 view -',
    'audit 3 0 - - forever no',
    'orders 3 0 - 1.5KiB 7d,3MiB no',
    'users 3 0 - 0B forever yes',
    'windows 3 0 - - 7d yes',
  ]);
  expect(broker.asked.filter((name) => name === 'DescribeLogDirs')).toHaveLength(1);
});

it.each([
  ['DescribeConfigs', 'denied', SIZE],
  ['DescribeConfigs', 'unknown', SIZE],
  ['DescribeLogDirs', 'denied', RETENTION],
  ['DescribeLogDirs', 'unknown', RETENTION],
] as const)('if %s is %s, the list has all other figures', async (request, how, told) => {
  broker[how].add(request);
  const { partitions: _partitions, ...entry } = JSON.parse(await topics('--json')) as TopicEntry;
  expect(entry).toEqual({ topic: 'orders', partition_count: 3, records: 0, ...told });
});
