/** Under which leader epoch a reader joins a fetch cache. */
import { expect, test } from 'vitest';
import { Base } from '../../../../src/views/proxy/view-logs/base.js';
import type { BrokerClient } from '../../../../src/views/proxy/view-logs/broker-client.js';
import { checkPositions } from '../../../../src/views/proxy/view-logs/position-checks.js';
import { FetchPosition, type PositionOwner } from '../../../../src/views/proxy/view-logs/fetch-position.js';

test.each(['before', 'after'])(
  'a reader without an epoch gets the offsets of its own log, if a leader is elected just %s its Fetch',
  async (when) => {
    const ends = [75n, 40n];
    let epoch = 0;
    const brokerClient = {
      topic: async () => ({ error: 0, id: 'id', leaderEpochs: [epoch] }),
      async fetch() {
        if (when === 'before') epoch = 1;
        const offsets = { highWatermark: ends[epoch], lastStableOffset: ends[epoch], logStart: 0n };
        epoch = 1;
        return {
          throttleMs: 0,
          partitions: [{ topic: 't', index: 0, error: 0, records: new Uint8Array(0), ...offsets }],
        };
      },
    } as unknown as BrokerClient;
    const clock = { nowMs: () => 0 };
    const quiet = { onFallback() {}, onFetched() {}, onFault() {} };
    const base = new Base({ topic: 't', base_id: 'id' }, brokerClient, { clock, ...quiet });
    const asked = {
      topic: 't',
      index: 0,
      offset: 0n,
      leaderEpoch: -1,
      lastFetchedEpoch: -1,
      logStart: -1n,
      bytesMax: 1,
    };
    const owner = { sourceOf: () => ({ tailFetcher: { follow() {} } }) } as unknown as PositionOwner;
    const position = new FetchPosition(owner, base, asked, false, { endedAtMs: Infinity, checkIfDue() {} });
    await checkPositions(base, [position], 4, clock);
    expect(position.state).toMatchObject({ is: 'reading', cache: { leaderEpoch: 1, end: 40 } });
  },
);
