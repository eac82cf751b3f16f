/** Decodes a streamed reply (`application/vnd.winnow.frames+msgpack`). An integer beyond 2^53 becomes a bigint. */
import { Unpackr } from 'msgpackr';

const unpackr = new Unpackr({ useRecords: false, int64AsType: 'auto' });

export function decodeMsgpackFrames(bytes: Uint8Array): unknown[] {
  return unpackr.unpackMultiple(bytes) ?? [];
}
