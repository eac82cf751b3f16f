/**
 * Writes `ndjson` records into replies. The whole line is the payload, and there is no timestamp.
 */
import type { ReplyFormat } from '../reply-format.js';

export const NDJSON_REPLY: ReplyFormat = {
  partsOf: (frame, hasPayload) => ({ timestamp: 0n, payload: hasPayload ? frame : undefined }),
  timestampOf: () => 0,
  timestampsOf: (_bytes, positions) => positions.map(() => 0),
};
