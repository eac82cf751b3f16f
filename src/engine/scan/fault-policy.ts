/** Decides what happens to a record whose verdict is `fault` (docs/contract/codecs.md §1). */
import { isDataFault, type Reason, SCHEMA_PENDING, TOO_LARGE, UNKNOWN_SCHEMA } from '../../core/record/verdict.js';
import type { FaultPolicy, LoweredFilter } from '../filter/ir.js';

export function policyFor({ faultPolicy, tooLargePolicy, usesRegistry }: LoweredFilter, reason: Reason): FaultPolicy {
  if (reason === SCHEMA_PENDING) return 'stop';
  // A foreign or mismatched record only gets the verdict `fault` if `foreign_policy` or `mismatch_policy` is `pass`.
  if (!isDataFault(reason)) return 'pass';
  if (reason === TOO_LARGE) return tooLargePolicy ?? faultPolicy;
  // A producer can start using a new schema at any time. `drop` would then silently lose all its later records.
  return faultPolicy === 'drop' && reason === UNKNOWN_SCHEMA && usesRegistry === true ? 'stop' : faultPolicy;
}
