/** Reads a whole segment with nothing but a `BatchReader`. Returns the plain frames of its records and how it ended. */
import { Batch, type BatchReader } from '../../../src/engine/segment/batch.js';
import {
  FRAME_CORRUPT,
  FRAME_END,
  FRAME_NEEDS_BYTES,
  FRAME_OK,
  FRAME_SKIPPED,
} from '../../../src/engine/segment/frame.js';

export interface DrainedBatches {
  /** As Latin-1 text, which compares in no time. */
  readonly frames: string[];
  readonly skippedBytes: number;
  /** `end`, `torn <bytes>` or `<fault> at <position>`. */
  readonly ending: string;
}

/** `room`: bytes that frames are written to at a time. */
export function drainBatches(reader: BatchReader, bytes: Uint8Array, room = 64 * 1024, fromOffset = 0): DrainedBatches {
  const batch = new Batch();
  const frames: string[] = [];
  let skippedBytes = 0;
  if (reader.readPrefix(bytes, bytes.length, batch) === FRAME_CORRUPT) {
    return { frames, skippedBytes, ending: `${batch.fault} at ${batch.start}` };
  }
  let held = 0;
  for (let at = reader.prefixBytes; ;) {
    const status = reader.read(bytes, at, Math.min(bytes.length, at + held), bytes.length - at, batch);
    if (status === FRAME_NEEDS_BYTES) {
      if (batch.needed <= held) throw new Error(`asked for ${batch.needed} bytes of ${held}`);
      held = batch.needed;
      continue;
    }
    if (status === FRAME_END) return { frames, skippedBytes, ending: 'end' };
    if (status === FRAME_CORRUPT) return { frames, skippedBytes, ending: `${batch.fault} at ${batch.start}` };
    if (status === FRAME_SKIPPED) skippedBytes += batch.tornBytes;
    else if (status !== FRAME_OK) return { frames, skippedBytes, ending: `torn ${bytes.length - batch.start}` };
    else if (batch.lastOffset >= fromOffset) {
      reader.unpack(bytes, batch, fromOffset);
      frames.push(...writtenFrames(reader, room));
    }
    at = batch.next;
    held = 0;
  }
}

/** Bytes as text. */
export function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

function writtenFrames(reader: BatchReader, room: number): string[] {
  const frames: string[] = [];
  let into = new Uint8Array(room + 9).fill(0xee);
  for (;;) {
    const end = reader.write(into, 7, into.length - 2);
    if (end === 7) {
      if (reader.needed === 0) return frames;
      into = new Uint8Array(reader.needed + 9).fill(0xee);
      continue;
    }
    if (into.subarray(0, 7).some((byte) => byte !== 0xee) || into.at(-1) !== 0xee) throw new Error('wrote outside');
    const view = new DataView(into.buffer);
    for (let at = 7; at < end;) {
      const next = at + 64 + view.getUint32(at + 48, true) + view.getUint32(at + 52, true);
      frames.push(latin1(into.subarray(at, next)));
      at = next;
    }
  }
}
