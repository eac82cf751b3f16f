/** A partition as a plain list of records, and the same records as Kafka's batches and as files. */
import { appendFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileNameOf, offsetsNamed } from '../../../src/engine/source/files/segment-name.js';
import { kafkaBatch, type KafkaBatchInput, sealBatch } from '../kafka/kafka-writer.js';
import { encodeIggySegment } from '../segment/iggy-frames.js';

const LOG_APPEND_TIME = 1 << 3;
const TRANSACTIONAL = 1 << 4;
const CONTROL = 1 << 5;

export interface ModelRecord {
  readonly offset: number;
  readonly timeMs: number;
  readonly value: string;
  readonly key?: string | undefined;
  /** If true, `value` isn't stored. */
  readonly isTombstone?: boolean;
  /** In a Kafka batch, these bytes are stored in place of `value`. */
  readonly packed?: Uint8Array;
}

interface Batch {
  readonly first: number;
  readonly last: number;
  readonly bytes: Uint8Array;
  /** Those that a reader sees. */
  readonly records: readonly ModelRecord[];
  /** What the broker's time index knows, which includes markers and aborted records. */
  readonly times: readonly Omit<ModelRecord, 'value'>[];
}

export class ModelPartition {
  readonly batches: Batch[] = [];
  readonly aborted: { producerId: bigint; firstOffset: number; lastOffset: number }[] = [];
  start = 0;
  end = 0;
  /** The first offset of a transaction that never ends. */
  private openFrom = Infinity;
  /** The first offset of each leader epoch that the log has. */
  readonly epochs = [{ epoch: 0, first: 0 }];
  /** That of the batches that are appended from now on. */
  codec: KafkaBatchInput['codec'];
  /** The timestamp type of the batches that are appended from now on. The records of such a batch need one time. */
  isLogAppendTime = false;
  private folder: string | undefined;
  private written = 0;

  get records(): ModelRecord[] {
    return this.batches
      .flatMap(({ records }) => records)
      .filter(({ offset }) => offset >= this.start && offset < this.openFrom);
  }

  get stableEnd(): number {
    return Math.max(this.start, Math.min(this.openFrom, this.end));
  }

  get epoch(): number {
    return this.epochs.at(-1)!.epoch;
  }

  /** Elects a leader whose log ends at `end`, between two batches. It knows no epoch that began later. */
  elect(end = this.end): this {
    const epoch = this.epoch + 1;
    while (this.epochs.length > 0 && this.epochs.at(-1)!.first >= end) this.epochs.pop();
    while ((this.batches.at(-1)?.first ?? -1) >= end) this.batches.pop();
    this.epochs.push({ epoch, first: (this.end = end) });
    return this;
  }

  /** Appends one batch. `gap` offsets before a record were compacted away. A marker has its own time. */
  append(
    given: readonly (Omit<ModelRecord, 'offset'> & { gap?: number })[],
    ending?: 'commit' | 'abort' | 'open',
    markerMs = 0,
  ): this {
    const records = given.map(({ gap = 0, ...record }) => ({ ...record, offset: (this.end += gap + 1) - 1 }));
    const [first, producerId] = [records[0]!.offset, ending === undefined ? -1n : ending === 'open' ? 8n : 7n];
    const inputs = records.map(({ offset, timeMs, key = null, value, packed, isTombstone = false }) => ({
      offset,
      timestamp: timeMs,
      key,
      value: isTombstone ? null : (packed ?? value),
    }));
    const bytes = kafkaBatch({
      baseOffset: first,
      records: inputs,
      ...(this.codec && { codec: this.codec }),
      producerId,
      attributes: (ending ? TRANSACTIONAL : 0) | (this.isLogAppendTime ? LOG_APPEND_TIME : 0),
    });
    new DataView(bytes.buffer, bytes.byteOffset).setBigInt64(
      35,
      BigInt(Math.max(...given.map(({ timeMs }) => timeMs))),
    );
    new DataView(bytes.buffer, bytes.byteOffset).setInt32(12, this.epoch);
    this.batches.push({
      first,
      last: this.end - 1,
      bytes: sealBatch(bytes),
      records: ending === 'abort' ? [] : records,
      times: records,
    });
    if (ending === 'open') this.openFrom = Math.min(this.openFrom, first);
    if (ending === undefined || ending === 'open') return this;
    const last = this.end++;
    const marker = { key: Uint8Array.of(0, 0, 0, ending === 'commit' ? 1 : 0), value: new Uint8Array(6) };
    const control = kafkaBatch({
      baseOffset: last,
      records: [{ ...marker, timestamp: markerMs }],
      producerId,
      attributes: TRANSACTIONAL | CONTROL | (this.isLogAppendTime ? LOG_APPEND_TIME : 0),
    });
    new DataView(control.buffer, control.byteOffset).setInt32(12, this.epoch);
    new DataView(control.buffer, control.byteOffset).setBigInt64(35, BigInt(markerMs));
    const times = [{ offset: last, timeMs: markerMs }];
    this.batches.push({ first: last, last, bytes: sealBatch(control), records: [], times });
    if (ending === 'abort') this.aborted.push({ producerId, firstOffset: first, lastOffset: last });
    return this;
  }

  /** Makes the records of the open transactions visible. Only a broker shows that, because no marker is written. */
  commitOpen(): this {
    this.openFrom = Infinity;
    return this;
  }

  /** Appends `count` records in batches of 100. */
  fill(count: number, recordOf: (index: number) => Omit<ModelRecord, 'offset'>): this {
    for (let from = 0; from < count; from += 100)
      this.append(Array.from({ length: Math.min(100, count - from) }, (_, at) => recordOf(from + at)));
    return this;
  }

  /** As Kafka answers ListOffsets. */
  offsetAt(timeMs: number): number | undefined {
    const all = this.batches.flatMap(({ times }) => times);
    return all.find((one) => one.timeMs >= timeMs && one.offset >= this.start)?.offset;
  }

  /** Writes files of `batchesEach` batches. A second call adds the new ones. */
  write(folder: string, format: 'kafka' | 'iggy', batchesEach: number): void {
    this.folder = folder;
    mkdirSync(folder, { recursive: true });
    let base = 0;
    this.batches.forEach(({ first, last, bytes, records }, at) => {
      if (at % batchesEach === 0 && (format === 'kafka' || records.length > 0)) base = at === 0 ? 0 : first;
      if (at < this.written) return;
      const frames = records.map(({ offset, timeMs, value }) => {
        return { offset, timestamp: BigInt(timeMs * 1000), payload: Buffer.from(value) };
      });
      appendFileSync(join(folder, fileNameOf(base)), format === 'kafka' ? bytes : encodeIggySegment(frames));
      const aborted = this.aborted.find(({ lastOffset }) => lastOffset === last);
      if (aborted === undefined || format !== 'kafka') return;
      const entry = Buffer.alloc(34);
      [aborted.producerId, aborted.firstOffset, last, last + 1].forEach((n, i) =>
        entry.writeBigInt64BE(BigInt(n), 2 + 8 * i),
      );
      appendFileSync(join(folder, fileNameOf(base, 'txnindex')), entry);
    });
    this.written = this.batches.length;
    if (this.batches.length === 0) writeFileSync(join(folder, fileNameOf(0)), '');
  }

  /** Deletes the records below `offset`. In a folder, only whole files go, and never the last one. */
  retain(offset: number): void {
    const { folder } = this;
    if (folder === undefined) return void (this.start = Math.max(this.start, offset));
    const bases = offsetsNamed(readdirSync(folder), 'log');
    for (; bases.length > 1 && bases[1]! <= offset; this.start = bases[0]!) {
      const base = bases.shift()!;
      for (const kind of ['log', 'txnindex']) rmSync(join(folder, fileNameOf(base, kind)), { force: true });
    }
  }
}
