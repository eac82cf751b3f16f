/**
 * Decodes JSON request bodies to plain values (docs/reference/http.md "Encodings"). `msgpack-body.ts` does the same for
 * MessagePack. This is the ordinary reader, which takes the bodies that the fast one (`json-body.ts`) gives up on.
 *
 * No precision is lost. Integers beyond ±(2^53−1) become decimal strings. Filters, test records and JSON Schemas stay
 * JSON text, which a worker parses exactly. Duplicate members are refused. `check.ts` validates the shape afterwards.
 */
import { Refusal } from '../../core/error-codes.js';
import { type JsonDocument, readJsonBytes } from '../../core/json/exact-json.js';
import { NumberedMembers } from '../../core/json/numbered-members.js';
import { plainJson, type PlainJson } from '../../core/json/plain-json.js';
import { JSON_VALUES_MAX } from '../../core/limits/limits.js';
import { staysJsonText } from '../../api/exact-members.js';
import type { FilterListHint } from '../../api/filter-list-range.js';
import { readJsonFast } from './json-body.js';
import { readMsgpackBody } from './msgpack-body.js';
import { bytesIn, SegmentArena } from './segment-room.js';
import { refuseTooManyValues } from '../../api/too-many-values.js';

/** Parsing a request body gets a second for each MiB. The slowest kind, all tiny values, takes a quarter of that. */
export const BODY_BYTES_PER_MS = 1024;

/** A worker task that parses a large request body. The body's whole buffer is transferred, unless it is shared. */
export interface BodyTask {
  readonly kind: 'body';
  readonly bytes: Uint8Array;
  readonly isMsgpack?: boolean;
  /** The buffer into which the body's inline log segments are decoded. */
  readonly room?: Uint8Array | undefined;
  /**
   * Set for a scan. It lets the parser skip a list of filters that the main thread has cached from an earlier request.
   */
  readonly filtersHint?: FilterListHint | undefined;
}

/**
 * Reads a JSON body. Throws `invalid_request` with `position` and a caret for a syntax error, or with a pointer for a
 * duplicate member or an unpaired surrogate.
 */
export function readJsonBody(bytes: Uint8Array): PlainJson {
  const document = readDocument(bytes);
  const numbered = new NumberedMembers();
  return plainJson(document, document.root, (pointer, node) => {
    if (staysJsonText(pointer)) return document.sourceOf(node);
    numbered.countIn(node);
    if (node.kind !== 'number' || !node.isInteger || Number.isSafeInteger(document.doubleOf(node))) return undefined;
    return document.sourceOf(node);
  });
}

function readDocument(bytes: Uint8Array): JsonDocument {
  try {
    return readJsonBytes(bytes);
  } catch (thrown) {
    if (thrown instanceof Refusal && thrown.problem.limit === JSON_VALUES_MAX) refuseTooManyValues();
    throw thrown;
  }
}

/** Reads a body, whose inline segments become bytes. Nothing in the result is a view of the body. */
export function runBodyTask({ bytes, isMsgpack, room, filtersHint }: BodyTask): unknown {
  const segments = new SegmentArena(room);
  if (isMsgpack) return segments.takeSegments(readMsgpackBody(bytes, segments, filtersHint));
  return readJsonFast(bytes, new SegmentArena(room), filtersHint) ?? segments.takeSegments(readJsonBody(bytes));
}

/**
 * Fixes up a body that a worker returns. A SharedArrayBuffer comes back from a thread as another object, which would
 * count as new memory each time. So this points the segments at the task's own buffer, `room`, again.
 */
export function rebindToTaskBuffer(body: unknown, { room }: BodyTask): unknown {
  if (!(room?.buffer instanceof SharedArrayBuffer)) return body;
  for (const segment of bytesIn(body)) {
    if (segment.bytes.buffer instanceof SharedArrayBuffer)
      segment.bytes = new Uint8Array(room.buffer, segment.bytes.byteOffset, segment.bytes.length);
  }
  return body;
}
