/**
 * What all routes share when they try a filter on sample records: which conditions are watched, how a record is read
 * for them, and which hints are told (docs/contract/scan-protocol.md §2 "Hints").
 */
import { dialectNamed } from '../../filter/dialect/dialects.js';
import type { EvaluationLimits, LoweredFilter } from '../../filter/ir.js';
import type { Evaluator } from '../../filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../filter/reference/record-values.js';
import type { RegexEngine } from '../../filter/text/regex.js';
import type { HintLine, Hints, Suspect } from '../../filter/advice/hints.js';

/** More hints would bury the first, which is the likeliest. */
export const HINTS_MAX = 3;

/** The most records in a sample of first records, and the most bytes that one scan reads for it. Decoding takes up to 0.3 s. */
export const SAMPLE_RECORDS_MAX = 1_000;
export const SAMPLE_BYTES_MAX = 1024 * 1024;

/** Fewer records say too little. A scan gives no hint about them, and no sample ends with them unless all is cleared. */
export const SAMPLE_RECORDS_MIN = 16;

/** A sample that casts no doubt on the filter ends at either bound. A field's second type may need that many records. */
const QUIET_SAMPLE = { recordsMax: 100, bytesMax: 64 * 1024 };

/** True if the records so far, which had `bytes` bytes, cast no doubt on the filter, and the sample may end. */
export function looksSound(hints: Hints, bytes: number): boolean {
  const { records } = hints.state;
  const isEnough = records >= QUIET_SAMPLE.recordsMax || bytes >= QUIET_SAMPLE.bytesMax;
  return hints.isCleared || (hints.isQuiet && records >= SAMPLE_RECORDS_MIN && isEnough);
}

/** `dialect` is empty for a group without a filter. */
export function hasHints(dialect: string): boolean {
  return dialect !== '' && dialectNamed(dialect).suspectsOf !== undefined;
}

export function suspectsOfFilter(dialect: string, filter: LoweredFilter, regex: RegexEngine): readonly Suspect[] {
  return hasHints(dialect) ? dialectNamed(dialect).suspectsOf!(filter, regex) : [];
}

/** Adds a record with all its headers, because a fix may name a header that the filter doesn't read. */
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
export function hintsToTell(hints: Hints, sampled: number | 'all', hasSelected: boolean): HintLine[] {
  return hints.lines(sampled, hasSelected).slice(0, HINTS_MAX);
}
