/**
 * Flags for facts about a record that its bytes can't express, such as a null payload. They travel with the record from
 * the segment reader to the filters and the page. Most records have none.
 */

/** The payload is null: not empty, but absent (a tombstone). Its length is 0. */
export const MARK_NULL_PAYLOAD = 1;
/** Some entry of the header block has an empty key or value, one over 255 bytes, or a null value. */
export const MARK_ODD_HEADERS = 2;
/** The last entry of the header block is the record's own key, under the name RECORD_KEY_HEADER. */
export const MARK_KEY_LAST = 4;
/** The broker kept no timestamp for the record; the field is 0. */
export const MARK_NO_TIMESTAMP = 8;
/**
 * The prefilter (`filter/engine/prefilter/`) found that no filter can match. The record's bytes may be missing, but not
 * its sizes.
 */
export const MARK_RULED_OUT = 16;

/** The name under which filters see a record's key among its headers. */
export const RECORD_KEY_HEADER = 'kafka.key';

/** All marks. */
export const MARKS = MARK_NULL_PAYLOAD | MARK_ODD_HEADERS | MARK_KEY_LAST | MARK_NO_TIMESTAMP | MARK_RULED_OUT;
