/**
 * Recorded Iggy files and poll replies, cut anywhere and with bytes changed: the records before the damage are those that the
 * official client reads, and the damage is named by its place, or is an end that isn't written yet.
 */
import { describe, expect, it } from 'vitest';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { latin1 } from '../../support/segment/iggy-drain.js';
import { type IggyFile, readIggyFiles, type VisibleRecords } from '../../support/segment/iggy-files.js';
import {
  type RecordedPartition,
  recordedPartitions,
  recordedReplies,
  recordOf,
} from '../../support/segment/iggy-fixtures.js';
import { encodeEarlySegment } from '../../support/segment/iggy-writer.js';
import { FUZZ_SUITE, fuzzSample, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { newKernel } from '../../support/kernel.js';
import { EVERYTHING } from '../../support/kafka/kafka-pages.js';
import { newRunner, scan } from '../../support/scan/scan-harness.js';
import { requestOf } from '../../support/scan/scan-requests.js';
import { Seeded } from '../../support/random/seeded.js';
import { piecewiseSource } from '../../support/segment/segment-drain.js';

const kernel = newKernel();
const seed = fuzzSeed(7);

/** What is written in one piece: a frame, or a batch of several. */
interface Piece {
  readonly start: number;
  readonly end: number;
  /** Records of the file up to its end. */
  readonly records: number;
}

/** Files of 0.5 and 0.6 were not recorded, so the same records are written as those servers did. */
function earlyPartition({ expected }: RecordedPartition): RecordedPartition {
  const records = expected.map((record) => recordOf({ ...record, headers: [] }));
  return {
    name: 'early frames',
    files: [{ baseOffset: 0, bytes: encodeEarlySegment(records) }],
    expected: expected.map((record) => ({ ...record, headers: [] })),
  };
}

const recorded = recordedPartitions();
const PARTITIONS = [...recorded, earlyPartition(recorded[0]!)].map((partition) => ({
  ...partition,
  files: partition.files.filter(({ bytes }) => bytes.length > 0),
  frames: partition.expected.map((record) => latin1(encodeIggySegment([recordOf(record)])).slice(8)),
}));

/** Where the pieces of a whole file stand. */
function piecesOf(name: string, bytes: Uint8Array): Piece[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const headerBytes = name === 'early frames' ? 56 : 64;
  const isBatch = !/0\.8\.0|early/.test(name);
  const pieces: Piece[] = [];
  for (let start = 0, records = 0; start < bytes.length;) {
    const frameBytes = headerBytes + view.getUint32(start + 48, true) + view.getUint32(start + 52, true);
    const end = start + (isBatch ? view.getUint32(start + 32, true) : frameBytes);
    records += isBatch ? view.getUint32(start + 48, true) : 1;
    pieces.push({ start, end, records });
    start = end;
  }
  return pieces;
}

/** Reads it both ways, which have to agree, and through no more bytes than a few times what is there. */
function read(files: readonly IggyFile[]): VisibleRecords {
  let bytesRead = 0;
  const open = (bytes: Uint8Array) => {
    const source = piecewiseSource(bytes);
    return {
      ...source,
      read(position: number, into: Uint8Array, at: number, length: number) {
        bytesRead += length;
        return source.read(position, into, at, length);
      },
    };
  };
  const result = readIggyFiles(files, { kernel, open });
  expect(bytesRead).toBeLessThanOrEqual(4 * files.reduce((sum, { bytes }) => sum + bytes.length, 64));
  expect(readIggyFiles(files)).toEqual(result);
  return result;
}

describe.each(PARTITIONS)('$name', FUZZ_SUITE, ({ name, files, frames }) => {
  const last = files.at(-1)!;
  const pieces = piecesOf(name, last.bytes);
  const before = frames.length - pieces.at(-1)!.records;
  /** The last file as it would be, behind the others. */
  const withLast = (bytes: Uint8Array) => [...files.slice(0, -1), { ...last, bytes }];

  it('is read whole', () => {
    expect(read(files)).toMatchObject({ records: frames, skippedBytes: 0, ending: 'end' });
  });

  it('shows, wherever it is cut, the pieces that are there', () => {
    const step = Math.ceil(last.bytes.length / fuzzScale(300, 50_000));
    const ends = new Set(fuzzSample(pieces, 5).flatMap(({ end }) => [end - 1, end, end + 1]));
    for (let length = 0; length < last.bytes.length; length += 1) {
      if (length % step !== 0 && !ends.has(length)) continue;
      const whole = pieces.findLast(({ end }) => end <= length) ?? { end: 0, records: 0 };
      const { records, ending } = read(withLast(last.bytes.slice(0, length)));
      expect(records, `cut to ${length}`).toEqual(frames.slice(0, before + whole.records));
      expect(ending, `cut to ${length}`).toBe(length === whole.end ? 'end' : `torn ${length - whole.end}`);
    }
  });

  it(`shows what stands before a changed byte, and names its piece (seed ${seed})`, () => {
    const random = new Seeded(seed);
    for (let round = 0; round < fuzzScale(250, 50_000); round += 1) {
      const at = random.below(last.bytes.length);
      const change = 1 + random.below(255);
      const bytes = last.bytes.with(at, last.bytes[at]! ^ change);
      const index = pieces.findIndex(({ end }) => at < end);
      const { start, end } = pieces[index]!;
      const { records, ending } = read(withLast(bytes));
      const text = `byte ${at} ^ ${change}`;
      expect(records, text).toEqual(frames.slice(0, before + (pieces[index - 1]?.records ?? 0)));
      const isLast = end === bytes.length;
      const endings = isLast ? `torn ${end - start}|` : '';
      expect(ending, text).toMatch(new RegExp(`^(${endings}[a-z_]+ in ${last.baseOffset} at ${start})$`));
    }
  });
});

/** Cuts of `bytes` (all of them in the long mode, up to 20,000), and as many changed bytes. */
function* damaged(bytes: Uint8Array): Generator<readonly [what: string, bytes: Uint8Array]> {
  const random = new Seeded(seed);
  const rounds = Math.min(fuzzScale(bytes.length > 100_000 ? 10 : 100, 20_000), bytes.length);
  for (let round = 0; round < rounds; round += 1) {
    const length = Math.floor((round * bytes.length) / rounds);
    yield [`cut to ${length}`, bytes.slice(0, length)];
    const at = random.below(bytes.length);
    const change = 1 + random.below(255);
    yield [`byte ${at} ^ ${change}`, bytes.with(at, bytes[at]! ^ change)];
  }
}

/** What a scan of one inline segment returns. */
function outcomeOf(runner, format: string, bytes: Uint8Array) {
  const request = requestOf([{ format, bytes, verify_checksums: true }], { filters: EVERYTHING });
  const result = scan([runner], request, { encoding: 'json' });
  if ('problem' in result) return { records: [], problem: result.problem };
  return { records: result.pages.flatMap((page) => page.records as unknown[]), problem: result.damage };
}

it('never takes the damaged header of a batch of partition 0 for a record', () => {
  const runner = newRunner();
  const reply = recordedReplies().find(({ name }) => name === 'iggy-0.9.0-edge.5')!.bytes;
  const batch = reply.slice(16, 16 + new DataView(reply.buffer, reply.byteOffset).getUint32(16 + 32, true));
  for (const [format, bytes, start] of [
    ['iggy_polled', reply, 16],
    ['iggy', batch, 0],
  ] as const) {
    const right = outcomeOf(runner, format, bytes).records;
    expect(right).not.toEqual([]);
    for (let at = start; at < start + 256; at += 1) {
      const { records, problem } = outcomeOf(runner, format, bytes.with(at, bytes[at]! ^ 241));
      expect(records, `${format}, byte ${at}`).toEqual(problem === undefined ? right : []);
    }
  }
});

describe(`damage (seed ${seed})`, FUZZ_SUITE, () => {
  it.each(PARTITIONS.filter(({ files }) => files.length > 1))(
    'is named in the older files of $name',
    ({ files, frames }) => {
      for (const [index, file] of files.slice(0, -1).entries()) {
        for (const [what, bytes] of damaged(file.bytes)) {
          const { records, ending } = read(files.with(index, { ...file, bytes }));
          expect(records, what).toEqual(frames.slice(0, records.length));
          expect(ending, what).toMatch(/^[a-z_]+ in \d+ at \d+$/);
        }
      }
    },
  );

  it.each(recordedReplies())('is named in the poll reply of $name, or changes no record', (reply) => {
    for (const runner of [newRunner(), newRunner({ kernel: undefined })]) {
      const right = outcomeOf(runner, 'iggy_polled', reply.bytes).records;
      expect(right).toHaveLength(reply.expected.length);
      for (const [what, bytes] of damaged(reply.bytes)) {
        const { records, problem } = outcomeOf(runner, 'iggy_polled', bytes);
        expect(records, what).toEqual(problem === undefined ? right : right.slice(0, records.length));
        if (problem !== undefined) expect(problem.detail, what).toMatch(/at byte \d+/);
      }
    }
  });
});
