/** Decides what happens to a record whose verdict is `fault` (docs/contract/codecs.md §1). */
import {
  COLUMN_CHANGED,
  isDataFault,
  OLD_ROW_UNSURE,
  type Reason,
  SCHEMA_PENDING,
  TOO_LARGE,
  UNKNOWN_SCHEMA,
} from '../../core/record/verdict.js';
import type { FaultPolicy, LoweredFilter } from '../filter/ir.js';
import type { FilterSpec } from './plan/spec.js';

export function policyFor({ faultPolicy, tooLargePolicy, usesRegistry }: LoweredFilter, reason: Reason): FaultPolicy {
  if (reason === SCHEMA_PENDING) return 'stop';
  // A renamed column affects every later row, so `drop` would silently freeze the readers' tables.
  if (reason === COLUMN_CHANGED) return 'stop';
  if (reason === OLD_ROW_UNSURE) return faultPolicy;
  // A foreign or mismatched record only gets the verdict `fault` if `foreign_policy` or `mismatch_policy` is `pass`.
  if (!isDataFault(reason)) return 'pass';
  if (reason === TOO_LARGE) return tooLargePolicy ?? faultPolicy;
  // A producer can start using a new schema at any time. `drop` would then silently lose all its later records.
  return faultPolicy === 'drop' && reason === UNKNOWN_SCHEMA && usesRegistry === true ? 'stop' : faultPolicy;
}

/**
 * In a sparse scan, lets `drop` also leave out a record whose schema is unknown. The reply names each such record, so
 * the loss isn't silent, and one binary message doesn't stop all subscribers. A group or a view still waits, because
 * its readers commit their offsets, and would never get the record.
 */
export function withSparsePolicy<Entry extends { readonly lowered: LoweredFilter }>(
  entry: Entry,
  { resolved, isOfView }: FilterSpec,
): Entry {
  const { lowered } = entry;
  const waits = resolved?.group !== undefined || isOfView === true;
  if (waits || lowered.usesRegistry !== true || lowered.faultPolicy !== 'drop') return entry;
  return { ...entry, lowered: { ...lowered, usesRegistry: false } };
}
