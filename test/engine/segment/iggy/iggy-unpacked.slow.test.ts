/**
 * Iggy's layouts that are unpacked, frames with an early header and batches: the records are those that the makers' own
 * client reads, and what is wrong is named by its place.
 */
import { describe, expect, it } from 'vitest';
import type { BatchReader } from '../../../../src/engine/segment/batch.js';
import type { ReaderOptions } from '../../../../src/engine/segment/frame.js';
import { decodeHeaderBlock } from '../../../../src/engine/segment/header-block.js';
import { recogniseIggy, recogniseIggyPolled } from '../../../../src/engine/segment/iggy/layout.js';
import { createIggyPolledReader, createIggyReader } from '../../../../src/engine/segment/iggy/readers.js';
import { encodeIggySegment, type IggyRecord } from '../../../support/segment/iggy-frames.js';
import { drainBatches, latin1 } from '../../../support/segment/iggy-drain.js';
import { fixtureBytes, recordedPartitions, recordedReplies, recordOf } from '../../../support/segment/iggy-fixtures.js';
import {
  earlyHeaders,
  encodeBatch,
  encodeEarlySegment,
  encodeReply,
  join,
} from '../../../support/segment/iggy-writer.js';

const OPTIONS: ReaderOptions = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: false };

function drain(bytes: Uint8Array, options: Partial<ReaderOptions> = {}, room?: number, from?: number) {
  const reader = createIggyReader(recogniseIggy({ bytes: bytes, length: bytes.length })!, { ...OPTIONS, ...options });
  return drainBatches(reader as BatchReader, bytes, room, from);
}

function drainReply(bytes: Uint8Array, options: Partial<ReaderOptions> = {}) {
  const reader = createIggyPolledReader(recogniseIggyPolled({ bytes: bytes, length: bytes.length }), {
    ...OPTIONS,
    ...options,
  });
  return drainBatches(reader as BatchReader, bytes);
}

const framesOf = (records: readonly IggyRecord[]) => records.map((record) => latin1(encodeIggySegment([record])));

const [FRAMES_PARTITION, , BATCHES_PARTITION] = recordedPartitions();
/** Servers before 0.7 knew only text as keys of headers. */
const RECORDS = FRAMES_PARTITION!.expected.map((record) =>
  recordOf({ ...record, headers: record.headers.filter(({ key }) => key.kind === 'String') }),
);
const BATCH_RECORDS = BATCHES_PARTITION!.expected.map(recordOf);
const EARLY = encodeEarlySegment(RECORDS.map((record) => ({ ...record, headers: earlyHeaders(record.headers!) })));
const BATCHES = BATCHES_PARTITION!.files[0]!.bytes;

describe('the segments that tests write', () => {
  it('are, byte for byte, those that servers wrote', () => {
    const batches = [0, 12, 24, 36, 48].map((first) =>
      encodeBatch({ records: BATCH_RECORDS.slice(first, first + 12) }),
    );
    expect(latin1(join(batches))).toBe(latin1(BATCHES));
    const encoded = fixtureBytes('protocol-0.12.2-encoded/producer-section.log');
    const view = new DataView(encoded.buffer, 745);
    const producer = {
      id: view.getBigUint64(56, true),
      epoch: view.getUint16(64, true),
      sequence: view.getUint32(68, true),
    };
    const records = recordedPartitions().at(-1)!.expected.map(recordOf);
    const written = [
      encodeBatch({ records: records.slice(0, 5) }),
      encodeBatch({ records: records.slice(5), producer }),
    ];
    expect(latin1(join(written))).toBe(latin1(encoded));
  });
});

describe('unpacked records', () => {
  it('are those that the official client reads', () => {
    for (const { files, expected } of recordedPartitions().slice(2)) {
      for (const options of [{}, { verifyChecksums: true }, { isGapless: true }]) {
        const drained = files.map(({ bytes }) => drain(bytes, options));
        expect(drained.map(({ ending }) => ending)).toEqual(files.map(() => 'end'));
        expect(drained.flatMap(({ frames }) => frames)).toEqual(framesOf(expected.map(recordOf)));
      }
    }
  });

  it('are the same from segments of 0.5 and 0.6, their header blocks too', () => {
    for (const options of [{}, { verifyChecksums: true }, { isGapless: true }]) {
      expect(drain(EARLY, options)).toEqual({ frames: framesOf(RECORDS), skippedBytes: 0, ending: 'end' });
    }
  });

  it('are the same however little room there is for them', () => {
    for (const room of [64, 700, 1_000, 5_000]) {
      expect(drain(EARLY, {}, room).frames).toEqual(framesOf(RECORDS));
      expect(drain(BATCHES, {}, room).frames).toEqual(framesOf(BATCH_RECORDS));
    }
  });

  it('begin where they are wanted from', () => {
    for (const from of [1, 11, 12, 30, 59, 60]) {
      expect(drain(EARLY, {}, 900, from).frames).toEqual(framesOf(RECORDS.slice(from)));
      expect(drain(BATCHES, {}, 900, from).frames).toEqual(framesOf(BATCH_RECORDS.slice(from)));
    }
  });

  it('carry the origin timestamp over where its lower half is full', () => {
    const originTimestamp = 2n ** 50n + 2n ** 32n - 1n;
    const records = [originTimestamp, originTimestamp + 2n ** 32n - 1n].map((time, index) => ({
      offset: 2 ** 52 + index,
      payload: new Uint8Array(3),
      timestamp: 2n ** 50n + 5n,
      originTimestamp: time,
    }));
    expect(drain(encodeBatch({ records })).frames).toEqual(framesOf(records));
  });
});

describe('a header block of 0.5 that breaks off', () => {
  it('is malformed as a plain one, wherever it is cut', () => {
    const block = earlyHeaders(RECORDS[0]!.headers!);
    const ends = new Set([0]);
    for (let at = 0; at < block.length; ends.add(at)) {
      at += 4 + block[at]!;
      at += 5 + block[at + 1]!;
    }
    for (let length = 0; length <= block.length; length += 1) {
      const record = { ...RECORDS[0]!, headers: block.subarray(0, length) };
      const frame = new Uint8Array(Buffer.from(drain(encodeEarlySegment([record])).frames[0]!, 'latin1'));
      const decoded = decodeHeaderBlock(frame, 64 + record.payload.length, frame.length);
      expect(decoded !== undefined, `${length} bytes`).toBe(ends.has(length));
    }
  });
});

describe('replies with batches', () => {
  it('hold the records that the official client reads, slices of batches included', () => {
    const { bytes, expected } = recordedReplies()[1]!;
    expect(drainReply(bytes, { verifyChecksums: true })).toEqual({
      frames: framesOf(expected.map(recordOf)),
      skippedBytes: 0,
      ending: 'end',
    });
  });

  it('are read behind either prefix, and in the early layout', () => {
    for (const [prefixBytes, stored, records] of [
      [16, BATCHES, BATCH_RECORDS],
      [40, BATCHES, BATCH_RECORDS],
      [16, EARLY, RECORDS],
    ] as const) {
      expect(drainReply(encodeReply(prefixBytes, 0, 59, 60, stored))).toMatchObject({
        frames: framesOf(records),
        ending: 'end',
      });
    }
  });

  it('announce the current offset', () => {
    const body = encodeReply(40, 0, 2 ** 33 + 5, 60, BATCHES);
    const reader = createIggyPolledReader(
      recogniseIggyPolled({ bytes: body, length: body.length }),
      OPTIONS,
    ) as BatchReader;
    drainBatches(reader, body);
    expect(reader.announcedOffset).toBe(2 ** 33 + 5);
  });

  it('are refused with another partition, and with more or fewer records than counted', () => {
    expect(drainReply(encodeReply(40, 3, 59, 60, BATCHES)).ending).toBe('partition at 0');
    expect(drainReply(encodeReply(16, 0, 59, 59, BATCHES)).ending).toBe('count at 12264');
    expect(drainReply(encodeReply(16, 0, 59, 61, BATCHES)).ending).toBe('count at 12264');
    expect(drainReply(encodeReply(16, 0, 59, 20, BATCHES))).toMatchObject({ ending: 'count at 3247' });
    expect(drainReply(encodeReply(40, 0, 59, 0, new Uint8Array(0))).ending).toBe('end');
  });
});

describe('a batch that is wrong', () => {
  /** The second of the recorded batches begins here, its first frame 256 bytes on. */
  const SECOND = 3_231;

  function changed(change: (view: DataView) => void): Uint8Array {
    const bytes = BATCHES.slice();
    change(new DataView(bytes.buffer, SECOND));
    return bytes;
  }

  it('is named by its first byte and by what is wrong', () => {
    const cases: [string, (view: DataView) => void][] = [
      ['length', (view) => view.setUint32(32, 303, true)],
      ['unpacked_size', (view) => view.setUint32(36, 1, true)],
      ['reserved', (view) => view.setUint8(255, 1)],
      ['reserved', (view) => view.setUint8(256 + 47, 1)],
      ['version', (view) => view.setUint8(52, 2)],
      ['count', (view) => view.setUint32(48, 11, true)],
      ['length', (view) => view.setUint32(256 + 36, 1_000_000, true)],
      ['order', (view) => view.setUint32(256 + 24, 1, true)],
      ['offset', (view) => view.setUint32(12, 2 ** 21, true)],
    ];
    for (const [fault, change] of cases) {
      expect(drain(changed(change))).toMatchObject({ ending: `${fault} at ${SECOND}` });
    }
  });

  it('shows in its checksums, every byte of it', () => {
    for (let at = 0; at < 700; at += at < 60 ? 1 : 13) {
      const bytes = changed((view) => view.setUint8(at, view.getUint8(at) ^ 0x10));
      const { frames, ending } = drain(bytes, { verifyChecksums: true });
      expect(frames.length, `byte ${at}`).toBe(12);
      expect(ending, `byte ${at}`).toMatch(new RegExp(`^([a-z_]+ at ${SECOND}|torn ${BATCHES.length - SECOND})$`));
    }
  });

  it('is torn where the segment ends inside it', () => {
    for (const length of [1, 255, 256, 1_000, 3_059]) {
      expect(drain(BATCHES.subarray(0, SECOND + length)).ending).toBe(`torn ${length}`);
    }
  });

  it('is too large above the bound that is given, and says so', () => {
    expect(drain(BATCHES, { batchBytesMax: 3_100 }).ending).toBe('unpacked_size at 0');
  });
});
