/**
 * A filter's verdict on one record, and the reason if it couldn't evaluate it (docs/contract/codecs.md §1).
 *
 * Both are packed into one small integer, the *outcome*, because the scan loop gets one per record and filter and must
 * not allocate. Faults in the data are numbers, never exceptions.
 */

export const REJECTED = 0;
export const SELECTED = 1;
/** The filter could not evaluate the record; the reason and the filter's policies decide what happens to it. */
export const FAULT = 2;

export type Verdict = 0 | 1 | 2;

/** Wire spelling of each verdict, by its number. */
export const VERDICT_NAMES = ['rejected', 'selected', 'fault'] as const;

export const NO_REASON = 0;
export const FOREIGN_CODEC = 1;
export const MISSING_SCHEMA = 2;
export const SCHEMA_NOT_ALLOWED = 3;
export const SCHEMA_MISMATCH = 4;
export const TYPE_MISMATCH = 5;
export const MALFORMED = 6;
export const TOO_LARGE = 7;
export const TOO_DEEP = 8;
/** The record names a schema that the filter doesn't have. */
export const UNKNOWN_SCHEMA = 9;
/**
 * The record names a schema that the registry has to be asked for. This is no verdict, and no policy applies: the
 * record is judged again when the answer is there.
 */
export const SCHEMA_PENDING = 10;
/** Like MISSING_SCHEMA, and with the same wire name, but subject to `fault_policy`. CEL filters report this one. */
export const MISSING_SCHEMA_FAULT = 11;
/**
 * The verdict depends on a Protobuf `Any` or compressed value that can't be unpacked
 * (docs/contract/typed-values.md "Records that stay packed").
 */
export const PACKED = 12;
/** A match has a value that `keep`, `hide` or `hash` can't be applied to (docs/contract/hidden-fields.md). */
export const NOT_REWRITABLE = 13;
/**
 * The rest are for views with `as_table` (docs/guides/copy-part-of-a-table.md). This is an update or a delete without
 * `before`.
 */
export const NO_OLD_ROW = 14;
export const NOT_CHANGE_EVENT = 15;
/** A tested column has Debezium's placeholder. */
export const UNAVAILABLE_VALUE = 16;
/** A record without a key is no row. It is left out, whatever the policies are. */
export const KEYLESS = 17;
/** A row lacks a tested column, or has another type there. */
export const COLUMN_CHANGED = 18;
/** A NULL in the old row may be real or stand for an unchanged value, and the verdict depends on which. */
export const OLD_ROW_UNSURE = 19;
/** COLUMN_CHANGED or OLD_ROW_UNSURE in a record that is older than the view. It is left out, like KEYLESS. */
export const OLDER_ROW = 20;

export type Reason = 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11 | 12 | 13 | 14 | 15 | 16 | 17 | 18 | 19 | 20;

/** Wire spelling of each reason, by its number. Index 0 is "no reason" and never leaves the process. */
export const REASON_NAMES = [
  'none',
  'foreign_codec',
  'missing_schema',
  'schema_not_allowed',
  'schema_mismatch',
  'type_mismatch',
  'malformed',
  'too_large',
  'too_deep',
  'unknown_schema',
  'schema_pending',
  'missing_schema',
  'packed',
  'not_rewritable',
  'no_old_row',
  'not_change_event',
  'unavailable_value',
  'no_key',
  'column_changed',
  'old_row_unsure',
  'older_row',
] as const;

/** The names that replies and metrics can show, each once. */
export const SHOWN_REASONS = [...REASON_NAMES.slice(FOREIGN_CODEC, SCHEMA_PENDING), ...REASON_NAMES.slice(PACKED)];

/** A search for each key's latest record leaves records out for this reason too. */
export const NO_KEY = REASON_NAMES[KEYLESS];

/** The header that names the reason, in a view that delivers another view's faults. */
export const FAULT_HEADER = 'winnow.fault';

/** True if `fault_policy` decides this reason. Most others follow `foreign_policy` or `mismatch_policy`. */
export function isDataFault(reason: Reason): boolean {
  return reason >= MALFORMED && reason < KEYLESS;
}

/** `verdict | reason << 2`. A reason may accompany REJECTED (under a `reject` policy) and always accompanies FAULT. */
export type Outcome = number;

/** A view with `as_table` may deliver a record as a create, a delete or a tombstone. The second byte says which. */
export const AS_CREATE: Outcome = SELECTED | (1 << 8);
export const AS_DELETE: Outcome = SELECTED | (2 << 8);
export const AS_TOMBSTONE: Outcome = SELECTED | (3 << 8);

export function outcome(verdict: Verdict, reason: Reason): Outcome {
  return verdict | (reason << 2);
}

export function verdictOf(value: Outcome): Verdict {
  return (value & 3) as Verdict;
}

export function reasonOf(value: Outcome): Reason {
  return ((value & 0xff) >> 2) as Reason;
}

/** Ends a recursive plain decoder or evaluator at a fault. Its entry point catches this and returns the reason. */
export class Fault extends Error {
  readonly reason: Reason;

  /** A decoder's `message` says what is wrong, without quoting the payload. */
  constructor(reason: Reason, message: string = 'the record is a fault') {
    super(message);
    this.reason = reason;
  }
}
