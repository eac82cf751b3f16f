/**
 * Decodes JSON request bodies to plain values (docs/reference/http.md "Encodings"). `msgpack-body.ts` does the same for
 * MessagePack.
 *
 * No precision is lost. Integers beyond ±(2^53−1) become decimal strings. Filters, test records and JSON Schemas stay
 * JSON text, which a worker parses exactly. Duplicate members are refused. `check.ts` validates the shape afterwards.
 */
import { decodeBase64 } from '../core/base64.js';
import { Refusal } from '../core/error-codes.js';
import { readJsonBytes } from '../core/json/exact-json.js';
import { NumberedMembers } from '../core/json/numbered-members.js';
import { plainJson, type PlainJson } from '../core/json/plain-json.js';
import { SEGMENTS_PER_SCAN_MAX } from '../core/limits/limits.js';
import { CUT_MARK, cutSegments } from './cut-segments.js';

/** Pointers of the members that stay JSON text. */
const EXACT_POINTER = /^(?:\/filters\/\d+|\/a|\/b)?\/filter$|^\/(?:record|input_schema|output_schema)$/;

/**
 * None of those pointers is longer. A regex copies a pointer that was joined from parts, so under a name of megabytes
 * it would copy that name for every value.
 */
const EXACT_POINTER_LENGTH_MAX = 64;

/** Has a worker read a large JSON body. The body's whole buffer moves to that worker, unless it is shared. */
export interface BodyTask {
  readonly kind: 'body';
  readonly bytes: Uint8Array;
  /** Takes the decoded segments, and has the length that `roomNeededBy` gives. By default they get new shared memory. */
  readonly room?: Uint8Array | undefined;
}

/** True if the member at `pointer` is kept as JSON text. */
export function staysJsonText(pointer: string): boolean {
  return pointer.length <= EXACT_POINTER_LENGTH_MAX && EXACT_POINTER.test(pointer);
}

/**
 * Reads a JSON body. Throws `invalid_request` with `position` and a caret for a syntax error, or with a pointer for a
 * duplicate member or an unpaired surrogate.
 */
export function readJsonBody(bytes: Uint8Array): PlainJson {
  const document = readJsonBytes(bytes);
  const numbered = new NumberedMembers();
  return plainJson(document, document.root, (pointer, node) => {
    if (staysJsonText(pointer)) return document.sourceOf(node);
    numbered.countIn(node);
    if (node.kind !== 'number' || !node.isInteger || Number.isSafeInteger(document.doubleOf(node))) return undefined;
    return document.sourceOf(node);
  });
}

/**
 * Like {@link readJsonBody}, but inline segments become bytes, as in a MessagePack body.
 * Invalid ones stay as they are, so that a request's faults are found in the same order whatever its size.
 */
export function runBodyTask({ bytes, room }: BodyTask): unknown {
  const quick = room && readAroundSegments(bytes, room);
  if (quick !== undefined) return quick;
  let usedBytes = 0;
  const allocate = (length: number): Buffer =>
    room ? bufferOf(room).subarray(usedBytes, (usedBytes += length)) : Buffer.from(new SharedArrayBuffer(length));
  const body = readJsonBody(bytes);
  for (const segment of segmentsIn(body)) {
    if (typeof segment?.bytes === 'string') segment.bytes = decodeBase64(segment.bytes, allocate) ?? segment.bytes;
  }
  return body;
}

/**
 * Takes what a worker has made of the task. Shared memory comes back from a thread as another object, which would count
 * as new memory each time. So the segments become views of the task's own room again.
 */
export function withOwnRoom(body: unknown, { room }: BodyTask): unknown {
  if (!(room?.buffer instanceof SharedArrayBuffer)) return body;
  for (const segment of segmentsIn(body)) {
    if (segment?.bytes instanceof Uint8Array)
      segment.bytes = new Uint8Array(room.buffer, segment.bytes.byteOffset, segment.bytes.length);
  }
  return body;
}

/** The fast reader. It returns undefined for anything unusual, so that the ordinary one words every refusal. */
export function readAroundSegments(bytes: Uint8Array, room: Uint8Array, restBytesMax?: number): unknown {
  const cut = cutSegments(bufferOf(bytes), bufferOf(room), restBytesMax);
  if (cut === undefined) return undefined;
  try {
    const body = readJsonBody(cut.rest);
    const marked = segmentsIn(body).filter((segment) => segment?.bytes === CUT_MARK);
    if (marked.length !== cut.segments.length) return undefined;
    for (const [at, segment] of marked.entries()) segment!.bytes = cut.segments[at];
    // The search misses a name that has an escape.
    return segmentsIn(body).some((segment) => typeof segment?.bytes === 'string') ? undefined : body;
  } catch (thrown) {
    if (thrown instanceof Refusal) return undefined;
    throw thrown;
  }
}

/** The body's shape isn't checked yet. Too many segments count as none, since the check will refuse them. */
export function segmentsIn(body: unknown): ({ bytes?: unknown } | null)[] {
  const segments = (body as { segments?: unknown } | null)?.segments;
  return Array.isArray(segments) && segments.length <= SEGMENTS_PER_SCAN_MAX ? segments : [];
}

function bufferOf({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}
