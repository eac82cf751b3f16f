/**
 * Scans of logs whose records come in batches: progress over offsets that hold no record, and batches that can't be read.
 */
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { filterText } from '../../support/scan/scan-requests.js';
import { newRunner, type ScanOptions, scan, scanned } from '../../support/scan/scan-harness.js';

const CONTROL_BATCH = 0x20;
const runner = newRunner();

function request(parts: readonly Uint8Array[], more: object = {}) {
  return {
    v: 1,
    source: { stream: 's', topic: 't' },
    partition_id: 0,
    segments: [{ bytes: Buffer.concat(parts) }],
    filters: [{ id: 'f', filter: filterText() }],
    reply: 'offsets',
    ...more,
  };
}

/** Records `{"n": …}`; the filter takes those with 1. */
function batch(baseOffset: number, values: readonly unknown[], more: object = {}): Uint8Array {
  return kafkaBatch({ baseOffset, records: values.map((n) => ({ value: JSON.stringify({ n }) })), ...more });
}

/** What a compacted or emptied batch leaves: offsets without records. */
function emptied(baseOffset: number, lastOffset: number): Uint8Array {
  return kafkaBatch({ baseOffset, lastOffset, records: [] });
}

function pageOf(parts: readonly Uint8Array[], more: object = {}, options: ScanOptions = {}) {
  return scanned([runner], request(parts, more), options).pages[0]!;
}

describe('offsets without a record', () => {
  const marker = { attributes: CONTROL_BATCH, lastOffset: 9 };

  it('move every filter on, at the end of the log too', () => {
    const log = [batch(0, [1, 2]), emptied(2, 8), batch(9, [0], marker)];
    expect(pageOf(log)).toMatchObject({
      offsets: [0],
      examined: 2,
      next_scan_offset: 10,
      safe_ack_offset: 9,
      frontier: 9,
      stop: 'end_of_visible',
    });
  });

  it('move a filter on that starts among them, or of which there is nothing else', () => {
    const log = [emptied(0, 8), batch(9, [0], marker)];
    for (const start of ['first', { offset: 4 }, { offset: 9 }]) {
      expect(pageOf(log, { start })).toMatchObject({ offsets: [], examined: 0, next_scan_offset: 10 });
    }
  });

  it('are gone past in slices of any size, by a continuation too', () => {
    const log = Array.from({ length: 200 }, (_, at) => [emptied(at * 10, at * 10 + 7), batch(at * 10 + 8, [1, 2])]);
    const bounds = { recordsMax: 3, bytesMax: 500, timeMaxMs: 10_000 };
    const offsets: number[] = [];
    for (let start: object | string = 'first'; ;) {
      const page = pageOf(log.flat(), { start, count: 7 }, { bounds });
      offsets.push(...page.offsets!);
      if (page.stop === 'end_of_visible') break;
      start = { continue: page.continuation };
    }
    expect(offsets).toEqual(Array.from({ length: 200 }, (_, at) => at * 10 + 8));
  });
});

describe('a batch that cannot be read', () => {
  const gzip = (records: Uint8Array): Uint8Array => gzipSync(records);

  it('is too large where it unpacks to more than allowed, and the records before it are delivered', () => {
    const small = newRunner({ batchBytesMax: 1000 });
    const huge = batch(2, [1, 'x'.repeat(5000)], { codec: [1, gzip] });
    const result = scanned([small], request([batch(0, [1, 2]), huge]));
    expect(result.pages[0]).toMatchObject({
      offsets: [0],
      next_scan_offset: 2,
      stop: 'corrupt',
      fault: { reason: 'too_large', segment: 0 },
    });
    expect(result.damage).toMatchObject({ code: 'too_large', field: '/segments/0' });
    expect(scan([small], request([huge]))).toMatchObject({ problem: { code: 'too_large' } });
    expect(pageOf([huge])).toMatchObject({ offsets: [2] });
  });

  it('is unsupported where its codec is not known, and corrupt where it does not unpack', () => {
    const unknown = batch(0, [1], { codec: [6, gzip] });
    expect(scan([runner], request([unknown]))).toMatchObject({ problem: { code: 'unsupported' } });
    const broken = batch(0, [1], { codec: [1, (records: Uint8Array) => gzip(records).subarray(0, -9)] });
    expect(scan([runner], request([broken]))).toMatchObject({
      problem: { code: 'source_corrupt', detail: expect.stringContaining('Segment 0 cannot be read at byte 0') },
    });
  });
});
