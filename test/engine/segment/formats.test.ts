/**
 * The table of formats: names, and telling a segment's format from its first bytes.
 */
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { checkSegmentFormat, recogniseFormat, SEGMENT_FORMAT_NAMES } from '../../../src/engine/segment/formats.js';
import { describeUnknown } from '../../../src/engine/segment/unknown-file.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { inlineSource } from '../../../src/engine/source/inline.js';
import { readSegmentHead } from '../../../src/engine/source/segment-head.js';
import { recordedPartitions, recordedReplies } from '../../support/segment/iggy-fixtures.js';
import { KAFKA_PARTITIONS } from '../../support/kafka/kafka-fixtures.js';
import { problemFrom } from '../../support/refused.js';
import { Seeded } from '../../support/random/seeded.js';

function formatOf(bytes: Uint8Array | string) {
  return recogniseFormat(readSegmentHead(inlineSource(Buffer.from(bytes))));
}

describe('the name of a format', () => {
  it('is one of the table', () => {
    for (const name of SEGMENT_FORMAT_NAMES) expect(checkSegmentFormat(name, '/f')).toBe(name);
  });

  it('is else a mistake of the caller, names of object members too', () => {
    for (const name of ['', 'IGGY', 'parquet', 'constructor', '__proto__']) {
      expect(problemFrom(() => checkSegmentFormat(name, '/segments/1/format'))).toMatchObject({
        code: 'invalid_request',
        field: '/segments/1/format',
      });
    }
  });
});

describe('the format of a segment', () => {
  it('is told from its first bytes in everything that real brokers wrote', () => {
    for (const { name, segments } of KAFKA_PARTITIONS) {
      // The one that nothing was written to yet holds no more than zeros.
      for (const { bytes } of segments.filter((segment) => segment.bytes.some((byte) => byte !== 0))) {
        expect(formatOf(bytes), name).toBe('kafka');
      }
    }
    for (const { name, files } of recordedPartitions()) {
      for (const { bytes } of files) expect(formatOf(bytes), name).toBe('iggy');
    }
    for (const { bytes } of recordedReplies()) expect(formatOf(bytes)).toBe('iggy_polled');
  });

  it('is told of frames that a caller wrote without checksums or times', () => {
    for (const id of [0n, 1n, 2n, 2n ** 64n]) {
      const records = [7, 8].map((offset) => ({ offset, id, payload: Buffer.from('{"a":1}') }));
      expect(formatOf(encodeIggySegment(records)), String(id)).toBe('iggy');
    }
  });

  it('is ndjson where it is text, whatever the line ends, with a byte order mark too', () => {
    for (const text of ['{"a":1}\n', '{"a":1}\r\n{"a":2}\r\n', '\ufeff{"a":1}\n', '\n\n"ä"', '1']) {
      expect(formatOf(text), JSON.stringify(text)).toBe('ndjson');
    }
  });

  it('is none of ours in other files, and the message says what they seem to be', () => {
    const random = new Seeded(7);
    const noise = Uint8Array.from({ length: 5000 }, () => random.below(256));
    const later = Uint8Array.from(KAFKA_PARTITIONS[0]!.segments[0]!.bytes);
    later[16] = 3;
    const files: [Uint8Array, string][] = [
      [gzipSync('{"a":1}\n'.repeat(100)), 'gzip'],
      [Buffer.from(`PAR1${'\0'.repeat(100)}`), 'Parquet'],
      [Buffer.from(`\ufeff${'{"a":1}\n'.repeat(20)}`, 'utf16le'), 'UTF-16'],
      [noise, 'encrypted'],
      [later, 'magic 3'],
      [new Uint8Array(100).fill(7), 'none of the known formats'],
    ];
    for (const [bytes, text] of files) {
      expect(formatOf(bytes), text).toBeUndefined();
      expect(describeUnknown(readSegmentHead(inlineSource(bytes)))).toContain(text);
    }
  });
});
