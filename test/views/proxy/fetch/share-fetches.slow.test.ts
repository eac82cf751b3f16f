/** What a share consumer sees, and what the proxy lets the broker acquire (docs/contract/kafka-progress.md). */
import { expect, it, vi } from 'vitest';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { share, TOPIC } from './stage.js';

const ACKNOWLEDGED = {
  index: 0,
  acknowledgments: [{ first: 0n, last: 4n, types: Buffer.of(1) }],
};

it('leaves rejected records acquired, and names no broker', async () => {
  const { fetch } = await share('.x.x.');
  const reply = { endpoints: [{ host: 'proxy', port: 9195 }] };
  expect(await fetch(0)).toMatchObject({ seen: [[1, 3]], acquired: ['0-4'], reply });
  expect(await fetch(1, { forgotten: [{ ...TOPIC, partitions: [0] }] })).toMatchObject({ seen: [] });
  expect(await fetch(2)).toMatchObject({ seen: [] });
  expect(await fetch(0, { group: 'other' })).toMatchObject({ seen: [[0, 1, 2, 3, 4]] });
});

it("counts the broker's bytes, before the filter, for the client's login", async () => {
  const { stage, fetch } = await share('.x.x.');
  await fetch(0);
  const series = await stage.metrics.snapshot();
  const examined = series['winnow_kafka_bytes_examined_total']![0]!.value;
  expect(examined).toBeGreaterThan(0);
  expect(series['winnow_kafka_bytes_fetched_total']).toMatchObject([
    { labels: { login: 'own' }, value: 0 },
    { labels: { login: 'client' }, value: examined },
  ]);
});

it('acquires nothing while the filter is paused, but passes acknowledgments on', async () => {
  const { stage, broker, fetch } = await share('.x.x.');
  stage.whileBrokerWaits = () => stage.pause();
  expect(await fetch(0)).toMatchObject({ seen: [[]], acquired: [] });
  stage.whileBrokerWaits = () => undefined;
  const topics = [{ id: TOPIC.id, partitions: [ACKNOWLEDGED] }];
  await fetch(1, { topics });
  expect(stage.forwarded.at(-1)).toMatchObject({ epoch: 1, topics });
  expect(broker.deliveries).toBe(1);
  await stage.pause(false);
  expect(await fetch(2)).toMatchObject({ seen: [[1, 3]] });
});

it('withholds only faults, and acquires no more until the skip, also after a restart', async () => {
  const { stage, broker, fetch } = await share('x.!x!');
  expect(await fetch(0)).toMatchObject({ seen: [[0, 3]], acquired: ['0-1', '3-3'] });
  await fetch(1);
  stage.restart();
  expect(await fetch(2)).toMatchObject({ reply: { error: 122 } });
  await fetch(0);
  expect(broker.deliveries).toBe(1);
  await stage.skip(2);
  stage.endPauses();
  expect(await fetch(1)).toMatchObject({ acquired: ['0-3'] });
  await stage.scene.done({ kind: 'reset_offset', group: GROUP, partition_id: 0, to: 'earliest' });
  await fetch(2);
  expect(broker.deliveries).toBe(3);
});

it('spends one delivery on a filter that fails for long', async () => {
  const { stage, broker, fetch } = await share('.x');
  const { fetchFilter } = stage.filtering;
  const failing = vi.spyOn(fetchFilter, 'filter').mockResolvedValue([{ problem: { code: 'unavailable', detail: '' } }]);
  for (let epoch = 0; epoch < 6; epoch++) {
    expect(await fetch(epoch)).toMatchObject({ acquired: [] });
    stage.endPauses();
  }
  failing.mockRestore();
  expect(broker.deliveries).toBe(1);
  expect(await fetch(6)).toMatchObject({ seen: [[1]] });
});

it("acquires nothing from a topic whose id isn't known", async () => {
  const { stage, broker, fetch } = await share('x');
  stage.topicName = undefined;
  expect(await fetch(0)).toMatchObject({ seen: [100] });
  expect(broker.deliveries).toBe(0);
});
