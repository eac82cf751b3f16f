/**
 * Writes Iggy records into replies. Each has an id and two timestamps, whichever server version stored it.
 */
import { readU32 } from '../little-endian.js';
import { contentOf, type ReplyFormat } from '../reply-format.js';
import { readIggyIdentity, readIggyTimestamp } from './frames.js';

export const IGGY_REPLY: ReplyFormat = {
  membersOf(bytes, start, end, hasPayload) {
    const { id, timestamp, originTimestamp } = readIggyIdentity(bytes, start);
    return {
      id: String(id),
      timestamp,
      origin_timestamp: originTimestamp,
      ...contentOf(bytes, start, end, hasPayload),
    };
  },
  timestampsOf: (bytes, positions) =>
    positions.map((position) => {
      const microseconds = readU32(bytes, position + 36) * 2 ** 32 + readU32(bytes, position + 32);
      return Number.isSafeInteger(microseconds) ? microseconds : readIggyTimestamp(bytes, position);
    }),
};
