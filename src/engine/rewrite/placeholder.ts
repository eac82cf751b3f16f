/**
 * Debezium writes a placeholder for a large column that an update didn't change, and a sink then keeps its old value.
 * Like null, the placeholder is not data, so it is never hashed or parsed for nested fields
 * (docs/contract/hidden-fields.md "Hashes").
 */
import { PLACEHOLDER_FORMS as FORMS } from '../../core/record/placeholder.js';

const BY_LENGTH: readonly (Uint8Array | undefined)[] = Array.from(
  { length: Math.max(...FORMS.map(({ length }) => length)) + 1 },
  (_, length) => FORMS.map((form) => Buffer.from(form)).find((form) => form.length === length),
);

/** Takes bytes, or a text's UTF-8. */
export function isPlaceholder(bytes: Uint8Array, start: number, end: number): boolean {
  const form = end - start < BY_LENGTH.length ? BY_LENGTH[end - start] : undefined;
  if (form === undefined) return false;
  for (let at = 0; at < form.length; at++) if (bytes[start + at] !== form[at]) return false;
  return true;
}
