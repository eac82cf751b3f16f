/** Skips and stuck partitions in folders that Kafka wrote (docs/contract/catalog.md §4). */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { winnow } from '../../support/command.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { expectedOf, KAFKA_PARTITIONS } from '../../support/kafka/kafka-fixtures.js';
import { layOut } from '../../support/kafka/kafka-stores.js';

/** Serves a recorded partition, with a group that reads it uncommitted. */
async function served(name: string) {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-groups-'));
  onTestFinished(() => stopServices().finally(() => rmSync(folder, { recursive: true })));
  const store = join(folder, 'store');
  const { topic } = layOut(store, name);
  const { address } = await serviceWith({ WINNOW_STORES_DATA: store, WINNOW_CATALOG_FILE: join(folder, 'catalog.db') });
  const stream = new Winnow({ address }).stream('data');
  const group = stream.topic(topic, { store: 'data', isolation: 'uncommitted' }).consumerGroup('g');
  await group.create();
  return { address, topic, group };
}

it('a skip counts aborted records if the group reads uncommitted', async () => {
  const recorded = KAFKA_PARTITIONS.find(({ name }) => name === 'transactions-open-at-end')!;
  const committed = expectedOf(recorded, true).map(({ offset }) => offset);
  const aborted = expectedOf(recorded, false).find(({ offset }) => !committed.includes(offset))!.offset;
  const later = committed.find((offset) => offset > aborted)!;
  const { address, topic, group } = await served(recorded.name);
  await group.reset(0, aborted);
  await expect(group.skip(0, later)).rejects.toMatchObject({ code: 'conflict' });
  const command = `group skip data ${topic} g --partition 0 --offset ${aborted} --isolation uncommitted`;
  expect(await winnow([...command.split(' '), '--address', address])).toMatchObject({ code: 0 });
  expect(await group.offsets()).toEqual(new Map([[0, aborted]]));
});

it('a partition whose next records are in tiered storage is stuck, and does not end its member', async () => {
  const { group } = await served('tiered');
  await group.reset(0, 1);
  const closing = new AbortController();
  await group.consumer({ onPartitionError: (error) => closing.abort(error) }).run(() => undefined, closing.signal);
  expect(closing.signal.reason).toMatchObject({ code: 'unsupported' });
});
