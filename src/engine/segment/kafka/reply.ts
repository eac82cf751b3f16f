/**
 * Writes Kafka records into replies: as objects with a key and headers, or as batches that Kafka clients can read.
 */
import { readIggyTimestamp } from '../iggy/frames.js';
import { MARK_KEY_LAST, readMarks } from '../plain-frame.js';
import { hasOddHeaders, headersStartOf, payloadOf, plainTimestampOf, type ReplyFormat } from '../reply-format.js';
import { batchTimestamps, BatchWriter } from './batch-writer.js';
import { RecordHeaders } from './record-headers.js';

const headers = new RecordHeaders();

export const KAFKA_REPLY: ReplyFormat = {
  partsOf(frame, hasPayload) {
    const headersStart = headersStartOf(frame, hasPayload);
    headers.read(frame, headersStart, frame.length, (readMarks(frame, 0) & MARK_KEY_LAST) !== 0);
    const { keyStart, keyBytes } = headers;
    return {
      // A plain frame (`plain-frame.ts`) has the same layout as an Iggy frame.
      timestamp: readIggyTimestamp(frame, 0),
      key: keyBytes < 0 ? null : frame.subarray(keyStart, keyStart + keyBytes),
      headerBlock: frame.subarray(headersStart, headers.end),
      hasOddHeaders: hasOddHeaders(frame),
      payload: payloadOf(frame, hasPayload),
    };
  },
  timestampOf: plainTimestampOf,
  timestampsOf: (bytes, positions) =>
    batchTimestamps(bytes, positions).map((milliseconds) => {
      const microseconds = Math.max(milliseconds, 0) * 1000;
      return Number.isSafeInteger(microseconds) ? microseconds : BigInt(milliseconds) * 1000n;
    }),
  batches: new BatchWriter(),
};
