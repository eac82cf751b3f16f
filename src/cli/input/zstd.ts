/**
 * Unpacks a zstd stream with Node's native library, which verifies checksums and refuses windows over 128 MiB.
 *
 * Node silently ignores bytes after a frame, and a file that ends within the magic number of a further frame. It also
 * drops the output of sound frames if a later frame in the same call is damaged. So this file follows the headers of
 * frames and blocks itself (`segment/kafka/zstd-frame.ts` has their grammar), and gives Node one frame at a time.
 */
import { createZstdDecompress } from 'node:zlib';
import { refuse } from '../../core/error-codes.js';
import { openUnzstdSteps } from '../../engine/segment/kafka/zstd.js';
import { frameFields } from '../../engine/segment/kafka/zstd-frame.js';
import type { ByteChunks, OutputSpace } from './bytes.js';
import { DirectInflater, type Inflater, StreamInflater } from './inflater.js';
import { STEP_BYTES } from './limits.js';

const ERRORS: Readonly<Record<string, string>> = {
  ZSTD_error_frameParameter_windowTooLarge: 'needs a window over 128 MiB. Pipe it through `zstd -dc --long=31`',
  ZSTD_error_dictionary_wrong: 'needs a dictionary. Pipe it through `zstd -dc -D DICTIONARY`',
  ZSTD_error_memory_allocation: 'needs more memory than is free',
};

/** Node's stream keeps a step's whole output. Four bytes unpack to at most 128 KiB, so one step gives at most 32 MiB. */
const STREAM_STEP_BYTES = 1024;

/** Refuses a stream that is cut off or damaged. `openSteps` is given only by tests. */
export async function* unzstd(
  source: ByteChunks,
  spaceFor?: OutputSpace,
  openSteps: typeof openUnzstdSteps = openUnzstdSteps,
): ByteChunks {
  const steps = openSteps();
  using inflater: Inflater =
    steps === undefined
      ? new StreamInflater(createZstdDecompress())
      : new DirectInflater(steps, { fillsBuffer: false, spaceFor });
  const stepBytes = steps === undefined ? STREAM_STEP_BYTES : STEP_BYTES;
  const frames = new FrameEnds();
  let fed = 0;
  for await (const bytes of source) {
    for (let at = 0; at < bytes.length;) {
      const part = frames.take(bytes.subarray(at, at + stepBytes - (at % stepBytes)));
      yield* inflater.step(part);
      at += part.length;
      fed += part.length;
      const { failure, bytesRead } = inflater;
      if (failure !== undefined || bytesRead < fed)
        refuse('source_corrupt', `The zstd data ${ERRORS[failure?.code ?? ''] ?? 'is damaged'}.`);
    }
  }
  if (frames.isInFrame) refuse('source_corrupt', 'The zstd data is cut off.');
}

/** Finds where frames end, in bytes that arrive in parts. */
class FrameEnds {
  private fields: ReturnType<typeof frameFields> | undefined;
  /** The bytes that the current field still lacks. */
  private lacking = 0;
  /** The first bytes of the current field, as a number, and how many those are. */
  private value = 0;
  private valueBytes = 0;

  get isInFrame(): boolean {
    return this.fields !== undefined;
  }

  /** Returns the start of `bytes`, as far as it belongs to one frame. */
  take(bytes: Buffer): Buffer {
    this.fields ??= frameFields();
    for (let at = 0; ;) {
      const end = Math.min(at + this.lacking, bytes.length);
      this.lacking -= end - at;
      for (; at < end && this.valueBytes < 4; at++) this.value += bytes[at]! * 256 ** this.valueBytes++;
      at = end;
      if (this.lacking > 0) return bytes;
      const field = this.fields.next(this.value);
      [this.value, this.valueBytes] = [0, 0];
      if (field.done === true) {
        if (!field.value) refuse('source_corrupt', 'The zstd data is damaged.');
        this.fields = undefined;
        return bytes.subarray(0, at);
      }
      this.lacking = field.value;
    }
  }
}
