/**
 * Encodes JSON for the service: bytes as base64, and integers beyond ±(2^53−1) as decimal text
 * (docs/reference/http.md "Encodings"). It avoids Node's `Buffer`, so that it runs wherever `fetch` does.
 */

/** Bytes turned into characters at a time: more arguments than this overflow the stack of some engines. */
const CHARACTERS_AT_ONCE = 8192;

/** Serializes a request body, which may contain `Uint8Array`s and `bigint`s anywhere. */
export function wireText(body: unknown): string {
  return JSON.stringify(body, function (this: Record<string, unknown>, key, value: unknown) {
    // Read the member again, because `toJSON` has already converted a `Buffer`.
    const original = this[key];
    if (original instanceof Uint8Array) return base64Of(original);
    return typeof value === 'bigint' ? String(value) : value;
  });
}

export function base64Of(bytes: Uint8Array): string {
  let characters = '';
  for (let start = 0; start < bytes.length; start += CHARACTERS_AT_ONCE) {
    characters += String.fromCharCode(...bytes.subarray(start, start + CHARACTERS_AT_ONCE));
  }
  return btoa(characters);
}

/** Decodes base64. Throws if the text is invalid. */
export function bytesOf(base64: string): Uint8Array {
  const characters = atob(base64);
  const bytes = new Uint8Array(characters.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = characters.charCodeAt(i);
  return bytes;
}
