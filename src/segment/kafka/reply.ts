/**
 * Writes Kafka records into replies: as objects with a key and headers, or as batches that Kafka clients can read.
 */
import { readIggyTimestamp } from '../iggy/frames.js';
import { MARK_KEY_LAST, readMarks } from '../plain-frame.js';
import { contentOf, headersStartOf, type ReplyFormat } from '../reply-format.js';
import { batchTimestamps, BatchWriter } from './batch-writer.js';
import { RecordHeaders } from './record-headers.js';

const headers = new RecordHeaders();

export const KAFKA_REPLY: ReplyFormat = {
  membersOf(bytes, start, end, hasPayload) {
    const hasKey = (readMarks(bytes, start) & MARK_KEY_LAST) !== 0;
    headers.read(bytes, headersStartOf(bytes, start, hasPayload), end, hasKey);
    const { keyStart, keyBytes } = headers;
    return {
      // A plain frame is laid out as one of Iggy's.
      timestamp: readIggyTimestamp(bytes, start),
      key: keyBytes < 0 ? null : bytes.subarray(keyStart, keyStart + keyBytes),
      ...contentOf(bytes, start, headers.end, hasPayload),
    };
  },
  timestampsOf: (bytes, positions) =>
    batchTimestamps(bytes, positions).map((milliseconds) => {
      const microseconds = Math.max(milliseconds, 0) * 1000;
      return Number.isSafeInteger(microseconds) ? microseconds : BigInt(milliseconds) * 1000n;
    }),
  batches: new BatchWriter(),
};
