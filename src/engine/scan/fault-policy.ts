/** Decides what happens to a record whose verdict is `fault` (docs/contract/codecs.md §1). */
import { isDataFault, type Reason, SCHEMA_PENDING, UNKNOWN_SCHEMA } from '../../core/record/verdict.js';
import type { FaultPolicy, LoweredFilter } from '../filter/ir.js';

export function policyFor({ faultPolicy, usesRegistry }: LoweredFilter, reason: Reason): FaultPolicy {
  if (reason === SCHEMA_PENDING) return 'stop';
  // A reason other than a data fault only makes a fault if its record policy is `pass`.
  if (!isDataFault(reason)) return 'pass';
  // A producer can register a schema at any time. `drop` would then lose all that it writes from there on.
  return faultPolicy === 'drop' && reason === UNKNOWN_SCHEMA && usesRegistry === true ? 'stop' : faultPolicy;
}
