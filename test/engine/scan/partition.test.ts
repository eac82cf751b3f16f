/**
 * Partitions of a store: which files are its segments, which of them a scan opens, and that no name leads out
 * of the store or into another partition.
 */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PARTITION_ENTRIES_MAX } from '../../../src/core/limits/read-limits.js';
import { SEGMENTS_PER_SCAN_MAX } from '../../../src/core/limits/limits.js';
import { openSegmentSource } from '../../../src/engine/scan/segment-place.js';
import { planPartition, topicName } from '../../../src/engine/scan/plan/plan-partition.js';
import { releaseTest } from '../../support/release-test.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import type { ScanRequest, StartInput } from '../../../src/api/scan-request.js';
import { listed } from '../../support/segment/listed-partition.js';
import { problemFrom } from '../../support/refused.js';
import { newRunner, scan, type ScanResult } from '../../support/scan/scan-harness.js';
import { filterText } from '../../support/scan/scan-requests.js';

let base = '';
let stores: Stores;
/** Paths of the segments that were opened. */
const opened: string[] = [];

/** Records at these offsets. */
function segment(...offsets: number[]): Uint8Array {
  return encodeIggySegment(offsets.map((offset) => ({ offset, payload: Buffer.from('{"n":1}') })));
}

beforeAll(() => {
  base = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-partition-')));
  const folder = join(base, 'root', 's', 't', '0');
  mkdirSync(folder, { recursive: true });
  mkdirSync(join(base, 'root', 's', 't', '1'));
  writeFileSync(join(folder, fileNameOf(0)), segment(0, 1));
  writeFileSync(join(folder, fileNameOf(2)), segment(2, 3));
  // Offsets 4 and 5 went with a compaction; the last file ends in the beginning of a frame.
  writeFileSync(join(folder, fileNameOf(6)), segment(6, 7));
  writeFileSync(join(folder, fileNameOf(8)), segment(8).subarray(0, 20));
  for (const other of ['00000000000000000000.index', '0.log', 'notes', `${fileNameOf(0)}.bak`]) {
    writeFileSync(join(folder, other), 'no segment');
  }
  mkdirSync(join(base, 'outside'));
  symlinkSync(join(base, 'outside'), join(base, 'root', 's', 't', '2'));
  stores = new Stores({ data: { folder: join(base, 'root') } });
});
afterAll(() => rmSync(base, { recursive: true }));

const runner = newRunner({
  openSegment(wanted, ...more) {
    if ('store' in wanted.place) opened.push(wanted.place.path.slice(-6));
    return openSegmentSource(stores, wanted, ...more);
  },
});

function requestOf(start: StartInput, more: object = {}): ScanRequest {
  const filters = [{ id: 'f', filter: filterText(), start }];
  const source = { stream: 's', topic: 't' };
  return { v: 1, source, partition_id: 0, store: 'data', filters, reply: 'offsets', ...more };
}

function read(start: StartInput): ScanResult['pages'][number] {
  const request = requestOf(start);
  const partition = listed(stores, 's/t/0', { starts: [start] });
  opened.length = 0;
  const result = scan([runner], request, { partition });
  if ('problem' in result) throw new Error(JSON.stringify(result.problem));
  return result.pages[0]!;
}

describe('a partition in a store', () => {
  it('is read over all its segments, in order, to the torn end of the last', () => {
    expect(read('first')).toMatchObject({ offsets: [0, 1, 2, 3, 6, 7], stop: 'end_of_visible', torn_bytes: 20 });
  });

  it('is read from a start without the segments below it', () => {
    expect(read({ offset: 3 })).toMatchObject({ offsets: [3, 6, 7] });
    expect(new Set(opened)).toEqual(new Set(['02.log', '06.log', '08.log']));
    expect(read({ offset: 5 })).toMatchObject({ offsets: [6, 7] });
    expect(read({ offset: 99 })).toMatchObject({ offsets: [], stop: 'end_of_visible' });
  });

  it('has its last record in the segment before one that holds none yet', () => {
    expect(read('last').offsets).toEqual([7]);
    expect(opened).not.toContain('00.log');
  });

  it('goes on by a continuation without what lies below it', () => {
    const { continuation } = read({ offset: 6 });
    writeFileSync(join(base, 'root', 's', 't', '0', fileNameOf(8)), segment(8, 9));
    expect(read({ continue: continuation })).toMatchObject({ offsets: [8, 9] });
    expect(opened).not.toContain('00.log');
    expect(opened).not.toContain('02.log');
  });

  it('without a file is empty, and without a folder is not there', () => {
    expect(listed(stores, 's/t/1').segments).toEqual([]);
    expect(problemFrom(() => listed(stores, 's/t/9'))).toMatchObject({
      code: 'not_found',
      field: '/store',
    });
    expect(problemFrom(() => listed(stores, 's/t/0', { store: 'other' }))).toMatchObject({ code: 'not_found' });
  });

  it('is unavailable, not missing, where a segment is deleted after it was listed', () => {
    const path = `s/t/1/${fileNameOf(0)}`;
    writeFileSync(join(base, 'root', path), '');
    unlinkSync(join(base, 'root', path));
    expect(problemFrom(() => stores.openListed('data', path, '/store'))).toMatchObject({
      code: 'unavailable',
      field: '/store',
    });
  });

  it('is never outside of the store', () => {
    expect(problemFrom(() => listed(stores, 's/t/2'))).toMatchObject({
      code: 'invalid_request',
    });
    for (const name of ['..', '.', 'a/b', 'a\\b', '/', 'a\0']) {
      for (const source of [
        { stream: name, topic: 't' },
        { stream: 's', topic: name },
      ]) {
        const problem = problemFrom(() => topicName(source));
        expect(problem).toMatchObject({
          code: 'invalid_request',
          field: `/source/${name === source.stream ? 'stream' : 'topic'}`,
        });
      }
    }
  });

  releaseTest('has bounds: entries of its folder, and segments from the start on', () => {
    const partition = (count: number) =>
      ({
        store: 'data',
        folder: 's/t/0',
        layout: 'winnow',
        segments: Array.from({ length: count }, (_, at) => ({
          baseOffset: at * 10,
          length: 1,
          identity: '',
          isSealed: true,
        })),
      }) as const;
    expect(problemFrom(() => planPartition(partition(SEGMENTS_PER_SCAN_MAX + 1)))).toMatchObject({
      code: 'too_large',
      limit: SEGMENTS_PER_SCAN_MAX,
      given: SEGMENTS_PER_SCAN_MAX + 1,
    });
    expect(planPartition(partition(SEGMENTS_PER_SCAN_MAX))).toHaveLength(SEGMENTS_PER_SCAN_MAX);
    const crowded = join(base, 'root', 's', 't', '3');
    mkdirSync(crowded);
    for (let at = 0; at <= PARTITION_ENTRIES_MAX; at++) symlinkSync('x', join(crowded, String(at)));
    expect(problemFrom(() => listed(stores, 's/t/3'))).toMatchObject({ code: 'too_large' });
  });
});
