/**
 * What readers of a group get from logs as Iggy leaves them, in older and newer layouts and with pieces that a crash left: no
 * record is invented, and no offset that was not read is offered for storing.
 */
import { Buffer } from 'node:buffer';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openSegmentSource } from '../../../../src/engine/scan/segment-place.js';
import { encodeHeaders } from '../../../../src/engine/segment/header-encode.js';
import { fileNameOf } from '../../../../src/engine/source/files/segment-name.js';
import { Stores } from '../../../../src/engine/source/files/store.js';
import type { IggyFile } from '../../../support/segment/iggy-files.js';
import { recordedPartitions } from '../../../support/segment/iggy-fixtures.js';
import { earlyHeaders, encodeEarlySegment, join as joined } from '../../../support/segment/iggy-writer.js';
import { listed } from '../../../support/segment/listed-partition.js';
import { newRunner, scan, scanned } from '../../../support/scan/scan-harness.js';
import { filterText, requestOf } from '../../../support/scan/scan-requests.js';

const [FRAMES, , BATCHES] = recordedPartitions();
const EVERYTHING = filterText({ expr: { absent: 'nowhere' } });

let store = '';
let folder = '';
beforeEach(() => {
  store = mkdtempSync(join(tmpdir(), 'winnow-iggy-'));
  folder = join(store, 'streams/0/topics/0/partitions/0');
  mkdirSync(folder, { recursive: true });
});
afterEach(() => rmSync(store, { recursive: true }));

/** A scan over the files in the server's folder, from the first record on. */
function scannedFiles(files: readonly IggyFile[]) {
  for (const { baseOffset, bytes } of files) writeFileSync(join(folder, fileNameOf(baseOffset)), bytes);
  const stores = new Stores({ data: { folder: store } });
  const runner = newRunner({ openSegment: openSegmentSource.bind(undefined, stores) });
  const request = {
    v: 1,
    source: { stream: '0', topic: '0' },
    partition_id: 0,
    store: 'data',
    filters: [{ id: 'f', filter: EVERYTHING, start: 'first' }],
    reply: 'offsets',
  };
  return scan([runner], request, { partition: listed(stores, '0/0/0') });
}

const offsetsTo = (end: number) => Array.from({ length: end }, (_, offset) => offset);

describe('segments that are called iggy', () => {
  it('may hold the batches of 0.9: a group is offered the offset of the last record, no timestamp', () => {
    const segments = [{ format: 'iggy', bytes: BATCHES!.files[0]!.bytes }];
    const { pages } = scanned([newRunner()], requestOf(segments, { filters: [{ id: 'f', filter: EVERYTHING }] }));
    expect(pages).toMatchObject([{ examined: 60, matched: 60, safe_ack_offset: 59, next_scan_offset: 60 }]);
  });

  it('may hold the headers of 0.6, which filters read', () => {
    const records = ['north', 'south', 'north'].map((region, offset) => ({
      offset,
      payload: Buffer.from('{}'),
      timestamp: 1_767_225_600_000_000n,
      headers: earlyHeaders(encodeHeaders([{ key: 'region', value: { kind: 'string', value: region } }])),
    }));
    const expr = { header: { key: 'region', op: 'eq', value: { kind: 'string', value: 'north' } } };
    const request = requestOf([{ format: 'iggy', bytes: encodeEarlySegment(records) }], {
      filters: [{ id: 'f', filter: filterText({ expr, codec: 'headers_only' }) }],
      reply: 'offsets',
    });
    expect(scanned([newRunner()], request).pages).toMatchObject([{ offsets: [0, 2], examined: 3, unevaluated: [] }]);
  });
});

describe("a server's folder", () => {
  it('is refused with advice if a newer server has written it', () => {
    const [file] = BATCHES!.files as [IggyFile];
    const bytes = Buffer.from(file.bytes).fill(2, 52, 53);
    const detail = expect.stringMatching(
      /newer version of the broker. Read the topic from the broker .* upgrade Winnow/,
    );
    expect(scannedFiles([{ ...file, bytes }])).toMatchObject({ problem: { code: 'unsupported', detail } });
  });

  it('is read behind a torn frame, whose offset the next record has', () => {
    const [first, second] = FRAMES!.files as [IggyFile, IggyFile];
    const piece = second.bytes.subarray(0, 100);
    const page = scannedFiles([first, { ...second, bytes: joined([piece, second.bytes]) }]).pages.at(-1);
    expect(page).toMatchObject({ offsets: offsetsTo(60), stop: 'end_of_visible', torn_bytes: 100 });
  });
});
