/** A partition of the stand-in server: its batches, and the bodies of its poll replies. */
import { type HeaderInput, encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { encodeIggySegment, type IggyRecord } from '../segment/iggy-frames.js';
import { encodeBatch, encodeReply, join } from '../segment/iggy-writer.js';

export type IggyVersion = '0.8' | '0.9' | '0.10';

/** A record to append. The server gives it an id and a time unless it has its own. */
export interface NewRecord {
  readonly payload: string | Uint8Array;
  /** Or an encoded block. */
  readonly headers?: readonly HeaderInput[] | Uint8Array;
  readonly id?: bigint;
  /** Microseconds. From 0.9 on, all records of one append have the time of the first. */
  readonly timestamp?: bigint;
  readonly originTimestamp?: bigint;
}

interface StoredBatch {
  readonly records: readonly IggyRecord[];
  readonly bytes: Uint8Array;
}

let lastTimeUs = 0n;
let lastId = 0n;
let lastIncarnation = 0n;

function nextTimeUs(): bigint {
  const nowUs = BigInt(Date.now()) * 1000n;
  return (lastTimeUs = nowUs > lastTimeUs ? nowUs : lastTimeUs + 1n);
}

export class StoredPartition {
  /** The offset of the next record. */
  end = 0;
  /** 0.10 wants it in each poll. */
  readonly incarnation = (lastIncarnation += 1n);
  readonly #version: IggyVersion;
  readonly #id: number;
  #batches: StoredBatch[] = [];

  constructor(version: IggyVersion, id: number) {
    this.#version = version;
    this.#id = id;
  }

  get records(): IggyRecord[] {
    return this.#batches.flatMap(({ records }) => records);
  }

  get count(): number {
    return this.#batches.reduce((sum, { records }) => sum + records.length, 0);
  }

  get bytes(): number {
    return this.#batches.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** A server says 0 both for an empty partition and for one with a single record. */
  get currentOffset(): number {
    return Math.max(0, this.end - 1);
  }

  /** Its incarnation, no owner, and the last change of metadata. */
  get context(): Uint8Array {
    return new Uint8Array(BigUint64Array.of(this.incarnation, 0n, this.incarnation + 1n).buffer);
  }

  /** Appends one batch. */
  append(added: readonly (string | NewRecord)[]): void {
    const given = added.map((one): NewRecord => (typeof one === 'string' ? { payload: one } : one));
    const batchTime = this.#version !== '0.8' ? (given[0]?.timestamp ?? nextTimeUs()) : undefined;
    const records = given.map(({ payload, headers = [], id, timestamp, originTimestamp }): IggyRecord => {
      const time = batchTime ?? timestamp ?? nextTimeUs();
      return {
        offset: this.end++,
        payload: typeof payload === 'string' ? Buffer.from(payload) : payload,
        headers: headers instanceof Uint8Array ? headers : encodeHeaders(headers),
        id: id ?? (lastId += 1n),
        timestamp: time,
        originTimestamp: originTimestamp ?? time,
        hasChecksum: true,
      };
    });
    if (records.length > 0) this.#batches.push({ records, bytes: this.#encode(records, records) });
  }

  /** Deletes the records below `offset`, as retention does with old segments. */
  deleteBefore(offset: number): void {
    this.#keep((record) => record.offset >= offset);
  }

  /** Loses the records from `offset` on, as a crash does with those that weren't flushed. 0 is a purge. */
  cutAt(offset: number): void {
    this.#keep((record) => record.offset < offset);
    this.end = Math.min(this.end, offset);
  }

  /** Leaves out the offsets below `offset`, as a server from 0.9.0 on does with its first record after a crash. */
  skipTo(offset: number): void {
    this.end = offset;
  }

  /** The offset of the first record at or after a time, or the end. 0.8 picks any with exactly that time. */
  offsetAt(timeUs: bigint): number {
    const { records } = this;
    const exact = this.#version === '0.8' ? records.findLast(({ timestamp }) => timestamp === timeUs) : undefined;
    return (exact ?? records.find(({ timestamp }) => timestamp! >= timeUs))?.offset ?? this.end;
  }

  poll(from: number, countMax: number): Uint8Array {
    const parts: Uint8Array[] = [];
    let count = 0;
    for (const { records, bytes } of this.#batches) {
      if (count === countMax) break;
      const skipped = Math.max(0, from - records[0]!.offset);
      if (skipped >= records.length) continue;
      const slice = records.slice(skipped, skipped + countMax - count);
      parts.push(slice.length === records.length ? bytes : this.#encode(slice, records));
      count += slice.length;
    }
    const hasContext = this.#version === '0.10';
    const reply = encodeReply(hasContext ? 40 : 16, this.#id, this.currentOffset, count, join(parts));
    if (hasContext) reply.set(this.context, 16);
    return reply;
  }

  #keep(isKept: (record: IggyRecord) => boolean): void {
    const batches = this.#batches.map(({ records }) => records.filter(isKept)).filter((kept) => kept.length > 0);
    this.#batches = batches.map((records) => ({ records, bytes: this.#encode(records, records) }));
  }

  /** From 0.9 on, a part of a batch keeps the header fields of the whole. */
  #encode(records: readonly IggyRecord[], whole: readonly IggyRecord[]): Uint8Array {
    if (this.#version === '0.8') return encodeIggySegment(records);
    const originTimestamp = whole.map((one) => one.originTimestamp!).reduce((a, b) => (a < b ? a : b));
    return encodeBatch({ records, partitionId: this.#id, baseOffset: whole[0]!.offset, originTimestamp });
  }
}
