/** A stored topic that a test can append to, served by replicas that share one catalog. All of it ends with the test. */
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { openSqlite } from '../../../src/server/catalog/db/sqlite.js';
import { type ConsumerGroup, laser, Winnow, type WinnowOptions } from '../../../src/client/client.js';
import { encodeIggySegment } from '../segment/iggy-frames.js';
import { serviceWith, stopServices } from '../http-service.js';

export interface SharedTopic {
  readonly addresses: readonly string[];
  /** The number of records, by partition. */
  readonly lengths: ReadonlyMap<number, number>;
  /** Appends a record for each letter: `m` matches, `r` is rejected, `f` is a fault. */
  append(partitionId: number, letters: string): void;
  /** The group `shop/orders/g`, in a new client. */
  group(options?: Partial<WinnowOptions>): ConsumerGroup;
}

const PAYLOADS: Readonly<Record<string, string>> = { m: '{"n":1}', r: '{}', f: '{"n":' };

export async function sharedTopic(logs: readonly string[], replicas = 1): Promise<SharedTopic> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-shared-'));
  const database = openSqlite(join(folder, 'catalog.db'));
  onTestFinished(async () => {
    await stopServices();
    await database.close();
    rmSync(folder, { recursive: true });
  });
  await migrate(database);
  const addresses: string[] = [];
  while (addresses.length < replicas) {
    addresses.push((await serviceWith({ WINNOW_STORES_DATA: folder }, { catalog: sqlCatalog(database) })).address);
  }
  const lengths = new Map<number, number>();
  const topic: SharedTopic = {
    addresses,
    lengths,
    append(partitionId, letters) {
      const first = lengths.get(partitionId) ?? 0;
      const records = [...letters].map((letter, at) => ({
        offset: first + at,
        payload: Buffer.from(PAYLOADS[letter]!),
      }));
      const path = join(folder, `shop/orders/${partitionId}`);
      mkdirSync(path, { recursive: true });
      appendFileSync(join(path, '00000000000000000000.log'), encodeIggySegment(records));
      lengths.set(partitionId, first + letters.length);
    },
    group: (options) =>
      new Winnow({ address: addresses[0]!, ...options })
        .stream('shop')
        .topic('orders', { store: 'data' })
        .consumerGroup('g'),
  };
  logs.forEach((letters, partitionId) => topic.append(partitionId, letters));
  await topic.group().create({ filter: { filter: laser.laserText({ codec: 'json', expr: laser.present('n') }) } });
  return topic;
}
