/**
 * Runs of Kafka batches, which the kernel reads in one call, against the portable reader. Both must give the same
 * frames at the same places, and end in the same way.
 */
import { isDeepStrictEqual } from 'node:util';
import { gzipSync } from 'node:zlib';
import { compressFrameSync } from 'lz4-napi';
import { compressSync as compressSnappy } from 'snappy';
import { describe, expect, it } from 'vitest';
import type { ReaderOptions } from '../../../src/engine/segment/frame.js';
import { CONTROL_BIT, LOG_APPEND_TIME_BIT, TRANSACTIONAL_BIT } from '../../../src/engine/segment/kafka/layout.js';
import { kafkaReader } from '../../../src/engine/segment/kafka/reader.js';
import {
  type CursorMark,
  type CursorOptions,
  startMark,
  WHOLE_SEGMENT,
} from '../../../src/engine/source/cursor-place.js';
import { CURSOR_DAMAGED, CURSOR_FRAME, CURSOR_SKIPPED, CURSOR_TORN } from '../../../src/engine/source/cursor-status.js';
import { FrameCursor } from '../../../src/engine/source/frame-cursor.js';
import { ReadBuffer } from '../../../src/engine/source/read-buffer.js';
import { FUZZ_SUITE, fuzzSample, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { KAFKA_PARTITIONS } from '../../support/kafka/kafka-fixtures.js';
import {
  kafkaBatch,
  type KafkaBatchInput,
  kafkaMessage,
  type KafkaRecordInput,
  sealBatch,
  snappyInBlocks,
} from '../../support/kafka/kafka-writer.js';
import { newKernel } from '../../support/kernel.js';
import { Seeded } from '../../support/random/seeded.js';
import { piecewiseSource } from '../../support/segment/segment-drain.js';

type Codec = NonNullable<KafkaBatchInput['codec']>;
const CODECS: readonly Codec[] = [
  [0, (bytes) => bytes],
  [2, (bytes) => compressSnappy(bytes)],
  [2, (bytes) => snappyInBlocks(bytes, 40)],
  [3, (bytes) => compressFrameSync(Buffer.from(bytes))],
];
const GZIP: Codec = [1, (bytes) => gzipSync(bytes)];

const BY_KERNEL = new FrameCursor(new ReadBuffer(undefined, newKernel()));
const PORTABLE = new FrameCursor(new ReadBuffer());

interface Reading {
  readonly reader?: Partial<ReaderOptions>;
  readonly options?: Partial<CursorOptions>;
  readonly mark?: CursorMark;
  readonly runEnd?: number;
}

/** Reads the log to its end. `pauses` are the cursor's positions at each CURSOR_SKIPPED. */
function read(cursor: FrameCursor, log: Uint8Array, { reader, options, mark = startMark(), runEnd }: Reading) {
  const { kernel, unpacked } = cursor;
  const given = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true, kernel, unpacked, ...reader };
  cursor.open(
    piecewiseSource(log),
    kafkaReader(given),
    { ...WHOLE_SEGMENT, mayBeTorn: !given.sealed, ...options },
    mark,
  );
  if (runEnd !== undefined) cursor.endRunsAt(runEnd);
  const records = [];
  const pauses: number[] = [];
  for (;;) {
    const status = cursor.next();
    const next = startMark();
    cursor.saveNext(next);
    if (status === CURSOR_SKIPPED) {
      pauses.push(next.position);
    } else if (status === CURSOR_FRAME) {
      const { offset, frameStart, frameEnd } = cursor.frame;
      const frame = Buffer.from(cursor.bytes.subarray(frameStart, frameEnd)).toString('latin1');
      records.push({ offset, frame, position: cursor.framePosition, next });
    } else {
      const damage = `${cursor.fault} at ${cursor.damagePosition}`;
      const ending = status === CURSOR_DAMAGED ? damage : status === CURSOR_TORN ? `torn ${cursor.tornBytes}` : 'end';
      return { pauses, found: { records, ending, reached: next.previousOffset } };
    }
  }
}

/** Returns what both engines found, and how many batch ends the kernel went past without a pause. */
function readBoth(log: Uint8Array, reading: Reading = {}) {
  const byKernel = read(BY_KERNEL, log, reading);
  const portable = read(PORTABLE, log, reading);
  if (!isDeepStrictEqual(byKernel.found, portable.found)) expect(byKernel.found).toEqual(portable.found);
  return { ...byKernel.found, joined: portable.pauses.length - byKernel.pauses.length };
}

/** Batches of two records each, one for each codec given. */
function batchesOf(codecs: readonly Codec[]): Uint8Array[] {
  const records = [{ key: 'k', value: 'one one one one', headers: [['agdx.ct', '1']] as const }, { value: null }];
  return codecs.map((codec, index) => kafkaBatch({ baseOffset: 2 * index, records, codec }));
}

describe('ordinary batches', () => {
  const batches = batchesOf([...CODECS, ...CODECS]);
  const log = Buffer.concat(batches);

  it('are read in one run after the first, in each codec that the kernel has', () => {
    expect(readBoth(log)).toMatchObject({ ending: 'end', reached: 15, joined: batches.length - 2 });
  });

  it('are not read in a run past the position where the caller wants a pause', () => {
    const ends = batches.map((_, index) => Buffer.concat(batches.slice(0, index + 1)).length);
    for (const runEnd of [ends[3]!, ends[4]! - 1]) {
      expect(read(BY_KERNEL, log, { runEnd }).pauses).toEqual([ends[0], ...ends.slice(3)]);
    }
  });

  it('end at a batch that unpacks to more than the limit', () => {
    for (const codec of CODECS.slice(1)) {
      const large = kafkaBatch({ baseOffset: 16, records: [{ value: 'x'.repeat(1000) }], codec });
      const { ending } = readBoth(Buffer.concat([log, large]), { reader: { batchBytesMax: 1000 } });
      expect(ending).toBe(`unpacked_size at ${log.length}`);
    }
  });

  it('may unpack to more than a run has room for', () => {
    const large = kafkaBatch({ baseOffset: 16, records: [{ value: 'x'.repeat(600_000) }], codec: CODECS[3]! });
    const headers = Array.from({ length: 4000 }, () => ['', ''] as const);
    const records = Array.from({ length: 40 }, () => ({ value: '', headers }));
    const growing = kafkaBatch({ baseOffset: 17, records, codec: CODECS[3]! });
    expect(readBoth(Buffer.concat([log, large, growing]))).toMatchObject({ ending: 'end', reached: 56 });
  });
});

describe('a damaged run', FUZZ_SUITE, () => {
  const batches = batchesOf([CODECS[0]!, ...CODECS, CODECS[0]!]);
  const log = Buffer.concat(batches);
  const READINGS: readonly Reading[] = [{}, { reader: { verifyChecksums: false } }, { reader: { sealed: false } }];

  it('ends as it does without the kernel, whichever bit is flipped', () => {
    for (const bit of fuzzSample(Array(8 * log.length).keys(), 7)) {
      const changed = Uint8Array.from(log);
      changed[bit >> 3]! ^= 1 << (bit & 7);
      for (const reading of READINGS) readBoth(changed, reading);
    }
  });

  it("ends at a Snappy block whose length is padded beyond the format's five bytes", () => {
    const pad = (block: Uint8Array) => Uint8Array.of(block[0]! | 0x80, ...Array(4).fill(0x80), 0, ...block.subarray(1));
    const padded: Codec = [2, (bytes) => pad(compressSnappy(bytes))];
    expect(readBoth(Buffer.concat(batchesOf([CODECS[0]!, padded]))).records).toHaveLength(2);
  });

  it('ends as it does without the kernel, wherever it is cut', () => {
    for (const length of fuzzSample(log.keys(), 3)) {
      for (const reading of READINGS) readBoth(log.subarray(0, length), reading);
      readBoth(Uint8Array.from(log).fill(0, length), { reader: { sealed: false } });
    }
  });
});

describe(`logs of all kinds (seed ${fuzzSeed(28)})`, FUZZ_SUITE, () => {
  const random = new Seeded(fuzzSeed(28));
  const text = (most: number) => 'abcdefgh'.repeat(1 + most / 8).slice(random.below(8), random.below(most));
  const orNull = (value: string) => (random.chance(0.2) ? null : value);

  function randomRecord(): KafkaRecordInput {
    const header = () =>
      [random.pick(['', 'a', 'agdx.ct', 'agdx.sid']), orNull(random.pick(['7', '700', text(300)]))] as const;
    return {
      key: orNull(text(20)),
      value: orNull(text(random.pick([40, 700, 700, 9000]))),
      headers: Array.from({ length: random.below(3) }, header),
      timestamp: random.chance(0.01) ? -1 : random.below(2 ** 40),
    };
  }

  /** Mostly ordinary, but with every reason to end a run. */
  function randomBatch(baseOffset: number, count: number): Uint8Array {
    if (count === 1 && random.chance(0.1)) return kafkaMessage(1, baseOffset, { value: text(40) });
    const batch = kafkaBatch({
      baseOffset,
      lastOffset: baseOffset + count - 1,
      records: Array.from({ length: random.chance(0.05) ? random.below(count) : count }, randomRecord),
      codec: random.chance(0.05) ? GZIP : random.pick(CODECS),
      attributes: random.chance(0.3) ? random.pick([LOG_APPEND_TIME_BIT, TRANSACTIONAL_BIT, CONTROL_BIT]) : 0,
      producerId: 7n,
    });
    if (random.chance(0.01)) batch[21 + random.below(batch.length - 21)] = random.below(256);
    return sealBatch(batch);
  }

  it('are read alike with any limits, and from any place', () => {
    let joined = 0;
    for (let round = 0; round < fuzzScale(1000, 50_000); round += 1) {
      const first = random.pick([0, 5, 2 ** 40, Number.MAX_SAFE_INTEGER - 150]);
      let next = first;
      const batches = Array.from({ length: 30 }, () => {
        const count = 1 + random.below(8);
        next += count + (random.chance(0.03) && next > first ? random.pick([-1, 1, 9]) : 0);
        return randomBatch(next - count, count);
      });
      const log = Buffer.concat(batches);
      const offset = () => first + random.below(next - first);
      const sometimes = <Some>(some: Some) => (random.chance(0.2) ? some : {});
      const reader = {
        sealed: random.chance(0.5),
        ...sometimes({ logStart: offset() }),
        ...sometimes({ aborted: [{ producerId: 7n, firstOffset: offset(), lastOffset: next }] }),
      };
      const options = {
        ...sometimes({ lastOffset: offset() }),
        ...sometimes({ wantedFrom: offset() }),
        ...sometimes({ firstOffset: random.pick([first, offset()]) }),
        ...sometimes({ endsBefore: random.pick([next, offset()]) }),
      };
      const whole = readBoth(log, { reader, options });
      joined += whole.joined;
      if (whole.records.length > 0) readBoth(log, { reader, options, mark: random.pick(whole.records).next });
    }
    expect(joined).toBeGreaterThan(fuzzScale(3000));
  });

  it('are read alike if a broker wrote them', () => {
    const readings = KAFKA_PARTITIONS.flatMap(({ segments, logStart, aborted }) =>
      segments.map(({ bytes }) => readBoth(bytes, { reader: { sealed: false, logStart, aborted } })),
    );
    expect(readings.some(({ joined }) => joined > 0)).toBe(true);
  });
});
