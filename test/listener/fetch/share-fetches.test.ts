/** What a share consumer sees, and what the listener lets the broker acquire (docs/contract/kafka-listener.md). */
import { expect, it, vi } from 'vitest';
import { SHARE_FAULTS_MAX } from '../../../src/core/limits/fetch-limits.js';
import { GROUP } from '../../support/catalog/catalog-scene.js';
import type { Message } from './definitions.js';
import { batchOf, FetchStage, partitionsOf, seenIn, TOPIC } from './stage.js';

const ACKNOWLEDGED = {
  PartitionIndex: 0,
  AcknowledgementBatches: [{ FirstOffset: 0, LastOffset: 4, AcknowledgeTypes: [1] }],
};

/** Opens a session on one partition. While the broker's session has it, every fetch acquires all its records. */
async function share(pattern: string) {
  const stage = await FetchStage.open();
  const broker = { hasPartition: false, deliveries: 0 };
  const acquire = (asked: Message): Message[] => {
    broker.hasPartition &&= asked['ShareSessionEpoch'] > 0;
    broker.hasPartition ||= partitionsOf(asked).length > 0;
    broker.hasPartition &&= asked['ForgottenTopicsData'].length === 0;
    if (!broker.hasPartition) return [];
    const range = { FirstOffset: 0, LastOffset: pattern.length - 1, DeliveryCount: ++broker.deliveries };
    return [{ Records: batchOf(pattern), AcquiredRecords: [range] }];
  };
  const fetch = async (ShareSessionEpoch: number, more: Message = {}) => {
    const Topics = ShareSessionEpoch === 0 ? [{ ...TOPIC, Partitions: [{}] }] : [];
    const reply = await stage.exchange(
      'ShareFetch',
      2,
      { GroupId: GROUP.group, ShareSessionEpoch, Topics, ...more },
      acquire,
    );
    const ranges: Message[] = partitionsOf(reply).flatMap(({ AcquiredRecords }) => AcquiredRecords);
    return {
      reply,
      seen: await seenIn(reply),
      acquired: ranges.map(({ FirstOffset, LastOffset }) => `${FirstOffset}-${LastOffset}`),
    };
  };
  return { stage, broker, fetch };
}

it('leaves rejected records acquired, and names no broker', async () => {
  const { fetch } = await share('.x.x.');
  const reply = { NodeEndpoints: [{ Host: 'listener', Port: 9195 }] };
  expect(await fetch(0)).toMatchObject({ seen: [[1, 3]], acquired: ['0-4'], reply });
  expect(await fetch(1, { ForgottenTopicsData: [{ ...TOPIC, Partitions: [0] }] })).toMatchObject({ seen: [] });
  expect(await fetch(2)).toMatchObject({ seen: [] });
  expect(await fetch(0, { GroupId: 'other' })).toMatchObject({ seen: [[0, 1, 2, 3, 4]] });
});

it('acquires nothing while the filter is paused, but passes acknowledgments on', async () => {
  const { stage, broker, fetch } = await share('.x.x.');
  stage.whileBrokerWaits = () => stage.pause();
  expect(await fetch(0)).toMatchObject({ seen: [[]], acquired: [] });
  stage.whileBrokerWaits = () => undefined;
  const Topics = [{ TopicId: TOPIC.TopicId, Partitions: [ACKNOWLEDGED] }];
  await fetch(1, { Topics });
  expect(stage.forwarded.at(-1)).toMatchObject({ ShareSessionEpoch: 1, Topics });
  expect(broker.deliveries).toBe(1);
  await stage.pause(false);
  expect(await fetch(2)).toMatchObject({ seen: [[1, 3]] });
});

it('withholds only faults, and acquires no more until the skip, also after a restart', async () => {
  const { stage, broker, fetch } = await share('x.!x!');
  expect(await fetch(0)).toMatchObject({ seen: [[0, 3]], acquired: ['0-1', '3-3'] });
  await fetch(1);
  stage.restart();
  expect(await fetch(2)).toMatchObject({ reply: { ErrorCode: 122 } });
  await fetch(0);
  expect(broker.deliveries).toBe(1);
  await stage.skip(2);
  stage.endHolds();
  expect(await fetch(1)).toMatchObject({ acquired: ['0-3'] });
  await stage.scene.done({ kind: 'reset_offset', group: GROUP, partition_id: 0, to: 'earliest' });
  await fetch(2);
  expect(broker.deliveries).toBe(3);
});

it('withholds all that follows too many faults', async () => {
  const { fetch } = await share(`${'!'.repeat(SHARE_FAULTS_MAX)}x!x.`);
  expect(await fetch(0)).toMatchObject({ seen: [[2000]], acquired: ['2000-2000'] });
});

it('spends one delivery on a filter that fails for long', async () => {
  const { stage, broker, fetch } = await share('.x');
  const { fetchFilter } = stage.trims;
  const failing = vi.spyOn(fetchFilter, 'trim').mockResolvedValue([{ problem: { code: 'unavailable', detail: '' } }]);
  for (let epoch = 0; epoch < 6; epoch++) {
    expect(await fetch(epoch)).toMatchObject({ acquired: [] });
    stage.endHolds();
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
