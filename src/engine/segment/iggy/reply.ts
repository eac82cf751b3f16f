/**
 * Writes Iggy records into replies. Each has an id and two timestamps, whichever server version stored it.
 */
import { hasOddHeaders, headersStartOf, payloadOf, plainTimestampOf, type ReplyFormat } from '../reply-format.js';
import { readIggyIdentity, readIggyTimestamp } from './frames.js';

export const IGGY_REPLY: ReplyFormat = {
  partsOf(frame, hasPayload) {
    const { id, timestamp, originTimestamp } = readIggyIdentity(frame, 0);
    return {
      id,
      timestamp,
      originTimestamp,
      headerBlock: frame.subarray(headersStartOf(frame, hasPayload)),
      hasOddHeaders: hasOddHeaders(frame),
      payload: payloadOf(frame, hasPayload),
    };
  },
  timestampOf: plainTimestampOf,
  timestampsOf: (bytes, positions) =>
    positions.map((position) => {
      const microseconds = plainTimestampOf(bytes, position);
      return Number.isSafeInteger(microseconds) ? microseconds : readIggyTimestamp(bytes, position);
    }),
};
