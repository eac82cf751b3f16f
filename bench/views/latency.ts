/**
 * The time that the listener adds to a fetch of one batch, which is what a consumer at the end of a log gets. Each batch
 * is fetched from the broker and through the listener, in alternating order, one request at a time.
 */
import { BrokerConnection } from '../../src/connectors/kafka/client/connection.js';
import { batchesFrom } from '../../src/connectors/kafka/client/requests.js';
import { APIS } from '../../src/connectors/kafka/protocol/apis.js';
import { OFFSET_FETCH } from '../../src/connectors/kafka/protocol/group-messages.js';
import { readAddress } from '../../src/config/broker-url.js';
import { BATCH_RECORDS, type Stage } from './stage.js';

/** Room for one batch, but not for two. */
const FETCH_BYTES = 20_000;

/** Milliseconds of each fetch, sorted. */
export interface FetchTimes {
  readonly direct: number[];
  readonly through: number[];
}

/** Fetches the first `batches` of an uncompressed topic as a client of `group`. The first third only warms up. */
export async function timeFetches(stage: Stage, topic: string, group: string, batches: number): Promise<FetchTimes> {
  const open = (address: string): Promise<BrokerConnection> =>
    BrokerConnection.open(readAddress(address)!, { tls: undefined, login: undefined, clientId: group });
  const connections = { direct: await open(stage.broker), through: await open(stage.listener) };
  const times: FetchTimes = { direct: [], through: [] };
  try {
    // This tells the listener the client's group.
    await connections.through.send({
      api: { ...APIS.OffsetFetch, oldest: 5, newest: 5 },
      // The rest is a null list of topics, which asks for all.
      write: (version) => OFFSET_FETCH.request.write({ group, rest: Buffer.alloc(4, 0xff) }, version),
      read: () => undefined,
    });
    for (let batch = 0; batch < batches; batch += 1) {
      // Backwards, because the listener asks the broker for more batches once a client reads on.
      const fromOffset = (batches - 1 - batch) * BATCH_RECORDS;
      const fetch = batchesFrom({ topic, topicId: '', partition: 0, isCommitted: false }, fromOffset, FETCH_BYTES);
      for (const side of batch % 2 === 0 ? (['direct', 'through'] as const) : (['through', 'direct'] as const)) {
        const startMs = performance.now();
        const reply = await connections[side].send(fetch);
        if (batch >= batches / 3) times[side].push(performance.now() - startMs);
        if (!('records' in reply) || reply.records.length === 0) {
          throw new Error(`The fetch at ${fromOffset} (${side}) returned no batch: Kafka error ${reply.error}`);
        }
      }
    }
  } finally {
    connections.direct.close();
    connections.through.close();
  }
  for (const list of [times.direct, times.through]) list.sort((a, b) => a - b);
  return times;
}
