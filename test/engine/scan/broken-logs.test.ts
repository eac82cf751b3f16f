/**
 * What becomes of a reader whose broker's files are broken, or change while they are read (docs/contract/logs.md §4): it is told, and
 * no record is passed over or read from another log.
 */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Problem } from '../../../src/core/error-codes.js';
import { openSegmentSource } from '../../../src/engine/scan/segment-place.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import type { StartInput } from '../../../src/api/scan-request.js';
import { layOut } from '../../support/kafka/kafka-stores.js';
import { listed } from '../../support/segment/listed-partition.js';
import { newRunner, planOf, runPlan, type ScanOptions, type ScanResult } from '../../support/scan/scan-harness.js';
import { filterText } from '../../support/scan/scan-requests.js';

const RECORDED = join(import.meta.dirname, '../../fixtures/iggy/iggy-0.8.0/streams/0/topics/0/partitions/0');
const EVERYTHING = filterText({ expr: { not: { present: 'none' } }, fault_policy: 'pass', foreign_policy: 'pass' });

let store = '';
beforeEach(() => {
  store = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-broken-')));
});
afterEach(() => rmSync(store, { recursive: true }));

interface Reading extends ScanOptions {
  readonly start?: StartInput;
  /** Happens between the listing and the first slice. */
  readonly beforeFirst?: () => void;
}

/** Lists `STREAM/TOPIC/PARTITION` and scans it. */
function read(
  name: string,
  { start = 'first', beforeFirst, ...options }: Reading = {},
): ScanResult | { readonly problem: Problem } {
  const stores = new Stores({ data: { folder: store } });
  const runner = newRunner({ openSegment: (...segment) => openSegmentSource(stores, ...segment) });
  const [stream, topic, partition] = name.split('/');
  const filters = [{ id: 'f', filter: EVERYTHING, start }];
  const source = { stream, topic };
  const request = {
    v: 1,
    source,
    partition_id: Number(partition),
    store: 'data',
    filters,
    reply: 'offsets',
    count: 1000,
  };
  const plan = planOf(request, { ...options, partition: listed(stores, name, { starts: [start] }) });
  beforeFirst?.();
  return runPlan([runner], plan, options);
}

/** What a scan of ten records a slice comes to if `change` happens before its third slice. */
function readWhile(name: string, change: () => void): ScanResult | { readonly problem: Problem } {
  return read(name, {
    bounds: { recordsMax: 10, bytesMax: 1024 * 1024, timeMaxMs: 10_000 },
    cancelBefore(slice) {
      if (slice === 2) change();
      return false;
    },
  });
}

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at);

describe('a partition of Iggy', () => {
  const name = '0/0/0';
  let folder = '';
  beforeEach(() => {
    folder = join(store, 'streams/0/topics/0/partitions/0');
    mkdirSync(folder, { recursive: true });
  });

  /** Records as a server writes them, `from` up to `to`, in a file of their own. */
  function write(from: number, to: number, payload = 'record'): void {
    const records = range(from, to).map((offset) => ({
      offset,
      payload: Buffer.from(`${payload} ${offset}`),
      timestamp: 1_700_000_000_000_000n + BigInt(offset),
      hasChecksum: true,
    }));
    writeFileSync(join(folder, fileNameOf(from)), encodeIggySegment(records));
  }

  it('is read up to a missing segment and not past it', () => {
    for (const from of [0, 10, 20]) write(from, from + 10);
    rmSync(join(folder, fileNameOf(10)));
    expect(read(name)).toMatchObject({
      pages: [{ offsets: range(0, 10), stop: 'corrupt', safe_ack_offset: 9 }],
      damage: { code: 'source_corrupt', detail: expect.stringContaining(`${fileNameOf(20)} `), offset_before: 9 },
    });
  });

  it('is read up to a missing segment also where the next one is still empty', () => {
    cpSync(RECORDED, folder, { recursive: true });
    rmSync(join(folder, fileNameOf(30)));
    expect(read(name)).toMatchObject({
      pages: [{ offsets: range(0, 30), stop: 'corrupt' }],
      damage: { code: 'source_corrupt', offset_before: 29 },
    });
  });

  it('is refused where a file does not begin with the offset that its name says', () => {
    write(0, 10);
    renameSync(join(folder, fileNameOf(0)), join(folder, fileNameOf(5)));
    expect(read(name)).toMatchObject({
      problem: { code: 'source_corrupt', detail: expect.stringContaining(fileNameOf(5)) },
    });
  });

  it('is not read on in the file of another log that took its place, whatever number that file has', () => {
    const remade = () => {
      rmSync(join(folder, fileNameOf(0)));
      write(0, 60, 'another');
    };
    const emptiedAndFilled = () => write(0, 60, 'another');
    for (const change of [remade, emptiedAndFilled]) {
      write(0, 60);
      expect(readWhile(name, change)).toMatchObject({ problem: { code: 'source_changed' } });
    }
  });

  it('is not read on where it lost its tail', () => {
    write(0, 60);
    expect(readWhile(name, () => truncateSync(join(folder, fileNameOf(0)), 1000))).toMatchObject({
      problem: { code: 'source_changed' },
    });
  });

  it('shows, after a purge, the records before a start that lies behind its end', () => {
    // What tells the new log from the old one, in which a group had come to 500.
    write(0, 20);
    write(20, 25);
    const { segments } = listed(new Stores({ data: { folder: store } }), name, { starts: [{ offset: 501 }] });
    expect(segments).toMatchObject([{ baseOffset: 20 }]);
    const atEdge = listed(new Stores({ data: { folder: store } }), name, { starts: [{ offset: 20 }] });
    expect(atEdge.segments).toMatchObject([{ baseOffset: 0 }, { baseOffset: 20 }]);
  });
});

describe('a partition of Kafka', () => {
  it('is refused where a file begins below the offset that its name says', () => {
    const { folder, topic } = layOut(store, 'none-two-segments');
    renameSync(join(folder, fileNameOf(12)), join(folder, fileNameOf(13)));
    expect(read(`data/${topic}/0`)).toMatchObject({
      pages: [{ offsets: range(0, 12), stop: 'corrupt' }],
      damage: { code: 'source_corrupt', detail: expect.stringContaining(fileNameOf(13)) },
    });
  });

  it('may be read again if compaction replaces a segment between two slices', () => {
    const { folder, topic } = layOut(store, 'none-two-segments');
    const path = join(folder, fileNameOf(12));
    const result = readWhile(`data/${topic}/0`, () => {
      cpSync(path, `${path}.swap`);
      renameSync(`${path}.swap`, path);
    });
    expect(result).toMatchObject({ problem: { code: 'source_changed', retryable: true } });
  });

  it('is to be asked for again where a segment was compacted or deleted since it was listed', () => {
    const { folder, topic } = layOut(store, 'none-two-segments');
    const path = join(folder, fileNameOf(0));
    const compacted = () => {
      const bytes = readFileSync(path);
      writeFileSync(`${path}.swap`, bytes.subarray(bytes.readInt32BE(8) + 12));
      renameSync(`${path}.swap`, path);
    };
    for (const beforeFirst of [compacted, () => rmSync(path)]) {
      expect(read(`data/${topic}/0`, { beforeFirst })).toMatchObject({
        problem: { code: 'unavailable', field: '/store' },
      });
    }
  });

  it('is damaged at a batch with a wrong checksum, also at the last one if there is no checkpoint', () => {
    const { folder, topic } = layOut(store, 'leader-epochs');
    const path = join(folder, fileNameOf(0));
    const whole = readFileSync(path);
    const changed = (at: number) => {
      const bytes = Buffer.from(whole);
      bytes[at]! ^= 0xff;
      writeFileSync(path, bytes);
    };
    changed(whole.length - 1);
    expect(read(`data/${topic}/0`)).toMatchObject({
      pages: [{ offsets: range(0, 10), stop: 'corrupt' }],
    });
    changed(whole.readInt32BE(8));
    expect(read(`data/${topic}/0`)).toMatchObject({ problem: { code: 'source_corrupt' } });
  });
});
