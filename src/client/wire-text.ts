/**
 * Encodes JSON for the service: bytes as base64, and integers beyond ±(2^53−1) as decimal text
 * (docs/reference/http.md "Encodings"). It avoids Node's `Buffer`, so that it runs wherever `fetch` does.
 */
import { refuse } from '../core/error-codes.js';

/** Serializes a request body, which may contain `Uint8Array`s and `bigint`s anywhere. */
export function wireText(body: unknown): string {
  return JSON.stringify(body, function (this: Record<string, unknown>, key, value: unknown) {
    // Read the member again, because `toJSON` has already converted a `Buffer`.
    const original = this[key];
    if (original instanceof Uint8Array) return original.toBase64();
    return typeof value === 'bigint' ? String(value) : value;
  });
}

interface GivenRecord {
  readonly key?: unknown;
  readonly headers?: readonly { readonly value?: { readonly kind: string; readonly value: unknown } | null }[];
}

/**
 * Refuses a string as the key of a request's record, or as a raw header of a listed record. The service would read the
 * string as base64, and an id such as `70410003` is valid base64 for other bytes.
 */
export function checkRecordBytes(body: {
  record?: GivenRecord;
  segments?: { records?: readonly GivenRecord[] }[];
}): void {
  checkKey(body.record);
  for (const { records } of Array.isArray(body.segments) ? body.segments : []) {
    for (const record of Array.isArray(records) ? (records as readonly GivenRecord[]) : []) {
      checkKey(record);
      for (const header of Array.isArray(record?.headers) ? record.headers : [])
        if (header?.value?.kind === 'raw' && typeof header.value.value === 'string')
          refuse('invalid_request', 'A header of the kind "raw" must be a Uint8Array. Give text the kind "string".');
    }
  }
}

function checkKey(record: GivenRecord | undefined): void {
  if (typeof record?.key === 'string')
    refuse('invalid_request', "A record's `key` must be a Uint8Array, not a string. Put text in `key_text`.");
}
