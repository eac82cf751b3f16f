/**
 * Fills a topic with batches of a given size. Like Kafka's Java producer, it sends a batch for each partition in one
 * request. kcat sends a request for each batch, and the broker takes minutes for half a million of them.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { kafkaBatch, type KafkaRecordInput, sealBatch } from '../../../test/support/kafka/kafka-writer.js';
import { RawWriter } from '../../../test/support/kafka/raw-writer.js';
import { orderAt } from '../../../test/support/datasets/orders.js';

const PRODUCE = { key: 0, version: 3, timeoutMs: 60_000 };
/** Where a batch has its first and its latest time. */
const TIME_POSITIONS = [27, 35];

interface Target {
  readonly broker: string;
  readonly topic: string;
  readonly partitions: number;
  readonly records: number;
}

export function keyedOrderAt(index: number): KafkaRecordInput {
  const order = orderAt(index);
  return { key: order.customer.id, value: JSON.stringify(order) };
}

/** Only the last request asks for a reply. If another one fails, the broker closes the connection. */
export async function produceBatches(
  { broker, topic, partitions, records }: Target,
  batchRecords: number,
  recordAt: (index: number) => KafkaRecordInput,
): Promise<void> {
  const { hostname: host, port } = new URL(`kafka://${broker}`);
  const socket = connect({ host, port: Number(port) });
  socket.on('end', () => socket.destroy(new Error(`The broker refused records for ${topic}.`)));
  for (let next = 0; next < records;) {
    const batches: Uint8Array[] = [];
    for (; batches.length < partitions && next < records; next += batchRecords) {
      const length = Math.min(batchRecords, records - next);
      batches.push(batchOf(Array.from({ length }, (_, at) => recordAt(next + at))));
    }
    const isLast = next >= records;
    const hasRoom = socket.write(requestOf(topic, batches, isLast ? 1 : 0));
    if (isLast || !hasRoom) await once(socket, isLast ? 'data' : 'drain');
    else await setImmediate();
  }
  socket.destroy();
}

function batchOf(records: readonly KafkaRecordInput[]): Uint8Array {
  const batch = Buffer.from(kafkaBatch({ records }));
  const nowMs = BigInt(Date.now());
  for (const position of TIME_POSITIONS) batch.writeBigInt64BE(nowMs, position);
  return sealBatch(batch);
}

function requestOf(topic: string, batches: readonly Uint8Array[], acks: number): Uint8Array {
  const request = new RawWriter().int16(PRODUCE.key).int16(PRODUCE.version).int32(0).text('bench');
  // It belongs to no transaction.
  request.int16(-1).int16(acks).int32(PRODUCE.timeoutMs).int32(1).text(topic).int32(batches.length);
  for (const [partition, batch] of batches.entries()) request.int32(partition).bytes(batch);
  return new RawWriter().bytes(request.finish()).finish();
}
