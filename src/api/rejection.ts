/** Internal members by which `winnow view why` learns from a preview of one record why the filter rejected it. */
import type { TableForm } from '../core/options/filter-options.js';
import type { TestedField } from './view-why.js';

export interface RejectionRequest {
  readonly asTable: TableForm | undefined;
  /** True if field values may appear in the result. Otherwise only missing fields are named. */
  readonly mayQuote: boolean;
}

export interface Rejection {
  /** Absent if the record meets every condition that applies to it. */
  readonly failed?: { readonly condition: string; readonly fields: TestedField[] };
  /** True for a change event that is stored as a delete or a truncate. */
  readonly isRemoval: boolean;
}

export interface WithRejectionRequest {
  readonly why?: RejectionRequest | undefined;
}

export interface WithRejection {
  readonly rejection?: Rejection | undefined;
}
