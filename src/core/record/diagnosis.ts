/**
 * Why a record can't be read: a `detail` for people, and a `cause` for programs. A cause refines the fault's reason, and
 * is set where the detail is written. docs/contract/scan-protocol.md describes each.
 */
export type Cause =
  // The schema is unknown.
  | 'not_looked_up'
  | 'not_listed'
  | 'not_in_registry'
  | 'not_in_glue'
  | 'not_of_glue'
  | 'no_registry'
  | 'reader_schema'
  | 'key_schema'
  | 'encrypted'
  // The record may be sound, and the filter reads it in the wrong way.
  | 'auto_codec'
  | 'other_codec'
  | 'other_format'
  | 'glue'
  | 'compressed'
  | 'stricter_rules'
  // The record seems broken.
  | 'cut_off'
  | 'lax_syntax'
  | 'lax_value'
  | 'plain_text'
  // No higher size limit would help.
  | 'costly';

export interface Diagnosis {
  readonly detail: string;
  readonly cause?: Cause | undefined;
}

/** The `detail` text for a schema that wasn't requested from the registry, and so may well exist there. */
export const NOT_LOOKED_UP = 'was not looked up, because too many other records named unknown schemas';
