/**
 * Presents the current record of a pass to the reference evaluator. Headers are decoded on demand.
 *
 * The payload is copied, because stored bytes are in a read buffer that gets overwritten, and inline bytes are in
 * shared memory, which text decoders don't accept.
 */
import { MARK_KEY_LAST, MARK_NULL_PAYLOAD, MARK_ODD_HEADERS } from '../../../core/record/record-marks.js';
import type { LogEntry } from '../../filter/compiled/record.js';
import type { EvaluatedRecord } from '../../filter/reference/record-values.js';
import { decodeContentType, decodeHeaderBlock, textHeaders } from '../../segment/header-block.js';
import { recordKeyStart } from '../../segment/kafka/stored-record.js';

/** Returns the record with its payload and header block at these half-open ranges. See `Program.begin`. */
export function explainedRecord(
  maxPayloadBytes: number,
  bytes: Uint8Array,
  payloadStart: number,
  payloadEnd: number,
  headersStart: number,
  headersEnd: number,
  marks = 0,
  entry?: LogEntry,
): EvaluatedRecord {
  const payload = bytes.subarray(payloadStart, payloadEnd);
  const hasKey = (marks & MARK_KEY_LAST) !== 0;
  const micros = entry === undefined ? 0n : (BigInt(entry.timestampHigh) << 32n) | BigInt(entry.timestampLow);
  return {
    key: hasKey ? copyOf(bytes.subarray(recordKeyStart(bytes, headersStart, headersEnd), headersEnd)) : null,
    offset: entry && BigInt(entry.offset),
    timeNanos: micros === 0n ? undefined : micros * 1000n,
    // A payload over the limit is never decoded, so it needs no copy.
    payload: (marks & MARK_NULL_PAYLOAD) !== 0 ? null : payload.length > maxPayloadBytes ? payload : copyOf(payload),
    ...storedHeaders(bytes, headersStart, headersEnd, marks),
  };
}

/** Returns the members of a record that read the header block at this range. */
export function storedHeaders(
  bytes: Uint8Array,
  start: number,
  end: number,
  marks = 0,
): Required<Pick<EvaluatedRecord, 'headers' | 'headerValues'>> {
  const isOdd = (marks & MARK_ODD_HEADERS) !== 0;
  return {
    headers(need) {
      if (need === 'content_type') return decodeContentType(bytes, start, end, isOdd);
      const entries = decodeHeaderBlock(bytes, start, end, isOdd);
      return entries && textHeaders(entries);
    },
    headerValues: () =>
      decodeHeaderBlock(bytes, start, end, isOdd)!
        .slice(0, (marks & MARK_KEY_LAST) === 0 ? undefined : -1)
        .flatMap(({ key, value }) => (typeof key === 'string' ? [value] : [])),
  };
}

/** Copies bytes into unshared memory. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}
