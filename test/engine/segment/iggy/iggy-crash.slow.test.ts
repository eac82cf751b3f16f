/**
 * What a crash or a rotten disk does to a broker's own files, in every layout: no record is invented, and none is lost without
 * a word (docs/contract/logs.md §4).
 */
import { describe, expect, it } from 'vitest';
import { encodeIggySegment, type IggyRecord } from '../../../support/segment/iggy-frames.js';
import { readIggyFiles } from '../../../support/segment/iggy-files.js';
import { encodeBatch, encodeEarlySegment, join } from '../../../support/segment/iggy-writer.js';
import { newKernel } from '../../../support/kernel.js';

const TIME = 1_767_225_600_000_000n;

function record(offset: number, payload: Uint8Array = new Uint8Array(40 + offset).fill(offset)): IggyRecord {
  return { offset, payload, id: BigInt(offset) + 1n, timestamp: TIME, originTimestamp: TIME, hasChecksum: true };
}

const kernel = newKernel();
const ENGINES = [
  { engine: 'kernel', kernel },
  { engine: 'walker', kernel: undefined },
];
const LAYOUTS: { layout: string; encode: (records: readonly IggyRecord[]) => Uint8Array }[] = [
  { layout: 'early frames', encode: encodeEarlySegment },
  { layout: 'frames', encode: encodeIggySegment },
  { layout: 'batches', encode: (records) => encodeBatch({ records }) },
];
const CASES = LAYOUTS.flatMap((layout) => ENGINES.map((engine) => ({ ...layout, ...engine })));

describe.each(CASES)('$layout with the $engine', ({ encode, kernel: ownKernel }) => {
  const engine = { kernel: ownKernel };
  /** One stored piece for each record: a frame, or a batch of one. */
  const pieces = [0, 1, 2, 3, 4].map((offset) => encode([record(offset)]));
  const [first, second, third, fourth, fifth] = pieces as [Uint8Array, Uint8Array, Uint8Array, Uint8Array, Uint8Array];
  const files = (...bytes: Uint8Array[]) => [{ baseOffset: 0, bytes: join(bytes) }];
  const rotten = (bytes: Uint8Array, at: number) => bytes.with(at, bytes[at]! ^ 0x20);

  it('a piece of a record is stepped over where its offset comes again, however long it is', () => {
    for (let length = 1; length < third.length; length += 7) {
      const piece = third.subarray(0, length);
      for (const isLastSealed of [false, true]) {
        const read = readIggyFiles(files(first, second, piece, third, fourth), { ...engine, isLastSealed });
        expect(read).toMatchObject({ offsets: [0, 1, 2, 3], skippedBytes: length, ending: 'end' });
      }
    }
  });

  it('the same holds for a piece at the start of a file, and for several', () => {
    const piece = first.subarray(0, 90);
    expect(readIggyFiles(files(piece, first, second), engine)).toMatchObject({ offsets: [0, 1], ending: 'end' });
    const read = readIggyFiles(files(first, second.subarray(0, 61), second.subarray(0, 80), second, third), engine);
    expect(read).toMatchObject({ offsets: [0, 1, 2], skippedBytes: 141, ending: 'end' });
  });

  it('a record that rotted is damage, named by its place', () => {
    for (let at = 0; at < second.length; at += 5) {
      const read = readIggyFiles(files(first, rotten(second, at), third, fourth), engine);
      expect(read.offsets, `byte ${at}`).toEqual([0]);
      expect(read.ending, `byte ${at}`).toMatch(new RegExp(`^[a-z_]+ in 0 at ${first.length}$`));
    }
  });

  it('several that rotted are damage too', () => {
    const read = readIggyFiles(files(first, rotten(second, 8), rotten(third, third.length - 1), fourth), engine);
    expect(read).toMatchObject({ offsets: [0], ending: `checksum in 0 at ${first.length}` });
  });

  it('the last record of the file that is written to is not there yet while it is incomplete or wrong', () => {
    for (let length = 1; length < third.length; length += 7) {
      const read = readIggyFiles(files(first, second, third.subarray(0, length)), engine);
      expect(read).toMatchObject({ offsets: [0, 1], skippedBytes: 0, ending: `torn ${length}` });
    }
    const zeros = new Uint8Array(4096);
    for (const tail of [rotten(third, 9), rotten(third, third.length - 1), zeros]) {
      expect(readIggyFiles(files(first, second, tail), engine).ending).toBe(`torn ${tail.length}`);
    }
  });

  it('a piece at the end of a finished file is stepped over if the next file begins with its offset', () => {
    const bytes = join([first, second, third.subarray(0, 70)]);
    const next = { baseOffset: 2, bytes: join([third, fourth]) };
    const read = readIggyFiles([{ baseOffset: 0, bytes }, next], engine);
    expect(read).toMatchObject({ offsets: [0, 1, 2, 3], skippedBytes: 70, ending: 'end' });
    const later = { baseOffset: 3, bytes: join([fourth, fifth]) };
    expect(readIggyFiles([{ baseOffset: 0, bytes }, later], engine)).toMatchObject({
      offsets: [0, 1],
      ending: 'gap in 3 at 0',
    });
  });

  it('a finished file without the record that its name says is damage', () => {
    const next = { baseOffset: 1, bytes: join([second, third]) };
    for (const [bytes, ending] of [
      [first.subarray(0, 70), 'torn in 0 at 0'],
      [new Uint8Array(0), 'name in 0 at 0'],
    ] as const) {
      expect(readIggyFiles([{ baseOffset: 0, bytes }, next], engine)).toMatchObject({ offsets: [], ending });
    }
  });

  it('a file in a layout that nobody knows is damage, never a log that ends', () => {
    const unknown = Uint8Array.from({ length: 5_000 }, (_, index) => 1 + ((index * 31) % 250));
    for (const isLastSealed of [false, true]) {
      const read = readIggyFiles([{ baseOffset: 0, bytes: unknown }], { ...engine, isLastSealed });
      expect(read).toMatchObject({ offsets: [], ending: 'length in 0 at 0' });
    }
  });

  it('an offset that is missing is damage, in a file and between two', () => {
    expect(readIggyFiles(files(first, second, fourth), engine)).toMatchObject({
      offsets: [0, 1],
      ending: `gap in 0 at ${first.length + second.length}`,
    });
    const missing = [
      { baseOffset: 0, bytes: join([first, second]) },
      { baseOffset: 4, bytes: fifth },
    ];
    expect(readIggyFiles(missing, engine)).toMatchObject({ offsets: [0, 1], ending: 'gap in 4 at 0' });
    const renamed = [{ baseOffset: 1, bytes: join([first, second]) }];
    expect(readIggyFiles(renamed, engine)).toMatchObject({ offsets: [], ending: 'name in 1 at 0' });
  });

  it('records inside a torn payload are none of the log', () => {
    const inner = join([0, 1].map((offset) => encode([record(offset)])));
    const carrier = encode([record(2, join([inner, new Uint8Array(100)]))]);
    const read = readIggyFiles(files(first, second, carrier.subarray(0, carrier.length - 50), carrier, fourth), engine);
    expect(read).toMatchObject({ offsets: [0, 1, 2, 3], ending: 'end' });
  });
});
