/** Packs the output of all filters of a pass into the few arrays of a `FetchPassReply` (layout: fetch-task.ts). */
import { type FetchPassReply, STEP_BYTES_END, STEP_CELLS, STEP_LEFT_OUT_END } from './fetch-task.js';

/** One filter's batches, steps and (reason, count) pairs of left-out records. The steps index into these two arrays. */
export interface FilterResults {
  readonly bytes: Uint8Array;
  readonly steps: ArrayLike<number>;
  readonly leftOut: readonly number[];
}

export function packResults(
  marks: ArrayLike<number>,
  results: readonly FilterResults[],
): Omit<FetchPassReply, 'end' | 'slow' | 'work'> {
  const bytes = new Uint8Array(results.reduce((sum, one) => sum + one.bytes.length, 0));
  const cells = new Float64Array(results.reduce((sum, { steps }) => sum + steps.length, marks.length));
  const leftOut: number[] = [];
  const starts = [marks.length];
  let bytesEnd = 0;
  cells.set(marks);
  for (const { bytes: batches, steps, leftOut: pairs } of results) {
    const start = starts.at(-1)!;
    cells.set(steps, start);
    moveSteps(cells.subarray(start, start + steps.length), bytesEnd, leftOut.length);
    starts.push(start + steps.length);
    bytes.set(batches, bytesEnd);
    bytesEnd += batches.length;
    for (const cell of pairs) leftOut.push(cell);
  }
  return { bytes, cells, leftOut, starts };
}

/** Shifts the steps' indexes after their batches have moved by `bytes`, and their pairs by `pairCells`. */
export function moveSteps(steps: Float64Array | number[], bytes: number, pairCells: number): void {
  for (let step = 0; step < steps.length; step += STEP_CELLS) {
    steps[step + STEP_BYTES_END]! += bytes;
    steps[step + STEP_LEFT_OUT_END]! += pairCells;
  }
}
