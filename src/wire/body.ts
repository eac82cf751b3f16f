/**
 * Decodes JSON request bodies to plain values (docs/contract/scan-protocol.md). `msgpack-body.ts` does the same for
 * MessagePack.
 *
 * No precision is lost. Integers beyond ±(2^53−1) become decimal strings. Filters, test records and JSON Schemas stay
 * JSON text, which a worker parses exactly. Duplicate members are refused. `check.ts` validates the shape afterwards.
 */
import { readJsonBytes } from '../core/json/exact-json.js';
import { plainJson, type PlainJson } from '../core/json/plain-json.js';

/** Pointers of the members that stay JSON text. */
const EXACT_POINTER = /^(?:\/filters\/\d+|\/a|\/b)?\/filter$|^\/(?:record|input_schema|output_schema)$/;

/** True if the member at `pointer` is kept as JSON text. */
export function staysJsonText(pointer: string): boolean {
  return EXACT_POINTER.test(pointer);
}

/**
 * Reads a JSON body. Throws `invalid_request` with `position` and a caret for a syntax error, or with a pointer for a
 * duplicate member or an unpaired surrogate.
 */
export function readJsonBody(bytes: Uint8Array): PlainJson {
  const document = readJsonBytes(bytes);
  return plainJson(document, document.root, (pointer, node) => {
    if (staysJsonText(pointer)) return document.sourceOf(node);
    if (node.kind !== 'number' || !node.isInteger || Number.isSafeInteger(document.doubleOf(node))) return undefined;
    return document.sourceOf(node);
  });
}
