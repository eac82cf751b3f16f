/**
 * Recorded segments that were cut or changed: the right records, or an error that names the place (docs/contract/logs.md §4).
 */
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import { Batch } from '../../../../src/engine/segment/batch.js';
import { FRAME_END, FRAME_NEEDS_BYTES, FRAME_TORN } from '../../../../src/engine/segment/frame.js';
import { kafkaReader } from '../../../../src/engine/segment/kafka/reader.js';
import { FUZZ_SUITE, fuzzSample, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { drainKafka, storedBatches } from '../../../support/kafka/kafka-drain.js';
import { KAFKA_PARTITIONS } from '../../../support/kafka/kafka-fixtures.js';
import { kafkaBatch, sealBatch, varint } from '../../../support/kafka/kafka-writer.js';
import { releaseTest } from '../../../support/release-test.js';
import { Seeded } from '../../../support/random/seeded.js';

const SEALED = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true };
const UNSEALED = { ...SEALED, sealed: false, verifyChecksums: false };

function isZero(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte === 0);
}

/** Positions of the whole batches of a segment, and of its end. */
function batchStarts(bytes: Uint8Array): number[] {
  return [0, ...storedBatches(bytes).map(({ next }) => next)];
}

const SEGMENTS = KAFKA_PARTITIONS.flatMap(({ name, segments }) =>
  segments.map(({ baseOffset, bytes }) => ({
    name: `${name} from ${baseOffset}`,
    bytes,
    starts: batchStarts(bytes),
  })),
);

describe('a segment that was cut at any byte', () => {
  it('is torn where the batch starts that is not there in full', () => {
    for (const { name, bytes, starts } of fuzzSample(SEGMENTS, 7)) {
      const batch = new Batch();
      for (const options of [SEALED, UNSEALED]) {
        const reader = kafkaReader(options);
        for (const [index, start] of starts.slice(0, -1).entries()) {
          const next = starts[index + 1]!;
          for (let cut = start; cut < next; cut += 1) {
            const status = reader.read(bytes, start, cut, cut - start, batch);
            // Zeros are what a preallocated file ends in.
            const isEnd = cut === start || (!options.sealed && isZero(bytes.subarray(start, cut)));
            const expected = isEnd ? FRAME_END : FRAME_TORN;
            if (status !== expected) throw new Error(`${name}, cut at ${cut}: status ${status}`);
            if (batch.start !== start) throw new Error(`${name}, cut at ${cut}: place ${batch.start}`);
          }
        }
      }
    }
  });

  it('is asked for further where more bytes exist', () => {
    for (const { bytes, starts } of SEGMENTS) {
      const reader = kafkaReader(SEALED);
      const batch = new Batch();
      const end = starts[1]!;
      const asked = Array.from({ length: end }, (_, cut) => {
        const status = reader.read(bytes, 0, cut, bytes.length, batch);
        return status === FRAME_NEEDS_BYTES ? batch.needed : status;
      });
      expect(asked).toEqual([...Array(17).fill(17), ...Array(end - 17).fill(end)]);
    }
  });
});

describe(`changed bytes of recorded segments (seed ${fuzzSeed(11)})`, FUZZ_SUITE, () => {
  const random = new Seeded(fuzzSeed(11));
  const rounds = fuzzScale(60, 20_000);

  it('are found by their checksum, or change no record', () => {
    for (const { name, bytes, starts } of SEGMENTS) {
      const whole = bytes.subarray(0, starts.at(-1));
      const right = drainKafka(SEALED, whole).records;
      for (let round = 0; round < rounds && starts.length > 1; round += 1) {
        const changed = Uint8Array.from(whole);
        const start = starts[random.below(starts.length - 1)]!;
        // Often in the header. The broker writes the first eight bytes, the offset, and no checksum covers them.
        const next = starts[starts.indexOf(start) + 1]!;
        const at = start + 8 + random.below(random.chance(0.3) ? 18 : next - start - 8);
        changed[at] = changed[at]! ^ (1 + random.below(255));
        const { records, ending } = drainKafka(SEALED, changed);
        const place = ending === 'end' ? changed.length : Number(/^[a-z_]+ at (\d+)$/.exec(ending)![1]);
        expect(place, `${name}, byte ${at}`).toBeOneOf([start, changed.length]);
        if (ending === 'end') expect(records.length).toBe(right.length);
        expect(records.every((record, index) => isDeepStrictEqual(record, right[index]))).toBe(true);
      }
    }
  });

  it('never throw, nor make offsets run back, where nobody looks at checksums', () => {
    for (const { bytes, starts } of SEGMENTS) {
      for (let round = 0; round < rounds && starts.length > 1; round += 1) {
        const changed = Uint8Array.from(bytes);
        const start = starts[random.below(starts.length - 1)]!;
        for (let count = 1 + random.below(3); count > 0; count -= 1) {
          changed[start + 8 + random.below(changed.length - start - 8)] = random.below(256);
        }
        const options = { ...SEALED, verifyChecksums: false, batchBytesMax: 2 ** 20 };
        const { batches, ending } = drainKafka(options, changed);
        expect(ending).toMatch(/^(end|(?:torn|[a-z_]+) at \d+)$/);
        for (const [first, last] of batches) expect(first).toBeLessThanOrEqual(last);
      }
    }
  });
});

describe('the end of a file that is still written to', () => {
  const whole = kafkaBatch({ records: [{ value: 'one' }, { value: 'two' }] });
  const next = kafkaBatch({ baseOffset: 2, records: [{ value: 'three' }] });
  const unwritten = Uint8Array.from(next);
  unwritten.fill(0, 70);
  const ending = (...parts: Uint8Array[]) => drainKafka(UNSEALED, Buffer.concat(parts)).ending;

  it('is the zeros of a preallocated file', () => {
    for (const length of [1, 16, 17, 5000]) expect(ending(whole, new Uint8Array(length))).toBe('end');
    const sealed = drainKafka(SEALED, Buffer.concat([whole, new Uint8Array(100)]));
    expect(sealed.ending).toBe(`length at ${whole.length}`);
  });

  it('is a batch of full length that is not written yet, whatever is missing of it', () => {
    for (let written = 1; written < next.length; written += 1) {
      const part = Uint8Array.from(next).fill(0, written);
      if (Buffer.from(part).equals(next)) continue;
      const isHeadZero = isZero(part.subarray(0, 17));
      const expected = isHeadZero ? 'end' : `torn at ${whole.length}`;
      expect(ending(whole, part), `${written} bytes`).toBe(expected);
      expect(ending(whole, part, new Uint8Array(3000)), `${written} bytes`).toBe(expected);
    }
  });

  it('is not a batch whose length has grown over the batches behind it', () => {
    const grown = Buffer.from(whole);
    grown.writeInt32BE(1000, 8);
    expect(ending(grown, next)).toBe('length at 0');
    expect(ending(grown, next, new Uint8Array(3000))).toBe('length at 0');
  });

  it('is not a whole batch that cannot be read', () => {
    expect(ending(whole, Uint8Array.from(next).with(16, 3))).toBe(`version at ${whole.length}`);
    expect(ending(kafkaBatch({ records: [{ value: 'one' }], recordCount: 5 }))).toBe('count at 0');
    const { bytes, starts } = SEGMENTS.find(({ name }) => name === 'magic1 from 0')!;
    const compressed = starts.findIndex((start) => (bytes[start + 17]! & 7) !== 0);
    const message = bytes.subarray(starts[compressed], starts[compressed + 1]);
    expect(drainKafka({ ...UNSEALED, batchBytesMax: 10 }, message).ending).toBe('unpacked_size at 0');
  });

  it('is no place for a broken batch with others behind it', () => {
    expect(ending(whole, unwritten, next)).toBe(`checksum at ${whole.length}`);
  });
});

describe('a batch that lies', () => {
  const batch = kafkaBatch({ records: [{ value: 'one' }, { value: 'two' }] });
  const endingOf = (bytes: Uint8Array) => drainKafka(SEALED, bytes).ending;
  const changed = (change: (view: DataView) => void) => {
    const bytes = Uint8Array.from(batch);
    change(new DataView(bytes.buffer));
    return sealBatch(bytes);
  };

  it('is refused for impossible lengths, offsets and counts', () => {
    expect(endingOf(changed((view) => view.setInt32(8, 48)))).toBe('length at 0');
    expect(endingOf(changed((view) => view.setInt32(8, -1)))).toBe('length at 0');
    expect(endingOf(changed((view) => view.setInt32(8, 2 ** 31 - 1)))).toBe('length at 0');
    expect(endingOf(changed((view) => view.setBigInt64(0, 2n ** 53n)))).toBe('offset at 0');
    expect(endingOf(changed((view) => view.setBigInt64(0, -1n)))).toBe('offset at 0');
    expect(endingOf(changed((view) => view.setInt32(23, -1)))).toBe('offset at 0');
    expect(endingOf(changed((view) => view.setInt32(57, -1)))).toBe('count at 0');
    expect(endingOf(changed((view) => view.setInt32(57, 2 ** 31 - 1)))).toBe('count at 0');
    expect(endingOf(changed((view) => view.setInt32(57, 1)))).toBe('count at 0');
    const many = kafkaBatch({ records: [{ value: 'one' }], recordCount: 2 ** 31 - 1, lastOffset: 2 ** 31 - 2 });
    expect(endingOf(many)).toBe('count at 0');
  });

  it('is refused for another version or codec', () => {
    expect(endingOf(changed((view) => view.setUint8(16, 3)))).toBe('version at 0');
    for (const codec of [5, 6, 7]) expect(endingOf(changed((view) => view.setInt16(21, codec)))).toBe('codec at 0');
  });

  it('is refused for records that leave it or stand in no order', () => {
    const endingWith = (...record: (number | Uint8Array)[]) => {
      const parts = record.map((part) => (typeof part === 'number' ? varint(part) : part));
      return endingOf(kafkaBatch({ records: [{ value: '' }], codec: [0, () => Buffer.concat(parts)] }));
    };
    expect(endingWith(6, 0, 0, 0, -1, -1, 0)).toBe('end');
    expect(endingWith(2 ** 31 - 1, 0, 0, 0, -1, -1, 0)).toBe('length at 0');
    expect(endingWith(-1, 0, 0, 0, -1, -1, 0)).toBe('length at 0');
    expect(endingWith(6, 0, 0, 1, -1, -1, 0)).toBe('order at 0');
    expect(endingWith(6, 0, 0, -1, -1, -1, 0)).toBe('order at 0');
    // Key, value and headers that are longer than the record, shorter, or less than nothing.
    for (const fields of [
      [5, -1, 0],
      [-2, -1, 0],
      [-1, 5, 0],
      [-1, -2, 0],
      [-1, -1, 1],
      [-1, -1, -1],
      [-1, 0, 0, 0],
    ]) {
      expect(endingWith(3 + fields.length, 0, 0, 0, ...fields.slice(0, 3)), `${fields}`).toBe('length at 0');
    }
    expect(endingWith(10, 0, 0, 0, -1, -1, varint(2 ** 31 - 1))).toBe('length at 0');
    expect(endingWith(Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff))).toBe('length at 0');
  });

  releaseTest('has no room for millions of headers in one record', () => {
    const count = 7_000_000;
    const headers = Uint8Array.from({ length: 2 * count }, (_, index) => index % 2);
    const content = Buffer.concat([Uint8Array.of(0, 0, 0), varint(-1), varint(-1), varint(count), headers]);
    const record = Buffer.concat([varint(content.length), content]);
    expect(endingOf(kafkaBatch({ records: [{ value: '' }], codec: [0, () => record] }))).toBe('unpacked_size at 0');
  });
});
