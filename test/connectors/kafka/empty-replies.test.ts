/** A broker may answer "nothing" although it has records, or just before it gets one. A reader skips none of them. */
import { describe, expect, it, vi } from 'vitest';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { PartitionLog } from '../../../src/connectors/kafka/client/partition-log.js';
import { NO_UUID } from '../../../src/connectors/kafka/protocol/fields.js';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { LogReading } from '../../../src/connectors/remote/log-reading.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';

const { signal } = new AbortController();
const EMPTY = {
  error: 0,
  throttleMs: 0,
  highWatermark: 9,
  lastStableOffset: 9,
  logStart: 0,
  aborted: [],
  records: Buffer.alloc(0),
};
const FROM_3 = { ...EMPTY, records: Buffer.from(kafkaBatch({ baseOffset: 3, records: [{ value: 'x' }] })) };

/** A partition whose broker gives these replies in turn. Nothing is connected. */
function logWith(...replies: readonly object[]): Promise<PartitionLog> {
  const cluster = new Cluster('main', readBrokerUrl('kafka://broker.invalid:9092') as BrokerSettings);
  const send = vi.spyOn(cluster, 'send').mockRejectedValue(new Error('no reply is left'));
  for (const reply of [[{ error: 0, id: NO_UUID, leaders: [{}] }], ...replies]) send.mockResolvedValueOnce(reply);
  vi.spyOn(cluster, 'withRetries').mockImplementation((_, attempt) => attempt());
  return PartitionLog.open(cluster, { topic: 'orders', partition: 0, isCommitted: true }, signal);
}

describe('a reader', () => {
  it('never takes an empty reply below the end for the end, and may try again', async () => {
    const log = await logWith(EMPTY, () => ({ error: 0, offset: 0 }));
    await expect(log.read(3, 1000, signal)).rejects.toMatchObject({
      message: expect.stringMatching(/offset 3 .* 8/),
      isFinal: false,
    });
  });

  it.each([EMPTY, { error: 3 }])('asks again as long as a quota empties the reply', async (reply) => {
    const log = await logWith(...Array.from({ length: 20 }, () => ({ ...reply, throttleMs: 1 })), FROM_3);
    expect(await log.read(3, 1000, signal)).toMatchObject({ nextOffset: 4, end: 9 });
  });

  it('can be cancelled while it waits for a quota', async () => {
    const log = await logWith({ ...EMPTY, throttleMs: 2 ** 31 - 1 });
    await expect(log.read(3, 1000, AbortSignal.timeout(1))).rejects.toMatchObject({ name: 'TimeoutError' });
  });

  it('takes the records that a throttled reply has', async () => {
    const log = await logWith({ ...FROM_3, throttleMs: 250 });
    expect(await log.read(3, 1000, signal)).toMatchObject({ nextOffset: 4, end: 9 });
  });

  it('gets a record that arrives just after the broker found none for its start time', async () => {
    const log = await logWith(FROM_3);
    let end = 3;
    vi.spyOn(log, 'end').mockImplementation(() => Promise.resolve(end));
    vi.spyOn(log, 'offsetAt').mockImplementation(() => {
      end += 1;
      return Promise.resolve(-1);
    });
    const chunk = await new LogReading(log).next({ offset: Infinity, timestamp: 1000, bytesMax: 1000 }, signal);
    expect(Buffer.from(chunk.bytes)).toEqual(FROM_3.records);
  });
});
