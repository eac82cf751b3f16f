/**
 * An in-memory Kafka partition that answers like a broker. It returns one or more whole batches, starting with the one
 * that contains the offset, and the aborted transactions that overlap them.
 */
import { buildChunk, findOffsetNearLast } from '../../../src/connectors/kafka/client/log-chunk.js';
import type { LogChunk } from '../../../src/engine/source/log-chunk.js';
import type { RemotePartition } from '../../../src/connectors/remote/remote-log.js';
import { kafkaBatch, type KafkaRecordInput } from '../kafka/kafka-writer.js';
import type { Seeded } from '../random/seeded.js';

const TRANSACTIONAL = 1 << 4;
const CONTROL = 1 << 5;

interface StoredBatch {
  readonly first: number;
  readonly last: number;
  readonly bytes: Uint8Array;
}

interface Transaction {
  readonly producerId: bigint;
  readonly firstOffset: number;
  lastOffset: number;
}

export class FakeLog implements Omit<RemotePartition, 'stateFor'> {
  /** Offsets and timestamps (ms) of what a reader of committed records sees. */
  readonly visible: { readonly offset: number; readonly timestamp: number }[] = [];
  /** How many bytes each read asked for, and where. */
  readonly asked: { readonly from: number; readonly bytesMax: number }[] = [];
  private readonly batches: StoredBatch[] = [];
  private readonly aborted: Transaction[] = [];
  private next = 0;
  private open: { readonly producerId: bigint; readonly offsets: FakeLog['visible'] } | undefined;

  /** Appends records; in a transaction if one is open. */
  append(values: readonly string[], timestamp: number): void {
    const records: KafkaRecordInput[] = values.map((value) => ({ value, timestamp }));
    const seen = values.map((_, at) => ({ offset: this.next + at, timestamp }));
    (this.open?.offsets ?? this.visible).push(...seen);
    this.store(records, this.open === undefined ? 0 : TRANSACTIONAL);
  }

  begin(producerId: bigint): void {
    this.open = { producerId, offsets: [] };
  }

  /** Ends the open transaction with its marker. */
  finish(isCommitted: boolean): void {
    const { producerId, offsets } = this.open!;
    const lastOffset = this.next;
    this.store([{ value: '' }], TRANSACTIONAL | CONTROL);
    if (isCommitted) this.visible.push(...offsets);
    else if (offsets.length > 0) this.aborted.push({ producerId, firstOffset: offsets[0]!.offset, lastOffset });
    this.open = undefined;
  }

  /** As compaction does it: offsets that no batch holds any more. */
  skip(offsets: number): void {
    this.next += offsets;
  }

  /** Writes something random: records, transactions of both ends, gaps. */
  grow(random: Seeded, steps: number): void {
    for (let step = 0; step < steps; step += 1) {
      const isTransaction = random.chance(0.4);
      if (isTransaction) this.begin(BigInt(random.below(3)));
      for (let batch = random.below(3); batch >= 0; batch -= 1) {
        const timestamp = 1_000 + this.next;
        this.append(
          Array.from({ length: 1 + random.below(6) }, (_, at) => `{"${random.pick(['a', 'b'])}":${at}}`),
          timestamp,
        );
      }
      if (isTransaction) this.finish(random.chance(0.5));
      if (random.chance(0.2)) this.skip(random.below(5));
    }
  }

  nearLast(signal: AbortSignal): Promise<number> {
    return findOffsetNearLast(this, 0, signal);
  }

  end(): Promise<number> {
    return Promise.resolve(this.next);
  }

  offsetAt(timeUs: number): Promise<number> {
    return Promise.resolve(this.visible.find(({ timestamp }) => timestamp * 1000 >= timeUs)?.offset ?? -1);
  }

  read(from: number, bytesMax: number): Promise<LogChunk> {
    this.asked.push({ from, bytesMax });
    const parts: Uint8Array[] = [];
    let bytes = 0;
    let last = from;
    for (const batch of this.batches) {
      if (batch.last < from) continue;
      if (parts.length > 0 && bytes + batch.bytes.length > bytesMax) break;
      parts.push(batch.bytes);
      bytes += batch.bytes.length;
      last = batch.last;
    }
    const records = Buffer.from(new SharedArrayBuffer(bytes));
    records.set(Buffer.concat(parts));
    const aborted = this.aborted.filter(({ firstOffset, lastOffset }) => lastOffset >= from && firstOffset <= last);
    const ends = { logStart: 0, highWatermark: this.next, lastStableOffset: this.next };
    const chunk = buildChunk({ error: 0, ...ends, aborted, records }, from, true);
    return Promise.resolve(bytes === 0 ? { ...chunk, nextOffset: this.next } : chunk);
  }

  private store(records: readonly KafkaRecordInput[], attributes: number): void {
    const first = this.next;
    this.next += records.length;
    const producerId = this.open?.producerId ?? -1n;
    const bytes = kafkaBatch({ baseOffset: first, records, attributes, producerId });
    this.batches.push({ first, last: this.next - 1, bytes });
  }
}
