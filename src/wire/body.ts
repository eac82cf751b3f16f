/**
 * Decodes JSON request bodies to plain values (docs/contract/scan-protocol.md). `msgpack-body.ts` does the same for
 * MessagePack.
 *
 * No precision is lost. Integers beyond ±(2^53−1) become decimal strings. Filters, test records and JSON Schemas stay
 * JSON text, which a worker parses exactly. Duplicate members are refused. `check.ts` validates the shape afterwards.
 */
import { decodeBase64 } from '../core/base64.js';
import { readJsonBytes } from '../core/json/exact-json.js';
import { NumberedMembers } from '../core/json/numbered-members.js';
import { plainJson, type PlainJson } from '../core/json/plain-json.js';
import { SEGMENTS_PER_SCAN_MAX } from '../core/limits/limits.js';

/** Pointers of the members that stay JSON text. */
const EXACT_POINTER = /^(?:\/filters\/\d+|\/a|\/b)?\/filter$|^\/(?:record|input_schema|output_schema)$/;

/**
 * None of those pointers is longer. A regex copies a pointer that was joined from parts, so under a name of megabytes
 * it would copy that name for every value.
 */
const EXACT_POINTER_LENGTH_MAX = 64;

/** Has a worker read a large JSON body. The body's whole buffer moves to that worker. */
export interface BodyTask {
  readonly kind: 'body';
  readonly bytes: Uint8Array;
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
 * Like {@link readJsonBody}, but inline segments become bytes in shared memory, as in a large MessagePack body.
 * Invalid ones stay as they are, so that a request's faults are found in the same order whatever its size.
 */
export function runBodyTask({ bytes }: BodyTask): unknown {
  const body = readJsonBody(bytes) as { segments?: ({ bytes?: unknown } | null)[] } | null;
  const segments = body?.segments;
  if (!Array.isArray(segments) || segments.length > SEGMENTS_PER_SCAN_MAX) return body;
  for (const segment of segments) {
    if (typeof segment?.bytes === 'string') segment.bytes = decodeBase64(segment.bytes, sharedBuffer) ?? segment.bytes;
  }
  return body;
}

function sharedBuffer(length: number): Buffer {
  return Buffer.from(new SharedArrayBuffer(length));
}
