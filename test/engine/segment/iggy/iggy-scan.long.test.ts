/**
 * Whole scans over recorded Iggy partitions and poll replies: every record, with its id, timestamps, headers and payload, is the
 * one that the official client returned, whichever engine reads it and wherever the bytes come from.
 */
import { Buffer } from 'node:buffer';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { openSegmentSource } from '../../../../src/engine/scan/segment-place.js';
import { HEADER_KIND_CODES } from '../../../../src/engine/segment/header-encode.js';
import { fileNameOf } from '../../../../src/engine/source/files/segment-name.js';
import { Stores } from '../../../../src/engine/source/files/store.js';
import type { StartInput } from '../../../../src/api/scan-request.js';
import { type ExpectedRecord, recordedPartitions, recordedReplies } from '../../../support/segment/iggy-fixtures.js';
import { newKernel } from '../../../support/kernel.js';
import { listed } from '../../../support/segment/listed-partition.js';
import { CAPS, newRunner, scanned, type ScanOptions } from '../../../support/scan/scan-harness.js';
import { filterText, requestOf } from '../../../support/scan/scan-requests.js';

const store = mkdtempSync(join(tmpdir(), 'winnow-iggy-'));
afterAll(() => rmSync(store, { recursive: true }));

const partitions = recordedPartitions();
/** As a server stores them: stream 0, topic 0, and a partition for each recording. */
for (const [id, { files }] of partitions.entries()) {
  const folder = join(store, `streams/0/topics/0/partitions/${id}`);
  mkdirSync(folder, { recursive: true });
  for (const { baseOffset, bytes } of files) writeFileSync(join(folder, fileNameOf(baseOffset)), bytes);
}
const stores = new Stores({ data: { folder: store } });

const openSegment = openSegmentSource.bind(undefined, stores);
const ENGINES = { kernel: newKernel(), walker: undefined };

/** Slices end inside batches, and another worker goes on. */
const SMALL_SLICES: ScanOptions = {
  bounds: { recordsMax: 7, bytesMax: 1 << 20, timeMaxMs: 10_000 },
  pickRunner: (slice) => slice % 2,
};
const WIDE_SLICES: ScanOptions = {};

/** Every record has this: its payload is JSON, and its headers are read too. */
const EVERYTHING = filterText({ expr: { absent: 'nowhere' } });

/** What a JSON page shows of a record that the official client returned. */
function shown({ offset, id, timestamp, origin_timestamp, payload, headers }: ExpectedRecord): object {
  return {
    offset,
    id,
    timestamp,
    origin_timestamp,
    headers: headers.map(({ key, kind, value }) => ({
      ...shownKey(key),
      value: shownValue(kind, value),
    })),
    payload: Buffer.from(payload).toString('base64'),
  };
}

function shownKey({ kind, value }: ExpectedRecord['headers'][number]['key']): object {
  if (kind === 'String') return { key: value, key_kind: HEADER_KIND_CODES.string };
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(Number(value));
  return { key: bytes.toString('base64'), key_kind: HEADER_KIND_CODES.u32 };
}

function shownValue(kind: string, value: string | number | boolean): object {
  if (kind === 'Raw') return { kind: 'raw', value: Buffer.from(String(value), 'hex').toString('base64') };
  // Replies have no integers of 128 bits: their bytes are shown.
  if (kind.endsWith('128')) {
    const digits = BigInt.asUintN(128, BigInt(value)).toString(16).padStart(32, '0');
    return { kind: 'raw', value: Buffer.from(digits, 'hex').reverse().toString('base64') };
  }
  if (kind.startsWith('Unsigned')) return { kind: 'uint', value };
  return { kind: kind.replace(/\d+$/, '').toLowerCase(), value };
}

describe.each(['kernel', 'walker'] as const)('with the %s', (engine) => {
  const runners = [0, 1].map(() => newRunner({ kernel: ENGINES[engine], openSegment }));

  /** Records of all pages, in JSON. */
  function records(request: object, options: ScanOptions): unknown[] {
    const { pages, damage } = scanned(runners, request, { encoding: 'json', ...options });
    expect(damage).toBeUndefined();
    expect(pages.at(-1)).toMatchObject({ stop: 'end_of_visible' });
    return pages.flatMap((page) => page.records as unknown[]);
  }

  const filters = (start: StartInput) => [{ id: 'f', filter: EVERYTHING, start }];

  describe.each(partitions.map((partition, id) => ({ ...partition, id })))('$name', ({ files, expected, id }) => {
    const first = expected[0]!.offset;

    it('is read from the bytes of its files, whose format is told from them', () => {
      const segments = files.map(({ bytes }) => ({ bytes, verify_checksums: true }));
      for (const slices of [WIDE_SLICES, SMALL_SLICES]) {
        const request = requestOf(segments, { filters: filters('first'), max_reply_bytes: CAPS.max_reply_bytes });
        expect(records(request, slices)).toEqual(expected.map(shown));
      }
    });

    it("is read from the server's folder, from any offset on", () => {
      for (const offset of [0, first, first + 1, first + 17, expected.at(-1)!.offset]) {
        for (const slices of [WIDE_SLICES, SMALL_SLICES]) {
          const start = { offset };
          const partition = listed(stores, `0/0/${id}`, { starts: [start] });
          const request = {
            v: 1,
            source: { stream: '0', topic: '0' },
            max_reply_bytes: CAPS.max_reply_bytes,
            partition_id: id,
            store: 'data',
            filters: filters(start),
          };
          const wanted = expected.filter((record) => record.offset >= offset);
          expect(records(request, { ...slices, partition })).toEqual(wanted.map(shown));
        }
      }
    });
  });

  it.each(recordedReplies())('the poll reply of $name is read', ({ bytes, expected }) => {
    for (const slices of [WIDE_SLICES, SMALL_SLICES]) {
      const request = requestOf([{ bytes, verify_checksums: true }], {
        filters: filters('first'),
        max_reply_bytes: CAPS.max_reply_bytes,
      });
      expect(records(request, slices)).toEqual(expected.map(shown));
    }
  });
});
