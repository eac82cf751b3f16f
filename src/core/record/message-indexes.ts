/** Recognises Protobuf that lacks Confluent's message indexes (docs/contract/schema-payloads.md §1). */
import { isCompressedField } from './compression.js';

/**
 * True if the bytes after a schema id, which select no message, may be a Protobuf message themselves, as the registry
 * client of KafkaJS writes it. A message is empty, or begins with a tag of at least 8. As a count of Confluent's
 * indexes, such a byte would mean a message that is nested four levels deep or more.
 */
export function mayLackIndexes(bytes: Uint8Array, start: number, end: number): boolean {
  if (start === end) return true;
  const length = bytes[start]!;
  const isLikeName = bytes[start + 1] === 0x0a && bytes[start + 2] === length - 2 && start + length < end;
  // Apicurio's name of a message that the schema lacks.
  if (isLikeName && /^[a-z_][\w.]*$/i.test(String.fromCharCode(...bytes.subarray(start + 3, start + 1 + length))))
    return false;
  return length >= 8 && !isCompressedField(bytes, start, end);
}
