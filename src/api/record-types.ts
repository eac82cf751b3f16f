/**
 * The media types in which a scan's pages have each record as a MessagePack map, whatever the format of its log
 * (docs/reference/http.md "Encodings").
 */

/** One page. */
export const RECORDS_TYPE = 'application/vnd.winnow.records+msgpack';
/** A stream of frames. */
export const RECORD_FRAMES_TYPE = 'application/vnd.winnow.record-frames+msgpack';
