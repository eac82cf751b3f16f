/** What `why` asks of a preview of one record, and what it gets. Only the service itself can ask that. */
import type { TableForm } from '../core/options/filter-options.js';
import type { TestedField } from './view-why.js';

export interface RejectionQuestion {
  readonly asTable: TableForm | undefined;
  /** Without it, only missing fields are named. */
  readonly mayQuote: boolean;
}

export interface Rejection {
  /** Absent if the record meets every condition that applies to it. */
  readonly failed?: { readonly condition: string; readonly fields: TestedField[] };
  /** True for a change event that is stored as a delete or a truncate. */
  readonly isRemoval: boolean;
}

export interface AsksWhy {
  readonly why?: RejectionQuestion | undefined;
}

export interface SaysWhy {
  readonly rejection?: Rejection | undefined;
}
