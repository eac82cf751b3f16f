/**
 * Where a read of a Kafka partition begins: near the wanted record by the broker's indexes, and never behind it,
 * whatever the indexes hold.
 */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import type { StartInput } from '../../../src/api/scan-request.js';
import { kafkaBatch, sealBatch } from '../../support/kafka/kafka-writer.js';
import { listed } from '../../support/segment/listed-partition.js';
import { Seeded } from '../../support/random/seeded.js';

/** Batches between two entries of an index. */
const INTERVAL = 4;
const BATCHES_A_SEGMENT = 40;

interface WrittenBatch {
  readonly segment: number;
  readonly position: number;
  readonly lastOffset: number;
  /** Milliseconds. */
  readonly maxTimestamp: number;
}

interface IndexFiles {
  index: Buffer;
  timeindex: Buffer;
}

let store = '';
beforeEach(() => {
  store = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-places-')));
});
afterEach(() => rmSync(store, { recursive: true }));

/** Writes three segments with indexes as a broker does, which `damage` may change. Times go up and down. */
function writeLog(random: Seeded, damage: (files: IndexFiles) => void = () => {}): readonly WrittenBatch[] {
  const folder = join(store, 'orders-0');
  mkdirSync(folder, { recursive: true });
  const written: WrittenBatch[] = [];
  let offset = 0;
  for (let segment = 0; segment < 3; segment += 1) {
    const baseOffset = offset;
    const log: Uint8Array[] = [];
    const files = { index: Buffer.alloc(0), timeindex: Buffer.alloc(0) };
    let latest = { time: -1, offset: 0 };
    for (let position = 0; log.length < BATCHES_A_SEGMENT;) {
      const batch = kafkaBatch({ baseOffset: offset, records: [{ value: 'a' }, { value: 'b' }] });
      const maxTimestamp = 1000 + 10 * written.length + random.below(60);
      new DataView(batch.buffer, batch.byteOffset).setBigInt64(35, BigInt(maxTimestamp));
      const lastOffset = offset + 1;
      written.push({ segment: baseOffset, position, lastOffset, maxTimestamp });
      if (maxTimestamp > latest.time) latest = { time: maxTimestamp, offset: lastOffset };
      if (log.length % INTERVAL === INTERVAL - 1) {
        const entry = Buffer.alloc(20);
        entry.writeInt32BE(lastOffset - baseOffset, 0);
        entry.writeInt32BE(position, 4);
        entry.writeBigInt64BE(BigInt(latest.time), 8);
        entry.writeInt32BE(latest.offset - baseOffset, 16);
        files.index = Buffer.concat([files.index, entry.subarray(0, 8)]);
        files.timeindex = Buffer.concat([files.timeindex, entry.subarray(8)]);
      }
      log.push(sealBatch(batch));
      position += batch.length;
      offset += 2;
    }
    // The newest ones are allocated ahead.
    if (segment === 2)
      for (const kind of ['index', 'timeindex'] as const) files[kind] = Buffer.concat([files[kind], Buffer.alloc(96)]);
    damage(files);
    writeFileSync(join(folder, fileNameOf(baseOffset)), Buffer.concat(log));
    writeFileSync(join(folder, fileNameOf(baseOffset, 'index')), files.index);
    writeFileSync(join(folder, fileNameOf(baseOffset, 'timeindex')), files.timeindex);
  }
  return written;
}

/** How many batches a read passes before the first wanted one; negative if it begins behind it. */
function batchesPassed(
  written: readonly WrittenBatch[],
  start: StartInput,
  isWanted: (batch: WrittenBatch) => boolean,
): number {
  const partition = listed(new Stores({ data: { folder: store, layout: 'kafka' } }), 'data/orders/0', {
    starts: [start],
  });
  const { baseOffset, startsAt = 0, length } = partition.segments[0]!;
  const isAtEnd = startsAt === length;
  const begin = isAtEnd
    ? written.length
    : written.findIndex(({ segment, position }) => segment === baseOffset && position === startsAt);
  expect(begin).toBeGreaterThanOrEqual(0);
  const first = written.findIndex(isWanted);
  return (first < 0 ? written.length : first) - begin;
}

function passedByOffset(written: readonly WrittenBatch[], offset: number): number {
  return batchesPassed(written, { offset }, ({ lastOffset }) => lastOffset >= offset);
}

function passedByTime(written: readonly WrittenBatch[], ms: number): number {
  return batchesPassed(written, { timestamp: ms * 1000 }, ({ maxTimestamp }) => maxTimestamp >= ms);
}

describe('a start in the middle of a log', () => {
  it('is near the wanted offset, in whatever segment it is', () => {
    const written = writeLog(new Seeded(1));
    for (let offset = 0; offset < 240; offset += 3) {
      const passed = passedByOffset(written, offset);
      expect(passed, `offset ${offset}`).toBeGreaterThanOrEqual(0);
      expect(passed, `offset ${offset}`).toBeLessThanOrEqual(INTERVAL);
    }
  });

  it('is the first record that is not older than the wanted time, though times go up and down', () => {
    const written = writeLog(new Seeded(2));
    for (let ms = 990; ms < 2300; ms += 17) expect(passedByTime(written, ms), `${ms} ms`).toBe(0);
  });

  it('is the last record, and not one before the last batch', () => {
    const written = writeLog(new Seeded(3));
    expect(batchesPassed(written, 'last', ({ lastOffset }) => lastOffset === 239)).toBe(0);
  });

  it('is never behind the wanted record, whatever the indexes hold', () => {
    const random = new Seeded(4);
    for (let round = 0; round < 20; round += 1) {
      const written = writeLog(random, (files) => {
        for (const kind of ['index', 'timeindex'] as const) {
          const bytes = files[kind];
          for (let count = random.below(6); count > 0; count -= 1)
            bytes[random.below(bytes.length)] = random.below(256);
          files[kind] = bytes.subarray(0, random.chance(0.3) ? random.below(bytes.length) : bytes.length);
        }
      });
      for (let count = 0; count < 6; count += 1) {
        expect(passedByOffset(written, random.below(240))).toBeGreaterThanOrEqual(0);
        expect(passedByTime(written, 990 + random.below(1300))).toBeGreaterThanOrEqual(0);
      }
    }
  });
});
