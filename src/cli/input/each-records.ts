/** Reads the records inside the JSON documents of a stream, for `--each`. It never buffers a whole document. */
import { Refusal, refuse } from '../../core/error-codes.js';
import type { ByteChunks } from './bytes.js';
import type { EachPath } from './each-path.js';
import { EachWalk } from './each-walk.js';
import { valueChunks, ValueSplitter } from './json-values.js';
import type { LineChunks } from './lines.js';

/**
 * Skips documents that lack the path, and throws with their count at the end. A stream may never end, so `onRecoverableError` is
 * called with the first such error as soon as it occurs.
 */
export async function* eachChunks(
  source: ByteChunks,
  path: EachPath,
  baseOffset: number,
  isSealed: boolean,
  onRecoverableError?: (thrown: unknown) => Promise<void>,
): LineChunks {
  const walk = new EachWalk(path);
  async function* watched(): ByteChunks {
    for await (const bytes of source) {
      yield bytes;
      const detail = onRecoverableError && walk.takeFirstMiss();
      if (detail !== undefined) await onRecoverableError!(new Refusal({ code: 'not_found', detail }));
    }
  }
  try {
    yield* valueChunks(watched(), new ValueSplitter('values', walk), baseOffset, isSealed);
  } catch (thrown) {
    const misses = walk.summary();
    if (misses === undefined || !(thrown instanceof Refusal)) throw thrown;
    throw new Refusal({ ...thrown.problem, detail: `${misses} ${thrown.problem.detail}` });
  }
  const misses = walk.summary();
  if (misses !== undefined) refuse('not_found', misses);
}
