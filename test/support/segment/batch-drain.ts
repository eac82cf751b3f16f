/**
 * A minimal stand-in for the cursor: reads a segment through a batch reader. It supplies only as many bytes as the
 * reader asks for, and unpacks the records into a small read buffer.
 */
import type { Kernel } from '../../../src/core/kernel.js';
import { Batch, type BatchReader } from '../../../src/engine/segment/batch.js';
import {
  FRAME_CORRUPT,
  FRAME_END,
  FRAME_NEEDS_BYTES,
  FRAME_SKIPPED,
  FRAME_TORN,
} from '../../../src/engine/segment/frame.js';
import { readU32, readU64 } from '../../../src/engine/segment/little-endian.js';
import {
  MARK_KEY_LAST,
  MARK_NO_TIMESTAMP,
  MARK_NULL_PAYLOAD,
  NULL_HEADER_KIND,
} from '../../../src/engine/segment/plain-frame.js';

/** A plain frame, taken apart. */
export interface PlainRecord {
  readonly offset: number;
  /** Microseconds; null where the broker kept none. */
  readonly timestamp: bigint | null;
  readonly value: Uint8Array | null;
  readonly key: Uint8Array | null;
  readonly headers: readonly PlainHeader[];
  readonly marks: number;
}

export interface PlainHeader {
  readonly keyKind: number;
  readonly key: Uint8Array;
  readonly kind: number;
  readonly value: Uint8Array | null;
}

export interface DrainedBatches {
  readonly records: PlainRecord[];
  /** Offsets that each batch covers. */
  readonly batches: (readonly [number, number])[];
  /** `end`, `torn at <position>` or `<fault> at <position>`. */
  readonly ending: string;
}

export interface BatchDrainOptions {
  readonly fromOffset?: number;
  readonly lastOffset?: number;
  /** First size of the read buffer that frames are written to. */
  readonly readBufferBytes?: number;
  /** Holds batches and read buffer where they fit, as a worker's does; the reader has to know it too. */
  readonly kernel?: Kernel | undefined;
}

/** Reads `bytes` to its end, or to `lastOffset`. */
export function drainBatches(
  reader: BatchReader,
  bytes: Uint8Array,
  { fromOffset = 0, lastOffset = Number.POSITIVE_INFINITY, readBufferBytes = 2048, kernel }: BatchDrainOptions = {},
): DrainedBatches {
  const drained: DrainedBatches = { records: [], batches: [], ending: '' };
  const batch = new Batch();
  let readBuffer = kernel?.readBuffer ?? new Uint8Array(readBufferBytes);
  let capacity = readBufferBytes;
  let needed = 1;
  for (let at = 0; ;) {
    const left = bytes.length - at;
    // A copy, so that nothing outside the bytes at hand can be seen, and nothing of them later.
    const held = Math.min(needed, left);
    const piece = chunkOf(bytes.subarray(at, at + held), kernel);
    const status = reader.read(piece, 0, held, left, batch);
    if (status === FRAME_NEEDS_BYTES) {
      if (batch.needed <= held) throw new Error(`${batch.needed} bytes asked for where ${held} are`);
      needed = batch.needed;
      continue;
    }
    if (status === FRAME_END) return { ...drained, ending: 'end' };
    if (status === FRAME_TORN) return { ...drained, ending: `torn at ${at + batch.start}` };
    if (status === FRAME_CORRUPT) return { ...drained, ending: `${batch.fault} at ${at + batch.start}` };
    needed = 1;
    if (status === FRAME_SKIPPED) {
      at += batch.next;
      continue;
    }
    if (batch.firstOffset > lastOffset) return { ...drained, ending: 'end' };
    drained.batches.push([batch.firstOffset, batch.lastOffset]);
    if (batch.hasRecords && batch.lastOffset >= fromOffset) {
      const fault = reader.unpack(piece, batch, fromOffset);
      if (fault !== '') return { ...drained, ending: `${fault} at ${at}` };
      for (;;) {
        const end = reader.write(readBuffer, 0, capacity);
        for (let frame = 0; frame < end;) {
          const record = plainRecordAt(readBuffer, frame);
          if (record.offset <= lastOffset) drained.records.push(record);
          frame += plainFrameLength(readBuffer, frame);
        }
        if (end > 0) continue;
        if (reader.needed === 0) break;
        if (reader.needed <= capacity) throw new Error(`a frame of ${reader.needed} bytes was not written`);
        capacity = reader.needed;
        if (capacity > readBuffer.length) readBuffer = new Uint8Array(capacity);
      }
      if (reader.fault !== '') return { ...drained, ending: `${reader.fault} at ${at}` };
    }
    at += batch.next;
  }
}

/** A copy of the bytes, with others behind them. */
function chunkOf(bytes: Uint8Array, kernel: Kernel | undefined): Uint8Array {
  if (kernel === undefined || bytes.length > kernel.packed.length) return Uint8Array.from(bytes);
  kernel.packed.fill(0xee, bytes.length, bytes.length + 64);
  kernel.packed.set(bytes);
  return kernel.packed;
}

function plainFrameLength(bytes: Uint8Array, at: number): number {
  return 64 + readU32(bytes, at + 48) + readU32(bytes, at + 52);
}

function plainRecordAt(bytes: Uint8Array, at: number): PlainRecord {
  const marks = readU32(bytes, at + 56);
  const payloadEnd = at + 64 + readU32(bytes, at + 52);
  const end = payloadEnd + readU32(bytes, at + 48);
  const headers: PlainHeader[] = [];
  for (let p = payloadEnd; p < end;) {
    const keyKind = bytes[p]!;
    const key = bytes.slice(p + 5, p + 5 + readU32(bytes, p + 1));
    p += 5 + key.length;
    const kind = bytes[p]!;
    const value = bytes.slice(p + 5, p + 5 + readU32(bytes, p + 1));
    p += 5 + value.length;
    headers.push({ keyKind, key, kind, value: kind === NULL_HEADER_KIND ? null : value });
  }
  const timestamp = readU64(bytes, at + 32);
  return {
    offset: Number(readU64(bytes, at + 24)),
    timestamp: (marks & MARK_NO_TIMESTAMP) === 0 ? timestamp : null,
    value: (marks & MARK_NULL_PAYLOAD) === 0 ? bytes.slice(at + 64, payloadEnd) : null,
    key: (marks & MARK_KEY_LAST) === 0 ? null : headers.pop()!.value,
    headers,
    marks,
  };
}
