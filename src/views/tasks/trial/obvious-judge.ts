/** Decides what an `as_table` view does with a record, using the slow but simple reference evaluator. */
import type { EvaluationLimits, LoweredFilter } from '../../../engine/filter/ir.js';
import type { Evaluator } from '../../../engine/filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../../engine/filter/reference/record-values.js';
import { type Part, sharedIn } from '../../../engine/filter/table/row-judge.js';
import { type TableJudge, tableJudge } from '../../../engine/filter/table/table-judge.js';

/** `current` returns the record that is to be judged. */
export function obviousJudge(
  filter: LoweredFilter,
  evaluatorOf: (filter: LoweredFilter) => Evaluator,
  current: () => EvaluatedRecord,
  limits: EvaluationLimits,
): TableJudge {
  const part = (one: LoweredFilter): Part => {
    const evaluator = evaluatorOf(one);
    let [record, result]: [EvaluatedRecord?, number?] = [];
    return () => {
      if (record !== current()) result = evaluator.counted(evaluator.evaluate(current(), limits), current(), limits);
      record = current();
      return result!;
    };
  };
  const reader = evaluatorOf(filter);
  return tableJudge(filter, {
    trigger: part,
    part,
    shared: sharedIn(new Map()),
    ofSchema: (question) => () => question(reader.read(current(), limits)?.datum?.writer ?? {}),
    timeMicros: () => Number((current().timeNanos ?? 0n) / 1000n),
  });
}
