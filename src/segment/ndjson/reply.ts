/**
 * Writes `ndjson` records into replies. The whole line is the payload, and there is no timestamp.
 */
import type { ReplyFormat } from '../reply-format.js';

export const NDJSON_REPLY: ReplyFormat = {
  membersOf: (bytes, start, end, hasPayload) =>
    hasPayload ? { timestamp: 0, payload: bytes.subarray(start, end) } : { timestamp: 0 },
  timestampsOf: (_bytes, positions) => positions.map(() => 0),
};
