/** Packs the output of all filters of a pass into the few arrays of a `FetchPassReply` (layout: fetch-task.ts). */
import { type FetchPassReply, SECTION_BYTES_END, SECTION_CELLS, SECTION_LEFT_OUT_END } from './fetch-task.js';

/**
 * One filter's batches, sections and (reason, count) pairs of left-out records. The sections index into these two
 * arrays.
 */
export interface FilterResults {
  readonly bytes: Uint8Array;
  readonly sections: ArrayLike<number>;
  readonly leftOut: readonly number[];
}

export function packResults(
  checkpoints: ArrayLike<number>,
  results: readonly FilterResults[],
): Omit<FetchPassReply, 'end' | 'slow' | 'work'> {
  const bytes = new Uint8Array(results.reduce((sum, one) => sum + one.bytes.length, 0));
  const cells = new Float64Array(results.reduce((sum, { sections }) => sum + sections.length, checkpoints.length));
  const leftOut: number[] = [];
  const starts = [checkpoints.length];
  let bytesEnd = 0;
  cells.set(checkpoints);
  for (const { bytes: batches, sections, leftOut: pairs } of results) {
    const start = starts.at(-1)!;
    cells.set(sections, start);
    moveSections(cells.subarray(start, start + sections.length), bytesEnd, leftOut.length);
    starts.push(start + sections.length);
    bytes.set(batches, bytesEnd);
    bytesEnd += batches.length;
    for (const cell of pairs) leftOut.push(cell);
  }
  return { bytes, cells, leftOut, starts };
}

/** Shifts the sections' indexes after their batches have moved by `bytes`, and their pairs by `pairCells`. */
export function moveSections(sections: Float64Array | number[], bytes: number, pairCells: number): void {
  for (let section = 0; section < sections.length; section += SECTION_CELLS) {
    sections[section + SECTION_BYTES_END]! += bytes;
    sections[section + SECTION_LEFT_OUT_END]! += pairCells;
  }
}
