/**
 * Selects records of a dataset with the slow, obvious evaluator. The demo and benchmarks check their results against
 * it.
 */
import { SELECTED, verdictOf } from '../../src/core/record/verdict.js';
import { DEPTH_MAX, PAYLOAD_BYTES_MAX } from '../../src/core/limits/limits.js';
import { oracleOf, storedRecord } from '../../test/support/filter/oracle.js';
import type { Dataset } from '../../test/support/datasets/dataset.js';

/** Indexes (= offsets) of the first `count` records that the filter document selects. */
export function oracleOffsets(dataset: Dataset, count: number, filter: unknown): number[] {
  const oracle = oracleOf(JSON.stringify(filter));
  const limits = { maxPayloadBytes: PAYLOAD_BYTES_MAX, maxDepth: DEPTH_MAX };
  const offsets: number[] = [];
  for (let index = 0; index < count; index++) {
    const { headers, payload } = dataset.record(index);
    if (verdictOf(oracle.evaluate(storedRecord(headers, payload), limits)) === SELECTED) offsets.push(index);
  }
  return offsets;
}
