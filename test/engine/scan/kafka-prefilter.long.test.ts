/**
 * Scans of Kafka logs in which the kernel rules out most records without copying them. Pages must be those of a scan
 * without the kernel.
 */
import { gzipSync } from 'node:zlib';
import { compressFrameSync } from 'lz4-napi';
import { describe, expect, it } from 'vitest';
import { kafkaBatch, type KafkaBatchInput, type KafkaRecordInput } from '../../support/kafka/kafka-writer.js';
import { newKernel } from '../../support/kernel.js';
import { newRunner, scanned, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';
import { requestOf } from '../../support/scan/scan-requests.js';

const BY_KERNEL = newRunner({ kernel: newKernel() });
const PORTABLE = newRunner({ kernel: undefined });
const PER_BATCH = 10;

const HEADERS: readonly NonNullable<KafkaRecordInput['headers']>[] = [
  [],
  [['trace', null]],
  [
    ['', 'x'.repeat(300)],
    ['agdx.ct', '1'],
    ['unit', 'a'],
  ],
];

/** Every 47th record matches, so most batches have no match. */
function recordAt(offset: number): KafkaRecordInput {
  const value = JSON.stringify({ mode: offset % 47 === 0 ? 'safe' : 'calm', pad: 'x'.repeat(offset % 33) });
  return { value, key: [null, '', 'key', offset % 5 === 0 ? 'safe' : 'k'][offset % 4]!, headers: HEADERS[offset % 3]! };
}

function pagesOf(log: Uint8Array, filter: object, more: object) {
  const request = requestOf([{ format: 'kafka', bytes: log, verify_checksums: true }], {
    filters: [{ id: 'f', dialect: 'cel', filter_text: 'mode == "safe"', ...filter }],
    ...more,
  });
  const [byKernel, portable] = [BY_KERNEL, PORTABLE].map(
    (runner) =>
      scanned([runner], request, { framed: true, wantsWholePages: true, bounds: { ...WIDE_BOUNDS, recordsMax: 333 } })
        .pages,
  );
  const [found, expected] = [byKernel!, portable!].map((pages) =>
    pages.map((page) => ({ ...page, request_id: '', unvalidated: 0 })),
  );
  expect(found).toEqual(expected);
  return byKernel!;
}

describe.each<[string, NonNullable<KafkaBatchInput['codec']>]>([
  ['no compression', [0, (bytes) => bytes]],
  ['lz4', [3, (bytes) => compressFrameSync(Buffer.from(bytes))]],
  ['gzip', [1, (bytes) => gzipSync(bytes)]],
])('a log with %s', (_, codec) => {
  const batches = Array.from({ length: 100 }, (__, index) => {
    const baseOffset = index * PER_BATCH;
    const records = Array.from({ length: PER_BATCH }, (___, delta) => recordAt(baseOffset + delta));
    return kafkaBatch({ baseOffset, records, codec });
  });
  const log = Buffer.concat(batches);

  it.each(['candidates', 'all'])('gives the same records, sizes and stops with %s', (validate) => {
    expect(pagesOf(log, { validate }, { count: 5, pages: 0 })).toHaveLength(5);
    for (const budget of [{ max_examined: 777 }, { max_examined_bytes: 150_000 }]) {
      expect(pagesOf(log, { validate }, budget)).toMatchObject([{ stop: 'budget' }]);
    }
  });

  it('still has a search find its text in a key', () => {
    const [page] = pagesOf(log, { filter_text: 'search("safe")', validate: 'candidates' }, { reply: 'offsets' });
    expect(page!.offsets).toContain(995);
  });

  it('stops at damage in a batch without a match', () => {
    const position = Buffer.concat(batches.slice(0, 90)).length;
    const damaged = Uint8Array.from(log);
    damaged[position + 100]! ^= 1;
    const [page] = pagesOf(damaged, { validate: 'candidates' }, {});
    expect(page).toMatchObject({ stop: 'corrupt', examined: 900, fault: { position, offset_before: 899 } });
    expect(page!.unvalidated).toBeGreaterThan(450);
  });
});
