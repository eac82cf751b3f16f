/** Reads a file as it grows, and notices when it is rotated. */
import { statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { FOLLOW_POLL_MS, FOLLOW_TAIL_BYTES, STEP_BYTES } from './limits.js';
import type { ByteChunks } from './bytes.js';

/**
 * Reads from the start, and ends with `onRotated` when the file was emptied or replaced. `onWait` gets the last bytes
 * before each pause.
 */
export async function* followed(
  path: string,
  signal: AbortSignal,
  onRotated?: () => void,
  onWait?: (tail: Buffer) => void,
): ByteChunks {
  await using file = await open(path);
  const buffer = Buffer.allocUnsafe(STEP_BYTES);
  let tail = Buffer.alloc(0);
  let position = 0;
  let isLastRound = false;
  while (!signal.aborted) {
    const { bytesRead } = await file.read(buffer, 0, buffer.length, position - tail.length);
    const read = Buffer.from(buffer.subarray(0, bytesRead));
    if (!read.subarray(0, tail.length).equals(tail)) return onRotated?.();
    const fresh = read.subarray(tail.length);
    position += fresh.length;
    tail = read.subarray(-FOLLOW_TAIL_BYTES);
    if (fresh.length > 0) yield fresh;
    else if (isLastRound) return onRotated?.();
    else {
      onWait?.(tail);
      isLastRound = await isReplaced(path, file);
      await setTimeout(FOLLOW_POLL_MS, undefined, { signal });
    }
  }
  signal.throwIfAborted();
}

/** A writer keeps the old file until it is told to open the new one, so an empty new file doesn't count. */
async function isReplaced(path: string, file: FileHandle): Promise<boolean> {
  const { dev, ino } = await file.stat({ bigint: true });
  const now = statSync(path, { bigint: true, throwIfNoEntry: false });
  return now !== undefined && now.size > 0n && (now.ino !== ino || now.dev !== dev);
}
