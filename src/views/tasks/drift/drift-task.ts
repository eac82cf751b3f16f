/** What the watch for schema drift (`src/views/drift/`) asks of workers. All of it is plain data. */
import type { LogChunk } from '../../../engine/source/log-chunk.js';
import type { FilterTextSpec, SchemaSpec } from '../../../engine/scan/plan/spec.js';

/**
 * A field's path, such as `['payload', 'order', 'id']`. It begins with `payload`, `headers` or `key`. A null step
 * parses a string as JSON and continues inside it.
 */
export type RecordFieldPath = readonly (string | number | null)[];

export type ValueType = 'text' | 'a number' | 'a boolean' | 'a time' | 'binary' | 'a list' | 'an object';

/** A field that a filter tests. The first element of a list stands for all. */
export interface TestedField {
  readonly place: RecordFieldPath;
  /**
   * The types that the filter can test there. Empty if any type will do, and absent if the filter doesn't show which.
   */
  readonly types?: readonly ValueType[] | undefined;
  /** True if the filter asks whether the field is there. */
  readonly isOptional: boolean;
  /** True if the filter compares the field with a constant for equality, as in `verb == "update"`. */
  readonly isKind?: boolean;
}

/**
 * `hidden` is a path from a view's `hide` or `hash` list. In a tenant's view, `tenantAt` is the tenant field's path.
 */
export type WatchedField = (TestedField | { readonly hidden: string }) & {
  readonly tenantAt?: RecordFieldPath | undefined;
};

export interface FilterFields {
  /** Equal for filters that decode records alike. */
  readonly reading: string;
  readonly fields: readonly WatchedField[];
}

interface OfFilter {
  readonly filter: FilterTextSpec;
  readonly schemas: readonly SchemaSpec[];
}

/** Its reply is {@link FilterFields}. */
export interface FilterFieldsTask extends OfFilter {
  readonly kind: 'filter_fields';
  /** For a tenant's view: FIELD == VALUE, as canonical text. */
  readonly tenantCondition?: string | undefined;
}

export interface SampledRecord {
  readonly offset: number;
  readonly frame: Uint8Array;
}

/** Adds some records to the sample of one partition, and compares its newest with the earlier ones. */
export interface DriftTask extends OfFilter {
  readonly kind: 'drift';
  readonly fields: readonly WatchedField[];
  /** The fields that tell kinds of events apart: those with `isKind`, of all filters on the source topic. */
  readonly kinds: readonly RecordFieldPath[];
  /** By ascending offset. */
  readonly sample: readonly SampledRecord[];
  readonly chunks: readonly (Pick<LogChunk, 'bytes' | 'aborted' | 'nextOffset'> & { readonly from: number })[];
  /** True if the whole sample has been compared before, and had no drift. */
  readonly wasSteady: boolean;
}

export type WatchTask = FilterFieldsTask | DriftTask;

declare module '../../../engine/scan/task.js' {
  interface WorkerTasks {
    filter_fields: FilterFieldsTask;
    drift: DriftTask;
  }
}

export interface DriftReply {
  readonly added: readonly SampledRecord[];
  /** The next offset to sample, after the last chunk. */
  readonly next: number | undefined;
  /** True if that chunk had only records that are too large for a sample. */
  readonly isBlind: boolean;
  /** For as many of the fields as there was time for, and at least one. */
  readonly verdicts: readonly FieldVerdicts[];
  readonly spentMs: number;
}

/**
 * The first verdict has no tenant, and holds for all filters with the field. A field with `tenantAt` also has a verdict
 * for each tenant that the sample has records of. For any other tenant, the verdict is `unsure`.
 */
export type FieldVerdicts = readonly { readonly tenant?: string; readonly verdict: Verdict }[];

/** `fits` means no drift: the newest records have the field as expected. */
export type Verdict = Drift | 'fits' | 'unsure';

export interface Drift {
  /** The field's path in CEL syntax. */
  readonly field: string;
  /** Completes a sentence that starts with "the newest records", as in "lack `region`". */
  readonly change: string;
  /** Where the field seems to be now. `listed` is its path for `hide`. */
  readonly successor?: { readonly place: RecordFieldPath; readonly listed: string } | undefined;
  /** An expression with the field's value in old and new records alike. Only if the records prove it. */
  readonly either?: string | undefined;
  /** True if the fields around it have moved too. */
  readonly isMoved: boolean;
  /** True if Winnow can't tell from a view's definition whether it has been adapted to this change. */
  readonly isOpenEnded: boolean;
  /** The change lies after `offsetBefore`. `offset` is its first sampled record, whose time is 0 if it has none. */
  readonly offsetBefore: number;
  readonly offset: number;
  readonly timeMs: number;
  /** Further leaks of a hidden path: other names that the field may have now, and other fields that the path hides. */
  readonly otherLeaks?: readonly Drift[] | undefined;
}
