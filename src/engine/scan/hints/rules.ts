/**
 * The rules for hints, such as "did you mean …?", which come from trying a filter on sample records
 * (docs/contract/scan-protocol.md §2 "Hints"). All routes share them. A condition that may be a mistake is suspect
 * until a sample record shows that it isn't one.
 */
import { dialectNamed } from '../../filter/dialect/dialects.js';
import type { EvaluationLimits, LoweredFilter } from '../../filter/ir.js';
import type { Evaluator } from '../../filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../filter/reference/record-values.js';
import type { RegexEngine } from '../../filter/text/regex.js';
import type { HintLine, Hints, Suspect } from '../../filter/advice/hints.js';

/** More hints would bury the first, which is the likeliest. */
export const HINTS_MAX = 3;

/** The most records in a sample, and the most bytes that one scan reads for it. Decoding them takes up to 0.3 s. */
export const SAMPLE_RECORDS_MAX = 1_000;
export const SAMPLE_BYTES_MAX = 1024 * 1024;

/** A smaller sample gives no hints. Sampling only ends below this size if all suspects are cleared. */
export const SAMPLE_RECORDS_MIN = 16;

/** A sample that shows no mistake ends at either bound. A field with two types may need that many records to show. */
const QUIET_SAMPLE = { recordsMax: 100, bytesMax: 64 * 1024 };

/** True if the records so far, which had `bytes` bytes, show no mistake in the filter, and sampling may end. */
export function showsNoMistake(hints: Hints, bytes: number, hasSelected: boolean = false): boolean {
  const { records } = hints.state;
  const isEnough = records >= QUIET_SAMPLE.recordsMax || bytes >= QUIET_SAMPLE.bytesMax;
  return hints.isCleared || (hints.isQuiet(hasSelected) && records >= SAMPLE_RECORDS_MIN && isEnough);
}

/** `dialect` is empty for a group without a filter. */
export function hasHints(dialect: string): boolean {
  return dialect !== '' && dialectNamed(dialect).suspectsOf !== undefined;
}

export function suspectsOfFilter(dialect: string, filter: LoweredFilter, regex: RegexEngine): readonly Suspect[] {
  return hasHints(dialect) ? dialectNamed(dialect).suspectsOf!(filter, regex) : [];
}

/** Adds a record to the sample with all its headers, because a hint may suggest one that the filter doesn't read. */
export function addToHints(
  hints: Hints,
  evaluator: Evaluator,
  record: EvaluatedRecord,
  limits: EvaluationLimits,
): void {
  if (hints.isCleared) return;
  const headers: EvaluatedRecord['headers'] = (need) => record.headers('all') ?? record.headers(need);
  const reading = evaluator.read({ ...record, headers }, limits);
  if (reading !== undefined) hints.add(reading);
}

/** The hints for a scan, a search or `grep`. The parameters are those of `Hints.lines`. */
export function selectHints(hints: Hints, sampled: number | 'all', hasSelected: boolean): HintLine[] {
  return hints.lines(sampled, hasSelected).slice(0, HINTS_MAX);
}
